/* A load builds new contexts completely, and only then replaces the old ones. OpenSSL counts
 * references, so connections are not affected. Sessions can't be resumed across a load: the new
 * context has an empty cache and new ticket keys. So a CA that was removed, or a certificate that
 * was revoked, gets no new connection. */
#include "server/transport/tls_context.h"

#include "common/words.h"
#include "server/config/config.h"
#include "server/transport/tls_sessions.h"
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>

struct expiry {
    char serial[48]; /* hexadecimal; empty: there is no such certificate */
    time_t end;
};

struct contexts {
    SSL_CTX *accepting;  /* owned; NULL: TLS is off */
    SSL_CTX *connecting; /* owned; NULL: `accepting` serves for outgoing connections, too */
    struct expiry server, client, ca; /* of the CAs, the one that expires first */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct contexts current; /* guarded by mutex */
static uint64_t loaded_stamp;   /* of the files of `current`; guarded by config_change_lock */

/* The directives of a certificate and its key. */
static const struct identity {
    enum config_id certificate, key, password;
    const char *certificate_name, *key_name;
} server_identity = { CONFIG_TLS_CERT_FILE, CONFIG_TLS_KEY_FILE, CONFIG_TLS_KEY_FILE_PASS,
    "tls-cert-file", "tls-key-file" },
  client_identity = { CONFIG_TLS_CLIENT_CERT_FILE, CONFIG_TLS_CLIENT_KEY_FILE,
      CONFIG_TLS_CLIENT_KEY_FILE_PASS, "tls-client-cert-file", "tls-client-key-file" };

struct tls_text tls_context_name_text(const X509_NAME *name)
{
    struct tls_text text = { "" };
    X509_NAME_oneline(name, text.text, sizeof(text.text));
    return text;
}

struct tls_text tls_context_time_text(const ASN1_TIME *time)
{
    struct tls_text text = { "an unknown date" };
    struct tm parts;
    if (ASN1_TIME_to_tm(time, &parts))
        strftime(text.text, sizeof(text.text), "%Y-%m-%d %H:%M:%S UTC", &parts);
    return text;
}

/* Keeps the certificate that expires first. */
static void tls_context_note_expiry(struct expiry *expiry, const X509 *certificate)
{
    struct tm parts;
    time_t end = ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &parts) ? timegm(&parts) : 0;
    if (expiry->serial[0] && expiry->end <= end)
        return;
    BIGNUM *number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
    char *serial = number ? BN_bn2hex(number) : NULL;
    snprintf(expiry->serial, sizeof(expiry->serial), "%s", serial ? serial : "0");
    expiry->end = end;
    OPENSSL_free(serial);
    BN_free(number);
}

/* OpenSSL could not read a file. expected: what the file must contain. */
static bool tls_context_fail_file(
    struct error *error, const char *directive, const char *path, const char *expected)
{
    unsigned long code = ERR_peek_error();
    const char *reason = ERR_reason_error_string(code);
    if (ERR_SYSTEM_ERROR(code))
        return error_set(
            error, "cannot read %s %s: %s", directive, path, strerror(ERR_GET_REASON(code)));
    return error_set(error, "cannot use %s %s (%s): it must contain %s in PEM format", directive,
        path, reason ? reason : "nothing found", expected);
}

/* ---- The node's certificates ---- */

struct password_request {
    enum config_id directive;
    bool asked;
};

/* Without this callback, OpenSSL would ask on the terminal. */
static int tls_context_give_password(char *out, int size, int writing, void *arg)
{
    struct password_request *request = arg;
    size_t len;
    char *password = config_password(request->directive, &len);
    bool fits = len > 0 && len <= (size_t)size;
    request->asked = true;
    if (fits)
        memcpy(out, password, len);
    OPENSSL_cleanse(password, len);
    free(password);
    return fits ? (int)len : -1;
}

static bool tls_context_load_key(
    SSL_CTX *context, const struct identity *identity, const char *path, struct error *error)
{
    struct password_request request = { identity->password };
    const char *name = identity->key_name;
    BIO *file = BIO_new_file(path, "r");
    EVP_PKEY *key =
        file ? PEM_read_bio_PrivateKey(file, NULL, tls_context_give_password, &request) : NULL;
    bool ok = key && X509_check_private_key(SSL_CTX_get0_certificate(context), key) &&
              SSL_CTX_use_PrivateKey(context, key);
    if (!ok && key)
        error_set(error, "%s %s is not the key of the certificate in %s", name, path,
            identity->certificate_name);
    else if (!ok && request.asked)
        error_set(error, "%s %s is encrypted, and %s-pass is %s", name, path, name,
            config_text_is_set(identity->password) ? "incorrect" : "not set");
    else if (!ok)
        tls_context_fail_file(error, name, path, "a private key");
    EVP_PKEY_free(key);
    BIO_free(file);
    return ok;
}

