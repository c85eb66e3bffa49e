/* PCRE2's match limit applies to each call, and a filter may call it a million times. So patterns
 * are compiled with a callout before each item, which charges a step to the search. A single item
 * can still scan a long subject, so the callout also checks the thread's CPU time now and then. */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "server/json/regex.h"

#include "common/memory.h"
#include "server/json/text.h"
#include <pcre2.h>
#include <stdlib.h>
#include <time.h>

enum {
    PATTERN_MAX = 1024, /* bytes */
    PATTERNS_KEPT = 8,
    STEPS_PER_COMPILED_BYTE = 64,
    HEAP_KB_MAX = 32 * 1024, /* for backtracking */
    CPU_MS_MAX = 1000,
    CALLOUTS_PER_CLOCK = 128,
};

struct json_regex {
    struct json_compiled {
        struct json pattern; /* owned; JSON_NONE: unused */
        pcre2_code *code;
    } compiled[PATTERNS_KEPT];
    unsigned compilations, callouts;
    int64_t deadline; /* in ms of the thread's CPU time */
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

static int json_regex_callout(pcre2_callout_block *block, void *arg)
{
    struct json_search *search = arg;
    struct json_regex *regex = search->regex;
    if (++regex->callouts % CALLOUTS_PER_CLOCK == 0 && json_regex_cpu_ms() > regex->deadline)
        return PCRE2_ERROR_MATCHLIMIT;
    return json_search_charge(search, 2) ? 0 : PCRE2_ERROR_MATCHLIMIT;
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

/* Returns code that stays the search's, or NULL after an error. */
static const pcre2_code *json_regex_compile(struct json_search *search, struct json pattern)
{
    struct json_regex *regex = search->regex;
    for (size_t i = 0; i < PATTERNS_KEPT; i++)
        if (json_is_equal(regex->compiled[i].pattern, pattern, true))
            return regex->compiled[i].code;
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
    *kept = (struct json_compiled){ json_hold(pattern), code };
    if (search->is_limited && json_regex_cpu_ms() > regex->deadline) {
        json_regex_fail(search, "was stopped", PCRE2_ERROR_MATCHLIMIT);
        return NULL;
    }
    return json_search_charge(search, (text.len + 1) * STEPS_PER_COMPILED_BYTE) ? code : NULL;
}

bool json_regex_match(
    struct json_search *search, struct json pattern, struct json subject, bool *matches)
{
    if (!search->regex)
        search->regex = json_regex_create(search);
    struct json_regex *regex = search->regex;
    const pcre2_code *code = json_regex_compile(search, pattern);
    if (!code)
        return false;
    struct bytes text = json_unescape(&subject, &regex->scratch);
    int result =
        pcre2_match(code, (PCRE2_SPTR)text.data, text.len, 0, 0, regex->data, regex->context);
    *matches = result >= 0;
    return result >= PCRE2_ERROR_NOMATCH || json_regex_fail(search, "was stopped", result);
}
