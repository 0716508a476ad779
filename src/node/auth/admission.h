/* Admission: the cluster core hears a bus link only once admission_decide has admitted its other
 * end, and until then that end gets neither Pub/Sub messages nor the metadata.
 *
 * Messages wait meanwhile, in the queues of link_auth.c, so the core sees only a slower link. A
 * link that is not admitted in time is closed. */
#ifndef EIR_NODE_AUTH_ADMISSION_H
#define EIR_NODE_AUTH_ADMISSION_H

#include "cluster/codec/auth.h"
#include "node/core/links.h"

/* Whether the link's messages are held back until it is admitted, or has proved a required cluster
 * secret. */
bool admission_holds(const struct node *node, const struct link *link);

/* Detects changed credentials, and makes the open bus links authenticate with the new ones. */
void admission_watch(struct node *node);

/* Call this for a new bus link. `dialed` is the node to connect to; NULL for an accepted link. */
void admission_on_created(struct node *node, struct link *link, const struct node_id *dialed);
void admission_on_connected(struct node *node, struct link *link);
/* Checks a bus link's admission for each message that has a full header, before the cluster core
 * gets the message. The link's messages may then have to wait until it is admitted. Returns false
 * if the link must close. */
bool admission_on_header(struct node *node, struct link *link,
                         const struct cluster_message *message);
/* Handles a message of an authentication round that proves a member key (AUTH_BY_KEY). */
void admission_receive(struct node *node, struct link *link, struct bytes message);
/* Checks again whether the peer on this bus link may be admitted, and admits it if so. Returns
 * false if the link must close. */
bool admission_review(struct node *node, struct link *link);
void admission_forget(struct link *link);

/* Whether this bus message may be sent now, on a link that may still await admission. */
bool admission_lets_out(const struct node *node, const struct link *link,
                        const struct cluster_message *message);
/* If authentication has failed at either end of a bus link, returns a static text that names the
 * required credential. Otherwise returns NULL. */
const char *admission_unproved(const struct link *link);
/* Whether the other end of the link has authenticated with one of this node's current credentials,
 * or with a certificate. */
bool admission_is_authenticated(struct node *node, struct link *link);
size_t admission_count_unauthenticated(const struct node *node);

/* Returns the state of the authentication in which this bus link proved a key shared between
 * members, or NULL. Tickets for logins between members are made from that state. */
struct auth *admission_proof(struct link *link);
/* Whether the bus link was authenticated with a key derived from this password. */
bool admission_is_by_password(const struct node *node, const struct link *link,
                              struct bytes password);

extern const struct service admission_service;

#endif
