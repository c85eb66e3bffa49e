#include "tests/support/tls_client.h"

#include "common/memory.h"
#include "tests/support/pki.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <signal.h>
#include <unistd.h>

static int tls_client_connect(int port)
{
    struct sockaddr_in to = { AF_INET, htons((uint16_t)port), { htonl(INADDR_LOOPBACK) } };
    struct timeval limit = { wait_limit(10000) / 1000 };
    int on = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (connect(fd, (struct sockaddr *)&to, sizeof(to)) < 0)
        shutdown(fd, SHUT_RDWR); /* the handshake fails */
    return fd;
}

static SSL_CTX *tls_client_create_context(struct tls_client_options options)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    cr_assert(SSL_CTX_load_verify_file(context, pki_path("ca")));
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_security_level(context, 0);
    SSL_CTX_set_min_proto_version(context, options.version ? options.version : TLS1_2_VERSION);
    SSL_CTX_set_max_proto_version(context, options.version);
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
    cr_assert(!options.ciphers || SSL_CTX_set_cipher_list(context, options.ciphers));
    if (options.certificate) {
        const char *path = pki_path(options.certificate);
        cr_assert(SSL_CTX_use_certificate_chain_file(context, path) &&
                  SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM));
    }
    return context;
}

struct tls_client *tls_client_open_with(int port, struct tls_client_options options)
{
    signal(SIGPIPE, SIG_IGN);
    ERR_clear_error();
    SSL_CTX *own = options.context ? NULL : tls_client_create_context(options);
    struct tls_client *client = memory_alloc_zeroed(1, sizeof(*client));
    client->ssl = SSL_new(own ? own : options.context);
    SSL_CTX_free(own);
    SSL_set_mode(client->ssl, options.is_fallback ? SSL_MODE_SEND_FALLBACK_SCSV : 0);
    SSL_set_session(client->ssl, options.session);
    SSL_set_fd(client->ssl, tls_client_connect(port));
    client->connected = SSL_connect(client->ssl) == 1;
    return client;
}

void tls_client_close(struct tls_client *client)
{
    SSL_shutdown(client->ssl);
    close(SSL_get_fd(client->ssl));
    SSL_free(client->ssl);
    buffer_free(&client->input);
    free(client);
}

bool tls_client_send(struct tls_client *client, const void *data, size_t len)
{
    return client->connected && SSL_write(client->ssl, data, (int)len) == (int)len;
}

const char *tls_client_reply(struct tls_client *client)
{
    enum { RECORD = 16 * 1024 };
    struct buffer *input = &client->input;
    long len = 0;
    while (input->len == 0 || (len = raw_reply_length(buffer_bytes(input))) == 0) {
        buffer_reserve(input, RECORD);
        int got = client->connected ? SSL_read(client->ssl, input->data + input->len, RECORD) : 0;
        if (got <= 0)
            return "";
        input->len += (size_t)got;
    }
    cr_assert(len > 0, "this is not RESP: %.40s", raw_escape(buffer_bytes(input)));
    const char *reply = scratch_copy(input->data, (size_t)len);
    buffer_consume(input, (size_t)len);
    return reply;
}

const char *tls_client_ask(struct tls_client *client, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *line = scratch_printf("%s\r\n", scratch_vprintf(format, args));
    va_end(args);
    return tls_client_send(client, line, strlen(line)) ? tls_client_reply(client) : "";
}

const char *tls_client_ask_once(struct tls_client *client, const char *command)
{
    const char *reply = tls_client_ask(client, "%s", command);
    tls_client_close(client);
    return reply;
}
