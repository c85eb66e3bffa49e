/* Remembers the letters of shards, so that all consoles of this user give a shard the same one,
 * also after many slots have moved, or whole shards have left. */
#ifndef CONSOLE_OPERATION_SHARD_LETTERS_H
#define CONSOLE_OPERATION_SHARD_LETTERS_H

struct model;

/* To be called before the model is polled. */
void shard_letters_recall(struct model *model);
/* Keeps the present shards. Writes the file only if they have changed. */
void shard_letters_remember(const struct model *model);

#endif
