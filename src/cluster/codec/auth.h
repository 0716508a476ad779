/* Both ends of a bus link prove that they know the cluster's secret, without showing it.
 *
 *      caller                       called
 *        <----------- ASK ------------      only if it wants a round that has not come
 *        ------ HELLO id, nonce ----->
 *        <----- HELLO id, nonce ------      or REFUSED: it has no secret
 *        ---------- PROOF ----------->
 *        <--------- PROOF ------------      or REFUSED
 *
 * A proof is HMAC-SHA-256 over who gives it, both ids and both nonces: it is good for one round,
 * and cannot be sent back. The caller proves first, so that whoever merely reaches the port gets
 * nothing to guess secrets against. What follows on the link is not protected; only TLS does that.
 *
 * A link can prove four things by separate rounds: cluster-secret, requirepass, primaryauth, and a
 * key of the two nodes (node/auth/member_keys.h).
 */
#ifndef EIR_CLUSTER_CODEC_AUTH_H
#define EIR_CLUSTER_CODEC_AUTH_H

#include "base/buffer.h"
#include "base/digest.h"
#include "cluster/codec/types.h"

#define SECRETS_MAX      5
#define PROOF_SIZE       92 /* the size in bytes of each authentication message on the bus */
#define AUTH_TICKET_SIZE (16 + 2 * SHA256_SIZE)

/* This node's credentials, shared by all its links. */
struct authenticator {
    size_t count;
    /* Digests of the secrets. This node authenticates with the first; a peer may use any. */
    uint8_t secrets[SECRETS_MAX][SHA256_SIZE];
    struct node_id id;
    struct {
        uint64_t seed; /* a random seed for the nonces of this process */
        uint64_t count;
    } nonces;
};

enum auth_kind { AUTH_BY_SECRET, AUTH_BY_PASSWORD, AUTH_BY_PRIMARYAUTH, AUTH_BY_KEY };
enum auth_phase { AUTH_IDLE, AUTH_AWAITS_HELLO, AUTH_AWAITS_PROOF };

struct auth_side {
    struct node_id id;
    uint8_t nonce[SHA256_SIZE];
};

/* The authentication state of one link. All zero: an accepted link with no message yet. */
struct auth {
    enum auth_kind kind;
    bool is_caller;
    bool is_proved; /* the last completed authentication on this link has succeeded */
    bool wants_another;
    uint8_t matched; /* index of the secret that matched in the last successful authentication */
    enum auth_phase phase;
    struct auth_side caller, called; /* the two nodes in the current authentication exchange */
    struct node_id peer;             /* the id of the authenticated node at the other end */
    /* The link's signing key. Both ends derive it in each authentication round, and neither sends
     * it. */
    uint8_t key[SHA256_SIZE];
    uint64_t ticket_count; /* the highest number of a login ticket that was issued or accepted */
    /* A bitmap of the login tickets already accepted. Bit n stands for the ticket numbered
     * ticket_count - n. */
    uint64_t tickets_taken;
};

/* Starts an authentication round, after the current one if there is one. Appends the bytes to send
 * to `out`. */
void auth_begin(struct auth *auth, struct authenticator *authenticator, struct buffer *out);
/* Whether this complete bus message is an authentication message, to be passed to auth_receive. */
bool auth_is_message(struct bytes message);
/* Returns which credential an authentication message is about. */
enum auth_kind auth_kind_of(struct bytes message);
/* Whether an authentication message asks the end that opened the link to start a round. */
bool auth_is_request(struct bytes message);
/* Returns the node id that the other end claims in the authentication round of `message`. */
struct node_id auth_claimed_id(const struct auth *auth, struct bytes message);
enum auth_result { AUTH_CONTINUES, AUTH_ACCEPTED, AUTH_WRONG, AUTH_REFUSED };
enum auth_result auth_receive(struct auth *auth, struct authenticator *authenticator,
                              struct bytes message, struct buffer *out);

/* A login ticket lets the node that opened an authenticated link prove its identity on another
 * connection. A ticket is text, and valid once. Connections can overtake each other, so the last 64
 * tickets are accepted in any order. */
void auth_make_ticket(struct auth *auth, char ticket[AUTH_TICKET_SIZE]);
bool auth_take_ticket(struct auth *auth, struct bytes ticket);

/* Signs `text` for an authenticated link. Both ends of the link compute the same signature, and
 * nobody else can. */
void auth_sign(const struct auth *auth, struct bytes text, uint8_t signature[SHA256_SIZE]);

#endif
