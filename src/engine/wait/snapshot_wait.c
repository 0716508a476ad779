/* Writes to a large collection that a snapshot has not read yet. The request waits, one turn at a
 * time, while the collection is encoded in pieces. Transactions and scripts wait before they begin.
 *
 * The wait only avoids a latency spike for other clients. For a writer that cannot wait (the
 * replication stream, a script with an undeclared key) the keyspace encodes the rest at once. */
#include "engine/wait/snapshot_wait.h"

#include "engine/internal.h"
#include "engine/multi.h"
#include "keyspace/snapshot_iterator.h"

static bool request_must_wait(struct engine *engine, uint32_t db, const struct command_entry *entry,
                              const struct bytes *argv, uint32_t argc)
{
    if (!(entry->flags & (CMD_EDITS | CMD_RUNS))) return false;
    if (!keys_find(entry, argv, argc, &engine->places)) return false;
    for (uint32_t i = 0; i < engine->places.count; i++) {
        const struct key_place *place = &engine->places.items[i];
        if (place->flags & (KEY_RO | KEY_OW)) continue;
        struct key key = keyspace_key(engine->keyspace, db, argv[place->index]);
        if (!snapshot_iterators_prepare_edit(engine->keyspace, &key, &engine->snapshot_wait.pieces))
            return true;
    }
    return false;
}

bool snapshot_must_wait(const struct call *call)
{
    struct engine *engine = call->engine;
    const struct session *session = call->session;
    if (engine->running != NULL || engine->runs_last) return false;
    /* A write normally waits until a running snapshot has encoded the large collection that it
     * changes. A client that is woken from BLPOP or the like does not, or another client could take
     * its element. */
    if (engine->waiting.served != NULL) return false;
    struct snapshot_wait *budget = &engine->snapshot_wait;
    if (budget->turn != engine->turn)
        *budget = (struct snapshot_wait){ engine->turn, ITERATOR_PIECES_PER_TURN };
    if (!(call->entry->flags & CMD_IS_EXEC))
        return !(session->flags & SESSION_MULTI) &&
               request_must_wait(engine, session->db, call->entry, call->argv, call->argc);
    uint32_t db = (uint32_t)session->db;
    for (const struct queued_command *queued = session->queue_first; queued != NULL;
         queued = queued->next) {
        if (request_must_wait(engine, db, queued->entry, queued->argv, queued->argc)) return true;
        db = database_after(engine->keyspace, db, queued->entry, queued->argv, queued->argc);
    }
    return false;
}
