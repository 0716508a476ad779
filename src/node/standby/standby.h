/* A standby cluster at a second site (docs/internals/standby.md), as other modules see it. */
#ifndef EIR_NODE_STANDBY_STANDBY_H
#define EIR_NODE_STANDBY_STANDBY_H

#include "node/core/service.h"

struct call;
struct standby_stats;

/* The state of the link between a shard and the same shard at the other site. */
enum standby_state {
    STANDBY_NO_LINK, /* the cluster is in no pair, or this node is no primary with slots */
    STANDBY_DOWN,
    STANDBY_RESHAPING, /* the standby moves its slots to match those of the active cluster */
    STANDBY_SYNCING,
    STANDBY_STREAMING,
    STANDBY_STOPPED, /* the standby keeps writes that the active shard has lost */
    STANDBY_STATE_COUNT
};

#define STANDBY_AGE_UNKNOWN (-1)

/* All texts are printable ASCII, and are borrowed until the next turn. */
struct standby_view {
    bool is_paired;
    const char *role; /* none, active, yielding or standby */
    uint64_t generation;
    const char *host; /* the address of the other cluster */
    uint16_t port;
    enum standby_state state;
    /* How old the standby's copy of this shard is. It is unknown at the standby before the first
     * sync, and at the active cluster until the standby has told it to this process. */
    time_ms age_ms;
    const char *obstacle;      /* why the shard does not stream or cannot take over; or empty */
    const char *contact_error; /* on the leader: why it cannot fetch the other role; else empty */
};

void standby_look(const struct node *node, struct standby_view *view);
const char *standby_state_text(enum standby_state state);
/* Returns the state that a node has sent in its statistics. */
enum standby_state standby_state_of(const struct standby_stats *stats);
/* Runs CLUSTER STANDBY. */
void standby_run(struct call *call);

extern const struct service standby_service;

#endif
