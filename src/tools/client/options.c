/* Reading the options: one row per option, one handler per kind of effect. */
#include "tools/client/options.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/terminal.h"
#include "resp/request.h"
#include "tools/client/verbs.h"
#include "tools/common/advice.h"
#include "tools/common/option_table.h"
#include "tools/common/uri.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define FOR       CLI_FOR
#define WALKING   (FOR(SCAN) | FOR(BIGKEYS) | FOR(MEMKEYS) | FOR(HOTKEYS))
#define LATENCIES (FOR(LATENCY) | FOR(LATENCY_HISTORY) | FOR(LATENCY_DIST))
/* These verbs take the words after the options. */
#define WITH_WORDS (FOR(COMMAND) | FOR(EVAL) | FOR(DEBUG))
/* These verbs select the database of -n or of a URI. */
#define SELECTING                                                                                  \
    (WITH_WORDS | WALKING | LATENCIES | FOR(SESSION) | FOR(PIPE) | FOR(LRU_TEST) | FOR(CALL) |     \
     FOR(IMPORT) | FOR(STAT))
/* These verbs may delete the keys of all databases, so they refuse even database 0. The others let
 * it pass, because many URIs end in "/0" without a thought of the other databases. */
#define ERASING (FOR(RESTORE) | FOR(STANDBY_FOLLOW) | FOR(LOCAL))

struct reading {
    struct cli_options *options;
    const char *name;  /* of the option at hand */
    const char *value; /* its argument, if its row says that it takes one */
};

__attribute__((format(printf, 2, 3))) static bool refuse(struct cli_options *options,
                                                         const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(options->refusal, sizeof(options->refusal), format, arguments);
    va_end(arguments);
    fprintf(stderr, "%s\n", options->refusal);
    return false;
}

static void replace_text(char **text, struct bytes with)
{
    memory_free(*text);
    *text = bytes_copy_text(with);
}

/* --- Handlers --- */

static bool set_host(struct reading *at)
{
    replace_text(&at->options->host, bytes_text(at->value));
    at->options->names_server = true;
    return true;
}

static bool set_port(struct reading *at)
{
    at->options->names_server = true;
    int64_t number;
    if (!number_parse(bytes_text(at->value), &number) || number < 0 || number > 65535)
        return refuse(at->options, "Invalid server port.");
    at->options->port = (uint16_t)number;
    return true;
}

static bool set_user(struct reading *at)
{
    replace_text(&at->options->user, bytes_text(at->value));
    return true;
}

static bool set_password(struct reading *at)
{
    replace_text(&at->options->password, bytes_text(at->value));
    at->options->shows_password = true;
    return true;
}

static void select_database(struct cli_options *options, int database, bool is_of_uri)
{
    static const struct tool_option options_of_databases[2][2] = {
        { { "-n", .verbs = ~ERASING }, { "-n", .verbs = SELECTING } },
        { { "A database in -u", .verbs = ~ERASING }, { "A database in -u", .verbs = SELECTING } },
    };
    options->database = database;
    given_options_add(&options->given, &options_of_databases[is_of_uri][database != 0]);
}

static bool set_uri(struct reading *at)
{
    struct cli_options *options = at->options;
    struct uri uri;
    const char *fault = uri_read(&uri, bytes_text(at->value));
    options->names_server = true;
    options->tls.is_wanted |= uri.is_tls;
    options->shows_password |= uri.password != NULL;
    uri_take(&uri.user, &options->user);
    uri_take(&uri.password, &options->password);
    uri_take(&uri.host, &options->host);
    if (uri.port >= 0) options->port = (uint16_t)uri.port;
    int before = options->database;
    if (uri.database >= 0) select_database(options, (int)uri.database, true);
    uri_fini(&uri);
    /* A later -n changes a URI on purpose. An earlier one would be dropped unnoticed. */
    if (fault == NULL && options->names_database && options->database != before)
        return refuse(options, "-n names database %d, and -u database %d. To override the URI, put "
                      "-n after it.", before, options->database);
    return fault == NULL || refuse(at->options, "%s", fault);
}

