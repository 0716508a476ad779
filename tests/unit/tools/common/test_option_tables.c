/* Walks the option tables of eir-cli and eir-benchmark, and tries each option with each verb. What
 * a verb takes is written down here by verb, so a new row or verb needs a decision in both places.
 */
#include "tools/benchmark/options.h"
#include "tools/client/options.h"
#include "tools/client/verbs.h"
#include "tools/local/options.h"

#include "base/memory.h"
#include "lib/unit.h"
#include <stdarg.h>
#include <stdio.h>

struct command_line {
    char text[512];
    char *argv[32];
    int argc;
};

__attribute__((format(printf, 2, 3))) static void line_init(struct command_line *line,
                                                            const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line->text, sizeof(line->text), format, arguments);
    va_end(arguments);
    line->argc = 0;
    for (char *at = line->text; *(at += strspn(at, " ")) != '\0';) {
        line->argv[line->argc++] = at;
        at += strcspn(at, " ");
        if (*at == ' ') *at++ = '\0';
    }
    line->argv[line->argc] = NULL;
}

static bool has_word(const char *list, const char *word)
{
    for (struct bytes rest = bytes_text(list), part; bytes_next_part(&rest, ' ', &part);)
        if (bytes_equal(part, bytes_text(word))) return true;
    return false;
}

static const struct tool_option *row_at(const struct tool_option_table *table, size_t index)
{
    return (const void *)((const char *)table->rows + index * table->row_size);
}

struct verb {
    const char *words; /* the command line that asks for the verb */
    const char *takes;
};

/* ---- eir-cli ---- */

static const char harmless[] =
    "-p -t -a --user --pass --askpass --no-auth-warning -2 -3 -4 -6 -e -d -D --raw --no-raw "
    "--csv --json --quoted-json --show-pushes --tls --sni --cacert --cacertdir --insecure --cert "
    "--key --tls-ciphers --tls-ciphersuites --mptcp --verbose --cluster --help --version -v "
    "--cluster-yes";

#define WALK  "-n -i --pattern --quoted-pattern --count "
#define WAIT  "--cluster-timeout "
#define MOVE  WAIT "--cluster-pipeline --cluster-replace "
#define LOGIN "--cluster-from-user --cluster-from-pass --cluster-from-askpass "

