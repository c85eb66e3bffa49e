/* Runs BGSAVE on a node, and polls the node until the save has ended. This is a step of its own, or
 * a precaution within a move or a failover: keys that were on disk before an operation should be on
 * disk afterwards, too. */
#include "console/client/reply.h"
#include "console/model/guard.h"
#include "console/operation/step_move.h"
#include <stdio.h>
#include <sys/param.h>

enum { POLL_MIN_MS = 10, POLL_MAX_MS = 200, REPEAT_MS = 1100 };

static void step_save_poll(struct operation *operation);

static void step_save_wait(struct operation *operation)
{
    const struct step_save *save = &operation->save;
    int64_t waited = client_now() - save->started;
    const struct model_node *peer = step_node_in_model(operation, step_current(operation)->peer);
    /* The lock of the operation would block the recovery of a failed node. */
    if (peer != NULL && (peer->health == MODEL_FAILED || peer->contact == MODEL_PORT_CLOSED))
        save->done(operation, STEP_SAVE_UNFINISHED,
            "slotctl has stopped waiting for its snapshot, because a node has failed");
    else if (operation->cancelling || waited >= save->limit_ms)
        save->done(operation, STEP_SAVE_UNFINISHED,
            save->has_begun ? "its BGSAVE is still running"
                            : "it is busy with another snapshot, so run BGSAVE there later");
    else
        step_later(operation, MIN(POLL_MIN_MS + waited / 2, POLL_MAX_MS), step_save_poll);
}

/* An aborted save leaves rdb_last_bgsave_status at "ok", and Redis counts it in rdb_saves. So only
 * a new rdb_last_save_time or fewer unsaved changes prove success. That time is in seconds, and
 * also stays the same after two saves within one second, which a second attempt rules out. */
static void step_save_check(struct operation *operation, struct bytes info)
{
    struct step_save *save = &operation->save;
    struct bytes status, id;
    if (!reply_field(info, "rdb_last_bgsave_status", &status) || !bytes_is(status, "ok")) {
        save->done(operation, STEP_SAVE_FAILED,
            "it could not save its data; see its log for the reason. Check for a full disk, and "
            "check the permissions of its directory. If it has save rules, it refuses writes until "
            "a save succeeds or stop-writes-on-bgsave-error is no");
    } else if (!reply_field(info, "run_id", &id) || !bytes_is(id, save->run_id)) {
        save->done(operation, STEP_SAVE_ABORTED, "it restarted during BGSAVE; run slotctl check");
    } else if (reply_field_number(info, "rdb_last_save_time", -1) != save->saved_at ||
               reply_field_number(info, "rdb_changes_since_last_save", 0) < save->changes) {
        save->done(operation, STEP_SAVE_DONE, NULL);
    } else if (save->is_repeated) {
        save->done(operation, STEP_SAVE_ABORTED,
            "its BGSAVE was aborted, so its data was not saved; see its log");
    } else {
        save->is_repeated = true;
        save->has_begun = false;
        step_later(operation, REPEAT_MS, step_save_poll);
    }
}

static void step_save_on_ordered(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    const struct model_node *known = step_node_in_model(operation, node);
    if (known != NULL && !known->replica && !model_node_is_slotd(known)) /* it has forked */
        step_held_up(operation, operation->save.ordered_at);
    operation->save.has_begun = error == NULL;
    if (error == NULL || strstr(error, "in progress") != NULL ||
        strstr(error, "child process") != NULL)
        step_save_wait(operation);
    else if (!reply_is_error(reply))
        operation->save.done(operation, STEP_SAVE_ABORTED, error);
    else if (reply_error_is(reply, "NOPERM") || strstr(error, "unknown command") != NULL)
        operation->save.done(operation, STEP_SAVE_DENIED, error);
    else
        operation->save.done(operation, STEP_SAVE_FAILED, error);
}

