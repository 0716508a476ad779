/* Sessions whose requests the node looks at before the engine does: those of the proxy
 * (node/proxy/). The engine still parses, authenticates, checks ACLs and queues transactions. */
#ifndef EIR_ENGINE_INTERCEPT_H
#define EIR_ENGINE_INTERCEPT_H

#include "engine/refusal.h"

struct tracking_mode;

enum offer {
    OFFER_DECLINED, /* the request is not intercepted, and the engine runs it as usual */
    /* The request runs whatever the node's state is, unless the interceptor has put an error in
     * `refusal`. */
    OFFER_UNCHECKED,
    /* The same for a read, which judges expiry by the `wall_ms` that was put in its call. */
    OFFER_CONFIRMED,
    OFFER_TAKEN, /* the interceptor has taken over the request, and will reply to it */
    OFFER_WAITS, /* the session is blocked, and the request will be offered again */
};

/* The callbacks by which the proxy intercepts a session. `offer` and `destroy` are required. */
struct interceptor {
    /* Offers the interceptor each request that is off the fast path. `is_valid`: the command
     * exists, its arity is right, and the session may run it. */
    enum offer (*offer)(struct call *call, bool is_valid, struct refusal *refusal);
    /* Called when `error` refuses a request, or ends its blocking. Returns true if the interceptor
     * has answered in place of the error. */
    bool (*take_refusal)(struct engine *engine, struct session *session, const char *error);
    /* Called when a script's command gets `error` for keys that may be on another shard. */
    void (*note_script_refusal)(struct engine *engine, const struct session *session,
                                const struct command_entry *entry, const char *error);
    /* Called when the client's input has ended. */
    void (*end_input)(struct engine *engine, struct session *session);
    /* Pings the proxy that forwards this session's requests, to learn whether it is still there.
     * The session must have `answers_ping` set. */
    void (*ping)(struct engine *engine, struct session *session);
    /* Lets the proxy act on a client's CLIENT TRACKING ON, after the command has run. Returns true
     * if the proxy will send the reply. */
    bool (*take_tracking)(struct call *call, const struct tracking_mode *mode);
    /* Writes CLIENT TRACKING's invalidation message for these keys, or for all if `keys` is NULL.
     * Without this callback the session gets no invalidations, since a proxy's client does not read
     * this node's keys directly. */
    void (*invalidate)(struct output *into, const struct bytes *keys, size_t count);
    void (*destroy)(struct engine *engine, struct session *session);
};

/* Blocks the session for the proxy: its next request stays unparsed until session_unblock. */
void session_await_proxy(struct engine *engine, struct session *session);
/* The same for a read at a replica, at most until `deadline_ms`. */
void session_await_read_index(struct engine *engine, struct session *session, time_ms deadline_ms);
/* The bytes of its session's input that the offered request takes; 0 in a later slice. */
size_t call_request_size(const struct call *call);
/* Counts a key that another node watches for the session, until UNWATCH or the end of a
 * transaction. */
void session_note_remote_watch(struct engine *engine, struct session *session);
/* Refuses a command that a subscriber may not send in RESP2. Returns false if it is allowed. */
bool refusal_of_subscriber(const struct call *call, struct refusal *refusal);
/* Gives the arguments with which a blocked session's request would run again. Returns their number,
 * or 0 if there is no such request. */
uint32_t session_blocked_request(const struct session *session, const struct bytes **argv);

/* Returns how a call's client is connected; inside a script, the client that ran the script. */
enum session_origin call_origin(const struct call *call);
/* Whether the caller is shown the cluster as one primary, at the address of proxy-announce. */
bool call_sees_announced_proxy(const struct call *call);

static inline bool session_takes_refusal(struct engine *engine, struct session *session,
                                         const char *error)
{
    const struct interceptor *by = session->intercept.by;
    return by != NULL && by->take_refusal != NULL && by->take_refusal(engine, session, error);
}

#endif
