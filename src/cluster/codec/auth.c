/* The rounds of auth.h. Their messages are light ones of the bus, which earlier releases skip:
 *
 *   0      4       8    10   12     14   16     17     20   60               92
 *   | RCmb | 92    | 1  | 0  | c571 | 0  | step | zero | id | nonce or proof |
 *
 * The steps of a round for the password have STEP_OF_PASSWORD added. */
#include "cluster/codec/auth.h"

#include "base/ensure.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum step { STEP_ASK = 1, STEP_HELLO, STEP_PROOF, STEP_REFUSED };
enum { STEP_OF_PASSWORD = 16, TICKET_WINDOW = 64 };
enum { AT_STEP = 16, AT_ID = 20, AT_VALUE = 60, TICKET_DIGITS = 16 };
enum purpose { BY_CALLER = 1, BY_CALLED, AS_KEY };

static const uint8_t header[AT_STEP] = { 'R',        'C', 'm', 'b', 0, 0,    0,
                                         PROOF_SIZE, 0,   1,   0,   0, 0xc5, 0x71 };

bool auth_is_message(struct bytes message)
{
    return message.size == PROOF_SIZE && memcmp(message.data, header, sizeof(header)) == 0;
}

enum auth_kind auth_kind_of(struct bytes message)
{
    ensure(auth_is_message(message));
    return message.data[AT_STEP] & STEP_OF_PASSWORD ? AUTH_BY_PASSWORD : AUTH_BY_SECRET;
}

static void say(const struct auth *proof, enum step step, const struct node_id *id,
                const uint8_t *value, struct buffer *out)
{
    int added = proof->kind == AUTH_BY_PASSWORD ? STEP_OF_PASSWORD : 0;
    char message[PROOF_SIZE] = { [AT_STEP] = (char)((int)step + added) };
    memcpy(message, header, sizeof(header));
    if (id != NULL) memcpy(message + AT_ID, id->hex, NODE_ID_SIZE);
    if (value != NULL) memcpy(message + AT_VALUE, value, SHA256_SIZE);
    buffer_append(out, bytes_of(message, sizeof(message)));
}

static void sign(const struct auth *proof, const uint8_t *secret, enum purpose purpose,
                 uint8_t digest[SHA256_SIZE])
{
    const struct {
        uint8_t purpose;
        struct auth_side caller, called;
    } text = { (uint8_t)purpose, proof->caller, proof->called };
    _Static_assert(sizeof(text) == 1 + 2 * (NODE_ID_SIZE + SHA256_SIZE), "it has no padding");
    hmac_sha256(secret, bytes_of(&text, sizeof(text)), digest);
}

/* The node's random numbers show in gossip and replies, and could be foretold; with the secret in
 * them, nonces cannot. */
static void say_hello(struct auth *proof, struct authenticator *authenticator, struct buffer *out)
{
    struct auth_side *ours = proof->is_caller ? &proof->caller : &proof->called;
    ensure(authenticator->count > 0);
    authenticator->nonces.count++;
    hmac_sha256(authenticator->secrets[0],
                bytes_of(&authenticator->nonces, sizeof(authenticator->nonces)), ours->nonce);
    ours->id = authenticator->id;
    say(proof, STEP_HELLO, &ours->id, ours->nonce, out);
}

static void say_proof(const struct auth *proof, const struct authenticator *authenticator,
                      struct buffer *out)
{
    ensure(authenticator->count > 0);
    uint8_t digest[SHA256_SIZE];
    sign(proof, authenticator->secrets[0], proof->is_caller ? BY_CALLER : BY_CALLED, digest);
    say(proof, STEP_PROOF, NULL, digest, out);
}

static enum auth_result refuse(struct auth *proof, enum auth_result why, struct buffer *out)
{
    proof->is_proved = false;
    proof->phase = AUTH_IDLE;
    say(proof, STEP_REFUSED, NULL, NULL, out);
    return why;
}

void auth_begin(struct auth *proof, struct authenticator *authenticator, struct buffer *out)
{
    if (authenticator->count == 0) proof->is_proved = false;
    if (!proof->is_caller) {
        say(proof, STEP_ASK, NULL, NULL, out);
        return;
    }
    proof->wants_another = proof->phase != AUTH_IDLE;
    if (proof->wants_another) return;
    if (authenticator->count == 0) {
        (void)refuse(proof, AUTH_REFUSED, out);
        return;
    }
    say_hello(proof, authenticator, out);
    proof->phase = AUTH_AWAITS_HELLO;
}

