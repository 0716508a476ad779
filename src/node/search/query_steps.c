/* The steps of a query on this node's own index, whether for a client or as a shard's part. */
#include "engine/wait/yield.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "node/search/cursors.h"
#include "node/search/query.h"
#include "node/search/upgrade.h"
#include "search/arguments.h"

/* The work of one slice: about 0.1 ms. */
#define SLICE_WORK 10000
/* So much of a query is parsed in about that time. */
#define SLICE_TEXT_SIZE KIB
/* The work of a slice while the simulator has queries crawl. */
#define CRAWL_WORK 60

int64_t command_slice_work(const struct call *call)
{
    return call_may_yield(call) ? SLICE_WORK : SEARCH_ANY_WORK;
}

enum run_state query_step(const struct call *call, struct search_run *run, int64_t *work,
                          struct search_error *error)
{
    catalog_set_failure_time(index_catalog(call), call_wall_us(call));
    if (!call_may_yield(call)) search_run_forbid_waits(run);
    enum run_state state = RUN_MORE;
    while (state == RUN_MORE && *work > 0) state = search_run_step(run, call->wall_ms, work, error);
    /* SWAPDB ends a run, since the client may have no right to the other database. */
    ensure(state == RUN_FAILED || catalog_db(search_run_entry(run)) == (uint32_t)call->session->db);
    return state;
}

enum query_command query_command_of(const struct call *call)
{
    static const struct {
        const char *name;
        enum query_command command;
    } rows[] = {
        { "ft.search", READS_ROWS },
        { "ft.hybrid", READS_AGGREGATION },
        { "ft.aggregate", READS_AGGREGATION },
        { "ft.info", READS_INFO },
        { "ft.tagvals", READS_TAGS },
        { "ft.explain", READS_EXPLANATION },
        { "ft.explaincli", READS_EXPLANATION },
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (strcmp(call->command->name, rows[i].name) == 0) return rows[i].command;
    return READS_NOTHING;
}

bool query_is_info(const struct call *call)
{
    enum query_command command = query_command_of(call);
    return command == READS_INFO || command == READS_EXPLANATION;
}

enum part_kind query_part_kind(const struct call *call)
{
    if (query_is_info(call)) return PART_INFO;
    return query_command_of(call) == READS_AGGREGATION ? PART_AGGREGATION : PART_ROWS;
}

struct catalog_entry *query_find_index(struct call *call)
{
    struct catalog_entry *entry = index_find(call, call_arg(call, 1));
    if (entry != NULL)
        return index_permit(call, catalog_definition(entry), ACL_READS) ? entry : NULL;
    struct shown_text name = search_shown(call_arg(call, 1));
    /* Each of the three phrases is what some library looks for. */
    enum query_command command = query_command_of(call);
    if (command == READS_INFO || command == READS_TAGS)
        reply_error_format(call, INDEX_UNKNOWN ": no such index, %s not found", name.text);
    else
        reply_error_format(call, "ERR %s" INDEX_NOT_FOUND, name.text);
    return NULL;
}

struct search_request *query_request_create(struct call *call,
                                            const struct search_definition *definition,
                                            const struct query_style *style)
{
    struct search_error error;
    struct search_request *request = search_request_create(
        definition, call->argv + 2, call->argc - 2, style->default_dialect, &error);
    if (request == NULL) reply_error(call, error.text);
    return request;
}

/* The run's request matches all documents, and has no further use. */
static struct search_run *create_for_tags(struct call *call, struct catalog_entry *entry,
                                          const uint8_t *slots)
{
    const struct search_definition *definition = catalog_definition(entry);
    ptrdiff_t field = search_definition_find_field(definition, call_arg(call, 2));
    if (field < 0 || definition->fields[field].type != FIELD_TAG) {
        reply_error(call, field < 0 ? "No such field" : "Not a tag field");
        return NULL;
    }
    struct search_error error;
    struct search_request *all = search_request_create(definition, &BYTES("*"), 1, 0, &error);
    struct search_run *run = search_run_create(index_catalog(call), entry, all, slots);
    search_run_list_tags(run, (uint32_t)field);
    return run;
}

/* Only for 0.6: a query that no other shard takes part in may use all that is new. Its scorer is
 * still the old one, so that ranks do not depend on who answers. False: the call is answered. */
static bool fit_to_members(struct call *call, struct search_request *request,
                           const struct query_style *style, bool is_part)
{
    if (style->all_upgraded) return true;
    search_request_score_as_0_6(request);
    if (!is_part || request_suits_older_shards(call, request)) return true;
    search_request_destroy(request);
    return false;
}

static struct search_run *create_for_aggregation(struct call *call, struct catalog_entry *entry,
                                                 struct query_style *style, const uint8_t *slots)
{
    struct search_request *request;
    struct aggregation *aggregation =
        cursors_create_aggregation(call, catalog_definition(entry), style, &request);
    if (aggregation == NULL) return NULL;
    if (!fit_to_members(call, request, style, slots != NULL)) {
        aggregation_destroy(aggregation);
        return NULL;
    }
    if (request->timeout_ms >= 0) style->timeout_ms = request->timeout_ms;
    struct search_run *run = search_run_create(index_catalog(call), entry, request, slots);
    search_run_aggregate(run, aggregation);
    return run;
}

bool query_may_parse(struct call *call)
{
    if (call_may_yield(call) || call_is_replayed(call)) return true;
    size_t size = 0;
    for (uint32_t i = 0; i < call->argc; i++) size += call->argv[i].size;
    return size <= SLICE_TEXT_SIZE || call_may_go_on(call, node_of(call)->options.ticks(), 0);
}

struct search_run *query_run_create(struct call *call, struct catalog_entry *entry,
                                    struct query_style *style, const uint8_t *slots,
                                    struct part_page *page)
{
    if (query_is_info(call)) return search_run_create(index_catalog(call), entry, NULL, slots);
    if (query_command_of(call) == READS_TAGS) return create_for_tags(call, entry, slots);
    if (query_command_of(call) == READS_AGGREGATION)
        return create_for_aggregation(call, entry, style, slots);
    struct search_request *request = query_request_create(call, catalog_definition(entry), style);
    if (request == NULL || !fit_to_members(call, request, style, slots != NULL)) return NULL;
    if (request->timeout_ms >= 0) style->timeout_ms = request->timeout_ms;
    if (page != NULL) *page = part_widen(request);
    return search_run_create(index_catalog(call), entry, request, slots);
}

static bool crawls(const struct call *call)
{
    return TEST_HOOK(node_of(call)->debug->queries_crawl);
}

bool query_is_idle(const struct call *call, enum run_state state)
{
    return state == RUN_WAITS || crawls(call);
}

static enum run_state run_slice(struct call *call, struct search_run *run)
{
    struct search_error error;
    int64_t work = crawls(call) ? CRAWL_WORK : SLICE_WORK;
    enum run_state state = query_step(call, run, &work, &error);
    if (state == RUN_FAILED) reply_error(call, error.text);
    return state;
}

enum run_state query_advance(struct call *call, struct search_run *run, time_ms timeout_ms)
{
    enum run_state state = run_slice(call, run);
    if (state == RUN_MORE && !call_may_yield(call)) {
        uint64_t start_ticks = node_of(call)->options.ticks();
        /* What is replayed has run once, and must have the same effect again. */
        while (state == RUN_MORE)
            state = call_is_replayed(call) || call_may_go_on(call, start_ticks, timeout_ms)
                        ? run_slice(call, run)
                        : RUN_FAILED;
    }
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
