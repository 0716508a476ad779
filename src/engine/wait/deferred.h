/* Deferred replies: calls that the node completes in a later turn, when another server has
 * answered. */
#ifndef EIR_ENGINE_WAIT_DEFERRED_H
#define EIR_ENGINE_WAIT_DEFERRED_H

#include "engine/call.h"

/* Leaves the reply to engine_answer_blocked. Returns false if another command must run right after
 * the call: in a script, or in a transaction unless the call is its last command. */
bool call_defer_reply(struct call *call);
/* Deletes migrated keys as DEL would, on behalf of the session (or NULL). `argv` is that DEL
 * command. Returns false, having done nothing, while writes are paused. */
bool engine_delete_moved(struct engine *engine, struct session *session, uint32_t db, uint32_t argc,
                         const struct bytes *argv);
/* Sends the deferred reply and unblocks the session. `line` is an error if it begins with '-', and
 * a status if it begins with '+'. */
void engine_answer_blocked(struct engine *engine, struct session *session, const char *line);

#endif
