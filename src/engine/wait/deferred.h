/* Calls that the host completes in a later turn, when another server has answered. */
#ifndef EIR_ENGINE_WAIT_DEFERRED_H
#define EIR_ENGINE_WAIT_DEFERRED_H

#include "engine/call.h"

/* Leaves the answer to engine_answer_blocked. False where something must run behind the call at
 * once: in a script, and in a transaction that goes on. */
bool call_defer_reply(struct call *call);
/* Keys have arrived elsewhere: deletes them as DEL would, on behalf of the session (or NULL).
 * `argv` is that command. False while writes are paused: nothing was done. */
bool engine_delete_moved(struct engine *engine, struct session *session, uint32_t db, uint32_t argc,
                         const struct bytes *argv);
/* The answer to a call that was blocked for the host: an error if it begins with '-', else a
 * status behind '+'. The session goes on. */
void engine_answer_blocked(struct engine *engine, struct session *session, const char *line);

#endif
