/* PCRE2's match limit applies to each call, and a filter may call it a million times. So patterns
 * are compiled with a callout before each item, which charges the search for the item before it:
 * for the bytes that this has consumed, and for those that it may have read before it failed.
 * Some work can't be seen that way, such as compiling a large range without case. So the thread's
 * CPU time has a limit, too. */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "server/json/regex.h"

#include "common/memory.h"
#include "server/json/text.h"
#include <ctype.h>
#include <pcre2.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

enum {
    PATTERN_MAX = 1024, /* bytes */
    PATTERNS_KEPT = 8,
    STEPS_PER_COMPILED_BYTE = 64,
    HEAP_KB_MAX = 32 * 1024, /* for backtracking */
    CPU_MS_MAX = 1000,
    STEPS_PER_CLOCK = 8192,
    FRAME_BYTES_PER_STEP = 128,
};

struct json_regex {
    struct json_compiled {
        struct json pattern; /* owned; JSON_NONE: unused */
        pcre2_code *code;
        size_t item_steps;   /* for each item that is tried */
        size_t longest_item; /* bytes of the pattern */
        size_t reach;        /* bytes of the subject that an item may read without consuming them */
    } compiled[PATTERNS_KEPT];
    const struct json_compiled *running;
    size_t position; /* in the subject, at the last callout */
    unsigned compilations;
    int64_t deadline;   /* in ms of the thread's CPU time */
    int64_t next_clock; /* the deadline is checked when fewer steps than this are left */
    pcre2_match_context *context;
    pcre2_match_data *data;
    struct buffer scratch;
};

static int64_t json_regex_cpu_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static bool json_regex_charge(struct json_search *search, size_t steps)
{
    struct json_regex *regex = search->regex;
    if (!json_search_charge(search, steps))
        return false;
    if (!search->is_limited || search->steps >= regex->next_clock)
        return true;
    regex->next_clock = search->steps - STEPS_PER_CLOCK;
    return json_regex_cpu_ms() <= regex->deadline;
}

/* The steps for this many bytes of the subject. A class is tested part by part for each character,
 * so the time grows with its length. */
static size_t json_regex_scan_steps(const struct json_compiled *compiled, size_t bytes)
{
    return bytes * compiled->longest_item / 8;
}

static int json_regex_callout(pcre2_callout_block *block, void *arg)
{
    struct json_search *search = arg;
    struct json_regex *regex = search->regex;
    const struct json_compiled *compiled = regex->running;
    size_t from = regex->position > block->start_match ? regex->position : block->start_match;
    size_t bytes = block->current_position > from ? block->current_position - from : 0;
    bytes += compiled->reach < block->subject_length ? compiled->reach : block->subject_length;
    regex->position = block->current_position;
    size_t steps = compiled->item_steps + json_regex_scan_steps(compiled, bytes);
    return json_regex_charge(search, steps) ? 0 : PCRE2_ERROR_MATCHLIMIT;
}

static struct json_regex *json_regex_create(struct json_search *search)
{
    struct json_regex *regex = memory_alloc_zeroed(1, sizeof(*regex));
    regex->context = pcre2_match_context_create(NULL);
    regex->data = pcre2_match_data_create(1, NULL);
    if (!regex->context || !regex->data)
        memory_exhausted(sizeof(*regex));
    pcre2_set_match_limit(regex->context, UINT32_MAX);
    if (search->is_limited) {
        regex->deadline = json_regex_cpu_ms() + CPU_MS_MAX;
        regex->next_clock = search->steps - STEPS_PER_CLOCK;
        pcre2_set_heap_limit(regex->context, HEAP_KB_MAX);
        pcre2_set_callout(regex->context, json_regex_callout, search);
    }
    return regex;
}

void json_regex_free(struct json_regex *regex)
{
    for (size_t i = 0; i < PATTERNS_KEPT; i++) {
        json_release(regex->compiled[i].pattern);
        pcre2_code_free(regex->compiled[i].code);
    }
    pcre2_match_context_free(regex->context);
    pcre2_match_data_free(regex->data);
    buffer_free(&regex->scratch);
    free(regex);
}

static bool json_regex_fail(struct json_search *search, const char *what, int code)
{
    PCRE2_UCHAR reason[128];
    pcre2_get_error_message(code, reason, sizeof(reason));
    return error_set(search->error, "the regular expression %s: %s", what, (const char *)reason);
}

struct json_regex_survey {
    struct json_compiled *compiled;
    struct bytes pattern;
};

/* An item such as `a{100}` fails only after it has read that far; a comment after it may have more
 * braces. A script run has no such bound. Returns 1 for `\X`, which can take quadratic time. */
