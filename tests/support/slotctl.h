/* Runs slotctl as a script does: with arguments, for its output and its exit code. */
#ifndef TESTS_SUPPORT_SLOTCTL_H
#define TESTS_SUPPORT_SLOTCTL_H

#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/shell.h"
#include <jansson.h>
#include <sys/types.h>

enum { SLOTCTL_LIMIT_MS = 60000 };

/* Defines two tests that call the function `name`: one with clusters of the server under test, and
 * one, called name_redis, with clusters of redis-server. The first may have options, as in Test. */
#define TEST_BOTH(suite, name, ...)                                                                \
    Test(suite, name __VA_OPT__(, ) __VA_ARGS__)                                                   \
    {                                                                                              \
        name();                                                                                    \
    }                                                                                              \
    Test(suite, name##_redis, LONG_TEST)                                                           \
    {                                                                                              \
        setenv("SERVER", "redis-server", 1);                                                       \
        name();                                                                                    \
    }

/* Defines name_redis8 and name_valkey, for subjects in which these servers differ from slotd and
 * from redis-server 7.0. */
#define TEST_PEERS(suite, name)                                                                    \
    Test(suite, name##_redis8, LONG_TEST)                                                          \
    {                                                                                              \
        setenv("SERVER", node_find_peer("redis"), 1);                                              \
        name();                                                                                    \
    }                                                                                              \
    Test(suite, name##_valkey, LONG_TEST)                                                          \
    {                                                                                              \
        setenv("SERVER", node_find_peer("valkey"), 1);                                             \
        name();                                                                                    \
    }

/* What the last run wrote to standard output and standard error. */
extern const char *slotctl_output;
bool slotctl_printed(const char *part);

/* Runs slotctl with these arguments, and returns the exit code. */
int slotctl(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* The same with --json. Returns the document, which the caller frees with json_decref. The test
 * fails where the exit code isn't `expected` (-1: any), or where standard output has anything other
 * than the document. */
json_t *slotctl_json(int expected, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The document of `slotctl status`, whatever the verdict is. The caller frees it. */
json_t *slotctl_status(int port);
/* Starts slotctl with the arguments in `line` and does not wait for its end. Its output goes to the
 * file `output`. */
pid_t slotctl_start(const char *output, const char *line);
/* Runs slotctl with --yes and the arguments in `line`, and returns when it has made its plan. It
 * is blocked in writing that plan until slotctl_release, so the test can change the cluster. */
void slotctl_hold(const char *line);
/* Lets it continue, and returns at once. slotctl_release must follow. */
void slotctl_unblock(void);
/* Lets it continue, and returns its exit code. Sets slotctl_output. */
int slotctl_release(void);
/* Whether it has ended. The caller still has to wait for it. */
bool slotctl_has_ended(pid_t pid);

enum { SLOTCTL_BALLAST = 5000 };
/* Fills a slot with SLOTCTL_BALLAST keys, and returns an option with which slotctl needs seconds to
 * move them with MIGRATE. Slots with few keys move at full speed. So a test can interrupt a reshard
 * before that slot without having to be quick. */
const char *slotctl_add_ballast(struct cluster *cluster, unsigned slot);

/* Runs a command in a terminal, and returns when slotctl asks for confirmation. */
struct terminal *slotctl_ask(struct cluster *cluster, const char *command);

/* Waits until `slotctl check` finds no problem and no warning, and until the replicas have all
 * earlier writes. */
void slotctl_wait_clean(const struct cluster *cluster);

/* Makes clients write to all primaries and query one replica. The test fails unless `slotctl
 * status` reports that load, and none on the other replicas. */
void slotctl_expect_load(struct cluster *cluster);

/* Whether `slotctl OPTIONS check` has a finding of this kind, with this severity and this part in
 * its text. */
bool slotctl_finds(const char *options, const char *kind, const char *severity, const char *part);
/* The same in the output of the last check, for a finding about this node; NULL: about any, or
 * none. */
bool slotctl_found(
    const char *kind, const char *severity, const struct node *node, const char *part);

/* A string in a JSON object; "" where there is none. */
const char *slotctl_json_text(const json_t *json, const char *name);
/* An integer in a JSON object; 0 where there is none. */
int64_t slotctl_json_number(const json_t *json, const char *name);

#endif
