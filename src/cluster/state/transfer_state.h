/* The state of a slot transfer. Gossip needs it to judge claims; the protocol that drives it is
 * election/transfer.c. */
#ifndef EIR_CLUSTER_STATE_TRANSFER_STATE_H
#define EIR_CLUSTER_STATE_TRANSFER_STATE_H

#include "cluster/codec/message.h"

enum transfer_role { TRANSFER_NONE, TRANSFER_SOURCE, TRANSFER_TARGET };

enum transfer_phase {
    TRANSFER_IDLE,
    TRANSFER_WAITING,    /* the source gives the target time to claim */
    TRANSFER_VOTING,     /* asks the voters for a config epoch */
    TRANSFER_CONFIRMING, /* owns the slots here, and asks whether the voters have saved that */
    TRANSFER_INQUIRING,  /* the partner owns the slots here: asks whether that was confirmed */
};

struct transfer {
    /* The role, partner, epoch and slots are saved in nodes.conf while the transfer is in doubt. */
    enum transfer_role role;
    struct node_id partner;
    uint64_t source_epoch; /* the source's config epoch when it granted the slots */
    struct slot_set slots;

    bool is_in_doubt; /* either end may become the owner: no key is served or deleted */
    bool wants_epoch; /* after a collision, or because a later ballot has overtaken this one */
    time_ms until_ms; /* the source waits so long; others ask so long for their first epoch */
    enum transfer_phase phase;
    uint32_t round; /* identifies the request; 0: none was sent in this phase */
    uint64_t epoch; /* that the request is about */
    bool is_overtaken;
    time_ms due_ms; /* of the next try */
    time_ms pause_ms;

    uint64_t promoted_epoch; /* with which this node took over in this run */
    uint64_t ballot_floor;   /* ballots up to here may have been voted for and forgotten */
};

#endif
