/* ACL categories of commands. They follow from the flags and the group in a command's row. */
#ifndef SERVER_REQUEST_CATEGORY_H
#define SERVER_REQUEST_CATEGORY_H

#include "server/request/command.h"

enum { CATEGORY_COUNT = 22 };

/* The name without its @. Indexes are in the order of Redis's list, below CATEGORY_COUNT. */
const char *category_name(unsigned index);
/* The index of a name without @, in upper or lower case; -1: unknown. */
int category_find(struct bytes name);
/* The categories as a set of bits, 1 << index. */
uint32_t category_of(const struct command *command);
/* Whether such a set has @keyspace, @read or @write. */
bool category_uses_data(uint32_t categories);

#endif
