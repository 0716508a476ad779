/* Reading the options: one row per option, which says where its value goes.
 *
 * The letters and words are valkey-benchmark's, so that scripts run unchanged; what is ours stands
 * behind them. */
#include "tools/benchmark/options.h"

#include "base/memory.h"
#include "tools/benchmark/tests.h"
#include "tools/common/advice.h"
#include "tools/common/option_table.h"
#include "tools/common/uri.h"
#include <stdio.h>
#include <stdlib.h>

enum { OPTION_NUMBERS = OPTION_CUSTOM, OPTION_PEER, OPTION_URI, OPTION_UNSUPPORTED };

#define PLACE(field) offsetof(struct benchmark_options, field)

/* clang-format off */
#define FOR(verb)      OPTION_VERB(BENCHMARK_##verb)
#define LOADING        (FOR(TESTS) | FOR(COMMAND))
#define CONNECTING     (LOADING | FOR(WAIT))
/* These comparisons run each test of -t for all combinations of -c, -d and -P. */
#define PIPELINED_GRID (FOR(COMPARE) | FOR(CPU) | FOR(CLUSTER))
#define GRID           (PIPELINED_GRID | FOR(LATENCY))

static const char *const verb_names[BENCHMARK_VERB_COUNT] = {
    [BENCHMARK_TESTS] = "the standard tests",
    [BENCHMARK_COMMAND] = "a custom command",
    [BENCHMARK_WAIT] = "-I",
    [BENCHMARK_COMPARE] = "--compare",
    [BENCHMARK_CPU] = "--scenario cpu",
    [BENCHMARK_LATENCY] = "--scenario latency",
    [BENCHMARK_MEMORY] = "--scenario memory",
    [BENCHMARK_GROWTH] = "--scenario growth",
    [BENCHMARK_IDLE] = "--scenario idle",
    [BENCHMARK_CLUSTER] = "--scenario cluster",
    [BENCHMARK_TYPES] = "--scenario types",
    [BENCHMARK_ELEMENTS] = "--scenario elements",
    [BENCHMARK_CACHE] = "--scenario cache",
    [BENCHMARK_SNAPSHOT] = "--scenario snapshot",
    [BENCHMARK_SEARCH] = "--scenario search",
    [BENCHMARK_SEARCH_SHARDS] = "--scenario search-shards",
    [BENCHMARK_VECTORS] = "--scenario vectors",
    [BENCHMARK_FAIRNESS] = "--scenario fairness",
    [BENCHMARK_REPLICA] = "--scenario replica",
    [BENCHMARK_SCRIPTS] = "--scenario scripts",
    [BENCHMARK_THREADS] = "--scenario threads",
    [BENCHMARK_PROXY] = "--scenario proxy",
    [BENCHMARK_SWEEP] = "--scenario sweep",
};