/* As shell scripts write numbers: "07" and "+7" are 7. What is no number must not count as 0. */
static bool read_integer(struct reading *at, int64_t low, int64_t high, int64_t *number)
{
    char *end;
    *number = strtoll(at->value, &end, 10);
    if (end != at->value && bytes_trim(bytes_text(end)).size == 0 && *number >= low &&
        *number <= high)
        return true;
    return refuse(at->options, "Invalid number for %s: '%s'", at->name, at->value);
}

static bool set_database(struct reading *at)
{
    int64_t database;
    if (!read_integer(at, INT32_MIN, INT32_MAX, &database)) return false;
    select_database(at->options, (int)database, false);
    at->options->names_database = true;
    return true;
}

static bool set_protocol(struct reading *at)
{
    int protocol = at->name[1] - '0';
    if (at->options->protocol != 0 && at->options->protocol != protocol)
        return refuse(at->options, "Options -2 and -3 are mutually exclusive.");
    at->options->protocol = protocol;
    return true;
}

static bool set_family(struct reading *at)
{
    at->options->family = at->name[1] == '4' ? CONNECT_IP4_FIRST : CONNECT_IP6_FIRST;
    return true;
}

/* Seconds with decimals, as microseconds. */
static bool read_seconds(const char *text, time_us *value)
{
    double seconds;
    if (!number_parse_double(bytes_text(text), &seconds) || seconds < 0 || seconds > 1e9)
        return false;
    *value = (time_us)(seconds * 1e6);
    return true;
}

static bool set_timeout(struct reading *at)
{
    time_us timeout;
    if (!read_seconds(at->value, &timeout))
        return refuse(at->options, "Invalid connection timeout for -t.");
    at->options->timeout_ms = timeout / 1000;
    return true;
}

static bool set_repeat(struct reading *at)
{
    return read_integer(at, INT64_MIN, INT64_MAX, &at->options->repeat);
}

static bool set_interval(struct reading *at)
{
    return read_seconds(at->value, &at->options->interval_us) ||
           refuse(at->options, "Invalid interval for -i.");
}

static bool set_pushes(struct reading *at)
{
    char first = at->value[0];
    if (strchr("yYnN", first) == NULL || first == '\0')
        fprintf(stderr, "Unknown --show-pushes value '%s' (valid: '[y]es', '[n]o')\n", at->value);
    else
        at->options->shows_pushes = first == 'y' || first == 'Y';
    return true;
}

static void choose_mode(struct reading *at, enum cli_mode mode)
{
    at->options->mode = MIN(at->options->mode, mode);
}

static bool set_cluster(struct reading *at)
{
    choose_mode(at, CLI_MODE_CLUSTER);
    at->options->cluster.subcommand = at->value;
    if (strcmp(at->value, "--help") == 0 || strcmp(at->value, "-h") == 0) {
        choose_mode(at, CLI_MODE_HELP);
        at->options->cluster.subcommand = "help";
    }
    return true;
}

static bool set_script(struct reading *at)
{
    choose_mode(at, CLI_MODE_EVAL);
    at->options->script_path = at->value;
    return true;
}

static bool set_pipe_timeout(struct reading *at)
{
    time_us timeout;
    if (!read_seconds(at->value, &timeout)) return refuse(at->options, "Invalid --pipe-timeout.");
    at->options->pipe_timeout_ms = timeout == 0 ? TIME_NEVER : timeout / 1000;
    return true;
}

static bool set_pattern(struct reading *at)
{
    buffer_clear(&at->options->pattern);
    buffer_append_text(&at->options->pattern, at->value);
    at->options->has_pattern = true;
    return true;
}

static bool set_quoted_pattern(struct reading *at)
{
    buffer_clear(&at->options->pattern);
    at->options->has_pattern = true;
    return cli_options_unquote(at->value, &at->options->pattern) ||
           refuse(at->options, "Invalid quoted string specified for --quoted-pattern.");
}

