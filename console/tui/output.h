/* What a program has printed to its terminal, as rows of text. */
#ifndef CONSOLE_TUI_OUTPUT_H
#define CONSOLE_TUI_OUTPUT_H

#include "common/buffer.h"

enum {
    OUTPUT_MAX = 2 * 1024 * 1024 /* bytes that are kept; beyond that, the older half is dropped */
};

struct output {
    struct buffer text;          /* as it was printed: a wrapped line has no '\n' */
    size_t *rows;                /* owned; where each begins in `text` */
    int row_count, row_capacity; /* there is always one */
    int columns;                 /* longer rows are wrapped */
    int column;                  /* characters in the last row */
    bool begins_row;             /* after a carriage return: the next character replaces the row */
    bool is_cut;                 /* the beginning has been dropped */
    int escape;                  /* how much of an escape sequence was read, see output.c */
};

void output_init(struct output *output, int columns);
void output_free(struct output *output);
/* Returns how many rows were dropped to make room. */
int output_add(struct output *output, struct bytes bytes);
/* Removes the last row if it is empty: the program has ended. */
void output_end(struct output *output);
/* The text of a row, valid until the next call. It may contain invalid UTF-8. */
const char *output_row(const struct output *output, int row);

#endif
