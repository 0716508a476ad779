/* `rename-command` lines, applied to the command table at startup.
 *
 * Operators use them to disable commands such as EVAL, MIGRATE or ACL. If the command is one of
 * Valkey's or Redis's that this server lacks, the line's purpose is met and the server starts. Any
 * other unknown name prevents the start: an operator who wrote FLUSHAL believes that FLUSHALL is
 * disabled. */
#include "node/clients/renames.h"

#include "base/log.h"
#include "engine/acl/redis_names.h"
#include "node/core/state.h"
#include <stdio.h>

/* Commands of Valkey, and of Redis before it, that this server does not have. */
static const char *const missing[] = { "sentinel", "stralgo" };

/* Whether `name` is a command of Valkey or Redis that this server lacks. That includes any name
 * with a dot: only module commands have such names, and Eir has no modules. It also includes a name
 * that an earlier `rename-command` line gave to a missing command. */
static bool is_missing(const struct config_renames *renames, size_t count, struct bytes name)
{
    if (bytes_index_of(name, '.') > 0 || acl_name_is_of_redis(name)) return true;
    for (size_t i = 0; i < COUNT_OF(missing); i++)
        if (bytes_is_word(name, missing[i])) return true;
    for (size_t i = 0; i < count; i++)
        if (bytes_equal_nocase(name, bytes_text(renames->items[i].to))) return true;
    return false;
}

static void report(const struct config_rename *rename, enum err err, char *why)
{
    struct config_error error;
    struct buffer text = { 0 };
    config_error_init(&error);
    config_error_rename(&error, rename,
                        err == ERR_NOT_FOUND ? "No such command in rename-command"
                                             : "Target command name already exists");
    config_error_print(&error, &text);
    snprintf(why, 256, "%.*s", (int)text.size, text.data);
    buffer_fini(&text);
    config_error_fini(&error);
}

static bool renames_apply(struct node *node, char *why)
{
    const struct config_renames *renames = &node->config->renames;
    for (size_t i = 0; i < renames->count; i++) {
        const struct config_rename *rename = &renames->items[i];
        struct bytes from = bytes_text(rename->from);
        enum err err = engine_rename(node->engine, from, bytes_text(rename->to));
        if (!err) continue;
        if (err != ERR_NOT_FOUND || !is_missing(renames, i, from)) {
            report(rename, err, why);
            return false;
        }
        log_notice("Ignoring rename-command %s: this server has no such command", rename->from);
    }
    return true;
}

static enum err renames_open(struct node *node, char *why)
{
    return renames_apply(node, why) ? ERR_NONE : ERR_INVALID;
}

const struct service renames_service = {
    .name = "renames",
    .open = renames_open,
};
