/* Reading the options: one row per option, one handler per kind of effect. */
#include "tools/client/options.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/terminal.h"
#include "resp/request.h"
#include "tools/common/advice.h"
#include "tools/common/option_table.h"
#include "tools/common/uri.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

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
    if (uri.database >= 0) options->database = (int)uri.database;
    uri_fini(&uri);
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
    at->options->database = (int)database;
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
#define FLAG(name, field, help) { { name, OPTION_FLAG, FIELD(field), NULL, 0, 0, help } }
#define TEXT(name, field, arg, help) { { name, OPTION_TEXT, FIELD(field), arg, 0, 0, help } }
#define CALL(name, apply, arg, help) { { name, OPTION_CUSTOM, 0, arg, 0, 0, help }, apply }
#define MODE(name, mode, help) { { name, OPTION_MODE, 0, NULL, 0, 0, help }, NULL, mode }
#define FORMAT(name, format, help) { { name, OPTION_FORMAT, 0, NULL, 0, 0, help }, NULL, format }

static const struct option_row rows[] = {
    CALL("-h", set_host, "<hostname>", "Server hostname (default: 127.0.0.1)."),
    CALL("-p", set_port, "<port>", "Server port (default: 6379)."),
    CALL("-t", set_timeout, "<seconds>", "Connection timeout; decimals allowed (default: none)."),
    TEXT("-s", socket_path, "<path>", "Unix socket, instead of hostname and port."),
    CALL("-a", set_password, "<password>", "Password. The variable VALKEYCLI_AUTH is safer."),
    CALL("--user", set_user, "<name>", "ACL user name for AUTH (or VALKEYCLI_USER)."),
    CALL("--pass", set_password, "<password>", "Alias of -a."),
    FLAG("--askpass", asks_password, "Prompt for the password."),
    FLAG("--no-auth-warning", is_quiet_of_password,
         "Do not warn about a password on the command line."),
    CALL("-u", set_uri, "<uri>", "Server URI: valkey://user:password@host:port/database"),
    CALL("-n", set_database, "<number>", "Database number."),
    CALL("-2", set_protocol, NULL, "Use RESP2."),
    CALL("-3", set_protocol, NULL, "Use RESP3."),
    CALL("-4", set_family, NULL, "Prefer IPv4."),
    CALL("-6", set_family, NULL, "Prefer IPv6."),
    FLAG("-c", follows_redirects, "Cluster mode: follow MOVED and ASK redirects."),
    FLAG("-e", fails_on_error, "Exit with an error code when the command fails."),
    CALL("-r", set_repeat, "<count>", "Run the command <count> times (-1: forever)."),
    CALL("-i", set_interval, "<seconds>", "Pause between repetitions; decimals allowed."),
    FLAG("-x", reads_last_argument, "Read the last argument from standard input."),
    TEXT("-X", tag, "<tag>", "Read the argument <tag> from standard input."),
    TEXT("-d", item_delimiter, "<text>", "Delimiter between items of a raw reply (default: \\n)."),
    TEXT("-D", reply_delimiter, "<text>", "Delimiter after a raw reply (default: \\n)."),
    FORMAT("--raw", CLI_FORMAT_RAW, "Print raw replies (default if the output is not a terminal)."),
    FORMAT("--no-raw", CLI_FORMAT_TERMINAL, "Format replies even if the output is not a terminal."),
    FORMAT("--csv", CLI_FORMAT_CSV, "Print replies as CSV."),
    FORMAT("--json", CLI_FORMAT_JSON, "Print replies as JSON (RESP3 unless -2 is given)."),
    FORMAT("--quoted-json", CLI_FORMAT_QUOTED_JSON,
           "Like --json, with non-ASCII characters escaped."),
    FLAG("--quoted-input", has_quoted_input, "Parse the arguments as quoted strings."),
    CALL("--show-pushes", set_pushes, "<yn>", "Print RESP3 pushes (default: on a terminal)."),
    MODE("--pipe", CLI_MODE_PIPE, "Send RESP requests from standard input and count the replies."),
    CALL("--pipe-timeout", set_pipe_timeout, "<seconds>",
         "Abort --pipe if no reply arrives for this long (default: 30)."),
    MODE("--scan", CLI_MODE_SCAN, "List keys with SCAN."),
    MODE("--bigkeys", CLI_MODE_BIGKEYS, "Find the keys with the most elements, per type."),
    MODE("--memkeys", CLI_MODE_MEMKEYS, "Find the keys that use the most memory."),
    CALL("--memkeys-samples", set_samples, "<count>",
         "Like --memkeys, sampling <count> elements per key (0: all)."),
    MODE("--hotkeys", CLI_MODE_HOTKEYS,
         "Find the most accessed keys; needs an LFU maxmemory-policy."),
    CALL("--hotkeys-count", set_hotkeys_count, "<count>",
         "Like --hotkeys, listing <count> keys (default: 16)."),
    CALL("--pattern", set_pattern, "<glob>",
         "Key pattern for --scan, --bigkeys, --memkeys, --hotkeys."),
    CALL("--quoted-pattern", set_quoted_pattern, "<glob>",
         "Like --pattern, given as a quoted string."),
    CALL("--count", set_count, "<count>", "COUNT of each SCAN (default: 10)."),
    MODE("--stat", CLI_MODE_STAT, "Print server statistics every second (or every -i)."),
    MODE("--latency", CLI_MODE_LATENCY, "Measure PING latency; on a terminal, until Ctrl-C."),
    MODE("--latency-history", CLI_MODE_LATENCY_HISTORY,
         "Like --latency, restarting every 15 seconds (or every -i)."),
    MODE("--latency-dist", CLI_MODE_LATENCY_DIST,
         "Show the latency distribution; needs 256 colours."),
    CALL("--intrinsic-latency", set_intrinsic_latency, "<seconds>",
         "Measure this machine's scheduling latency; needs no server."),
    CALL("--lru-test", set_lru_test, "<keys>",
         "Simulate a cache workload: 80% of requests for 20% of the keys."),
    CALL("--rdb", set_rdb, "<file>",
         "Save a snapshot of the server to a file (-: standard output)."),
    CALL("--functions-rdb", set_rdb, "<file>", "Like --rdb, with functions but no keys."),
    MODE("--replica", CLI_MODE_REPLICA, "Act as a replica and print the commands received."),
    CALL("--eval", set_script, "<file>",
         "Run a Lua script; pass keys, then a comma, then arguments."),
    CALL("--ldb", set_debugger, NULL,
         "Debug the --eval script. Needs a Valkey server: Eir has no debugger."),
    CALL("--ldb-sync-mode", set_debugger, NULL,
         "Like --ldb, but blocks the server and keeps the script's writes."),
    FLAG("--tls", tls.is_wanted, "Connect with TLS."),
    TEXT("--sni", tls.name, "<host>", "Server name for TLS (SNI)."),
    TEXT("--cacert", tls.options.ca_file, "<file>",
         "CA certificates to trust (default: the system's)."),
    TEXT("--cacertdir", tls.options.ca_directory, "<dir>",
         "Directory of CA certificates to trust."),
    FLAG("--insecure", tls.options.trusts_all, "Do not verify the server's certificate."),
    TEXT("--cert", tls.options.client.certificate_file, "<file>", "Client certificate."),
    TEXT("--key", tls.options.client.key_file, "<file>", "Private key of the client certificate."),
    TEXT("--tls-ciphers", tls.options.ciphers, "<list>", "Ciphers for TLS 1.2 and earlier."),
    TEXT("--tls-ciphersuites", tls.options.ciphersuites, "<list>", "Cipher suites for TLS 1.3."),
    FLAG("--mptcp", is_multipath, "Connect with Multipath TCP."),
    CALL("--verbose", ignore, NULL, "Accepted for compatibility; has no effect."),
    CALL("--cluster", set_cluster, "<command>",
         "Manage a cluster; '--cluster help' lists the subcommands."),
    MODE("--help", CLI_MODE_HELP, "Print this help."),
    MODE("--version", CLI_MODE_VERSION, "Print the version."),
    MODE("-v", CLI_MODE_VERSION, NULL),
    CALL("--test_hint", set_hint, "<line>", NULL),
};
/* clang-format on */