static const struct tool_option rows[] = {
    { "-h", OPTION_OWN_TEXT, PLACE(host), "<hostname>", 0, 0,
      "Server hostname (default 127.0.0.1)", CONNECTING },
    { "-p", OPTION_NUMBER, PLACE(port), "<port>", 0, 65535, "Server port (default 6379)",
      CONNECTING },
    { "-s", OPTION_TEXT, PLACE(socket_path), "<socket>", 0, 0,
      "Server socket (overrides host and port)", CONNECTING },
    { "-a", OPTION_OWN_TEXT, PLACE(password), "<password>", 0, 0, "Password", CONNECTING },
    { "--user", OPTION_OWN_TEXT, PLACE(user), "<username>", 0, 0,
      "ACL user name for AUTH; needs -a", CONNECTING },
    { "-u", OPTION_URI, 0, "<uri>", 0, 0, "Server URI: valkey://user:password@host:port/dbnum",
      CONNECTING },
    { "-c", OPTION_NUMBERS, PLACE(clients), "<clients>", 1, 1000000,
      "Parallel connections (default 50)",
      CONNECTING | GRID | FOR(GROWTH) | FOR(TYPES) | FOR(FAIRNESS) | FOR(REPLICA) | FOR(SCRIPTS) |
      FOR(THREADS) | FOR(PROXY) | FOR(SWEEP) },
    { "-n", OPTION_NUMBER, PLACE(request_count), "<requests>", 1, INT64_MAX,
      "Total number of requests (default 100000)",
      LOADING | GRID | FOR(TYPES) | FOR(SCRIPTS) | FOR(CACHE) | FOR(SEARCH) | FOR(SEARCH_SHARDS) |
      FOR(VECTORS) | FOR(THREADS) | FOR(PROXY) | FOR(SWEEP) },
    { "--duration", OPTION_NUMBER, PLACE(duration_s), "<seconds>", 1, 1000000,
      "Run each test for this long (not with -n)",
      LOADING | FOR(GROWTH) | FOR(IDLE) | FOR(FAIRNESS) | FOR(REPLICA) | FOR(THREADS) |
      FOR(PROXY) | FOR(VECTORS) },
    { "--warmup", OPTION_NUMBER, PLACE(warmup_s), "<seconds>", 1, 1000000,
      "Run for this long before recording results", LOADING | FOR(THREADS) },
    { "-d", OPTION_NUMBERS, PLACE(sizes), "<size>", 1, 1 << 30,
      "Size of values in bytes (default 3)",
      LOADING | GRID | FOR(GROWTH) | FOR(CACHE) | FOR(REPLICA) | FOR(THREADS) | FOR(PROXY) },
    { "--dbnum", OPTION_NUMBER, PLACE(database), "<db>", 0, INT32_MAX,
      "SELECT this database (default 0)", CONNECTING },
    { "-3", OPTION_FLAG, PLACE(speaks_resp3), NULL, 0, 0, "Use RESP3", CONNECTING },
    { "--threads", OPTION_NUMBER, PLACE(thread_count), "<num>", 1, 500,
      "Number of client threads", CONNECTING | FOR(THREADS) },
    { "--cluster", OPTION_FLAG, PLACE(is_cluster), NULL, 0, 0,
      "Cluster mode; keys in custom commands must contain \"{tag}\"", CONNECTING },
    { "--rfr", OPTION_TEXT, PLACE(replica_mode), "<mode>", 0, 0,
      "Read from replicas: no (default), yes (replicas only), all (all nodes)", CONNECTING },
    { "--enable-tracking", OPTION_FLAG, PLACE(is_tracking), NULL, 0, 0,
      "Send CLIENT TRACKING on before the tests", CONNECTING },
    { "-k", OPTION_NUMBER, PLACE(keep_alive), "<boolean>", 0, 1,
      "1=keep alive 0=reconnect (default 1)", LOADING },
    { "-r", OPTION_NUMBER, PLACE(keyspace), "<keyspacelen>", 1, INT64_C(1000000000000),
      "Random keys, members and scores: __rand_int__ is 0 to keyspacelen-1",
      ~(FOR(WAIT) | FOR(SWEEP)) },
    { "--sequential", OPTION_FLAG, PLACE(is_sequential), NULL, 0, 0,
      "With -r, use sequential instead of random numbers", LOADING },
    { "-P", OPTION_NUMBERS, PLACE(pipelines), "<numreq>", 1, 100000,
      "Pipeline <numreq> requests (default 1)",
      LOADING | PIPELINED_GRID | FOR(GROWTH) | FOR(TYPES) | FOR(FAIRNESS) | FOR(REPLICA) |
      FOR(SCRIPTS) | FOR(THREADS) | FOR(PROXY) | FOR(SWEEP) | FOR(VECTORS) },
    { "-q", OPTION_FLAG, PLACE(is_quiet), NULL, 0, 0, "Quiet: print one line per test", ALL_VERBS },
    { "--precision", OPTION_NUMBER, PLACE(precision), "<num>", 0, 3,
      "Ignored; latencies always have three decimals", ALL_VERBS },
    { "--csv", OPTION_FLAG, PLACE(is_csv), NULL, 0, 0, "Print results as CSV", CONNECTING },
    { "--json", OPTION_FLAG, PLACE(is_json), NULL, 0, 0, "Print results as one JSON object",
      ALL_VERBS },
    { "-l", OPTION_FLAG, PLACE(is_endless), NULL, 0, 0, "Run the tests forever", LOADING },
    { "-t", OPTION_TEXT, PLACE(tests), "<tests>", 0, 0,
      "Run only these tests (comma-separated)",
      FOR(TESTS) | GRID | FOR(TYPES) | FOR(ELEMENTS) | FOR(SNAPSHOT) | FOR(SEARCH) |
      FOR(SEARCH_SHARDS) | FOR(VECTORS) | FOR(SCRIPTS) | FOR(THREADS) | FOR(SWEEP) },
    { "-I", OPTION_FLAG, PLACE(is_idle), NULL, 0, 0, "Idle mode: open the connections and wait",
      FOR(WAIT) },
    { "-x", OPTION_FLAG, PLACE(reads_last_argument), NULL, 0, 0,
      "Read the last argument from standard input", FOR(COMMAND) },
    { "--rps", OPTION_NUMBER, PLACE(rate), "<requests>", 0, INT64_C(1000000000),
      "Limit on requests per second (default 0: no limit)", LOADING | FOR(LATENCY) | FOR(GROWTH) },
    { "--seed", OPTION_NUMBER, PLACE(seed), "<num>", 0, INT64_MAX,
      "Seed of the random number generator", ALL_VERBS },
    { "--num-functions", OPTION_NUMBER, PLACE(function_count), "<num>", 1, 100000,
      "Functions per library in the function_load test (default 10)", FOR(TESTS) },
    { "--num-keys-in-fcall", OPTION_NUMBER, PLACE(function_keys), "<num>", 1, 100000,
      "Keys per call in the fcall test (default 1)", FOR(TESTS) },
    { "--help", OPTION_FLAG, PLACE(shows_help), NULL, 0, 0, "Print this help", ALL_VERBS },
    { "--version", OPTION_FLAG, PLACE(shows_version), NULL, 0, 0, "Print the version", ALL_VERBS },
    { "--sync", OPTION_FLAG, PLACE(is_synchronous), NULL, 0, 0,
      "Send CLIENT SYNC ON before the tests; needs Eir with cluster-sync-copies", CONNECTING },
    { "--compare", OPTION_PEER, PLACE(others), "<path>", 0, 0,
      "Start this server and Eir, and measure them alternately; -c, -d and -P may be lists",
      ~CONNECTING },
    { "--server", OPTION_TEXT, PLACE(server), "<path>", 0, 0,
      "Eir's server for --compare (default: eir-server next to this program)", ~CONNECTING },
    { "--server-args", OPTION_TEXT, PLACE(server_arguments), "<options>", 0, 0,
      "Extra options for Eir's server", ~CONNECTING },
    { "--compare-args", OPTION_TEXT, PLACE(other_arguments), "<options>", 0, 0,
      "Extra options for the other servers", ~CONNECTING },
    { "--rounds", OPTION_NUMBER, PLACE(rounds), "<num>", 1, 1000,
      "Rounds of a comparison (default 15)",
      ~(CONNECTING | FOR(MEMORY) | FOR(GROWTH) | FOR(ELEMENTS) | FOR(CACHE)) },
    { "--scenario", OPTION_TEXT, PLACE(scenario), "<name>", 0, 0,
      "Scenario for --compare (listed below)", ~CONNECTING },
    { "--parts", OPTION_TEXT, PLACE(parts), "<parts>", 0, 0,
      "Run only these parts of the scenario threads (comma-separated)", FOR(THREADS) },
    { "--share-cores", OPTION_FLAG, PLACE(shares_cores), NULL, 0, 0,
      "Try the scenario threads on too few cores; its figures then mean nothing", FOR(THREADS) },
    { "--vectors", OPTION_TEXT, PLACE(vectors.base_path), "<file>", 0, 0,
      "The fvecs file that the scenario vectors loads", FOR(VECTORS) },
    { "--queries", OPTION_TEXT, PLACE(vectors.query_path), "<file>", 0, 0,
      "The fvecs file with its queries", FOR(VECTORS) },
    { "--truth", OPTION_TEXT, PLACE(vectors.truth_path), "<file>", 0, 0,
      "The ivecs file with their neighbours (default: computed, and kept beside --vectors)",
      FOR(VECTORS) },
    { "--metric", OPTION_TEXT, PLACE(vectors.metric), "<name>", 0, 0,
      "DISTANCE_METRIC of the vectors: L2 (default), IP or COSINE", FOR(VECTORS) },
    { "--hnsw-m", OPTION_NUMBER, PLACE(vectors.m), "<num>", 2, 512,
      "M of their index (default 16)", FOR(VECTORS) },
    { "--ef-construction", OPTION_NUMBER, PLACE(vectors.ef_construction), "<num>", 1, 4096,
      "EF_CONSTRUCTION of their index (default 200)", FOR(VECTORS) },
    { "--server-core", OPTION_NUMBER, PLACE(server_core), "<core>", 0, 1023,
      "CPU core for the servers (default: the first)", ~CONNECTING },
    { "--client-core", OPTION_NUMBER, PLACE(client_core), "<core>", 0, 1023,
      "CPU core for the clients (default: the last)", ~CONNECTING },
    { "--tls", OPTION_FLAG, PLACE(tls.is_wanted), NULL, 0, 0,
      "Connect with TLS; --compare also passes --cert, --key and --cacert to its servers",
      ALL_VERBS },
    { "--sni", OPTION_TEXT, PLACE(tls.name), "<host>", 0, 0,
      "Server name for TLS (SNI)", ALL_VERBS },
    { "--cacert", OPTION_TEXT, PLACE(tls.options.ca_file), "<file>", 0, 0,
      "CA certificates to trust (default: the system's)", ALL_VERBS },
    { "--cacertdir", OPTION_TEXT, PLACE(tls.options.ca_directory), "<dir>", 0, 0,
      "Directory of CA certificates to trust", ALL_VERBS },
    { "--insecure", OPTION_FLAG, PLACE(tls.options.trusts_all), NULL, 0, 0,
      "Do not verify the server's certificate", ALL_VERBS },
    { "--cert", OPTION_TEXT, PLACE(tls.options.client.certificate_file), "<file>", 0, 0,
      "Client certificate", ALL_VERBS },
    { "--key", OPTION_TEXT, PLACE(tls.options.client.key_file), "<file>", 0, 0,
      "Private key of the client certificate", ALL_VERBS },
    { "--tls-ciphers", OPTION_TEXT, PLACE(tls.options.ciphers), "<list>", 0, 0,
      "Ciphers for TLS 1.2 and earlier", ALL_VERBS },
    { "--tls-ciphersuites", OPTION_TEXT, PLACE(tls.options.ciphersuites), "<list>", 0, 0,
      "Cipher suites for TLS 1.3", ALL_VERBS },
    { "--mptcp", OPTION_UNSUPPORTED, 0, NULL, 0, 0, NULL, ALL_VERBS },
    { "--fuzz", OPTION_UNSUPPORTED, 0, NULL, 0, 0, NULL, ALL_VERBS },
    { "--fuzz-mode", OPTION_UNSUPPORTED, 0, "<modes>", 0, 0, NULL, ALL_VERBS },
    { "--fuzz-loglevel", OPTION_UNSUPPORTED, 0, "<level>", 0, 0, NULL, ALL_VERBS },
};
/* clang-format on */

