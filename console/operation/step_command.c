/* Steps that are one command to one node, and change neither its slots nor its keys. */
#include "console/client/reply.h"
#include "console/model/recovery_text.h"
#include "console/operation/step.h"

static const struct {
    const char *words[2];
    const char *needless; /* the error of a node that has nothing to do */
} step_commands[PLAN_STEP_KINDS] = {
    [PLAN_UNPAUSE] = { { "CLIENT", "UNPAUSE" }, "" },
    [PLAN_KILL_SCRIPT] = { { "SCRIPT", "KILL" }, "NOTBUSY" },
    [PLAN_KILL_FUNCTION] = { { "FUNCTION", "KILL" }, "NOTBUSY" },
};

void step_command_fail(struct operation *operation, int node, const char *error)
{
    step_write_resume(operation, node);
    step_end(operation, OPERATION_FAILED, "%s: %.400s", step_node_name(operation, node), error);
}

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

static void step_command_on_answer(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    enum plan_step_kind kind = step_current(operation)->kind;
    if (error == NULL || reply_error_is(reply, step_commands[kind].needless))
        step_done(operation);
    else if (reply_error_is(reply, "UNKILLABLE"))
        step_command_fail_unkillable(operation, node);
    else
        step_command_fail(operation, node, error);
}

void step_command(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    const char *const *words = step_commands[step->kind].words;
    step_ask_words(operation, step->node, step_command_on_answer, NULL, words[0], words[1], NULL);
}
