/* eir-cli: talks to a server from the command line. The interface is valkey-cli's. */
#include "base/memory.h"
#include "os/terminal.h"
#include "tools/cli/modes.h"
#include "tools/cli/pipe.h"
#include "tools/cli/run.h"
#include "tools/cli/session.h"
#include "tools/client/link.h"
#include "tools/cluster/subcommands.h"
#include "tools/local/entrypoint.h"
#include "tools/local/run.h"
#include <stdio.h>

static bool read_all(struct buffer *into)
{
    enum err err;
    do {
        err = terminal_read(into);
    } while (!err);
    if (err != ERR_CLOSED) fprintf(stderr, "Error reading standard input: %s\n", err_text(err));
    return err == ERR_CLOSED;
}

struct command {
    struct bytes *argv;   /* owned */
    struct buffer *words; /* owned: what an argument holds that is not the command line's text */
    size_t argc;
};

static void command_fini(struct command *command)
{
    for (size_t i = 0; i < command->argc; ++i) buffer_fini(&command->words[i]);
    memory_free(command->words);
    memory_free(command->argv);
}

/* The words of the command line, with -x, -X and --quoted-input applied. */
static bool command_build(struct command *command, const struct cli_options *options)
{
    size_t room = options->argc + 1;
    *command = (struct command){ .argv = memory_alloc_zero(room * sizeof(struct bytes)),
                                 .words = memory_alloc_zero(room * sizeof(struct buffer)) };
    bool is_right = true;
    for (size_t i = 0; i < options->argc && is_right; ++i) {
        struct buffer *word = &command->words[command->argc++];
        const char *text = options->argv[i];
        if (options->tag != NULL && strcmp(text, options->tag) == 0)
            is_right = read_all(word);
        else if (!options->has_quoted_input)
            buffer_append_text(word, text);
        else if (!(is_right = cli_options_unquote(text, word)))
            fprintf(cli_options_notes(options), "Invalid quoted string\n");
    }
    if (options->reads_last_argument && is_right)
        is_right = read_all(&command->words[command->argc++]);
    for (size_t i = 0; i < command->argc; ++i) command->argv[i] = buffer_bytes(&command->words[i]);
    return is_right;
}

static int run_command(struct cli_link *link)
{
    struct command command;
    bool is_good = command_build(&command, link->options) &&
                   cli_run(link, link->options->repeat, command.argc, command.argv);
    command_fini(&command);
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
    case CLI_MODE_VERSION: printf("eir-cli %s\n", EIR_VERSION); return 0;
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
    return run_cli(argc, argv);
}
