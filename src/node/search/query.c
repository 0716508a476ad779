/* The commands that read an index, from their arrival to their reply.
 *
 * All work in slices (engine/wait/yield.h). The engine admits each slice anew, and each asks again
 * whether this node has all keys of the index. If it has not, the query goes to the shards. */
#include "node/search/query.h"

#include "base/error_text.h"
#include "config/config.h"
#include "engine/wait/yield.h"
#include "node/core/state.h"
#include "node/search/cursors.h"
#include "node/search/upgrade.h"
#include "search/arguments.h"

struct query {
    /* At most one of these two is set. Both are owned. */
    struct search_run *run;
    struct coordination *coordination;
    struct rows_reply *reply; /* owned; of the run, or NULL */
    struct query_style style;
    struct query_profile profile;
    uint64_t began_ticks; /* of FT.HYBRID, whose reply has its time */
    bool is_local;        /* FT.INFO LOCAL */
    bool may_omit;        /* FT.INFO SOMESHARDS */
};

static void query_destroy(void *state)
{
    struct query *query = state;
    rows_reply_destroy(query->reply);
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
                                        .is_flat = index_replies_flat(call),
                                        .all_upgraded = members_are_upgraded(node_of(call)) } };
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

/* NULL: the call is answered. */
static struct search_request *read_request(struct call *call, const struct catalog_entry *entry,
                                           const struct query_style *style)
{
    if (query_command_of(call) == READS_ROWS)
        return query_request_create(call, catalog_definition(entry), style);
    struct search_request *request = NULL;
    aggregation_destroy(
        cursors_create_aggregation(call, catalog_definition(entry), style, &request));
    return request;
}

/* Without DIALECT, a query that is accepted means what dialect 1 reads, which has no patterns. */
static bool may_use_dialect_1(const struct call *call, const struct query_style *style)
{
    struct bytes text = call_arg(call, 2);
    return style->default_dialect == 0 && memmem(text.data, text.size, "w'", 2) == NULL;
}

/* Only for 0.6: all shards may run that release, so this node reads the query by its own copy of
 * the definition, if it has one. False: the call is answered. */
static bool suits_older_shards(struct call *call, struct query_style *style)
{
    enum query_command command = query_command_of(call);
    const struct catalog_entry *entry = index_find(call, call_arg(call, 1));
    if (entry == NULL || (command != READS_ROWS && command != READS_AGGREGATION)) return true;
    if (!index_permit(call, catalog_definition(entry), ACL_READS)) return false;
    struct search_request *request = read_request(call, entry, style);
    /* That release holds a field for later words only in dialect 1. Redis OM needs it. */
    if (request != NULL && request->new_in_0_7 != NULL && may_use_dialect_1(call, style)) {
        search_request_destroy(request);
        style->default_dialect = 1;
        request = read_request(call, entry, style);
    }
    bool suits = request != NULL && request_suits_older_shards(call, request);
    search_request_destroy(request);
    return suits;
}

/* False: the call is answered. */
static bool begin_coordination(struct call *call, struct query *query)
{
    rows_reply_destroy(query->reply);
    search_run_destroy(query->run);
    query->reply = NULL;
    query->run = NULL;
    if (!query->style.all_upgraded && !suits_older_shards(call, &query->style)) return false;
    enum query_command command = query_command_of(call);
    if (query_is_hybrid(call))
        hybrid_pipeline_peek(call->argv + 2, call->argc - 2, &query->style.timeout_ms,
                             &query->may_omit);
    else if (command != READS_INFO)
        (command == READS_AGGREGATION ? aggregate_pipeline_peek : search_request_peek)(
            call->argv + 2, call->argc - 2, &query->style.timeout_ms, &query->may_omit);
    query->coordination = coordination_create(&query->style, query->may_omit);
    return true;
}

