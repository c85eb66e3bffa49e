/* Certificates for tests of TLS. Each is the file NAME.pem in the test's folder, with its EC key,
 * and has NAME as its common name. */
#ifndef TESTS_SUPPORT_PKI_H
#define TESTS_SUPPORT_PKI_H

struct pki_options {
    const char *issuer;   /* the name of its CA; NULL: "ca"; its own name: it is a root */
    bool is_ca;           /* otherwise it is for 127.0.0.1 */
    long from, until;     /* seconds from now; 0: from yesterday, for 90 days */
    const char *uris;     /* more names: "URI:a://b,URI:a://c" */
    const char *password; /* of the key */
};

/* Makes the CA "ca" and the certificate "node". Returns the directives that use them. */
const char *pki_begin(void);
/* pki_make("old", .until = -60) makes or replaces a certificate, and returns its path. */
#define pki_make(name, ...) pki_make_with((name), (struct pki_options){ __VA_ARGS__ })
const char *pki_make_with(const char *name, struct pki_options options);
const char *pki_path(const char *name);
/* Appends a revocation list of "ca" with only this certificate to a file. Its next update is due in
 * this many days, which may be negative. A list that is `scoped` names its distribution point. */
void pki_revoke(const char *name, const char *path, int days, bool scoped);
/* The options with which redis-cli, redis-benchmark and slotctl connect as "node". */
const char *pki_options(void);

#endif
