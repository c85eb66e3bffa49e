/* Commands of the dashboard come first, then those of slotctl, which run as in a shell (program.h),
 * then Redis commands, which slotctl's `exec` sends to the node that has the key. A word in upper
 * case is always a Redis command.
 *
 * Information about slotctl's commands comes from slotctl itself (struct tui_commands), and about
 * Redis commands from the connected nodes. */
#include "console/tui/prompt_line.h"

#include "common/memory.h"
#include "common/words.h"
#include "console/client/secret_words.h"
#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/page.h"
#include "console/tui/program.h"
#include "console/tui/prompt_commands.h"
#include "console/tui/redis_commands.h"
#include "console/tui/tui.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum { HINT_MAX = 600 };

/* Who runs a line. */
enum prompt_owner { OWNER_NOBODY, OWNER_DASHBOARD, OWNER_SLOTCTL, OWNER_REDIS };

/* The typed line, parsed. */
struct prompt_line {
    struct tui *tui;
    struct words words;
    size_t whole; /* words followed by a space, which are therefore complete */
    struct prompt_candidates candidates;
    enum prompt_owner owner;
    const struct prompt_command *command; /* of the dashboard */
    /* Where a Redis command begins, possibly after `exec`; there may be no word yet. */
    size_t redis;
};

/* --- Who runs it --- */

static bool prompt_line_is_capital(struct bytes word)
{
    bool letters = false;
    for (size_t i = 0; i < word.len; i++) {
        if (islower((unsigned char)word.data[i]))
            return false;
        letters |= isupper((unsigned char)word.data[i]) != 0;
    }
    return letters;
}

/* Whether the dashboard's command accepts these arguments. If not, slotctl's command of the same
 * name gets them. */
static bool prompt_line_fits(const struct prompt_command *command, const struct words *words)
{
    int given = (int)words->count - 1;
    for (size_t i = 1; i < words->count; i++) {
        struct bytes word = words->items[i];
        if (bytes_start_with(word, BYTES("-")) &&
            memmem(command->usage, strlen(command->usage), word.data, word.len) == NULL)
            return false;
    }
    return given >= command->words_min && given <= command->words_max;
}

static const struct prompt_command *prompt_line_command(struct bytes name)
{
    for (const struct prompt_command *command = prompt_commands; command->name != NULL; command++)
        if (bytes_equal(name, bytes_of(command->name)))
            return command;
    return NULL;
}

static void prompt_line_find_owner(struct prompt_line *line)
{
    const struct tui *tui = line->tui;
    struct bytes first = line->words.count > 0 ? line->words.items[0] : BYTES("");
    char *name = memory_copy_as_text(first.data, first.len);
    bool capital = prompt_line_is_capital(first) && !bytes_start_with(first, BYTES("-"));
    bool known = !capital && tui->commands != NULL && tui->commands->usage(name) != NULL;
    free(name);
    line->command = capital ? NULL : prompt_line_command(first);
    if (line->command != NULL && (!known || prompt_line_fits(line->command, &line->words)))
        line->owner = OWNER_DASHBOARD;
    else if (known)
        line->owner = OWNER_SLOTCTL;
    else if (capital || redis_commands_has(tui->redis_commands, first))
        line->owner = OWNER_REDIS;
}

/* slotctl's functions take words as main does. */
static char **prompt_line_arguments(const struct words *words, size_t count)
{
    char **argv = memory_alloc_zeroed(count + 1, sizeof *argv);
    for (size_t i = 0; i < count; i++)
        argv[i] = i < words->count ? memory_copy_as_text(words->items[i].data, words->items[i].len)
                                   : memory_copy_text("");
    return argv;
}

static void prompt_line_free_arguments(char **argv)
{
    for (size_t i = 0; argv[i] != NULL; i++)
        free(argv[i]);
    free(argv);
}

