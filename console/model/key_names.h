/* A sorted set of key names, in which all names with the same prefix are adjacent. Names may be
 * added in any order and more than once, as SCAN returns them. */
#ifndef CONSOLE_MODEL_KEY_NAMES_H
#define CONSOLE_MODEL_KEY_NAMES_H

#include "common/bytes.h"

struct key_names;

struct key_names *key_names_new(void);
void key_names_free(struct key_names *names);
void key_names_clear(struct key_names *names);
/* Copies the name. It can be found after the next key_names_sort. */
void key_names_add(struct key_names *names, struct bytes name);
/* How many have been added since the last key_names_sort. */
size_t key_names_unsorted(const struct key_names *names);
/* Merges the new names into the sorted ones, and drops duplicates. */
void key_names_sort(struct key_names *names);
/* Does nothing if there is no such name among the sorted ones. */
void key_names_remove(struct key_names *names, struct bytes name);
/* The number of names, and each name in byte order. Valid until the next key_names_sort. */
size_t key_names_count(const struct key_names *names);
struct bytes key_names_at(const struct key_names *names, size_t index);
/* The first name that begins with `prefix` or, if there is none, sorts after it. */
size_t key_names_find(const struct key_names *names, struct bytes prefix);
/* The first name from `first` on that doesn't begin with `prefix`. */
size_t key_names_end(const struct key_names *names, size_t first, struct bytes prefix);

#endif
