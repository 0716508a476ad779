/* The verbs and options of --cluster local, one row each. Options may stand anywhere. */
#include "tools/local/options.h"

#include "base/memory.h"
#include "base/number.h"
#include "base/spelling.h"
#include "resp/request.h"
#include "tools/common/option_table.h"
#include "tools/local/state.h"

struct verb_row {
    const char *name;
    const char *argument; /* the subcommand's argument as the help shows it; "" if it takes none */
    const char *help;
};

enum { OPTION_SECONDS = OPTION_CUSTOM, OPTION_LIST };

#define FIELD(name) offsetof(struct local_options, name)
#define FOR(verb)   OPTION_VERB(VERB_##verb)
#define CREATING    (FOR(UP) | FOR(DEMO))

/* clang-format off */
static const struct verb_row verbs[VERB_COUNT] = {
    [VERB_UP] = { "up", "", "start a new, empty cluster, and wait until it serves" },
    [VERB_STATUS] = { "status", "", "show the role and the slots of each node" },
    [VERB_KILL] = { "kill", "NODE", "end it by SIGKILL, as in a crash" },
    [VERB_STOP] = { "stop", "NODE", "shut it down gracefully" },
    [VERB_PAUSE] = { "pause", "NODE", "freeze it by SIGSTOP, like a host that hangs" },
    [VERB_START] = { "start", "NODE", "start or resume it, and wait until it is in sync" },
    [VERB_RESTART] = { "restart", "NODE", "stop it and start it" },
    [VERB_ISOLATE] = { "isolate", "NODE", "cut it off from the other nodes, but not from clients" },
    [VERB_HEAL] = { "heal", "", "reconnect all isolated nodes, and wait until they are in sync" },
    [VERB_WAIT] = { "wait", "", "wait until the cluster has settled, as after a failover" },
    [VERB_RESET] = { "reset", "", "make the cluster whole and empty, if need be with new nodes" },
    [VERB_ANNOUNCE] = { "announce", "HOST", "tell clients where the ports are published" },
    [VERB_ADD] = { "add", "COUNT", "start more nodes, which join as spares" },
    [VERB_LOGS] = { "logs", "NODE", "print the end of its log" },
    [VERB_DOWN] = { "down", "", "end all nodes and remove their data" },
    [VERB_DEMO] = { "demo", "", "start a cluster, kill a primary, and show the failover" },
    [VERB_HELP] = { "help", "", "print this help" },
};

