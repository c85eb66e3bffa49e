/* Clients that write continuously, to find out which acknowledged writes a fault loses or
 * duplicates. Each has a list of its own, and appends the numbers 1, 2, 3 and so on, each once. */
#ifndef TESTS_SUPPORT_PUSHERS_H
#define TESTS_SUPPORT_PUSHERS_H

#include "tests/support/node.h"

struct pushers;

struct pushers_options {
    const char *list; /* the lists are LIST:0, LIST:1 and so on */
    int clients;
    int pipeline; /* every second client sends that many commands at a time; the others send one */
    int replicas; /* a write counts as acknowledged when WAIT says so for these; 0: without WAIT */
    int pause_us; /* of a client after each reply */
    /* The node that may take over. Clients switch to it after an error or a broken connection, and
     * switch back after the next one. other_ip NULL: there is none. */
    const char *ip, *other_ip; /* ip NULL: 127.0.0.1 */
    int other_port;
};

/* Starts a thread for each client. They continue after errors, and connect again when a connection
 * breaks. */
struct pushers *pushers_start(struct node *node, const struct pushers_options *options);
long pushers_acknowledged(const struct pushers *pushers); /* writes */
/* Whether each client has got an error or lost its connection. */
bool pushers_all_failed(const struct pushers *pushers);
void pushers_stop(struct pushers *pushers); /* ends the threads */

struct pushers_result {
    long acknowledged;
    long lost;       /* acknowledged, but not there */
    long doubled;    /* there more than once */
    int64_t lost_ms; /* from the first to the last acknowledgement of a lost write */
};
/* Reads the lists from the node. pushers_stop has been called. */
struct pushers_result pushers_check(const struct pushers *pushers, struct node *node);
void pushers_free(struct pushers *pushers);

#endif
