/* The verbs and options of --cluster local, one row each. Options may stand anywhere. */
#include "tools/local/options.h"

#include "base/memory.h"
#include "base/number.h"
#include "base/spelling.h"
#include "tools/local/state.h"

struct verb_row {
    const char *name;
    const char *argument; /* "": it takes none */
    const char *help;
};

enum option_kind { KIND_FLAG, KIND_TEXT, KIND_INTEGER, KIND_SECONDS, KIND_LIST };

struct local_row {
    const char *name;
    const char *value; /* for the help */
    unsigned verbs;    /* that take it */
    enum option_kind kind;
    size_t offset;
    int64_t least, most;
    const char *help; /* NULL: another name of an option */
};

#define FIELD(name) offsetof(struct local_options, name)
#define FOR(verb)   (1U << VERB_##verb)
#define CREATING    (FOR(UP) | FOR(DEMO))
#define ALL         (~0U)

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

static const struct local_row rows[] = {
    { "--dir", "<path>", ALL, KIND_TEXT, FIELD(directory), 0, 0,
      "The cluster's directory (default: eir-cluster)." },
    { "--timeout", "<seconds>", ALL, KIND_SECONDS, FIELD(timeout_ms), 0, 0,
      "How long to wait for anything (default: 60)." },
    { "--shards", "<count>", CREATING, KIND_INTEGER, FIELD(shards), 1, 16384,
      "up: shards (default: 3)." },
    { "--cluster-shards", "", CREATING, KIND_INTEGER, FIELD(shards), 1, 16384, NULL },
    { "--replicas", "<count>", CREATING, KIND_INTEGER, FIELD(replicas), 0, 1000,
      "up: replicas per shard (default: 1)." },
    { "--cluster-replicas", "", CREATING, KIND_INTEGER, FIELD(replicas), 0, 1000, NULL },
    { "--port", "<port>", CREATING, KIND_INTEGER, FIELD(port), 0, LOCAL_PORT_MAX,
      "up: the port of node 0 (default: 7000); 0 finds free ports." },
    { "-p", "", CREATING, KIND_INTEGER, FIELD(port), 0, LOCAL_PORT_MAX, NULL },
    { "--http-port", "<port>", CREATING, KIND_INTEGER, FIELD(http_port), 0, UINT16_MAX,
      "up: the HTTP port of node 0; the others follow." },
    { "--option", "<name=value>", CREATING, KIND_LIST, FIELD(server_options), 0, 0,
      "up: an option of every node; may be repeated." },
    { "--tls", "", CREATING, KIND_FLAG, FIELD(has_tls), 0, 0,
      "up: encrypt everything, with certificates made for it." },
    { "--standalone", "", FOR(UP), KIND_FLAG, FIELD(is_standalone), 0, 0,
      "up: one shard with 2 replicas, for clients that know no cluster." },
    { "--proxy", "", FOR(UP) | FOR(ANNOUNCE), KIND_FLAG, FIELD(has_proxy), 0, 0,
      "up: add proxy-port. announce: serve cluster clients there." },
    { "--proxy-port", "<port>", FOR(UP), KIND_INTEGER, FIELD(proxy_port), 1, UINT16_MAX,
      "up: --proxy, with this port for node 0; the others follow." },
    { "--announce", "<host>", FOR(UP), KIND_TEXT, FIELD(host), 0, 0,
      "up: send clients to this host, not to 127.0.0.1." },
    { "--foreground", "", FOR(UP), KIND_FLAG, FIELD(is_foreground), 0, 0,
      "up: stay, restart nodes that crash, and end all on SIGTERM." },
    { "--server", "<program>", CREATING, KIND_TEXT, FIELD(server), 0, 0,
      "up: the server (default: eir-server beside eir-cli, or in PATH)." },
    { "--form", "<how>", CREATING, KIND_TEXT, FIELD(form), 0, 0,
      "up: form it by seeds, commands or valkey-cli (default: auto)." },
    { "--json", "", ALL, KIND_FLAG, FIELD(is_json), 0, 0,
      "Print JSON, with the address, role and id of each node." },
    { "--check", "", FOR(STATUS), KIND_FLAG, FIELD(checks), 0, 0,
      "status: exit with 1 unless all slots are served." },
    { "--signal", "<name>", FOR(KILL), KIND_TEXT, FIELD(signal), 0, 0,
      "kill: the signal (default: KILL)." },
    { "--lines", "<count>", FOR(LOGS), KIND_INTEGER, FIELD(lines), INT64_MIN + 1, INT64_MAX,
      "logs: how many lines (default: 40; 0: all)." },
    { "--keys", "<count>", FOR(DEMO), KIND_INTEGER, FIELD(keys), 0, INT32_MAX,
      "demo: keys to write first (default: 2000)." },
};
/* clang-format on */

