/* Finds the keys that use the most memory, by running MEMORY USAGE for each key, on all owners in
 * parallel. The first results come from all over the range, so they are useful long before the
 * end. */
#ifndef CONSOLE_TUI_BIG_KEYS_H
#define CONSOLE_TUI_BIG_KEYS_H

#include "console/tui/key_tree.h"

struct big_keys;
struct tui;

enum { BIG_KEYS_SHOWN = 200 };

/* Starts with the names from `first` up to but not including `end`, which must not be cleared
 * before big_keys_free. `changed` is called from time to time. */
struct big_keys *big_keys_start(struct tui *tui, const struct key_names *names, size_t first,
    size_t end, void (*changed)(void *context), void *context);
void big_keys_free(struct big_keys *keys); /* stops it; NULL is fine */
/* Continues for a few more seconds. It is called whenever the result is shown, so that nodes aren't
 * queried while nobody is looking. */
void big_keys_go_on(struct big_keys *keys);
/* Fills the tree with the biggest keys found, biggest first, omitting those that are no longer
 * among the names. */
void big_keys_read(
    const struct big_keys *keys, const struct key_names *names, struct key_tree *tree);
/* How many keys have been measured, and the total. */
void big_keys_progress(const struct big_keys *keys, size_t *measured, size_t *total);
/* Why some keys couldn't be measured; "": all could. */
const char *big_keys_trouble(const struct big_keys *keys);

#endif
