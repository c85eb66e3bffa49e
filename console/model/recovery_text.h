/* Sentences for what recovery.h has found: what each node has, and what to do in which order. */
#ifndef CONSOLE_MODEL_RECOVERY_TEXT_H
#define CONSOLE_MODEL_RECOVERY_TEXT_H

#include "console/model/recovery_backup.h"

/* What a replica that is the last copy has, and what its primary has, in a sentence. */
struct finding_text recovery_describe_last_copy(const struct model *model, int replica);
/* What to do about a replica that may be loading the last copy. Only slotd compares its keys with
 * those of its primary before it synchronizes. */
struct finding_text recovery_advise_on_loading(const struct model *model, int replica);
/* Writes the advice for a lost primary whose replica is still loading its data. */
void recovery_advise_during_load(
    const struct model *model, int primary, int replica, char *text, size_t size);
/* Sets the refusal for a replica for which recovery_may_load_last_copy is true. Returns false. */
bool recovery_fail_loading(const struct model *model, int replica, struct error *error);
/* For a replica with model_node_may_lack_writes(), and what to do about it. */
struct finding_text recovery_describe_skipped(const struct model *model, int replica);
struct finding_text recovery_advise_on_skipped(const struct model_node *replica);
/* For a replica with model_has_surplus(), e.g. "replica 7004 has 9 keys more than its primary
 * 7001". */
struct finding_text recovery_describe_surplus(const struct model *model, int replica);
/* How many keys a takeover would delete (recovery_count_strays), and how to save them. */
struct finding_text recovery_describe_strays(
    const struct model *model, const struct recovery *recovery);
/* What the replica has: "7004 has 6,663 of 6,663 keys". */
struct finding_text recovery_describe_copy(
    const struct model *model, int primary, const struct recovery *recovery);
/* What is lost if the replica takes over now, in a sentence. */
struct finding_text recovery_describe_loss(
    const struct model *model, int primary, const struct recovery *recovery);
/* "start 7001 again", with the directive that it needs to load its newest data. */
struct finding_text recovery_describe_start(const struct model *model, int node);
/* The alternative to promoting the replica now: "it is safer to start 7001 again". */
struct finding_text recovery_describe_alternative(
    const struct model *model, int primary, const struct recovery *recovery);
/* What to do if the only known node may have come back without its nodes.conf: it has no config
 * epoch, and some of the slots, with enough keys for each of them. Empty otherwise. */
struct finding_text recovery_advise_lone_node(const struct model *model);
/* How to bring back a node without slots that is down. Its data will be replaced by that of its
 * shard's primary, so its files come first unless that primary is likely to have it all. */
struct finding_text recovery_advise_return(const struct model *model, int index);
/* How to save the keys in the memory of a node that hangs, as part of a sentence. */
extern const char recovery_rescue_steps[];
/* Whether a node that doesn't answer may still be running, and its shard's primary isn't known to
 * have all its data. */
bool recovery_may_hang_with_keys(const struct model *model, int index);
/* For such a node, a warning to put before recovery_advise_return if its connections time out, as
 * they do once clients have filled its listen queue. Otherwise empty. */
struct finding_text recovery_warn_of_hang(const struct model *model, int index);
/* Fails for such a node if there is evidence that the primary lacks some of its keys. */
bool recovery_check_hanging_node(const struct model *model, int index, struct error *error);
/* What to do, the safe way first, and what each way loses. `command` makes the replica take
 * over. */
void recovery_advise(const struct model *model, int primary, const struct recovery *recovery,
    const char *command, char *text, size_t size);
/* The backups of other nodes that precede the takeover by a last copy, ending in "Then, ". Empty:
 * none is needed. */
struct recovery_backup recovery_advise_on_siblings(
    const struct model *model, int primary, int replica);
/* How to stop a script that can't be killed and never ends, and what to do before. */
struct finding_text recovery_advise_on_unkillable(const struct model *model, int index);
/* Sets the advice for a node without slots that accepts connections, but doesn't answer. */
void recovery_advise_on_hang(struct finding *finding, const struct model *model, int index);
/* For a lost primary whose shard depends on a node that hangs, which may be that primary. */
void recovery_advise_on_stuck(struct finding *finding, const struct model *model, int primary,
    int stuck, const struct recovery *recovery);

/* --- for recovery_text_advice.c --- */

/* "7004 or 7005". */
struct finding_text recovery_name_nodes(
    const struct model *model, const int *nodes, unsigned count);
/* Whether the lost primary may still be running, with keys that are only in its memory. */
bool recovery_must_not_kill(const struct model_node *primary, const struct recovery *recovery);
/* Whether the replica's data is only as new as the RDB file that it has started from. */
bool recovery_has_only_snapshot(const struct model_node *replica);

#endif
