#include "server/command/string_args.h"

#include "common/number.h"
#include <stdckdint.h>

static bool string_refuse_expiry(struct call *call)
{
    reply_error(call->reply, "invalid expire time in '%s' command", call->entry->name);
    return false;
}

bool string_parse_expiry(
    struct call *call, struct bytes text, int64_t unit, enum expiry_kind kind, int64_t *expiry)
{
    int64_t value;
    if (!number_parse(text, &value)) {
        reply_error(call->reply, "value is not an integer or out of range");
        return false;
    }
    if (value <= 0 || ckd_mul(&value, value, unit))
        return string_refuse_expiry(call);
    if (kind == EXPIRY_RELATIVE && ckd_add(&value, value, call->now))
        return string_refuse_expiry(call);
    *expiry = value;
    return true;
}

/* The options that say when a key expires. */
static const struct {
    const char *word;
    int64_t unit;
    enum expiry_kind kind;
} string_expiry_options[] = {
    { "EX", 1000, EXPIRY_RELATIVE },
    { "PX", 1, EXPIRY_RELATIVE },
    { "EXAT", 1000, EXPIRY_ABSOLUTE },
    { "PXAT", 1, EXPIRY_ABSOLUTE },
};

static int string_find_expiry_option(struct bytes word)
{
    for (int i = 0; i < (int)(sizeof(string_expiry_options) / sizeof(*string_expiry_options)); i++)
        if (bytes_is(word, string_expiry_options[i].word))
            return i;
    return -1;
}

/* Reads the condition at argv[at], if these options can have one. Returns how many arguments it
 * has;
 * -1: the error is in the reply. */
static int string_parse_condition(
    struct call *call, int at, enum string_args_of of, struct string_args *args)
{
    struct string_condition condition, *before = &args->condition;
    int used = of != STRING_ARGS_OF_GETEX ? string_condition_parse(call, at, &condition) : 0;
    if (used <= 0)
        return used;
    bool compares = string_condition_compares(&condition);
    bool is_second = before->kind != STRING_ALWAYS && (compares || before->kind != condition.kind);
    if ((is_second && call_from_client(call)) || (compares && of == STRING_ARGS_OF_MSETEX)) {
        call_error_syntax(call);
        return -1;
    }
    *before = condition;
    return used;
}

bool string_parse_args(
    struct call *call, int first, enum string_args_of of, struct string_args *args)
{
    bool sets = of != STRING_ARGS_OF_GETEX;
    for (int i = first; i < call->argc; i++) {
        struct bytes word = call->argv[i];
        int time = string_find_expiry_option(word);
        /* Newer servers accept some options twice, and pass them on. The last one applies. */
        bool has_time =
            (args->time_at && call_from_client(call)) || args->keep_ttl || args->persist;
        int used = string_parse_condition(call, i, of, args);
        if (used < 0)
            return false;
        if (used > 0) {
            i += used - 1;
        } else if (time >= 0 && !has_time && i + 1 < call->argc) {
            args->time_at = ++i;
            args->unit = string_expiry_options[time].unit;
            args->is_absolute = string_expiry_options[time].kind == EXPIRY_ABSOLUTE;
        } else if (of == STRING_ARGS_OF_SET && bytes_is(word, "GET")) {
            args->get = true;
        } else if (sets && bytes_is(word, "KEEPTTL") && !args->time_at) {
            args->keep_ttl = true;
        } else if (!sets && bytes_is(word, "PERSIST") && !args->time_at) {
            args->persist = true;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

bool string_parse_args_expiry(struct call *call, const struct string_args *args, int64_t *expiry)
{
    *expiry = ENTRY_NO_EXPIRY;
    return !args->time_at || string_parse_expiry(call, call->argv[args->time_at], args->unit,
                                 args->is_absolute ? EXPIRY_ABSOLUTE : EXPIRY_RELATIVE, expiry);
}