/* A node that is saving already, or rewrites its append-only file, is asked afterwards. */
static void step_save_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_save *save = &operation->save;
    struct bytes info, role, id = { "", 0 };
    if (error != NULL || !reply_text(reply, &info)) {
        save->done(operation, STEP_SAVE_ABORTED, error != NULL ? error : "unexpected reply");
    } else if (operation->move != NULL && reply_field(info, "role", &role) &&
               bytes_is(role, "slave")) {
        save->done(operation, STEP_SAVE_UNFINISHED,
            "it has failed over, so run BGSAVE on the new primary");
    } else if (reply_field_number(info, "rdb_bgsave_in_progress", 0) != 0 ||
               reply_field_number(info, "aof_rewrite_in_progress", 0) != 0) {
        step_save_wait(operation);
    } else if (save->has_begun) {
        step_save_check(operation, info);
    } else {
        if (!save->is_repeated) { /* any save since the first attempt counts */
            reply_field(info, "run_id", &id);
            snprintf(save->run_id, sizeof save->run_id, "%.*s", BYTES_SHOWN(id, NODE_ID_LEN));
            save->saved_at = reply_field_number(info, "rdb_last_save_time", -1);
            save->changes = reply_field_number(info, "rdb_changes_since_last_save", 0);
        }
        save->ordered_at = client_now();
        step_ask_words(operation, node, step_save_on_ordered, NULL, "BGSAVE", NULL);
    }
}

static void step_save_poll(struct operation *operation)
{
    if (operation->move != NULL)
        step_move_repeat_name(operation);
    step_ask_words(operation, operation->save.node, step_save_on_info, NULL, "INFO", NULL);
}

void step_save_start(struct operation *operation, int node, int64_t limit_ms, step_save_done *done)
{
    if (step_current(operation)->kind != PLAN_SAVE)
        step_log(operation, "%s saves its data (BGSAVE)", step_node_name(operation, node));
    operation->save = (struct step_save){
        .node = node, .done = done, .started = client_now(), .limit_ms = limit_ms
    };
    step_save_poll(operation);
}

void step_save_warn(struct operation *operation, int node, const char *why)
{
    step_log(
        operation, "warning: %s has no new RDB file: %s", step_node_name(operation, node), why);
}

/* --- as a step --- */

static void step_save_end_step(
    struct operation *operation, enum step_save_result result, const char *why)
{
    const struct plan_step *step = step_current(operation);
    struct error error;
    if (result == STEP_SAVE_DONE) {
        step_done(operation);
    } else if (result == STEP_SAVE_UNFINISHED) {
        step_end_cancelled(operation);
    } else if (step->is_optional ? result != STEP_SAVE_ABORTED
                                 : step->accepts_loss && result == STEP_SAVE_DENIED) {
        step_save_warn(operation, operation->save.node, why);
        step_done(operation);
    } else if (result == STEP_SAVE_DENIED && operation->plan.kind == PLAN_REMOVE) {
        error_set(&error,
            "%.200s. Save its keys yourself, and repeat the command with --accept-loss", why);
        step_command_fail(operation, step->node, error.text);
    } else {
        step_command_fail(operation, step->node, why);
    }
}

void step_save(struct operation *operation)
{
    step_save_start(operation, step_current(operation)->node, INT64_MAX, step_save_end_step);
}

/* --- before a planned failover --- */

/* The guard notices if the replica has failed or restarted. */
static void step_save_on_successor(
    struct operation *operation, enum step_save_result result, const char *why)
{
    if (result != STEP_SAVE_DONE && !operation->cancelling)
        step_save_warn(operation, operation->save.node, why);
    step_guard(operation);
}

bool step_save_successor(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    int replica = step_node_index(operation, step->node);
    if (step->kind != PLAN_FAILOVER_STEP || operation->plan.mode != PLAN_FAILOVER_PLAIN ||
        replica == MODEL_NOBODY || !guard_saves_successor(operation->options.model, replica))
        return false;
    step_save_start(operation, step->node, STEP_SAVE_BRIEF_MS, step_save_on_successor);
    return true;
}
