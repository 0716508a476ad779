/* The table of the subcommands of `--cluster local`, with the preconditions of each. */
#include "tools/local/run.h"

#include "base/memory.h"
#include "os/environment.h"
#include "os/terminal.h"
#include "tools/local/internal.h"
#include <stdio.h>
#include <stdlib.h>

#define STATUS_INTERRUPTED 130

enum need { NEED_LOCK = 1, NEED_STATE = 2, NEED_NODES = 4 };
#define CHANGES (NEED_LOCK | NEED_STATE | NEED_NODES)

static bool print_help(struct local *local)
{
    struct buffer text = { 0 };
    local_options_append_help(&text);
    local_write_result(local, buffer_bytes(&text));
    buffer_fini(&text);
    return true;
}

static const struct {
    bool (*run)(struct local *local);
    unsigned needs;
} verbs[VERB_COUNT] = {
    [VERB_UP] = { local_up, 0 },
    [VERB_STATUS] = { local_status, NEED_STATE | NEED_NODES },
    [VERB_KILL] = { local_kill, CHANGES },
    [VERB_STOP] = { local_stop, CHANGES },
    [VERB_PAUSE] = { local_pause, CHANGES },
    [VERB_START] = { local_start, CHANGES },
    [VERB_RESTART] = { local_restart, CHANGES },
    [VERB_ISOLATE] = { local_isolate, CHANGES },
    [VERB_HEAL] = { local_heal, CHANGES },
    [VERB_WAIT] = { local_wait, 0 },
    [VERB_RESET] = { local_reset, CHANGES },
    [VERB_ANNOUNCE] = { local_announce, 0 },
    [VERB_ADD] = { local_add, CHANGES },
    [VERB_LOGS] = { local_logs, NEED_STATE | NEED_NODES },
    [VERB_DOWN] = { local_down, NEED_LOCK | NEED_STATE },
    [VERB_DEMO] = { local_demo, NEED_LOCK | NEED_STATE },
    [VERB_HELP] = { print_help, 0 },
};

/* `up` takes the password that a server would take from the environment, and its options override
 * it. The nodes get it as an option, since a later verb may run in another environment. */
static bool take_environment(struct local *local)
{
    struct word_list *options = &local->options.server_options;
    struct buffer password = { 0 }, error = { 0 }, given = { 0 };
    bool is_read = local->options.verb != VERB_UP || environment_password(&password, &error);
    if (!is_read) local_fail(local, "%.*s", (int)error.size, error.data);
    (void)server_options_find_password(options, &given);
    if (password.size > 0 && given.size == 0)
        words_adopt(options, word_format("requirepass=%.*s", (int)password.size, password.data));
    environment_clear();
    buffer_fini(&password);
    buffer_fini(&error);
    buffer_fini(&given);
    return is_read;
}

/* -a is the client's password. Whoever gives it must not get a cluster that is open to all. */
static bool check_password(struct local *local)
{
    enum local_verb verb = local->options.verb;
    bool has_login = local->cli->shows_password || local->cli->asks_password;
    if (!has_login || (verb != VERB_UP && verb != VERB_DEMO)) return true;
    struct buffer password = { 0 };
    (void)server_options_find_password(&local->options.server_options, &password);
    bool has_password = password.size > 0;
    buffer_fini(&password);
    return has_password || local_fail(local, "the client's password does not protect the cluster; "
                                             "set EIR_PASSWORD, or --option requirepass=PASSWORD");
}

static bool read_options(struct local *local)
{
    const struct cli_options *cli = local->cli;
    struct local_options *options = &local->options;
    local_options_init(options);
    /* General options of eir-cli that mean the same for a local cluster may also be given before
     * --cluster. */
    options->is_json = cli_options_wants_json(cli);
    options->has_tls = cli->tls.is_wanted;
    options->shards = cli->cluster.shards;
    options->replicas = cli->cluster.replicas;
    if (cli->port != 6379) options->port = cli->port;
    local_options_inherit(options, &cli->given);
    char *fault = local_options_read(options, cli->cluster.word_count, cli->cluster.words);
    if (fault == NULL) return take_environment(local) && check_password(local);
    local_fail(local, "%s; see `%s --help`", fault, local->command);
    memory_free(fault);
    return false;
}

static bool run_verb(struct local *local)
{
    unsigned needs = verbs[local->options.verb].needs;
    local->directory = store_absolute(local->options.directory);
    if (local->options.verb != VERB_HELP && program_self().pid == 0)
        return local_fail(local, "the nodes are found through /proc, which is not mounted here, or "
                                 "is that of another process namespace");
    if ((needs & NEED_LOCK) != 0 && !store_lock(local)) return false;
    if ((needs & NEED_STATE) != 0 && !store_load(local)) return false;
    if ((needs & NEED_NODES) != 0 && !local_has_nodes(local)) return false;
    return verbs[local->options.verb].run(local);
}

int local_run(const struct cli_options *cli)
{
    /* The wrapper script tools/cluster passes its name in the environment, so that hints show
     * commands which its user can type. */
    const char *wrapper = getenv("EIR_LOCAL_COMMAND");
    struct local local = { .cli = cli,
                           .command = wrapper != NULL ? wrapper : "eir-cli --cluster local",
                           .is_wrapped = wrapper != NULL,
                           .lock = -1 };
    program_prepare();
    int status = read_options(&local) && run_verb(&local) ? 0 : 1;
    if (status != 0 && terminal_is_interrupted()) {
        (void)fputs("\ninterrupted\n", stderr);
        status = STATUS_INTERRUPTED;
    }
    store_unlock(&local);
    if (local.options.is_json && !local.has_result) {
        if (status == 0 && !ask_prepare(&local)) status = 1;
        status_print_result(&local, status == 0);
    }
    ports_release(&local);
    number_list_fini(&local.changed);
    json_fini(&local.result);
    memory_free(local.failure);
    tls_setup_destroy(local.client.tls.setup);
    local_state_fini(&local.state);
    local_options_fini(&local.options);
    memory_free(local.directory);
    return status;
}
