/* What a session holds for the proxy. intercept.h says how the engine and the proxy meet. */
#ifndef EIR_ENGINE_INTERCEPTION_H
#define EIR_ENGINE_INTERCEPTION_H

#include "base/bytes.h"
#include "base/units.h"

struct interceptor;

enum session_origin {
    ORIGIN_DIRECT,
    ORIGIN_PROXY_PORT, /* a client whose requests this node forwards */
    ORIGIN_HOP,        /* a connection on which a proxy forwards the requests of one client */
    ORIGIN_FEED,       /* a connection on which a proxy subscribes on behalf of all its clients */
};

/* The proxy's state in a session. It is all zero for a directly connected client. */
struct interception {
    const struct interceptor *by;
    void *state;    /* private data of the proxy's callbacks */
    uint8_t origin; /* how the session reaches this node: an enum session_origin */

    /* Fields for a client of proxy-port (ORIGIN_PROXY_PORT). */
    uint32_t forwarded_count; /* requests whose replies are not in the output yet */
    size_t reply_bytes;       /* reply bytes received so far for the forwarded requests */
    bool is_blocked;          /* the forwarded request is a blocking command */
    /* INFO reports "loading" to this client, because the primary that holds the client's pinned
     * database is unavailable. */
    bool shows_loading;
    struct bytes keyspace; /* INFO's keyspace lines for all shards; borrowed for one request */

    /* The following fields describe the current request if a proxy has forwarded it to this node
     * (ORIGIN_HOP). */
    /* Whether the proxy that forwarded the request answers liveness checks, which are sent by
     * `ping` in struct interceptor. */
    bool answers_ping;
    bool has_slot; /* the request has no keys, and may run only on a node that serves `slot` */
    uint16_t slot;
    time_ms waited_ms; /* how much of its timeout a blocking request has spent on other nodes */
};

#endif
