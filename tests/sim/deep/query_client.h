/* The clients of --queries. Some write, rename, expire and delete hashes, and some send queries to
 * any member, at its ordinary port or its proxy-port. The model (query_model.h) judges each
 * result. */
#ifndef EIR_TESTS_DEEP_QUERY_CLIENT_H
#define EIR_TESTS_DEEP_QUERY_CLIENT_H

#include "listeners.h"

/* The listeners are numbered from FIRST_LISTENER, and there are far fewer than this. */
#define FIRST_QUERY_CLIENT (FIRST_LISTENER + 100)

void query_clients_create(struct deep *deep);
/* Sets the hooks and the planted bugs of search in a node that has just started. */
void query_clients_attach(struct deep *deep, struct node *node);
/* The next three functions may be called even if no clients were created. */
void query_clients_destroy(struct deep *deep);
bool query_clients_are_idle(const struct deep *deep);
/* Call this after each turn of a node. */
void query_clients_observe(struct deep *deep, unsigned who);

/* Creates the index and the first hashes. The cluster must be healthy. */
void query_clients_begin(struct deep *deep);
/* Declares that nothing has failed since the last audit, so that no query may have failed. */
void query_clients_expect_calm(struct deep *deep);
/* Checks that each port of each member gives the exact result. The cluster must be at rest. */
void query_clients_audit(struct deep *deep, bool has_process_ended);

void query_client_received(struct deep *deep, unsigned who, const struct deep_event *event);
void query_client_turn(struct deep *deep, unsigned who);

#endif
