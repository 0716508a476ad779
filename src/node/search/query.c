/* FT.SEARCH and FT.INFO, from their arrival to their reply.
 *
 * Both work in slices (engine/wait/yield.h). The engine admits each slice anew, and the last one
 * asks again for the rights to the index, so a reply is never sent on an earlier permission. */
#include "base/error_text.h"
#include "config/config.h"
#include "engine/wait/yield.h"
#include "node/core/state.h"
#include "node/search/commands.h"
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

struct query {
    struct search_run *run; /* owned */
    unsigned dialect;
    time_ms deadline_ms;
};

static void query_destroy(void *state)
{
    struct query *query = state;
    search_run_destroy(query->run);
    memory_free(query);
}

/* Adopts the request, which is NULL for FT.INFO. */
static struct query *query_create(const struct call *call, struct catalog_entry *entry,
                                  struct search_request *request)
{
    const struct config_search *options = &node_of(call)->config->search;
    bool has_timeout = request != NULL && request->timeout_ms >= 0;
    bool has_dialect = request != NULL && request->dialect != 0;
    time_ms timeout_ms = has_timeout ? MIN(request->timeout_ms, INT32_MAX) : options->timeout_ms;
    struct query *query = memory_alloc(sizeof(*query));
    query->dialect = has_dialect ? request->dialect : (unsigned)options->default_dialect;
    /* The clock has whole milliseconds, so one more makes sure that the time has passed. */
    query->deadline_ms = timeout_ms == 0 ? TIME_NEVER : call->now_ms + timeout_ms + 1;
    query->run = search_run_create(index_catalog(call), entry, request, NULL);
    return query;
}

static bool may_read(struct call *call, const struct catalog_entry *entry)
{
    return index_permit(call, catalog_definition(entry), ACL_READS) && index_is_served(call, false);
}

static void reply(struct call *call, const struct query *query)
{
    const struct catalog_entry *entry = search_run_entry(query->run);
    if (call_yielded_state(call) != NULL && !may_read(call, entry)) return;
    if (search_run_request(query->run) == NULL)
        reply_index_info(call, entry);
    else
        reply_search_rows(call, query->run, query->dialect);
}

/* Runs one slice. The query belongs to the engine once it has yielded. */
static void go_on(struct call *call, struct query *query)
{
    struct search_error error;
    int64_t work = command_slice_work(call);
    enum run_state state = query_step(call, query->run, &work, &error);
    /* FT.INFO shows the progress of a backfill, so it does not wait for one. */
    if (state == RUN_WAITS && search_run_request(query->run) == NULL) state = RUN_DONE;
    if (state == RUN_DONE) {
        reply(call, query);
    } else if (state == RUN_FAILED) {
        reply_error(call, error.text);
    } else if (call_may_yield(call)) {
        call_yield(call, &(struct yield){ .state = query,
                                          .destroy = query_destroy,
                                          .deadline_ms = query->deadline_ms,
                                          .is_idle = state == RUN_WAITS });
        return;
    } else {
        reply_error(call, error_index_not_built);
    }
    if (call_yielded_state(call) == NULL) query_destroy(query);
}

/* NULL: the call is answered. */
static struct query *begin_search(struct call *call)
{
    struct catalog_entry *entry = index_find(call, call_arg(call, 1));
    if (entry == NULL) {
        reply_error_format(call, "%s: no such index", search_shown(call_arg(call, 1)).text);
        return NULL;
    }
    if (!may_read(call, entry)) return NULL;
    struct search_error error;
    bool is_dialect_1 = node_of(call)->config->search.default_dialect == 1;
    struct search_request *request = search_request_create(
        catalog_definition(entry), call->argv + 2, call->argc - 2, is_dialect_1, &error);
    if (request != NULL) return query_create(call, entry, request);
    reply_error(call, error.text);
    return NULL;
}

void ft_search(struct call *call)
{
    struct query *query = call_yielded_state(call);
    if (query == NULL) query = begin_search(call);
    if (query != NULL) go_on(call, query);
}

/* These words of valkey-search choose among a cluster's shards. On one, they all mean the same. */
static bool are_info_options_known(struct call *call)
{
    static const char *const words[] = { "LOCAL",      "PRIMARY",    "CLUSTER",      "ALLSHARDS",
                                         "SOMESHARDS", "CONSISTENT", "INCONSISTENT", NULL };
    for (uint32_t i = 2; i < call->argc; i++) {
        if (arguments_find_keyword(call_arg(call, i), words) >= 0) continue;
        reply_error_format(call, "Unknown argument `%s`", search_shown(call_arg(call, i)).text);
        return false;
    }
    return true;
}

/* NULL: the call is answered. */
static struct query *begin_info(struct call *call)
{
    if (!are_info_options_known(call)) return NULL;
    struct catalog_entry *entry = index_find(call, call_arg(call, 1));
    if (entry != NULL) return may_read(call, entry) ? query_create(call, entry, NULL) : NULL;
    /* Each of the three phrases is what some library looks for. */
    reply_error_format(call, "Unknown index name: no such index, %s not found",
                       search_shown(call_arg(call, 1)).text);
    return NULL;
}

void ft_info(struct call *call)
{
    struct query *query = call_yielded_state(call);
    if (query == NULL) query = begin_info(call);
    if (query != NULL) go_on(call, query);
}
