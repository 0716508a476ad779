/* FT._LIST names the indexes that the user may read. Across shards it names those that every shard
 * has, as FT.INFO finds only those. */
#include "engine/wait/yield.h"
#include "index_format/record.h"
#include "node/core/state.h"
#include "node/search/change.h"
#include "node/search/commands.h"
#include "node/search/report.h"
#include "node/search/spread.h"

static void end_names(struct call *call, struct output_mark mark, size_t count)
{
    (index_replies_flat(call) ? resp_end_array : resp_end_set)(call->writer, mark, count);
}

static void reply_own(struct call *call)
{
    const struct search_catalog *catalog = index_catalog(call);
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 0;
    for (size_t i = 0; i < catalog_count(catalog); i++) {
        const struct catalog_entry *entry = catalog_at(catalog, i);
        if (catalog_db(entry) != (uint32_t)call->session->db) continue;
        if (!index_may_be_named(call, entry)) continue;
        reply_bytes(call, catalog_definition(entry)->name);
        count++;
    }
    end_names(call, mark, count);
}

/* Shards mostly have their names in one order. So the search begins behind the last hit, in `rest`,
 * and then costs one comparison. */
static bool has_name(struct bytes list, struct bytes *rest, struct bytes name)
{
    for (int pass = 0; pass < 2; pass++) {
        for (struct bytes other; index_records_next(rest, &other);)
            if (bytes_equal(other, name)) return true;
        *rest = list;
    }
    return false;
}

static void keep_common(struct buffer *names, struct bytes list)
{
    struct buffer common = { 0 };
    struct bytes rest = list;
    for (struct bytes own = buffer_bytes(names), name; index_records_next(&own, &name);)
        if (has_name(list, &rest, name)) index_records_add(&common, name);
    buffer_fini(names);
    *names = common;
}

static void reply_common(struct call *call, const struct gather *gather)
{
    struct buffer names = { 0 }, error = { 0 };
    if (reports_have_failed(gather, &error)) {
        reply_error_bytes(call, buffer_bytes(&error), true);
        buffer_fini(&error);
        return;
    }
    buffer_append(&names, report_at(gather, 0).list);
    for (size_t i = 1; i < gather_part_count(gather); i++)
        keep_common(&names, report_at(gather, i).list);
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 0;
    for (struct bytes list = buffer_bytes(&names), name; index_records_next(&list, &name); count++)
        reply_bytes(call, name);
    end_names(call, mark, count);
    buffer_fini(&names);
}

static void destroy(void *gather)
{
    gather_destroy(gather);
}

static void go_on(struct call *call, struct gather *gather)
{
    if (gather_state(gather) == GATHER_WAITS) {
        call_yield(call, &(struct yield){ .state = gather,
                                          .destroy = destroy,
                                          .deadline_ms = TIME_NEVER,
                                          .is_asleep = true });
        return;
    }
    reply_common(call, gather);
    if (call_yielded_state(call) == NULL) gather_destroy(gather);
}

void ft_list(struct call *call)
{
    bool is_sharded = engine_permit(call->engine)->is_sharded;
    bool asks_shards = call->argc == 1 && call_may_yield(call) &&
                       (is_sharded || call->session->intercept.origin == ORIGIN_PROXY_PORT);
    struct bytes argv[] = { BYTES("FT._INDEXES"), BYTES("NAMES"), BYTES(""), BYTES("ft._list") };
    if (call_yielded_state(call) != NULL)
        go_on(call, call_yielded_state(call));
    else if (call->argc > 2 || (call->argc == 2 && !call_arg_is(call, 1, "local")))
        reply_wrong_arity(call);
    else if (!asks_shards)
        reply_own(call);
    else
        go_on(call, spread_ask_all(call, argv, COUNT_OF(argv)));
}
