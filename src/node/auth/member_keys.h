/* The secrets for authentication on the bus: a node's credentials, and a key for each member.
 *
 * Two nodes derive a key from a credential and both their ids, and prove to each other that they
 * know it. Each saves the last proved key in a file. So they can still authenticate while only one
 * has a new password, even after a restart. An old password admits nobody else: a key is valid for
 * one pair of nodes, is replaced as soon as the two share a credential again, and is deleted when
 * either is forgotten. */
#ifndef EIR_NODE_AUTH_MEMBER_KEYS_H
#define EIR_NODE_AUTH_MEMBER_KEYS_H

#include "cluster/codec/auth.h"

struct node;

/* The maximum number of credentials from which a node derives keys to authenticate a bus link. A
 * link can try SECRETS_MAX keys, and one of those is the key stored for the peer. */
#define CREDENTIALS_MAX (SECRETS_MAX - 1)

/* The digests of a node's credentials, the strongest first. */
struct member_credentials {
    size_t count;
    uint8_t digests[CREDENTIALS_MAX][SHA256_SIZE];
};

/* ---- credentials.c ---- */

void credentials_collect(struct node *node, struct member_credentials *into);
/* Whether requirepass is set, and no ACL rule has given the default user another password. */
bool credentials_have_requirepass(const struct node *node);
void credentials_digest_password(struct bytes password, uint8_t digest[SHA256_SIZE]);

/* ---- member_keys.c ---- */

void member_key_derive(const struct node *node, const uint8_t credential[SHA256_SIZE],
                       const struct node_id *peer, uint8_t key[SHA256_SIZE]);
/* Returns the key shared with `peer`, borrowed until the keys change, or NULL. */
const uint8_t *member_key_find(const struct node *node, const struct node_id *peer);
/* Stores the key of a peer, which must be known. The file is saved in the background. */
void member_key_put(struct node *node, const struct node_id *peer, const uint8_t key[SHA256_SIZE]);
void member_key_remove(struct node *node, const struct node_id *peer);
/* Returns the number of members' authentication keys in `file`, the content of a key file; -1 if it
 * is invalid. */
ptrdiff_t member_keys_count_in(struct bytes file);

extern const struct service member_keys_service;

#endif
