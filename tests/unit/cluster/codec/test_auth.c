/* Tests authentication by the cluster secret: which peers are accepted, and that overheard messages
 * cannot be replayed. */
#include "cluster/codec/auth.h"

#include "lib/unit.h"

struct end {
    struct authenticator authenticator;
    struct auth proof;
    struct buffer said;
    size_t heard; /* how many bytes of the other end's `said` this end has read */
};

static struct end caller, called;

/* Resets one end of the link. Each letter of `secrets` stands for a secret that this end knows. */
static void end_init(struct end *end, const char *secrets)
{
    buffer_fini(&end->said);
    *end = (struct end){ .authenticator.nonces = end->authenticator.nonces,
                         .proof.is_caller = end == &caller };
    memset(end->authenticator.id.hex, end == &caller ? 'a' : 'b', NODE_ID_SIZE);
    for (; *secrets != 0; secrets++)
        sha256(bytes_of(secrets, 1), end->authenticator.secrets[end->authenticator.count++]);
}

static void hear(struct end *end, const struct buffer *said)
{
    for (; end->heard < said->size; end->heard += PROOF_SIZE)
        auth_receive(&end->proof, &end->authenticator,
                     bytes_of(said->data + end->heard, PROOF_SIZE), &end->said);
}

static void begin(const char *of_caller, const char *of_called)
{
    end_init(&caller, of_caller);
    end_init(&called, of_called);
    auth_begin(&caller.proof, &caller.authenticator, &caller.said);
}

static bool settle(void)
{
    for (int i = 0; i < 8; i++) {
        hear(&called, &caller.said);
        hear(&caller, &called.said);
    }
    ck_assert_uint_eq(called.heard, caller.said.size);
    ck_assert(caller.proof.is_proved == called.proof.is_proved);
    return caller.proof.is_proved;
}

TEST(hmac_is_that_of_rfc_4231)
{
    uint8_t key[SHA256_SIZE] = "Jefe", digest[SHA256_SIZE];
    char hex[2 * SHA256_SIZE + 1] = "";
    hmac_sha256(key, BYTES("what do ya want for nothing?"), digest);
    digest_hex(digest, sizeof(digest), hex);
    ck_assert_str_eq(hex, "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

TEST(the_first_is_proved_and_both_are_accepted)
{
    static const char *const sets[] = { "", "o", "on", "no", "n" };
    for (int a = 0; a < 5; a++)
        for (int b = 0; b < 5; b++) {
            begin(sets[a], sets[b]);
            /* Both ends begin the authentication at the same time. */
            auth_begin(&called.proof, &called.authenticator, &called.said);
            ck_assert(settle() == (a > 0 && b > 0 && a - b <= 1 && b - a <= 1));
        }
}

TEST(every_byte_of_id_and_nonce_counts)
{
    for (size_t at = 20; at < PROOF_SIZE; at++)
        for (int side = 0; side < 2; side++) {
            begin("s", "s");
            if (side == 1) hear(&called, &caller.said);
            (side == 0 ? &caller : &called)->said.data[at] ^= 1;
            ck_assert(!settle());
        }
}

TEST(a_proof_is_good_neither_again_nor_backwards)
{
    begin("s", "s");
    ck_assert(settle());
    end_init(&called, "s");
    hear(&called, &caller.said);
    ck_assert(!called.proof.is_proved);

    begin("s", "");
    for (size_t at = 0; at < 2; at++) {
        buffer_append(&called.said, bytes_of(caller.said.data + at * PROOF_SIZE, PROOF_SIZE));
        hear(&caller, &called.said);
    }
    ck_assert(!caller.proof.is_proved);
}

TEST(a_ticket_is_good_once)
{
    char ticket[AUTH_TICKET_SIZE];
    begin("on", "no");
    ck_assert(settle());
    auth_make_ticket(&caller.proof, ticket);
    ck_assert(auth_take_ticket(&called.proof, bytes_of(ticket, sizeof(ticket))));
    ck_assert(!auth_take_ticket(&called.proof, bytes_of(ticket, sizeof(ticket))));
    ticket[15]++;
    ck_assert(!auth_take_ticket(&called.proof, bytes_of(ticket, sizeof(ticket))));
}

TEST(tickets_may_overtake_each_other_within_a_window)
{
    char tickets[66][AUTH_TICKET_SIZE];
    begin("o", "o");
    ck_assert(settle());
    for (size_t i = 0; i < COUNT_OF(tickets); i++) auth_make_ticket(&caller.proof, tickets[i]);
    for (int pass = 0; pass < 2; pass++)
        for (size_t i = COUNT_OF(tickets); i-- > 0;)
            ck_assert(auth_take_ticket(&called.proof, bytes_of(tickets[i], AUTH_TICKET_SIZE)) ==
                      (pass == 0 && i >= 2));
}

TEST(rounds_for_the_password_are_told_apart)
{
    for (int is_same = 0; is_same < 2; is_same++) {
        end_init(&caller, "p");
        end_init(&called, is_same ? "p" : "q");
        caller.proof.kind = called.proof.kind = AUTH_BY_PASSWORD;
        auth_begin(&caller.proof, &caller.authenticator, &caller.said);
        ck_assert(settle() == is_same);
        for (size_t at = 0; at < called.said.size; at += PROOF_SIZE)
            ck_assert(auth_kind_of(bytes_of(called.said.data + at, PROOF_SIZE)) ==
                      AUTH_BY_PASSWORD);
    }
}
