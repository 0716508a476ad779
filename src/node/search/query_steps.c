/* The steps of a query on this node's own index, whether for a client or as a shard's part. */
#include "engine/wait/yield.h"
#include "node/search/query.h"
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

bool query_is_info(const struct call *call)
{
    return strcmp(call->command->name, "ft.info") == 0;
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
    if (state == RUN_WAITS && query_is_info(call)) state = RUN_DONE;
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