static bool prompt_line_read(struct prompt_line *line, struct tui *tui, const char *text)
{
    size_t len = strlen(text);
    *line = (struct prompt_line){ .tui = tui };
    if (!words_split(bytes_of(text), &line->words))
        return false;
    line->whole = line->words.count - (len > 0 && text[len - 1] != ' ' && line->words.count > 0);
    const char *blank = strrchr(text, ' ');
    line->candidates.typed = bytes_of(blank != NULL ? blank + 1 : text);
    prompt_line_find_owner(line);
    line->redis = line->owner == OWNER_REDIS ? 0 : line->whole + 1;
    if (line->owner == OWNER_SLOTCTL) {
        char **argv = prompt_line_arguments(&line->words, line->whole);
        int at = tui->commands->redis_word((int)line->whole, argv);
        line->redis = at > 0 ? (size_t)at : line->redis;
        prompt_line_free_arguments(argv);
    }
    return true;
}

static void prompt_line_free(struct prompt_line *line)
{
    words_free(&line->words);
    prompt_candidates_free(&line->candidates);
}

/* --- What can be typed --- */

/* Adds Redis command names in the case that the user is typing: lower or upper. */
static void prompt_line_offer_name(struct prompt_line *line, const char *name)
{
    char word[COMMAND_NAME_MAX];
    bool capital = prompt_line_is_capital(line->candidates.typed);
    size_t len = strlen(name);
    for (size_t i = 0; i <= len; i++)
        word[i] = capital ? (char)toupper((unsigned char)name[i]) : name[i];
    prompt_candidates_add(&line->candidates, word);
}

static void prompt_line_offer_redis(struct prompt_line *line)
{
    const char *name;
    for (size_t i = 0; (name = redis_commands_name(line->tui->redis_commands, i)) != NULL; i++)
        prompt_line_offer_name(line, name);
}

/* slotctl's shell completions. If there are none, the word may be a node. */
static void prompt_line_offer_slotctl(struct prompt_line *line)
{
    struct buffer offered = {};
    char **argv = prompt_line_arguments(&line->words, line->whole + 1);
    line->tui->commands->complete((int)line->whole + 1, argv, &offered);
    prompt_line_free_arguments(argv);
    buffer_terminate(&offered);
    for (char *at = offered.data, *end; (end = strchr(at, '\n')) != NULL; at = end + 1) {
        *end = '\0';
        at[strcspn(at, "\t")] = '\0';
        if (strcmp(at, "@files") == 0)
            prompt_offer_files(&line->candidates);
        else if (at[0] != '@' && (at[0] != '-' || line->whole > 0))
            prompt_candidates_add(&line->candidates, at);
    }
    buffer_free(&offered);
    if (line->whole > 0 && (line->candidates.count == 0 || line->candidates.typed.len == 0))
        prompt_offer_nodes(line->tui, &line->candidates);
}

/* The name of the Redis command, with its subcommand if it has any: "config|get". NULL: it isn't
 * known or not complete yet. */
static const struct command_doc *prompt_line_doc(const struct prompt_line *line, size_t *behind)
{
    char name[COMMAND_NAME_MAX], sub[COMMAND_NAME_MAX], both[2 * COMMAND_NAME_MAX];
    struct redis_commands *commands = line->tui->redis_commands;
    const struct words *words = &line->words;
    *behind = line->redis + 1;
    if (words->count < *behind || !redis_commands_has(commands, words->items[line->redis]) ||
        !command_name_read(words->items[line->redis], name))
        return NULL;
    const struct command_doc *doc = redis_commands_doc(commands, name);
    if (doc == NULL || doc->subcommand_count == 0 || line->whole <= *behind ||
        !command_name_read(words->items[*behind], sub))
        return doc;
    snprintf(both, sizeof both, "%s|%s", name, sub);
    ++*behind;
    return strlen(both) < COMMAND_NAME_MAX ? redis_commands_doc(commands, both) : NULL;
}

static void prompt_line_offer(struct prompt_line *line)
{
    size_t behind;
    if (line->whole == 0) {
        for (const struct prompt_command *own = prompt_commands; own->name != NULL; own++)
            prompt_candidates_add(&line->candidates, own->name);
        if (line->tui->commands != NULL)
            prompt_line_offer_slotctl(line);
        if (line->candidates.count == 0 || line->candidates.typed.len > 0)
            prompt_line_offer_redis(line);
    } else if (line->whole == line->redis) {
        prompt_line_offer_redis(line);
    } else if (line->whole > line->redis) {
        const struct command_doc *doc = prompt_line_doc(line, &behind);
        for (int i = 0; doc != NULL && line->whole == behind && i < doc->subcommand_count; i++)
            prompt_line_offer_name(line, doc->subcommands[i]);
    } else if (line->command != NULL && line->whole == 1 && line->command->offer != NULL) {
        line->command->offer(line->tui, &line->candidates);
    } else if (line->owner == OWNER_SLOTCTL || line->tui->commands != NULL) {
        prompt_line_offer_slotctl(line);
    }
}

