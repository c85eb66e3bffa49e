/* A simple terminal: a carriage return restarts the row, long rows are wrapped, and escape
 * sequences and other control characters are left out. */
#include "console/tui/output.h"

#include "common/memory.h"
#include <stdio.h>
#include <stdlib.h>

enum { OUTPUT_ESCAPE = 27, OUTPUT_DELETE = 127, OUTPUT_ROW_MAX = 1024 /* bytes */ };

enum escape { ESCAPE_NONE, ESCAPE_BEGUN, ESCAPE_CONTROL, ESCAPE_STRING };

static void output_begin_row(struct output *output)
{
    MEMORY_RESERVE(output->rows, output->row_capacity, output->row_count + 1);
    output->rows[output->row_count++] = output->text.len;
    output->column = 0;
}

void output_init(struct output *output, int columns)
{
    *output = (struct output){ .columns = columns };
    output_begin_row(output);
}

void output_free(struct output *output)
{
    buffer_free(&output->text);
    free(output->rows);
}

static void output_end_row(struct output *output)
{
    buffer_append_char(&output->text, '\n');
    output_begin_row(output);
}

static bool output_continues(char c) /* a character in UTF-8 */
{
    return ((unsigned char)c & 0xc0) == 0x80;
}

/* The row is full. Its last word goes to the next one, unless that is more than half of the row.
 * The text keeps the space between them. */
static void output_wrap(struct output *output)
{
    size_t begin = output->rows[output->row_count - 1], end = output->text.len, at = end;
    size_t least = begin + (end - begin) / 2;
    while (at > least && output->text.data[at - 1] != ' ')
        at--;
    output_begin_row(output);
    if (at <= least)
        return;
    output->rows[output->row_count - 1] = at;
    for (; at < end; at++)
        output->column += !output_continues(output->text.data[at]);
}

static int output_drop_old(struct output *output)
{
    int first = output->row_count / 2;
    size_t gone = output->rows[first];
    buffer_consume(&output->text, gone);
    output->is_cut = true;
    output->row_count -= first;
    for (int i = 0; i < output->row_count; i++)
        output->rows[i] = output->rows[i + first] - gone;
    return first;
}

/* Returns whether the character belongs to an escape sequence. */
static bool output_skip_escape(struct output *output, char c)
{
    int before = output->escape;
    if (before == ESCAPE_NONE)
        output->escape = c == OUTPUT_ESCAPE ? ESCAPE_BEGUN : ESCAPE_NONE;
    else if (before == ESCAPE_BEGUN)
        output->escape = c == '[' ? ESCAPE_CONTROL : c == ']' ? ESCAPE_STRING : ESCAPE_NONE;
    else if (before == ESCAPE_CONTROL ? c >= '@' && c <= '~' : c == '\a' || c == '\\')
        output->escape = ESCAPE_NONE;
    return before != ESCAPE_NONE || output->escape != ESCAPE_NONE;
}

static void output_add_character(struct output *output, char c)
{
    if (output->begins_row) {
        while (output->row_count > 1 &&
               output->text.data[output->rows[output->row_count - 1] - 1] != '\n')
            output->row_count--; /* the line was wrapped */
        output->text.len = output->rows[output->row_count - 1];
        output->column = 0;
    }
    size_t len = output->text.len - output->rows[output->row_count - 1];
    if ((output->column >= output->columns && !output_continues(c)) || len == OUTPUT_ROW_MAX - 1)
        output_wrap(output);
    buffer_append_char(&output->text, c);
    output->column += !output_continues(c);
}

int output_add(struct output *output, struct bytes bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        char c = bytes.data[i];
        if (output_skip_escape(output, c))
            continue;
        if (c == '\n')
            output_end_row(output);
        else if ((unsigned char)c >= ' ' && c != OUTPUT_DELETE)
            output_add_character(output, c);
        output->begins_row = c == '\r';
    }
    return output->text.len > OUTPUT_MAX ? output_drop_old(output) : 0;
}

void output_end(struct output *output)
{
    if (output->row_count > 1 && output->rows[output->row_count - 1] == output->text.len)
        output->text.len = output->rows[--output->row_count] - 1;
}

const char *output_row(const struct output *output, int row)
{
    static char text[OUTPUT_ROW_MAX];
    size_t begin = output->rows[row];
    bool is_last = row + 1 == output->row_count;
    size_t end = is_last ? output->text.len : output->rows[row + 1];
    if (!is_last && (output->text.data[end - 1] == '\n' || output->text.data[end - 1] == ' '))
        end--;
    snprintf(text, sizeof text, "%.*s", (int)(end - begin),
        end > begin ? output->text.data + begin : "");
    return text;
}
