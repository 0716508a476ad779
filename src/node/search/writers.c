/* Judging requests by the indexes that they write to.
 *
 * A replica's stream never waits, since that would delay a failover. It need not: its primary's
 * writers wait, and however often a key is written, it is stale only once. */
#include "node/search/writers.h"

#include "engine/multi.h"
#include "engine/refusal.h"
#include "engine/room.h"
#include "engine/table.h"
#include "node/core/state.h"
#include "search/catalog.h"

/* A backlog takes at most this part of maxmemory. After a load it is as large as all documents,
 * whose index may be far smaller. */
#define RESERVED_PART 20
/* An index may be so many times as large as its texts. If that might not fit and nothing can be
 * evicted, hundreds of writers must not be released at once. So that none starves, each release
 * lets one go on that has waited for this time. */
#define GROWTH_MAX  64
#define PATIENCE_MS 1000

static bool has_writers_to_hold(const struct node *node)
{
    return catalog_lag(node->catalog)->behind_count > 0 && !node_is_replica(node) &&
           !node_is_loading(node);
}

/* The wait begins at once, since one turn may bring many megabytes. */
void writers_note_lag(void *context, uint64_t written_id)
{
    struct node *node = context;
    size_t reserved_max = node_memory_limit(node) / RESERVED_PART;
    engine_reserve_room(node->engine, MIN(catalog_lag(node->catalog)->new_bytes, reserved_max));
    if (written_id == 0) return;
    struct session *writer = engine_running_session(node->engine);
    if (writer != NULL) writer->written_index = written_id;
    if (has_writers_to_hold(node)) wait_switch(node->engine, WAIT_INDEXING, true);
}

void writers_review(struct node *node, uint64_t *release_count)
{
    /* Lifting wakes all that wait, and those of other indexes wait again. */
    if (*release_count != catalog_lag(node->catalog)->release_count)
        wait_lift(node->engine, WAIT_INDEXING);
    *release_count = catalog_lag(node->catalog)->release_count;
    wait_switch(node->engine, WAIT_INDEXING, has_writers_to_hold(node));
}

/* ---- One request ---- */

struct write_request {
    uint32_t db;
    const struct command_entry *entry;
    const struct bytes *argv;
    uint32_t argc;
    struct index_writer writer;
};

/* Returns a bit for each type of document that the request may leave at its keys. RENAME, EXPIRE
 * and the like keep the type of the first. */
static unsigned types_written(const struct call *call, const struct write_request *request,
                              struct bytes first_key)
{
    const struct command_entry *entry = request->entry;
    if (entry->acl & ACL_HASH) return 1u << VALUE_HASH;
    if (entry->acl & ACL_JSON) return 1u << VALUE_JSON;
    if (!(entry->acl & ACL_KEYSPACE) && !(entry->flags & CMD_RUNS)) return 0;
    if (bytes_starts_with(bytes_text(entry->command->name), BYTES("restore")))
        return 1u << VALUE_HASH | 1u << VALUE_JSON;
    struct key key = keyspace_key(call->keyspace, request->db, first_key);
    const struct entry *stored =
        keyspace_peek(call->keyspace, &(struct access){ .wall_ms = call->wall_ms }, &key);
    return stored == NULL ? 0 : 1u << entry_type(stored);
}

static bool is_held_by_keys(const struct call *call, const struct write_request *request)
{
    const struct search_catalog *catalog = node_of(call)->catalog;
    const struct command_entry *entry = request->entry;
    if (entry->key_shape == KEYS_ABSENT || !(entry->flags & (CMD_WRITE | CMD_RUNS))) return false;
    if (!(entry->acl & (ACL_HASH | ACL_JSON | ACL_KEYSPACE | ACL_SCRIPTING))) return false;
    struct key_places places = { 0 };
    bool is_held = false;
    if (keys_find(entry, request->argv, request->argc, &places) && places.count > 0) {
        unsigned types = types_written(call, request, request->argv[places.items[0].index]);
        for (uint32_t i = 0; i < places.count && !is_held; i++) {
            /* A deletion leaves nothing to index. */
            is_held = !(places.items[i].flags & (KEY_RM | KEY_RO)) &&
                      catalog_holds_key(catalog, request->db, request->argv[places.items[i].index],
                                        types, request->writer);
        }
    }
    memory_free(places.items);
    return is_held;
}

/* What a script will write is not known, so it is judged by its session's last write too. */
static bool is_held(const struct call *call, const struct write_request *request)
{
    return is_held_by_keys(call, request) ||
           (request->entry->flags & CMD_RUNS &&
            catalog_holds_index(node_of(call)->catalog, request->writer));
}

static bool is_any_held(const struct call *call, bool lacks_room)
{
    const struct session *session = call->session;
    struct index_writer writer = { session->held_since, session->written_index, lacks_room };
    uint32_t db = (uint32_t)session->db;
    if (is_held(call, &(struct write_request){ db, call->entry, call->argv, call->argc, writer }))
        return true;
    bool is_exec = call->entry->flags & CMD_IS_EXEC;
    for (const struct queued_command *queued = is_exec ? session->queue_first : NULL;
         queued != NULL; queued = queued->next) {
        struct write_request request = { db, queued->entry, queued->argv, queued->argc, writer };
        if (is_held(call, &request)) return true;
        db = database_after(call->keyspace, db, queued->entry, queued->argv, queued->argc);
    }
    return false;
}

bool writers_must_wait(const struct call *call)
{
    struct session *session = call->session;
    struct search_catalog *catalog = node_of(call)->catalog;
    bool is_exec = call->entry->flags & CMD_IS_EXEC;
    if (session->flags & SESSION_MULTI && !is_exec) return false;
    bool has_waited = wait_has_begun(session, WAIT_INDEXING);
    if (!has_waited) session->held_since = catalog_lag(catalog)->release_count;
    if (is_any_held(call, false)) return true;
    if (engine_is_nearly_full(call->engine, GROWTH_MAX * catalog_lag(catalog)->new_bytes) &&
        is_any_held(call, true)) {
        bool is_overdue =
            has_waited && call->now_ms - session->blocked.wait.since_ms >= PATIENCE_MS;
        if (!is_overdue || !catalog_admit_overdue(catalog)) return true;
    }
    if ((call->entry->flags | (is_exec ? session->queue_flags_any : 0)) & CMD_RUNS)
        session->written_index = 0;
    return false;
}
