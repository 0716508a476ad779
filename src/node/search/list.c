/* FT._LIST names the indexes that the user may read, and FT._ALIASLIST their aliases. Across shards
 * they name those that every shard has, as FT.INFO finds only those. */
#include "engine/wait/yield.h"
#include "index_format/record.h"
#include "node/core/state.h"
#include "node/search/change.h"
#include "node/search/commands.h"
#include "node/search/report.h"
#include "node/search/spread.h"
#include "node/search/upgrade.h"

static bool lists_aliases(const struct call *call)
{
    return strcmp(call->command->name, "ft._aliaslist") == 0;
}

/* The item of an alias is itself a list: the alias, and the name of its index. */
static void add_aliases(const struct catalog_entry *entry, struct buffer *list)
{
    struct buffer item = { 0 };
    for (size_t i = 0; i < catalog_alias_count(entry); i++) {
        buffer_clear(&item);
        index_records_add(&item, catalog_alias_at(entry, i));
        index_records_add(&item, catalog_definition(entry)->name);
        index_records_add(list, buffer_bytes(&item));
    }
    buffer_fini(&item);
}

void index_list_names(const struct call *call, struct buffer *list)
{
    const struct search_catalog *catalog = index_catalog(call);
    for (size_t i = 0; i < catalog_count(catalog); i++) {
        const struct catalog_entry *entry = catalog_at(catalog, i);
        if (catalog_db(entry) != (uint32_t)call->session->db) continue;
        if (!index_may_be_named(call, entry)) continue;
        if (lists_aliases(call))
            add_aliases(entry, list);
        else
            index_records_add(list, catalog_definition(entry)->name);
    }
}

static void reply_names(struct call *call, struct bytes list)
{
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 0;
    for (struct bytes item, alias, name; index_records_next(&list, &item);) {
        if (!lists_aliases(call)) {
            reply_bytes(call, item);
            count++;
        } else if (index_records_next(&item, &alias) && index_records_next(&item, &name)) {
            reply_bytes(call, alias);
            reply_bytes(call, name);
            count += 2;
        }
    }
    if (index_replies_flat(call))
        resp_end_array(call->writer, mark, count);
    else if (lists_aliases(call))
        resp_end_map(call->writer, mark, count / 2);
    else
        resp_end_set(call->writer, mark, count);
}

static void reply_own(struct call *call)
{
    struct buffer list = { 0 };
    index_list_names(call, &list);
    reply_names(call, buffer_bytes(&list));
    buffer_fini(&list);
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
        reply_error_relayed(call, buffer_bytes(&error));
        buffer_fini(&error);
        return;
    }
    buffer_append(&names, report_at(gather, 0).list);
    for (size_t i = 1; i < gather_part_count(gather); i++)
        keep_common(&names, report_at(gather, i).list);
    reply_names(call, buffer_bytes(&names));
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
    struct bytes argv[] = { BYTES("FT._INDEXES"), BYTES("NAMES"), BYTES(""),
                            bytes_text(call->command->name) };
    if (call_yielded_state(call) != NULL)
        go_on(call, call_yielded_state(call));
    else if (call->argc > 2 || (call->argc == 2 && !call_arg_is(call, 1, "local")))
        reply_wrong_arity(call);
    else if (!asks_shards)
        reply_own(call);
    else if (lists_aliases(call) && !members_are_upgraded(node_of(call))) /* Only for 0.6 */
        reply_needs_upgrade(call, "FT._ALIASLIST");
    else
        go_on(call, spread_ask_all(call, argv, COUNT_OF(argv)));
}