static bool tls_context_load_certificate(
    SSL_CTX *context, const char *directive, const char *path, struct error *error)
{
    if (!SSL_CTX_use_certificate_chain_file(context, path))
        return tls_context_fail_file(error, directive, path, "a certificate");
    const X509 *certificate = SSL_CTX_get0_certificate(context);
    const ASN1_TIME *from = X509_get0_notBefore(certificate),
                    *until = X509_get0_notAfter(certificate);
    if (X509_cmp_current_time(until) <= 0)
        return error_set(error, "the certificate in %s %s expired on %s", directive, path,
            tls_context_time_text(until).text);
    if (X509_cmp_current_time(from) > 0)
        return error_set(error, "the certificate in %s %s is not valid before %s", directive, path,
            tls_context_time_text(from).text);
    return true;
}

/* If the file has no intermediate certificates, they are taken from the CAs. OpenSSL would do that
 * in every handshake. */
static void tls_context_complete_chain(SSL_CTX *context)
{
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(context, &chain);
    if (sk_X509_num(chain) <= 0)
        SSL_CTX_build_cert_chain(
            context, SSL_BUILD_CHAIN_FLAG_NO_ROOT | SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR);
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
    ERR_clear_error();
}

static bool tls_context_load_identity(
    SSL_CTX *context, const struct identity *identity, struct expiry *expiry, struct error *error)
{
    char *certificate = config_text(identity->certificate), *key = config_text(identity->key);
    bool ok = certificate[0] && key[0];
    if (!ok)
        error_set(error, "%s is not set: TLS needs a certificate and its private key",
            certificate[0] ? identity->key_name : identity->certificate_name);
    ok = ok &&
         tls_context_load_certificate(context, identity->certificate_name, certificate, error) &&
         tls_context_load_key(context, identity, key, error);
    if (ok) {
        tls_context_complete_chain(context);
        tls_context_note_expiry(expiry, SSL_CTX_get0_certificate(context));
    }
    free(certificate);
    free(key);
    return ok;
}

/* ---- The CAs and their revocation lists ---- */

/* Whether the file has a name that `openssl rehash` gives: only those count in a folder of CAs. */
static int tls_context_is_hashed(const struct dirent *entry)
{
    return strspn(entry->d_name, "0123456789abcdef") == 8 &&
           fnmatch(".?(r)+([0-9])", entry->d_name + 8, FNM_EXTMATCH) == 0;
}

typedef bool ca_file_fn(void *arg, const char *directive, const char *path, struct error *error);

static bool tls_context_visit_ca_folder(
    const char *folder, ca_file_fn *visit, void *arg, struct error *error)
{
    struct dirent **entries;
    int count = scandir(folder, &entries, tls_context_is_hashed, alphasort);
    if (count < 0)
        return error_set(error, "cannot read tls-ca-cert-dir %s: %s", folder, strerror(errno));
    bool ok = true;
    for (int i = 0; i < count; i++) {
        char path[PATH_MAX];
        snprintf(path, sizeof(path), "%s/%s", folder, entries[i]->d_name);
        ok = ok && visit(arg, "tls-ca-cert-dir", path, error);
        free(entries[i]);
    }
    free(entries);
    return ok;
}

/* Visits tls-ca-cert-file and the files of tls-ca-cert-dir, until a visit fails. */
static bool tls_context_visit_cas(ca_file_fn *visit, void *arg, struct error *error)
{
    char *file = config_text(CONFIG_TLS_CA_CERT_FILE),
         *folder = config_text(CONFIG_TLS_CA_CERT_DIR);
    bool ok = (!file[0] || visit(arg, "tls-ca-cert-file", file, error)) &&
              (!folder[0] || tls_context_visit_ca_folder(folder, visit, arg, error));
    free(file);
    free(folder);
    return ok;
}

static bool tls_context_load_ca_file(
    void *store, const char *directive, const char *path, struct error *error)
{
    return X509_STORE_load_file(store, path) ||
           tls_context_fail_file(error, directive, path, "certificates or revocation lists");
}

static bool tls_context_is_between_nodes(void)
{
    return config_is(CONFIG_TLS_CLUSTER) || config_is(CONFIG_TLS_CLUSTER_TRANSITION) ||
           config_is(CONFIG_TLS_REPLICATION);
}

