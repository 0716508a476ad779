/* Deferred replies: calls that the node completes in a later turn, when another server has
 * answered. */
#ifndef EIR_ENGINE_WAIT_DEFERRED_H
#define EIR_ENGINE_WAIT_DEFERRED_H

#include "engine/call.h"

/* Lets the command reply later, through engine_answer_blocked. Returns false where it cannot wait:
 * in a script or a transaction. As an exception, the last command of a transaction that is not
 * synchronous may wait, if no other command in it does. */
bool call_defer_reply(struct call *call);
/* Deletes migrated keys as DEL would, on behalf of the session (or NULL). `argv` is that DEL
 * command. Returns false, having done nothing, while writes are paused. */
bool engine_delete_moved(struct engine *engine, struct session *session, uint32_t db, uint32_t argc,
                         const struct bytes *argv);
/* Sends the deferred reply and unblocks the session. `line` is an error if it begins with '-', a
 * status after '+', an integer after ':', and a bulk string after '$'. */
void engine_answer_blocked(struct engine *engine, struct session *session, const char *line);

/* Defers a call's reply, even in the middle of a transaction; engine_answer_part supplies it later.
 * The rest of the transaction runs at once, and EXEC's reply waits for all such deferred parts.
 * `ticket` identifies the part, and is never used twice. */
void call_defer_part(struct call *call, uint64_t ticket);
/* Supplies one deferred part of a reply; `line` is as for engine_answer_blocked. The last part
 * sends the reply and unblocks the session. */
void engine_answer_part(struct engine *engine, struct session *session, uint64_t ticket,
                        const char *line);

/* ---- for the engine ---- */

void deferred_write_line(struct engine *engine, struct session *session, const char *line);
/* Ends a request whose reply has deferred parts. The reply, which begins at `from` in the session's
 * output, is held back until all parts are answered. */
void deferred_reply_withhold(struct engine *engine, struct session *session,
                             struct output_mark from);
/* Forgets the parts of the session's reply that still wait for an answer, if there are any. Those
 * answers will be ignored. */
void deferred_reply_drop(struct session *session);

#endif
