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
    struct engine_input *batch; /* owned; what clients have sent in this turn */
    size_t batch_count;
    size_t batch_capacity;
    struct list ended; /* links whose input has ended and whose requests wait; oldest first */
};

/* No request begins with this byte, which is not in UTF-8. In a cluster, a connection that begins
 * with it comes from a node's relay or proxy, and changes to CONNECTION_RELAYED. */
#define CLIENTS_RELAY_BYTE '\xfe'

/* A client that has connected to primary-port or proxy-port, on this node or on another one. */
struct primary_client {
    struct bytes greeting; /* bytes to send on the connection before any reply */
    struct bytes users;    /* the user names in the client's TLS certificate, each NUL-terminated */
    bool is_relayed;
    bool has_remote_hop;
};
/* Turns `link`, which was not a client connection so far, into a new client with the addresses in
 * link->names. */
void clients_adopt(struct node *node, struct link *link, const struct primary_client *client);
/* Whether `more` new connections would exceed maxclients minus the priority clients' reserve. */
bool clients_exceed_limit(const struct node *node, unsigned more);

void clients_fini(struct node *node);
void clients_close(struct node *node, struct link *link);
/* Whether anything reads the propagated writes now; the engine's `is_heard` callback. */
bool clients_are_heard(void *host, uint64_t *offset);

extern const struct service clients_service;

#endif
