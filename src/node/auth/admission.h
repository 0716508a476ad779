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

/* Notices changed credentials, and has the open links prove them. */
void admission_watch(struct node *node);

/* A link was accepted (`dialed` is NULL), or is about to be opened to the node `dialed`. */
void admission_on_created(struct node *node, struct link *link, const struct node_id *dialed);
void admission_on_connected(struct node *node, struct link *link);
/* Takes each message with a full header, before the core gets it. The link's messages may then have
 * to wait for admission. Returns false if the link must close. */
bool admission_on_header(struct node *node, struct link *link,
                         const struct cluster_message *message);
/* Handles a message of an authentication round that proves a member key (AUTH_BY_KEY). */
void admission_receive(struct node *node, struct link *link, struct bytes message);
/* Admits the link if the facts now allow it. Returns false if the link must close. */
bool admission_review(struct node *node, struct link *link);
void admission_forget(struct link *link);

/* Whether this bus message may be sent now, on a link that may still await admission. */
bool admission_lets_out(const struct node *node, const struct link *link,
                        const struct cluster_message *message);
/* Names the credential that either end of an unadmitted link has asked for in vain. The result is
 * static, or NULL. */
const char *admission_unproved(const struct link *link);
/* Whether the other end has proved a present credential of this node, or a certificate. */
bool admission_is_authenticated(struct node *node, struct link *link);
size_t admission_count_unauthenticated(const struct node *node);

/* Returns the link's authentication by a member key, from which login tickets are made, or NULL. */
struct auth *admission_proof(struct link *link);
/* Whether the key that was proved on the link is derived from this password. */
bool admission_is_by_password(const struct node *node, const struct link *link,
                              struct bytes password);

extern const struct service admission_service;

#endif
