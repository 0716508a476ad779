/* The change of owner at the end of CLUSTER MIGRATESLOTS, and config epochs that need votes. The
 * protocol and why it is safe: docs/internals/design.md, 10. */
#ifndef EIR_CLUSTER_ELECTION_TRANSFER_H
#define EIR_CLUSTER_ELECTION_TRANSFER_H

#include "base/buffer.h"
#include "base/err.h"
#include "cluster/codec/message.h"
#include "cluster/state/order.h"
#include "cluster/state/transfer_state.h"

struct cluster;
struct peer;

/* What this node keeps for each peer about votes on slot transfers. */
struct transfer_peer {
    /* The highest epoch at which this node has voted on a transfer of slots to the peer. */
    uint64_t ballot_epoch;
    uint32_t agreed_round; /* the number of this node's last vote request that the peer granted */
};

void transfer_init(struct cluster *cluster);
/* Handles ORDER_GRANT_SLOTS and ORDER_CLAIM_SLOTS. */
void transfer_on_order(struct cluster *cluster, const struct cluster_order *order);
void transfer_on_eir(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message);
/* Advances a transfer of slot ownership when the timer DEADLINE_TRANSFER expires. Lower layers also
 * set that timer, to have the transfer checked after a change of state. */
void transfer_on_deadline(struct cluster *cluster);
void transfer_forget(struct cluster *cluster);
void transfer_on_role_changed(struct cluster *cluster);

/* These functions write and read the record in nodes.conf of a slot transfer whose outcome is
 * unknown. Its form is "source|target:epoch:partner:first-last,...". */
void transfer_write_record(const struct cluster *cluster, struct buffer *into);
NODISCARD bool transfer_read_record(struct cluster *cluster, struct bytes text);

#endif