static bool read_count(struct reading *at, int64_t low, int64_t *count)
{
    if (number_parse(bytes_text(at->value), count) && *count >= low) return true;
    return refuse(at->options, "Invalid number for %s: '%s'", at->name, at->value);
}

static bool set_count(struct reading *at)
{
    int64_t count;
    at->options->count = at->value;
    return read_count(at, 1, &count);
}

static bool set_samples(struct reading *at)
{
    choose_mode(at, CLI_MODE_MEMKEYS);
    return read_count(at, 0, &at->options->samples);
}

#define HOTKEYS_MAX 1000000

static bool set_hotkeys_count(struct reading *at)
{
    int64_t count;
    choose_mode(at, CLI_MODE_HOTKEYS);
    if (!read_count(at, 1, &count)) return false;
    at->options->hotkeys_count = (size_t)MIN(count, HOTKEYS_MAX);
    return true;
}

static bool set_lru_test(struct reading *at)
{
    int64_t count;
    choose_mode(at, CLI_MODE_LRU_TEST);
    if (!read_count(at, 1, &count)) return false;
    at->options->lru_keys = (uint64_t)count;
    return true;
}

static bool set_intrinsic_latency(struct reading *at)
{
    choose_mode(at, CLI_MODE_INTRINSIC_LATENCY);
    return read_seconds(at->value, &at->options->intrinsic_us) ||
           refuse(at->options, "Invalid time for --intrinsic-latency.");
}

static bool set_rdb(struct reading *at)
{
    bool is_whole = strcmp(at->name, "--rdb") == 0;
    choose_mode(at, is_whole ? CLI_MODE_RDB : CLI_MODE_FUNCTIONS_RDB);
    at->options->path = at->value;
    return true;
}

static bool set_debugger(struct reading *at)
{
    at->options->debugs_script = true;
    at->options->blocks_debugged = strcmp(at->name, "--ldb-sync-mode") == 0;
    return true;
}

static bool set_hint(struct reading *at)
{
    choose_mode(at, CLI_MODE_HINT);
    at->options->line = at->value;
    return true;
}

/* What valkey-cli takes and what has no effect here: --verbose is about --cluster. */
static bool ignore(struct reading *at)
{
    (void)at;
    return true;
}

/* --- Rows --- */

enum { OPTION_MODE = OPTION_CUSTOM + 1, OPTION_FORMAT };

struct option_row {
    struct tool_option option;
    bool (*apply)(struct reading *at); /* NULL: the option only sets a field */
    int choice;                        /* the mode or format that the option selects */
};

/* clang-format off */
#define FIELD(name) offsetof(struct cli_options, name)
#define ROW(name, kind, at, arg, help, verbs) { name, kind, at, arg, 0, 0, help, verbs }
#define FLAG(name, field, help, verbs) { ROW(name, OPTION_FLAG, FIELD(field), NULL, help, verbs) }
#define TEXT(name, field, arg, help, verbs) \
    { ROW(name, OPTION_TEXT, FIELD(field), arg, help, verbs) }
#define CALL(name, apply, arg, help, verbs) { ROW(name, OPTION_CUSTOM, 0, arg, help, verbs), apply }
#define MODE(name, mode, help, verbs) { ROW(name, OPTION_MODE, 0, NULL, help, verbs), NULL, mode }
#define FORMAT(name, format, help, verbs) \
    { ROW(name, OPTION_FORMAT, 0, NULL, help, verbs), NULL, format }