void prompt_line_complete(struct tui *tui, struct buffer *text)
{
    struct prompt_line line;
    if (prompt_line_read(&line, tui, text->data)) {
        prompt_line_offer(&line);
        prompt_candidates_complete(&line.candidates, text);
    }
    prompt_line_free(&line);
}

/* --- Hints --- */

/* The arguments that are still missing and, until one is typed, what the command does. */
static void prompt_line_hint_redis(const struct prompt_line *line, char *out)
{
    size_t behind, len = 0;
    const struct command_doc *doc = prompt_line_doc(line, &behind);
    int first = 0;
    if (doc == NULL)
        return;
    for (size_t i = behind; i < line->whole && first < doc->argument_count; i++)
        first += doc->arguments[first].single;
    for (int i = first; i < doc->argument_count && len < HINT_MAX; i++)
        len += (size_t)snprintf(out + len, HINT_MAX - len, "%s ", doc->arguments[i].text);
    for (int i = 0; i < doc->subcommand_count && len < HINT_MAX; i++)
        len += (size_t)snprintf(out + len, HINT_MAX - len, "%s ", doc->subcommands[i]);
    if (line->whole <= behind && len < HINT_MAX)
        snprintf(out + len, HINT_MAX - len, " %s", doc->summary);
}

static void prompt_line_hint_own(struct prompt_line *line, char *out)
{
    const struct prompt_command *command = line->command;
    if (line->whole > 0 && command->offer != NULL)
        command->offer(line->tui, &line->candidates);
    if (line->candidates.count > 0)
        prompt_candidates_list(&line->candidates, out, HINT_MAX);
    else
        snprintf(out, HINT_MAX, "%s%s%s", command->usage, command->usage[0] != '\0' ? "  " : "",
            line->whole == 0 ? command->summary : "");
}

const char *prompt_line_hint(struct tui *tui, const char *text)
{
    static char hint[HINT_MAX];
    struct prompt_line line;
    hint[0] = '\0';
    redis_commands_prepare(tui->redis_commands);
    if (text[0] == '\0')
        return "a slotctl or Redis command; Tab completes, help lists all";
    if (!prompt_line_read(&line, tui, text)) {
        snprintf(hint, sizeof hint, "unbalanced quotes");
    } else if (line.words.count > line.redis) {
        prompt_line_hint_redis(&line, hint);
    } else if (line.owner == OWNER_DASHBOARD) {
        prompt_line_hint_own(&line, hint);
    } else if (line.owner == OWNER_SLOTCTL) {
        char **argv = prompt_line_arguments(&line.words, 1);
        snprintf(hint, sizeof hint, "%s", tui->commands->usage(argv[0]));
        prompt_line_free_arguments(argv);
    }
    if (hint[0] == '\0') {
        prompt_line_offer(&line);
        prompt_candidates_list(&line.candidates, hint, sizeof hint);
    }
    prompt_line_free(&line);
    return hint;
}

/* --- Running it --- */

static void prompt_line_run_redis(struct tui *tui, const struct words *words)
{
    struct bytes *all = memory_alloc((words->count + 1) * sizeof *all);
    all[0] = BYTES("exec");
    memcpy(all + 1, words->items, words->count * sizeof *all);
    program_run(tui, all, words->count + 1);
    free(all);
}

/* A name may be shortened if only one command begins with it. Until a node has listed its commands,
 * which an ACL may forbid, any other name may be one of them, except an option, which `exec`
 * would take for its own. */
