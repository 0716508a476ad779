/* The change of owner at the end of CLUSTER MIGRATESLOTS, and config epochs that need votes. The
 * protocol and why it is safe: docs/internals/design.md, 10. */
#ifndef EIR_CLUSTER_ELECTION_TRANSFER_H
#define EIR_CLUSTER_ELECTION_TRANSFER_H

#include "base/buffer.h"
#include "base/err.h"
#include "cluster/codec/message.h"
#include "cluster/orders.h"

struct cluster;
struct peer;

enum transfer_role { TRANSFER_NONE, TRANSFER_SOURCE, TRANSFER_TARGET };

enum transfer_phase {
    TRANSFER_IDLE,
    TRANSFER_WAITING,    /* the source gives the target time to claim */
    TRANSFER_VOTING,     /* asks the voters for a config epoch */
    TRANSFER_CONFIRMING, /* owns the slots here, and asks whether the voters have saved that */
    TRANSFER_INQUIRING,  /* the partner owns them here: asks whether that was confirmed */
};

struct transfer {
    /* In nodes.conf while `is_in_doubt`. */
    enum transfer_role role;
    struct node_id partner;
    uint64_t source_epoch; /* the source's config epoch when it granted the slots */
    struct slot_set slots;

    bool is_in_doubt; /* either end may become the owner: no key is served or deleted */
    bool wants_epoch; /* after a collision, or because a later ballot has overtaken this one */
    time_ms until_ms; /* the source waits so long; others ask so long for their first epoch */
    enum transfer_phase phase;
    uint32_t round; /* names the question; 0: none was asked in this phase */
    uint64_t epoch; /* that the question is about */
    bool is_overtaken;
    time_ms due_ms; /* of the next try */
    time_ms pause_ms;

    uint64_t promoted_epoch; /* with which this node took over in this run */
    uint64_t ballot_floor;   /* ballots up to here may have been voted for and forgotten */
};

/* What is kept about each node. */
struct transfer_peer {
    uint64_t ballot_epoch; /* the highest that I voted for in a transfer with it as the target */
    uint32_t agreed_round; /* the last question of mine to which it has said yes */
};

void transfer_init(struct cluster *cluster);
/* ORDER_GRANT_SLOTS and ORDER_CLAIM_SLOTS. */
void transfer_on_order(struct cluster *cluster, const struct cluster_order *order,
                       struct cluster_answer *answer);
void transfer_on_eir(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message);
/* DEADLINE_TRANSFER is due. Rules below this one set it when they have changed something. */
void transfer_on_deadline(struct cluster *cluster);
void transfer_on_role_changed(struct cluster *cluster);

/* nodes.conf: "source|target:epoch:partner:first-last,..." */
void transfer_write_record(const struct cluster *cluster, struct buffer *into);
NODISCARD bool transfer_read_record(struct cluster *cluster, struct bytes text);

#endif
