/* A server process for a test. It has a free port and a folder of its own, with its redis.conf and
 * its log. However the test ends, the process ends with it and the folder is removed.
 *
 * All functions fail the test when something unexpected goes wrong: a node does not start, does
 * not end, or a sanitizer has written a report. Only the test's main thread may start and stop
 * nodes. */
#ifndef TESTS_SUPPORT_NODE_H
#define TESTS_SUPPORT_NODE_H

#include "tests/support/client.h"
#include <sys/types.h>

/* A configuration with no lines is an empty format. */
#pragma GCC diagnostic ignored "-Wformat-zero-length"

struct node;

/* Every suite that starts nodes is declared with these two:
 *     TestSuite(name, .init = nodes_begin, .fini = nodes_end, .timeout = 60);
 * nodes_end ends all nodes that still run. It fails the test if a sanitizer has written a report,
 * or a node has ended although the test did not ask for it. */
void nodes_begin(void);
void nodes_end(void);

/* A port that is free, as is its bus port (+10000). No test that runs at the same time gets the
 * same one until this test ends. */
int port_reserve(void);
int port_reserve_row(int count); /* this many consecutive ports; returns the first */

/* ---- Starting ---- */

/* Makes the folder and the redis.conf, and does not start the process. The file has "port N", "bind
 * 127.0.0.1", `save ""` and then the lines of config, each of which ends with \n. */
struct node *node_prepare(const char *config, ...) __attribute__((format(printf, 1, 2)));
/* The same for a program other than the server under test, for example "redis-server". NULL: the
 * server under test. */
struct node *node_prepare_program(const char *program, const char *config, ...)
    __attribute__((format(printf, 2, 3)));
/* The program of a newer server that `make deps` has fetched: "redis" or "valkey". Skips the test
 * where it is missing. */
const char *node_find_peer(const char *name);
/* The same, but returns NULL where it is missing. */
const char *node_peer_or_null(const char *name);
/* node_prepare, then node_launch. */
struct node *node_start(const char *config, ...) __attribute__((format(printf, 1, 2)));
struct node *node_start_program(const char *program, const char *config, ...)
    __attribute__((format(printf, 2, 3)));
/* A cluster of one node, which owns all slots. Returns when it says cluster_state:ok. */
struct node *node_start_owner(const char *config, ...) __attribute__((format(printf, 1, 2)));
/* A replica of the primary, outside a cluster. Does not wait until it is in sync. */
struct node *node_start_replica(struct node *primary, const char *config, ...)
    __attribute__((format(printf, 2, 3)));

/* Starts the process and waits until it answers PING and has loaded its data. */
void node_launch(struct node *node);
/* Starts the process and does not wait. args are more arguments for its command line, or NULL. */
void node_spawn(struct node *node, const char *args);
void node_wait_ready(struct node *node, int limit_ms);
/* Starts a node that must refuse to start: it has to end by itself with an exit code other than 0.
 * Returns its log. */
const char *node_expect_refusal(struct node *node, const char *args);

/* ---- Stopping ---- */

void node_kill(struct node *node); /* sends SIGKILL, and returns when the process has ended */
int node_stop(struct node *node);  /* sends SIGTERM, and returns the wait status; limit 20 s */
int node_wait_exit(
    struct node *node, int limit_ms); /* waits for the end; returns the wait status */
void node_restart(struct node *node); /* starts it again: same folder, same port */
void node_pause(struct node *node);   /* SIGSTOP */
void node_resume(struct node *node);  /* SIGCONT */
bool node_runs(struct node *node);    /* whether the process exists */

/* ---- Its configuration ---- */

/* Replaces the whole redis.conf. The node must not run. */
void node_write_config(struct node *node, const char *config, ...)
    __attribute__((format(printf, 2, 3)));
/* Appends lines to the redis.conf. */
void node_add_config(struct node *node, const char *config, ...)
    __attribute__((format(printf, 2, 3)));
/* Sets the program for the next start of the process. */
void node_set_program(struct node *node, const char *program);
/* Sets RLIMIT_NOFILE for the next start of the process; 0: the test's own limit. */
void node_limit_files(struct node *node, int files);

/* ---- What is known about it ---- */

int node_port(const struct node *node);
pid_t node_pid(const struct node *node);
const char *node_folder(const struct node *node);
const char *node_program(const struct node *node);
const char *node_address(const struct node *node);          /* "127.0.0.1:7001" */
char *node_path(const struct node *node, const char *name); /* the path of a file in its folder */
char *node_log(const struct node *node);                    /* the whole log so far */
bool node_log_has(const struct node *node, const char *text);
long node_rss(const struct node *node);   /* resident memory in bytes */
const char *node_id(struct node *node);   /* CLUSTER MYID */
const char *node_role(struct node *node); /* "master", "slave"; "" where it does not answer */
bool node_has_role(struct node *node, const char *role);

/* ---- Commands ---- */

/* A client that belongs to the node. It connects again where the connection broke, also after a
 * restart. */
struct client *node_client(struct node *node);
#define node_text(node, ...) client_text(node_client(node), __VA_ARGS__)
#define node_try(node, ...) client_try(node_client(node), __VA_ARGS__)
#define node_integer(node, ...) client_integer(node_client(node), __VA_ARGS__)
#define node_expect(node, expected, ...) client_expect(node_client(node), expected, __VA_ARGS__)
/* A field of INFO; NULL or -1 where there is none or the node does not answer. */
const char *node_info(struct node *node, const char *field);
int64_t node_info_number(struct node *node, const char *field);
bool node_info_is(struct node *node, const char *field, const char *value);
/* How often the node has run a command, such as "cluster|info", according to INFO commandstats. */
int64_t node_calls(struct node *node, const char *command);
/* Waits until exactly `count` clients are blocked (INFO's blocked_clients). */
void node_wait_blocked(struct node *node, int count);
/* Waits until no rewrite of the AOF runs or is scheduled. */
void node_wait_aof_rewrite(struct node *node);
/* Sets kN to value-N for `count` numbers; and checks these keys, beginning with k0. */
void node_write_keys(struct node *node, int first, int count);
void node_expect_keys(struct node *node, int count);

/* ---- Replication ---- */

/* Whether the replica is connected and has applied everything that the primary has sent. */
bool node_in_sync(struct node *replica, struct node *primary);
/* Whether both have the same keys, values and expiries. Prints the first difference to standard
 * error. */
bool node_same_data(struct node *a, struct node *b);

/* Starts a process that sets this key at its node up to 20,000 times per second, until it is ended.
 * If the key ends with __rand_int__, that is replaced with a random number each time. */
pid_t node_start_load(struct node *node, const char *key);
void node_end_load(pid_t load);

#endif
