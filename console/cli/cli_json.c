#include "console/cli/cli_json.h"

#include <stdio.h>

/* Returns the length of the text's first character if it must be escaped, otherwise 0. That applies
 * to U+007F to U+009F, of which U+009B starts terminal control sequences, and to the line
 * separators U+2028 and U+2029. jansson itself escapes characters below U+0020. */
static size_t cli_json_find_control(const unsigned char *text, size_t len, unsigned *code)
{
    if (text[0] == 0x7f) {
        *code = 0x7f;
        return 1;
    }
    if (len >= 2 && text[0] == 0xc2 && text[1] < 0xa0) {
        *code = text[1];
        return 2;
    }
    if (len >= 3 && text[0] == 0xe2 && text[1] == 0x80 && (text[2] == 0xa8 || text[2] == 0xa9)) {
        *code = 0x2000 + (text[2] & 0x3fU);
        return 3;
    }
    return 0;
}

/* jansson calls this with parts of the text, and never splits a character. */
static int cli_json_write(const char *text, size_t len, void *context)
{
    size_t from = 0;
    for (size_t at = 0; at < len;) {
        unsigned code;
        size_t control = cli_json_find_control((const unsigned char *)text + at, len - at, &code);
        if (control > 0) {
            fwrite(text + from, 1, at - from, stdout);
            printf("\\u%04x", code);
            from = at + control;
        }
        at += control > 0 ? control : 1;
    }
    fwrite(text + from, 1, len - from, stdout);
    return 0; /* cli_close_output checks for errors */
}

void cli_json_print(const json_t *json, bool as_line)
{
    json_dump_callback(json, cli_json_write, NULL,
        (as_line ? JSON_COMPACT : JSON_INDENT(2)) | JSON_PRESERVE_ORDER);
    putchar('\n');
}
