/* MODULE, for clients that ask which modules there are. None can be loaded. */
#include "server/request/call.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/sys/log.h"

#define ADMIN (CMD_ADMIN | CMD_NOSCRIPT)
#define LOAD (ADMIN | CMD_NO_ASYNC_LOADING)
#define ROW(...) ROW_OF("server", __VA_ARGS__)

static void module_list(struct call *call)
{
    reply_array(call->reply, 0);
}

static void module_load(struct call *call)
{
    log_write(LOG_WARNING, "Cannot load module %.*s: slotd does not support modules",
        BYTES_SHOWN(call->argv[2], 200));
    reply_error(call->reply, "Error loading the extension. Please check the server logs.");
}

static void module_unload(struct call *call)
{
    reply_error(call->reply, "Error unloading module: no such module with that name");
}

static const struct command_arg load_args[] = { ARG("path", ARG_STRING),
    { .name = "arg", .type = ARG_STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE }, {} };
static const struct command_arg loadex_config_args[] = { ARG("name", ARG_STRING),
    ARG("value", ARG_STRING), {} };
static const struct command_arg loadex_arg_args[] = { ARG("arg", ARG_STRING), {} };
static const struct command_arg loadex_args[] = { ARG("path", ARG_STRING),
    { "configs", ARG_BLOCK, ARG_OPTIONAL | ARG_MULTIPLE | ARG_MULTIPLE_TOKEN, "CONFIG", 0, NULL,
        loadex_config_args },
    { "args", ARG_BLOCK, ARG_OPTIONAL | ARG_MULTIPLE, "ARGS", 0, NULL, loadex_arg_args }, {} };
static const struct command_arg unload_args[] = { ARG("name", ARG_STRING), {} };

static const struct command module_subcommands[] = {
    HELP_ROW("server", "5.0.0"),
    ROW("list", module_list, 2, ADMIN, "4.0.0", "O(1)", "Lists the modules: there are none",
        .tips = TIPS("nondeterministic_output_order")),
    ROW("load", module_load, -3, LOAD, "4.0.0", "O(1)", "Always fails: modules are not supported",
        .args = load_args),
    ROW("loadex", module_load, -3, LOAD, "7.0.0", "O(1)", "Always fails: modules are not supported",
        .args = loadex_args),
    ROW("unload", module_unload, 3, LOAD, "4.0.0", "O(1)",
        "Always fails: modules are not supported", .args = unload_args),
    {},
};

const struct command module_commands[] = {
    ROW("module", NULL, -2, 0, "4.0.0", "Depends on the subcommand",
        "Exists only to support `MODULE LIST`", .subcommands = module_subcommands),
    {},
};
