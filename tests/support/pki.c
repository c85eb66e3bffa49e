#include "tests/support/pki.h"

#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

enum { DAY = 24 * 3600 };

const char *pki_path(const char *name)
{
    return scratch_printf("%s/%s.pem", scratch_folder(), name);
}

/* key may be NULL. */
static X509 *pki_read(const char *name, EVP_PKEY **key)
{
    FILE *file = fopen(pki_path(name), "r");
    cr_assert(file, "there is no certificate %s", name);
    X509 *certificate = PEM_read_X509(file, NULL, NULL, NULL);
    if (key)
        *key = PEM_read_PrivateKey(file, NULL, NULL, NULL);
    fclose(file);
    return certificate;
}

static void pki_extend(X509 *certificate, int nid, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
    cr_assert(extension && X509_add_ext(certificate, extension, -1), "%s", value);
    X509_EXTENSION_free(extension);
}

const char *pki_make_with(const char *name, struct pki_options options)
{
    static long serial;
    const char *issuer_name = options.issuer ? options.issuer : "ca", *password = options.password;
    bool is_root = strcmp(issuer_name, name) == 0;
    EVP_PKEY *key = EVP_EC_gen("P-256"), *issuer_key = NULL;
    X509 *certificate = X509_new(), *issuer = is_root ? NULL : pki_read(issuer_name, &issuer_key);
    X509_set_version(certificate, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(certificate), ++serial);
    X509_gmtime_adj(X509_getm_notBefore(certificate), options.from ? options.from : -DAY);
    X509_gmtime_adj(X509_getm_notAfter(certificate), options.until ? options.until : 90 * DAY);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
        (const unsigned char *)name, -1, -1, 0);
    X509_set_issuer_name(certificate, X509_get_subject_name(is_root ? certificate : issuer));
    X509_set_pubkey(certificate, key);
    if (options.is_ca)
        pki_extend(certificate, NID_basic_constraints, "critical,CA:TRUE");
    else
        pki_extend(certificate, NID_subject_alt_name,
            options.uris ? scratch_printf("IP:127.0.0.1,%s", options.uris) : "IP:127.0.0.1");
    cr_assert(X509_sign(certificate, is_root ? key : issuer_key, EVP_sha256()));

    const char *new = scratch_printf("%s.new", pki_path(name)); /* a node may read it any time */
    FILE *file = fopen(new, "w");
    cr_assert(file && PEM_write_X509(file, certificate));
    cr_assert(PEM_write_PrivateKey(
        file, key, password ? EVP_aes_128_cbc() : NULL, NULL, 0, NULL, (void *)password));
    cr_assert(fclose(file) == 0 && rename(new, pki_path(name)) == 0);
    X509_free(certificate);
    X509_free(issuer);
    EVP_PKEY_free(key);
    EVP_PKEY_free(issuer_key);
    return pki_path(name);
}

void pki_revoke(const char *name, const char *path, int days, bool scoped)
{
    EVP_PKEY *key;
    X509 *ca = pki_read("ca", &key), *certificate = pki_read(name, NULL);
    X509_CRL *list = X509_CRL_new();
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_TIME *yesterday = X509_gmtime_adj(NULL, -DAY), *due = X509_gmtime_adj(NULL, days * DAY);
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(certificate));
    X509_REVOKED_set_revocationDate(entry, yesterday);
    X509_CRL_add0_revoked(list, entry);
    X509_CRL_set_issuer_name(list, X509_get_subject_name(ca));
    X509_CRL_set1_lastUpdate(list, yesterday);
    X509_CRL_set1_nextUpdate(list, due);
    if (scoped) {
        X509_EXTENSION *point = X509V3_EXT_conf_nid(
            NULL, NULL, NID_issuing_distribution_point, "critical,fullname:URI:http://ca/1.crl");
        cr_assert(point && X509_CRL_set_version(list, X509_CRL_VERSION_2) &&
                  X509_CRL_add_ext(list, point, -1));
        X509_EXTENSION_free(point);
    }
    FILE *file = fopen(path, "a");
    cr_assert(X509_CRL_sign(list, key, EVP_sha256()) && PEM_write_X509_CRL(file, list));
    fclose(file);
    ASN1_TIME_free(yesterday);
    ASN1_TIME_free(due);
    X509_CRL_free(list);
    X509_free(certificate);
    X509_free(ca);
    EVP_PKEY_free(key);
}

const char *pki_begin(void)
{
    const char *ca = pki_make("ca", .issuer = "ca", .is_ca = true), *node = pki_make("node");
    return scratch_printf(
        "tls-cert-file %s\ntls-key-file %s\ntls-ca-cert-file %s\n", node, node, ca);
}

const char *pki_options(void)
{
    return scratch_printf(
        "--tls --cacert %s --cert %s --key %s", pki_path("ca"), pki_path("node"), pki_path("node"));
}
