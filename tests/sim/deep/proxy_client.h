/* The clients of proxy-port in the deep simulator. They know no cluster: each has one connection
 * to any node, and keeps sending while earlier requests are on their way. They use the ledger's
 * keys, at the pace and with the focus of the other clients (client.h). */
#ifndef EIR_TESTS_DEEP_PROXY_CLIENT_H
#define EIR_TESTS_DEEP_PROXY_CLIENT_H

#include "sync_client.h"

#define PROXY_CLIENTS      10
#define FIRST_PROXY_CLIENT (FIRST_SYNC_CLIENT + SYNC_CLIENTS)

void proxy_clients_create(struct deep *deep);
/* Frees the proxy's simulated clients. It may be called even if none were created. */
void proxy_clients_destroy(struct deep *deep);
bool proxy_clients_are_idle(const struct deep *deep);
/* Declares that only planned changes, and no failures, happen until the next audit. Until then, the
 * checker tolerates no closed connection to a node that keeps running, and no lost element of a
 * queue. */
void proxy_clients_expect_calm(struct deep *deep);
/* Checks that the proxy's clients have lost or duplicated no queue element, if only planned changes
 * have happened, and resets their counts. Call it while the cluster is at rest. */
void proxy_clients_audit(struct deep *deep);

/* The clients that check the freshness of reads use only this node, until the next audit. */
void proxy_clients_gather_readers(struct deep *deep, unsigned who);

void proxy_client_received(struct deep *deep, unsigned who, const struct deep_event *event);
void proxy_client_turn(struct deep *deep, unsigned who);

#endif