const struct tool_option_table benchmark_option_table = { OPTION_ROWS(rows) };

static bool refuse(const char *format, const char *first, const char *second)
{
    fprintf(stderr, format, first, second);
    fputc('\n', stderr);
    return false;
}

/* --- Values --- */

static bool refuse_number(const struct tool_option *row, struct bytes text)
{
    fprintf(stderr, "Invalid value \"%.*s\" of option %s: expected a number from %lld to %lld\n",
            (int)MIN(text.size, 100), text.data, row->name, (long long)row->low,
            (long long)row->high);
    return false;
}

/* The part before the next `byte`, which `rest` leaves behind; false at the last one. */
static bool cut(struct bytes *rest, char byte, struct bytes *before)
{
    ptrdiff_t index = bytes_index_of(*rest, byte);
    if (index < 0) return false;
    *before = bytes_of(rest->data, (size_t)index);
    *rest = bytes_from(*rest, (size_t)index + 1);
    return true;
}

static bool read_numbers(const struct tool_option *row, struct bytes text, struct number_list *list)
{
    list->count = 0;
    struct bytes part;
    while (list->count < NUMBER_LIST_MAX - 1 && cut(&text, ',', &part))
        if (option_table_parse_number(row, part, &list->numbers[list->count++]) != OPTION_OK)
            return refuse_number(row, part);
    return option_table_parse_number(row, text, &list->numbers[list->count++]) == OPTION_OK ||
           refuse_number(row, text);
}

