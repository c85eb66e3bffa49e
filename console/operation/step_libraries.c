/* Function libraries belong to no slot, so they don't move with keys. They are copied to a new
 * primary, and to the target of a move. No library is replaced. The target is asked again after the
 * loads, because another part of the operation may have loaded the same ones. */
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/model.h"
#include "console/model/permission.h"
#include "console/operation/step_move.h"

/* The text that follows this name in a library's entry; empty if there is none. */
static struct bytes step_libraries_field(const redisReply *library, const char *name)
{
    struct bytes text;
    for (size_t i = 0; i + 1 < library->elements; i += 2)
        if (reply_text(library->element[i], &text) && bytes_is(text, name) &&
            reply_text(library->element[i + 1], &text))
            return text;
    return BYTES("");
}

static void step_libraries_list(struct operation *operation, int node, step_on_reply *on_reply)
{
    step_ask_words(operation, node, on_reply, NULL, "FUNCTION", "LIST", "WITHCODE", NULL);
}

static void step_libraries_continue(struct operation *operation)
{
    operation->libraries.next(operation, NULL);
}

/* Without slots, the source of a move may become a replica, and lose its libraries. */
static bool step_libraries_are_at_risk(const struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    const struct model *model = operation->options.model;
    if (step->kind != PLAN_MOVE || operation->plan.kind == PLAN_REPAIR)
        return false;
    int index = step_node_index(operation, step->peer);
    return operation->plan.nodes[step->peer].slots_after == 0 || operation->move->last.is_pending ||
           (index != MODEL_NOBODY && guard_may_empty(model, index, step->slots));
}

/* why: NULL if the target has all libraries. */
static void step_libraries_end(struct operation *operation, const char *why)
{
    const struct plan_step *step = step_current(operation);
    const char *source = step_node_name(operation, step->peer);
    struct error refusal;
    operation->libraries.are_lacking |= why != NULL;
    if (why != NULL && step_libraries_are_at_risk(operation)) {
        error_set(&refusal,
            "%s would give up %s, but its function libraries can't be copied to %s: %.200s. Make "
            "sure that both nodes have the same code, and that slotctl's user may run FUNCTION",
            source,
            operation->plan.nodes[step->peer].slots_after == 0
                ? "its last slots"
                : "its highest slot (so a concurrent move could leave it without slots)",
            step_node_name(operation, step->node), why);
        operation->libraries.next(operation, refusal.text);
        return;
    }
    if (why != NULL)
        step_log(operation, "not all function libraries of %s were copied to %s: %s", source,
            step_node_name(operation, step->node), why);
    step_later(operation, 0, step_libraries_continue);
}

static int64_t step_libraries_count(const struct operation *operation, int node)
{
    const struct model_node *known = step_node_in_model(operation, node);
    return known != NULL ? known->figures.libraries : 0;
}

/* FUNCTION LIST has failed. If a node refuses it, INFO still has the number of libraries. */
static void step_libraries_end_unlisted(
    struct operation *operation, const redisReply *reply, const char *error)
{
    const struct plan_step *step = step_current(operation);
    bool has_as_many =
        permission_is_denial(reply) &&
        step_libraries_count(operation, step->node) >= step_libraries_count(operation, step->peer);
    operation->libraries.are_lacking = true;
    if (has_as_many)
        step_log(operation,
            "%s may lack function libraries of %s, because only their number was compared: %s",
            step_node_name(operation, step->node), step_node_name(operation, step->peer), error);
    step_libraries_end(operation, has_as_many ? NULL : error);
}

static void step_libraries_on_loaded(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (error != NULL)
        text_print(operation->disagreement, sizeof operation->disagreement, "%s", error);
}

/* Fails if the target of a move might evict keys for those of these libraries that it lacks. */
static bool step_libraries_check_room(
    const struct operation *operation, const redisReply *libraries, struct error *why)
{
    const struct plan_step *step = step_current(operation);
    size_t len = 0;
    if (step->kind != PLAN_MOVE || !step_room_is_limited(operation))
        return true;
    for (size_t i = 0; i < libraries->elements; i++) {
        struct bytes name = step_libraries_field(libraries->element[i], "library_name");
        if (json_object_getn(operation->libraries.codes, name.data, name.len) == NULL)
            len += step_libraries_field(libraries->element[i], "library_code").len;
    }
    int64_t need = capacity_for_libraries(len);
    struct format size;
    return len == 0 ||
           capacity_find_room(step_node_in_model(operation, step->node), need, false) !=
               CAPACITY_EVICTS ||
           error_set(why,
               "%s might evict keys for the function libraries of %s, which need up to %s while "
               "they are loaded. Raise its maxmemory before you continue",
               step_node_name(operation, step->node), step_node_name(operation, step->peer),
               format_bytes(&size, need));
}

static void step_libraries_on_target(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context);

static void step_libraries_on_source(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    int target = step_current(operation)->node;
    bool loads = !operation->libraries.has_loaded;
    char lack[320] = "";
    if (error != NULL) {
        step_libraries_end_unlisted(operation, reply, error);
        return;
    }
    struct error refusal;
    if (loads && !step_libraries_check_room(operation, reply, &refusal)) {
        operation->libraries.are_lacking = true;
        operation->libraries.next(operation, refusal.text);
        return;
    }
    for (size_t i = 0; i < reply->elements; i++) {
        struct bytes code = step_libraries_field(reply->element[i], "library_code");
        struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LOAD"), code };
        struct bytes name = step_libraries_field(reply->element[i], "library_name");
        const json_t *its = json_object_getn(operation->libraries.codes, name.data, name.len);
        if (its != NULL) {
            if (!bytes_equal(
                    code, (struct bytes){ json_string_value(its), json_string_length(its) }))
                text_print(lack, sizeof lack, "the code of %.*s differs", BYTES_SHOWN(name, 60));
            continue;
        }
        text_print(lack, sizeof lack, "%.*s (%s)", BYTES_SHOWN(name, 60), operation->disagreement);
        if (loads)
            step_ask(operation, target, STEP_TRIES, operation->options.request_ms,
                step_libraries_on_loaded, NULL, argv, 3);
    }
    operation->libraries.has_loaded = true;
    if (lack[0] != '\0' && loads)
        step_libraries_list(operation, target, step_libraries_on_target);
    else
        step_libraries_end(operation, lack[0] != '\0' ? lack : NULL);
}

static void step_libraries_on_target(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (error != NULL) {
        step_libraries_end_unlisted(operation, reply, error);
        return;
    }
    json_decref(operation->libraries.codes);
    operation->libraries.codes = json_object();
    for (size_t i = 0; i < reply->elements; i++) {
        struct bytes code = step_libraries_field(reply->element[i], "library_code");
        struct bytes name = step_libraries_field(reply->element[i], "library_name");
        json_object_setn_new_nocheck(operation->libraries.codes, name.data, name.len,
            json_stringn_nocheck(code.data, code.len));
    }
    step_libraries_list(operation, step_current(operation)->peer, step_libraries_on_source);
}

void step_libraries_copy(
    struct operation *operation, void (*next)(struct operation *operation, const char *refusal))
{
    const struct plan_step *step = step_current(operation);
    if (step_libraries_count(operation, step->peer) <= 0) {
        next(operation, NULL);
        return;
    }
    operation->libraries.next = next;
    operation->libraries.has_loaded = false;
    text_print(operation->disagreement, sizeof operation->disagreement,
        "it has just changed, or FUNCTION LOAD got no reply");
    step_libraries_list(operation, step->node, step_libraries_on_target);
}