static const struct verb cli_verbs[CLI_VERB_COUNT] = {
    [CLI_VERB_COMMAND] = { "GET 1", "-n -r -i -x -X --quoted-input" },
    [CLI_VERB_SESSION] = { "", "-n -i" },
    [CLI_VERB_EVAL] = { "--eval f", "-n -r -i --eval" },
    [CLI_VERB_DEBUG] = { "--eval f --ldb", "-n --eval --ldb --ldb-sync-mode" },
    [CLI_VERB_PIPE] = { "--pipe", "-n --pipe --pipe-timeout" },
    [CLI_VERB_SCAN] = { "--scan", WALK "--scan" },
    [CLI_VERB_BIGKEYS] = { "--bigkeys", WALK "--bigkeys" },
    [CLI_VERB_MEMKEYS] = { "--memkeys", WALK "--memkeys --memkeys-samples" },
    [CLI_VERB_HOTKEYS] = { "--hotkeys", WALK "--hotkeys --hotkeys-count" },
    [CLI_VERB_STAT] = { "--stat", "-n -i --stat" },
    [CLI_VERB_LATENCY] = { "--latency", "-n -i --latency" },
    [CLI_VERB_LATENCY_HISTORY] = { "--latency-history", "-n -i --latency --latency-history" },
    [CLI_VERB_LATENCY_DIST] = { "--latency-dist", "-n -i --latency --latency-dist" },
    [CLI_VERB_INTRINSIC_LATENCY] = { "--intrinsic-latency 1", "--intrinsic-latency" },
    [CLI_VERB_LRU_TEST] = { "--lru-test 1", "-n --lru-test" },
    [CLI_VERB_RDB] = { "--rdb f", "--rdb" },
    [CLI_VERB_FUNCTIONS_RDB] = { "--functions-rdb f", "--functions-rdb" },
    [CLI_VERB_REPLICA] = { "--replica", "--replica" },
    [CLI_VERB_HINT] = { "--test_hint x", "--test_hint" },
    [CLI_VERB_CREATE] = { "--cluster create a:1", WAIT "--cluster-replicas" },
    [CLI_VERB_CHECK] = { "--cluster check a:1", "--cluster-search-multiple-owners" },
    [CLI_VERB_INFO] = { "--cluster info a:1", "" },
    [CLI_VERB_EVENTS] = { "--cluster events a:1", "--since --level --follow" },
    [CLI_VERB_USAGE] = { "--cluster usage a:1", "" },
    [CLI_VERB_FIX] = { "--cluster fix a:1", MOVE "--cluster-search-multiple-owners "
                                                 "--cluster-fix-with-unreachable-primaries "
                                                 "--cluster-fix-with-unreachable-masters" },
    [CLI_VERB_RECOVER] = { "--cluster recover a:1", WAIT "--cluster-simulate --cluster-stopped" },
    [CLI_VERB_RESHARD] = { "--cluster reshard a:1",
                           MOVE "--cluster-from --cluster-to --cluster-slots" },
    [CLI_VERB_REBALANCE] = { "--cluster rebalance a:1",
                             MOVE "--cluster-simulate --cluster-threshold --cluster-weight "
                                  "--cluster-use-empty-primaries --cluster-use-empty-masters" },
    [CLI_VERB_SCALE] = { "--cluster scale a:1", WAIT "--cluster-shards --cluster-replicas" },
    [CLI_VERB_DRAIN] = { "--cluster drain a:1", WAIT },
    [CLI_VERB_ADD_NODE] = { "--cluster add-node a:1 a:2 --cluster-replica",
                            WAIT "--cluster-replica --cluster-slave --cluster-primary-id "
                                 "--cluster-primaries-id --cluster-master-id" },
    [CLI_VERB_DEL_NODE] = { "--cluster del-node a:1 id", "" },
    [CLI_VERB_CALL] = { "--cluster call a:1 GET 1",
                        WAIT "-n -x -X --cluster-only-primaries --cluster-only-masters "
                             "--cluster-only-replicas" },
    [CLI_VERB_SET_TIMEOUT] = { "--cluster set-timeout a:1 5", "" },
    [CLI_VERB_IMPORT] = { "--cluster import a:1",
                          WAIT LOGIN "-n --cluster-from --cluster-copy --cluster-replace" },
    [CLI_VERB_BACKUP] = { "--cluster backup a:1 d",
                          "--cluster-keep --cluster-retries --cluster-with-users "
                          "--cluster-no-record" },
    [CLI_VERB_VERIFY] = { "--cluster verify d", "" },
    [CLI_VERB_RESTORE] = { "--cluster restore a:1 d", WAIT "--cluster-flush --cluster-abort "
                                                           "--cluster-database --cluster-pattern "
                                                           "--cluster-missing --cluster-replace" },
    [CLI_VERB_STANDBY_FOLLOW] = { "--cluster standby follow a:1", WAIT LOGIN "--cluster-flush" },
    [CLI_VERB_STANDBY_STATUS] = { "--cluster standby status a:1", LOGIN },
    [CLI_VERB_STANDBY_SWITCH] = { "--cluster standby switch a:1", WAIT LOGIN },
    [CLI_VERB_STANDBY_PROMOTE] = { "--cluster standby promote a:1", WAIT LOGIN },
    [CLI_VERB_STANDBY_END] = { "--cluster standby end a:1", WAIT LOGIN },
    [CLI_VERB_LOCAL] = { "--cluster local up", "--cluster-shards --cluster-replicas" },
};

/* Returns why the command line is refused, or "". */
static const char *cli_refusal(const char *before, const char *words)
{
    static struct cli_options options;
    struct command_line line;
    line_init(&line, "eir-cli %s %s", before, words);
    bool is_read = cli_options_read(&options, line.argc, line.argv);
    cli_options_fini(&options);
    return is_read ? "" : options.refusal;
}

/* Whether the option asks for a verb itself, so that the other option may be the one refused. */
static bool chooses_verb(const char *name)
{
    for (enum cli_verb verb = CLI_VERB_COMMAND; verb < CLI_VERB_CREATE; verb++)
        if (has_word(cli_verbs[verb].words, name)) return true;
    return has_word("--memkeys-samples --hotkeys-count --ldb-sync-mode", name);
}

static void try_cli_option(const struct tool_option *row, enum cli_verb verb)
{
    const char *name = row->name;
    /* A walk of the keys stays on one shard, so -c would promise more than it gives. */
    bool walks_keys = has_word(cli_verbs[verb].takes, "--pattern");
    bool is_taken = has_word(harmless, name) || has_word(cli_verbs[verb].takes, name) ||
                    (has_word("-h -s -u", name) && verb != CLI_VERB_LOCAL) ||
                    (strcmp(name, "-c") == 0 && !walks_keys);
    /* A database other than 0 has rows of its own, which the command line below reaches. */
    if (strcmp(name, "-n") != 0)
        ck_assert_msg(((row->verbs & OPTION_VERB(verb)) != 0) == is_taken, "%s with %s", name,
                      cli_verb_name(verb));
    /* These are taken by all, but need more than a word: a subcommand, or files for TLS. */
    if (chooses_verb(name) || has_word("--cluster --tls --json --quoted-json", name)) return;
    char option[100], expected[200] = "";
    const char *value = row->argument == NULL                ? ""
                        : strcmp(name, "-u") == 0            ? "valkey://a"
                        : strcmp(name, "--show-pushes") == 0 ? "yes"
                                                             : "1";
    /* -e ends the list of --cluster-weight. */
    snprintf(option, sizeof(option), "%s %s -e", name, value);
    if (!is_taken) snprintf(expected, sizeof(expected), OPTION_REFUSED, name, cli_verb_name(verb));
    ck_assert_str_eq(cli_refusal(option, cli_verbs[verb].words), expected);
}