static const struct option_row rows[] = {
    CALL("-h", set_host, "<hostname>", "Server hostname (default: 127.0.0.1).", ~FOR(LOCAL)),
    CALL("-p", set_port, "<port>", "Server port (default: 6379).", ALL_VERBS),
    CALL("-t", set_timeout, "<seconds>", "Connection timeout; decimals allowed (default: none).",
         ALL_VERBS),
    TEXT("-s", socket_path, "<path>", "Unix socket, instead of hostname and port.", ~FOR(LOCAL)),
    CALL("-a", set_password, "<password>", "Password. The variable VALKEYCLI_AUTH is safer.",
         ALL_VERBS),
    CALL("--user", set_user, "<name>", "ACL user name for AUTH (or VALKEYCLI_USER).", ALL_VERBS),
    CALL("--pass", set_password, "<password>", "Alias of -a.", ALL_VERBS),
    FLAG("--askpass", asks_password, "Prompt for the password.", ALL_VERBS),
    FLAG("--no-auth-warning", is_quiet_of_password,
         "Do not warn about a password on the command line.", ALL_VERBS),
    CALL("-u", set_uri, "<uri>", "Server URI: valkey://user:password@host:port/database",
         ~FOR(LOCAL)),
    CALL("-n", set_database, "<number>", "Database number.", ~ERASING),
    CALL("-2", set_protocol, NULL, "Use RESP2.", ALL_VERBS),
    CALL("-3", set_protocol, NULL, "Use RESP3.", ALL_VERBS),
    CALL("-4", set_family, NULL, "Prefer IPv4.", ALL_VERBS),
    CALL("-6", set_family, NULL, "Prefer IPv6.", ALL_VERBS),
    FLAG("-c", follows_redirects, "Cluster mode: follow MOVED and ASK redirects.", ~WALKING),
    FLAG("-e", fails_on_error, "Exit with an error code when the command fails.", ALL_VERBS),
    CALL("-r", set_repeat, "<count>", "Run the command <count> times (-1: forever).",
         FOR(COMMAND) | FOR(EVAL)),
    CALL("-i", set_interval, "<seconds>", "Pause between repetitions; decimals allowed.",
         FOR(COMMAND) | FOR(SESSION) | FOR(EVAL) | WALKING | FOR(STAT) | LATENCIES),
    FLAG("-x", reads_last_argument, "Read the last argument from standard input.",
         FOR(COMMAND) | FOR(CALL)),
    TEXT("-X", tag, "<tag>", "Read the argument <tag> from standard input.",
         FOR(COMMAND) | FOR(CALL)),
    TEXT("-d", item_delimiter, "<text>", "Delimiter between items of a raw reply (default: \\n).",
         ALL_VERBS),
    TEXT("-D", reply_delimiter, "<text>", "Delimiter after a raw reply (default: \\n).", ALL_VERBS),
    FORMAT("--raw", CLI_FORMAT_RAW, "Print raw replies (default if the output is not a terminal).",
         ALL_VERBS),
    FORMAT("--no-raw", CLI_FORMAT_TERMINAL, "Format replies even if the output is not a terminal.",
         ALL_VERBS),
    FORMAT("--csv", CLI_FORMAT_CSV, "Print replies as CSV.", ALL_VERBS),
    FORMAT("--json", CLI_FORMAT_JSON, "Print replies as JSON (RESP3 unless -2 is given).",
         ALL_VERBS),
    FORMAT("--quoted-json", CLI_FORMAT_QUOTED_JSON,
           "Like --json, with non-ASCII characters escaped.", ALL_VERBS),
    FLAG("--quoted-input", has_quoted_input, "Parse the arguments as quoted strings.",
         FOR(COMMAND)),
    CALL("--show-pushes", set_pushes, "<yn>", "Print RESP3 pushes (default: on a terminal).",
         ALL_VERBS),
    MODE("--pipe", CLI_MODE_PIPE, "Send RESP requests from standard input and count the replies.",
         FOR(PIPE)),
    CALL("--pipe-timeout", set_pipe_timeout, "<seconds>",
         "Abort --pipe if no reply arrives for this long (default: 30).", FOR(PIPE)),
    MODE("--scan", CLI_MODE_SCAN, "List keys with SCAN.", FOR(SCAN)),
    MODE("--bigkeys", CLI_MODE_BIGKEYS, "Find the keys with the most elements, per type.",
         FOR(BIGKEYS)),
    MODE("--memkeys", CLI_MODE_MEMKEYS, "Find the keys that use the most memory.", FOR(MEMKEYS)),
    CALL("--memkeys-samples", set_samples, "<count>",
         "Like --memkeys, sampling <count> elements per key (0: all).", FOR(MEMKEYS)),
    MODE("--hotkeys", CLI_MODE_HOTKEYS,
         "Find the most accessed keys; needs an LFU maxmemory-policy.", FOR(HOTKEYS)),
    CALL("--hotkeys-count", set_hotkeys_count, "<count>",
         "Like --hotkeys, listing <count> keys (default: 16).", FOR(HOTKEYS)),
    CALL("--pattern", set_pattern, "<glob>",
         "Key pattern for --scan, --bigkeys, --memkeys, --hotkeys.", WALKING),
    CALL("--quoted-pattern", set_quoted_pattern, "<glob>",
         "Like --pattern, given as a quoted string.", WALKING),
    CALL("--count", set_count, "<count>", "COUNT of each SCAN (default: 10).", WALKING),
    MODE("--stat", CLI_MODE_STAT, "Print server statistics every second (or every -i).", FOR(STAT)),
    MODE("--latency", CLI_MODE_LATENCY, "Measure PING latency; on a terminal, until Ctrl-C.",
         LATENCIES),
    MODE("--latency-history", CLI_MODE_LATENCY_HISTORY,
         "Like --latency, restarting every 15 seconds (or every -i).", FOR(LATENCY_HISTORY)),
    MODE("--latency-dist", CLI_MODE_LATENCY_DIST,
         "Show the latency distribution; needs 256 colours.", FOR(LATENCY_DIST)),
    CALL("--intrinsic-latency", set_intrinsic_latency, "<seconds>",
         "Measure this machine's scheduling latency; needs no server.", FOR(INTRINSIC_LATENCY)),
    CALL("--lru-test", set_lru_test, "<keys>",
         "Simulate a cache workload: 80% of requests for 20% of the keys.", FOR(LRU_TEST)),
    CALL("--rdb", set_rdb, "<file>",
         "Save a snapshot of the server to a file (-: standard output).", FOR(RDB)),
    CALL("--functions-rdb", set_rdb, "<file>", "Like --rdb, with functions but no keys.",
         FOR(FUNCTIONS_RDB)),
    MODE("--replica", CLI_MODE_REPLICA, "Act as a replica and print the commands received.",
         FOR(REPLICA)),
    CALL("--eval", set_script, "<file>",
         "Run a Lua script; pass keys, then a comma, then arguments.", FOR(EVAL) | FOR(DEBUG)),
    CALL("--ldb", set_debugger, NULL,
         "Debug the --eval script. Needs a Valkey server: Eir has no debugger.", FOR(DEBUG)),
    CALL("--ldb-sync-mode", set_debugger, NULL,
         "Like --ldb, but blocks the server and keeps the script's writes.", FOR(DEBUG)),
    FLAG("--tls", tls.is_wanted, "Connect with TLS.", ALL_VERBS),
    TEXT("--sni", tls.name, "<host>", "Server name for TLS (SNI).", ALL_VERBS),
    TEXT("--cacert", tls.options.ca_file, "<file>",
         "CA certificates to trust (default: the system's).", ALL_VERBS),
    TEXT("--cacertdir", tls.options.ca_directory, "<dir>",
         "Directory of CA certificates to trust.", ALL_VERBS),
    FLAG("--insecure", tls.options.trusts_all, "Do not verify the server's certificate.",
         ALL_VERBS),
    TEXT("--cert", tls.options.client.certificate_file, "<file>", "Client certificate.", ALL_VERBS),
    TEXT("--key", tls.options.client.key_file, "<file>", "Private key of the client certificate.",
         ALL_VERBS),
    TEXT("--tls-ciphers", tls.options.ciphers, "<list>", "Ciphers for TLS 1.2 and earlier.",
         ALL_VERBS),
    TEXT("--tls-ciphersuites", tls.options.ciphersuites, "<list>", "Cipher suites for TLS 1.3.",
         ALL_VERBS),
    FLAG("--mptcp", is_multipath, "Connect with Multipath TCP.", ALL_VERBS),
    CALL("--verbose", ignore, NULL, "Accepted for compatibility; has no effect.", ALL_VERBS),
    CALL("--cluster", set_cluster, "<command>",
         "Manage a cluster; '--cluster help' lists the subcommands.", ALL_VERBS),
    MODE("--help", CLI_MODE_HELP, "Print this help.", ALL_VERBS),
    MODE("--version", CLI_MODE_VERSION, "Print the version.", ALL_VERBS),
    MODE("-v", CLI_MODE_VERSION, NULL, ALL_VERBS),
    CALL("--test_hint", set_hint, "<line>", NULL, FOR(HINT)),
};
/* clang-format on */

