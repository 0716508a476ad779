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
    yield->is_idle = state == RUN_WAITS;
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
