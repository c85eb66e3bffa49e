/* The TLS handshake, and the check of certificates. During the handshake OpenSSL uses the
 * socket itself and reads one record at a time, so requests that follow stay in the socket. */
#include "server/transport/transport.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/sys/clock.h"
#include "server/transport/tls_context.h"
#include "server/transport/tls_peer.h"
#include "server/transport/tls_stream.h"
#include <ctype.h>
#include <openssl/err.h>
#include <poll.h>

/* ---- Certificates ---- */

static void transport_refuse_certificate(struct tls_stream *tls, X509 *certificate, int problem)
{
    struct tls_text subject = { "unknown" }, issuer = subject, from = subject, until = subject;
    if (certificate) {
        subject = tls_context_name_text(X509_get_subject_name(certificate));
        issuer = tls_context_name_text(X509_get_issuer_name(certificate));
        from = tls_context_time_text(X509_get0_notBefore(certificate));
        until = tls_context_time_text(X509_get0_notAfter(certificate));
    }
    struct error error;
    switch (problem) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        error_set(&error, "expired on %s", until.text);
        break;
    case X509_V_ERR_CERT_NOT_YET_VALID:
        error_set(&error, "is not valid before %s", from.text);
        break;
    case X509_V_ERR_CERT_REVOKED:
        error_set(&error, "has been revoked");
        break;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        error_set(&error, "was issued by %s, which is not in tls-ca-cert-file or tls-ca-cert-dir",
            issuer.text);
        break;
    default:
        error_set(&error, "is not valid: %s", X509_verify_cert_error_string(problem));
    }
    struct buffer text = {};
    buffer_printf(&text, "the peer's certificate (%s) %s", subject.text, error.text);
    buffer_terminate(&text);
    if (!tls->failure)
        tls->failure = memory_copy_text(text.data);
    buffer_free(&text);
}

/* Whether any list of its issuer has the current certificate. OpenSSL consults only one list, which
 * need not be the newest. The signature tells CAs with the same name apart. */
static bool transport_is_revoked(X509_STORE_CTX *store)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(store);
    EVP_PKEY *issuer_key = X509_get0_pubkey(X509_STORE_CTX_get0_current_issuer(store));
    STACK_OF(X509_CRL) *lists = X509_STORE_CTX_get1_crls(store, X509_get_issuer_name(certificate));
    bool revoked = false;
    ERR_set_mark();
    for (int i = 0; !revoked && i < sk_X509_CRL_num(lists); i++) {
        X509_CRL *list = sk_X509_CRL_value(lists, i);
        X509_REVOKED *entry;
        revoked = X509_CRL_get0_by_cert(list, &entry, certificate) == 1 &&
                  X509_CRL_verify(list, issuer_key) == 1;
    }
    ERR_pop_to_mark();
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
    return revoked;
}

/* Whether the problem is with the revocation list that OpenSSL has chosen, not with the certificate.
 * A CA need not have a list, and a list may be out of date, cover other certificates, or be from
 * another CA with the same name. None of that is a reason to cut a node off from its cluster. */
static bool transport_is_list_problem(int problem)
{
    return problem == X509_V_ERR_UNABLE_TO_GET_CRL || problem == X509_V_ERR_CRL_HAS_EXPIRED ||
           problem == X509_V_ERR_CRL_NOT_YET_VALID || problem == X509_V_ERR_DIFFERENT_CRL_SCOPE ||
           problem == X509_V_ERR_CRL_SIGNATURE_FAILURE;
}

/* OpenSSL's verify callback. After a problem with a list, OpenSSL still looks the certificate up in
 * it. */
static int transport_verify(int ok, X509_STORE_CTX *store)
{
    if (ok && !transport_is_revoked(store))
        return 1;
    if (ok)
        X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
    int problem = X509_STORE_CTX_get_error(store);
    if (transport_is_list_problem(problem)) {
        ERR_clear_error(); /* SSL_get_error would report the list's signature as a failure */
        X509_STORE_CTX_set_error(store, X509_V_OK);
        return 1;
    }
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    transport_refuse_certificate(
        SSL_get_app_data(ssl), X509_STORE_CTX_get_current_cert(store), problem);
    return 0;
}

/* ---- The handshake ---- */

static int transport_verify_mode(enum transport_role role)
{
    int64_t clients = config_number(CONFIG_TLS_AUTH_CLIENTS);
    if (role != TRANSPORT_ACCEPT_CLIENT || clients == CONFIG_CERTIFICATE_REQUIRED)
        return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    return clients == CONFIG_CERTIFICATE_OPTIONAL ? SSL_VERIFY_PEER : SSL_VERIFY_NONE;
}