static int json_regex_survey_item(pcre2_callout_enumerate_block *block, void *arg)
{
    const struct json_regex_survey *survey = arg;
    struct json_compiled *compiled = survey->compiled;
    /* After a final `(?i)`, PCRE2 10.42 reports an item that ends beyond the pattern. */
    size_t start = MIN(block->pattern_position, survey->pattern.len);
    struct bytes item = { survey->pattern.data + start,
        MIN(block->next_item_length, survey->pattern.len - start) };
    if (bytes_start_with(item, BYTES("\\X")))
        return 1;
    size_t least = bytes_start_with(item, BYTES("(*")) ? SIZE_MAX : 0;
    for (size_t i = 0; i < item.len; i++) {
        size_t count = 0;
        for (size_t k = i + 1; item.data[i] == '{' && k < item.len &&
                               isdigit((uint8_t)item.data[k]) && count <= UINT16_MAX;
            k++)
            count = count * 10 + (size_t)(item.data[k] - '0');
        least = MAX(least, count);
    }
    compiled->reach = least > compiled->reach ? least : compiled->reach;
    compiled->longest_item = item.len > compiled->longest_item ? item.len : compiled->longest_item;
    return 0;
}

/* False: the pattern has an item whose cost can't be limited. */
static bool json_regex_estimate_costs(struct json_compiled *compiled, struct bytes pattern)
{
    uint32_t references, lookbehind;
    size_t frame;
    pcre2_pattern_info(compiled->code, PCRE2_INFO_BACKREFMAX, &references);
    pcre2_pattern_info(compiled->code, PCRE2_INFO_MAXLOOKBEHIND, &lookbehind);
    pcre2_pattern_info(compiled->code, PCRE2_INFO_FRAMESIZE, &frame);
    compiled->item_steps = 1 + frame / FRAME_BYTES_PER_STEP;
    compiled->reach = references > 0 ? SIZE_MAX : lookbehind;
    return pcre2_callout_enumerate(compiled->code, json_regex_survey_item,
               &(struct json_regex_survey){ compiled, pattern }) == 0;
}

/* Returns a pattern that the search owns, or NULL after an error. */
static const struct json_compiled *json_regex_compile(
    struct json_search *search, struct json pattern)
{
    struct json_regex *regex = search->regex;
    for (size_t i = 0; i < PATTERNS_KEPT; i++)
        if (json_is_equal(regex->compiled[i].pattern, pattern, true))
            return &regex->compiled[i];
    struct bytes text = json_unescape(&pattern, &regex->scratch);
    if (text.len > PATTERN_MAX) {
        error_set(search->error, "a regular expression may have at most %d bytes", PATTERN_MAX);
        return NULL;
    }
    int reason;
    PCRE2_SIZE offset;
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)text.data, text.len,
        PCRE2_MATCH_INVALID_UTF | PCRE2_UTF | PCRE2_UCP | PCRE2_NEVER_BACKSLASH_C |
            PCRE2_DOLLAR_ENDONLY | PCRE2_AUTO_CALLOUT,
        &reason, &offset, NULL);
    if (!code) {
        json_regex_fail(search, "is invalid", reason);
        return NULL;
    }
    struct json_compiled *kept = &regex->compiled[regex->compilations++ % PATTERNS_KEPT];
    json_release(kept->pattern);
    pcre2_code_free(kept->code);
    *kept = (struct json_compiled){ JSON_NONE, code };
    if (!json_regex_estimate_costs(kept, text)) {
        error_set(search->error, "\\X is not supported in regular expressions");
        return NULL;
    }
    kept->pattern = json_hold(pattern);
    if (json_regex_charge(search, (text.len + 1) * STEPS_PER_COMPILED_BYTE))
        return kept;
    json_regex_fail(search, "was stopped", PCRE2_ERROR_MATCHLIMIT);
    return NULL;
}

bool json_regex_match(
    struct json_search *search, struct json pattern, struct json subject, bool *matches)
{
    if (!search->regex)
        search->regex = json_regex_create(search);
    struct json_regex *regex = search->regex;
    const struct json_compiled *compiled = regex->running = json_regex_compile(search, pattern);
    if (!compiled)
        return false;
    struct bytes text = json_unescape(&subject, &regex->scratch);
    regex->position = 0;
    /* An item can't be interrupted, so the steps must suffice for one that reads everything. */
    int result = (int64_t)json_regex_scan_steps(compiled, text.len) > search->steps
                     ? PCRE2_ERROR_MATCHLIMIT
                     : pcre2_match(compiled->code, (PCRE2_SPTR)text.data, text.len, 0, 0,
                           regex->data, regex->context);
    *matches = result >= 0;
    return result >= PCRE2_ERROR_NOMATCH || json_regex_fail(search, "was stopped", result);
}
