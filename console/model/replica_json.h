/* Whether a replica has the JSON documents of its primary. Its offset doesn't tell: it receives the
 * commands, and skips those that it doesn't know, or runs them in its own way. */
#ifndef CONSOLE_MODEL_REPLICA_JSON_H
#define CONSOLE_MODEL_REPLICA_JSON_H

#include "console/model/model.h"

/* Whether it lacks the documents that the primary may have, or may have different ones. */
bool replica_json_is_at_risk(const struct model_node *replica, const struct model_node *primary);
/* That risk, in a sentence; empty if there is none. Both are indexes in the model. The first node
 * needn't be a replica yet, and the second may be another replica. */
struct finding_text replica_json_describe(const struct model *model, int replica, int primary);

/* What a replica has of the documents of its shard. Whatever counts a replica as a copy, or chooses
 * among replicas, asks this. */
enum replica_json {
    REPLICA_JSON_LACKS,   /* it may have skipped their commands, and the rest of a transaction */
    REPLICA_JSON_DIFFERS, /* it has another implementation */
    REPLICA_JSON_SAME,    /* also if there are no documents, or the node is no replica */
};

/* If the primary has never answered this console, the replicas show whether it had documents. */
enum replica_json replica_json_of(const struct model *model, const struct model_node *replica);
/* The advice for a replica that lacks them. Both are indexes in the model. */
struct finding_text replica_json_advise(const struct model *model, int replica, int primary);

/* Whether a replica may have documents that its running primary lacks, as after an automatic
 * failover to a server without JSON. Both this and the next function take an index in the model. */
bool replica_json_is_only_copy(const struct model *model, int replica);
/* Whether keys that such a replica lacks were probably deleted by transactions that its primary has
 * skipped. */
bool replica_json_explains_missing_keys(const struct model *model, int replica);
/* Such a replica of this primary, unless `successor` is one itself; otherwise MODEL_NOBODY. */
int replica_json_find_only_copy(const struct model *model, int primary, int successor);
/* That state, in a sentence. */
struct finding_text replica_json_describe_only_copy(const struct model *model, int replica);

#endif
