/* The search indexes on the status page: the sums of what the primaries with slots have reported.
 *
 * The reports differ in age, so an index that is just being made or dropped seems to be missing
 * somewhere. Therefore they never change the page's verdict. */
#include "admin/status/internal.h"

#include "base/index_share.h"
#include "base/json.h"

/* Whether the node's shares count. Without a cluster, only the node itself reports. */
static bool has_reported(const struct status *status, size_t index)
{
    const struct status_node *node = &status->nodes[index];
    if (status->cluster == NULL) return index == 0;
    return node->slot_count > 0 && node->has_stats && !node->stats.is_loading;
}

static void print_shards(struct json *json, const struct status *status, const char *name,
                         const struct index_total *total, enum index_holding holding)
{
    json_open(json, name, '[');
    for (size_t i = 0; status->cluster != NULL && i < status->node_count; i++) {
        const struct status_node *node = &status->nodes[i];
        bool lacks_all = node->lacks_search && node->slot_count > 0;
        if ((has_reported(status, i) || lacks_all) && index_total_holding(total, i) == holding)
            json_bytes(json, NULL, bytes_of(node->id.hex, NODE_ID_SIZE));
    }
    json_close(json, ']');
}

static void print_index(struct json *json, const struct status *status,
                        const struct index_total *total, bool is_complete)
{
    json_open(json, NULL, '{');
    if (status->shows_index_names) {
        struct buffer name = { 0 };
        buffer_append_quoted(&name, total->shares->name);
        json_bytes(json, "name", buffer_bytes(&name));
        buffer_fini(&name);
    } else {
        json_null(json, "name");
    }
    json_integer(json, "db", total->shares->db);
    json_integer(json, "documents", (int64_t)total->document_count);
    json_integer(json, "bytes", (int64_t)total->bytes);
    json_boolean(json, "complete", is_complete || total->shares->is_pinned);
    print_shards(json, status, "missing_at", total, INDEX_MISSING);
    print_shards(json, status, "differs_at", total, INDEX_DIFFERS);
    json_close(json, '}');
}

void status_print_indexes(struct json *json, const struct status *status)
{
    struct buffer array = { 0 };
    bool is_complete = true;
    for (size_t i = 0; i < status->node_count; i++) {
        if (!has_reported(status, i)) {
            is_complete &= status->nodes[i].slot_count == 0;
            continue;
        }
        struct bytes list = buffer_bytes(&status->nodes[i].index_shares);
        for (struct index_share share; index_shares_next(&list, &share);) {
            share.shard = i;
            buffer_append(&array, bytes_of(&share, sizeof(share)));
        }
    }
    struct index_share *shares = (void *)array.data;
    size_t count = array.size / sizeof(*shares);
    index_shares_sort(shares, count);
    json_open(json, "indexes", '[');
    for (size_t at = 0; at < count;) {
        struct index_total total = index_total_of_first(shares + at, count - at);
        print_index(json, status, &total, is_complete);
        at += total.share_count;
    }
    json_close(json, ']');
    buffer_fini(&array);
}
