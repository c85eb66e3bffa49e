/* A stateless ticket contains the client's certificate. OpenSSL decodes it for each ticket that it
 * issues or receives, which can cost more than the rest of a resumed handshake. So TLS 1.3 clients
 * that are asked for a certificate get a stateful ticket (see SSL_OP_NO_TICKET in
 * SSL_CTX_set_options(3)): a random ID, under which the node keeps the session.
 *
 * OpenSSL's own cache would need about 5 KB for each of them. This external cache (see
 * SSL_CTX_sess_set_get_cb(3)) keeps about 200 bytes, from which it builds a new session. OpenSSL
 * then checks its ID context and that the client knows the secret, as for any other session. */
#include "server/transport/tls_sessions.h"

#include "common/memory.h"
#include "server/sys/clock.h"
#include "server/transport/tls_peer.h"
#include <pthread.h>
#include <search.h>
#include <stdlib.h>
#include <sys/queue.h>

/* It does not change while it is in the cache. */
struct tls_session {
    unsigned char id[SSL_MAX_SSL_SESSION_ID_LENGTH]; /* first: a pointer to an ID is a search key */
    STAILQ_ENTRY(tls_session) list;
    int64_t end; /* monotonic ms */
    const SSL_CIPHER *cipher;
    struct tls_peer *peer; /* owned; NULL: the client has shown no certificate */
    unsigned char secret[SSL_MAX_MASTER_KEY_LENGTH], secret_len;
    unsigned char id_context[8], id_context_len;
};

struct tls_sessions {
    pthread_mutex_t mutex;           /* guards the other fields */
    void *by_id;                     /* a tree of tsearch(3) */
    STAILQ_HEAD(, tls_session) list; /* the oldest first */
    long count;
};

static int context_index; /* written once, by tls_sessions_create_index */

/* ---- The cache ---- */

static int tls_sessions_compare(const void *a, const void *b)
{
    return memcmp(a, b, SSL_MAX_SSL_SESSION_ID_LENGTH);
}

static void tls_sessions_free_one(struct tls_session *kept)
{
    free(kept->peer);
    OPENSSL_cleanse(kept, sizeof(*kept));
    free(kept);
}

static void tls_sessions_drop_oldest(struct tls_sessions *cache)
{
    struct tls_session *oldest = STAILQ_FIRST(&cache->list);
    STAILQ_REMOVE_HEAD(&cache->list, list);
    tdelete(oldest, &cache->by_id, tls_sessions_compare);
    cache->count--;
    tls_sessions_free_one(oldest);
}

/* Takes over the session. Those that have timed out, or for which there is no room, are dropped. */
static void tls_sessions_add(SSL_CTX *context, struct tls_session *kept)
{
    struct tls_sessions *cache = SSL_CTX_get_ex_data(context, context_index);
    long most = SSL_CTX_sess_get_cache_size(context); /* 0: no limit */
    int64_t now = clock_monotonic_ms();
    kept->end = now + (int64_t)SSL_CTX_get_timeout(context) * 1000;
    pthread_mutex_lock(&cache->mutex);
    while (cache->count > 0 && (cache->count == most || STAILQ_FIRST(&cache->list)->end <= now))
        tls_sessions_drop_oldest(cache);
    struct tls_session **place = tsearch(kept, &cache->by_id, tls_sessions_compare);
    if (place && *place == kept) {
        STAILQ_INSERT_TAIL(&cache->list, kept, list);
        cache->count++;
    } else {
        tls_sessions_free_one(kept);
    }
    pthread_mutex_unlock(&cache->mutex);
}

/* ---- From and to OpenSSL's sessions ---- */

/* What resumption needs of a TLS 1.3 session, or NULL if that is more than a struct tls_session
 * holds. For example, OpenSSL has no function that sets a session's limit on records. */
static struct tls_session *tls_sessions_shrink(SSL_SESSION *session)
{
    struct tls_session *kept;
    unsigned id_len, id_context_len;
    const unsigned char *id = SSL_SESSION_get_id(session, &id_len);
    const unsigned char *id_context = SSL_SESSION_get0_id_context(session, &id_context_len);
    if (id_len != sizeof(kept->id) || id_context_len > sizeof(kept->id_context) ||
        SSL_SESSION_get_master_key(session, NULL, 0) > sizeof(kept->secret) ||
        SSL_SESSION_get_max_fragment_length(session) != TLSEXT_max_fragment_length_DISABLED)
        return NULL;
    kept = memory_alloc_zeroed(1, sizeof(*kept));
    memcpy(kept->id, id, id_len);
    memcpy(kept->id_context, id_context, id_context_len);
    kept->id_context_len = (unsigned char)id_context_len;
    kept->secret_len =
        (unsigned char)SSL_SESSION_get_master_key(session, kept->secret, sizeof(kept->secret));
    kept->cipher = SSL_SESSION_get0_cipher(session);
    kept->peer = tls_peer_of_session(session);
    return kept;
}

