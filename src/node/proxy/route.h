/* Routing: which node runs a command sent to proxy-port. For commands with keys this follows from
 * the command table; the others are listed in one routing table. */
#ifndef EIR_NODE_PROXY_ROUTE_H
#define EIR_NODE_PROXY_ROUTE_H

#include "engine/table.h"
#include "node/proxy/request.h"

enum route_kind {
    /* Commands that this node answers: */
    ROUTE_CONNECTION, /* the proxy's own node answers, even while it loads data or runs a script */
    ROUTE_HERE,
    ROUTE_PING,    /* PING: this node answers, unless a pinned database's primary is unavailable */
    ROUTE_PUBLISH, /* PUBLISH: this node answers it, even while it runs a script */
    ROUTE_TRACKING,
    /* A subscribing command. It is answered here, once the proxy has subscribed on its links to the
     * members. */
    ROUTE_SUBSCRIBE,
    ROUTE_USERS, /* the command changes ACL users; allowed only if they are shared cluster-wide */
    ROUTE_FUNCTIONS, /* the command changes Lua functions, so the cluster must share functions */
    ROUTE_OPTIONS,   /* the command changes options; allowed only if they are shared cluster-wide */
    ROUTE_REFUSED,
    /* A cluster command. The proxy refuses it, with the error of a stand-alone server unless
     * proxy-announce is set. */
    ROUTE_NO_CLUSTER,
    /* CLUSTER SLOTS and similar commands. They get the error of a stand-alone server, unless
     * proxy-announce is set. */
    ROUTE_SLOT_MAP,
    ROUTE_INFO, /* INFO: answered here, with a keyspace section merged from all primaries */
    /* Commands that are forwarded: */
    /* The command is forwarded to the owner of its keys' slot or, if it has no keys, to any
     * primary. */
    ROUTE_KEYS,
    ROUTE_WATCH,
    ROUTE_EXEC,
    ROUTE_WAIT,
    ROUTE_MEMBERS,
    ROUTE_INDEX, /* a search command: as a rule this node asks the shards itself (gather.h) */
    /* If the client's database is pinned, the routes below lead to the owner of that database's
     * slot instead. */
    ROUTE_SCAN,     /* the command goes to the owner of the slot that its SCAN cursor is in */
    ROUTE_DATABASE, /* the command goes to all primaries */
    /* A flush: it goes to all primaries, but only if each database that it empties is pinned to one
     * slot or listed in proxy-split-databases. */
    ROUTE_FLUSH,
};

/* Where a command runs if it stands in a transaction. */
enum queued_at {
    /* It is refused. It changes several nodes, which cannot be a part of one primary's step. */
    QUEUED_NOWHERE,
    QUEUED_AT_PRIMARY,
    /* It concerns only the client's connection or this port, and runs at this node once the primary
     * has run the rest. */
    QUEUED_HERE,
    QUEUED_AT_BOTH,    /* it runs at the primary, and then here unless it has failed there */
    QUEUED_AT_MEMBERS, /* it only reads, and all members are asked just before the transaction */
};

struct command_route {
    uint8_t kind;     /* how the proxy routes the command: an enum route_kind */
    uint8_t merge;    /* enum merge: how to combine the replies of several members or slots */
    uint8_t key_step; /* the words per key when the command is split; 0: it is never split */
    uint8_t queued;   /* an enum queued_at */
    bool has_count;   /* the number of keys stands before them */
    bool has_path;    /* the last argument is no key, and every part gets it */
    /* The command changes how a primary runs later ones, but the primary cannot run it. */
    bool changes_hop;
    bool is_cache;       /* the command is allowed in a transaction that is split by slot */
    bool has_source;     /* the first argument is a script */
    bool has_digest;     /* the first argument is a script's digest */
    bool takes_any_copy; /* the command only reads keys, and any copy gives the same reply */
    bool is_known;
};

/* Whether the transaction that the primary gets has the command. */
static inline bool route_is_sent(const struct command_route *route)
{
    return route->queued == QUEUED_AT_PRIMARY || route->queued == QUEUED_AT_BOTH;
}

/* A cache of routes, indexed by command number. All zero is a valid empty cache. */
struct routes {
    struct command_route of[COMMANDS_MAX];
};

struct command_route route_decide(const struct command_entry *entry);
/* For the test of the routing table: returns the name of the command in row `index`, or NULL past
 * the last row. */
const char *route_row_name(size_t index);

static inline const struct command_route *route_find(struct routes *routes,
                                                     const struct command_entry *entry)
{
    struct command_route *route = &routes->of[entry->number];
    if (!route->is_known) *route = route_decide(entry);
    return route;
}

#endif
