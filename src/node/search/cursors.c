/* Keeping, finding and expiring cursors. There are few, so they stand in a list. */
#include "node/search/cursors.h"

#include "base/digest.h"
#include "base/error_text.h"
#include "base/number.h"
#include "cluster/view.h"
#include "engine/acl/acl.h"
#include "engine/wait/yield.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/search/query.h"
#include "search/arguments.h"

/* Ids are exact in the numbers of JavaScript and Lua, and Lua prints 14 digits of them. */
#define ID_BITS 46
/* In a cluster, these bits are a hash of the node's id, so that others know where the cursor is. */
#define ID_NODE_MASK ((uint64_t)0xffff)

struct search_cursor {
    struct list_link link;
    uint64_t id;
    struct aggregation *aggregation; /* owned */
    size_t row_at;
    uint64_t count; /* of the rows in one reply */
    time_ms expiry_ms;

    struct row_arena arena;  /* has the texts below */
    struct bytes user, name; /* as the client has named the index */
    uint32_t db;
    struct search_definition index; /* only its name and prefixes */
    uint64_t index_id;              /* of this node's own index; 0: it had none */
    bool was_replica;
};

struct search_cursors {
    struct list open; /* of struct search_cursor */
    size_t count;
    struct memory_quota quota;
};

static struct search_cursors *cursors_of(const struct node *node)
{
    return service_state(node, &search_cursors_service);
}

static const struct hash_key *hash_key_of(const struct call *call)
{
    return &keyspace_value_rules(call->keyspace)->hash_key;
}

/* Clients see what is made of these numbers, and must not learn the node's others from that. */
static uint64_t draw(const struct call *call)
{
    uint64_t number = prng_next(&node_of(call)->prng);
    return hash_bytes(hash_key_of(call), bytes_of(&number, sizeof(number)));
}

struct aggregation *cursors_create_aggregation(struct call *call,
                                               const struct search_definition *definition,
                                               const struct query_style *style,
                                               struct search_request **request)
{
    struct aggregation_options options = { .quota = &cursors_of(node_of(call))->quota,
                                           .hash_key = *hash_key_of(call),
                                           .seed = draw(call),
                                           .default_dialect = style->default_dialect,
                                           .is_hybrid = query_is_hybrid(call),
                                           .has_older_member = !style->all_upgraded };
    size_t memory_max = engine_settings(call->engine)->memory_max;
    options.quota->bytes_max =
        MIN(memory_max != 0 ? memory_max : SIZE_MAX, (size_t)SEARCH_AGGREGATIONS_SIZE_MAX);
    struct search_error error;
    struct aggregation *aggregation =
        aggregation_create(definition, call->argv + 2, call->argc - 2, &options, request, &error);
    if (aggregation == NULL) reply_error(call, error.text);
    return aggregation;
}

/* ---- One cursor ---- */

static struct search_cursor *find_by_id(struct search_cursors *cursors, uint64_t id)
{
    LIST_EACH(&cursors->open, struct search_cursor, cursor, link)
    {
        if (cursor->id == id) return cursor;
    }
    return NULL;
}

static uint64_t node_bits_of(const struct cluster *cluster, size_t peer)
{
    return crc64(0, bytes_of(cluster_peer_id(cluster, peer)->hex, NODE_ID_SIZE)) & ID_NODE_MASK;
}

static uint64_t draw_id(const struct call *call)
{
    const struct cluster *cluster = node_of(call)->cluster;
    uint64_t id = draw(call) >> (64 - ID_BITS);
    return cluster == NULL ? id : (id & ~ID_NODE_MASK) | node_bits_of(cluster, 0);
}

static uint64_t id_of_index(const struct node *node, uint32_t db, struct bytes name)
{
    const struct catalog_entry *entry = catalog_find(node->catalog, db, name);
    return entry != NULL ? catalog_id(entry) : 0;
}

static struct bytes user_of(const struct call *call)
{
    return bytes_text(session_user_name(acl_caller(call)));
}

static void cursor_destroy(struct search_cursors *cursors, struct search_cursor *cursor)
{
    list_remove(&cursor->link);
    cursors->count--;
    row_arena_fini(&cursor->arena);
    aggregation_destroy(cursor->aggregation);
    memory_free(cursor);
}