const struct tool_option_table cli_option_table = { OPTION_ROWS(rows) };

static bool apply_row(const struct option_row *row, struct reading *at)
{
    if (row->option.kind == OPTION_MODE) choose_mode(at, (enum cli_mode)row->choice);
    if (row->option.kind == OPTION_FORMAT) at->options->format = (enum cli_format)row->choice;
    return row->apply == NULL || row->apply(at);
}

static bool refuse_option(struct cli_options *options, const char *word)
{
    struct guess guess = advice_begin(word);
    for (size_t i = 0; i < COUNT_OF(rows); ++i)
        if (rows[i].option.help != NULL || rows[i].option.name[1] != '-')
            guess_offer(&guess, rows[i].option.name, NULL);
    cluster_options_offer(&options->cluster, &guess);
    /* -d and -D are spelt alike. */
    const struct tool_option *exact = option_table_find(&cli_option_table, guess.typed);
    if (exact != NULL) guess.name = exact->name;
    refuse(options, "Unrecognized option or bad number of args for: '%s'", word);
    advice_print(&guess, word);
    return false;
}

static bool refuse_value(struct cli_options *options, const char *name, const char *value)
{
    refuse(options, "Invalid value for %s: '%s'", name, value);
    if (strcmp(name, "--cluster-weight") == 0)
        fprintf(stderr, "Spaces stand between the weights, not commas.\n");
    return false;
}

