/* Where the keys of a request are, and what is done with them, from the key specifications of its
 * command. */
#ifndef SERVER_REQUEST_COMMAND_KEYS_H
#define SERVER_REQUEST_COMMAND_KEYS_H

#include "server/request/command.h"

enum { COMMAND_KEYS_FEW = 64 };

/* The positions of a request's keys in argv: in the struct if there are few, otherwise on the
 * heap. */
struct command_keys {
    int *positions;
    int count; /* -1: the arguments make no sense */
    int few[COMMAND_KEYS_FEW];
};

/* Finds them. End with command_keys_free, whatever the count is. */
void command_keys_find(
    struct command_keys *keys, const struct command *command, const struct bytes *argv, int argc);
/* The same, including arguments that are not keys but belong to a slot (KEY_NOT_KEY: sharded
 * channels). */
void command_keys_find_slotted(
    struct command_keys *keys, const struct command *command, const struct bytes *argv, int argc);
void command_keys_free(struct command_keys *keys);

/* The same two without a struct: fill in at most `max` positions, return how many there are, or
 * -1. */
int command_keys_list(
    const struct command *command, const struct bytes *argv, int argc, int *positions, int max);
int command_keys_list_slotted(
    const struct command *command, const struct bytes *argv, int argc, int *positions, int max);

/* Whether a request of this command has exactly one key, at a fixed position: the fast path through
 * dispatch. */
static inline bool command_has_one_key(const struct command *command)
{
    const struct key_spec *spec = command->keys;
    return spec && spec->begin == KEY_BEGIN_INDEX && spec->find == KEY_FIND_RANGE &&
           spec->last == 0 && !spec[1].begin && !(spec->flags & KEY_NOT_KEY);
}

/* Whether the request also reads keys whose names come from the data. Their slots are unknown until
 * it runs, so it needs all slots locked. */
bool command_keys_has_patterns(const struct command *command, const struct bytes *argv, int argc);

/* What the request does with a key that this specification of its command finds (enum
 * key_spec_flag). KEY_VARIABLE_FLAGS is resolved by the arguments. */
unsigned command_keys_spec_access(const struct key_spec *spec, const struct command_entry *entry,
    const struct bytes *argv, int argc);
/* For each argument those flags, of the first specification that finds a key there; 0: no key. The
 * caller frees. */
unsigned *command_keys_access(
    const struct command_entry *entry, const struct bytes *argv, int argc);

#endif