static enum auth_result on_hello(struct auth *proof, struct authenticator *authenticator,
                                 const char *message, struct buffer *out)
{
    if (authenticator->count == 0) return refuse(proof, AUTH_REFUSED, out);
    if (proof->is_caller && proof->phase != AUTH_AWAITS_HELLO)
        return refuse(proof, AUTH_WRONG, out);
    struct auth_side *theirs = proof->is_caller ? &proof->called : &proof->caller;
    memcpy(theirs->id.hex, message + AT_ID, NODE_ID_SIZE);
    memcpy(theirs->nonce, message + AT_VALUE, SHA256_SIZE);
    proof->phase = AUTH_AWAITS_PROOF;
    if (proof->is_caller) {
        say_proof(proof, authenticator, out);
        sign(proof, authenticator->secrets[0], AS_KEY, proof->key);
    } else {
        say_hello(proof, authenticator, out);
    }
    return AUTH_CONTINUES;
}

static enum auth_result on_proof(struct auth *proof, const struct authenticator *authenticator,
                                 const char *message, struct buffer *out)
{
    ensure(authenticator->count <= SECRETS_MAX);
    for (size_t i = 0; i < authenticator->count && proof->phase == AUTH_AWAITS_PROOF; i++) {
        uint8_t digest[SHA256_SIZE];
        sign(proof, authenticator->secrets[i], proof->is_caller ? BY_CALLED : BY_CALLER, digest);
        if (!digest_equal(digest, message + AT_VALUE, SHA256_SIZE)) continue;
        if (!proof->is_caller) {
            say_proof(proof, authenticator, out);
            sign(proof, authenticator->secrets[i], AS_KEY, proof->key);
        }
        proof->peer = proof->is_caller ? proof->called.id : proof->caller.id;
        proof->is_proved = true;
        proof->phase = AUTH_IDLE;
        return AUTH_ACCEPTED;
    }
    return refuse(proof, AUTH_WRONG, out);
}

enum auth_result auth_receive(struct auth *proof, struct authenticator *authenticator,
                              struct bytes message, struct buffer *out)
{
    ensure(auth_kind_of(message) == proof->kind);
    enum auth_result result = AUTH_CONTINUES;
    switch (message.data[AT_STEP] & ~STEP_OF_PASSWORD) {
    case STEP_ASK: proof->wants_another = proof->is_caller; break;
    case STEP_HELLO: result = on_hello(proof, authenticator, message.data, out); break;
    case STEP_PROOF: result = on_proof(proof, authenticator, message.data, out); break;
    case STEP_REFUSED:
        proof->is_proved = false;
        proof->phase = AUTH_IDLE;
        result = AUTH_REFUSED;
        break;
    default: break; /* of a later release */
    }
    if (proof->wants_another) auth_begin(proof, authenticator, out);
    return result;
}

/* ---- tickets: a number in hex, and its HMAC ---- */

static void print_ticket(const struct auth *proof, uint64_t number, char *ticket)
{
    ensure(proof->is_proved);
    uint8_t digest[SHA256_SIZE];
    (void)snprintf(ticket, TICKET_DIGITS + 1, "%016" PRIx64, number);
    hmac_sha256(proof->key, bytes_of(ticket, TICKET_DIGITS), digest);
    digest_hex(digest, sizeof(digest), ticket + TICKET_DIGITS);
}

void auth_make_ticket(struct auth *proof, char ticket[AUTH_TICKET_SIZE])
{
    ensure(proof->is_caller);
    print_ticket(proof, ++proof->ticket_count, ticket);
}

bool auth_take_ticket(struct auth *proof, struct bytes ticket)
{
    if (proof->is_caller || !proof->is_proved || ticket.size != AUTH_TICKET_SIZE) return false;
    char right[AUTH_TICKET_SIZE] = "";
    memcpy(right, ticket.data, TICKET_DIGITS);
    uint64_t number = strtoull(right, NULL, 16);
    print_ticket(proof, number, right);
    if (!digest_equal(right, ticket.data, sizeof(right))) return false;
    if (number > proof->ticket_count) {
        uint64_t ahead = number - proof->ticket_count;
        proof->tickets_taken = ahead < TICKET_WINDOW ? proof->tickets_taken << ahead : 0;
        proof->ticket_count = number;
    }
    uint64_t behind = proof->ticket_count - number;
    if (behind >= TICKET_WINDOW || proof->tickets_taken >> behind & 1) return false;
    proof->tickets_taken |= UINT64_C(1) << behind;
    return true;
}
