/* Where the keys of a request are: the key specifications that many families share, and how they
 * are read. */
#include "server/request/command_keys.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdlib.h>

const struct key_spec keys_first_ro[] = { ONE_KEY(KEY_RO | KEY_ACCESS), {} };
const struct key_spec keys_first_rw_update[] = { ONE_KEY(KEY_RW | KEY_UPDATE), {} };
const struct key_spec keys_first_ow[] = { ONE_KEY(KEY_OW | KEY_UPDATE), {} };
const struct key_spec keys_first_rm[] = { ONE_KEY(KEY_RM | KEY_DELETE), {} };
const struct key_spec keys_all_ro[] = { ALL_KEYS(KEY_RO | KEY_ACCESS), {} };
const struct key_spec keys_all_rm[] = { ALL_KEYS(KEY_RM | KEY_DELETE), {} };
const struct key_spec keys_pairs_ow[] = {
    { KEY_BEGIN_INDEX, KEY_OW | KEY_UPDATE, 1, NULL, KEY_FIND_RANGE, -1, 2, 0, 0, 0, NULL }, {}
};

/* ---- Keys after an option ---- */

static int command_keys_option_args(const struct command *command, struct bytes word)
{
    for (const struct option_args *option = command->options; option && option->option; option++)
        if (bytes_is(word, option->option))
            return option->count;
    return 0;
}

static const struct key_spec *command_keys_spec_of_word(
    const struct command *command, struct bytes word)
{
    const struct key_spec *spec = command->keys;
    while (spec->begin && !(spec->keyword && bytes_is(word, spec->keyword)))
        spec++;
    return spec->begin ? spec : NULL;
}

/* The option that names keys, as the command itself reads its arguments: from left to right, and
 * the arguments of an option are not options themselves. If one key follows the option, the last
 * such option counts (STORE a STOREDIST b); otherwise the keys extend to the end. NULL: there is
 * none. */
static const struct key_spec *command_keys_find_option(
    const struct command *command, const struct bytes *argv, int argc, int *begin)
{
    const struct key_spec *found = NULL;
    for (int i = command->first_option; i > 0 && i + 1 < argc; i++) {
        int args = command_keys_option_args(command, argv[i]);
        const struct key_spec *spec = args > 0 ? NULL : command_keys_spec_of_word(command, argv[i]);
        i += args;
        if (!spec)
            continue;
        found = spec;
        *begin = ++i;
        if (spec->last != 0)
            break;
    }
    return found;
}

/* ---- All specifications ---- */

/* Last position of the keys that begin at *first; -1: there are none, or the request makes no
 * sense. */
static int64_t command_keys_last(
    const struct key_spec *spec, const struct bytes *argv, int argc, int begin, int64_t *first)
{
    *first = begin;
    if (spec->find == KEY_FIND_UNKNOWN)
        return begin;
    if (spec->find == KEY_FIND_RANGE) {
        if (spec->last >= 0)
            return (int64_t)begin + spec->last;
        int64_t last = (int64_t)argc + spec->last;
        return spec->limit > 1 ? begin + (argc - begin) / spec->limit + spec->last : last;
    }
    int64_t count, at = (int64_t)begin + spec->count_at;
    if (spec->find != KEY_FIND_KEYNUM || at >= argc || !number_parse(argv[at], &count) ||
        count < 0 || count > argc)
        return -1;
    *first = (int64_t)begin + spec->first;
    return *first + (count - 1) * (spec->step > 0 ? spec->step : 1);
}

/* XREAD STREAMS a b 0: the numbers of keys and IDs differ. The specification finds keys in it, but
 * the client is not redirected for them: any node can return the error. */
static bool command_keys_is_uneven(const struct key_spec *spec, int argc, int begin)
{
    return spec->limit > 1 && (argc - begin) % spec->limit != 0;
}

/* What to look for. */
struct key_search {
    const struct command *command;
    const struct key_spec *only; /* NULL: all specifications */
    bool routed;                 /* also KEY_NOT_KEY */
};

/* Most commands have one specification, with a fixed beginning: MGET, MSET, EVAL. */
static bool command_keys_are_simple(const struct key_spec *spec, int argc)
{
    return spec && spec->begin == KEY_BEGIN_INDEX && !spec[1].begin && spec->index < argc &&
           !(spec->flags & KEY_NOT_KEY) && spec->limit <= 1;
}

/* Adds the keys from `begin` on to the `count` positions that were found before. Returns the new
 * count; -1: the request makes no sense. */
static inline int command_keys_add(const struct key_spec *spec, const struct bytes *argv, int argc,
    int begin, int *positions, int count, int max)
{
    int64_t first, last = command_keys_last(spec, argv, argc, begin, &first);
    if (last < 0 || last >= argc)
        return -1;
    for (int64_t i = first; i <= last; i += spec->step > 0 ? spec->step : 1, count++)
        if (count < max)
            positions[count] = (int)i;
    return count;
}

