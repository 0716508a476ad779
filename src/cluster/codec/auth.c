/* The authentication rounds of auth.h. They use light bus messages:
 *
 *   0      4       8    10   12     14   16     17     20   60               92
 *   | RCmb | 92    | 1  | 0  | c571 | 0  | step | zero | id | nonce or proof |
 *
 * The steps of a round for the password have STEP_OF_PASSWORD added, those for primaryauth
 * STEP_OF_PRIMARYAUTH, and those for a key STEP_OF_KEY. */
#include "cluster/codec/auth.h"

#include "base/ensure.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum step { STEP_ASK = 1, STEP_HELLO, STEP_PROOF, STEP_REFUSED };
enum { STEP_OF_PASSWORD = 16, STEP_OF_PRIMARYAUTH = 32, STEP_OF_KEY = 64, TICKET_WINDOW = 64 };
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
    if (message.data[AT_STEP] & STEP_OF_KEY) return AUTH_BY_KEY;
    if (message.data[AT_STEP] & STEP_OF_PASSWORD) return AUTH_BY_PASSWORD;
    return message.data[AT_STEP] & STEP_OF_PRIMARYAUTH ? AUTH_BY_PRIMARYAUTH : AUTH_BY_SECRET;
}

static const int step_of_kind[] = { [AUTH_BY_SECRET] = 0,
                                    [AUTH_BY_PASSWORD] = STEP_OF_PASSWORD,
                                    [AUTH_BY_PRIMARYAUTH] = STEP_OF_PRIMARYAUTH,
                                    [AUTH_BY_KEY] = STEP_OF_KEY };

static int step_of(struct bytes message)
{
    return message.data[AT_STEP] & ~step_of_kind[auth_kind_of(message)];
}

bool auth_is_request(struct bytes message)
{
    return step_of(message) == STEP_ASK;
}

struct node_id auth_claimed_id(const struct auth *auth, struct bytes message)
{
    struct node_id id = auth->is_caller ? auth->called.id : auth->caller.id;
    if (step_of(message) == STEP_HELLO) memcpy(id.hex, message.data + AT_ID, NODE_ID_SIZE);
    return id;
}

static void say(const struct auth *auth, enum step step, const struct node_id *id,
                const uint8_t *value, struct buffer *out)
{
    char message[PROOF_SIZE] = { [AT_STEP] = (char)((int)step + step_of_kind[auth->kind]) };
    memcpy(message, header, sizeof(header));
    if (id != NULL) memcpy(message + AT_ID, id->hex, NODE_ID_SIZE);
    if (value != NULL) memcpy(message + AT_VALUE, value, SHA256_SIZE);
    buffer_append(out, bytes_of(message, sizeof(message)));
}

static void sign(const struct auth *auth, const uint8_t *secret, enum purpose purpose,
                 uint8_t digest[SHA256_SIZE])
{
    const struct {
        uint8_t purpose;
        struct auth_side caller, called;
    } text = { (uint8_t)purpose, auth->caller, auth->called };
    static_assert(sizeof(text) == 1 + 2 * (NODE_ID_SIZE + SHA256_SIZE), "it has no padding");
    hmac_sha256(secret, bytes_of(&text, sizeof(text)), digest);
}

/* Sends the first authentication message, with a nonce that must be unpredictable. The node's
 * random numbers alone are not, because gossip and replies reveal them. So the nonce is an HMAC
 * keyed with the secret. */
static void say_hello(struct auth *auth, struct authenticator *authenticator, struct buffer *out)
{
    struct auth_side *ours = auth->is_caller ? &auth->caller : &auth->called;
    ensure(authenticator->count > 0);
    authenticator->nonces.count++;
    hmac_sha256(authenticator->secrets[0],
                bytes_of(&authenticator->nonces, sizeof(authenticator->nonces)), ours->nonce);
    ours->id = authenticator->id;
    say(auth, STEP_HELLO, &ours->id, ours->nonce, out);
}

static void say_proof(const struct auth *auth, const uint8_t *secret, struct buffer *out)
{
    uint8_t digest[SHA256_SIZE];
    sign(auth, secret, auth->is_caller ? BY_CALLER : BY_CALLED, digest);
    say(auth, STEP_PROOF, NULL, digest, out);
}

static enum auth_result refuse(struct auth *auth, enum auth_result why, struct buffer *out)
{
    auth->is_proved = false;
    auth->phase = AUTH_IDLE;
    say(auth, STEP_REFUSED, NULL, NULL, out);
    return why;
}

void auth_begin(struct auth *auth, struct authenticator *authenticator, struct buffer *out)
{
    if (authenticator->count == 0) auth->is_proved = false;
    if (!auth->is_caller) {
        say(auth, STEP_ASK, NULL, NULL, out);
        return;
    }
    auth->wants_another = auth->phase != AUTH_IDLE;
    if (auth->wants_another) return;
    if (authenticator->count == 0) {
        (void)refuse(auth, AUTH_REFUSED, out);
        return;
    }
    say_hello(auth, authenticator, out);
    auth->phase = AUTH_AWAITS_HELLO;
}

