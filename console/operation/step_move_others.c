/* Before slots move away from a node, this file checks for other programs that are moving slots
 * from it. Files in this machine's state folder don't reveal consoles elsewhere, but the node does:
 * CLIENT LIST.
 *
 * A slotctl that moves slots names one connection to their source after them. It begins only if it
 * then sees no other such name with any of these slots. Of two that see each other, the one with
 * the higher token gives up sooner, so that the other can begin. When a console dies, its
 * connection ends, too; if its whole machine is lost, the connection stays for a while, but is
 * silent.
 *
 * Other programs have no such names. If slots are open, they may be moving them right now: then the
 * last command of a connection shows that in every check.
 *
 * step_move_crossing.c checks for programs that move other slots in a way that would lose keys. For
 * that purpose a connection to the target has a name, too. */
#include "console/operation/step_move_others.h"
#include "common/bytes.h"
#include "common/number.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/peer_console.h"
#include "console/model/permission.h"
#include "console/operation/plan_build.h"
#include "console/operation/step_move.h"
#include <stdio.h>
#include <stdlib.h>

enum {
    /* The connections of a console that was killed need a moment to end. Between the first check
     * and the last, our own connections of an earlier step become silent for two seconds. */
    LOOKS = 4,
    LOOK_AGAIN_MS = 900,
    SILENT_S = 60,     /* such a connection is dead: live ones repeat their name */
    REPEAT_MS = 15000, /* the name */
    LIMIT_MS = 60000,  /* the node may run a MIGRATE first */
    NAME_MAX_BYTES = 1000,
};

/* --- the name: "slotctl:HOST:PID/TOKEN:0-99,200" at the source, ":receives" at the target --- */

#define RECEIVES "receives"

static void step_others_write_own_name(struct buffer *name)
{
    buffer_printf(name, "slotctl:%s:", peer_console_own_name());
}

/* Many ranges are shortened to one that contains them. */
static void step_others_write_slots(const struct slot_set *slots, struct buffer *name)
{
    size_t start = name->len;
    unsigned first = 0, last = 0, at = 0;
    format_ranges(slots, 0, name);
    if (name->len - start <= NAME_MAX_BYTES)
        return;
    name->len = start;
    slot_set_next_range(slots, &first, &last);
    for (unsigned next = first; slot_set_next_range(slots, &next, &last); next = last + 1)
        at = last;
    buffer_printf(name, "%u-%u", first, at);
}

static void step_others_on_named(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (operation->move != NULL && error != NULL && !permission_is_denial(reply))
        operation->move->name_refusals++;
}

static void step_others_set_name(struct operation *operation, int node, const struct buffer *name)
{
    struct bytes argv[] = { BYTES("CLIENT"), BYTES("SETNAME"), buffer_bytes(name) };
    step_ask_on(
        operation, node, STEP_NAMED_CONNECTION, 1, LIMIT_MS, step_others_on_named, NULL, argv, 3);
}

/* Changes whenever a name is lost, or couldn't be set. */
static unsigned step_others_count_losses(struct operation *operation)
{
    const struct step_move *move = operation->move;
    return move->name_refusals +
           step_request_count_closed(operation, move->source, STEP_NAMED_CONNECTION) +
           step_request_count_closed(operation, move->target, STEP_NAMED_CONNECTION);
}

bool step_move_has_lost_name(struct operation *operation)
{
    return step_others_count_losses(operation) != operation->move->name_losses;
}

void step_move_give_up_name(struct operation *operation)
{
    operation->move->name_losses = step_others_count_losses(operation);
}

void step_move_repeat_name(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct buffer name = {};
    int64_t age = llabs(client_wall_clock() - move->named_at);
    if (step_move_has_lost_name(operation) || (move->named_at != 0 && age > 2 * REPEAT_MS)) {
        step_crossing_invalidate(&move->crossing);
        move->crossing.has_priority = false;
    } else if (age < REPEAT_MS) {
        return;
    }
    move->named_at = client_wall_clock();
    move->name_losses = step_others_count_losses(operation);
    step_others_write_own_name(&name);
    size_t start = name.len;
    step_others_write_slots(step_current(operation)->slots, &name);
    step_others_set_name(operation, move->source, &name);
    name.len = start;
    buffer_append_text(&name, RECEIVES);
    step_others_set_name(operation, move->target, &name);
    buffer_free(&name);
}

void step_move_hide_name(struct operation *operation)
{
    const struct buffer none = {};
    operation->move->named_at = 0;
    step_others_set_name(operation, operation->move->source, &none);
    step_others_set_name(operation, operation->move->target, &none);
}

/* --- CLIENT LIST --- */

static int64_t step_others_number(struct bytes text)
{
    int64_t number;
    return number_parse(text, &number) ? number : -1;
}

bool step_others_next(struct bytes *text, struct other *other)
{
    const char *end = text->len > 0 ? memchr(text->data, '\n', text->len) : NULL;
    if (end == NULL)
        return false;
    struct bytes line = { text->data, (size_t)(end - text->data) }, name, value;
    *other = (struct other){ .id = -1, .idle = -1 };
    while (reply_next_client_field(&line, &name, &value))
        if (bytes_is(name, "id"))
            other->id = step_others_number(value);
        else if (bytes_is(name, "idle"))
            other->idle = step_others_number(value);
        else if (bytes_is(name, "addr"))
            other->address = value;
        else if (bytes_is(name, "name"))
            other->name = value;
        else if (bytes_is(name, "cmd"))
            other->command = value;
    text->len -= (size_t)(end + 1 - text->data);
    text->data = end + 1;
    return true;
}

