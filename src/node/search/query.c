/* FT.SEARCH and FT.INFO, from their arrival to their reply.
 *
 * Both work in slices (engine/wait/yield.h). The engine admits each slice anew, and each asks again
 * whether this node has all keys of the index. If it has not, the query goes to the shards. */
#include "node/search/query.h"

#include "base/error_text.h"
#include "config/config.h"
#include "engine/wait/yield.h"
#include "node/core/state.h"
#include "search/arguments.h"

/* The work of one slice: about 0.1 ms. */
#define SLICE_WORK 10000

int64_t command_slice_work(const struct call *call)
{
    return call_may_yield(call) ? SLICE_WORK : SEARCH_ANY_WORK;
}

enum run_state query_step(const struct call *call, struct search_run *run, int64_t *work,
                          struct search_error *error)
{
    enum run_state state = RUN_MORE;
    while (state == RUN_MORE && *work > 0) state = search_run_step(run, call->wall_ms, work, error);
    /* SWAPDB ends a run, since the client may have no right to the other database. */
    ensure(state == RUN_FAILED || catalog_db(search_run_entry(run)) == (uint32_t)call->session->db);
    return state;
}

/* ---- What a shard's part does too ---- */

bool query_is_info(const struct call *call)
{
    return call->command->run == ft_info;
}

struct catalog_entry *query_find_index(struct call *call)
{
    struct catalog_entry *entry = index_find(call, call_arg(call, 1));
    if (entry != NULL)
        return index_permit(call, catalog_definition(entry), ACL_READS) ? entry : NULL;
    struct shown_text name = search_shown(call_arg(call, 1));
    /* Each of the three phrases is what some library looks for. */
    if (query_is_info(call))
        reply_error_format(call, "Unknown index name: no such index, %s not found", name.text);
    else
        reply_error_format(call, "%s: no such index", name.text);
    return NULL;
}

struct search_request *query_request_create(struct call *call, const struct catalog_entry *entry,
                                            const struct query_style *style)
{
    struct search_error error;
    struct search_request *request =
        search_request_create(catalog_definition(entry), call->argv + 2, call->argc - 2,
                              style->default_dialect == 1, &error);
    if (request == NULL) reply_error(call, error.text);
    return request;
}

enum run_state query_advance(struct call *call, struct search_run *run)
{
    struct search_error error;
    int64_t work = command_slice_work(call);
    enum run_state state = query_step(call, run, &work, &error);
    if (state == RUN_FAILED) reply_error(call, error.text);
    /* FT.INFO shows the progress of a backfill, so it does not wait for one. */
    if (state == RUN_AWAITS_BACKFILL && query_is_info(call)) state = RUN_DONE;
    /* A reply is never sent on an earlier slice's permission. */
    if (state == RUN_DONE && call_yielded_state(call) != NULL &&
        !index_permit(call, catalog_definition(search_run_entry(run)), ACL_READS))
        return RUN_FAILED;
    return state;
}

/* The clock has whole milliseconds, so one more makes sure that the time has passed. */
time_ms query_deadline_ms(const struct call *call, time_ms timeout_ms)
{
    return timeout_ms == 0 ? TIME_NEVER : call->now_ms + MIN(timeout_ms, INT32_MAX) + 1;
}

/* ---- A client's query ---- */

struct query {
    /* At most one of these two is set. Both are owned. */
    struct search_run *run;
    struct coordination *coordination;
    struct query_style style;
    bool is_local; /* FT.INFO LOCAL */
    bool may_omit; /* FT.INFO SOMESHARDS */
};

static void query_destroy(void *state)
{
    struct query *query = state;
    search_run_destroy(query->run);
    coordination_destroy(query->coordination);
    memory_free(query);
}

static struct query *query_create(const struct call *call)
{
    const struct config_search *options = &node_of(call)->config->search;
    struct query *query = memory_alloc(sizeof(*query));
    *query = (struct query){ .style = { .default_dialect = (unsigned)options->default_dialect,
                                        .timeout_ms = options->timeout_ms,
                                        .is_flat = index_replies_flat(call) } };
    return query;
}

