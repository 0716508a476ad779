/* The scenario "search-shards". A cluster and a single server get the same keys, those of the
 * scenario "search", and each row compares the two.
 *
 * The cluster is that of the scenario "proxy". Its proxy-port takes the keys, and queries go to the
 * ordinary port of a primary. */
#include "tools/benchmark/search_shards.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/process.h"
#include "tools/benchmark/proxy_servers.h"
#include "tools/benchmark/search_trial.h"
#include <stdio.h>

#define QUERIES_DEFAULT 1000
#define FEW_CLIENTS     50
#define MANY_CLIENTS    1000
#define MOVE_MS         600000
/* A quarter of all slots, which one of three equal shards has, and a key in one of them. */
#define MOVED_SLOTS "0 4095"
#define MOVED_KEY   "b"

/* The cluster, or the single server. */
struct search_side {
    struct search_trial trial;
    const struct measured_server *servers; /* borrowed; the first gets the queries */
    size_t count;
};

struct shards_run {
    struct comparison *comparison; /* borrowed */
    struct forwarder forwarder;
    struct contestant proxy; /* only a label, and a link to proxy-port */
    struct search_side cluster, single;
    struct benchmark_link links[MANY_CLIENTS];
};

static void print_row(struct shards_run *run, const struct search_figure *figure)
{
    search_figure_print(run->comparison, &run->cluster.trial, figure);
}

static bool fill(struct shards_run *run, struct search_side *side, search_writer write,
                 uint64_t key_count)
{
    side->trial.key_count = key_count;
    prng_init(&side->trial.prng, run->comparison->seed);
    return search_trial_load(&side->trial, &(struct search_load){ write, key_count, 100 });
}

/* The query waits for the backfills, which then get all the time that they can use. */
static bool await_index(struct search_side *side)
{
    return search_trial_order(&side->trial, "FT.SEARCH i * LIMIT 0 0 TIMEOUT 600000",
                              side->trial.key_count);
}

static bool create_index(struct search_side *side, const char *command)
{
    return search_trial_order(&side->trial, command, 0) && await_index(side);
}

/* --- Queries --- */

/* Each client has one query outstanding. The load's pipeline is the number of clients. */
struct crowd {
    struct search_load load;
    double each_us;       /* the CPU time of all servers for one query */
    uint64_t connections; /* the most that the nodes had from each other, with queries under way */
    bool counts_connections;
};

static double cpu_us(const struct search_side *side)
{
    uint64_t ns = 0;
    for (size_t i = 0; i < side->count; i++) ns += clock_cpu_of(side->servers[i].pid);
    return (double)ns / 1e3;
}

/* The benchmark has a link to each node, and one to proxy-port. */
static uint64_t count_clients(struct forwarder *forwarder)
{
    uint64_t count = 0;
    for (size_t i = 0; i < forwarder->server_count; i++)
        count += measured_server_info(&forwarder->servers[i], "connected_clients");
    return count - forwarder->server_count - 1;
}

static bool ask_once_each(struct shards_run *run, struct search_side *side, struct crowd *crowd)
{
    size_t clients = crowd->load.pipeline;
    struct buffer request = { 0 };
    for (size_t i = 0; i < clients; i++) {
        buffer_clear(&request);
        crowd->load.write(&side->trial, 0, &request);
        benchmark_link_send(&run->links[i], buffer_bytes(&request), 0);
    }
    buffer_fini(&request);
    bool is_good = true;
    for (size_t i = 0; i < clients && is_good; i++) {
        struct resp_value *reply = benchmark_link_send(&run->links[i], BYTES_EMPTY, 1);
        is_good = search_trial_take_reply(&side->trial, reply, crowd->load.total);
    }
    if (!crowd->counts_connections) return is_good;
    uint64_t count = count_clients(&run->forwarder);
    crowd->connections = MAX(crowd->connections, count - MIN(count, clients));
    return is_good;
}