static enum auth_result on_hello(struct auth *auth, struct authenticator *authenticator,
                                 const char *message, struct buffer *out)
{
    if (authenticator->count == 0) return refuse(auth, AUTH_REFUSED, out);
    if (auth->is_caller && auth->phase != AUTH_AWAITS_HELLO) return refuse(auth, AUTH_WRONG, out);
    struct auth_side *theirs = auth->is_caller ? &auth->called : &auth->caller;
    memcpy(theirs->id.hex, message + AT_ID, NODE_ID_SIZE);
    memcpy(theirs->nonce, message + AT_VALUE, SHA256_SIZE);
    auth->phase = AUTH_AWAITS_PROOF;
    if (auth->is_caller) {
        say_proof(auth, authenticator->secrets[0], out);
        sign(auth, authenticator->secrets[0], AS_KEY, auth->key);
    } else {
        say_hello(auth, authenticator, out);
    }
    return AUTH_CONTINUES;
}

static enum auth_result on_proof(struct auth *auth, const struct authenticator *authenticator,
                                 const char *message, struct buffer *out)
{
    ensure(authenticator->count <= SECRETS_MAX);
    for (size_t i = 0; i < authenticator->count && auth->phase == AUTH_AWAITS_PROOF; i++) {
        uint8_t digest[SHA256_SIZE];
        sign(auth, authenticator->secrets[i], auth->is_caller ? BY_CALLED : BY_CALLER, digest);
        if (!digest_equal(digest, message + AT_VALUE, SHA256_SIZE)) continue;
        if (!auth->is_caller) {
            /* Authenticate to the peer in return. With AUTH_BY_KEY, use the key that the peer has
             * just used: it tries its keys one at a time, and accepts an answer only for the
             * current one. */
            say_proof(auth, authenticator->secrets[auth->kind == AUTH_BY_KEY ? i : 0], out);
            sign(auth, authenticator->secrets[i], AS_KEY, auth->key);
        }
        auth->peer = auth->is_caller ? auth->called.id : auth->caller.id;
        auth->is_proved = true;
        auth->matched = (uint8_t)i;
        auth->phase = AUTH_IDLE;
        return AUTH_ACCEPTED;
    }
    return refuse(auth, AUTH_WRONG, out);
}

enum auth_result auth_receive(struct auth *auth, struct authenticator *authenticator,
                              struct bytes message, struct buffer *out)
{
    ensure(auth_kind_of(message) == auth->kind);
    enum auth_result result = AUTH_CONTINUES;
    switch (step_of(message)) {
    case STEP_ASK: auth->wants_another = auth->is_caller; break;
    case STEP_HELLO: result = on_hello(auth, authenticator, message.data, out); break;
    case STEP_PROOF: result = on_proof(auth, authenticator, message.data, out); break;
    case STEP_REFUSED:
        auth->is_proved = false;
        auth->phase = AUTH_IDLE;
        result = AUTH_REFUSED;
        break;
    default: break; /* ignore an authentication step that a later release has added */
    }
    if (auth->wants_another) auth_begin(auth, authenticator, out);
    return result;
}

/* ---- tickets: a number in hex, and its HMAC ---- */

static void print_ticket(const struct auth *auth, uint64_t number, char *ticket)
{
    ensure(auth->is_proved);
    uint8_t digest[SHA256_SIZE];
    (void)snprintf(ticket, TICKET_DIGITS + 1, "%016" PRIx64, number);
    hmac_sha256(auth->key, bytes_of(ticket, TICKET_DIGITS), digest);
    digest_hex(digest, sizeof(digest), ticket + TICKET_DIGITS);
}

void auth_make_ticket(struct auth *auth, char ticket[AUTH_TICKET_SIZE])
{
    ensure(auth->is_caller);
    print_ticket(auth, ++auth->ticket_count, ticket);
}

bool auth_take_ticket(struct auth *auth, struct bytes ticket)
{
    if (auth->is_caller || !auth->is_proved || ticket.size != AUTH_TICKET_SIZE) return false;
    char right[AUTH_TICKET_SIZE] = "";
    memcpy(right, ticket.data, TICKET_DIGITS);
    uint64_t number = strtoull(right, NULL, 16);
    print_ticket(auth, number, right);
    if (!digest_equal(right, ticket.data, sizeof(right))) return false;
    if (number > auth->ticket_count) {
        uint64_t ahead = number - auth->ticket_count;
        auth->tickets_taken = ahead < TICKET_WINDOW ? auth->tickets_taken << ahead : 0;
        auth->ticket_count = number;
    }
    uint64_t behind = auth->ticket_count - number;
    if (behind >= TICKET_WINDOW || auth->tickets_taken >> behind & 1) return false;
    auth->tickets_taken |= UINT64_C(1) << behind;
    return true;
}

/* Signs `text` by an HMAC of its SHA-256 digest. A login ticket (auth.h) is an HMAC of a number,
 * which is shorter than a digest, so no signature can be used as a ticket. */
void auth_sign(const struct auth *auth, struct bytes text, uint8_t signature[SHA256_SIZE])
{
    ensure(auth->is_proved);
    uint8_t digest[SHA256_SIZE];
    sha256(text, digest);
    hmac_sha256(auth->key, bytes_of(digest, sizeof(digest)), signature);
}
