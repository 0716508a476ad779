/* Authentication rounds in which the two ends of a bus link prove that they share a member key
 * (member_keys.h).
 *
 * The node that opened the link tries the key derived from each of its credentials, and last the
 * key that it has stored for the peer. The peer accepts any key that it has too. */
#ifndef EIR_NODE_AUTH_KEY_ROUND_H
#define EIR_NODE_AUTH_KEY_ROUND_H

#include "node/auth/member_keys.h"

struct link;

/* This node's state for all authentications in which it and another member prove that they share a
 * key. */
struct key_prover {
    struct member_credentials credentials;
    /* The authenticator is given its keys anew for each message, but keeps its nonces between
     * messages. */
    struct authenticator authenticator;
};

struct key_round {
    struct auth proof;
    uint8_t attempt; /* the index of the member key with which the connecting node authenticates */
    bool wants_another; /* a credential has changed: the link's opener must authenticate again */
    bool has_failed;    /* the last attempt to authenticate with a key has failed */
    bool is_current; /* the key that authenticated the link comes from a credential still in use */
    uint8_t key[SHA256_SIZE]; /* the key with which the link was authenticated */
};

/* Begins an authentication round if this node has opened the link, and otherwise asks the other end
 * for a round. */
void key_round_begin(struct node *node, struct key_prover *prover, struct key_round *round,
                     struct buffer *out);
/* Handles an AUTH_BY_KEY message. Returns true if it completes the peer's authentication. */
bool key_round_receive(struct node *node, struct key_prover *prover, struct key_round *round,
                       struct bytes message, struct buffer *out);

#endif