static bool run_crowd(struct shards_run *run, struct search_side *side, struct crowd *crowd)
{
    size_t open = 0, clients = crowd->load.pipeline;
    while (open < clients &&
           benchmark_link_open(&run->links[open], &side->servers[0].address, NULL) == ERR_NONE)
        open++;
    if (open < clients) fprintf(stderr, "Can't open %zu connections\n", clients);
    /* The first round is not timed, since the server also accepts the connections in it. */
    bool is_good = open == clients && ask_once_each(run, side, crowd);
    double before_us = cpu_us(side);
    uint64_t done = 0;
    for (; is_good && done < crowd->load.count; done += clients)
        is_good = ask_once_each(run, side, crowd);
    crowd->each_us = (cpu_us(side) - before_us) / (double)MAX(done, 1);
    while (open > 0) benchmark_link_close(&run->links[--open]);
    return is_good;
}

static bool compare_cpu(struct shards_run *run, const char *name, struct search_load load)
{
    size_t rounds = run->comparison->rounds;
    double cluster_us[ROUNDS_MAX], single_us[ROUNDS_MAX];
    search_trial_settle(&run->single.trial);
    for (size_t round = 0; round < rounds; round++) {
        struct crowd crowd = { load };
        if (!run_crowd(run, &run->cluster, &crowd)) return false;
        cluster_us[round] = crowd.each_us;
        if (!run_crowd(run, &run->single, &crowd)) return false;
        single_us[round] = crowd.each_us;
    }
    print_row(run, &(struct search_figure){ name, "us", "the CPU time of one server",
                                            quantile(cluster_us, rounds, 50),
                                            quantile(single_us, rounds, 50) });
    return true;
}

/* Between nodes, connections stay open for a while after their queries. */
static bool compare_connections(struct shards_run *run, struct search_load load)
{
    struct crowd few = { load, .counts_connections = true }, many = few;
    many.load.pipeline = MANY_CLIENTS;
    if (!run_crowd(run, &run->cluster, &few) || !run_crowd(run, &run->cluster, &many)) return false;
    print_row(run, &(struct search_figure){ "connections", "", "those with 50 clients",
                                            (double)many.connections, (double)few.connections });
    return true;
}

/* --- A slot migration --- */

static bool serves_moved_key(struct measured_server *server)
{
    return measured_server_order(server, "EXISTS", MOVED_KEY);
}

static uint64_t key_count_of(struct measured_server *server)
{
    struct resp_value *reply = benchmark_link_ask(&server->link, "DBSIZE", NULL);
    uint64_t count = reply != NULL && reply->type == RESP_INTEGER ? (uint64_t)reply->integer : 0;
    resp_value_destroy(reply);
    return count;
}

static bool order_move(struct measured_server *source, struct measured_server *target)
{
    struct resp_value *id = benchmark_link_ask(&target->link, "CLUSTER", "MYID", NULL);
    struct buffer request = { 0 };
    buffer_printf(&request, "CLUSTER MIGRATESLOTS SLOTSRANGE " MOVED_SLOTS " NODE %s\r\n",
                  id != NULL ? id->text.data : "");
    struct resp_value *reply = benchmark_link_send(&source->link, buffer_bytes(&request), 1);
    bool is_good = reply != NULL && reply->type != RESP_ERROR;
    if (!is_good) fprintf(stderr, "MIGRATESLOTS: %s\n", reply != NULL ? reply->text.data : "lost");
    resp_value_destroy(reply);
    resp_value_destroy(id);
    buffer_fini(&request);
    return is_good;
}

/* Moves the slots to the next shard. With an index, the time ends when a query finds all keys. */
static bool time_move(struct shards_run *run, bool has_index, double *ms, uint64_t *key_count)
{
    struct measured_server *servers = run->forwarder.servers;
    size_t at = 0;
    while (at < FORWARDER_SHARDS - 1 && !serves_moved_key(&servers[at])) at++;
    struct measured_server *target = &servers[(at + 1) % FORWARDER_SHARDS];
    uint64_t before = key_count_of(target), start_ns = clock_ticks();
    if (!order_move(&servers[at], target)) return false;
    for (time_ms end_ms = clock_now_ms() + MOVE_MS; !serves_moved_key(target); process_stall(1))
        if (clock_now_ms() > end_ms) {
            fprintf(stderr, "The slots have not moved after %d s\n", MOVE_MS / 1000);
            return false;
        }
    if (has_index && !await_index(&run->cluster)) return false;
    *ms = (double)(clock_ticks() - start_ns) / 1e6;
    *key_count = key_count_of(target) - before;
    /* The source deletes its keys afterwards, which must not slow what is measured next. */
    struct contestant *source = memory_alloc_zero(sizeof(*source));
    source->server = servers[at];
    search_trial_settle(&(struct search_trial){ .contestant = source });
    memory_free(source);
    return true;
}

