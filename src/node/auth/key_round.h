/* Authentication rounds in which the two ends of a bus link prove that they share a member key
 * (member_keys.h).
 *
 * The node that opened the link tries the key derived from each of its credentials, and last the
 * key that it has stored for the peer. The peer accepts any key that it has too. */
#ifndef EIR_NODE_AUTH_KEY_ROUND_H
#define EIR_NODE_AUTH_KEY_ROUND_H

#include "node/auth/member_keys.h"

struct link;

/* This node's side of all rounds that prove a member key. */
struct key_prover {
    struct member_credentials credentials;
    struct authenticator authenticator; /* gets its keys anew for each message; keeps its nonces */
};

struct key_round {
    struct auth proof;
    uint8_t attempt;          /* the index of the key that the link's opener is trying */
    bool wants_another;       /* the opener must authenticate again: a credential has changed */
    bool has_failed;          /* the last attempt has failed */
    bool is_current;          /* the proved key is derived from a present credential */
    uint8_t key[SHA256_SIZE]; /* the key that was proved */
};

/* Begins an authentication round if this node has opened the link, and otherwise asks the other end
 * for a round. */
void key_round_begin(struct node *node, struct key_prover *prover, struct key_round *round,
                     struct buffer *out);
/* Takes a message of the kind AUTH_BY_KEY. Returns true when it completes a proof. */
bool key_round_receive(struct node *node, struct key_prover *prover, struct key_round *round,
                       struct bytes message, struct buffer *out);

#endif
