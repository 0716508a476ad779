/* eir-cli: talks to a server from the command line. The interface is valkey-cli's. */
#include "base/memory.h"
#include "os/terminal.h"
#include "tools/cli/modes.h"
#include "tools/cli/pipe.h"
#include "tools/cli/run.h"
#include "tools/cli/session.h"
#include "tools/client/command_words.h"
#include "tools/client/link.h"
#include "tools/cluster/subcommands.h"
#include "tools/common/version.h"
#include "tools/local/entrypoint.h"
#include "tools/local/ready.h"
#include "tools/local/run.h"
#include <stdio.h>

static int run_command(struct cli_link *link)
{
    const struct cli_options *options = link->options;
    struct command_words command;
    bool is_good = command_words_init(&command, options, options->argc, options->argv) &&
                   cli_run(link, options->repeat, command.argc, command.argv);
    command_words_fini(&command);
    return is_good ? 0 : 1;
}

static int run(struct cli_link *link)
{
    switch (link->options->mode) {
    case CLI_MODE_HELP:
        if (link->options->cluster.subcommand != NULL)
            return cluster_print_help(link->options->cluster.subcommand);
        cli_options_print_help();
        return 0;
    case CLI_MODE_VERSION: version_print("eir-cli"); return 0;
    case CLI_MODE_PIPE: return cli_pipe(link);
    case CLI_MODE_SCAN: return cli_scan(link);
    case CLI_MODE_BIGKEYS:
    case CLI_MODE_MEMKEYS: return cli_bigkeys(link);
    case CLI_MODE_HOTKEYS: return cli_hotkeys(link);
    case CLI_MODE_STAT: return cli_stat(link);
    case CLI_MODE_LATENCY:
    case CLI_MODE_LATENCY_HISTORY: return cli_latency(link);
    case CLI_MODE_LATENCY_DIST: return cli_latency_dist(link);
    case CLI_MODE_INTRINSIC_LATENCY: return cli_intrinsic_latency(link->options);
    case CLI_MODE_LRU_TEST: return cli_lru_test(link);
    case CLI_MODE_RDB:
    case CLI_MODE_FUNCTIONS_RDB: return cli_rdb(link);
    case CLI_MODE_REPLICA: return cli_replica(link);
    case CLI_MODE_HINT: return cli_print_hint(link);
    case CLI_MODE_EVAL: return cli_eval(link);
    case CLI_MODE_CLUSTER:
        if (cluster_options_is_local(&link->options->cluster)) return local_run(link->options);
        return cluster_run_subcommand(link->options);
    case CLI_MODE_COMMAND: break;
    }
    return link->options->argc > 0 ? run_command(link) : cli_session(link);
}

static void ask_password(struct cli_options *options)
{
    struct buffer secret = { 0 };
    if (terminal_read_secret("Please input password: ", &secret) == ERR_NONE) {
        memory_free(options->password);
        options->password = bytes_copy_text(buffer_bytes(&secret));
    }
    buffer_fini(&secret);
}

static int run_cli(int argc, char **argv)
{
    struct cli_options options;
    int status = 1;
    terminal_prepare();
    if (cli_options_read(&options, argc, argv)) {
        if (options.shows_password && !options.is_quiet_of_password)
            fprintf(stderr, "Warning: Using a password with '-a' or '-u' option on the command "
                            "line interface may not be safe.\n");
        if (options.asks_password) ask_password(&options);
        struct cli_link link;
        cli_link_init(&link, &options);
        status = run(&link);
        if (fflush(stdout) != 0 || ferror(stdout)) {
            fprintf(stderr, "Error writing to standard output: the output is incomplete\n");
            status = 1;
        }
        cli_link_fini(&link);
    } else {
        cluster_report_refusal(&options, argc, argv);
    }
    cli_options_fini(&options);
    return status;
}

int main(int argc, char **argv)
{
    /* The words after it are a container's command, and no options of this program. */
    if (argc > 1 && strcmp(argv[1], "--entrypoint") == 0)
        return entrypoint_run(argv[0], argv + 2, run_cli);
    if (argc == 2 && strcmp(argv[1], "--ready") == 0) return ready_run(argv[0], run_cli);
    return run_cli(argc, argv);
}