static const struct tool_option rows[] = {
    { "--dir", OPTION_TEXT, FIELD(directory), "<path>", 0, 0,
      "The cluster's directory (default: eir-cluster).", ALL_VERBS },
    { "--timeout", OPTION_SECONDS, FIELD(timeout_ms), "<seconds>", 0, 0,
      "How long to wait for anything (default: 60).", ALL_VERBS },
    { "--shards", OPTION_NUMBER, FIELD(shards), "<count>", 1, 16384,
      "up: shards (default: 3).", CREATING },
    { "--cluster-shards", OPTION_NUMBER, FIELD(shards), "", 1, 16384, NULL, CREATING },
    { "--replicas", OPTION_NUMBER, FIELD(replicas), "<count>", 0, 1000,
      "up: replicas per shard (default: 1).", CREATING },
    { "--cluster-replicas", OPTION_NUMBER, FIELD(replicas), "", 0, 1000, NULL, CREATING },
    { "--port", OPTION_NUMBER, FIELD(port), "<port>", 0, LOCAL_PORT_MAX,
      "up: the port of node 0 (default: 7000); 0 finds free ports.", CREATING },
    { "-p", OPTION_NUMBER, FIELD(port), "", 0, LOCAL_PORT_MAX, NULL, CREATING },
    { "--http-port", OPTION_NUMBER, FIELD(http_port), "<port>", 0, UINT16_MAX,
      "up: the HTTP port of node 0; the others follow.", CREATING },
    { "--option", OPTION_LIST, FIELD(server_options), "<name=value>", 0, 0,
      "up: an option of every node; may be repeated.", CREATING },
    { "--tls", OPTION_FLAG, FIELD(has_tls), NULL, 0, 0,
      "up: encrypt everything, with certificates made for it.", CREATING },
    { "--standalone", OPTION_FLAG, FIELD(is_standalone), NULL, 0, 0,
      "up: one shard with 2 replicas, for clients that know no cluster.", FOR(UP) },
    { "--proxy", OPTION_FLAG, FIELD(has_proxy), NULL, 0, 0,
      "up: add proxy-port. announce: serve cluster clients there.", FOR(UP) | FOR(ANNOUNCE) },
    { "--proxy-port", OPTION_NUMBER, FIELD(proxy_port), "<port>", 1, UINT16_MAX,
      "up: --proxy, with this port for node 0; the others follow.", FOR(UP) },
    { "--announce", OPTION_TEXT, FIELD(host), "<host>", 0, 0,
      "up: send clients to this host, not to 127.0.0.1.", FOR(UP) },
    { "--foreground", OPTION_FLAG, FIELD(is_foreground), NULL, 0, 0,
      "up: stay, restart nodes that crash, and end all on SIGTERM.", FOR(UP) },
    { "--server", OPTION_TEXT, FIELD(server), "<program>", 0, 0,
      "up: the server (default: eir-server beside eir-cli, or in PATH).", CREATING },
    { "--form", OPTION_TEXT, FIELD(form), "<how>", 0, 0,
      "up: form it by seeds, commands or valkey-cli (default: auto).", CREATING },
    { "--json", OPTION_FLAG, FIELD(is_json), NULL, 0, 0,
      "Print JSON, with the address, role and id of each node.", ALL_VERBS },
    { "--check", OPTION_FLAG, FIELD(checks), NULL, 0, 0,
      "status: exit with 1 unless all slots are served.", FOR(STATUS) },
    { "--signal", OPTION_TEXT, FIELD(signal), "<name>", 0, 0,
      "kill: the signal (default: KILL).", FOR(KILL) },
    { "--lines", OPTION_NUMBER, FIELD(lines), "<count>", INT64_MIN + 1, INT64_MAX,
      "logs: how many lines (default: 40; 0: all).", FOR(LOGS) },
    { "--keys", OPTION_NUMBER, FIELD(keys), "<count>", 0, INT32_MAX,
      "demo: keys to write first (default: 2000).", FOR(DEMO) },
};
/* clang-format on */

static const struct tool_option_table table = { OPTION_ROWS(rows), .allows_equals = true };

void local_options_init(struct local_options *options)
{
    *options = (struct local_options){ .verb = VERB_COUNT,
                                       .directory = LOCAL_DIRECTORY,
                                       .form = "auto",
                                       .signal = "KILL",
                                       .shards = -1,
                                       .replicas = -1,
                                       .port = 7000,
                                       .lines = 40,
                                       .keys = 2000,
                                       .timeout_ms = 60000 };
}

void local_options_inherit(struct local_options *options, const struct given_options *general)
{
    for (size_t i = 0; i < general->count; i++) {
        const struct tool_option *own =
            option_table_find(&table, bytes_text(general->rows[i]->name));
        /* Before --cluster, --tls is an option of the connection, which every verb takes. */
        if (own != NULL && own->offset != FIELD(has_tls)) given_options_add(&options->given, own);
    }
}

void local_options_fini(struct local_options *options)
{
    words_fini(&options->server_options);
    words_fini(&options->more);
}

void local_options_append_help(struct buffer *into)
{
    buffer_append_text(into, "Usage: eir-cli --cluster local VERB [OPTIONS]\n\n"
                             "Runs a cluster for tests on this machine, on 127.0.0.1.\n\n");
    for (size_t i = 0; i < VERB_COUNT; i++)
        buffer_printf(into, "  %-8s %-6s %s\n", verbs[i].name, verbs[i].argument, verbs[i].help);
    buffer_append_text(
        into, "\nNODE is a node's number, its port, primary:N, replica:N or all.\n"
              "After --, up takes options in the server's own form.\n"
              "After its HOST, announce takes pairs such as 7000=32771, or - to read\n"
              "the output of `docker port`; without them the ports keep their numbers.\n\n");
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        const struct tool_option *option = &rows[i];
        if (option->help != NULL)
            buffer_printf(into, "  %-12s %-12s %s\n", option->name,
                          option->argument != NULL ? option->argument : "", option->help);
    }
}

