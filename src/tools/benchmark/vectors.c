/* The scenario "vectors". The keys come first and the index after them, so that the memory and the
 * CPU time of the index can be told from those of the keys.
 *
 * The server of --compare is the baseline of queries, building and memory. Its settled index is
 * the baseline after the replacements too, which is the harder test. */
#include "tools/benchmark/vectors.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/probe.h"
#include "tools/benchmark/vector_curve.h"
#include <stdio.h>

#define ROUNDS_DEFAULT 3
/* PINGs slow a build down, so they watch only its start: 1 ms for each so many vectors. The
 * replacement shows them the full graph. */
#define VECTORS_PER_WATCHED_MS 20
#define WATCHED_MS_MAX         5000

static const double recalls[] = { 0.95, 0.99 };

struct vector_entrant {
    struct vector_trial trial;
    struct vector_curve settled;
    uint64_t keys_bytes; /* the used memory without an index */
    double index_mb, build_s, build_cpu_s;
    double load_s, load_cpu_s; /* of a start without an index */
    struct ping_waits during_save, during_build;
};

struct vector_run {
    struct comparison *comparison; /* borrowed */
    struct vector_set set;
    struct vector_entrant entrants[CONTESTANTS_MAX];
    size_t rounds;
};

static bool is_selected(const struct vector_run *run, const char *names)
{
    return benchmark_test_is_selected(&(struct benchmark_test){ names },
                                      run->comparison->options->tests);
}

static struct measured_server *server_of(const struct vector_entrant *entrant)
{
    return &entrant->trial.search.contestant->server;
}

/* --- Printing --- */

static void print_point(struct vector_run *run, const struct vector_entrant *entrant,
                        const char *phase, const struct vector_point *point)
{
    const char *label = entrant->trial.search.contestant->label;
    bool is_json = run->comparison->options->is_json;
    fprintf(is_json ? stderr : stdout,
            "  %-16s %-24s %10.2f us     EF_RUNTIME %4u, recall %.4f, %.0f queries a second\n",
            phase, label, point->cpu_us, point->ef, point->recall, point->rate);
    (void)fflush(stdout);
    if (!is_json) return;
    struct json *json = &run->comparison->json;
    json_open(json, NULL, '{');
    json_text(json, "name", "point");
    json_text(json, "server", label);
    json_integer(json, "keys", (int64_t)run->set.base.count);
    json_text(json, "phase", phase);
    json_integer(json, "ef_runtime", point->ef);
    json_number(json, "recall", point->recall);
    json_number(json, "cpu_us", point->cpu_us);
    json_number(json, "queries_per_second", point->rate);
    json_close(json, '}');
}

static void print_figure(struct vector_run *run, const struct vector_entrant *entrant,
                         struct search_figure figure)
{
    if (figure.baseline == 0) figure.baseline_name = NULL;
    search_figure_print(run->comparison, &entrant->trial.search, &figure);
}

/* Returns the entrant that this one is compared with. Its figures are 0 if there is none. */
static const struct vector_entrant *rival_of(const struct vector_run *run,
                                             const struct vector_entrant *entrant)
{
    static const struct vector_entrant nobody;
    return entrant == &run->entrants[0] ? &run->entrants[1] : &nobody;
}

static void print_recalls(struct vector_run *run, const struct vector_entrant *entrant,
                          const char *prefix, const struct vector_curve *curve,
                          const struct vector_curve *baseline, const char *baseline_name)
{
    for (size_t i = 0; i < COUNT_OF(recalls); i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "%s-%.2f", prefix, recalls[i]);
        double cpu_us = vector_curve_cpu_us(curve, recalls[i]);
        if (cpu_us == 0)
            fprintf(stderr, "%s: %s: no EF_RUNTIME reaches this recall\n",
                    entrant->trial.search.contestant->label, name);
        else
            print_figure(run, entrant,
                         (struct search_figure){ name, "us", baseline_name, cpu_us,
                                                 vector_curve_cpu_us(baseline, recalls[i]) });
    }
}

