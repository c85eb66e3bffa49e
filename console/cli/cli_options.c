/* The global options, one row each. */
#include "console/cli/cli_options.h"
#include "common/number.h"
#include "console/cli/cli_password.h"
#include "console/client/shell_words.h"
#include "console/client/uri.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { DEFAULT_PORT = 6379 };

static bool cli_options_copy(
    char *out, size_t size, const char *value, const char *what, struct error *error)
{
    if (strlen(value) >= size)
        return error_set(error, "the %s is longer than %zu bytes", what, size - 1);
    memcpy(out, value, strlen(value) + 1);
    return true;
}

static bool cli_options_is_on(const char *value, bool given)
{
    return given || strcmp(value, "no") != 0;
}

static bool cli_options_host(struct cli_options *options, const char *value, struct error *error)
{
    return seeds_parse(bytes_of(value), &options->seeds, error);
}

static bool cli_options_port(struct cli_options *options, const char *value, struct error *error)
{
    uint64_t port;
    if (!number_parse_unsigned(bytes_of(value), &port) || port == 0 || port > 65535)
        return error_set(
            error, "-p must be a port from 1 to 65535; the option for a password is -a");
    options->given.port |= port != options->port;
    options->port = (uint16_t)port;
    return true;
}

static bool cli_options_password(
    struct cli_options *options, const char *value, struct error *error)
{
    options->password_file[0] = options->password_command[0] = '\0';
    return cli_options_copy(
        options->client.password, sizeof options->client.password, value, "password", error);
}

static bool cli_options_password_file(
    struct cli_options *options, const char *value, struct error *error)
{
    options->password_command[0] = '\0';
    return cli_options_copy(
        options->password_file, sizeof options->password_file, value, "file path", error);
}

static bool cli_options_password_command(
    struct cli_options *options, const char *value, struct error *error)
{
    options->password_file[0] = '\0';
    return cli_options_copy(options->password_command, sizeof options->password_command, value,
        "password command", error);
}

static bool cli_options_user(struct cli_options *options, const char *value, struct error *error)
{
    return cli_options_copy(
        options->client.user, sizeof options->client.user, value, "user name", error);
}

static bool cli_options_uri(struct cli_options *options, const char *value, struct error *error)
{
    struct bytes nodes;
    if (strchr(value, '@') != NULL) /* it has a password */
        options->password_file[0] = options->password_command[0] = '\0';
    if (!uri_parse(value, &nodes, &options->client, error))
        return false;
    if (strncasecmp(value, "rediss:", 7) == 0) {
        cli_options_remember(options, "--tls", NULL);
        options->given.tls = true;
    }
    if (options->client.user[0] != '\0')
        cli_options_remember(options, "--user", options->client.user);
    return nodes.len == 0 || seeds_parse(nodes, &options->seeds, error);
}

static bool cli_options_map(struct cli_options *options, const char *value, struct error *error)
{
    return address_map_add(&options->client.map, bytes_of(value), error);
}

static bool cli_options_read_only(
    struct cli_options *options, const char *value, struct error *error)
{
    options->client.read_only = cli_options_is_on(value, options->given.read_only);
    return true;
}

static bool cli_options_move_method(
    struct cli_options *options, const char *value, struct error *error)
{
    static const char *const names[] = { [CLIENT_MOVE_ATOMIC] = "atomic",
        [CLIENT_MOVE_KEYS] = "keys" };
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(value, names[i]) == 0) {
            options->client.move_method = (enum client_move_method)i;
            return true;
        }
    }
    return error_set(error, "--move-method must be atomic or keys, not \"%.40s\"", value);
}

static bool cli_options_rate(struct cli_options *options, const char *value, struct error *error)
{
    int64_t *rate = &options->client.move_rate;
    return (number_parse(bytes_of(value), rate) && *rate >= 0) ||
           error_set(error, "--rate must be a number of keys per second, not \"%.40s\"", value);
}

static bool cli_options_tls(struct cli_options *options, const char *value, struct error *error)
{
    options->client.tls.on = cli_options_is_on(value, options->given.tls);
    return true;
}

static bool cli_options_cacert(struct cli_options *options, const char *value, struct error *error)
{
    struct tls_options *tls = &options->client.tls;
    tls->on = true;
    return cli_options_copy(tls->ca, sizeof tls->ca, value, "path of --cacert", error);
}