static char *store_custom(struct local_options *options, const struct tool_option *option,
                          const char *value)
{
    void *field = (char *)options + option->offset;
    if (option->kind == OPTION_LIST) words_add(field, value, (char *)NULL);
    if (option->kind != OPTION_SECONDS) return NULL;
    double seconds;
    if (!number_parse_double(bytes_text(value), &seconds) || seconds < 0)
        return word_format("%s needs a number of seconds, not '%s'", option->name, value);
    *(time_ms *)field = (time_ms)(MIN(seconds, 1e9) * 1000);
    return NULL;
}

static char *refuse_name(const char *kind, const struct guess *guess)
{
    int size = (int)guess->typed.size;
    if (guess->name == NULL)
        return word_format("no %s is called '%.*s'", kind, size, guess->typed.data);
    return word_format("no %s is called '%.*s' (did you mean %s?)", kind, size, guess->typed.data,
                       guess->name);
}

static char *refuse_option(const struct local_options *options, const char *word)
{
    struct bytes name = bytes_of(word, strcspn(word, "="));
    struct guess guess = { .typed = name };
    for (size_t i = 0; i < COUNT_OF(rows); i++) guess_offer(&guess, rows[i].name, NULL);
    char *fault = refuse_name("option", &guess);
    if (options->verb != VERB_UP || !bytes_starts_with(name, BYTES("--"))) return fault;
    char *hint = word_format("%s; for an option of the server write --option %.*s=VALUE", fault,
                             (int)name.size - 2, name.data + 2);
    memory_free(fault);
    return hint;
}

/* Reads "--name", "--name value" or "--name=value" at argv[*at]. */
static char *take_option(struct local_options *options, size_t argc, char **argv, size_t *at)
{
    struct option_match match =
        option_table_read(&table, options, &options->given, argc - *at, argv + *at);
    const struct tool_option *row = match.row;
    if (row == NULL) return refuse_option(options, argv[*at]);
    *at += (size_t)match.word_count - 1;
    const char *name = row->name;
    switch (match.fault) {
    case OPTION_MISSING_VALUE: return word_format("%s needs a value", name);
    case OPTION_UNEXPECTED_VALUE: return word_format("%s takes no value", name);
    case OPTION_NOT_A_NUMBER: return word_format("%s needs a number, not '%s'", name, match.value);
    case OPTION_OUT_OF_RANGE:
        return word_format("%s must be from %lld to %lld", name, (long long)row->low,
                           (long long)row->high);
    default: return store_custom(options, row, match.value);
    }
}

static char *take_word(struct local_options *options, const char *word)
{
    if (options->verb == VERB_COUNT) {
        struct guess guess = { .typed = bytes_text(word) };
        for (enum local_verb verb = VERB_UP; verb < VERB_COUNT; verb++) {
            if (strcmp(verbs[verb].name, word) == 0) options->verb = verb;
            guess_offer(&guess, verbs[verb].name, NULL);
        }
        return options->verb == VERB_COUNT ? refuse_name("verb", &guess) : NULL;
    }
    if (options->argument != NULL && options->verb == VERB_ANNOUNCE) {
        words_add(&options->more, word, (char *)NULL);
        return NULL;
    }
    if (options->argument != NULL || verbs[options->verb].argument[0] == '\0')
        return word_format("unexpected argument '%s'", word);
    options->argument = word;
    return NULL;
}

/* Adds the server options in `argv` to `list` as lines of a configuration, by the rules of the
 * server's own command line (config/arguments.c): an option may have its values in the same word,
 * and the word after a bare name is a value, even if it begins with "--". */
