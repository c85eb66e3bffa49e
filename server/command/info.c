/* INFO: a table of sections. The fields of a section come from the modules that have registered for
 * it (request/info.h), and from info_sections.c. */
#include "server/command/info.h"

#include "server/request/call.h"
#include "server/request/info.h"
#include "server/stats/info_fields.h"

/* The words of INFO that stand for several sections. */
enum { IN_DEFAULT = 1, IN_ALL = 2, IN_EVERYTHING = 4 };

static const struct section {
    const char *name, *title;
    unsigned groups;
    bool is_collected_first; /* or used_memory would include the text of the sections before it */
} info_sections[] = {
    { "server", "Server", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "tls", "TLS", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "clients", "Clients", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "memory", "Memory", IN_DEFAULT | IN_ALL | IN_EVERYTHING, .is_collected_first = true },
    { "persistence", "Persistence", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "threads", "Threads", IN_ALL | IN_EVERYTHING },
    { "stats", "Stats", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "replication", "Replication", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "cpu", "CPU", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "hotkeys", "Hotkeys", IN_ALL | IN_EVERYTHING },
    { "modules", "Modules", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "commandstats", "Commandstats", IN_ALL | IN_EVERYTHING },
    { "errorstats", "Errorstats", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "latencystats", "Latencystats", IN_ALL | IN_EVERYTHING },
    { "cluster", "Cluster", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "cluster_info", "Cluster Info", IN_ALL | IN_EVERYTHING },
    { "scriptingengines", "Scripting Engines", IN_ALL | IN_EVERYTHING },
    { "keyspace", "Keyspace", IN_DEFAULT | IN_ALL | IN_EVERYTHING },
    { "debug", "Debug", 0 },
};
enum { SECTIONS = sizeof(info_sections) / sizeof(info_sections[0]) };

void info_append_section(const char *section, struct buffer *out)
{
    info_append_registered(section, out);
    info_append_own(section, out);
}

static void info_append_titled_section(
    struct buffer *out, const struct section *section, struct bytes lines)
{
    buffer_printf(out, "%s# %s\r\n", out->len ? "\r\n" : "", section->title);
    info_append_ordered(out, section->name, lines);
}

/* Whether the client's word is the name of this section or of a group that contains it. */
static bool info_word_means_section(struct bytes word, const struct section *section)
{
    static const struct {
        const char *name;
        unsigned group;
    } groups[] = { { "default", IN_DEFAULT }, { "all", IN_ALL }, { "everything", IN_EVERYTHING } };
    for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++)
        if (bytes_is(word, groups[i].name))
            return section->groups & groups[i].group;
    return bytes_is(word, section->name);
}

static bool info_is_wanted(const struct call *call, const struct section *section)
{
    bool wanted = call->argc == 1 && section->groups & IN_DEFAULT;
    for (int i = 1; !wanted && i < call->argc; i++)
        wanted = info_word_means_section(call->argv[i], section);
    return wanted;
}

/* INFO [section ...] */
static void info_command(struct call *call)
{
    struct buffer text = {}, lines[SECTIONS] = {};
    for (size_t s = 0; s < SECTIONS; s++)
        if (info_sections[s].is_collected_first && info_is_wanted(call, &info_sections[s]))
            info_append_section(info_sections[s].name, &lines[s]);
    for (size_t s = 0; s < SECTIONS; s++) {
        if (!info_is_wanted(call, &info_sections[s]))
            continue;
        if (!info_sections[s].is_collected_first)
            info_append_section(info_sections[s].name, &lines[s]);
        info_append_titled_section(&text, &info_sections[s], buffer_bytes(&lines[s]));
        buffer_free(&lines[s]);
    }
    reply_verbatim(call->reply, "txt", text.len ? buffer_bytes(&text) : BYTES(""));
    buffer_free(&text);
}

static const char *const tips[] = { "nondeterministic_output", "request_policy:all_shards",
    "response_policy:special", NULL };
static const struct command_arg args[] = {
    { .name = "section", .type = ARG_STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE }, {}
};
static const struct command_history history[] = { { "7.0.0", "Takes several sections" }, {} };

const struct command info_commands[] = {
    { .name = "info",
        .run = info_command,
        .arity = -1,
        .flags = CMD_LOADING | CMD_STALE | CMD_AFTER_PARKED,
        .categories = "@dangerous",
        .group = "server",
        .since = "1.0.0",
        .summary = "Returns information and statistics about the server",
        .complexity = "O(1)",
        .tips = tips,
        .args = args,
        .history = history },
    {},
};
