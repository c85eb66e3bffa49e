/* Polls one node repeatedly for everything that the model stores about it. */
#ifndef CONSOLE_MODEL_PROBE_H
#define CONSOLE_MODEL_PROBE_H

#include "console/model/model.h"
#include "console/model/permission.h"

struct recording;
struct client_answer;

/* What the probes of a model have in common. It belongs to poll.c and outlives them. */
struct probing {
    struct client *client;
    struct model *model;
    struct recording *recording; /* of all answers; NULL: none */
    int64_t interval_ms;         /* from one poll of a node to the next, in a small cluster */
    int64_t limit_ms;            /* for each answer */
    bool all_settings;           /* all directives are read, even without a recording */
    /* Called when a poll is finished: all its answers are in the model. */
    void (*finished)(struct probing *probing);
};

/* From one poll of a node to the next: longer if there are many nodes. */
int64_t probing_interval(const struct probing *probing);

/* Connects to the node after this many milliseconds and polls it from then on, as node->probe. */
void probe_start(struct probing *probing, struct model_node *node, int64_t wait);
/* Stops polling and frees the probe, if the node has one. */
void probe_free(struct model_node *node);
/* The same for a node that has left the cluster: requests that other code has sent on its
 * connection are answered with an error first. */
void probe_release(struct model_node *node);

/* Polls the node within this many milliseconds, or when the current poll is finished. */
void probe_soon(struct model_probe *probe, int64_t wait);
/* Whether it has finished a poll that began at this client_now() or later. */
bool probe_has_finished(const struct model_probe *probe, int64_t since);
/* The next poll also asks for the directives (settings.h). */
void probe_ask_settings(struct model_probe *probe);
/* Every request of a poll ends with this call, even if unanswered. The last one finishes the
 * poll. It records whether the command was denied, so none can be polled without a permission. */
void probe_count_answer(
    struct model_probe *probe, enum permission permission, const struct client_answer *answer);
/* The probe keeps ownership. */
struct client_node *probe_connection(const struct model_probe *probe);

#endif