/* Adopts the aggregation, whose workspace fails if there is no memory for the cursor. */
static struct search_cursor *cursor_create(struct call *call, struct aggregation *aggregation,
                                           const struct search_definition *definition)
{
    struct search_cursors *cursors = cursors_of(node_of(call));
    struct search_cursor *cursor = memory_alloc(sizeof(*cursor));
    *cursor = (struct search_cursor){ .aggregation = aggregation,
                                      .count = aggregation_pipeline(aggregation)->cursor_count,
                                      .arena.space = aggregation_workspace(aggregation),
                                      .db = (uint32_t)call->session->db,
                                      .was_replica = node_is_replica(node_of(call)) };
    cursor->index_id = id_of_index(node_of(call), cursor->db, definition->name);
    while (cursor->id == 0 || find_by_id(cursors, cursor->id) != NULL) cursor->id = draw_id(call);
    list_append(&cursors->open, &cursor->link);
    cursors->count++;

    struct row_arena *arena = &cursor->arena;
    cursor->user = row_arena_keep(arena, user_of(call));
    cursor->name = row_arena_keep(arena, call_arg(call, 1));
    cursor->index.name = row_arena_keep(arena, definition->name);
    cursor->index.prefix_count = definition->prefix_count;
    cursor->index.prefixes =
        row_arena_alloc(arena, definition->prefix_count * sizeof(struct bytes));
    for (size_t i = 0; cursor->index.prefixes != NULL && i < definition->prefix_count; i++)
        cursor->index.prefixes[i] = row_arena_keep(arena, definition->prefixes[i]);
    return cursor;
}

/* Replies with the next rows. False: they are too large, and the cursor stays as it was. */
static bool reply_next(struct call *call, struct search_cursor *cursor, uint64_t count_max,
                       bool is_flat)
{
    struct aggregation *aggregation = cursor->aggregation;
    size_t left = aggregation_row_count(aggregation) - cursor->row_at;
    size_t count = MIN(left, count_max);
    struct output_mark start = resp_begin(call->writer);
    if (!reply_aggregated_rows(call, aggregation, cursor->row_at, count, is_flat)) return false;
    resp_end_array(call->writer, start, 2);
    reply_integer(call, count < left ? (int64_t)cursor->id : 0);
    cursor->row_at += count;
    cursor->count = count_max;
    cursor->expiry_ms = call->now_ms + (time_ms)aggregation_pipeline(aggregation)->cursor_idle_ms;
    if (count == left) cursor_destroy(cursors_of(node_of(call)), cursor);
    return true;
}

/* The new cursor is in the list already. No user may keep the others from having one. */
static bool has_too_many(struct search_cursors *cursors, const struct search_cursor *added)
{
    size_t count = 0, bytes = 0;
    LIST_EACH(&cursors->open, struct search_cursor, cursor, link)
    {
        if (cursor == added || !bytes_equal(cursor->user, added->user)) continue;
        count++;
        bytes += aggregation_workspace(cursor->aggregation)->bytes;
    }
    return cursors->count > SEARCH_CURSORS_MAX || count >= SEARCH_USER_CURSORS_MAX ||
           bytes > cursors->quota.bytes_max / 2;
}

void cursors_reply(struct call *call, struct aggregation *aggregation,
                   const struct search_definition *definition, bool is_flat)
{
    size_t row_count = aggregation_row_count(aggregation);
    if (!aggregation_pipeline(aggregation)->has_cursor) {
        reply_aggregated_rows(call, aggregation, 0, row_count, is_flat);
        aggregation_destroy(aggregation);
        return;
    }
    struct search_cursors *cursors = cursors_of(node_of(call));
    struct search_cursor *cursor = cursor_create(call, aggregation, definition);
    struct search_error error;
    if (aggregation_end_slice(aggregation, true, &error) == SCAN_FAILED)
        reply_error(call, error.text);
    else if (row_count > cursor->count && has_too_many(cursors, cursor))
        reply_error(call, error_too_many_cursors);
    else if (reply_next(call, cursor, cursor->count, is_flat))
        return;
    cursor_destroy(cursors, cursor);
}

/* ---- FT.CURSOR ---- */

/* A node that has changed its role, or has lost or replaced the index, may have other data. */
static bool has_ended(const struct node *node, const struct search_cursor *cursor)
{
    if (node->clock.now_ms > cursor->expiry_ms) return true;
    if (cursor->was_replica != node_is_replica(node)) return true;
    return cursor->index_id != 0 &&
           cursor->index_id != id_of_index(node, cursor->db, cursor->index.name);
}