static bool cli_options_cert(struct cli_options *options, const char *value, struct error *error)
{
    struct tls_options *tls = &options->client.tls;
    tls->on = true;
    return cli_options_copy(tls->cert, sizeof tls->cert, value, "path of --cert", error);
}

static bool cli_options_key(struct cli_options *options, const char *value, struct error *error)
{
    struct tls_options *tls = &options->client.tls;
    tls->on = true;
    return cli_options_copy(tls->key, sizeof tls->key, value, "path of --key", error);
}

static bool cli_options_sni(struct cli_options *options, const char *value, struct error *error)
{
    struct tls_options *tls = &options->client.tls;
    tls->on = true;
    return cli_options_copy(tls->name, sizeof tls->name, value, "name of --sni", error);
}

static bool cli_options_insecure(
    struct cli_options *options, const char *value, struct error *error)
{
    struct tls_options *tls = &options->client.tls;
    tls->insecure = cli_options_is_on(value, options->given.insecure);
    tls->on |= strcmp(value, "no") != 0;
    return true;
}

static bool cli_options_timeout(struct cli_options *options, const char *value, struct error *error)
{
    double seconds;
    if (!number_parse_double(bytes_of(value), &seconds) || !(seconds >= 0.001) || seconds > 1e6) {
        return error_set(
            error, "--timeout must be from 0.001 to 1000000 seconds, not \"%.40s\"", value);
    }
    options->timeout_ms = (int64_t)ceil(seconds * 1000);
    return true;
}

static bool cli_options_json(struct cli_options *options, const char *value, struct error *error)
{
    return options->json = true;
}

static bool cli_options_yes(struct cli_options *options, const char *value, struct error *error)
{
    return options->yes = true;
}

static bool cli_options_dry_run(struct cli_options *options, const char *value, struct error *error)
{
    return options->dry_run = true;
}

static bool cli_options_no_color(
    struct cli_options *options, const char *value, struct error *error)
{
    return options->no_color = true;
}

static bool cli_options_theme(struct cli_options *options, const char *value, struct error *error)
{
    return cli_options_copy(options->theme, sizeof options->theme, value, "theme name", error);
}

static bool cli_options_no_mouse(
    struct cli_options *options, const char *value, struct error *error)
{
    options->no_mouse = cli_options_is_on(value, options->given.no_mouse);
    return true;
}

static bool cli_options_version(struct cli_options *options, const char *value, struct error *error)
{
    return options->version = true;
}

static bool cli_options_help(struct cli_options *options, const char *value, struct error *error)
{
    return options->help = true;
}

const struct cli_option cli_global_options[] = {
    { "-h", "HOST", "seed nodes, as HOST[:PORT],...; the first member to answer is used",
        .take = cli_options_host, .setting = "nodes" },
    { "-p", "PORT", "port for hosts that are given without one (default 6379)",
        .take = cli_options_port },
    { "-a", "PASSWORD", "password; the environment variable SLOTCTL_AUTH is safer",
        .take = cli_options_password },
    { "--password-file", "FILE", "read the password from a file that only you can read",
        .take = cli_options_password_file, .setting = "password-file", .connects = true },
    { "--password-command", "COMMAND", "run a command that prints the password",
        .take = cli_options_password_command, .setting = "password-command", .connects = true },
    { "--user", "NAME", "ACL user name", .take = cli_options_user, .setting = "user",
        .connects = true },
    { "-u", "URI", "connection URI: redis[s]://[user:password@]host[:port]", "--uri",
        .take = cli_options_uri },
    { "--tls", NULL, "connect with TLS; implied by the next five options", .take = cli_options_tls,
        .setting = "tls", .connects = true },
    { "--cacert", "FILE", "file or directory with trusted CA certificates (default: the system's)",
        .take = cli_options_cacert, .setting = "cacert", .connects = true },
    { "--cert", "FILE", "client certificate", .take = cli_options_cert, .setting = "cert",
        .connects = true },
    { "--key", "FILE", "private key of the client certificate, unless it is in the same file",
        .take = cli_options_key, .setting = "key", .connects = true },
    { "--sni", "NAME", "name for which the nodes' certificates must be valid",
        .take = cli_options_sni, .setting = "sni", .connects = true },
    { "--insecure", NULL,
        "accept any certificate; an attacker on the network can then read and change all traffic",
        .take = cli_options_insecure, .setting = "insecure", .connects = true },
    { "--map", "FROM=TO,...", "connect to TO when a node announces FROM; both are HOST[:PORT]",
        .take = cli_options_map, .setting = "map", .connects = true },
    { "--read-only", NULL, "never send a command that can change anything",
        .take = cli_options_read_only, .setting = "read-only" },
    { "--move-method", "METHOD",
        "how slots move: atomic (the default; wherever both nodes can, unless a loss of data is "
        "foreseeable) or keys (always with MIGRATE)",
        .take = cli_options_move_method, .setting = "move-method", .connects = true },
    { "--rate", "KEYS", "move slots at no more than this many keys per second (default: no limit)",
        .take = cli_options_rate, .setting = "rate", .connects = true },
    { "--timeout", "SECONDS",
        "time limit per reply (default 5); for wait, up and down, the total limit (default 60)",
        .take = cli_options_timeout, .setting = "timeout" },
    { "--json", NULL, "print one JSON document instead of text", .take = cli_options_json },
    { "--yes", NULL, "make changes without asking for confirmation", "-y",
        .take = cli_options_yes },
    { "--dry-run", NULL, "print the plan without changing anything", "-n",
        .take = cli_options_dry_run },
    { "--no-color", NULL, "print without colours", .take = cli_options_no_color },
    { "--theme", "NAME", "colour theme of the dashboard: dark, light, contrast, colorblind",
        .take = cli_options_theme, .setting = "theme" },
    { "--no-mouse", NULL, "don't capture the mouse in the dashboard", .take = cli_options_no_mouse,
        .setting = "no-mouse" },
    { "--version", NULL, "print the version", .take = cli_options_version },
    { "--help", NULL, "print this help, or the help for a command", .take = cli_options_help },
    {},
};

