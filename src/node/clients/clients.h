/* Clients: bytes to the engine, replies and what must be replicated out of it. */
#ifndef EIR_NODE_CLIENTS_CLIENTS_H
#define EIR_NODE_CLIENTS_CLIENTS_H

#include "base/list.h"
#include "node/core/shell.h"

struct engine_input;
struct link;
struct session;

struct clients {
    uint32_t count;             /* connections of clients, replicas among them */
    struct engine_input *batch; /* owned; the turn's input */
    size_t batch_count;
    size_t batch_capacity;
    struct list ended; /* links whose input has ended and whose requests wait; oldest first */
};

void clients_fini(struct node *node);
void clients_accept(struct node *node, struct link *link);
void clients_received(struct node *node, struct link *link, struct bytes bytes);
/* The client has closed its side, or the connection is gone. Requests that arrived whole are
 * executed in both cases, however long they must wait. */
void clients_ended(struct node *node, struct link *link);
void clients_closed(struct node *node, struct link *link);
void clients_close(struct node *node, struct link *link);
/* Runs the batch of this turn and hands out what it caused. */
void clients_turn(struct node *node);
void clients_propagate(struct node *node); /* what must be replicated, into the backlog */
bool clients_are_heard(void *host, uint64_t *offset); /* engine_options.is_heard */
void clients_take_ready(struct node *node);

#endif
