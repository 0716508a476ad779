/* The table of --cluster subcommands, with their argument counts and help, and their dispatch. */
#include "tools/cluster/subcommands.h"

#include "tools/cluster/addresses.h"
#include "tools/cluster/run.h"

#include "base/number.h"
#include <stdio.h>

struct subcommand_row {
    const char *name;
    int (*run)(struct cluster_run *run); /* runs the subcommand; if NULL, the help is printed */
    size_t least, most;  /* the subcommand's minimum and maximum number of arguments */
    bool takes_port;     /* also accepts "host port" as two arguments */
    const char *words;   /* the arguments, as the help shows them */
    const char *options; /* the options for the help, one per line */
};

#define ANY  SIZE_MAX
#define NODE "<host:port> or <host> <port>"

/* clang-format off */
static const struct subcommand_row rows[] = {
    { "create", subcommand_create, 1, ANY, false, "host1:port1 ... hostN:portN",
      "--cluster-replicas <replicas per primary>\n"
      "--cluster-timeout <milliseconds to wait for progress while nodes join>\n" },
    { "check", subcommand_check, 1, 2, true, NODE, "--cluster-search-multiple-owners\n" },
    { "info", subcommand_info, 1, 2, true, NODE, "" },
    { "events", subcommand_events, 1, 2, true, NODE,
      "--since <age such as 15m, or time such as 2026-03-01T16:50>\n"
      "--level <notice or warning>\n"
      "--follow (with --json: one object per line)\n" },
    { "usage", subcommand_usage, 1, 2, true, NODE, "" },
    { "fix", subcommand_fix, 1, 2, true, NODE,
      "--cluster-search-multiple-owners\n"
      "--cluster-fix-with-unreachable-primaries\n" },
    { "recover", subcommand_recover, 1, 2, true, NODE,
      "--cluster-simulate\n"
      "--cluster-yes\n"
      "--cluster-stopped <comma-separated ids or addresses of nodes that are stopped>\n"
      "--cluster-timeout <milliseconds to wait for the cluster>\n" },
    { "reshard", subcommand_reshard, 1, 2, true, NODE,
      "--cluster-from <comma-separated node ids, or all>\n"
      "--cluster-to <id>\n"
      "--cluster-slots <number>\n"
      "--cluster-yes\n"
      "--cluster-timeout <milliseconds per MIGRATE>\n"
      "--cluster-pipeline <keys per MIGRATE; no atomic moves>\n"
      "--cluster-replace\n" },
    { "rebalance", subcommand_rebalance, 1, 2, true, NODE,
      "--cluster-weight <id=weight ...>\n"
      "--cluster-use-empty-primaries\n"
      "--cluster-timeout <milliseconds per MIGRATE>\n"
      "--cluster-simulate\n"
      "--cluster-pipeline <keys per MIGRATE; no atomic moves>\n"
      "--cluster-threshold <percent>\n"
      "--cluster-replace\n" },
    { "scale", subcommand_scale, 1, 3, false, "host:port [shards [replicas]]",
      "--cluster-shards <number>\n"
      "--cluster-replicas <replicas per shard>\n"
      "--cluster-timeout <milliseconds to wait while the cluster takes no step>\n" },
    { "drain", subcommand_drain, 1, 2, false, "host:port [node_id]",
      "--cluster-timeout <milliseconds to wait while the cluster takes no step>\n" },
    { "add-node", subcommand_add_node, 2, 2, false, "new_host:new_port existing_host:existing_port",
      "--cluster-replica\n"
      "--cluster-primary-id <id>\n"
      "--cluster-timeout <milliseconds to wait for progress while nodes join>\n" },
    { "del-node", subcommand_del_node, 2, 2, false, "host:port node_id", "" },
    { "call", subcommand_call, 2, ANY, false, "host:port command argument ...",
      "--cluster-only-primaries\n"
      "--cluster-only-replicas\n"
      "--cluster-timeout <milliseconds that the command may take>\n" },
    { "set-timeout", subcommand_set_timeout, 2, 2, false, "host:port milliseconds", "" },
    { "import", subcommand_import, 1, 2, true, NODE,
      "--cluster-from <host:port of a standalone server>\n"
      "--cluster-from-user <name>\n"
      "--cluster-from-pass <password>\n"
      "--cluster-from-askpass\n"
      "--cluster-copy\n"
      "--cluster-replace\n" },
    { "backup", subcommand_backup, 2, 2, false, "host:port[,...] directory (- for a tar stream)",
      "--cluster-keep <number of dated backups>\n"
      "--cluster-retries <number; after 1, 2, 4, ... seconds>\n"
      "--cluster-with-users\n"
      "--cluster-no-record\n" },
    { "verify", subcommand_verify, 1, ANY, false, "<directory, tar file, RDB files, or ->", "" },
    { "restore", subcommand_restore, 1, ANY, false,
      "host:port <directory, tar file, RDB files, or ->",
      "--cluster-flush <id of the cluster whose keys are to be deleted>\n"
      "--cluster-abort\n"
      "--cluster-database <number of the only database to restore>\n"
      "--cluster-pattern <pattern of the only keys to restore>\n"
      "--cluster-missing\n"
      "--cluster-replace\n"
      "--cluster-timeout <milliseconds to wait for replicas and AOFs>\n" },
    { "standby", subcommand_standby, 1, ANY, false,
      "follow|status|switch|promote|end standby_host:port [active_host:port]",
      "--cluster-flush <id of the standby, whose keys follow is to delete>\n"
      "--cluster-yes\n"
      "--cluster-from-user <name at the other site>\n"
      "--cluster-from-pass <password at the other site>\n"
      "--cluster-from-askpass\n"
      "--cluster-timeout <milliseconds to wait for a change of role>\n" },
    /* The subcommand "local" is listed only for the help text. The code in tools/local runs it. */
    { "local", NULL, 0, ANY, false, "up|status|kill|start|pause|logs|down|help ...", "" },
    { "help", NULL, 0, ANY, false, "", "" },
};
/* clang-format on */

