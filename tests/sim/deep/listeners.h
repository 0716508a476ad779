/* The clients of proxy-port that rely on being told: subscribers, and clients with a cache. They
 * keep their connections through all episodes. So whatever they miss without losing the connection
 * is still missing at the next audit. */
#ifndef EIR_TESTS_DEEP_LISTENERS_H
#define EIR_TESTS_DEEP_LISTENERS_H

#include "proxy_client.h"

#define FIRST_LISTENER (FIRST_PROXY_CLIENT + PROXY_CLIENTS)

void listeners_create(struct deep *deep);
void listeners_destroy(struct deep *deep); /* safe even if no listeners were created */
/* Call listeners_audit only while the cluster is at rest. */
void listeners_audit(struct deep *deep);

void listener_received(struct deep *deep, unsigned who, const struct deep_event *event);
void listener_turn(struct deep *deep, unsigned who);

#endif