static bool read_uri(struct benchmark_options *options, const char *text)
{
    struct uri uri;
    const char *fault = uri_read(&uri, bytes_text(text));
    options->tls.is_wanted |= uri.is_tls;
    uri_take(&uri.user, &options->user);
    uri_take(&uri.password, &options->password);
    uri_take(&uri.host, &options->host);
    if (uri.port >= 0) options->port = uri.port;
    if (uri.database >= 0) options->database = uri.database;
    uri_fini(&uri);
    return fault == NULL || refuse("%s%s", fault, "");
}

static bool add_peer(struct peer_list *peers, const char *path)
{
    if (peers->count == PEERS_MAX) return refuse("Too many servers for %s: %s", "--compare", path);
    peers->paths[peers->count++] = path;
    return true;
}

static bool apply(struct benchmark_options *options, const struct tool_option *row,
                  const char *value)
{
    void *place = (char *)options + row->offset;
    switch (row->kind) {
    case OPTION_NUMBERS: return read_numbers(row, bytes_text(value), place);
    case OPTION_PEER: return add_peer(place, value);
    case OPTION_URI: return read_uri(options, value);
    case OPTION_UNSUPPORTED: break;
    default: return true;
    }
    return refuse("eir-benchmark does not support '%s' yet; valkey-benchmark does, and works "
                  "with Eir.%s",
                  row->name, "");
}