/* False: the call is answered. */
static bool begin_run(struct call *call, struct query *query)
{
    struct catalog_entry *entry = query_may_parse(call) ? query_find_index(call) : NULL;
    if (entry == NULL) return false;
    if (!query->is_local && !index_is_here(call, catalog_definition(entry))) return false;
    query->run = query_run_create(call, entry, &query->style, NULL, NULL);
    if (query->run == NULL) return false;
    search_run_measure(query->run, &query->profile);
    profile_charge(&query->profile, STAGE_PARSING);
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

/* False: the reply needs another slice. */
static bool reply_own(struct call *call, struct query *query)
{
    const struct catalog_entry *entry = search_run_entry(query->run);
    switch (query_command_of(call)) {
    case READS_ROWS: return reply_search_rows(call, query->run, &query->style, NULL, &query->reply);
    case READS_AGGREGATION:
        cursors_reply(call, search_run_take_aggregation(query->run), catalog_definition(entry),
                      query->style.is_flat);
        break;
    case READS_TAGS: reply_tags(call, query->run, query->style.is_flat, NULL); break;
    case READS_INFO: reply_own_info(call, entry); break;
    case READS_EXPLANATION:
        reply_explanation(call, catalog_definition(entry), &query->style);
        break;
    case READS_NOTHING: ensure_unreachable();
    }
    return true;
}

/* Runs one slice. False: the call is answered. */
static bool step(struct call *call, struct query *query, struct yield *yield)
{
    if (query->coordination == NULL && needs_shards(call, query) &&
        !begin_coordination(call, query))
        return false;
    if (query->coordination != NULL) {
        enum coordination_state state = coordination_step(query->coordination, call);
        yield->is_asleep = state == COORDINATION_SLEEPS;
        yield->is_idle = state == COORDINATION_PAUSES;
        return state != COORDINATION_ANSWERED;
    }
    if (query->run == NULL && !begin_run(call, query)) return false;
    enum run_state state = query_advance(call, query->run, query->style.timeout_ms);
    yield->is_idle = query_is_idle(call, state);
    if (state == RUN_FAILED) return false;
    if (state == RUN_DONE) {
        bool is_answered = reply_own(call, query);
        profile_charge(&query->profile, STAGE_REPLYING);
        return !is_answered;
    }
    if (!call_may_yield(call)) reply_error(call, error_index_not_built);
    return call_may_yield(call);
}

/* `inner` is the call itself, or the query that FT.PROFILE carries. The query belongs to the engine
 * once it has yielded. */
static void go_on(struct call *call, struct call *inner, struct query *query)
{
    struct yield yield = { .state = query, .destroy = query_destroy };
    struct output_mark start = output_mark(call->writer->output);
    profile_begin_slice(&query->profile);
    if (step(inner, query, &yield)) {
        yield.deadline_ms = query_deadline_ms(call, query->style.timeout_ms);
        call_yield(call, &yield);
        return;
    }
    call->is_failed |= inner->is_failed;
    profile_charge(&query->profile, STAGE_REPLYING);
    if (query_is_hybrid(call) && !call->is_failed)
        reply_execution_time(call, node_of(call)->options.ticks() - query->began_ticks);
    if (query->style.is_profiled && !call->is_failed)
        reply_profile(call, start, &query->profile, coordination_profiles(query->coordination),
                      query->style.is_flat);
    if (call_yielded_state(call) == NULL) query_destroy(query);
}

void ft_search(struct call *call)
{
    struct query *query = call_yielded_state(call);
    go_on(call, call, query != NULL ? query : query_create(call));
}

void ft_hybrid(struct call *call)
{
    struct query *query = call_yielded_state(call);
    /* Only for 0.6: its shards do not know the command. */
    if (query == NULL && !members_are_upgraded(node_of(call))) {
        reply_needs_upgrade(call, "FT.HYBRID");
        return;
    }
    if (query == NULL) {
        query = query_create(call);
        query->began_ticks = node_of(call)->options.ticks();
    }
    go_on(call, call, query);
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
    go_on(call, call, query);
}

/* Returns the place of FT.PROFILE's query among its arguments, or 0 after an error. */
static uint32_t find_profiled_query(struct call *call)
{
    uint32_t at = call_arg_is(call, 3, "limited") ? 5 : 4;
    if (!call_arg_is(call, 2, "search") && !call_arg_is(call, 2, "aggregate"))
        reply_error(call, "No `SEARCH` or `AGGREGATE` provided");
    else if (at == call->argc || !call_arg_is(call, at - 1, "query"))
        reply_error(call, "The QUERY keyword is expected, and a query");
    else
        return at;
    return 0;
}

/* The user needs the right to the command that is profiled, since its reply is returned. */
void ft_profile(struct call *call)
{
    uint32_t at = find_profiled_query(call);
    if (at == 0) return;
    struct call plain = *call, inner;
    plain.argc = 2 + call->argc - at;
    struct bytes *argv = memory_alloc(plain.argc * sizeof(*argv));
    argv[0] = call_arg_is(call, 2, "search") ? BYTES("ft.search") : BYTES("ft.aggregate");
    argv[1] = call_arg(call, 1);
    memcpy(argv + 2, call->argv + at, (plain.argc - 2) * sizeof(*argv));
    plain.argv = argv;
    if (index_inner_call(&plain, 0, &inner)) {
        struct query *query = call_yielded_state(call);
        if (query == NULL) query = query_create(call);
        query->style.is_profiled = true;
        query->profile.ticks = node_of(call)->options.ticks;
        go_on(call, &inner, query);
    }
    call->is_failed |= plain.is_failed;
    memory_free(argv);
}