static void prompt_line_run_short(struct tui *tui, struct prompt_line *line)
{
    struct bytes name = line->words.items[0];
    bool lacks_names = tui->live != NULL && redis_commands_name(tui->redis_commands, 0) == NULL;
    line->whole = 0;
    line->candidates.typed = name;
    prompt_line_offer(line);
    if (line->candidates.count == 1) {
        struct buffer text = {};
        buffer_append_text(&text, line->candidates.words.data);
        for (size_t i = 1; i < line->words.count; i++) {
            buffer_append_char(&text, ' ');
            words_quote(&text, line->words.items[i]);
        }
        buffer_terminate(&text);
        prompt_line_run(tui, text.data);
        buffer_free(&text);
    } else if (line->candidates.count == 0 && lacks_names && tui->database == 0 &&
               !bytes_start_with(name, BYTES("-"))) {
        prompt_line_run_redis(tui, &line->words);
    } else {
        tui_show_message(tui, MODEL_BAD, "%s \"%.*s\"; ? lists all commands",
            line->candidates.count > 1 ? "several commands begin with" : "there is no command",
            BYTES_SHOWN(name, 80));
    }
}

/* Whether the line is a Redis command, or a batch, which may contain some. */
static bool prompt_line_runs_redis(const struct prompt_line *line)
{
    return line->owner == OWNER_REDIS || line->words.count > line->redis ||
           (line->owner == OWNER_SLOTCTL && bytes_is(line->words.items[0], "batch"));
}

/* Whether the line is a `fix` of everything, or one that names the finding about maxclients. */
static bool prompt_line_fixes_clients(const struct words *words)
{
    size_t named = 1;
    for (size_t i = 1; i < words->count; i++)
        named +=
            bytes_is(words->items[i], "clients-nearly-full") || bytes_is(words->items[i], "--yes");
    return bytes_is(words->items[0], "fix") && named == words->count;
}

static void prompt_line_run_slotctl(struct tui *tui, const struct words *words)
{
    if (!prompt_line_fixes_clients(words) || !action_show_full_node(tui))
        program_run(tui, words->items, words->count);
}

void prompt_line_run(struct tui *tui, const char *text)
{
    struct prompt_line line;
    if (!prompt_line_read(&line, tui, text)) {
        tui_show_message(tui, MODEL_BAD, "unbalanced quotes");
    } else if (words_have_zero(&line.words)) {
        tui_show_message(tui, MODEL_BAD,
            "nothing was done: a command can't contain NUL bytes; use the Keys view (4) for such "
            "keys");
    } else if (tui->database != 0 && prompt_line_runs_redis(&line)) {
        tui_show_message(tui, MODEL_BAD,
            "nothing was done: commands run in database 0, but database %u is selected (4, then D)",
            tui->database);
    } else if (line.words.count > 0) {
        const struct prompt_command *command = line.command;
        const struct words *words = &line.words;
        if (line.owner == OWNER_SLOTCTL)
            prompt_line_run_slotctl(tui, words);
        else if (line.owner == OWNER_REDIS)
            prompt_line_run_redis(tui, words);
        else if (line.owner == OWNER_NOBODY)
            prompt_line_run_short(tui, &line);
        else if (prompt_line_fits(command, words))
            command->run(tui, words->items + 1, words->count - 1);
        else
            tui_show_message(tui, MODEL_BAD, "usage: %s %s", command->name, command->usage);
        secret_words_hide(tui->message, words->items, words->count);
    }
    prompt_line_free(&line);
}

bool prompt_line_is_secret(const char *text)
{
    struct words words = {};
    struct bytes whole = bytes_of(text);
    bool is_split = words_split(whole, &words); /* otherwise a quote is not closed */
    bool secret = !is_split && secret_words_is_hidden(&whole, 0);
    for (size_t i = 0; is_split && i < words.count; i++)
        secret |= secret_words_is_hidden(words.items, i);
    words_free(&words);
    return secret;
}

void prompt_line_help(struct page *page)
{
    for (const struct prompt_command *command = prompt_commands; command->name != NULL; command++)
        page_add(page, ROLE_STRONG, command->name, "%s%s%s", command->usage,
            command->usage[0] != '\0' ? "  " : "", command->summary);
    page_add(page, ROLE_STRONG, "status, backup ...", "any slotctl command, as in a shell; :%s",
        "--help lists them");
    page_add(page, ROLE_STRONG, "get KEY, TTL KEY ...", "%s",
        "any Redis command, on the node that owns the key; use upper case if slotctl has a command "
        "of the same name");
    page_add(page, ROLE_STRONG, "call COMMAND ...", "%s", "a Redis command on all nodes");
}
