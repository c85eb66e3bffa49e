/* The certificates of `up --tls`. ca.crt is written last, so a folder that has it is complete. */
#include "console/operation/local.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <unistd.h>

enum { VALID_DAYS = 3650, SERIAL_BITS = 127 };

struct local_identity {
    const char *name; /* of its files */
    EVP_PKEY *key;
    X509 *certificate;
};

static bool local_certificates_path(char *path, const char *dir, const char *name, const char *type)
{
    return snprintf(path, TLS_PATH_MAX, "%s/" LOCAL_TLS_FOLDER "/%s.%s", dir, name, type) <
           TLS_PATH_MAX;
}

bool local_certificates_find(const char *dir, struct tls_options *options)
{
    options->on = local_certificates_path(options->ca, dir, "ca", "crt") &&
                  local_certificates_path(options->cert, dir, "client", "crt") &&
                  local_certificates_path(options->key, dir, "client", "key") &&
                  access(options->ca, F_OK) == 0;
    return options->on;
}

static bool local_certificates_extend(X509 *certificate, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context = {};
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    bool added = extension != NULL && X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
    return added;
}

/* The CA issues its own certificate, too. */
static bool local_certificates_issue(struct local_identity *own, const struct local_identity *ca)
{
    char common_name[32];
    snprintf(common_name, sizeof common_name, "slotd-%s", own->name);
    own->key = EVP_EC_gen("P-256");
    X509 *x = own->certificate = X509_new(), *issuer = ca->certificate;
    BIGNUM *serial = BN_new();
    bool ok = own->key != NULL && x != NULL && serial != NULL &&
              BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
              BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(x)) &&
              X509_set_version(x, X509_VERSION_3) && X509_set_pubkey(x, own->key) &&
              X509_time_adj_ex(X509_getm_notBefore(x), -1, 0, NULL) &&
              X509_time_adj_ex(X509_getm_notAfter(x), VALID_DAYS, 0, NULL) &&
              X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
                  (const unsigned char *)common_name, -1, -1, 0) &&
              X509_set_issuer_name(x, X509_get_subject_name(issuer)) &&
              local_certificates_extend(x, issuer, NID_subject_key_identifier, "hash");
    BN_free(serial);
    if (own == ca)
        ok = ok &&
             local_certificates_extend(x, issuer, NID_basic_constraints, "critical,CA:TRUE") &&
             local_certificates_extend(x, issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
    else
        ok = ok && local_certificates_extend(x, issuer, NID_authority_key_identifier, "keyid") &&
             local_certificates_extend(
                 x, issuer, NID_subject_alt_name, "IP:127.0.0.1,DNS:localhost");
    return ok && X509_sign(x, ca->key, EVP_sha256());
}

static bool local_certificates_write(
    const char *dir, const struct local_identity *own, bool key, struct error *error)
{
    char path[TLS_PATH_MAX];
    if (!local_certificates_path(path, dir, own->name, key ? "key" : "crt"))
        return error_set(error, "the path %.100s... is too long", dir);
    unlink(path); /* left by an interrupted run */
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, key ? 0600 : 0644);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    bool written =
        file != NULL && (key ? PEM_write_PrivateKey(file, own->key, NULL, NULL, 0, NULL, NULL)
                             : PEM_write_X509(file, own->certificate));
    if (file != NULL && fclose(file) != 0)
        written = false;
    if (!written) {
        error_set(error, "can't write %.300s: %s", path, strerror(errno));
        unlink(path);
    }
    return written;
}

bool local_certificates_create(const char *dir, struct error *error)
{
    struct local_identity all[] = { { "ca" }, { "node" }, { "client" } };
    enum { COUNT = sizeof all / sizeof *all };
    char folder[LOCAL_PATH_MAX];
    snprintf(folder, sizeof folder, "%s/" LOCAL_TLS_FOLDER, dir);
    bool ok = local_make_folder(folder, error);
    for (int i = 0; i < COUNT && ok; i++)
        ok = local_certificates_issue(&all[i], &all[0]) ||
             error_set(error, "OpenSSL can't create a certificate with a P-256 key");
    for (int i = COUNT; i-- > 0;) {
        ok = ok && local_certificates_write(dir, &all[i], true, error) &&
             local_certificates_write(dir, &all[i], false, error);
        EVP_PKEY_free(all[i].key);
        X509_free(all[i].certificate);
    }
    return ok;
}