static bool belongs_to(const struct call *call, const struct search_cursor *cursor)
{
    struct bytes name = call_arg(call, 2);
    if (cursor->db != (uint32_t)call->session->db || !bytes_equal(cursor->user, user_of(call)))
        return false;
    return bytes_equal(name, cursor->name) || bytes_equal(name, cursor->index.name) ||
           (cursor->index_id != 0 &&
            cursor->index_id == id_of_index(node_of(call), cursor->db, name));
}

/* Cluster clients send FT.AGGREGATE and FT.CURSOR to different nodes. They follow ASK, whichever
 * slot they have computed. A node with the id's bits never redirects, so there is no loop. */
static bool redirect_to_cursor(struct call *call, uint64_t id)
{
    const struct node *node = node_of(call);
    if (!engine_permit(call->engine)->is_cluster || !call_may_yield(call) ||
        call->session->intercept.origin != ORIGIN_DIRECT)
        return false;
    size_t index = 0, count = cluster_peer_count(node->cluster);
    while (index < count && node_bits_of(node->cluster, index) != (id & ID_NODE_MASK)) index++;
    if (index == 0 || index == count) return false;
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, index, &peer);
    if (peer.flags & (NODE_FAIL | NODE_HANDSHAKE | NODE_NOADDR)) return false;
    char endpoint[ENDPOINT_TEXT_MAX];
    permit_print_endpoint(node, &peer, call->session->endpoint_kind, endpoint);
    reply_error_format(call, "ASK %d %s", (int)key_slot(call_arg(call, 2)), endpoint);
    return true;
}

/* Another user's cursor looks like none. NULL: the call is answered. */
static struct search_cursor *find_cursor(struct call *call, const char *missing)
{
    struct search_cursors *cursors = cursors_of(node_of(call));
    uint64_t id;
    if (!number_parse_unsigned(call_arg(call, 3), &id)) {
        reply_error(call, "Bad cursor ID");
        return NULL;
    }
    struct search_cursor *cursor = find_by_id(cursors, id);
    if (cursor != NULL && belongs_to(call, cursor)) {
        if (!has_ended(node_of(call), cursor)) return cursor;
        cursor_destroy(cursors, cursor);
    }
    if (!redirect_to_cursor(call, id)) reply_error(call, missing);
    return NULL;
}

void ft_cursor_read(struct call *call)
{
    uint64_t count = 0;
    struct search_error error;
    struct arguments arguments = { call->argv, call->argc, .at = 4, .error = &error };
    if ((arguments_accept(&arguments, "COUNT") &&
         !arguments_integer(&arguments, "COUNT", 0, SEARCH_ROWS_MAX, &count)) ||
        (arguments_left(&arguments) > 0 && !arguments_fail_unknown(&arguments))) {
        reply_error(call, error.text);
        return;
    }
    struct search_cursor *cursor = find_cursor(call, error_cursor_not_found);
    if (cursor == NULL || !index_permit(call, &cursor->index, ACL_READS)) return;
    reply_next(call, cursor, count > 0 ? count : cursor->count, index_replies_flat(call));
}

void ft_cursor_del(struct call *call)
{
    struct search_cursor *cursor = find_cursor(call, "Cursor does not exist");
    if (cursor == NULL) return;
    cursor_destroy(cursors_of(node_of(call)), cursor);
    reply_ok(call);
}

void ft_cursor_help(struct call *call)
{
    static const char *const lines[] = {
        "READ <index> <cursor> [COUNT <count>]",
        "    Return the next rows of FT.AGGREGATE ... WITHCURSOR, and the cursor; 0 at the end.",
        "DEL <index> <cursor>",
        "    End the cursor, and free its rows.",
        NULL,
    };
    reply_help(call, lines);
}

/* ---- The service ---- */

static void cursors_init(struct node *node)
{
    list_init(&cursors_of(node)->open);
}

static void cursors_cron(struct node *node)
{
    LIST_EACH(&cursors_of(node)->open, struct search_cursor, cursor, link)
    {
        if (has_ended(node, cursor)) cursor_destroy(cursors_of(node), cursor);
    }
}

static void cursors_fini(struct node *node)
{
    LIST_EACH(&cursors_of(node)->open, struct search_cursor, cursor, link)
    {
        cursor_destroy(cursors_of(node), cursor);
    }
}

struct cursors_stats cursors_stats(const struct node *node)
{
    return (struct cursors_stats){ cursors_of(node)->count, cursors_of(node)->quota.bytes };
}

const struct service search_cursors_service = {
    .name = "search_cursors",
    .size = sizeof(struct search_cursors),
    .create = cursors_init,
    .destroy = cursors_fini,
    .turn[PHASE_CRON] = cursors_cron,
};