static char *take_server_options(struct word_list *list, size_t argc, char **argv)
{
    size_t first = list->count, size;
    bool wants_value = false;
    for (size_t i = 0; i < argc; i++) {
        if (strcmp(argv[i], "--") == 0) continue;
        if (!wants_value && bytes_starts_with(bytes_text(argv[i]), BYTES("--"))) {
            words_add(list, argv[i] + 2, (char *)NULL);
            wants_value =
                strpbrk(argv[i], "= ") == NULL && !bytes_is_word(bytes_text(argv[i]), "--save");
            continue;
        }
        if (list->count == first) return word_format("'%s' is no option of the server", argv[i]);
        struct buffer line = { 0 };
        buffer_append_text(&line, list->items[list->count - 1]);
        /* A user's name has no space, so the word that begins with it may hold the rules too. */
        char separator = bytes_is_word(buffer_bytes(&line), "user") ? ' ' : '\0';
        struct bytes rest = bytes_text(argv[i]), value;
        while (bytes_next_part(&rest, separator, &value)) {
            buffer_append_byte(&line, ' ');
            buffer_append_quoted(&line, value);
        }
        memory_free(list->items[list->count - 1]);
        list->items[list->count - 1] = buffer_take(&line, &size);
        wants_value = false;
    }
    return NULL;
}

struct bytes server_option_name(const char *option)
{
    option += strspn(option, "-");
    return bytes_of(option, strcspn(option, "= "));
}

bool server_option_read_password(const char *option, struct buffer *password)
{
    struct bytes name = server_option_name(option);
    if (!bytes_is_word(name, "requirepass")) return false;
    const char *rest = name.data + name.size;
    struct request line;
    request_init(&line);
    bool is_line = rest[0] == ' ';
    bool is_valid = !is_line || (request_split_line(bytes_text(rest), &line) && line.argc == 1);
    if (is_valid) {
        buffer_clear(password);
        buffer_append(password, is_line ? line.argv[0] : bytes_text(rest + (rest[0] == '=')));
    }
    request_fini(&line);
    return is_valid;
}

bool server_options_find_password(const struct word_list *options, struct buffer *password)
{
    bool is_found = false;
    for (size_t i = 0; i < options->count; i++)
        is_found |= server_option_read_password(options->items[i], password);
    return is_found;
}

void server_option_print_password(struct bytes password, struct buffer *into)
{
    buffer_append_text(into, "requirepass ");
    buffer_append_quoted(into, password);
    buffer_append_byte(into, '\n');
}

static char *complete(struct local_options *options)
{
    if (options->verb == VERB_COUNT) return word_format("a verb is missing");
    const struct verb_row *verb = &verbs[options->verb];
    const char *refused = given_options_find_refused(&options->given, options->verb);
    if (refused != NULL) return word_format(OPTION_REFUSED, refused, verb->name);
    if (verb->argument[0] != '\0' && options->argument == NULL)
        return word_format("%s needs a %s", verb->name, verb->argument);
    if (options->directory[0] == '\0') options->directory = ".";
    if (local_form_find(bytes_text(options->form)) == FORM_COUNT)
        return word_format("--form must be auto, seeds, commands or valkey-cli");
    options->has_proxy |= options->proxy_port != 0;
    if (options->is_standalone && options->shards > 1)
        return word_format("--standalone has one shard");
    if (options->is_standalone && options->has_proxy)
        return word_format("--standalone and --proxy exclude each other");
    if (options->shards < 0) options->shards = options->is_standalone ? 1 : 3;
    if (options->replicas < 0) options->replicas = options->is_standalone ? 2 : 1;
    /* --proxy is refused for a single node, which never enters the consensus mode that a proxy
     * needs. */
    if (options->has_proxy && options->shards == 1 && options->replicas == 0)
        return word_format("--proxy needs at least two nodes");
    return NULL;
}

char *local_options_read(struct local_options *options, size_t argc, char **argv)
{
    char *fault = NULL;
    /* --json is looked for first, so that a mistake before it is reported as JSON too. */
    for (size_t at = 0; at < argc && strcmp(argv[at], "--") != 0; at++)
        options->is_json |= strcmp(argv[at], "--json") == 0;
    for (size_t at = 0; at < argc && fault == NULL; at++) {
        const char *word = argv[at];
        if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
            options->verb = VERB_HELP;
            return NULL;
        }
        if (strcmp(word, "--") == 0 && options->verb == VERB_UP) {
            fault = take_server_options(&options->server_options, argc - at, argv + at);
            break;
        }
        bool is_option = word[0] == '-' && word[1] != '\0' && (word[1] < '0' || word[1] > '9');
        fault = is_option ? take_option(options, argc, argv, &at) : take_word(options, word);
    }
    return fault != NULL ? fault : complete(options);
}
