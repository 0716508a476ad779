/* The engine's functions for the proxy, which intercepts requests (intercept.h). */
#include "engine/intercept.h"

#include "engine/internal.h"

void session_await_proxy(struct engine *engine, struct session *session)
{
    session_block(engine, session, BLOCK_PROXY, TIME_NEVER, NULL);
}

void session_await_read_index(struct engine *engine, struct session *session, time_ms deadline_ms)
{
    session_block(engine, session, BLOCK_READ, deadline_ms, NULL);
}

size_t call_request_size(const struct call *call)
{
    return call->engine->request_bytes;
}

void session_note_remote_watch(struct engine *engine, struct session *session)
{
    session->flags |= SESSION_KNOWS_MULTI;
    if (session->watch_count++ == 0) engine->counters.clients_watching++;
}

uint32_t session_blocked_request(const struct session *session, const struct bytes **argv)
{
    const struct waiter *waiter = session->blocked.waiter;
    /* A call that has yielded is repeated as it was sent, like any that has not run. */
    if (waiter == NULL || waiter->state != NULL) return 0;
    *argv = waiter->argv;
    return waiter->argc;
}

enum session_origin call_origin(const struct call *call)
{
    const struct session *caller = call->engine->running;
    return (caller != NULL ? caller : call->session)->intercept.origin;
}

bool call_sees_announced_proxy(const struct call *call)
{
    return call->engine->settings.is_proxy_announced && call_origin(call) != ORIGIN_DIRECT;
}
