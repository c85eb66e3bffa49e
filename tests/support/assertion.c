#include "tests/support/assertion.h"
#include <stdarg.h>

static const char *assertion_show(const char *text)
{
    return text != NULL ? text : "(null)";
}

void assertion_report(const char *file, int line, const char *condition, const char *actual,
    const char *expected, const char *format, ...)
{
    char *text;
    va_list args;
    va_start(args, format);
    int len = vasprintf(&text, format, args);
    va_end(args);
    if (len == 1) {
        free(text);
        len = actual == NULL && expected == NULL
                  ? asprintf(&text, " The expression %s is false.", condition)
                  : asprintf(&text, " The expression %s is false: \"%s\" and \"%s\".", condition,
                        assertion_show(actual), assertion_show(expected));
    }
    criterion_send_assert(&(struct criterion_assert_stats){
        .file = file, .line = (unsigned)line, .message = len > 0 ? text + 1 : condition });
    if (len > 0)
        free(text);
}
