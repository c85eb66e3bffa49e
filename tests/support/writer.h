/* Writes in the background, to find out whether acknowledged writes are lost and how long a cluster
 * accepts none. Each of its threads has its own keys, and sets them in turn to growing numbers. It
 * follows redirects, and records each acknowledged write with its time. */
#ifndef TESTS_SUPPORT_WRITER_H
#define TESTS_SUPPORT_WRITER_H

#include "tests/support/cluster.h"

struct writer;

struct writer_options {
    int threads;       /* 0: 2 */
    int keys;          /* of each thread; 0: 1000 */
    const char *tag;   /* all keys have this {tag}, and so one slot; NULL: they have none */
    unsigned slot_min; /* only keys of the slots from slot_min to slot_max; both 0: all slots */
    unsigned slot_max;
    int pause_us; /* of a thread between two writes; 0: 1000 */
    /* Every fourth write is made by this script, which sets KEYS[1] to ARGV[1]; NULL: none. */
    const char *script;
    int reply_ms; /* no reply for this long breaks a connection; 0: 1000 */
};

/* Starts the threads. options may be NULL. */
struct writer *writer_start(struct cluster *cluster, const struct writer_options *options);
/* The same for one node, with or without a cluster. */
struct writer *writer_start_node(struct node *node, const struct writer_options *options);
/* Waits until `count` more writes have been acknowledged. */
void writer_wait(struct writer *writer, long count, int limit_ms);
/* Waits until each thread has written each of its keys once more. Then it knows the current owners
 * of all slots. */
void writer_wait_round(struct writer *writer, int limit_ms);
/* Ends the threads. The functions below may be called only after it. */
void writer_stop(struct writer *writer);

struct writer_report {
    long acknowledged;
    long errors;             /* error replies, other than MOVED and ASK */
    long broken;             /* connections that broke or were refused */
    long redirects;          /* how many MOVED and ASK were followed */
    const char *first_error; /* or NULL */
};
struct writer_report writer_report(const struct writer *writer);

/* The longest time, in ms, in which no write to the slots from `first` to `last` was acknowledged.
 * Looks at the time between `from` and `to`, both as in now_ms. */
int64_t writer_longest_outage(
    const struct writer *writer, int64_t from, int64_t to, unsigned first, unsigned last);

/* Reads all keys back, and returns how many of them have lost a write that was acknowledged before
 * `until` (as in now_ms; INT64_MAX: any acknowledged write). A key has lost none where its value is
 * at least the last one acknowledged by then, and at most the last one sent. Prints the keys that
 * have lost writes to standard error. */
long writer_count_lost(struct writer *writer, int64_t until);
/* Fails the test if a write was refused, a connection broke, or an acknowledged write is lost. */
void writer_expect_success(struct writer *writer);
void writer_free(struct writer *writer);

#endif