void local_options_init(struct local_options *options)
{
    *options = (struct local_options){ .verb = VERB_COUNT,
                                       .directory = "eir-cluster",
                                       .form = "auto",
                                       .signal = "KILL",
                                       .shards = -1,
                                       .replicas = -1,
                                       .port = 7000,
                                       .lines = 40,
                                       .keys = 2000,
                                       .timeout_ms = 60000 };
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
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (rows[i].help != NULL)
            buffer_printf(into, "  %-12s %-12s %s\n", rows[i].name, rows[i].value, rows[i].help);
}

static char *set_value(struct local_options *options, const struct local_row *row,
                       const char *value)
{
    void *field = (char *)options + row->offset;
    int64_t number;
    double seconds;
    switch (row->kind) {
    case KIND_FLAG: *(bool *)field = true; break;
    case KIND_TEXT: *(const char **)field = value; break;
    case KIND_LIST: words_add(field, value, (char *)NULL); break;
    case KIND_SECONDS:
        if (!number_parse_double(bytes_text(value), &seconds) || seconds < 0)
            return word_format("%s needs a number of seconds, not '%s'", row->name, value);
        *(time_ms *)field = (time_ms)(MIN(seconds, 1e9) * 1000);
        break;
    case KIND_INTEGER:
        if (!number_parse(bytes_text(value), &number))
            return word_format("%s needs a number, not '%s'", row->name, value);
        if (number < row->least || number > row->most)
            return word_format("%s must be from %lld to %lld", row->name, (long long)row->least,
                               (long long)row->most);
        *(int64_t *)field = number;
        break;
    }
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

/* Reads "--name", "--name value" or "--name=value" at argv[*at], and notes its row in `given`. */
static char *take_option(struct local_options *options, size_t argc, char **argv, size_t *at,
                         bool *given)
{
    const char *word = argv[*at];
    struct bytes name = bytes_of(word, strcspn(word, "="));
    const char *value = word[name.size] == '=' ? word + name.size + 1 : NULL;
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        const struct local_row *row = &rows[i];
        if (!bytes_equal(name, bytes_text(row->name))) continue;
        given[i] = true;
        if (row->kind == KIND_FLAG)
            return value == NULL ? set_value(options, row, "")
                                 : word_format("%s takes no value", row->name);
        if (value == NULL && *at + 1 == argc) return word_format("%s needs a value", row->name);
        return set_value(options, row, value != NULL ? value : argv[++*at]);
    }
    struct guess guess = { .typed = name };
    for (size_t i = 0; i < COUNT_OF(rows); i++) guess_offer(&guess, rows[i].name, NULL);
    char *fault = refuse_name("option", &guess);
    if (options->verb != VERB_UP || !bytes_starts_with(name, BYTES("--"))) return fault;
    char *hint = word_format("%s; for an option of the server write --option %.*s=VALUE", fault,
                             (int)name.size - 2, name.data + 2);
    memory_free(fault);
    return hint;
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

/* "--save 60 1" becomes "save=60 1". */
static char *take_server_options(struct word_list *list, size_t argc, char **argv)
{
    size_t first = list->count;
    bool has_value = false;
    for (size_t i = 0; i < argc; i++) {
        if (strcmp(argv[i], "--") == 0) continue;
        if (bytes_starts_with(bytes_text(argv[i]), BYTES("--"))) {
            words_adopt(list, word_format("%s=", argv[i] + 2));
            has_value = false;
            continue;
        }
        if (list->count == first) return word_format("'%s' is no option of the server", argv[i]);
        char *before = list->items[list->count - 1];
        list->items[list->count - 1] = word_format("%s%s%s", before, has_value ? " " : "", argv[i]);
        memory_free(before);
        has_value = true;
    }
    return NULL;
}

static char *complete(struct local_options *options, const bool *given)
{
    if (options->verb == VERB_COUNT) return word_format("a verb is missing");
    const struct verb_row *verb = &verbs[options->verb];
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (given[i] && (rows[i].verbs & 1U << options->verb) == 0)
            return word_format("%s is no option of %s", rows[i].name, verb->name);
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
    /* A single node never enters consensus mode. */
    if (options->has_proxy && options->shards == 1 && options->replicas == 0)
        return word_format("--proxy needs at least two nodes");
    return NULL;
}

char *local_options_read(struct local_options *options, size_t argc, char **argv)
{
    bool given[COUNT_OF(rows)] = { false };
    char *fault = NULL;
    /* A mistake before it is reported as JSON too. */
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
        fault = is_option ? take_option(options, argc, argv, &at, given) : take_word(options, word);
    }
    return fault != NULL ? fault : complete(options, given);
}
