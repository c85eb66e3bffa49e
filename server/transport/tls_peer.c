/* OpenSSL keeps the peer's certificate for the life of a connection, and copies it into each
 * session ticket. It then decodes the certificate once more for each ticket that it issues or
 * receives, which costs more than the rest of a resumed handshake. So a summary replaces the
 * certificate as soon as the peer has proved that it has the key.
 *
 * Sessions that other threads can find in the session cache stay as they are. */
#include "server/transport/tls_peer.h"

#include "common/memory.h"
#include <openssl/err.h>
#include <openssl/x509v3.h>

/* ---- The summary ---- */

static void tls_peer_add_name(
    struct buffer *summary, enum transport_name kind, const void *text, uint32_t len)
{
    buffer_append(summary, &(char){ (char)kind }, 1);
    buffer_append(summary, &len, sizeof(len));
    buffer_append(summary, text, len);
}

static void tls_peer_add_common_names(struct buffer *summary, const X509 *certificate)
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
        unsigned char *text;
        int len =
            ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
        if (len < 0)
            return;
        tls_peer_add_name(summary, TRANSPORT_COMMON_NAME, text, (uint32_t)len);
        OPENSSL_free(text);
    }
}

static void tls_peer_add_uris(struct buffer *summary, const X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_URI)
            tls_peer_add_name(summary, TRANSPORT_URI,
                ASN1_STRING_get0_data(name->d.uniformResourceIdentifier),
                (uint32_t)ASN1_STRING_length(name->d.uniformResourceIdentifier));
    }
    GENERAL_NAMES_free(names);
}

static struct tls_peer *tls_peer_summarize(const X509 *certificate)
{
    struct buffer names = { 0 };
    struct tm parts;
    ERR_set_mark();
    tls_peer_add_common_names(&names, certificate);
    tls_peer_add_uris(&names, certificate);
    struct tls_peer *peer = memory_alloc(sizeof(*peer) + names.len);
    peer->expiry = ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &parts) ? timegm(&parts) : 0;
    peer->len = names.len;
    if (names.len > 0)
        memcpy(peer->names, names.data, names.len);
    ERR_pop_to_mark();
    buffer_free(&names);
    return peer;
}

bool tls_peer_name(
    const struct tls_peer *peer, enum transport_name kind, int index, struct buffer *name)
{
    uint32_t len;
    for (size_t at = 0; peer && at < peer->len; at += len) {
        bool is_wanted = peer->names[at] == (char)kind && index-- == 0;
        memcpy(&len, peer->names + at + 1, sizeof(len));
        at += 1 + sizeof(len);
        if (is_wanted) {
            buffer_append(name, peer->names + at, len);
            return true;
        }
    }
    return false;
}

/* ---- Sessions without certificates ---- */

enum { SUMMARY_MAX = 4096 }; /* bytes of names; a ticket has a limited size */

/* The cache has the sessions of TLS 1.2, and those of TLS 1.3 if openssl.cnf turns tickets off. */
static bool tls_peer_may_be_cached(const SSL *ssl)
{
    return SSL_version(ssl) != TLS1_3_VERSION ||
           (SSL_get_options(ssl) & SSL_OP_NO_TICKET && SSL_get_num_tickets(ssl) > 0);
}

/* Copies what resumption needs. */
static bool tls_peer_copy_session(SSL_SESSION *to, const SSL_SESSION *from)
{
    unsigned char secret[EVP_MAX_MD_SIZE];
    unsigned id_context_len;
    const unsigned char *id_context = SSL_SESSION_get0_id_context(from, &id_context_len);
    size_t secret_len = SSL_SESSION_get_master_key(from, secret, sizeof(secret));
    bool ok = SSL_SESSION_set_protocol_version(to, TLS1_3_VERSION) &&
              SSL_SESSION_set_cipher(to, SSL_SESSION_get0_cipher(from)) &&
              SSL_SESSION_set1_master_key(to, secret, secret_len) &&
              SSL_SESSION_set1_id_context(to, id_context, id_context_len) &&
              SSL_SESSION_set_timeout(to, SSL_SESSION_get_timeout(from));
    OPENSSL_cleanse(secret, sizeof(secret));
    return ok;
}