void cli_options_print_help(void)
{
    printf("eir-cli %s\n\nUsage: eir-cli [OPTIONS] [command [argument ...]]\n", EIR_VERSION);
    for (size_t i = 0; i < COUNT_OF(rows); ++i)
        if (rows[i].option.help != NULL)
            printf("  %-19s %-11s %s\n", rows[i].option.name,
                   rows[i].option.argument != NULL ? rows[i].option.argument : "",
                   rows[i].option.help);
    printf("\nExamples:\n"
           "  eir-cli -r 100 -i 1 INFO memory | grep used_memory_human:\n"
           "  eir-cli -x SET greeting < greeting.txt\n"
           "  eir-cli --scan --pattern 'user:*'\n"
           "  eir-cli --eval script.lua key1 key2 , argument1\n"
           "  eir-cli --cluster local up\n"
           "  eir-cli --ready    (in a container: exits with 0 if its server is ready)\n"
           "\nWithout a command, eir-cli starts an interactive prompt; type 'help' there.\n");
}

static bool read_environment(struct cli_options *options)
{
    static const struct {
        const char *name;
        bool (*apply)(struct reading *at);
    } variables[] = { { "VALKEYCLI_HOST", set_host },
                      { "VALKEYCLI_PORT", set_port },
                      { "VALKEYCLI_USER", set_user } };
    for (size_t i = 0; i < COUNT_OF(variables); i++) {
        const char *name = variables[i].name;
        struct reading at = { .options = options, .name = name, .value = getenv(name) };
        if (at.value != NULL && *at.value != '\0' && !variables[i].apply(&at))
            return refuse(options, "Invalid value in the variable %s.", name);
    }
    /* A forgotten variable must not choose the cluster that --cluster changes. */
    options->names_server = false;
    const char *password = getenv("VALKEYCLI_AUTH");
    if (password == NULL) password = getenv("REDISCLI_AUTH");
    if (password != NULL && *password != '\0')
        replace_text(&options->password, bytes_text(password));
    return true;
}