static const struct tool_option_table table = { OPTION_ROWS(rows) };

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
    const struct tool_option *exact = option_table_find(&table, guess.typed);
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

/* What each option alone cannot know. */
static bool check_together(struct cli_options *options)
{
    bool has_tag = false;
    for (size_t i = 0; options->tag != NULL && i < options->argc; ++i)
        has_tag = has_tag || strcmp(options->argv[i], options->tag) == 0;
    if (options->debugs_script && options->script_path == NULL)
        return refuse(options, "Options --ldb and --ldb-sync-mode require --eval.");
    if (options->debugs_script && cli_options_wants_json(options))
        return refuse(options, "Option --ldb does not support JSON output.");
    if (options->tag != NULL && options->reads_last_argument)
        return refuse(options, "Options -x and -X are mutually exclusive.");
    if (options->tag != NULL && !has_tag && options->argc > 0)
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
        struct option_match match =
            option_table_read(&table, options, (size_t)(argc - index), argv + index);
        struct reading at = { .options = options, .name = argv[index], .value = match.value };
        const struct option_row *row = match.row;
        int taken = match.fault == OPTION_OK ? match.word_count : 0;
        if (row == NULL)
            taken = cluster_options_take(&options->cluster, (size_t)(argc - index), argv + index);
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
    if (!check_together(options)) return false;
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