static bool transport_begin_tls(
    struct transport *transport, enum transport_role role, struct error *error)
{
    SSL *ssl = tls_context_new_connection(role == TRANSPORT_CONNECT);
    if (!ssl)
        return error_set(error, "no certificate is loaded (tls-cert-file)");
    struct tls_stream *tls = transport->tls = memory_alloc_zeroed(1, sizeof(*tls));
    pthread_mutex_init(&tls->mutex, NULL);
    tls->ssl = ssl;
    int mode = transport_verify_mode(role);
    /* A session can be resumed only under the rules by which it began. Otherwise a client without a
     * certificate could take its session from tls-port to the cluster bus. */
    unsigned char rules[] = { (unsigned char)role, (unsigned char)mode };
    if (!SSL_set_app_data(ssl, tls) || !SSL_set_fd(ssl, transport->fd) ||
        !SSL_set_session_id_context(ssl, rules, sizeof(rules)))
        memory_exhausted(0);
    SSL_set_verify(ssl, mode, transport_verify);
    if (role == TRANSPORT_ACCEPT_NODE)
        SSL_set_num_tickets(ssl, 0);
    if (role == TRANSPORT_CONNECT)
        SSL_set_connect_state(ssl);
    else
        SSL_set_accept_state(ssl);
    return true;
}

/* OpenSSL resumes a session even if its certificate has expired since the full handshake. */
static bool transport_check_resumed(struct tls_stream *tls)
{
    if (!SSL_session_reused(tls->ssl) || !tls->peer || tls->peer->expiry > time(NULL))
        return true;
    struct buffer name = {};
    struct error error;
    tls_peer_name(tls->peer, TRANSPORT_COMMON_NAME, 0, &name);
    for (size_t i = 0; i < name.len; i++)
        name.data[i] = isprint((unsigned char)name.data[i]) ? name.data[i] : '?';
    buffer_terminate(&name);
    ASN1_TIME *until = ASN1_TIME_set(NULL, tls->peer->expiry);
    error_set(&error, "the certificate (/CN=%.64s) of the resumed session expired on %s", name.data,
        tls_context_time_text(until).text);
    tls->failure = memory_copy_text(error.text);
    ASN1_TIME_free(until);
    buffer_free(&name);
    return false;
}

enum transport_progress transport_handshake(
    struct transport *transport, enum transport_role role, struct error *error)
{
    if (!transport->tls && !transport_begin_tls(transport, role, error))
        return TRANSPORT_FAILED;
    struct tls_stream *tls = transport->tls;
    ERR_clear_error();
    int result = SSL_do_handshake(tls->ssl);
    if (result == 1 && role != TRANSPORT_CONNECT)
        tls->peer = tls_peer_of_session(SSL_get_session(tls->ssl));
    if (result == 1 && transport_check_resumed(tls)) {
        tls_stream_use_buffers(tls);
        return TRANSPORT_READY;
    }
    int wanted = SSL_get_error(tls->ssl, result);
    if (wanted == SSL_ERROR_WANT_READ || wanted == SSL_ERROR_WANT_WRITE)
        return wanted == SSL_ERROR_WANT_READ ? TRANSPORT_WANTS_READ : TRANSPORT_WANTS_WRITE;
    tls_stream_explain_failure(tls);
    error_set(error, "%s", tls->failure);
    return TRANSPORT_FAILED;
}

bool transport_connect_tls(struct transport *transport, int timeout_ms, struct error *error)
{
    int64_t end = clock_monotonic_ms() + timeout_ms;
    for (;;) {
        enum transport_progress progress = transport_handshake(transport, TRANSPORT_CONNECT, error);
        if (progress == TRANSPORT_READY || progress == TRANSPORT_FAILED)
            return progress == TRANSPORT_READY;
        struct pollfd socket = { transport->fd,
            progress == TRANSPORT_WANTS_READ ? POLLIN : POLLOUT };
        int64_t left = end - clock_monotonic_ms();
        if (left <= 0 || poll(&socket, 1, (int)left) == 0)
            return error_set(
                error, "no answer within %d ms; the peer may not use TLS on this port", timeout_ms);
    }
}

bool transport_peer_name(
    const struct transport *transport, enum transport_name kind, int index, struct buffer *name)
{
    return transport->tls && tls_peer_name(transport->tls->peer, kind, index, name);
}