/* No function removes the certificate from a session, and SSL_set_session would reset the
 * connection. But d2i_SSL_SESSION can decode one session into another. Both get the summary first,
 * so that a failure at any point, or a version of OpenSSL that leaves the certificate in place,
 * costs only memory and time. */
static void tls_peer_strip_session(SSL_SESSION *session, const struct tls_peer *peer)
{
    SSL_SESSION *stripped = SSL_SESSION_new();
    unsigned char *encoded = NULL;
    size_t size = sizeof(*peer) + peer->len;
    int len;
    ERR_set_mark();
    if (stripped && tls_peer_copy_session(stripped, session) &&
        SSL_SESSION_set1_ticket_appdata(stripped, peer, size) &&
        SSL_SESSION_set1_ticket_appdata(session, peer, size) &&
        (len = i2d_SSL_SESSION(stripped, &encoded)) > 0) {
        d2i_SSL_SESSION(&session, &(const unsigned char *){ encoded }, len);
        OPENSSL_clear_free(encoded, (size_t)len);
    }
    ERR_pop_to_mark();
    SSL_SESSION_free(stripped);
}

/* The peer's Finished message must have been verified. A ticket's data can be trusted, because it
 * is authenticated with a key that never leaves this process. */
static void tls_peer_note(struct tls_stream *tls)
{
    SSL_SESSION *session = SSL_get_session(tls->ssl);
    const X509 *certificate = SSL_SESSION_get0_peer(session);
    void *summary;
    size_t len;
    if (tls->peer)
        return;
    if (!certificate) {
        if (SSL_SESSION_get0_ticket_appdata(session, &summary, &len) && len > 0)
            tls->peer = memory_copy(summary, len);
        return;
    }
    tls->peer = tls_peer_summarize(certificate);
    /* A limit on the length of records is part of the session, and no function can copy it. */
    if (!tls_peer_may_be_cached(tls->ssl) && tls->peer->len <= SUMMARY_MAX &&
        SSL_SESSION_get_max_fragment_length(session) == TLSEXT_max_fragment_length_DISABLED)
        tls_peer_strip_session(session, tls->peer);
}

static int tls_peer_on_ticket(SSL *ssl, void *arg)
{
    tls_peer_note(SSL_get_app_data(ssl));
    return 1;
}

/* The connection would keep the verified chain, which begins with the peer's certificate. */
static int tls_peer_verify_chain(X509_STORE_CTX *store, void *arg)
{
    bool ok = X509_verify_cert(store) > 0;
    X509_STORE_CTX_set0_verified_chain(store, NULL);
    return ok;
}

void tls_peer_prepare_context(SSL_CTX *context)
{
    SSL_CTX_set_cert_verify_callback(context, tls_peer_verify_chain, NULL);
    SSL_CTX_set_session_ticket_cb(context, tls_peer_on_ticket, NULL, NULL);
}

/* The connection keeps its reference to the key, but a key that gets a type loses its content. */
static void tls_peer_empty_key(EVP_PKEY *key)
{
    if (key && !EVP_PKEY_set_type(key, EVP_PKEY_X25519))
        ERR_clear_error();
    EVP_PKEY_free(key);
}

void tls_peer_end_handshake(struct tls_stream *tls)
{
    tls_peer_note(tls);
    if (tls_peer_may_be_cached(tls->ssl))
        return;
    for (STACK_OF(X509) *chain = SSL_get_peer_cert_chain(tls->ssl); sk_X509_num(chain) > 0;)
        X509_free(sk_X509_pop(chain));
    EVP_PKEY *own = NULL, *other = NULL;
    SSL_get_tmp_key(tls->ssl, &own);
    SSL_get_peer_tmp_key(tls->ssl, &other);
    tls_peer_empty_key(own);
    tls_peer_empty_key(other);
}