/* --- All of them --- */

void benchmark_options_print_help(void)
{
    printf("eir-benchmark %s\n\n"
           "Usage: eir-benchmark [OPTIONS] [--] [COMMAND ARGS...]\n\n"
           "Several commands are separated by ';' as in `SET foo bar ';' GET foo`; a number N in\n"
           "front of one repeats it N times. In arguments __rand_int__ is a random number of 12\n"
           "digits (-r), __rand_1st__ to __rand_9th__ are the same within one sequence, __data__\n"
           "is a value of -d bytes, and {tag} becomes a hash tag of each cluster node.\n\n",
           EIR_VERSION);
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (rows[i].help != NULL)
            printf(" %-20s%-15s %s\n", rows[i].name,
                   rows[i].argument != NULL ? rows[i].argument : "", rows[i].help);
    printf("\n"
           "Scenarios of --compare, each a fixed set of measurements:\n"
           "  cpu      server CPU time per request: SET and GET, 3 and 512 bytes, 50, 500 and\n"
           "           5000 clients, pipelines of 1, 16 and 64, a million random keys\n"
           "  latency  SET and GET of 3 bytes, 1, 50 and 500 clients, at 1000, 10000 and 30000\n"
           "           requests per second (--rps). Open loop: latency counts from the time a\n"
           "           request is due, even if earlier ones are unanswered. Takes five minutes\n"
           "  memory   overhead per key, and RSS, with a million keys of 16 bytes\n"
           "  growth   SET latency while the table grows from one to twenty million keys,\n"
           "           compared with the same load on existing keys\n"
           "  idle     CPU time of an idle server with 10,000 keys; start-up time\n"
           "  cluster  CPU time and memory of a cluster node compared with a standalone server\n"
           "  types    CPU time of commands on collections of a thousand and a million elements\n"
           "  elements memory overhead of a million elements in one key, and of ten per key\n"
           "  cache    hit ratio and peak RSS of a full cache: skewed reads of ten million keys,\n"
           "           with values of about 400, then 5000, then 1000 bytes (-d). It uses\n"
           "           allkeys-lru and 200mb, unless the servers have another limit or evict\n"
           "  snapshot a writer's longest wait, and the extra memory, during BGSAVE of one key\n"
           "           with a million members (-r); -t hash,set,zset,list,stream selects types\n"
           "  search   the cost of an index on a million hashes (-r): HSET, a query, memory and\n"
           "           pauses; and exact KNN over a tenth as many vectors. -t hashes,vectors\n"
           "  search-shards  the same keys on three shards: CPU time of queries, connections\n"
           "           between nodes, and the time of a slot migration\n"
           "  vectors  CPU time of a query against recall at 10 in an HNSW index of --vectors;\n"
           "           its build and memory. -r and -n limit the vectors and the queries.\n"
           "           -t queries stops there; or add pings, replace (a tenth of the vectors,\n"
           "           in --duration 60), restart, and scale (the same on a tenth)\n"
           "  fairness PING latency while 256 clients send pipelines of 1000 ZADDs\n"
           "  replica  a replica's CPU time per SET and its time to catch up, after ten seconds\n"
           "           of SETs at full speed with pipeline 16 on a million keys\n"
           "  scripts  CPU time of EVALSHA; -t return,get,limiter,ten,loop selects the scripts\n"
           "  threads  io-threads, with SET and GET from 500 clients, in three --parts:\n"
           "           cpu: CPU time of each thread, without and with an I/O thread (two cores)\n"
           "           one-client: CPU time and latency with io-threads 8 and 1 (two cores)\n"
           "           rates: rates and latencies with 1, 2, 4 and 8 threads (two cores for each\n"
           "           thread); --threads sets the client threads, --duration a round\n"
           "  proxy    CPU time of a GET at proxy-port and at primary-port, with pipelines of 1\n"
           "           and 16, and a connection for each request; --compare names twemproxy\n"
           "  sweep    CPU time of about 160 workloads; ends with those in which a peer is ahead.\n"
           "           Takes --compare up to three times. -t selects groups or rows, as in\n"
           "           -t geo,get,lrange-10; --rounds (default 7) and -n shorten the run\n"
           "Further options narrow a scenario: --scenario cpu -c 50 -P 1,16 -r 100000\n\n"
           "On a busy machine, CPU time per request stays accurate, but rates and latencies do\n"
           "not. To measure those, run as root: chrt -r 1 eir-benchmark --compare ...\n\n"
           "Examples:\n"
           "  $ eir-benchmark -t set,get -n 1000000 -r 100000 -P 16 -q\n"
           "  $ eir-benchmark --compare /usr/bin/valkey-server -t get -c 50 -P 1,16 -d 3\n"
           "  $ eir-benchmark --compare /usr/bin/valkey-server --scenario memory --json\n");
}