static int command_keys_list_all(
    const struct key_search *search, const struct bytes *argv, int argc, int *positions, int max)
{
    const struct key_spec *specs = search->command->keys;
    if (command_keys_are_simple(specs, argc))
        return command_keys_add(specs, argv, argc, specs->index, positions, 0, max);
    int count = 0, option_begin = 0;
    const struct key_spec *option =
        command_keys_find_option(search->command, argv, argc, &option_begin);
    for (const struct key_spec *spec = specs; spec && spec->begin; spec++) {
        if (spec->flags & KEY_NOT_KEY && (!search->routed || spec->flags & KEY_CURSOR))
            continue;
        int begin = spec->begin == KEY_BEGIN_INDEX && spec->index < argc ? spec->index : 0;
        if (spec == option)
            begin = option_begin;
        if (!begin || (search->routed && command_keys_is_uneven(spec, argc, begin)))
            continue;
        /* MIGRATE has its keys in one of two places: an empty argument in the first means that they
         * are in the second. */
        bool is_first_place = spec[1].flags & KEY_INCOMPLETE;
        if (is_first_place && argv[begin].len == 0 && option)
            continue;
        bool is_wanted = !search->only || search->only == spec;
        int sum = command_keys_add(spec, argv, argc, begin, positions, count, is_wanted ? max : 0);
        if (sum < 0)
            return -1;
        count = is_wanted ? sum : count;
        if (is_first_place)
            break;
    }
    return count;
}

/* SORT is the only one: BY and GET take patterns, in which an element stands for the `*`. */
bool command_keys_has_patterns(const struct command *command, const struct bytes *argv, int argc)
{
    const struct key_spec *spec = command->keys;
    while (spec && spec->begin && (spec->begin != KEY_BEGIN_UNKNOWN || spec->keyword))
        spec++;
    if (!spec || !spec->begin)
        return false;
    for (int i = 2; i + 1 < argc; i++)
        if ((bytes_is(argv[i], "BY") || bytes_is(argv[i], "GET")) && argv[i + 1].len > 0 &&
            memchr(argv[i + 1].data, '*', argv[i + 1].len))
            return true;
    return false;
}

int command_keys_list(
    const struct command *command, const struct bytes *argv, int argc, int *positions, int max)
{
    const struct key_search search = { .command = command };
    return command_keys_list_all(&search, argv, argc, positions, max);
}

int command_keys_list_slotted(
    const struct command *command, const struct bytes *argv, int argc, int *positions, int max)
{
    const struct key_search search = { .command = command, .routed = true };
    return command_keys_list_all(&search, argv, argc, positions, max);
}

static void command_keys_fill(struct command_keys *keys, const struct command *command,
    bool slotted, const struct bytes *argv, int argc)
{
    const struct key_search search = { .command = command, .routed = slotted };
    keys->positions = keys->few;
    if (command_has_one_key(command) && command->keys->index < argc) {
        keys->few[0] = command->keys->index;
        keys->count = 1;
        return;
    }
    keys->count = command_keys_list_all(&search, argv, argc, keys->few, COMMAND_KEYS_FEW);
    if (keys->count <= COMMAND_KEYS_FEW)
        return;
    keys->positions = memory_alloc((size_t)keys->count * sizeof(*keys->positions));
    command_keys_list_all(&search, argv, argc, keys->positions, keys->count);
}

void command_keys_find(
    struct command_keys *keys, const struct command *command, const struct bytes *argv, int argc)
{
    command_keys_fill(keys, command, false, argv, argc);
}

void command_keys_find_slotted(
    struct command_keys *keys, const struct command *command, const struct bytes *argv, int argc)
{
    command_keys_fill(keys, command, true, argv, argc);
}

void command_keys_free(struct command_keys *keys)
{
    if (keys->positions != keys->few)
        free(keys->positions);
}

/* ---- What is done with a key ---- */

unsigned command_keys_spec_access(const struct key_spec *spec, const struct command_entry *entry,
    const struct bytes *argv, int argc)
{
    if (!(spec->flags & KEY_VARIABLE_FLAGS))
        return spec->flags;
    if (entry->command->key_flags)
        return entry->command->key_flags(argv, argc);
    return spec->flags & ~(unsigned)KEY_VARIABLE_FLAGS;
}

unsigned *command_keys_access(const struct command_entry *entry, const struct bytes *argv, int argc)
{
    unsigned *flags = memory_alloc_zeroed((size_t)argc, sizeof(*flags));
    int *positions = memory_alloc((size_t)argc * sizeof(*positions));
    for (const struct key_spec *spec = entry->command->keys; spec->begin; spec++) {
        const struct key_search search = { .command = entry->command, .only = spec };
        int count = command_keys_list_all(&search, argv, argc, positions, argc);
        for (int i = 0; i < count && i < argc; i++)
            if (!flags[positions[i]])
                flags[positions[i]] = command_keys_spec_access(spec, entry, argv, argc);
    }
    free(positions);
    return flags;
}
