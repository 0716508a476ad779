/* Simulated clients of proxy-port that rely on pushed messages: subscribers, and clients whose
 * cache needs invalidations. They keep their connections through all faults of a run. So a message
 * that they miss without losing the connection is still missing when listeners_audit checks
 * them. */
#ifndef EIR_TESTS_DEEP_LISTENERS_H
#define EIR_TESTS_DEEP_LISTENERS_H

#include "proxy_client.h"

#define FIRST_LISTENER (FIRST_PROXY_CLIENT + PROXY_CLIENTS)

void listeners_create(struct deep *deep);
/* Frees the simulated listening clients. It is safe to call even if listeners_create was not
 * called. */
void listeners_destroy(struct deep *deep);
/* Checks that no client has missed a message or an invalidation. The cluster must be at rest. */
void listeners_audit(struct deep *deep);

void listener_received(struct deep *deep, unsigned who, const struct deep_event *event);
void listener_turn(struct deep *deep, unsigned who);

#endif