static const char *scenario_name(enum benchmark_verb verb)
{
    return verb_names[verb] + strlen("--scenario ");
}

static bool find_scenario(const char *name, enum benchmark_verb *verb)
{
    for (*verb = BENCHMARK_COMPARE + 1; *verb < BENCHMARK_VERB_COUNT; ++*verb)
        if (strcmp(scenario_name(*verb), name) == 0) return true;
    fprintf(stderr, "Unknown scenario \"%s\"; available:", name);
    for (enum benchmark_verb each = BENCHMARK_COMPARE + 1; each < BENCHMARK_VERB_COUNT; each++)
        fprintf(stderr, " %s", scenario_name(each));
    fprintf(stderr, "\n");
    return false;
}

static bool choose_verb(struct benchmark_options *options, const struct given_options *given)
{
    if (options->scenario != NULL && options->scenario[0] != '\0') {
        if (!find_scenario(options->scenario, &options->verb)) return false;
    } else if (options->scenario != NULL || options->others.count > 0) {
        options->verb = BENCHMARK_COMPARE;
    } else if (options->is_idle) {
        options->verb = BENCHMARK_WAIT;
    } else {
        options->verb = options->argc > 0 ? BENCHMARK_COMMAND : BENCHMARK_TESTS;
    }
    const char *name = verb_names[options->verb];
    const char *refused = given_options_find_refused(given, options->verb);
    if (refused != NULL) return refuse(OPTION_REFUSED, refused, name);
    return options->argc == 0 || options->verb == BENCHMARK_COMMAND ||
           refuse("%s runs no custom command: %s", name, options->argv[0]);
}

static bool check_standard_tests(struct bytes names)
{
    bool is_known = true;
    for (struct bytes part; is_known && bytes_next_part(&names, ',', &part);) {
        char *name = bytes_copy_text(part);
        is_known = part.size == 0;
        for (size_t i = 0; i < benchmark_test_count; i++)
            is_known |= benchmark_test_is_selected(&benchmark_tests[i], name);
        if (!is_known) refuse("Unknown test \"%s\" in %s", name, "-t");
        memory_free(name);
    }
    return is_known;
}

