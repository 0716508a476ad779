/* Transactions: commands that wait for EXEC. */
#ifndef EIR_ENGINE_MULTI_H
#define EIR_ENGINE_MULTI_H

#include "engine/call.h"
#include "engine/table.h"

/* One allocation: this, the argv, and all bytes. */
struct queued_command {
    struct queued_command *next;
    struct command_entry *entry;
    size_t memory;
    uint32_t argc;
    struct bytes argv[];
};

void multi_queue(struct session *session, struct command_entry *entry, const struct bytes *argv,
                 uint32_t argc);
/* One of its commands was refused: the transaction goes on to EXEC, but will not run. */
void multi_fail(struct session *session);
/* Whatever follows, EXEC will run nothing: see above, or a watched key has changed. */
static inline bool multi_is_lost(const struct session *session)
{
    return session->flags & SESSION_DIRTY_EXEC || session->watcher.is_dirty;
}
/* An EXEC that names keys itself. It reads them, beside what the queue does. */
static inline bool multi_has_conditions(const struct call *call)
{
    return call->entry->flags & CMD_IS_EXEC && call->argc > 1;
}
/* Runs one command of the session's transaction, outside of a turn and after engine_begin. This is
 * for the proxy, whose primary has run the others. The command must not use the keyspace. */
void multi_run_one(struct engine *engine, struct session *session,
                   const struct queued_command *queued, struct resp_writer *writer);
/* Ends the transaction, if there is one, and forgets all watches. */
void multi_discard(struct engine *engine, struct session *session);

#endif