static enum cli_verb verb_of(const struct cli_options *options)
{
    const struct cluster_options *cluster = &options->cluster;
    switch (options->mode) {
    case CLI_MODE_HELP:
    case CLI_MODE_VERSION: break;
    case CLI_MODE_CLUSTER:
        return cli_verb_of_subcommand(cluster->subcommand,
                                      cluster->word_count > 0 ? cluster->words[0] : NULL);
    case CLI_MODE_LATENCY_DIST: return CLI_VERB_LATENCY_DIST;
    case CLI_MODE_LATENCY_HISTORY: return CLI_VERB_LATENCY_HISTORY;
    case CLI_MODE_LATENCY: return CLI_VERB_LATENCY;
    case CLI_MODE_REPLICA: return CLI_VERB_REPLICA;
    case CLI_MODE_RDB: return CLI_VERB_RDB;
    case CLI_MODE_FUNCTIONS_RDB: return CLI_VERB_FUNCTIONS_RDB;
    case CLI_MODE_PIPE: return CLI_VERB_PIPE;
    case CLI_MODE_BIGKEYS: return CLI_VERB_BIGKEYS;
    case CLI_MODE_MEMKEYS: return CLI_VERB_MEMKEYS;
    case CLI_MODE_HOTKEYS: return CLI_VERB_HOTKEYS;
    case CLI_MODE_STAT: return CLI_VERB_STAT;
    case CLI_MODE_SCAN: return CLI_VERB_SCAN;
    case CLI_MODE_LRU_TEST: return CLI_VERB_LRU_TEST;
    case CLI_MODE_INTRINSIC_LATENCY: return CLI_VERB_INTRINSIC_LATENCY;
    case CLI_MODE_HINT: return CLI_VERB_HINT;
    case CLI_MODE_EVAL: return options->debugs_script ? CLI_VERB_DEBUG : CLI_VERB_EVAL;
    case CLI_MODE_COMMAND: return options->argc > 0 ? CLI_VERB_COMMAND : CLI_VERB_SESSION;
    }
    return CLI_VERB_NONE;
}

/* Refuses what the verb would ignore. That includes words: `--scan 'tmp:*'` would list all keys,
 * perhaps to a pipe that deletes them. */
static bool check_verb(struct cli_options *options)
{
    enum cli_verb verb = verb_of(options);
    if (verb == CLI_VERB_NONE) return true;
    const char *refused = given_options_find_refused(&options->given, verb);
    if (refused != NULL) return refuse(options, OPTION_REFUSED, refused, cli_verb_name(verb));
    if (options->argc > 0 && (WITH_WORDS & OPTION_VERB(verb)) == 0)
        return refuse(options, "Unexpected argument for %s: '%s'", cli_verb_name(verb),
                      options->argv[0]);
    const char *conflict = cluster_options_find_conflict(&options->cluster);
    return conflict == NULL || refuse(options, "%s", conflict);
}