/* All files are read now, so that no handshake waits for a disk. */
static bool tls_context_load_cas(X509_STORE *store, struct expiry *expiry, struct error *error)
{
    if (!tls_context_visit_cas(tls_context_load_ca_file, store, error))
        return false;
    STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(store);
    for (int i = 0; i < sk_X509_OBJECT_num(objects); i++) {
        const X509_OBJECT *object = sk_X509_OBJECT_value(objects, i);
        if (X509_OBJECT_get_type(object) == X509_LU_X509)
            tls_context_note_expiry(expiry, X509_OBJECT_get0_X509(object));
        else
            X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
    }
    if (expiry->serial[0] ||
        !(config_is(CONFIG_TLS_AUTH_CLIENTS) || tls_context_is_between_nodes()))
        return true;
    return error_set(error,
        "there is no CA certificate, which tls-auth-clients, tls-cluster and tls-replication need: "
        "%s",
        config_text_is_set(CONFIG_TLS_CA_CERT_DIR) ? "run `openssl rehash` in tls-ca-cert-dir"
                                                   : "set tls-ca-cert-file or tls-ca-cert-dir");
}

/* ---- Protocols, ciphers and sessions ---- */

static bool tls_context_set_protocols(SSL_CTX *context, struct error *error)
{
    static const struct {
        const char *name;
        int version;
        uint64_t off;
    } protocols[] = { { "tlsv1", TLS1_VERSION, SSL_OP_NO_TLSv1 },
        { "tlsv1.1", TLS1_1_VERSION, SSL_OP_NO_TLSv1_1 },
        { "tlsv1.2", TLS1_2_VERSION, SSL_OP_NO_TLSv1_2 },
        { "tlsv1.3", TLS1_3_VERSION, SSL_OP_NO_TLSv1_3 } };
    enum { PROTOCOLS = sizeof(protocols) / sizeof(*protocols) };
    char *text = config_text(CONFIG_TLS_PROTOCOLS);
    struct words words = {};
    bool ok = words_split(bytes_of(text[0] ? text : "TLSv1.2 TLSv1.3"), &words) && words.count > 0;
    uint64_t off = SSL_OP_NO_SSL_MASK;
    int lowest = TLS1_3_VERSION;
    for (size_t i = 0; ok && i < words.count; i++) {
        size_t at = 0;
        while (at < PROTOCOLS && !bytes_is(words.items[i], protocols[at].name))
            at++;
        ok = at < PROTOCOLS;
        off &= ok ? ~protocols[at].off : off;
        lowest = ok && protocols[at].version < lowest ? protocols[at].version : lowest;
    }
    if (!ok)
        error_set(error,
            "invalid tls-protocols \"%.64s\": it must be a list of TLSv1, TLSv1.1, TLSv1.2 and "
            "TLSv1.3",
            text);
    if (text[0] ||
        SSL_CTX_get_min_proto_version(context) < lowest) /* openssl.cnf may ask for more */
        SSL_CTX_set_min_proto_version(context, lowest);
    SSL_CTX_set_options(context, off);
    words_free(&words);
    free(text);
    return ok;
}

static bool tls_context_set_ciphers(SSL_CTX *context, struct error *error)
{
    char *ciphers = config_text(CONFIG_TLS_CIPHERS), *suites = config_text(CONFIG_TLS_CIPHERSUITES);
    bool ok = true;
    if (ciphers[0] && !SSL_CTX_set_cipher_list(context, ciphers))
        ok = error_set(error,
            "tls-ciphers \"%.200s\" names no TLS 1.2 cipher; see `openssl ciphers`", ciphers);
    else if (suites[0] && !SSL_CTX_set_ciphersuites(context, suites))
        ok = error_set(error,
            "tls-ciphersuites \"%.200s\" names no TLS 1.3 cipher suite, such as "
            "TLS_AES_128_GCM_SHA256",
            suites);
    if (config_is(CONFIG_TLS_PREFER_SERVER_CIPHERS))
        SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    free(ciphers);
    free(suites);
    return ok;
}

static bool tls_context_load_dh_parameters(SSL_CTX *context, struct error *error)
{
    if (!config_text_is_set(CONFIG_TLS_DH_PARAMS_FILE))
        return SSL_CTX_set_dh_auto(context, 1);
    char *path = config_text(CONFIG_TLS_DH_PARAMS_FILE);
    BIO *file = BIO_new_file(path, "r");
    EVP_PKEY *parameters = file ? PEM_read_bio_Parameters(file, NULL) : NULL;
    bool ok = parameters && EVP_PKEY_is_a(parameters, "DH") &&
              SSL_CTX_set0_tmp_dh_pkey(context, parameters);
    if (!ok) {
        tls_context_fail_file(error, "tls-dh-params-file", path, "Diffie-Hellman parameters");
        EVP_PKEY_free(parameters);
    }
    BIO_free(file);
    free(path);
    return ok;
}

static void tls_context_set_sessions(SSL_CTX *context)
{
    bool caches = config_is(CONFIG_TLS_SESSION_CACHING);
    SSL_CTX_sess_set_cache_size(context, config_number(CONFIG_TLS_SESSION_CACHE_SIZE));
    SSL_CTX_set_timeout(context, config_number(CONFIG_TLS_SESSION_CACHE_TIMEOUT));
    SSL_CTX_set_num_tickets(context, caches);
    if (caches) {
        tls_sessions_attach(context);
    } else {
        SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
        SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    }
}