TEST(each_verb_of_the_cli_takes_its_options_and_refuses_all_others)
{
    for (enum cli_verb verb = CLI_VERB_COMMAND; verb < CLI_VERB_COUNT; verb++) {
        ck_assert_ptr_nonnull(cli_verbs[verb].words);
        ck_assert_str_eq(cli_refusal("", cli_verbs[verb].words), "");
        for (size_t i = 0; i < cli_option_table.count; i++)
            try_cli_option(row_at(&cli_option_table, i), verb);
        for (size_t i = 0; i < cluster_option_table.count; i++)
            try_cli_option(row_at(&cluster_option_table, i), verb);
    }
}

TEST(a_database_in_a_uri_counts_as_one_of_n)
{
    for (enum cli_verb verb = CLI_VERB_COMMAND; verb < CLI_VERB_LOCAL; verb++) {
        const char *words = cli_verbs[verb].words;
        bool erases = verb == CLI_VERB_RESTORE || verb == CLI_VERB_STANDBY_FOLLOW;
        ck_assert_int_eq(cli_refusal("-u valkey://a/3", words)[0] == '\0',
                         has_word(cli_verbs[verb].takes, "-n"));
        ck_assert_int_eq(cli_refusal("-u valkey://a/0", words)[0] != '\0', erases);
        ck_assert_int_eq(cli_refusal("-n 0", words)[0] != '\0', erases);
    }
    ck_assert_str_eq(cli_refusal("-u valkey://a/3", "--rdb f"),
                     "A database in -u is no option of --rdb");
}

TEST(the_cli_refuses_a_second_mode_spare_words_and_options_that_cancel_others)
{
    ck_assert_str_eq(cli_refusal("--functions-rdb a", "--rdb b"),
                     "--functions-rdb is no option of --rdb");
    ck_assert_str_eq(cli_refusal("--scan", "tmp:*"), "Unexpected argument for --scan: 'tmp:*'");
    ck_assert_str_eq(cli_refusal("--cluster call a:1 FLUSHALL", "--cluster-yes ASYNC"),
                     "Unexpected argument for --cluster call: 'ASYNC'");
    ck_assert_ptr_nonnull(strstr(
        cli_refusal("--cluster-only-primaries --cluster-only-replicas", "--cluster call a:1 PING"),
        "mutually exclusive"));
    ck_assert_ptr_nonnull(strstr(cli_refusal("--cluster-master-id x", "--cluster add-node a:1 a:2"),
                                 "requires --cluster-replica"));
    ck_assert_str_eq(cli_refusal("-n 3 --scan", "--help"), "");
}

static void expect_local(const char *text, const char *expected)
{
    struct command_line line;
    struct cli_options cli;
    struct local_options local;
    line_init(&line, "eir-cli %s", text);
    ck_assert(cli_options_read(&cli, line.argc, line.argv));
    local_options_init(&local);
    local_options_inherit(&local, &cli.given);
    char *fault = local_options_read(&local, cli.cluster.word_count, cli.cluster.words);
    ck_assert_str_eq(fault != NULL ? fault : "", expected);
    memory_free(fault);
    local_options_fini(&local);
    cli_options_fini(&cli);
}

TEST(a_local_verb_refuses_an_option_before_and_after_it)
{
    expect_local("--cluster local down -p 7100", "-p is no option of down");
    expect_local("-p 7100 --cluster local down", "-p is no option of down");
    expect_local("--cluster-shards 2 --cluster local reset",
                 "--cluster-shards is no option of reset");
    expect_local("-p 7100 --cluster-replicas 0 --cluster local up", "");
    expect_local("--tls --insecure --json -a x --cluster local status", "");
}

/* ---- eir-benchmark ---- */

static const char benchmark_harmless[] =
    "-q --precision --json --seed --help --version --tls --sni --cacert --cacertdir --insecure "
    "--cert --key --tls-ciphers --tls-ciphersuites --mptcp --fuzz --fuzz-mode --fuzz-loglevel";

#define CONNECT                                                                                    \
    "-h -p -s -a --user -u --dbnum -3 --cluster --rfr --enable-tracking --sync -c --threads "      \
    "--csv "
