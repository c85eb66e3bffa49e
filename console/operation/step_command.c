/* Steps that are one command to one node, and change neither its slots nor its keys. A node that
 * saves its data is polled until the save ends. */
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/recovery_text.h"
#include "console/operation/step.h"
#include <stdio.h>

enum { SAVE_LOOK_MS = 200, SAVE_AGAIN_MS = 1100 };

static const struct {
    const char *words[2];
    const char *needless; /* the error of a node that has nothing to do */
} step_commands[PLAN_STEP_KINDS] = {
    [PLAN_UNPAUSE] = { { "CLIENT", "UNPAUSE" }, "" },
    [PLAN_KILL_SCRIPT] = { { "SCRIPT", "KILL" }, "NOTBUSY" },
    [PLAN_KILL_FUNCTION] = { { "FUNCTION", "KILL" }, "NOTBUSY" },
    [PLAN_SAVE] = { { "BGSAVE" }, "" },
};

static void step_command_fail(struct operation *operation, int node, const char *error)
{
    step_write_resume(operation, node);
    step_end(operation, OPERATION_FAILED, "%s: %.400s", step_node_name(operation, node), error);
}

/* --- saving --- */

static void step_command_look_at_save(struct operation *operation);

static void step_command_fail_save(struct operation *operation, int node, const char *error)
{
    if (!step_current(operation)->is_optional) {
        step_command_fail(operation, node, error);
        return;
    }
    step_log(operation, "warning: continuing without a new RDB file on %s: %s",
        step_node_name(operation, node), error);
    step_done(operation);
}

/* An aborted save leaves rdb_last_bgsave_status at "ok", and Redis counts it in rdb_saves. So only
 * a new rdb_last_save_time proves success. That time is in seconds, and also stays the same after
 * two saves within one second, which a second attempt rules out. */
static void step_command_check_save(struct operation *operation, int node, struct bytes info)
{
    struct bytes status, id;
    if (!reply_field(info, "rdb_last_bgsave_status", &status) || !bytes_is(status, "ok")) {
        step_command_fail_save(operation, node,
            "it could not save its data; see its log for the reason. Check for a full disk, and "
            "check the permissions of its directory. If it has save rules, it refuses writes until "
            "a save succeeds or stop-writes-on-bgsave-error is no");
    } else if (!reply_field(info, "run_id", &id) || !bytes_is(id, operation->save.run_id)) {
        step_command_fail(operation, node, "it has restarted during BGSAVE; run slotctl check");
    } else if (reply_field_number(info, "rdb_last_save_time", -1) != operation->save.previous) {
        step_done(operation);
    } else if (operation->save.is_repeated) {
        step_command_fail(
            operation, node, "its BGSAVE was aborted, so its data was not saved; see its log");
    } else {
        operation->save.is_repeated = true;
        operation->save.has_begun = false;
        step_later(operation, SAVE_AGAIN_MS, step_command_look_at_save);
    }
}

/* A node that is saving already, or rewrites its append-only file, is asked afterwards. */
static void step_command_on_persistence(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info = { 0 };
    if (error != NULL || !reply_text(reply, &info)) {
        step_command_fail(operation, node, error != NULL ? error : "unexpected reply");
    } else if (reply_field_number(info, "rdb_bgsave_in_progress", 0) != 0 ||
               reply_field_number(info, "aof_rewrite_in_progress", 0) != 0) {
        if (operation->cancelling)
            step_end_cancelled(operation);
        else
            step_later(operation, SAVE_LOOK_MS, step_command_look_at_save);
    } else if (operation->save.has_begun) {
        step_command_check_save(operation, node, info);
    } else {
        struct bytes id = { "", 0 };
        reply_field(info, "run_id", &id);
        snprintf(operation->save.run_id, sizeof operation->save.run_id, "%.*s",
            BYTES_SHOWN(id, NODE_ID_LEN));
        operation->save.previous = reply_field_number(info, "rdb_last_save_time", -1);
        step_command(operation);
    }
}

static void step_command_look_at_save(struct operation *operation)
{
    step_ask_words(
        operation, step_current(operation)->node, step_command_on_persistence, NULL, "INFO", NULL);
}

void step_command_save(struct operation *operation)
{
    operation->save.has_begun = operation->save.is_repeated = false;
    step_command_look_at_save(operation);
}

/* --- all commands --- */

/* The node's own error suggests SHUTDOWN NOSAVE, without saying what that can lose. */
static void step_command_fail_unkillable(struct operation *operation, int node)
{
    step_end(operation, OPERATION_FAILED,
        "the script on %s has written data, so it can't be killed. Wait until it ends. If it never "
        "does, %s",
        step_node_name(operation, node),
        recovery_advise_on_unkillable(operation->options.model, step_node_index(operation, node))
            .text);
}

/* BGSAVE may have been renamed or denied. */
static void step_command_on_refused_save(struct operation *operation, int node, const char *error)
{
    struct error text;
    if (!step_current(operation)->accepts_loss) {
        error_set(&text,
            "%.200s. Save its keys yourself, and repeat the command with --accept-loss", error);
        step_command_fail(operation, node, text.text);
        return;
    }
    step_log(operation, "warning: %s has refused BGSAVE, so its keys may not be on any disk: %s",
        step_node_name(operation, node), error);
    step_done(operation);
}

static void step_command_on_answer(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    enum plan_step_kind kind = step_current(operation)->kind;
    bool busy = reply_is_error(reply) &&
                (strstr(error, "in progress") != NULL || strstr(error, "child process") != NULL);
    if (kind == PLAN_SAVE && (error == NULL || busy)) {
        operation->save.has_begun = error == NULL;
        step_command_look_at_save(operation);
    } else if (error == NULL || reply_error_is(reply, step_commands[kind].needless)) {
        step_done(operation);
    } else if (kind == PLAN_SAVE && operation->plan.kind == PLAN_REMOVE && reply_is_error(reply)) {
        step_command_on_refused_save(operation, node, error);
    } else if (kind == PLAN_SAVE && reply_is_error(reply)) {
        step_command_fail_save(operation, node, error);
    } else if (reply_error_is(reply, "UNKILLABLE")) {
        step_command_fail_unkillable(operation, node);
    } else {
        step_command_fail(operation, node, error);
    }
}

void step_command(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    const char *const *words = step_commands[step->kind].words;
    step_ask_words(operation, step->node, step_command_on_answer, NULL, words[0], words[1], NULL);
}
