/* The BIO that connects OpenSSL to the buffers of a stream, and OpenSSL's errors in words. */
#include "server/transport/tls_stream.h"

#include "common/memory.h"
#include <errno.h>
#include <openssl/err.h>

/* ---- OpenSSL's access to the buffers ---- */

static int tls_stream_bio_read(BIO *bio, char *to, size_t most, size_t *got)
{
    struct bytes *received = &((struct tls_stream *)BIO_get_data(bio))->received;
    BIO_clear_retry_flags(bio);
    *got = most < received->len ? most : received->len;
    if (*got == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(to, received->data, *got);
    *received = (struct bytes){ received->data + *got, received->len - *got };
    return 1;
}

static int tls_stream_bio_write(BIO *bio, const char *data, size_t len, size_t *written)
{
    buffer_append(&((struct tls_stream *)BIO_get_data(bio))->unsent, data, len);
    *written = len;
    return 1;
}

static long tls_stream_bio_control(BIO *bio, int command, long number, void *pointer)
{
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *bio_method; /* written once, by tls_stream_create_bio_method */

static void tls_stream_create_bio_method(void)
{
    bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "slotd buffers");
    if (!bio_method)
        memory_exhausted(0);
    BIO_meth_set_read_ex(bio_method, tls_stream_bio_read);
    BIO_meth_set_write_ex(bio_method, tls_stream_bio_write);
    BIO_meth_set_ctrl(bio_method, tls_stream_bio_control);
}

void tls_stream_use_buffers(struct tls_stream *tls)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, tls_stream_create_bio_method);
    BIO *bio = BIO_new(bio_method);
    if (!bio)
        memory_exhausted(0);
    BIO_set_data(bio, tls);
    BIO_set_init(bio, 1);
    SSL_set_bio(tls->ssl, bio, bio);
    tls->established = true;
}

/* ---- Causes of failures ---- */

static const struct {
    int reason;
    const char *text;
} tls_stream_causes[] = {
    { SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE,
        "the peer sent no certificate, but one is required (tls-auth-clients; the cluster bus "
        "always requires one)" },
    { SSL_R_WRONG_VERSION_NUMBER, "the peer does not use TLS on this connection" },
    { SSL_R_UNSUPPORTED_PROTOCOL, "the peer offers no TLS version that tls-protocols allows" },
    { SSL_R_TLSV1_ALERT_PROTOCOL_VERSION, "the peer accepts no TLS version in tls-protocols" },
    { SSL_R_INAPPROPRIATE_FALLBACK, "the peer downgraded to an older TLS version" },
    { SSL_R_NO_SHARED_CIPHER,
        "the peer offers no cipher that tls-ciphers or tls-ciphersuites allows" },
    { SSL_R_TLSV1_ALERT_UNKNOWN_CA,
        "the peer does not trust the CA that issued this node's certificate" },
    { SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED,
        "the peer reports that this node's certificate has expired" },
    { SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED,
        "the peer reports that this node's certificate has been revoked" },
    { SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE,
        "the peer does not accept this node's certificate for this purpose; check its extended key "
        "usage, or set tls-client-cert-file" },
    { SSL_R_SSLV3_ALERT_BAD_CERTIFICATE, "the peer rejected this node's certificate" },
    { SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC, "a TLS record was damaged or forged" },
    { SSL_R_UNEXPECTED_EOF_WHILE_READING,
        "the peer has closed the connection; it may not use TLS on this port" },
};

void tls_stream_explain_failure(struct tls_stream *tls)
{
    int system_error = errno;
    unsigned long code = ERR_peek_last_error();
    const char *text = code ? ERR_reason_error_string(code) : NULL;
    if (!code && !tls->established && system_error)
        text = strerror(system_error);
    /* Newer versions of OpenSSL add "record layer failure" after the cause. */
    while ((code = ERR_get_error()) != 0)
        for (size_t i = 0; i < sizeof(tls_stream_causes) / sizeof(*tls_stream_causes); i++)
            if (ERR_GET_LIB(code) == ERR_LIB_SSL &&
                ERR_GET_REASON(code) == tls_stream_causes[i].reason)
                text = tls_stream_causes[i].text;
    if (!tls->failure)
        tls->failure = memory_copy_text(text ? text : "the peer violated the TLS protocol");
}