/* The text after the last colon of the name. Empty: it isn't the name of a move. */
static struct bytes step_others_role(const struct other *other)
{
    const char *colon =
        other->name.len > 0 ? memrchr(other->name.data, ':', other->name.len) : NULL;
    if (colon == NULL || !bytes_start_with(other->name, BYTES("slotctl:")))
        return (struct bytes){};
    return (struct bytes){ colon + 1, (size_t)(other->name.data + other->name.len - colon - 1) };
}

bool step_others_gives(const struct other *other, struct slot_set *slots)
{
    struct error error;
    struct bytes role = step_others_role(other);
    *slots = (struct slot_set){};
    return role.len > 0 && other->idle < SILENT_S && slot_set_parse(role, slots, &error);
}

bool step_others_receives(const struct other *other)
{
    return other->idle < SILENT_S && bytes_is(step_others_role(other), RECEIVES);
}

bool step_others_hands_over(const struct other *other)
{
    return other->idle < SILENT_S && bytes_is(other->name, STEP_OTHERS_HANDS_OVER);
}

bool step_others_resets(const struct other *other)
{
    return other->idle < SILENT_S && bytes_is(other->name, STEP_OTHERS_RESETS);
}

static bool step_others_is_own(const struct other *other)
{
    struct buffer own = {};
    step_others_write_own_name(&own);
    bool is_own = bytes_start_with(other->name, buffer_bytes(&own));
    buffer_free(&own);
    return is_own;
}

bool step_others_yields(const struct other *other)
{
    const char *slash = other->name.len > 0 ? memchr(other->name.data, '/', other->name.len) : NULL;
    return slash != NULL &&
           slash + PEER_CONSOLE_TOKEN_DIGITS < other->name.data + other->name.len &&
           memcmp(slash + 1, strchr(peer_console_own_name(), '/') + 1, PEER_CONSOLE_TOKEN_DIGITS) >
               0;
}

bool step_others_is_foreign_move(const struct other *other)
{
    return !step_others_is_own(other) && other->idle < SILENT_S && step_others_role(other).len > 0;
}

/* Whether the connection's name has any of these slots. */
static bool step_others_wants(const struct other *other, const struct slot_set *slots)
{
    struct slot_set wanted;
    return step_others_gives(other, &wanted) && slot_set_overlaps(&wanted, slots);
}

void step_move_others_note(struct plan *plan, const struct plan_step *step, struct bytes clients)
{
    struct other other;
    bool any = false;
    while (!any && step_others_next(&clients, &other))
        any = step_others_wants(&other, step->slots) && !step_others_is_own(&other);
    if (any)
        plan_note(plan,
            "another slotctl is moving the same slots from %s: %.*s, connected from %.*s. Wait "
            "until it finishes",
            plan->nodes[step->peer].name, BYTES_SHOWN(other.name, 100),
            BYTES_SHOWN(other.address, 60));
}

bool step_others_moves(const struct other *other, int64_t seconds)
{
    return other->idle >= 0 && other->idle <= seconds &&
           !bytes_start_with(other->name, BYTES("slotctl")) &&
           (bytes_is(other->command, "migrate") || bytes_is(other->command, "cluster|setslot") ||
               bytes_is(other->command, "cluster|getkeysinslot"));
}

/* Finds another program that is moving the step's slots, or wants to: if possible, one that
 * doesn't yield. */
static bool step_others_find(
    const struct operation *operation, struct bytes list, struct other *found)
{
    const struct plan_step *step = step_current(operation);
    struct other other;
    bool any = false;
    while (step_others_next(&list, &other)) {
        if (step_others_is_own(&other) || (any && !step_others_yields(found)))
            continue;
        if (step_others_wants(&other, step->slots) ||
            (step->resumed && step_others_moves(&other, 1))) {
            *found = other;
            any = true;
        }
    }
    return any;
}

static void step_others_on_list(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_move *move = operation->move;
    struct bytes list;
    struct other other;
    bool is_down = step_request_is_port_closed(reply, error);
    if (!is_down && !operation->cancelling &&
        (reply == NULL || step_move_has_lost_name(operation)) && ++move->failed_looks < LOOKS) {
        step_later(operation, STEP_RETRY_MS, step_move_look_for_others);
        return;
    }
    /* A user who isn't permitted to see the list may still move slots. */
    if (error != NULL || !reply_text(reply, &list) || !step_others_find(operation, list, &other)) {
        step_crossing_begin(operation);
    } else if (operation->cancelling ||
               ++move->looks >= (step_others_yields(&other) ? 2 : 1) * LOOKS) {
        bool is_named = other.name.len > 0;
        step_end(operation, OPERATION_FAILED,
            "another %s is moving %s from %s: %.*s%sconnected from %.*s. Wait until it finishes",
            is_named ? "slotctl" : "program",
            step_others_wants(&other, step_current(operation)->slots) ? "the same slots" : "slots",
            step_node_name(operation, node), BYTES_SHOWN(other.name, 100),
            is_named ? ", " : "it is ", (int)other.address.len, other.address.data);
    } else {
        step_later(operation, LOOK_AGAIN_MS, step_move_look_for_others);
    }
}

void step_move_look_for_others(struct operation *operation)
{
    static const struct bytes list[] = { { "CLIENT", 6 }, { "LIST", 4 } };
    step_move_repeat_name(operation);
    step_ask_on(operation, operation->move->source, STEP_NAMED_CONNECTION, STEP_TRIES, LIMIT_MS,
        step_others_on_list, NULL, list, 2);
}