static bool check(const struct benchmark_options *options)
{
    if (options->verb == BENCHMARK_TESTS && options->tests != NULL &&
        !check_standard_tests(bytes_text(options->tests)))
        return false;
    bool is_vectors = options->verb == BENCHMARK_VECTORS;
    if (options->request_count > 0 && options->duration_s > 0 && !is_vectors)
        return refuse("Options %s and %s are mutually exclusive", "-n", "--duration");
    if (options->user != NULL && options->password == NULL)
        return refuse("Option %s needs %s", "--user", "-a");
    const char *mode = options->replica_mode;
    if (strcmp(mode, "no") != 0 && strcmp(mode, "yes") != 0 && strcmp(mode, "all") != 0)
        return refuse("Invalid value \"%s\" of option %s: expected no, yes or all", mode, "--rfr");
    if (strcmp(mode, "no") != 0 && !options->is_cluster)
        return refuse("Option %s needs %s", "--rfr", "--cluster");
    if (options->is_json && (options->is_idle || options->is_endless))
        return refuse("Option %s prints its result at the end, and %s has none", "--json",
                      options->is_idle ? "-I" : "-l");
    bool is_comparison = options->verb >= BENCHMARK_COMPARE;
    bool has_lists =
        options->clients.count > 1 || options->sizes.count > 1 || options->pipelines.count > 1;
    if (has_lists && !is_comparison) return refuse("Lists of numbers need %s%s", "--compare", "");
    if (options->others.count > 1 && options->verb != BENCHMARK_SWEEP)
        return refuse("More than one %s needs %s", "--compare", "--scenario sweep");
    return true;
}

/* `row` is that of the word, if only its value is missing. */
static bool refuse_option(const char *word, const struct tool_option *row)
{
    struct guess guess = advice_begin(word);
    for (size_t i = 0; i < COUNT_OF(rows); i++) guess_offer(&guess, rows[i].name, NULL);
    if (row != NULL) guess.name = row->name; /* -p and -P are spelt alike */
    refuse("Invalid option \"%s\" or option argument missing%s", word, "");
    advice_print(&guess, word);
    return refuse("%s%s", "eir-benchmark --help lists the options.", "");
}

bool benchmark_options_read(struct benchmark_options *options, int argc, char **argv)
{
    *options = (struct benchmark_options){ .host = memory_copy_text("127.0.0.1"),
                                           .port = 6379,
                                           .replica_mode = "no",
                                           .thread_count = 0,
                                           .keep_alive = 1,
                                           .seed = -1,
                                           .function_count = 10,
                                           .function_keys = 1,
                                           .server_arguments = "",
                                           .other_arguments = "",
                                           .rounds = 0,
                                           .server_core = -1,
                                           .client_core = -1 };
    struct given_options given = { 0 };
    int index = 1;
    for (; index < argc && argv[index][0] == '-'; index++) {
        const char *name = argv[index];
        if (strcmp(name, "--") == 0) {
            index++;
            break;
        }
        struct option_match match = option_table_read(&benchmark_option_table, options, &given,
                                                      (size_t)(argc - index), argv + index);
        if (match.fault == OPTION_UNKNOWN || match.fault == OPTION_MISSING_VALUE)
            return refuse_option(name, match.row);
        if (match.fault != OPTION_OK) return refuse_number(match.row, bytes_text(match.value));
        if (!apply(options, match.row, match.value)) return false;
        index += match.word_count - 1;
    }
    options->argc = (size_t)(argc - index);
    options->argv = argv + index;
    char why[256];
    if (!channel_tls_prepare(&options->tls, why, sizeof(why))) return refuse("%s%s", why, "");
    if (options->shows_help || options->shows_version) return true;
    return choose_verb(options, &given) && check(options);
}

void benchmark_options_fini(struct benchmark_options *options)
{
    tls_setup_destroy(options->tls.setup);
    memory_free(options->host);
    memory_free(options->user);
    memory_free(options->password);
}
