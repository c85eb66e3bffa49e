#include "server/transport/tls_peer.h"

#include "common/memory.h"
#include <openssl/err.h>
#include <openssl/x509v3.h>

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
    struct buffer names = {};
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

struct tls_peer *tls_peer_of_session(SSL_SESSION *session)
{
    const X509 *certificate = SSL_SESSION_get0_peer(session);
    void *summary;
    size_t size;
    if (certificate)
        return tls_peer_summarize(certificate);
    bool has_summary = SSL_SESSION_get0_ticket_appdata(session, &summary, &size) && size > 0;
    return has_summary ? memory_copy(summary, size) : NULL;
}

bool tls_peer_add_to_session(const struct tls_peer *peer, SSL_SESSION *session)
{
    return SSL_SESSION_set1_ticket_appdata(session, peer, sizeof(*peer) + peer->len);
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