/* Prints the help of one subcommand, or of all if `only` is NULL. */
static void print_help(const struct subcommand_row *only)
{
    printf(only == NULL ? "Subcommands of --cluster:\n" : "Usage: eir-cli [OPTIONS] --cluster\n");
    for (size_t i = 0; i < COUNT_OF(rows); ++i) {
        if (only != NULL && only != &rows[i]) continue;
        printf("  %-14s %s\n", rows[i].name, rows[i].words);
        for (struct bytes rest = bytes_text(rows[i].options); rest.size > 0;) {
            size_t size = (size_t)bytes_index_of(rest, '\n') + 1;
            printf("  %-14s %.*s", "", (int)size, rest.data);
            rest = bytes_from(rest, size);
        }
    }
    printf("\nWhere a subcommand takes one address, it may be any node of the cluster.\n"
           "-h and -p stand in for that address, and -p (6379) for a port that is left out.\n"
           "--cluster-yes answers yes to confirmation prompts. --json makes check, info, call,\n"
           "events, usage, scale, drain, backup, verify, restore, recover, standby and\n"
           "rebalance --cluster-simulate print one JSON document.\n");
}

static bool is_address_list(const char *word)
{
    char host[MEMBER_HOST_MAX];
    uint16_t port;
    for (struct bytes rest = bytes_text(word), part; bytes_next_part(&rest, ',', &part);)
        if (!address_read(bytes_trim(part), host, &port)) return false;
    return word[0] != '\0';
}

/* Whether `backup` was given only "host port", as other subcommands take an address. The port would
 * be mistaken for the directory to write the backup to. */
static bool lacks_directory(const struct subcommand_row *row, const struct cluster_options *given)
{
    int64_t port;
    return row->run == subcommand_backup && given->word_count == 2 &&
           strchr(given->words[0], ':') == NULL &&
           number_parse(bytes_text(given->words[1]), &port) && port > 0 && port <= UINT16_MAX;
}

static bool read_node(struct cluster_run *run, const struct subcommand_row *row)
{
    const struct cluster_options *options = run->options;
    int64_t port;
    if (row->run == subcommand_create || row->run == subcommand_verify) return true;
    if (row->run == subcommand_standby) return true; /* its first argument is a verb */
    if (row->run == subcommand_backup && is_address_list(options->words[0])) return true;
    if (row->run != subcommand_backup &&
        address_read(bytes_text(options->words[0]), run->host, &run->port) &&
        (options->word_count == 1 || !row->takes_port))
        return true;
    if (row->takes_port && options->word_count == 2 &&
        number_parse(bytes_text(options->words[1]), &port) && port > 0 && port <= UINT16_MAX &&
        bytes_to_text(bytes_text(options->words[0]), run->host, sizeof(run->host))) {
        run->port = (uint16_t)port;
        return true;
    }
    console_fail(run->view.console,
                 "[ERR] Invalid arguments: you need to pass either a valid address (ie. "
                 "120.0.0.1:7000) or space separated IP and port (ie. 120.0.0.1 7000)\n");
    return false;
}

