/* A mode: who decides who owns slots, and how. Steps that classic mode, consensus mode and the
 * switch from one to the other do in different ways are functions of `cluster->mode`. For smaller
 * differences, shared rules test its flags or the state of the group. The three rows are in
 * group/modes.c. */
#ifndef EIR_CLUSTER_STATE_MODE_H
#define EIR_CLUSTER_STATE_MODE_H

#include "base/event.h"
#include "cluster/codec/message.h"
#include "cluster/state/eligibility.h"
#include "cluster/state/order.h"
#include "cluster/state/status.h"

struct cluster;
struct peer;

struct mode {
    enum cluster_mode kind;
    /* Whether the node believes the roles, slots and config epochs that peers claim in bus headers.
     * If so, it also answers requests for votes (AUTH_REQUEST and ballots), and slots can change
     * owner without a consensus commit. */
    bool follows_claims;
    /* The primaries with slots act as the voters, and their PONGs renew other primaries' leases. */
    bool has_classic_voters;

    /* Whether an unknown node may join. `is_ordered`: an operator has named it in a CLUSTER MEET at
     * this node. */
    bool (*admits)(struct cluster *cluster, const struct cluster_message *message, bool is_ordered);
    /* This hook runs after each PING that this node sends. */
    void (*after_ping)(struct cluster *cluster, struct peer *peer);

    bool (*needs_heartbeats)(const struct cluster *cluster, const struct peer *peer);
    void (*on_heartbeat)(struct cluster *cluster, struct peer *peer,
                         const struct heartbeat *answer);
    /* Recomputes this primary's lease (`lease.until_ms` and `lease.guarantee`), and asks the voters
     * whose lease grants are missing. */
    void (*renew_lease)(struct cluster *cluster);

    /* Why this replica cannot take over now, although it is eligible. */
    enum obstacle (*election_obstacle)(const struct cluster *cluster, bool is_automatic);
    void (*stand)(struct cluster *cluster);
    /* Whether this node has a quorum of voters. Only consensus mode has this hook. */
    bool (*has_quorum)(const struct cluster *cluster);
    /* This hook runs when this node is shutting down, and has no slots to hand over any more. */
    void (*on_handed_over)(struct cluster *cluster);
    /* Makes this node, a spare or a surplus replica, replicate `primary`. */
    void (*follow)(struct cluster *cluster, struct peer *primary, enum event_kind why);

    /* Hooks for transferring the ownership of slots. begin_transfer handles ORDER_GRANT_SLOTS at
     * the source and ORDER_CLAIM_SLOTS at the target. continue_transfer runs when the timer
     * DEADLINE_TRANSFER expires. */
    void (*begin_transfer)(struct cluster *cluster, const struct cluster_order *order);
    void (*continue_transfer)(struct cluster *cluster);
};

/* The decisions of consensus mode that the core's lower layers need. All zero in classic mode. */
struct group_terms {
    time_ms silence_ms;    /* the heartbeat timeout that all members of the cluster use */
    uint64_t tenure_token; /* identifies this node's term as primary in heartbeats; 0: none */
    bool may_be_removed;   /* this replica has restarted, and may have been removed meanwhile */
    bool may_be_promoted;  /* a commit may make this replica the primary at any moment */
};

#endif
