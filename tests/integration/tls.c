/* Clients with TLS: certificates, the directives, reloading, and peers that misbehave. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/pki.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/tls_client.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <unistd.h>

TestSuite(tls, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

static struct node *node;
static int port; /* its tls-port */

static void start(const char *config)
{
    port = port_reserve();
    node =
        node_start("tls-port %d\nio-threads 2\nloglevel verbose\n%s%s", port, pki_begin(), config);
}

#define AS_NODE .certificate = "node"
#define expect_accepted(...) cr_assert_str_eq(tls_ask(port, "PING", __VA_ARGS__), "+PONG\r\n")
#define expect_refused(cause, ...)                                                                 \
    do {                                                                                           \
        cr_assert_str_empty(tls_ask(port, "PING", __VA_ARGS__));                                   \
        wait_until(10000, node_log_has(node, cause));                                              \
    } while (0)

static void expect_set_refused(const char *cause, const char *directive, const char *value)
{
    const char *reply = node_text(node, "CONFIG SET %s %s", directive, value);
    cr_assert(
        strstr(reply, "Unable to update TLS") && strstr(reply, cause), "%s: %s", cause, reply);
}

/* The serial number of the certificate that a new connection is shown. */
static long shown_serial(void)
{
    struct tls_client *client = tls_client_open(port, AS_NODE);
    cr_assert_str_eq(tls_client_ask(client, "PING"), "+PONG\r\n");
    long serial = ASN1_INTEGER_get(X509_get0_serialNumber(SSL_get0_peer_certificate(client->ssl)));
    tls_client_close(client);
    return serial;
}