static int check_and_run(const struct subcommand_row *row, struct cluster_run *run)
{
    size_t count = run->options->word_count;
    if (count < row->least || (count > row->most && !row->takes_port) ||
        lacks_directory(row, &run->view.options.cluster)) {
        console_fail(run->view.console,
                     "[ERR] Wrong number of arguments for specified --cluster sub command\n");
        console_error("Usage: eir-cli --cluster %s %s\n", row->name, row->words);
        return 1;
    }
    const char *first = run->options->words[0];
    bool takes_commas = row->run == subcommand_verify || row->run == subcommand_backup;
    if (!takes_commas && strchr(first, ',') != NULL) {
        console_fail(run->view.console, "Invalid address format: %s\n", first);
        console_error(row->run == subcommand_create
                          ? "Spaces stand between the addresses, not commas.\n"
                          : "The address of one node is enough.\n");
        return 1;
    }
    return read_node(run, row) ? row->run(run) : 1;
}

static struct address_rules address_rules_of(const struct subcommand_row *row)
{
    int (*run)(struct cluster_run *) = row->run;
    if (run == subcommand_verify || run == subcommand_create || run == subcommand_add_node ||
        run == subcommand_standby)
        return (struct address_rules){ .kind = ADDRESSES_NONE };
    return (struct address_rules){
        .kind = row->takes_port ? ADDRESSES_ONLY_ONE : ADDRESSES_FIRST,
        .most = row->most,
        .only_reads = run == subcommand_check || run == subcommand_info ||
                      run == subcommand_events || run == subcommand_usage,
        /* For restore an address must have a port, since a bare host looks like a file name. */
        .needs_port = run == subcommand_restore,
    };
}

static int run_row(const struct subcommand_row *row, const struct cli_options *options)
{
    struct console console;
    struct cluster_options completed = addresses_complete(options, address_rules_of(row));
    struct cluster_run run = { .options = &completed, .general = options };
    bool is_json = options->format == CLI_FORMAT_JSON || options->format == CLI_FORMAT_QUOTED_JSON;
    console_init(&console, is_json, options->cluster.says_yes);
    view_init(&run.view, options, &console);
    int status = check_and_run(row, &run);
    if (status != 0 || row->run == subcommand_backup || row->run == subcommand_verify ||
        row->run == subcommand_restore)
        console_print_result(&console, status == 0);
    view_fini(&run.view);
    console_fini(&console);
    addresses_fini(&completed);
    return status;
}

/* Finds a subcommand by name. If there is none, prints an error and returns NULL. */
static const struct subcommand_row *row_find(const char *name)
{
    struct guess guess = { .typed = bytes_text(name) };
    for (size_t i = 0; i < COUNT_OF(rows); ++i) {
        if (strcmp(rows[i].name, name) == 0) return &rows[i];
        guess_offer(&guess, rows[i].name, NULL);
    }
    console_error("Unknown --cluster subcommand\n");
    if (guess.name != NULL) console_error("Did you mean %s?\n", guess.name);
    return NULL;
}

int cluster_print_help(const char *subcommand)
{
    const struct subcommand_row *row = row_find(subcommand);
    if (row == NULL) return 1;
    print_help(strcmp(subcommand, "help") == 0 ? NULL : row);
    return 0;
}

int cluster_run_subcommand(const struct cli_options *options)
{
    const struct cluster_options *cluster = &options->cluster;
    const struct subcommand_row *row = row_find(cluster->subcommand);
    if (row == NULL) return 1;
    if (row->run != NULL) return run_row(row, options);
    if (cluster->word_count > 0) return cluster_print_help(cluster->words[0]);
    print_help(NULL);
    /* The general help exits with status 1, as in valkey-cli. */
    return 1;
}

/* Reports an invalid command line. Parsing has stopped at the bad option, so `argv` itself is
 * searched for the options that select the output format. */
void cluster_report_refusal(const struct cli_options *options, int argc, char **argv)
{
    bool is_json = false, is_cluster = false, is_backup = false, has_dash = false;
    for (int i = 1; i < argc; i++) {
        is_json |= strcmp(argv[i], "--json") == 0 || strcmp(argv[i], "--quoted-json") == 0;
        is_cluster |= strcmp(argv[i], "--cluster") == 0;
        is_backup |= strcmp(argv[i - 1], "--cluster") == 0 && strcmp(argv[i], "backup") == 0;
        has_dash |= strcmp(argv[i], "-") == 0;
    }
    struct console console;
    console_init(&console, is_json && is_cluster, false);
    console.leaves_stdout = is_backup && has_dash;
    console_note_failure(&console, "%s", options->refusal);
    console_print_result(&console, false);
    console_fini(&console);
}
