/* Client connections: passes their input to the engine, and takes replies and writes from it. */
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
void clients_close(struct node *node, struct link *link);
bool clients_are_heard(void *host, uint64_t *offset); /* engine_options.is_heard */

extern const struct service clients_service;

#endif
