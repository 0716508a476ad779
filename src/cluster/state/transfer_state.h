/* The state of a slot transfer. Gossip needs it to judge claims; the protocol that drives it is
 * election/transfer.c. */
#ifndef EIR_CLUSTER_STATE_TRANSFER_STATE_H
#define EIR_CLUSTER_STATE_TRANSFER_STATE_H

#include "cluster/codec/message.h"

enum transfer_role { TRANSFER_NONE, TRANSFER_SOURCE, TRANSFER_TARGET };

enum transfer_phase {
    TRANSFER_IDLE,
    TRANSFER_WAITING,    /* the slots' old owner waits for the new owner to claim them */
    TRANSFER_VOTING,     /* this node asks the voters for a config epoch */
    TRANSFER_CONFIRMING, /* this node owns the moved slots, and asks if voters have saved that */
    /* The other node of the slot move has the slots, and this node asks whether the move was
     * confirmed. */
    TRANSFER_INQUIRING,
};

struct transfer {
    /* While the outcome of a slot transfer is unknown, nodes.conf stores `role`, `partner`,
     * `source_epoch` and `slots`. */
    enum transfer_role role;
    struct node_id partner;
    uint64_t source_epoch; /* the source node's config epoch when it agreed to give up the slots */
    struct slot_set slots;

    /* The slot transfer's outcome is not known yet: source or target may end up owning the slots.
     * Meanwhile their keys are neither served nor deleted. */
    bool is_in_doubt;
    /* This node needs a new config epoch: its epoch equals another primary's, or a higher ballot
     * has overtaken its slot transfer. */
    bool wants_epoch;
    /* On the source of a slot transfer, the deadline for the target to claim the slots. On any
     * other node, the deadline for getting a first config epoch from the voters. */
    time_ms until_ms;
    enum transfer_phase phase;
    uint32_t round; /* identifies the request to the voters; 0: none was sent in this phase */
    uint64_t epoch; /* the config epoch that the request to the voters is about */
    bool is_overtaken;
    time_ms due_ms; /* when the slot transfer is tried again */
    time_ms pause_ms;

    uint64_t promoted_epoch; /* the config epoch with which this process became primary */
    /* This node before a restart, or the primary that it replaced, may have voted for ballots up to
     * this number, although it has no record of those votes. */
    uint64_t ballot_floor;
};

#endif
