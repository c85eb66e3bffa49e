/* All commands by name: a hash table with open addressing, keyed by the name in lower case. It is
 * filled when the process starts and not changed later, so reading needs no lock. */
#include "server/request/command.h"

#include "common/memory.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum { PLACES = 2048 }; /* a power of two, several times the number of commands */

static struct command_entry *command_entries;
static unsigned command_entry_count, command_entry_capacity;
static unsigned command_places[PLACES]; /* index into entries + 1; 0: free */

/* Renamed commands (rename-command): the IDs of those that have a new name. Few, so a list will
 * do. */
static unsigned *renamed; /* owned */
static size_t renamed_count;
static bool any_renamed; /* or disabled */

static uint32_t command_place(const char *name, size_t len)
{
    uint32_t hash = 2166136261u;
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ ((uint8_t)name[i] | 0x20)) * 16777619u;
    return (hash ^ hash >> 15) & (PLACES - 1);
}

static unsigned command_add(const struct command *command, const struct command *parent)
{
    if (command_entry_count == command_entry_capacity) {
        command_entry_capacity = command_entry_capacity ? command_entry_capacity * 2 : 512;
        command_entries =
            memory_resize(command_entries, command_entry_capacity * sizeof(*command_entries));
    }
    struct command_entry *entry = &command_entries[command_entry_count];
    *entry =
        (struct command_entry){ .command = command, .parent = parent, .id = command_entry_count };
    entry->may_suspend = command->runs_script || command->changes_scripts ||
                         command->flags & (CMD_ALL_SLOTS | CMD_EXEC);
    entry->name_len = (unsigned)snprintf(entry->name, sizeof(entry->name), "%s%s%s",
        parent ? parent->name : "", parent ? "|" : "", command->name);
    command_entry_count++;
    uint32_t place = command_place(entry->name, strlen(entry->name));
    while (command_places[place])
        place = (place + 1) & (PLACES - 1);
    command_places[place] = command_entry_count;
    return entry->id;
}

void command_table_init(const struct command *const *families)
{
    for (; *families; families++) {
        for (const struct command *command = *families; command->name; command++) {
            command_add(command, NULL);
            for (const struct command *sub = command->subcommands; sub && sub->name; sub++)
                command_add(sub, command);
        }
    }
    for (unsigned i = 0; i < command_entry_count; i++)
        command_entries[i].called = command_entries[i].name; /* the entries do not move any more */
}

unsigned command_count(void)
{
    return command_entry_count;
}

const struct command_entry *command_by_id(unsigned id)
{
    return &command_entries[id];
}

static bool command_has_name(const struct command_entry *entry, const char *name, size_t len)
{
    if (entry->name_len != len)
        return false;
    for (size_t i = 0; i < len; i++) {
        char c = name[i];
        if ((c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c) != entry->name[i])
            return false;
    }
    return true;
}

static const struct command_entry *command_find_original(const char *name, size_t len)
{
    for (uint32_t place = command_place(name, len); command_places[place];
        place = (place + 1) & (PLACES - 1)) {
        const struct command_entry *entry = &command_entries[command_places[place] - 1];
        if (command_has_name(entry, name, len))
            return entry;
    }
    return NULL;
}

static bool command_is_valid_name(struct bytes name)
{
    return name.len < sizeof(command_entries->name) && !memchr(name.data, '|', name.len);
}

/* By the name that clients use now. */
static const struct command_entry *command_find(struct bytes name)
{
    for (size_t i = 0; i < renamed_count; i++)
        if (command_entries[renamed[i]].called &&
            bytes_is(name, command_entries[renamed[i]].called))
            return &command_entries[renamed[i]];
    const struct command_entry *entry =
        command_is_valid_name(name) ? command_find_original(name.data, name.len) : NULL;
    return entry && entry->called == entry->name ? entry : NULL;
}

static const struct command_entry *command_find_subcommand(const struct command_entry *entry,
    const struct bytes *argv, int argc, const struct command_entry **container)
{
    *container = NULL;
    if (!entry || !entry->command->subcommands || argc < 2)
        return entry;
    *container = entry;
    char full[sizeof(entry->name)];
    size_t len = strlen(entry->name);
    if (len + 1 + argv[1].len >= sizeof(full))
        return NULL;
    memcpy(full, entry->name, len);
    full[len] = '|';
    memcpy(full + len + 1, argv[1].data, argv[1].len);
    return command_find_original(full, len + 1 + argv[1].len);
}

const struct command_entry *command_lookup(
    const struct bytes *argv, int argc, const struct command_entry **container)
{
    *container = NULL;
    if (__builtin_expect(any_renamed, 0))
        return command_find_subcommand(command_find(argv[0]), argv, argc, container);
    if (!command_is_valid_name(argv[0]))
        return NULL;
    const struct command_entry *entry = command_find_original(argv[0].data, argv[0].len);
    return command_find_subcommand(entry, argv, argc, container);
}

const struct command_entry *command_lookup_original(
    const struct bytes *argv, int argc, const struct command_entry **container)
{
    const struct command_entry *entry = command_lookup(argv, argc, container);
    if (__builtin_expect(entry != NULL || *container || !command_is_valid_name(argv[0]), 1))
        return entry;
    return command_find_subcommand(
        command_find_original(argv[0].data, argv[0].len), argv, argc, container);
}

bool command_rename(const struct bytes *words, size_t count, struct error *error)
{
    if (count != 3)
        return error_set(error, "wrong number of arguments");
    const struct command_entry *found = command_find(words[1]);
    if (!found)
        return error_set(error, "No such command in rename-command");
    struct bytes name = words[2];
    if (memchr(name.data, '\0', name.len))
        return error_set(error, "the name of a command can't contain a NUL byte");
    if ((bytes_is(name, "ping") || bytes_is(name, "replconf")) &&
        command_find_original(name.data, name.len) != found)
        return error_set(error, "the names PING and REPLCONF are reserved for replication, so no "
                                "other command can be renamed to them");
    struct command_entry *entry = &command_entries[found->id];
    const char *before = entry->called;
    entry->called = NULL;
    if (name.len > 0 && command_find(name)) {
        entry->called = before;
        return error_set(error, "Target command name already exists");
    }
    size_t at = 0;
    while (at < renamed_count && renamed[at] != found->id)
        at++;
    if (at < renamed_count) {
        free((char *)before);
        renamed[at] = renamed[--renamed_count];
    }
    any_renamed = true;
    if (name.len == 0)
        return true;
    char *called = memory_alloc(name.len + 1);
    memcpy(called, name.data, name.len);
    called[name.len] = '\0';
    entry->called = called;
    renamed = memory_resize(renamed, (renamed_count + 1) * sizeof(*renamed));
    renamed[renamed_count++] = entry->id;
    return true;
}

const struct command_entry *command_by_name(struct bytes name)
{
    const struct command_entry *container, *entry;
    struct bytes words[2] = { name, { NULL, 0 } };
    int count = 1;
    const char *bar = memchr(name.data, '|', name.len);
    if (bar) {
        words[0].len = (size_t)(bar - name.data);
        words[1] = (struct bytes){ bar + 1, name.len - words[0].len - 1 };
        count = 2;
    }
    entry = command_lookup(words, count, &container);
    return bar && entry && !entry->parent ? NULL : entry;
}

const struct command_entry *command_by_original_name(struct bytes name)
{
    return command_find_original(name.data, name.len);
}