Test(tls, serves_large_values_pipelines_and_messages)
{
    enum { LARGE = 3 * 1000 * 1000, PIPELINE = 2000 };
    start("");
    struct tls_client *client = tls_client_open(port, AS_NODE);
    struct tls_client *subscriber = tls_client_open(port, AS_NODE, .version = TLS1_2_VERSION);
    struct buffer value = {}, requests = {};
    buffer_printf(&value, "$%d\r\n", LARGE);
    for (int i = 0; i < LARGE / 10; i++)
        buffer_printf(&value, "%10d", i);
    buffer_append(&value, "\r\n", 3); /* with the zero */
    buffer_printf(&requests, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n%s", value.data);
    for (int i = 0; i < PIPELINE; i++)
        buffer_append_text(&requests, i % 500 == 0 ? "GET k\r\nINCR n\r\n" : "INCR n\r\n");
    cr_assert(tls_client_send(client, requests.data, requests.len));
    wait_until(10000, strstr(node_text(node, "CLIENT LIST"), "events=rw")); /* the socket is full */
    cr_assert_str_eq(tls_client_reply(client), "+OK\r\n");
    for (int i = 0; i < PIPELINE; i++) {
        cr_assert(i % 500 != 0 || strcmp(tls_client_reply(client), value.data) == 0);
        cr_assert_str_eq(tls_client_reply(client), scratch_printf(":%d\r\n", i + 1));
    }
    cr_assert(SSL_key_update(client->ssl, SSL_KEY_UPDATE_REQUESTED));
    cr_assert_str_eq(tls_client_ask(client, "PING"), "+PONG\r\n");
    cr_assert(strstr(tls_client_ask(subscriber, "SUBSCRIBE news"), "subscribe"));
    node_expect(node, "1", "PUBLISH news hello");
    cr_assert(strstr(tls_client_reply(subscriber), "hello"));
    cr_assert_str_eq(tls_client_ask(client, "QUIT"), "+OK\r\n");
    cr_assert_str_empty(tls_client_reply(client));
    cr_assert(SSL_get_shutdown(client->ssl) & SSL_RECEIVED_SHUTDOWN, "no close_notify");
    cr_assert_eq(node_info_number(node, "tls_failed_connections"), 0);
    cr_assert_eq(node_stop(node), 0);
}

Test(tls, refuses_bad_certificates_and_names_the_cause)
{
    start("");
    pki_make("expired", .until = -60);
    pki_make("early", .from = 3600);
    pki_make("other", .issuer = "other", .is_ca = true);
    pki_make("foreign", .issuer = "other");
    pki_make("stolen");
    expect_refused("sent no certificate, but one is required (tls-auth-clients");
    expect_refused("certificate (/CN=expired) expired on 20", .certificate = "expired");
    expect_refused("certificate (/CN=early) is not valid before 20", .certificate = "early");
    expect_refused("(/CN=foreign) was issued by /CN=other, which is not in tls-ca-cert-file",
        .certificate = "foreign", .version = TLS1_2_VERSION);
    cr_assert(node_log_has(node, "TLS failed on the connection of client 127.0.0.1:"));

    struct tls_client *thief = tls_client_open(port, .certificate = "stolen");
    cr_assert_str_eq(tls_client_ask(thief, "PING"), "+PONG\r\n");
    pki_revoke("stolen", pki_path("ca"), -1, false); /* an outdated list must count, too */
    node_expect(node, "OK", "CONFIG SET tls-ca-cert-file %s", pki_path("ca"));
    expect_refused("certificate (/CN=stolen) has been revoked", .certificate = "stolen",
        .session = SSL_get_session(thief->ssl));
    expect_accepted(AS_NODE);
    cr_assert_eq(node_info_number(node, "tls_failed_connections"), 5);

    node_expect(node, "OK", "CONFIG SET tls-auth-clients optional");
    expect_accepted();
    expect_refused("expired on", .certificate = "expired");
    node_expect(node, "OK", "CONFIG SET tls-auth-clients no");
    expect_accepted(.certificate = "expired");

    const char *folder = scratch_path("cas");
    folder_make(folder);
    file_copy(pki_path("ca"), scratch_printf("%s/ca.pem", folder));
    file_copy(pki_path("other"), scratch_printf("%s/0123abcd.0", folder));
    node_expect(node, "OK",
        "CONFIG SET tls-auth-clients yes tls-ca-cert-file %s tls-ca-cert-dir %s", "", folder);
    expect_accepted(.certificate = "foreign");
    expect_refused("was issued by /CN=ca", AS_NODE); /* only hashed names count */
}

/* OpenSSL alone would use one list: the first of those that are not out of date. */
Test(tls, all_revocation_lists_of_a_ca_count)
{
    static const char *const names[] = { "first", "second", "third", "fourth" };
    const char *folder = scratch_path("cas");
    folder_make(folder);
    start(scratch_printf("tls-ca-cert-dir %s\n", folder));
    for (int i = 0; i < 4; i++) {
        const char *path = i < 2 ? pki_path("ca") : scratch_printf("%s/0123abcd.r%d", folder, i);
        pki_make(names[i]);
        expect_accepted(.certificate = names[i]);
        pki_revoke(names[i], path, i % 2 ? -1 : 30, i == 0);
        node_expect(node, "OK", "CONFIG SET tls-ca-cert-dir %s", folder);
        for (int j = 0; j <= i; j++)
            expect_refused(
                scratch_printf("(/CN=%s) has been revoked", names[j]), .certificate = names[j]);
    }
    expect_accepted(AS_NODE);

    pki_begin(); /* a new CA with the same name; the folder keeps lists of the old one */
    pki_make("fifth");
    pki_revoke("fifth", pki_path("ca"), -1, false);
    node_expect(node, "OK", "CONFIG SET tls-ca-cert-dir %s", folder);
    expect_accepted(AS_NODE);
    expect_accepted(AS_NODE, .version = TLS1_2_VERSION);
    expect_refused("(/CN=fifth) has been revoked", .certificate = "fifth");
}

Test(tls, refuses_bad_files_and_keeps_the_old_ones)
{
    start("");
    long serial = shown_serial();
    expect_set_refused("cannot read tls-cert-file /none: No such file", "tls-cert-file", "/none");
    expect_set_refused(
        "must contain a certificate", "tls-cert-file", node_path(node, "redis.conf"));
    expect_set_refused("is not the key of the certificate", "tls-key-file", pki_make("second"));
    expect_set_refused("expired on 20", "tls-cert-file", pki_make("old", .until = -60));
    expect_set_refused("tls-client-key-file is not set", "tls-client-cert-file", pki_path("node"));
    expect_set_refused("there is no CA certificate", "tls-ca-cert-file", "");
    expect_set_refused("cannot read tls-ca-cert-dir", "tls-ca-cert-dir", "/none");
    expect_set_refused("Diffie-Hellman parameters", "tls-dh-params-file", pki_path("node"));
    expect_set_refused("must be a list of TLSv1", "tls-protocols", "SSLv3");
    expect_set_refused("names no TLS 1.2 cipher", "tls-ciphers", "none");
    expect_set_refused("names no TLS 1.3 cipher suite", "tls-ciphersuites", "none");
    cr_assert_eq(shown_serial(), serial);

    const char *locked = pki_make("locked", .password = "secret");
    expect_set_refused("is encrypted, and tls-key-file-pass is not set", "tls-key-file", locked);
    const char *set = "CONFIG SET tls-cert-file %s tls-key-file %s tls-key-file-pass %s";
    cr_assert(strstr(node_text(node, set, locked, locked, "wrong"), "is incorrect"));
    node_expect(node, "OK", set, locked, locked, "secret");
    cr_assert_neq(shown_serial(), serial);

    node_expect(node, "OK", "CONFIG SET tls-replication yes");
    pki_make("locked", .until = -60);
    node_expect(node, "-ERR*", "CONFIG SET tls-replication no tls-port 0 bind 192.0.2.1");
    cr_assert_str_eq(tls_ask(port, "PING", AS_NODE), "+PONG\r\n");
    node_expect(node, "OK", "CONFIG SET tls-port 0");
    expect_set_refused("expired on 20", "tls-port", scratch_printf("%d", port));

    const char *log = node_expect_refusal(node_prepare("tls-port %d\n", port_reserve()), NULL);
    cr_assert(strstr(log, "Failed to configure TLS: "), "%s", log);
}

Test(tls, reloads_certificates_without_dropping_connections)
{
    start("");
    struct tls_client *old = tls_client_open(port, AS_NODE);
    long serial = shown_serial();
    pki_make("node", .until = 1000);
    node_expect(node, "OK", "CONFIG SET tls-cert-file %s", pki_path("node"));
    cr_assert_eq(shown_serial(), ++serial);
    cr_assert_eq(strtol(node_info(node, "tls_server_cert_serial"), NULL, 16), serial);
    int64_t left = node_info_number(node, "tls_server_cert_expires_in_seconds");
    cr_assert(left > 0 && left <= 1000);
    cr_assert_gt(node_info_number(node, "tls_ca_cert_expires_in_seconds"), 1000);

    const char *good = file_read(pki_path("node"), NULL);
    file_write_text(pki_path("node"), "half a file");
    kill(node_pid(node), SIGHUP);
    wait_until(10000, node_info_is(node, "tls_last_reload_status", "err"));
    cr_assert(node_log_has(node, "the old ones remain in use: cannot use tls-cert-file"));
    file_write_text(pki_path("node"), good);
    cr_assert_eq(shown_serial(), serial);

    /* Handshakes and requests go on during each reload. */
    for (int round = 0; round < 4; round++) {
        pki_make("node");
        serial++;
        if (round < 3)
            kill(node_pid(node), SIGHUP);
        else
            node_expect(node, "OK", "CONFIG SET tls-auto-reload-interval 1");
        wait_until(10000, tls_client_ask(old, "INCR n")[0] == ':' && shown_serial() == serial);
    }
    wait_until(10000, node_info_is(node, "tls_last_reload_status", "ok"));
    cr_assert_eq(node_stop(node), 0);
}

/* Each connection resumes the session of the one before it, and shows no certificate. */
static void expect_user_after_resumption(const char *user, int version)
{
    struct tls_client *client = tls_client_open(port, .certificate = "alice", .version = version);
    for (int i = 0; i < 3; i++) {
        if (i > 0)
            client =
                tls_client_open(port, .version = version, .session = SSL_get_session(client->ssl));
        cr_assert(strstr(tls_client_ask(client, "ACL WHOAMI"), user));
        cr_assert_eq(SSL_session_reused(client->ssl), i > 0);
    }
}

Test(tls, logs_clients_in_by_certificate)
{
    start("requirepass secret\ntls-auth-clients optional\nuser alice on +@all\nuser bob off +@all\n"
          "user spiffe://x/app on +@all\n");
    node_expect(node, "OK", "AUTH secret");
    pki_make("alice", .uris = "URI:spiffe://x/other,URI:spiffe://x/app");
    pki_make("bob");
#define expect_user(name, ...) cr_assert(strstr(tls_ask(port, "ACL WHOAMI", __VA_ARGS__), name))
    expect_user("NOAUTH", .certificate = "alice");
    node_expect(node, "OK", "CONFIG SET tls-auth-clients-user CN");
    expect_user_after_resumption("alice", TLS1_2_VERSION);
    expect_user_after_resumption("alice", TLS1_3_VERSION);
    expect_user("NOAUTH", .certificate = "bob");
    expect_user("NOAUTH", AS_NODE);
    expect_user("NOAUTH");
    cr_assert_eq(node_info_number(node, "acl_access_denied_tls_cert"), 2);
    cr_assert(
        strstr(node_text(node, "ACL LOG"), "tls-cert, context, toplevel, object, , username, bob"));
    node_expect(node, "OK", "CONFIG SET tls-auth-clients-user URI");
    expect_user_after_resumption("spiffe://x/app", TLS1_3_VERSION);
    node_expect(node, "OK", "CONFIG SET tls-session-caching no");
    expect_user("spiffe://x/app", .certificate = "alice");
    node_expect(node, "OK", "CONFIG SET tls-auth-clients no"); /* no certificate is verified */
    expect_user("NOAUTH", .certificate = "alice");
}

Test(tls, a_session_ends_with_its_certificate, VARIANT_TEST)
{
    start("");
    const char *old = "", *new = "";
    struct tls_client *clients[2];
    for (long seconds = 2; old[0] != '+' || new[0] != '+'; seconds *= 2) {
        pki_make("brief", .until = seconds);
        clients[0] = tls_client_open(port, .certificate = "brief", .version = TLS1_2_VERSION);
        clients[1] = tls_client_open(port, .certificate = "brief", .version = TLS1_3_VERSION);
        old = tls_client_ask(clients[0], "PING");
        new = tls_client_ask(clients[1], "PING");
    }
    wait_until(
        40000, X509_cmp_current_time(X509_get0_notAfter(SSL_get_certificate(clients[0]->ssl))) < 0);
    for (int i = 0; i < 2; i++) {
        struct tls_client *late = tls_client_open(port, .version = SSL_version(clients[i]->ssl),
            .session = SSL_get_session(clients[i]->ssl));
        /* With TLS 1.3, the client could show a new certificate instead. */
        cr_assert_eq(SSL_session_reused(late->ssl), SSL_version(clients[i]->ssl) == TLS1_2_VERSION);
        cr_assert_str_empty(tls_client_ask(late, "PING"));
    }
    wait_until(10000, node_log_has(node, "(/CN=brief) of the resumed session expired on 20"));
}

/* A ticket is shorter than the certificate, so it can't contain it. */
Test(tls, keeps_no_certificate_in_a_session_but_the_limit_on_records)
{
    start("");
    struct tls_client *client = tls_client_open(port, AS_NODE);
    const unsigned char *ticket;
    size_t len;
    cr_assert_str_eq(tls_client_ask(client, "SETRANGE k 5000 x"), ":5001\r\n");
    SSL_SESSION_get0_ticket(SSL_get_session(client->ssl), &ticket, &len);
    cr_assert(len > 0 && len < (size_t)i2d_X509(SSL_get_certificate(client->ssl), NULL));
    SSL_CTX *context = SSL_get_SSL_CTX(client->ssl);
    SSL_CTX_set_tlsext_max_fragment_length(context, TLSEXT_max_fragment_length_512);
    for (int i = 0; i < 2; i++) {
        client = tls_client_open(
            port, .context = context, .session = i > 0 ? SSL_get_session(client->ssl) : NULL);
        cr_assert_str_eq(tls_client_ask(client, "PING"), "+PONG\r\n");
        cr_assert_eq(SSL_session_reused(client->ssl), i > 0);
    }
    cr_assert(strstr(tls_client_ask(client, "GET k"), "$5001"));
}

static bool resumes(int version)
{
    struct tls_client *first = tls_client_open(port, AS_NODE, .version = version);
    tls_client_ask(first, "PING"); /* the ticket comes with the reply */
    struct tls_client *second =
        tls_client_open(port, AS_NODE, .version = version, .session = SSL_get_session(first->ssl));
    cr_assert_str_eq(tls_client_ask(second, "PING"), "+PONG\r\n");
    return SSL_session_reused(second->ssl);
}

Test(tls, follows_the_settings_of_the_system)
{
    const char *settings = scratch_printf("%s.cnf", pki_path("system"));
    file_write_text(settings, "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n"
                              "[c]\nOptions = -SessionTicket\nMinProtocol = TLSv1.3\n");
    OPENSSL_init_ssl(OPENSSL_INIT_LOAD_CONFIG, NULL); /* they are only for the node */
    setenv("OPENSSL_CONF", settings, 1);
    start("");
    cr_expect(resumes(TLS1_3_VERSION));
    expect_refused("no TLS version", AS_NODE, .version = TLS1_2_VERSION);
    node_expect(node, "OK", "CONFIG SET tls-protocols TLSv1.2");
    expect_accepted(AS_NODE, .version = TLS1_2_VERSION);
}

/* Whether a session can be resumed after three other handshakes. */
static bool resumes_later(int version, uint64_t options)
{
    SSL_CTX *context = SSL_get_SSL_CTX(tls_client_open(port, AS_NODE, .version = version)->ssl);
    SSL_CTX_set_options(context, options);
    struct tls_client *first = tls_client_open(port, .context = context);
    cr_assert_str_eq(tls_client_ask(first, "PING"), "+PONG\r\n");
    for (int i = 0; i < 3; i++)
        expect_accepted(.context = context);
    return SSL_session_reused(
        tls_client_open(port, .context = context, .session = SSL_get_session(first->ssl))->ssl);
}

static const char *chosen_cipher(int version, const char *offered)
{
    return SSL_get_cipher_name(
        tls_client_open(port, AS_NODE, .version = version, .ciphers = offered)->ssl);
}

Test(tls, follows_the_directives_for_protocols_ciphers_and_sessions)
{
    start("tls-session-cache-timeout 1234\n");
    expect_refused("no TLS version that tls-protocols allows", .version = TLS1_1_VERSION);
    expect_refused("downgraded", AS_NODE, .version = TLS1_2_VERSION, .is_fallback = true);
    struct tls_client *client = tls_client_open(port, AS_NODE, .version = TLS1_2_VERSION);
    cr_assert_eq(SSL_SESSION_get_ticket_lifetime_hint(SSL_get_session(client->ssl)), 1234);
    cr_assert(SSL_renegotiate(client->ssl));
    cr_assert_leq(SSL_do_handshake(client->ssl), 0, "the node has renegotiated");

    cr_assert(resumes_later(TLS1_2_VERSION, SSL_OP_NO_TICKET) && resumes_later(TLS1_3_VERSION, 0));
    node_expect(node, "OK", "CONFIG SET tls-session-cache-size 2");
    cr_assert_not(resumes_later(TLS1_2_VERSION, SSL_OP_NO_TICKET));
    cr_assert_not(resumes_later(TLS1_3_VERSION, 0));
    cr_assert(resumes_later(TLS1_2_VERSION, 0), "a stateless ticket needs no cache");
    node_expect(node, "OK", "CONFIG SET tls-auth-clients no");
    cr_assert(resumes_later(TLS1_3_VERSION, 0), "a stateless ticket needs no cache");
    node_expect(node, "OK", "CONFIG SET tls-auth-clients yes");
    node_expect(node, "OK", "CONFIG SET tls-session-caching no");
    cr_assert(!resumes(TLS1_2_VERSION) && !resumes(TLS1_3_VERSION));

#define AES128 "ECDHE-ECDSA-AES128-GCM-SHA256"
#define AES256 "ECDHE-ECDSA-AES256-GCM-SHA384"
    node_expect(node, "OK",
        "CONFIG SET tls-ciphers " AES128 ":" AES256
        " tls-ciphersuites TLS_CHACHA20_POLY1305_SHA256");
    cr_assert_str_eq(chosen_cipher(TLS1_3_VERSION, NULL), "TLS_CHACHA20_POLY1305_SHA256");
    cr_assert_str_eq(chosen_cipher(TLS1_2_VERSION, AES256 ":" AES128), AES256);
    node_expect(node, "OK", "CONFIG SET tls-prefer-server-ciphers yes");
    cr_assert_str_eq(chosen_cipher(TLS1_2_VERSION, AES256 ":" AES128), AES128);
    expect_refused("no cipher that tls-ciphers", .version = TLS1_2_VERSION, .ciphers = "CHACHA20");
    node_expect(node, "OK", "CONFIG SET tls-protocols TLSv1.3");
    cr_assert_not(tls_client_open(port, AS_NODE, .version = TLS1_2_VERSION)->connected);
    expect_accepted(AS_NODE);
}

Test(tls, tells_clients_that_use_the_wrong_port)
{
    start("");
    struct raw *plain = raw_open(port);
    raw_expect(plain, "-ERR this port uses TLS; connect with --tls\r\n", "PING");
    cr_assert(raw_wait_closed(plain, 10000));
    cr_assert(node_log_has(node, "sent plain text to tls-port"));
    cr_assert_not(tls_client_open(node_port(node), AS_NODE)->connected);
    cr_assert(node_log_has(node, "on the plain port instead of tls-port"));

    struct tls_client *client = tls_client_open(port, AS_NODE);
    static const char forged[] = "\x17\x03\x03\x00\x20thirty-two bytes that are forged";
    cr_assert_str_eq(tls_client_ask(client, "PING"), "+PONG\r\n");
    cr_assert_eq(write(SSL_get_fd(client->ssl), forged, sizeof(forged) - 1), sizeof(forged) - 1);
    cr_assert_str_empty(tls_client_reply(client));
    wait_until(10000, node_log_has(node, "a TLS record was damaged or forged"));
}

Test(tls, changes_its_ports_while_it_runs)
{
    int plain;
    node = node_start("%s", pki_begin());
    port = port_reserve();
    node_expect(node, "OK", "CONFIG SET tls-port %d", port);
    expect_accepted(AS_NODE);
    node_expect(node, "-ERR CONFIG SET failed*", "CONFIG SET tls-port %d", plain = node_port(node));
    expect_accepted(AS_NODE);
    node_expect(node, "OK", "CONFIG SET tls-port %d port 0", plain);
    cr_assert_str_eq(tls_ask(plain, "CONFIG REWRITE", AS_NODE), "+OK\r\n");
    wait_until(10000, !raw_open(port));
    cr_assert_eq(node_stop(node), 0);
    node_spawn(node, NULL); /* with port 0 */
    wait_until(10000, strcmp(tls_ask(plain, "PING", AS_NODE), "+PONG\r\n") == 0);
    cr_assert(strstr(tls_ask(plain, "INFO server", AS_NODE), scratch_printf("tcp_port:%d", plain)));
    cr_assert(strstr(tls_ask(plain, "INFO server", AS_NODE), "listener2:name=tls,bind=127.0.0.1"));
}

static struct raw *stall(bool in_hello)
{
    struct raw *raw = raw_open(port);
    cr_assert(raw && (!in_hello || raw_send(raw, "\x16\x03\x01\x02\x00\x01", 6)));
    return raw;
}

Test(tls, stalled_handshakes_keep_nobody_out)
{
    start("maxclients 12\n");
    for (int i = 0; i < 40; i++)
        stall(i % 2);
    expect_accepted(AS_NODE);
    raw_expect(raw_open(node_port(node)), "+PONG\r\n", "PING");
    wait_until(10000, node_info_number(node, "tls_failed_connections") >= 20);
    cr_assert(node_log_has(node, "too many handshakes are in progress"));
    node_expect(node, "OK", "CONFIG SET maxclients 1");
    cr_assert_str_eq(
        tls_client_reply(tls_client_open(port, AS_NODE)), "-ERR max number of clients reached\r\n");
    cr_assert_eq(node_stop(node), 0);
}

Test(tls, stalled_handshakes_end, LONG_TEST)
{
    start("");
    struct raw *silent = stall(false), *slow = stall(true);
    cr_assert(raw_wait_closed(slow, 30000));
    cr_assert(node_log_has(node, "the handshake was not complete after 10 seconds"));
    raw_expect(silent, "-ERR this port uses TLS; connect with --tls\r\n", "PING"); /* still open */
    node_expect(node, "OK", "CONFIG SET timeout 1");
    cr_assert(raw_wait_closed(stall(false), 30000));
    cr_assert(node_log_has(node, "sent nothing within the idle time limit"));
}