/* What each option alone cannot know. */
static bool check_together(struct cli_options *options)
{
    bool has_tag = false;
    const char *subcommand = options->cluster.subcommand;
    bool is_call = subcommand != NULL && cli_verb_of_subcommand(subcommand, NULL) == CLI_VERB_CALL;
    size_t count = is_call ? options->cluster.word_count : options->argc;
    char *const *words = is_call ? options->cluster.words : options->argv;
    for (size_t i = 0; options->tag != NULL && i < count; ++i)
        has_tag = has_tag || strcmp(words[i], options->tag) == 0;
    if (options->debugs_script && options->script_path == NULL)
        return refuse(options, "Options --ldb and --ldb-sync-mode require --eval.");
    if (options->debugs_script && cli_options_wants_json(options))
        return refuse(options, "Option --ldb does not support JSON output.");
    if (options->tag != NULL && options->reads_last_argument)
        return refuse(options, "Options -x and -X are mutually exclusive.");
    if (options->tag != NULL && !has_tag && count > 0)
        return refuse(options, "Using -X option but stdin tag not match.");
    return true;
}

bool cli_options_read(struct cli_options *options, int argc, char **argv)
{
    bool is_terminal = terminal_is_attached(TERMINAL_OUT);
    *options = (struct cli_options){ .mode = CLI_MODE_COMMAND,
                                     .host = memory_copy_text("127.0.0.1"),
                                     .port = 6379,
                                     .repeat = 1,
                                     .item_delimiter = "\n",
                                     .reply_delimiter = "\n",
                                     .shows_pushes = is_terminal,
                                     .samples = -1,
                                     .hotkeys_count = 16,
                                     .pipe_timeout_ms = 30000 };
    cluster_options_init(&options->cluster);
    options->cluster.program = argv[0];
    if (!read_environment(options)) return false;
    int index = 1;
    for (; index < argc && argv[index][0] == '-'; ++index) {
        size_t left = (size_t)(argc - index);
        struct option_match match =
            option_table_read(&cli_option_table, options, &options->given, left, argv + index);
        struct reading at = { .options = options, .name = argv[index], .value = match.value };
        const struct option_row *row = match.row;
        int taken = match.fault == OPTION_OK ? match.word_count : 0;
        if (row == NULL)
            taken = cluster_options_take(&options->cluster, &options->given, left, argv + index);
        if (taken < 0) return refuse_value(options, at.name, argv[index + 1]);
        if (strcmp(at.name, "-h") == 0 && taken == 0) {
            options->mode = CLI_MODE_HELP;
            return true;
        }
        if (taken == 0) return refuse_option(options, at.name);
        index += taken - 1;
        if (row != NULL && !apply_row(row, &at)) return false;
        index += (int)cluster_options_take_words(&options->cluster, (size_t)(argc - index - 1),
                                                 argv + index + 1);
    }
    options->argc = (size_t)(argc - index);
    options->argv = argv + index;
    if (!check_together(options) || !check_verb(options)) return false;
    /* Without AUTH the commands would run as the default user. A nopass user takes any password. */
    if (options->user != NULL && options->password == NULL)
        options->password = memory_copy_text("");
    if (options->format == CLI_FORMAT_AUTO)
        options->format = is_terminal ? CLI_FORMAT_TERMINAL : CLI_FORMAT_RAW;
    if (cli_options_wants_json(options) && options->protocol == 0) options->protocol = 3;
    char why[256];
    return channel_tls_prepare(&options->tls, why, sizeof(why)) || refuse(options, "%s", why);
}

void cli_options_fini(struct cli_options *options)
{
    tls_setup_destroy(options->tls.setup);
    memory_free(options->host);
    memory_free(options->user);
    memory_free(options->password);
    buffer_fini(&options->pattern);
}

bool cli_options_wants_json(const struct cli_options *options)
{
    return options->format == CLI_FORMAT_JSON || options->format == CLI_FORMAT_QUOTED_JSON;
}

FILE *cli_options_notes(const struct cli_options *options)
{
    return cli_options_wants_json(options) ? stderr : stdout;
}

bool cli_options_unquote(const char *text, struct buffer *into)
{
    struct request words;
    request_init(&words);
    bool is_right = request_split_line(bytes_text(text), &words) && words.argc == 1;
    if (is_right) buffer_append(into, words.argv[0]);
    request_fini(&words);
    return is_right;
}
