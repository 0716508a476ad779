/* FAILOVER: the planned failover of a primary without a cluster to one of its replicas. */
#ifndef EIR_NODE_REPL_FAILOVER_H
#define EIR_NODE_REPL_FAILOVER_H

#include "base/units.h"
#include "cluster/codec/types.h"

struct call;
struct node;

enum failover_state {
    FAILOVER_NONE,
    FAILOVER_BEGINNING, /* FAILOVER was requested in this turn */
    FAILOVER_WAITING,   /* new writes wait until a replica has caught up with this primary */
    FAILOVER_ASKING,    /* the chosen replica was, or is about to be, asked to become primary */
};

struct failover {
    enum failover_state state;
    bool is_forced;
    char host[256]; /* the host of the replica that is to take over; empty: any replica */
    uint16_t port;
    int64_t offset; /* the replication offset that a replica must reach to take over */
    time_ms until_ms;
    char refusal[128]; /* in FAILOVER_ASKING, why the replica refused to take over; or empty */
    /* The replica that FAILOVER has chosen, until the cluster core asks it to take over. FAILOVER
     * on a cluster node in standalone client mode uses no other field of this struct. */
    struct node_id member;
};

void failover_run(struct call *call);
/* Starts a failover to any replica, as FAILOVER TIMEOUT does. */
void failover_begin_any(struct node *node, time_ms timeout_ms);
const char *failover_state_text(const struct node *node);

extern const struct service failover_service;

#endif
