/* The deep simulator's clients that send synchronous commands. They send pipelines of reads,
 * writes, transactions, scripts and pops, and give every reply to the linearizability checker
 * (linear.h). They follow the request rate and the preferred keys of the ordinary clients
 * (client.h), and never send a write twice. */
#ifndef EIR_TESTS_DEEP_SYNC_CLIENT_H
#define EIR_TESTS_DEEP_SYNC_CLIENT_H

#include "backup.h"

#define SYNC_CLIENTS 5
/* The client number of the first synchronous client. All kinds of clients share one numbering. */
#define FIRST_SYNC_CLIENT (DEEP_BACKUP_TOOL + 1)
/* The time within which some client finds the node that serves a group of keys, even after trying
 * all the nodes that do not answer. */
#define SYNC_SERVICE_MS 30000

void sync_clients_create(struct deep *deep);
/* Frees the synchronous clients. It may be called even if none were created. */
void sync_clients_destroy(struct deep *deep);
bool sync_clients_are_idle(const struct deep *deep);
/* Makes the first two clients send all requests to node `who`, and the other clients none. A call
 * with DEEP_NOBODY ends that. */
void sync_clients_pin(struct deep *deep, unsigned who);
/* Runs the simulation until a synchronous write to this group of keys, sent after the call, is
 * acknowledged. Returns false on a timeout. */
bool sync_clients_await_write(struct deep *deep, unsigned group, time_ms duration_ms);

void sync_client_received(struct deep *deep, unsigned who, const struct deep_event *event);
void sync_client_turn(struct deep *deep, unsigned who);

#endif