static void print_pings(struct vector_run *run, const struct vector_entrant *entrant,
                        const char *name, const struct ping_waits *waits)
{
    print_figure(run, entrant,
                 (struct search_figure){ name, "ms", "p99.9 during BGSAVE", waits->p999_ms,
                                         entrant->during_save.p999_ms, waits });
}

static void print_settled(struct vector_run *run, const struct vector_entrant *entrant)
{
    const struct vector_entrant *rival = rival_of(run, entrant);
    const char *other = "the other server";
    print_recalls(run, entrant, "query", &entrant->settled, &rival->settled, other);
    print_figure(run, entrant,
                 (struct search_figure){ "build", "s", other, entrant->build_s, rival->build_s });
    print_figure(run, entrant,
                 (struct search_figure){ "build-cpu", "s", other, entrant->build_cpu_s,
                                         rival->build_cpu_s });
    print_figure(
        run, entrant,
        (struct search_figure){ "memory", "MB", other, entrant->index_mb, rival->index_mb });
    if (entrant->during_build.count > 0)
        print_pings(run, entrant, "ping-build", &entrant->during_build);
}

/* --- What happens while PINGs are timed --- */

static time_ms watch_end_ms(const struct search_trial *search)
{
    return clock_now_ms() +
           (time_ms)MIN(WATCHED_MS_MAX, search->key_count / VECTORS_PER_WATCHED_MS);
}

static bool save(struct search_trial *search)
{
    time_ms end_ms = watch_end_ms(search);
    do {
        if (!search_trial_save(search)) return false;
    } while (clock_now_ms() < end_ms);
    return true;
}

static bool begin_building(struct search_trial *search)
{
    return vector_trial_create_index(vector_trial_of(search)) &&
           vector_trial_await_graph(vector_trial_of(search), watch_end_ms(search));
}

static bool replace(struct search_trial *search)
{
    return vector_trial_replace(vector_trial_of(search));
}

/* --- Building --- */

/* Saves, kills the server, and starts it on its files. */
static bool restart(struct vector_entrant *entrant)
{
    time_ms busy_ms;
    if (!search_trial_save(&entrant->trial.search)) return false;
    /* A server may write a cache of its graph only once it has a snapshot. */
    if (entrant->settled.count > 0 && !vector_trial_await_idle(&entrant->trial, &busy_ms))
        return false;
    return measured_server_restart(server_of(entrant));
}

static double index_mb(struct vector_entrant *entrant)
{
    return ((double)search_trial_settle(&entrant->trial.search) - (double)entrant->keys_bytes) /
           1e6;
}

static bool build(struct vector_entrant *entrant, bool times_pings, bool times_start)
{
    struct vector_trial *trial = &entrant->trial;
    fprintf(stderr, "%s: loading and indexing %llu vectors\n", trial->search.contestant->label,
            (unsigned long long)trial->search.key_count);
    if (!search_trial_order(&trial->search, "FT._LIST", 0)) return false; /* has it search? */
    if (!vector_trial_load(trial)) return false;
    if (times_pings && !search_trial_ping_during(&trial->search, save, &entrant->during_save))
        return false;
    if (times_start) {
        if (!restart(entrant)) return false;
        entrant->load_s = (double)server_of(entrant)->start_ns / 1e9;
        entrant->load_cpu_s = vector_trial_cpu_s(trial);
    }
    entrant->keys_bytes = search_trial_settle(&trial->search);

    double before_s = vector_trial_cpu_s(trial);
    time_ms start_ms = clock_now_ms(), end_ms;
    bool has_begun = times_pings ? search_trial_ping_during(&trial->search, begin_building,
                                                            &entrant->during_build)
                                 : vector_trial_create_index(trial);
    if (!has_begun || !vector_trial_await_idle(trial, &end_ms)) return false;
    entrant->build_s = (double)(end_ms - start_ms) / 1e3;
    entrant->build_cpu_s = vector_trial_cpu_s(trial) - before_s;
    entrant->index_mb = index_mb(entrant);
    return true;
}