/* These words are valkey-search's. Eir always checks that the shards are consistent. */
static bool read_info_options(struct call *call, struct query *query)
{
    static const char *const words[] = { "LOCAL",      "PRIMARY",    "CLUSTER",      "ALLSHARDS",
                                         "SOMESHARDS", "CONSISTENT", "INCONSISTENT", NULL };
    for (uint32_t i = 2; i < call->argc; i++) {
        int word = arguments_find_keyword(call_arg(call, i), words);
        if (word < 0) {
            reply_error_format(call, "Unknown argument `%s`", search_shown(call_arg(call, i)).text);
            return false;
        }
        if (word <= 2)
            query->is_local = word == 0;
        else if (word <= 4)
            query->may_omit = word == 4;
    }
    /* The engine has not checked the state of a node that would only coordinate. */
    return !query->is_local || !call_spans_shards(call) || call_is_allowed(call, CMD_READ);
}

static bool needs_shards(const struct call *call, const struct query *query)
{
    if (query->is_local || !call_may_yield(call)) return false;
    return call_spans_shards(call) || !index_has_all_keys(call, NULL);
}

static void begin_coordination(const struct call *call, struct query *query)
{
    search_run_destroy(query->run);
    query->run = NULL;
    if (!query_is_info(call))
        search_request_peek(call->argv + 2, call->argc - 2, &query->style.timeout_ms,
                            &query->may_omit);
    query->coordination = coordination_create(&query->style, query->may_omit);
}

/* False: the call is answered. */
static bool begin_run(struct call *call, struct query *query)
{
    struct catalog_entry *entry = query_find_index(call);
    if (entry == NULL) return false;
    if (!query->is_local && !index_is_here(call, catalog_definition(entry))) return false;
    struct search_request *request = NULL;
    if (!query_is_info(call)) {
        request = query_request_create(call, entry, &query->style);
        if (request == NULL) return false;
        if (request->timeout_ms >= 0) query->style.timeout_ms = request->timeout_ms;
    }
    query->run = search_run_create(index_catalog(call), entry, request, NULL);
    return true;
}

static void reply_own_info(struct call *call, const struct catalog_entry *entry)
{
    size_t count = catalog_alias_count(entry);
    struct bytes *aliases = memory_alloc((count + 1) * sizeof(*aliases));
    for (size_t i = 0; i < count; i++) aliases[i] = catalog_alias_at(entry, i);
    struct index_facts facts = { .definition = catalog_definition(entry),
                                 .aliases = aliases,
                                 .alias_count = count };
    catalog_stats_read(entry, &facts.stats);
    reply_index_info(call, &facts);
    memory_free(aliases);
}

/* Runs one slice. False: the call is answered. */
static bool step(struct call *call, struct query *query, struct yield *yield)
{
    if (query->coordination == NULL && needs_shards(call, query)) begin_coordination(call, query);
    if (query->coordination != NULL) {
        enum coordination_state state = coordination_step(query->coordination, call);
        yield->is_asleep = state == COORDINATION_SLEEPS;
        yield->is_idle = state == COORDINATION_PAUSES;
        return state != COORDINATION_ANSWERED;
    }
    if (query->run == NULL && !begin_run(call, query)) return false;
    enum run_state state = query_advance(call, query->run);
    yield->is_idle = state == RUN_AWAITS_BACKFILL;
    if (state == RUN_FAILED) return false;
    if (state != RUN_DONE && call_may_yield(call)) return true;
    if (state != RUN_DONE)
        reply_error(call, error_index_not_built);
    else if (query_is_info(call))
        reply_own_info(call, search_run_entry(query->run));
    else
        reply_search_rows(call, query->run, &query->style, NULL);
    return false;
}

/* The query belongs to the engine once it has yielded. */
static void go_on(struct call *call, struct query *query)
{
    struct yield yield = { .state = query, .destroy = query_destroy };
    if (step(call, query, &yield)) {
        yield.deadline_ms = query_deadline_ms(call, query->style.timeout_ms);
        call_yield(call, &yield);
    } else if (call_yielded_state(call) == NULL) {
        query_destroy(query);
    }
}

void ft_search(struct call *call)
{
    struct query *query = call_yielded_state(call);
    go_on(call, query != NULL ? query : query_create(call));
}

void ft_info(struct call *call)
{
    struct query *query = call_yielded_state(call);
    if (query == NULL) {
        query = query_create(call);
        if (!read_info_options(call, query)) {
            query_destroy(query);
            return;
        }
    }
    go_on(call, query);
}
