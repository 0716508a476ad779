/* A session's query buffer: bytes that were received and not yet executed. See input.c. */
#ifndef EIR_ENGINE_INPUT_H
#define EIR_ENGINE_INPUT_H

#include "engine/session.h"

struct request_limits request_limits_of(const struct engine *engine, const struct session *session);
/* Copies received bytes into the session's query buffer if they must wait behind earlier requests,
 * or complete a partial request. Returns the remaining bytes, which are parsed without a copy. */
struct bytes input_keep(struct engine *engine, struct session *session, struct bytes bytes);
/* Appends to the session's query buffer either complete requests that cannot run yet, or a partial
 * request. */
void input_append(struct session *session, struct bytes bytes, bool is_partial);
/* Drops `count` executed bytes from the query buffer. `is_partial`: a partial request remains. */
void input_drop(struct session *session, size_t count, bool is_partial);
void input_clear(struct engine *engine, struct session *session);
/* Suspends or resumes reading from the connection. Call it whenever the query buffer changes. */
void input_update_flow(struct engine *engine, struct session *session);
static inline struct bytes input_unread(const struct session *session)
{
    return bytes_from(buffer_bytes(&session->input), session->input_start);
}

#endif
