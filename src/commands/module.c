/* The MODULE command. Eir loads no modules, but client libraries detect the built-in ones by
 * MODULE LIST. */
#include "commands/rows.h"
#include "engine/call.h"

static void module_list(struct call *call)
{
    reply_modules(call);
}

static void module_refuse(struct call *call)
{
    reply_error(call, "ERR MODULE command not allowed. This server does not support modules");
}

static void module_help(struct call *call)
{
    static const char *const lines[] = {
        "LIST",
        "    Return a list of loaded modules. These are built in; no other can be loaded.",
        NULL,
    };
    reply_help(call, lines);
}

#define LOAD_FLAGS (CMD_ADMIN | CMD_NO_SCRIPT | CMD_NO_ASYNC_LOADING)

/* clang-format off */
static const struct command subcommands[] = {
    { .name = "help", .run = module_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_SERVER, .since = "5.0.0", .complexity = "O(1)",
      .summary = "Returns helpful text about the different subcommands." },
    { .name = "list", .run = module_list, .arity = 2, .flags = CMD_ADMIN | CMD_NO_SCRIPT,
      .group = GROUP_SERVER, .since = "4.0.0",
      .complexity = "O(N) where N is the number of loaded modules.",
      .summary = "Returns all loaded modules.", .tips = "nondeterministic_output_order" },
    { .name = "load", .run = module_refuse, .arity = -3, .flags = LOAD_FLAGS,
      .group = GROUP_SERVER, .args = "path [arg...]", .since = "4.0.0", .complexity = "O(1)",
      .summary = "Loads a module." },
    { .name = "loadex", .run = module_refuse, .arity = -3, .flags = LOAD_FLAGS,
      .group = GROUP_SERVER, .args = "path [CONFIG=configs{name value}+...] [ARGS=args...]",
      .since = "7.0.0", .complexity = "O(1)",
      .summary = "Loads a module using extended parameters." },
    { .name = "unload", .run = module_refuse, .arity = 3, .flags = LOAD_FLAGS,
      .group = GROUP_SERVER, .args = "name", .since = "4.0.0", .complexity = "O(1)",
      .summary = "Unloads a module." },
    { 0 },
};

const struct command module_commands[] = {
    { .name = "module", .arity = -2, .group = GROUP_SERVER, .since = "4.0.0",
      .complexity = "Depends on subcommand.", .summary = "A container for module commands.",
      .subcommands = subcommands },
    { 0 },
};
/* clang-format on */