#define LOAD CONNECT "-n --duration --warmup -d -k -r --sequential -P -l --rps "
#define START                                                                                      \
    "--compare --server --server-args --compare-args --scenario --server-core --client-core "
#define ROUNDS START "--rounds -r "

static const struct verb benchmark_verbs[BENCHMARK_VERB_COUNT] = {
    [BENCHMARK_TESTS] = { "", LOAD "-t --num-functions --num-keys-in-fcall" },
    [BENCHMARK_COMMAND] = { "PING", LOAD "-x" },
    [BENCHMARK_WAIT] = { "-I", CONNECT "-I" },
    [BENCHMARK_COMPARE] = { "--compare a", ROUNDS "-c -d -P -n -t" },
    [BENCHMARK_CPU] = { "--scenario cpu", ROUNDS "-c -d -P -n -t" },
    [BENCHMARK_LATENCY] = { "--scenario latency", ROUNDS "-c -d -n -t --rps" },
    [BENCHMARK_MEMORY] = { "--scenario memory", START "-r" },
    [BENCHMARK_GROWTH] = { "--scenario growth", START "-r -c -d -P --duration --rps" },
    [BENCHMARK_IDLE] = { "--scenario idle", ROUNDS "--duration" },
    [BENCHMARK_CLUSTER] = { "--scenario cluster", ROUNDS "-c -d -P -n -t" },
    [BENCHMARK_TYPES] = { "--scenario types", ROUNDS "-c -P -n -t" },
    [BENCHMARK_ELEMENTS] = { "--scenario elements", START "-r -t" },
    [BENCHMARK_CACHE] = { "--scenario cache", START "-r -d -n" },
    [BENCHMARK_SNAPSHOT] = { "--scenario snapshot", ROUNDS "-t" },
    [BENCHMARK_SEARCH] = { "--scenario search", ROUNDS "-n -t" },
    [BENCHMARK_SEARCH_SHARDS] = { "--scenario search-shards", ROUNDS "-n -t" },
    [BENCHMARK_VECTORS] = { "--scenario vectors",
                            ROUNDS "-P -n -t --duration --vectors --queries --truth --metric "
                                   "--hnsw-m --ef-construction" },
    [BENCHMARK_FAIRNESS] = { "--scenario fairness", ROUNDS "-c -P --duration" },
    [BENCHMARK_REPLICA] = { "--scenario replica", ROUNDS "-c -d -P --duration" },
    [BENCHMARK_SCRIPTS] = { "--scenario scripts", ROUNDS "-c -P -n -t" },
    [BENCHMARK_THREADS] = { "--scenario threads",
                            ROUNDS "-c -d -P -n -t --duration --warmup --threads --parts "
                                   "--share-cores" },
    [BENCHMARK_PROXY] = { "--scenario proxy", ROUNDS "-c -d -P -n --duration" },
    [BENCHMARK_SWEEP] = { "--scenario sweep", START "--rounds -c -P -n -t" },
};

static bool benchmark_reads(const char *name, const char *value, enum benchmark_verb verb)
{
    struct benchmark_options options;
    struct command_line line;
    line_init(&line, "eir-benchmark %s %s %s", name, value, benchmark_verbs[verb].words);
    bool is_read = benchmark_options_read(&options, line.argc, line.argv);
    if (is_read) ck_assert_int_eq(options.verb, verb);
    benchmark_options_fini(&options);
    return is_read;
}

TEST(each_verb_of_the_benchmark_takes_its_options_and_refuses_all_others)
{
    for (enum benchmark_verb verb = BENCHMARK_TESTS; verb < BENCHMARK_VERB_COUNT; verb++) {
        ck_assert_ptr_nonnull(benchmark_verbs[verb].words);
        ck_assert(benchmark_reads("", "", verb));
        for (size_t i = 0; i < benchmark_option_table.count; i++) {
            const struct tool_option *row = row_at(&benchmark_option_table, i);
            bool is_harmless = has_word(benchmark_harmless, row->name);
            bool is_taken = is_harmless || has_word(benchmark_verbs[verb].takes, row->name);
            ck_assert_msg(((row->verbs & OPTION_VERB(verb)) != 0) == is_taken, "%s with '%s'",
                          row->name, benchmark_verbs[verb].words);
            /* These choose a verb themselves, or need a special value or a second option. */
            if (is_harmless || has_word("-I --compare --scenario -u --user --rfr", row->name))
                continue;
            const char *value = row->argument == NULL          ? ""
                                : strcmp(row->name, "-t") == 0 ? "set"
                                : row->low > 1                 ? "2"
                                                               : "1";
            ck_assert_msg(benchmark_reads(row->name, value, verb) == is_taken, "%s with '%s'",
                          row->name, benchmark_verbs[verb].words);
        }
    }
}