bool cli_options_init(struct cli_options *options, struct error *error)
{
    *options = (struct cli_options){};
    const char *password = getenv("SLOTCTL_AUTH"), *no_color = getenv("NO_COLOR");
    const char *method = getenv("SLOTCTL_MOVE_METHOD");
    options->no_color = no_color != NULL && no_color[0] != '\0';
    if (method != NULL && method[0] != '\0' && !cli_options_move_method(options, method, error))
        return error_prefix(error, "SLOTCTL_MOVE_METHOD");
    return password == NULL || cli_options_password(options, password, error) ||
           error_prefix(error, "SLOTCTL_AUTH");
}

void cli_options_prefer_environment(struct cli_options *options)
{
    const char *nodes = getenv("SLOTCTL_NODES");
    if (nodes != NULL && nodes[0] != '\0')
        options->seeds = (struct seeds){};
    if (options->client.password[0] != '\0')
        options->password_file[0] = options->password_command[0] = '\0';
}

/* A seed whose port differs from -p may belong to another cluster. Only a list on the command line
 * may have such seeds, and only together with one to which -p applies. */
static bool cli_options_check_port(struct cli_options *options, struct error *error)
{
    const struct seeds *seeds = &options->seeds;
    const struct address *other = NULL;
    bool applies = false;
    char text[ADDRESS_TEXT_MAX];
    if (!options->given.port)
        return true;
    options->given.port = false;
    for (size_t i = 0; i < seeds->count; i++)
        if (seeds->nodes[i].port == 0 || seeds->nodes[i].port == options->port)
            applies = true;
        else
            other = &seeds->nodes[i];
    if (other == NULL || (applies && options->given.nodes))
        return true;
    address_format(text, other);
    return error_set(error, "-p %u conflicts with the node %s%s", options->port, text,
        options->given.nodes ? "; give only one port"
                             : " in the configuration file; name the host with -h");
}

/* Gets the password once. */
static bool cli_options_finish_password(struct cli_options *options, struct error *error)
{
    char *password = options->client.password;
    size_t size = sizeof options->client.password;
    bool done = true;
    if (options->password_file[0] != '\0')
        done = cli_password_read(options->password_file, password, size, error);
    else if (options->password_command[0] != '\0')
        done = cli_password_run(options->password_command, password, size, error);
    options->password_file[0] = options->password_command[0] = '\0';
    return done;
}

