/* The search indexes on the status page: the sums of what the primaries with slots report. */
#include "admin/status/internal.h"

#include "base/ensure.h"
#include "base/json.h"
#include "base/text.h"
#include "index_format/share.h"

/* The time in which a change of a definition reaches all shards, if nothing is wrong. */
#define SPREAD_MS 1000

/* Whether the node's shares count. Without a cluster, only the node itself reports. */
static bool has_reported(const struct status *status, size_t index)
{
    const struct status_node *node = &status->nodes[index];
    if (status->cluster == NULL) return index == 0;
    return node->slot_count > 0 && node->has_stats && !node->stats.is_loading;
}

static enum index_holding holding_of(const struct status *status, const struct index_total *total,
                                     size_t index)
{
    const struct status_node *node = &status->nodes[index];
    bool lacks_all = node->lacks_search && node->slot_count > 0;
    if (status->cluster == NULL || !(has_reported(status, index) || lacks_all)) return INDEX_HELD;
    return index_total_holding(total, index);
}

/* `at` begins at 0. False: there is no further index. */
static bool next_total(const struct status *status, size_t *at, struct index_total *total)
{
    const struct index_share *shares = (const void *)status->indexes.shares.data;
    size_t count = status->indexes.shares.size / sizeof(*shares);
    if (*at == count) return false;
    *total = index_total_of_first(shares + *at, count - *at);
    *at += total->share_count;
    return true;
}

/* Reports differ in age, so an index that is just being made or dropped seems to be missing
 * somewhere. A difference changes the page's verdict only if all reports are newer than the last
 * change. A time far in the future comes from a wrong clock, and does not hide it. */
static bool are_reports_comparable(const struct status *status)
{
    time_ms oldest_ms = 0;
    for (size_t i = 0; i < status->node_count; i++)
        if (has_reported(status, i)) oldest_ms = MAX(oldest_ms, status->nodes[i].stats_age_ms);
    time_ms changed_ms = status->indexes.changed_wall_ms;
    return changed_ms < status->wall_ms - oldest_ms - SPREAD_MS ||
           changed_ms > status->wall_ms + SPREAD_MS;
}

void status_sum_indexes(struct status *status)
{
    struct status_indexes *indexes = &status->indexes;
    ensure(indexes->shares.size == 0);
    for (size_t i = 0; i < status->node_count; i++)
        if (has_reported(status, i))
            index_shares_read(buffer_bytes(&status->nodes[i].index_shares), i, &indexes->shares);
    index_shares_sort((void *)indexes->shares.data,
                      indexes->shares.size / sizeof(struct index_share));
    bool is_comparable = are_reports_comparable(status);
    struct index_total total;
    for (size_t at = 0; next_total(status, &at, &total);) {
        bool is_split = false;
        for (size_t i = 0; i < status->node_count; i++)
            is_split |= holding_of(status, &total, i) != INDEX_HELD;
        indexes->split_count += is_split && is_comparable;
        indexes->building_count += total.state == INDEX_BUILDING;
    }
}

/* ---- printing ---- */

static void print_shards(struct json *json, const struct status *status, const char *name,
                         const struct index_total *total, enum index_holding holding)
{
    json_open(json, name, '[');
    for (size_t i = 0; i < status->node_count; i++)
        if (holding_of(status, total, i) == holding)
            json_bytes(json, NULL, bytes_of(status->nodes[i].id.hex, NODE_ID_SIZE));
    json_close(json, ']');
}

/* `named` is an array of shares. */
static void print_name(struct json *json, const struct status *status, const struct buffer *named,
                       const struct index_share *share)
{
    const struct index_share *shares = (const void *)named->data;
    bool is_named = status->indexes.are_all_named;
    for (size_t i = 0; !is_named && i < named->size / sizeof(*shares); i++)
        is_named = shares[i].db == share->db && bytes_equal(shares[i].name, share->name);
    if (!is_named) {
        json_null(json, "name");
        return;
    }
    struct buffer name = { 0 };
    text_append_quoted(&name, share->name);
    json_bytes(json, "name", buffer_bytes(&name));
    buffer_fini(&name);
}

void status_print_indexes(struct json *json, const struct status *status)
{
    static const char *const states[] = { [INDEX_READY] = "ready",
                                          [INDEX_BUILDING] = "building",
                                          [INDEX_PAUSED] = "paused" };
    bool is_complete = true;
    for (size_t i = 0; i < status->node_count; i++)
        is_complete &= has_reported(status, i) || status->nodes[i].slot_count == 0;
    struct buffer named = { 0 };
    index_shares_read(buffer_bytes(&status->indexes.named), 0, &named);
    json_open(json, "indexes", '[');
    struct index_total total;
    for (size_t at = 0; next_total(status, &at, &total);) {
        json_open(json, NULL, '{');
        print_name(json, status, &named, total.shares);
        json_integer(json, "db", total.shares->db);
        json_text(json, "state", states[total.state]);
        json_integer(json, "documents", (int64_t)total.document_count);
        json_integer(json, "bytes", (int64_t)total.bytes);
        json_integer(json, "failures", (int64_t)total.failure_count);
        json_boolean(json, "complete", is_complete || total.shares->is_pinned);
        print_shards(json, status, "missing_at", &total, INDEX_MISSING);
        print_shards(json, status, "differs_at", &total, INDEX_DIFFERS);
        json_close(json, '}');
    }
    json_close(json, ']');
    buffer_fini(&named);
}
