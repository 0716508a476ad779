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
 * A link can prove two things by separate rounds: cluster-secret, and requirepass.
 */
#ifndef EIR_CLUSTER_CODEC_AUTH_H
#define EIR_CLUSTER_CODEC_AUTH_H

#include "base/buffer.h"
#include "base/digest.h"
#include "cluster/codec/types.h"

#define SECRETS_MAX      2
#define PROOF_SIZE       92 /* of a message */
#define AUTH_TICKET_SIZE (16 + 2 * SHA256_SIZE)

/* A node's side of all its links. */
struct authenticator {
    size_t count;
    uint8_t secrets[SECRETS_MAX][SHA256_SIZE]; /* digests; the first is proved, all are accepted */
    struct node_id id;
    struct {
        uint64_t seed; /* of this start */
        uint64_t count;
    } nonces;
};

enum auth_kind { AUTH_BY_SECRET, AUTH_BY_PASSWORD };
enum auth_phase { AUTH_IDLE, AUTH_AWAITS_HELLO, AUTH_AWAITS_PROOF };

struct auth_side {
    struct node_id id;
    uint8_t nonce[SHA256_SIZE];
};

/* Of one link. All zero: a link that we accepted, where nothing was said. */
struct auth {
    enum auth_kind kind;
    bool is_caller;
    bool is_proved; /* by the last round that ended */
    bool wants_another;
    enum auth_phase phase;
    struct auth_side caller, called; /* of the round at hand */
    struct node_id peer;             /* that has proved it */
    uint8_t key[SHA256_SIZE];        /* of that round; known to both, and never sent */
    uint64_t ticket_count;           /* the highest number that was made, or taken */
    uint64_t tickets_taken;          /* bit n: the number ticket_count - n */
};

/* Has a round begin, behind the one that is under way. What to send is appended to `out`. */
void auth_begin(struct auth *proof, struct authenticator *authenticator, struct buffer *out);
/* Is this whole message of the bus one for auth_receive? */
bool auth_is_message(struct bytes message);
/* Which of a link's proofs such a message belongs to. */
enum auth_kind auth_kind_of(struct bytes message);
enum auth_result { AUTH_CONTINUES, AUTH_ACCEPTED, AUTH_WRONG, AUTH_REFUSED };
enum auth_result auth_receive(struct auth *proof, struct authenticator *authenticator,
                              struct bytes message, struct buffer *out);

/* The caller of a proved link can show on another connection that it is the same node. A ticket is
 * text, and good once. Connections race, so the last 64 tickets may arrive in any order. */
void auth_make_ticket(struct auth *proof, char ticket[AUTH_TICKET_SIZE]);
bool auth_take_ticket(struct auth *proof, struct bytes ticket);

#endif
