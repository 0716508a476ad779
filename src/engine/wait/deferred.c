/* Deferred replies: completing a call that waited for another server. No command is running then,
 * so the engine's bookkeeping around a command is repeated here. */
#include "engine/wait/deferred.h"

#include "engine/internal.h"
#include "engine/multi.h"
#include "engine/wait/uncommitted.h"

bool call_defer_reply(struct call *call)
{
    struct session *session = call->session;
    if (session->kind != SESSION_CLIENT || session->deferred != NULL) return false;
    if (session->flags & SESSION_EXECUTING && call->argv != session->queue_last->argv) return false;
    /* A command in a synchronous transaction cannot defer its reply. The reply to EXEC may have to
     * be replaced by an error, which is impossible when it is half written. */
    if (session->flags & SESSION_EXECUTING && session->needs_barrier) return false;
    session_block(call->engine, session, BLOCK_HOST, TIME_NEVER, NULL);
    session->blocked.is_muted = call->writer != &session->writer;
    return true;
}

bool engine_delete_moved(struct engine *engine, struct session *session, uint32_t db, uint32_t argc,
                         const struct bytes *argv)
{
    if (engine_is_paused(engine)) return false;
    struct access access = { .wall_ms = engine->clock.wall_ms,
                             .may_expire = true,
                             .changes = &engine->changes };
    for (uint32_t i = 1; i < argc; i++) {
        struct key key = keyspace_key(engine->keyspace, db, argv[i]);
        if (keyspace_delete(engine->keyspace, &access, &key))
            engine_notify_dropped(engine, db, argv[i]);
    }
    propagation_of_changes(engine);
    if (session != NULL) session_mark_write(engine, session);
    propagation_append(engine, session, (int32_t)db, argc, argv);
    return true;
}

void engine_answer_blocked(struct engine *engine, struct session *session, const char *line)
{
    ensure(session->blocked.reason == BLOCK_HOST);
    session_unblock(engine, session);
    if (line[0] == '-') session->last_command->statistics.failed++;
    uint64_t from = session_output_end(session);
    if (!session->blocked.is_muted) {
        deferred_write_line(engine, session, line);
        session_has_output(engine, session);
    }
    if (session->needs_barrier) uncommitted_note_reply(engine, session, from);
}
