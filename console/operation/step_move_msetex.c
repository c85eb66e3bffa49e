/* Valkey doesn't redirect MSETEX. It writes the keys even if their slot has moved, and may then
 * delete them. No count of keys shows that loss, so the source's calls of that command are
 * watched. */
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/operation/step_move.h"

enum { POLL_MS = 100 };

/* It would be no safer to leave slots open. */
static bool step_msetex_must_finish(const struct operation *operation)
{
    return step_current(operation)->resumed || step_current(operation)->left_behind;
}

static void step_msetex_refuse(struct operation *operation)
{
    struct step_move *move = operation->move;
    if (move->failing)
        return;
    text_print(move->failure, sizeof move->failure,
        "%s has clients that use MSETEX. Valkey doesn't redirect that command, so a move can lose "
        "their writes. Stop these clients, run CONFIG RESETSTAT on the node, and try again. "
        "Restart the clients after the move",
        step_node_name(operation, move->source));
    move->failing = true;
    move->failed_at = move->source;
}

void step_msetex_begin(struct operation *operation, struct bytes info)
{
    struct move_msetex *msetex = &operation->move->msetex;
    struct bytes version;
    if (!reply_field(info, "valkey_version", &version))
        return;
    msetex->calls = reply_command_calls(info, "msetex");
    msetex->is_watched = msetex->calls == 0 || step_msetex_must_finish(operation);
    if (!msetex->is_watched)
        step_msetex_refuse(operation);
}

void step_msetex_compare(struct operation *operation, struct bytes info)
{
    struct step_move *move = operation->move;
    int64_t calls = reply_command_calls(info, "msetex");
    if (!move->msetex.is_watched || calls == 0 || calls == move->msetex.calls ||
        operation->report.outcome != OPERATION_RUNNING)
        return;
    move->msetex.is_watched = false;
    struct slot_set begun = *step_current(operation)->slots;
    slot_set_subtract(&begun, &move->left);
    slot_set_add_all(&begun, &move->atomic.moved);
    if (slot_set_is_empty(&begun)) {
        step_msetex_refuse(operation);
        return;
    }
    struct error text;
    error_set(&text,
        "%s may have lost writes: %s received MSETEX during the move, and Valkey doesn't redirect "
        "that command to a slot's new owner",
        format_slots(&begun).text, step_node_name(operation, move->source));
    step_count_fail(move, text.text);
    step_count_save_loss(operation, false, text.text);
}

static void step_msetex_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info;
    operation->move->msetex.poll_at = client_now() + POLL_MS;
    if (error == NULL && reply_text(reply, &info))
        step_msetex_compare(operation, info);
}

void step_msetex_poll(struct moving_slot *slot)
{
    static const struct bytes argv[] = { { "INFO", 4 }, { "commandstats", 12 } };
    struct step_move *move = slot->operation->move;
    if (!move->msetex.is_watched || client_now() < move->msetex.poll_at ||
        step_msetex_must_finish(slot->operation))
        return;
    move->msetex.poll_at = INT64_MAX;
    step_move_slot_ask(slot, move->source, step_msetex_on_info, argv, 2);
}