/* NULL: the session is too old, or there is no memory. A client whose certificate has expired thus
 * makes a full handshake, in which it can show a new one. */
static SSL_SESSION *tls_sessions_restore(const SSL_CTX *context, const struct tls_session *kept)
{
    if (kept->end <= clock_monotonic_ms() || (kept->peer && kept->peer->expiry <= time(NULL)))
        return NULL;
    SSL_SESSION *session = SSL_SESSION_new();
    if (session && SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) &&
        SSL_SESSION_set_cipher(session, kept->cipher) &&
        SSL_SESSION_set1_id(session, kept->id, sizeof(kept->id)) &&
        SSL_SESSION_set1_id_context(session, kept->id_context, kept->id_context_len) &&
        SSL_SESSION_set1_master_key(session, kept->secret, kept->secret_len) &&
        SSL_SESSION_set_timeout(session, SSL_CTX_get_timeout(context)) &&
        (!kept->peer || tls_peer_add_to_session(kept->peer, session)))
        return session;
    SSL_SESSION_free(session);
    return NULL;
}

/* ---- OpenSSL's callbacks ---- */

/* The extension is a byte with the length of a list, and two bytes for each version. */
static bool tls_sessions_expect_tls_1_3(SSL *ssl)
{
    const unsigned char *versions;
    size_t len;
    if (SSL_get_options(ssl) & SSL_OP_NO_TLSv1_3 ||
        !SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_supported_versions, &versions, &len))
        return false;
    for (size_t at = 1; at + 1 < len; at += 2)
        if ((versions[at] << 8 | versions[at + 1]) == TLS1_3_VERSION)
            return true;
    return false;
}

/* With TLS 1.2, the option would mean no ticket at all, and some clients can't resume without. */
static int tls_sessions_on_hello(SSL *ssl, int *alert, void *arg)
{
    if (SSL_get_verify_mode(ssl) & SSL_VERIFY_PEER && tls_sessions_expect_tls_1_3(ssl))
        SSL_set_options(ssl, SSL_OP_NO_TICKET);
    return SSL_CLIENT_HELLO_SUCCESS;
}

/* Sessions of TLS 1.2, and those that can't be shrunk, go to OpenSSL's own cache. */
static int tls_sessions_on_new(SSL *ssl, SSL_SESSION *session)
{
    bool is_tls_1_3 = SSL_version(ssl) == TLS1_3_VERSION;
    if (!is_tls_1_3 || SSL_get_options(ssl) & SSL_OP_NO_TICKET) {
        struct tls_session *kept = is_tls_1_3 ? tls_sessions_shrink(session) : NULL;
        if (kept)
            tls_sessions_add(SSL_get_SSL_CTX(ssl), kept);
        else
            SSL_CTX_add_session(SSL_get_SSL_CTX(ssl), session);
    }
    SSL_SESSION_free(session);
    return 1; /* the reference has been taken over */
}

static SSL_SESSION *tls_sessions_on_lookup(SSL *ssl, const unsigned char *id, int len, int *copy)
{
    const SSL_CTX *context = SSL_get_SSL_CTX(ssl);
    struct tls_sessions *cache = SSL_CTX_get_ex_data(context, context_index);
    *copy = 0; /* OpenSSL gets the only reference */
    if (len != SSL_MAX_SSL_SESSION_ID_LENGTH)
        return NULL;
    pthread_mutex_lock(&cache->mutex);
    struct tls_session **place = tfind(id, &cache->by_id, tls_sessions_compare);
    SSL_SESSION *session = place ? tls_sessions_restore(context, *place) : NULL;
    pthread_mutex_unlock(&cache->mutex);
    return session;
}

/* OpenSSL calls this for every context, including those without a cache. */
static void tls_sessions_on_free(
    void *context, void *data, CRYPTO_EX_DATA *all, int index, long number, void *arg)
{
    struct tls_sessions *cache = data;
    if (!cache)
        return;
    while (cache->count > 0)
        tls_sessions_drop_oldest(cache);
    pthread_mutex_destroy(&cache->mutex);
    free(cache);
}

static void tls_sessions_create_index(void)
{
    context_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, tls_sessions_on_free);
}

void tls_sessions_attach(SSL_CTX *context)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, tls_sessions_create_index);
    struct tls_sessions *cache = memory_alloc_zeroed(1, sizeof(*cache));
    pthread_mutex_init(&cache->mutex, NULL);
    STAILQ_INIT(&cache->list);
    if (context_index < 0 || !SSL_CTX_set_ex_data(context, context_index, cache))
        memory_exhausted(0);
    SSL_CTX_set_session_cache_mode(
        context, SSL_SESS_CACHE_SERVER | SSL_SESS_CACHE_NO_INTERNAL_STORE);
    SSL_CTX_set_client_hello_cb(context, tls_sessions_on_hello, NULL);
    SSL_CTX_sess_set_new_cb(context, tls_sessions_on_new);
    SSL_CTX_sess_set_get_cb(context, tls_sessions_on_lookup);
}
