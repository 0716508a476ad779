/* Two processes with one node id: see duplicate_id.c. */
#ifndef EIR_CLUSTER_GOSSIP_DUPLICATE_ID_H
#define EIR_CLUSTER_GOSSIP_DUPLICATE_ID_H

#include "cluster/codec/eir_messages.h"

struct cluster;
struct cluster_message;
struct link;
struct peer;

/* True when the message comes from a process that is not the node which it says it is, or not yet:
 * nothing in it counts. */
bool duplicate_id_on_message(struct cluster *cluster, struct link *link, struct peer *sender,
                             const struct cluster_message *message);
/* A link with the peer is gone: perhaps it was the last one of the first process. */
void duplicate_id_on_link_lost(struct cluster *cluster, struct peer *peer);
/* EIR_DUPLICATE_ID: the sender knows another process under my id. */
void duplicate_id_on_eir(struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message);
/* True once this process has given way to another one with its id: it talks to nobody. */
bool duplicate_id_is_out(const struct cluster *cluster);
bool duplicate_id_serves(const struct cluster *cluster, const char **why_not);

#endif
