/* The completions of the last word at the ":" prompt. */
#ifndef CONSOLE_TUI_PROMPT_CANDIDATES_H
#define CONSOLE_TUI_PROMPT_CANDIDATES_H

#include "common/buffer.h"

struct tui;

struct prompt_candidates {
    struct bytes typed;  /* the last word so far */
    struct buffer words; /* those that begin with it; each ends with a NUL */
    unsigned count;
};

void prompt_candidates_free(struct prompt_candidates *candidates);
/* Adds a word, unless it doesn't begin with the typed prefix or is a duplicate. */
void prompt_candidates_add(struct prompt_candidates *candidates, const char *word);
/* The next word; NULL: there is none. *at: 0 at first. */
const char *prompt_candidates_next(const struct prompt_candidates *candidates, size_t *at);

/* Add all words of one kind. */
typedef void prompt_offer(struct tui *tui, struct prompt_candidates *candidates);
prompt_offer prompt_offer_nodes, prompt_offer_shards, prompt_offer_themes, prompt_offer_clusters;
void prompt_offer_files(struct prompt_candidates *candidates);

/* Extends the line to the longest common prefix of the candidates. */
void prompt_candidates_complete(const struct prompt_candidates *candidates, struct buffer *line);
/* Writes the candidates separated by spaces. Returns `out`. */
const char *prompt_candidates_list(
    const struct prompt_candidates *candidates, char *out, size_t size);

#endif
