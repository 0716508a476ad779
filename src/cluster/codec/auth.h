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

#define SECRETS_MAX       2
#define PROOF_SIZE        92 /* of a message */
#define PROOF_TICKET_SIZE (16 + 2 * SHA256_SIZE)

/* A node's side of all its links. */
struct prover {
    size_t count;
    uint8_t secrets[SECRETS_MAX][SHA256_SIZE]; /* digests; the first is proved, all are accepted */
    struct node_id id;
    struct {
        uint64_t seed; /* of this start */
        uint64_t count;
    } nonces;
};

enum proof_kind { PROOF_OF_SECRET, PROOF_OF_PASSWORD };
enum proof_phase { PROOF_AT_REST, PROOF_AWAITS_HELLO, PROOF_AWAITS_PROOF };

struct proof_side {
    struct node_id id;
    uint8_t nonce[SHA256_SIZE];
};

/* Of one link. All zero: a link that we accepted, where nothing was said. */
struct proof {
    enum proof_kind kind;
    bool is_caller;
    bool is_proved; /* by the last round that ended */
    bool wants_another;
    enum proof_phase phase;
    struct proof_side caller, called; /* of the round at hand */
    struct node_id peer;              /* that has proved it */
    uint8_t key[SHA256_SIZE];         /* of that round; known to both, and never sent */
    uint64_t ticket_count;            /* the highest number that was made, or taken */
    uint64_t tickets_taken;           /* bit n: the number ticket_count - n */
};

/* Has a round begin, behind the one that is under way. What to send is appended to `out`. */
void proof_begin(struct proof *proof, struct prover *prover, struct buffer *out);
/* Is this whole message of the bus one for proof_receive? */
bool proof_is_message(struct bytes message);
/* Which of a link's proofs such a message belongs to. */
enum proof_kind proof_kind_of(struct bytes message);
enum proof_result { PROOF_GOES_ON, PROOF_RIGHT, PROOF_WRONG, PROOF_REFUSED };
enum proof_result proof_receive(struct proof *proof, struct prover *prover, struct bytes message,
                                struct buffer *out);

/* The caller of a proved link can show on another connection that it is the same node. A ticket is
 * text, and good once. Connections race, so the last 64 tickets may arrive in any order. */
void proof_make_ticket(struct proof *proof, char ticket[PROOF_TICKET_SIZE]);
bool proof_take_ticket(struct proof *proof, struct bytes ticket);

#endif