/* --- The parts --- */

static bool run_on_hashes(struct shards_run *run)
{
    uint64_t key_count = run->comparison->keyspace, moved_count;
    int64_t wanted = run->comparison->options->request_count;
    struct search_load queries = { search_write_query,
                                   wanted > 0 ? (uint64_t)wanted : QUERIES_DEFAULT, FEW_CLIENTS,
                                   SEARCH_TRIAL_MATCHES };
    if (!fill(run, &run->cluster, search_write_hash, key_count) ||
        !fill(run, &run->single, search_write_hash, key_count))
        return false;
    uint64_t start_ns = clock_ticks();
    if (!create_index(&run->single, SEARCH_CREATE_FOR_HASHES)) return false;
    double indexing_ms = (double)(clock_ticks() - start_ns) / 1e6, plain_ms, indexed_ms;
    if (!create_index(&run->cluster, SEARCH_CREATE_FOR_HASHES) ||
        !compare_cpu(run, "query", queries) || !compare_connections(run, queries) ||
        !time_move(run, true, &indexed_ms, &moved_count) ||
        !search_trial_order(&run->cluster.trial, "FT.DROPINDEX i", 0) ||
        !time_move(run, false, &plain_ms, &moved_count))
        return false;
    indexing_ms *= (double)moved_count / (double)key_count;
    print_row(run, &(struct search_figure){ "migration", "ms", "moving plus indexing those keys",
                                            indexed_ms, plain_ms + indexing_ms });
    return true;
}

static bool run_on_vectors(struct shards_run *run)
{
    struct search_side *sides[] = { &run->cluster, &run->single };
    for (size_t i = 0; i < COUNT_OF(sides); i++)
        if (!fill(run, sides[i], search_write_vector, run->comparison->keyspace / 10) ||
            !create_index(sides[i], SEARCH_CREATE_FOR_VECTORS))
            return false;
    return compare_cpu(run, "knn", (struct search_load){ search_write_knn, 3, 1, 10 });
}

static bool start_servers(struct shards_run *run)
{
    struct comparison *comparison = run->comparison;
    if (!forwarder_start_proxy(&run->forwarder, comparison) ||
        !comparison_start_with(comparison, NULL))
        return false;
    struct contestant *single = &comparison->contestants[0];
    run->single = (struct search_side){ { .contestant = single }, &single->server, 1 };
    run->cluster = (struct search_side){ { .contestant = &run->proxy },
                                         run->forwarder.servers,
                                         run->forwarder.server_count };
    (void)snprintf(run->proxy.label, sizeof(run->proxy.label), "%d shards", FORWARDER_SHARDS);
    if (benchmark_link_open(&run->proxy.server.link, &run->forwarder.address, NULL) == ERR_NONE)
        return true;
    fprintf(stderr, "Can't connect to proxy-port\n");
    return false;
}

static bool run_part(struct comparison *comparison, const char *names,
                     bool (*measure)(struct shards_run *run))
{
    if (!benchmark_test_is_selected(&(struct benchmark_test){ names }, comparison->options->tests))
        return true;
    struct shards_run *run = memory_alloc_zero(sizeof(*run));
    run->comparison = comparison;
    bool is_good = start_servers(run);
    if (is_good) {
        is_good = measure(run);
        benchmark_link_close(&run->proxy.server.link);
    }
    forwarder_stop(&run->forwarder);
    comparison_stop(comparison);
    memory_free(run);
    return is_good;
}

bool benchmark_search_shards(struct comparison *comparison)
{
    return search_trial_begin(comparison, "here the shards share one core") &&
           run_part(comparison, ",hashes,", run_on_hashes) &&
           run_part(comparison, ",vectors,", run_on_vectors);
}
