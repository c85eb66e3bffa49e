/* One request to a node, from client_node_send until its answer. */
#ifndef CONSOLE_CLIENT_REQUEST_H
#define CONSOLE_CLIENT_REQUEST_H

#include "common/buffer.h"
#include <stdint.h>
#include <sys/queue.h>

struct client_answer;
struct redisReply;

enum { REQUEST_WHAT_MAX = 40 };

struct client_request {
    TAILQ_ENTRY(client_request) link;
    void (*done)(void *context, struct client_answer *answer); /* NULL: forgotten */
    void (*take)(void *context, struct bytes bytes);           /* NULL: hiredis reads the answer */
    void *context;
    char *bytes; /* owned; NULL when it was sent */
    size_t len;
    int64_t limit_ms, deadline;
    int64_t sent_us;             /* 0: not sent */
    bool alone;                  /* see client_node_measure */
    const char *refusal;         /* why it won't be sent; NULL: it will */
    char what[REQUEST_WHAT_MAX]; /* its first words, for messages */
    struct buffer secrets;       /* its passwords, see secret_words_collect */
};
TAILQ_HEAD(request_list, client_request);

/* Copies the arguments. */
struct client_request *request_new(const struct bytes *argv, size_t argc);
/* Takes the request's passwords out of the reply if that is an error. */
void request_hide_secrets(const struct client_request *request, struct redisReply *reply);
void request_free(struct client_request *request);
void request_free_all(struct request_list *list);

#endif