/* Starts new servers, and builds their indexes one after the other. */
static bool build_all(struct vector_run *run, bool times_pings, bool times_start)
{
    struct comparison *comparison = run->comparison;
    comparison_stop(comparison);
    if (!comparison_start_with(comparison, NULL)) return false;
    for (size_t i = 0; i < comparison->count; i++) {
        struct vector_entrant *entrant = &run->entrants[i];
        *entrant = (struct vector_entrant){ 0 };
        vector_trial_init(&entrant->trial, &comparison->contestants[i], comparison->options,
                          &run->set);
        bool is_server = !entrant->trial.is_library;
        if (!build(entrant, times_pings && is_server, times_start && is_server)) return false;
    }
    return true;
}

/* --- Querying --- */

/* Adds a point to each incomplete curve. The servers take turns in each round, so that changes in
 * the machine's speed hit them alike. */
static bool extend_settled(struct vector_run *run, const char *phase, bool *is_complete)
{
    size_t count = run->comparison->count;
    double cpu_us[CONTESTANTS_MAX][ROUNDS_MAX], rates[CONTESTANTS_MAX][ROUNDS_MAX];
    *is_complete = true;
    for (size_t turn = 0; turn < run->rounds * count; turn++) {
        size_t i = turn % count, round = turn / count;
        struct vector_entrant *entrant = &run->entrants[i];
        uint32_t ef = vector_curve_next_ef(&entrant->settled);
        if (ef == 0) continue;
        *is_complete = false;
        struct vector_point point;
        if (!vector_trial_query(&entrant->trial, ef, &point)) return false;
        cpu_us[i][round] = point.cpu_us;
        rates[i][round] = point.rate;
        if (round + 1 < run->rounds) continue;
        point.cpu_us = quantile(cpu_us[i], run->rounds, 50);
        point.rate = quantile(rates[i], run->rounds, 50);
        entrant->settled.points[entrant->settled.count++] = point;
        print_point(run, entrant, phase, &point);
    }
    return true;
}

static bool sweep_settled(struct vector_run *run, const char *phase)
{
    for (bool is_complete = false; !is_complete;)
        if (!extend_settled(run, phase, &is_complete)) return false;
    return true;
}

/* Measures a passing state, so each point gets one round. */
static bool sweep_once(struct vector_run *run, struct vector_entrant *entrant, const char *phase,
                       struct vector_curve *curve)
{
    for (uint32_t ef; (ef = vector_curve_next_ef(curve)) != 0; curve->count++) {
        if (!vector_trial_query(&entrant->trial, ef, &curve->points[curve->count])) return false;
        print_point(run, entrant, phase, &curve->points[curve->count]);
    }
    return true;
}

/* --- The parts --- */

/* The queries follow the last write at once, and pay for what the server still does about it. */
static bool run_replacement(struct vector_run *run, struct vector_entrant *entrant)
{
    const struct vector_entrant *rival = rival_of(run, entrant);
    struct ping_waits waits = { 0 };
    struct vector_curve curve = { 0 };
    time_ms busy_ms;
    bool is_replaced = entrant->during_save.count > 0
                           ? search_trial_ping_during(&entrant->trial.search, replace, &waits)
                           : vector_trial_replace(&entrant->trial);
    if (!is_replaced || !sweep_once(run, entrant, "replaced", &curve)) return false;
    if (!vector_trial_await_idle(&entrant->trial, &busy_ms)) return false;
    const char *other = "the other server, settled";
    print_recalls(run, entrant, "replaced", &curve, &rival->settled, other);
    print_figure(run, entrant,
                 (struct search_figure){ "replaced-memory", "MB", other, index_mb(entrant),
                                         rival->index_mb });
    if (waits.count > 0) print_pings(run, entrant, "ping-replace", &waits);
    return true;
}