bool cli_options_finish(struct cli_options *options, struct error *error)
{
    if (!cli_options_check_port(options, error) || !cli_options_finish_password(options, error))
        return false;
    struct seeds *seeds = &options->seeds;
    /* With -p alone, the user means a node on this machine. */
    const char *nodes = options->port == 0 ? getenv("SLOTCTL_NODES") : NULL;
    bool has_nodes = nodes != NULL && nodes[0] != '\0';
    if (seeds->count == 0 && !seeds_parse(bytes_of(has_nodes ? nodes : "127.0.0.1"), seeds, error))
        return error_prefix(error, "SLOTCTL_NODES");
    for (size_t i = 0; i < seeds->count; i++)
        if (seeds->nodes[i].port == 0)
            seeds->nodes[i].port = options->port != 0 ? options->port : DEFAULT_PORT;
    options->seed = seeds->nodes[0];
    memcpy(options->client.tls.names, seeds->names, sizeof seeds->names);
    return true;
}

static bool cli_options_is_named(const char *name, const char *word, size_t len)
{
    return name != NULL && strncmp(name, word, len) == 0 && name[len] == '\0';
}

int cli_options_find(
    const struct cli_option *table, int argc, char **argv, int *at, const char **value)
{
    const char *word = argv[*at];
    const char *equals = strncmp(word, "--", 2) == 0 ? strchr(word, '=') : NULL;
    size_t len = equals != NULL ? (size_t)(equals - word) : strlen(word);
    for (int i = 0; table[i].name != NULL; i++) {
        const struct cli_option *option = &table[i];
        if ((!cli_options_is_named(option->name, word, len) &&
                !cli_options_is_named(option->other_name, word, len)) ||
            (equals != NULL && option->value == NULL))
            continue;
        ++*at;
        *value = "";
        if (equals != NULL)
            *value = equals + 1;
        else if (option->value != NULL)
            *value = *at < argc ? argv[(*at)++] : NULL;
        return i;
    }
    return CLI_OPTION_UNKNOWN;
}

struct cli_option_name cli_options_name(const char *word)
{
    struct cli_option_name name;
    int len = (int)strcspn(word, "= ");
    snprintf(name.text, sizeof name.text, "%.*s%s", len, word, word[len] != '\0' ? "=..." : "");
    return name;
}

static bool cli_options_has_word(const char *text, const char *word)
{
    for (const char *at = strstr(text, word); at != NULL; at = strstr(at + 1, word))
        if (at[strlen(word)] == ' ' || at[strlen(word)] == '\0')
            return true;
    return false;
}

void cli_options_remember(struct cli_options *options, const char *word, const char *value)
{
    static const char too_long[] = " YOUR-OPTIONS";
    char *again = options->client.again;
    size_t before = strlen(again);
    struct buffer text = {};
    buffer_append_char(&text, ' ');
    shell_words_quote(&text, bytes_of(word));
    if (value != NULL) {
        buffer_append_char(&text, ' ');
        shell_words_quote(&text, bytes_of(value));
    }
    buffer_terminate(&text);
    /* Given twice, an option must leave the bytes unchanged: see cli_same_connection. */
    if (!cli_options_has_word(again, text.data) && strcmp(again, too_long) != 0) {
        if (before + text.len < sizeof options->client.again)
            memcpy(again + before, text.data, text.len + 1);
        else /* a command that lacks some of them would connect differently */
            strcpy(again, too_long);
    }
    buffer_free(&text);
}

/* Notes what this option of the command line sets, including the switches that it implies. */
static void cli_options_note_given(
    struct cli_options *options, const struct cli_option *option, const char *value)
{
    struct cli_options alone = {};
    struct error error;
    option->take(&alone, value, &error);
    options->given.nodes |= alone.seeds.count > 0;
    options->given.map |= alone.client.map.count > 0;
    options->given.tls |= alone.client.tls.on;
    options->given.insecure |= alone.client.tls.insecure;
    options->given.read_only |= alone.client.read_only;
    options->given.no_mouse |= alone.no_mouse;
}

int cli_options_take(
    struct cli_options *options, int argc, char **argv, int *at, struct error *error)
{
    const char *value;
    int found = cli_options_find(cli_global_options, argc, argv, at, &value);
    if (found == CLI_OPTION_UNKNOWN)
        return found;
    const struct cli_option *option = &cli_global_options[found];
    bool taken = value != NULL ? option->take(options, value, error)
                               : error_set(error, "%s must be followed by %s; see slotctl --help",
                                     argv[*at - 1], option->value);
    if (taken)
        cli_options_note_given(options, option, value);
    if (taken && option->connects)
        cli_options_remember(options, option->name, option->value != NULL ? value : NULL);
    return taken ? found : CLI_OPTION_WRONG;
}
