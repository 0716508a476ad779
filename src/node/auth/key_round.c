/* The authentication rounds in which two nodes prove that they have the same member key. */
#include "node/auth/key_round.h"

#include "cluster/view.h"
#include "node/core/state.h"

static struct authenticator *authenticator_clear(struct node *node, struct key_prover *prover)
{
    struct authenticator *authenticator = &prover->authenticator;
    memset(authenticator->secrets, 0, sizeof(authenticator->secrets));
    authenticator->count = 0;
    authenticator->id = *cluster_peer_id(node->cluster, 0);
    /* Seed the nonces unpredictably. Any peer can ask for a nonce, and with a known seed could use
     * it to guess the password offline (see secret_password). */
    if (authenticator->nonces.seed == 0)
        authenticator->nonces.seed =
            node->options.entropy != NULL ? node->options.entropy() : node->options.seed;
    return authenticator;
}

/* Adds the member key derived from credential `index` to the keys for authenticating with `peer`.
 * The index `credentials.count` stands for the stored member key. */
static void add_key(struct node *node, struct key_prover *prover, const struct node_id *peer,
                    size_t index)
{
    struct authenticator *authenticator = &prover->authenticator;
    ensure(authenticator->count < SECRETS_MAX);
    uint8_t *into = authenticator->secrets[authenticator->count];
    const uint8_t *kept = member_key_find(node, peer);
    if (index < prover->credentials.count)
        member_key_derive(node, prover->credentials.digests[index], peer, into);
    else if (kept != NULL)
        memcpy(into, kept, SHA256_SIZE);
    else
        return;
    authenticator->count++;
}

static void attempt(struct node *node, struct key_prover *prover, struct key_round *round,
                    struct buffer *out)
{
    struct authenticator *authenticator = authenticator_clear(node, prover);
    /* Begin the authentication round with an empty key as a placeholder. The real member key
     * depends on the peer's id, which is not known yet. */
    authenticator->count = 1;
    auth_begin(&round->proof, authenticator, out);
}

void key_round_begin(struct node *node, struct key_prover *prover, struct key_round *round,
                     struct buffer *out)
{
    ensure(round->proof.kind == AUTH_BY_KEY);
    round->wants_another = round->proof.is_caller && round->proof.phase != AUTH_IDLE;
    if (round->wants_another) return;
    round->attempt = 0;
    attempt(node, prover, round, out);
}

bool key_round_receive(struct node *node, struct key_prover *prover, struct key_round *round,
                       struct bytes message, struct buffer *out)
{
    struct auth *proof = &round->proof;
    if (auth_is_request(message)) {
        if (proof->is_caller) key_round_begin(node, prover, round, out);
        return false;
    }
    if (proof->is_caller && proof->phase == AUTH_IDLE) return false;

    struct authenticator *authenticator = authenticator_clear(node, prover);
    struct node_id peer = auth_claimed_id(proof, message);
    size_t first = proof->is_caller ? round->attempt : 0;
    size_t last = proof->is_caller ? round->attempt : prover->credentials.count;
    for (size_t index = first; index <= last; index++) add_key(node, prover, &peer, index);
    enum auth_result result = auth_receive(proof, authenticator, message, out);
    if (result == AUTH_CONTINUES) return false;

    round->has_failed = result != AUTH_ACCEPTED;
    round->is_current = !round->has_failed && first + proof->matched < prover->credentials.count;
    if (!round->has_failed) memcpy(round->key, authenticator->secrets[proof->matched], SHA256_SIZE);
    if (round->wants_another) {
        key_round_begin(node, prover, round, out);
    } else if (round->has_failed && proof->is_caller && first < prover->credentials.count) {
        round->attempt++;
        attempt(node, prover, round, out);
    }
    return !round->has_failed;
}
