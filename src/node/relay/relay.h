/* The relay: a connection to any node's primary-port reaches the primary. The primary serves such a
 * connection itself. Any other node passes it on, over a separate connection (the hop) to the
 * primary's client port. */
#ifndef EIR_NODE_RELAY_RELAY_H
#define EIR_NODE_RELAY_RELAY_H

#include "engine/engine.h"
#include "node/core/service.h"

struct auth;
struct node_id;
struct relay_introduction;
struct session;

struct relay_view {
    size_t relayed_count; /* the number of clients that this node relays to the primary */
    size_t waiting_count; /* clients of primary-port that still wait for a primary */
};
struct relay_view relay_look(const struct node *node);

/* Which credential a node has proved when it forwards a client's connection to this one. This
 * matters for a proxy: it describes its clients to the primary as the relay does, but has
 * authenticated them itself. */
enum hop_trust { TRUST_NONE, TRUST_REQUIREPASS, TRUST_SECRET };
/* Returns the key with which this node signs the message that introduces a client to `peer`, as
 * login_find_key does. `peer` may also be this node. */
const struct auth *relay_find_key(struct node *node, const struct node_id *peer, time_ms *asked_ms);
/* Answers the primary's challenge on the connection `hop` with a signed message that introduces the
 * client. Clears that connection's input. */
void relay_introduce(struct node *node, struct link *hop, struct bytes challenge,
                     struct relay_introduction *introduction, const struct auth *key);
/* Returns the session of the next proxy connection that has finished its handshake, or NULL. It is
 * a client of this node now, and the proxy awaits RELAY_ACCEPTED unless that client was refused. */
struct session *relay_take_hop(struct node *node, enum hop_trust *trust);
/* Whether the node that has opened this proxy connection still proves the credential with which it
 * did so. That is always true of this node itself. */
bool relay_hop_is_proved(struct node *node, const struct session *session);

/* The engine's `find_taker` callback, asked before a blocked client gets an element. Tells whether
 * the node that relays or forwards the client still answers. */
enum taker relay_find_taker(void *host, const struct session *session);

/* Returns true while relayed replies are still on their way through this node, which delays its
 * shutdown. */
bool relay_delays_stop(const struct node *node);

extern const struct service relay_service;     /* handles the clients that this node relays */
extern const struct service relay_hop_service; /* handles the relay's connections to the primary */

#endif