/* The queries afterwards show whether the server really had its full speed. */
static bool run_restart(struct vector_run *run, struct vector_entrant *entrant)
{
    if (!restart(entrant)) return false;
    uint64_t answered_ns = clock_ticks();
    if (!vector_trial_await_graph(&entrant->trial, TIME_NEVER)) return false;
    double took_s = (double)(server_of(entrant)->start_ns + clock_ticks() - answered_ns) / 1e9;
    double cpu_s = vector_trial_cpu_s(&entrant->trial);
    struct vector_curve curve = { 0 };
    if (!sweep_once(run, entrant, "restarted", &curve)) return false;
    const char *keys = "loading the keys alone";
    print_figure(run, entrant,
                 (struct search_figure){ "restart", "s", keys, took_s, entrant->load_s });
    print_figure(run, entrant,
                 (struct search_figure){ "restart-cpu", "s", keys, cpu_s, entrant->load_cpu_s });
    print_recalls(run, entrant, "restarted", &curve, &entrant->settled, "the settled index");
    return true;
}

static bool run_scale(struct vector_run *run)
{
    size_t count = run->set.base.count;
    struct vector_curve among_all[CONTESTANTS_MAX];
    for (size_t i = 0; i < CONTESTANTS_MAX; i++) among_all[i] = run->entrants[i].settled;
    vector_set_shrink(&run->set, count / 10);
    if (!build_all(run, false, false) || !sweep_settled(run, "tenth")) return false;
    for (size_t i = 0; i < run->comparison->count; i++) {
        struct vector_entrant *entrant = &run->entrants[i];
        entrant->trial.search.key_count = count; /* the rows are about all vectors */
        print_recalls(run, entrant, "scale", &among_all[i], &entrant->settled,
                      "a query among a tenth");
    }
    return true;
}

static bool run_parts(struct vector_run *run)
{
    if (!run->comparison->options->is_json)
        printf("%zu vectors of %zu dimensions, %s, %zu queries; here all processes use all cores\n"
               "  %-41s %10s %-5s %6s\n",
               run->set.base.count, run->set.base.dimension, vector_set_metric_name(&run->set),
               run->set.queries.count, "", "value", "", "ratio");
    if (!build_all(run, is_selected(run, ",pings,"), is_selected(run, ",restart,"))) return false;
    if (!sweep_settled(run, "settled")) return false;
    for (size_t i = 0; i < run->comparison->count; i++) print_settled(run, &run->entrants[i]);
    for (size_t i = 0; i < run->comparison->count; i++) {
        struct vector_entrant *entrant = &run->entrants[i];
        if (entrant->trial.is_library) continue;
        if (is_selected(run, ",replace,") && !run_replacement(run, entrant)) return false;
        if (is_selected(run, ",restart,") && !run_restart(run, entrant)) return false;
    }
    return !is_selected(run, ",scale,") || run_scale(run);
}

bool benchmark_vectors(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    struct vector_run *run = memory_alloc_zero(sizeof(*run));
    run->comparison = comparison;
    run->rounds = options->rounds > 0 ? comparison->rounds : ROUNDS_DEFAULT;
    bool is_good = false;
    if (!is_selected(run, ",queries,pings,replace,restart,scale,"))
        fprintf(stderr,
                "In this scenario, -t selects from queries, pings, replace, restart and scale\n");
    /* On a single core, a PING would wait for the thread or process that saves. */
    else if (probe_pin_thread(0, comparison->cores, comparison->core_count) != ERR_NONE)
        fprintf(stderr, "Can't run on all cores\n");
    else
        is_good = vector_set_init(&run->set, options) && run_parts(run);
    vector_set_fini(&run->set);
    memory_free(run);
    return is_good;
}