/* ---- Loading ---- */

static bool tls_context_create(SSL_CTX **context, X509_STORE *cas, const struct identity *identity,
    struct expiry *expiry, struct error *error)
{
    *context = SSL_CTX_new(TLS_method());
    if (!*context)
        return error_set(error, "cannot initialize OpenSSL; check its configuration file");
    SSL_CTX_set_options(*context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_mode(*context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set1_cert_store(*context, cas);
    /* The ciphers come before the certificate: they can set the security level. */
    return tls_context_set_protocols(*context, error) && tls_context_set_ciphers(*context, error) &&
           tls_context_load_identity(*context, identity, expiry, error);
}

static bool tls_context_build(struct contexts *next, struct error *error)
{
    bool has_client = config_text_is_set(CONFIG_TLS_CLIENT_CERT_FILE) ||
                      config_text_is_set(CONFIG_TLS_CLIENT_KEY_FILE);
    X509_STORE *cas = X509_STORE_new();
    ERR_clear_error();
    bool ok = tls_context_load_cas(cas, &next->ca, error) &&
              tls_context_create(&next->accepting, cas, &server_identity, &next->server, error) &&
              tls_context_load_dh_parameters(next->accepting, error) &&
              (!has_client || tls_context_create(
                                  &next->connecting, cas, &client_identity, &next->client, error));
    if (ok)
        tls_context_set_sessions(next->accepting);
    X509_STORE_free(cas);
    ERR_clear_error();
    return ok;
}

static bool tls_context_stamp_file(
    void *arg, const char *directive, const char *path, struct error *error)
{
    uint64_t *stamp = arg;
    struct stat file = {};
    stat(path, &file);
    uint64_t parts[] = { file.st_ino, (uint64_t)file.st_size, (uint64_t)file.st_ctim.tv_sec,
        (uint64_t)file.st_ctim.tv_nsec };
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
        *stamp = (*stamp ^ parts[i]) * 0x100000001b3;
    return true;
}

/* A number that changes when a file is written or replaced, even behind a symbolic link. */
static uint64_t tls_context_stamp(void)
{
    static const enum config_id files[] = { CONFIG_TLS_CERT_FILE, CONFIG_TLS_KEY_FILE,
        CONFIG_TLS_CLIENT_CERT_FILE, CONFIG_TLS_CLIENT_KEY_FILE, CONFIG_TLS_DH_PARAMS_FILE };
    uint64_t stamp = 1;
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++) {
        char *path = config_text(files[i]);
        tls_context_stamp_file(&stamp, NULL, path, NULL);
        free(path);
    }
    tls_context_visit_cas(tls_context_stamp_file, &stamp, NULL);
    return stamp;
}

bool tls_context_files_changed(void)
{
    return tls_context_stamp() != loaded_stamp;
}

bool tls_context_is_needed(void)
{
    return config_is(CONFIG_TLS_PORT) || tls_context_is_between_nodes();
}

bool tls_context_load(struct error *error)
{
    if (!tls_context_is_needed())
        return true;
    struct contexts next = {};
    uint64_t stamp = tls_context_stamp(); /* first: a file may change meanwhile */
    bool ok = tls_context_build(&next, error);
    struct contexts unused = next;
    if (ok) {
        loaded_stamp = stamp;
        pthread_mutex_lock(&mutex);
        unused = current;
        current = next;
        pthread_mutex_unlock(&mutex);
    }
    SSL_CTX_free(unused.accepting);
    SSL_CTX_free(unused.connecting);
    return ok;
}

SSL *tls_context_new_connection(bool outgoing)
{
    pthread_mutex_lock(&mutex);
    SSL_CTX *context = outgoing && current.connecting ? current.connecting : current.accepting;
    SSL *ssl = context ? SSL_new(context) : NULL;
    pthread_mutex_unlock(&mutex);
    return ssl;
}

static void tls_context_append_expiry(
    struct buffer *out, const char *name, const struct expiry *expiry)
{
    time_t left = expiry->end - time(NULL);
    buffer_printf(out, "tls_%s_cert_serial:%s\r\ntls_%s_cert_expires_in_seconds:%lld\r\n", name,
        expiry->serial[0] ? expiry->serial : "none", name, left > 0 ? (long long)left : 0);
}

void tls_context_append_info(struct buffer *out)
{
    static const struct contexts none;
    const struct contexts *shown = tls_context_is_needed() ? &current : &none;
    pthread_mutex_lock(&mutex);
    tls_context_append_expiry(out, "server", &shown->server);
    tls_context_append_expiry(out, "client", &shown->client);
    tls_context_append_expiry(out, "ca", &shown->ca);
    pthread_mutex_unlock(&mutex);
}
