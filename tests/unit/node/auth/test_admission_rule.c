/* Tests admission_decide, which decides who is admitted to the cluster bus, with every combination
 * of its inputs. */
#include "node/auth/admission_rule.h"

#include "lib/unit.h"

#define COMBINATIONS (3 * 2 * 1024)

static struct admission_facts facts_of(unsigned number)
{
    unsigned bits = number / 6;
    return (struct admission_facts){
        .protection = (enum protection)(number % 3),
        .is_eir = number / 3 % 2,
        .peer = { .is_known = bits & 1,
                  .was_found = bits & 2,
                  .runs_this_eir = bits & 4,
                  .is_dialed = bits & 8 },
        .has_key = bits & 16,
        .is_proved = bits & 32,
        .is_proving = bits & 64,
        .is_from_member_host = bits & 128,
        .joins_its_cluster = bits & 256,
        .is_open_as_valkey = bits & 512,
    };
}

static bool admits(unsigned number)
{
    struct admission_facts facts = facts_of(number);
    return admission_decide(&facts) < ADMIT_END;
}

TEST(a_stranger_that_calls_must_prove_whatever_it_claims_to_be)
{
    for (unsigned number = 0; number < COMBINATIONS; number++) {
        struct admission_facts facts = facts_of(number);
        if (facts.protection != PROTECTION_BY_CREDENTIAL || facts.is_proved) continue;
        if (facts.peer.is_known || facts.peer.is_dialed) continue;
        bool is_as_valkey = facts.is_open_as_valkey && !facts.is_eir;
        ck_assert(is_as_valkey || !admits(number));
    }
}

TEST(nobody_calls_under_the_id_of_a_member_that_has_a_key)
{
    for (unsigned number = 0; number < COMBINATIONS; number++) {
        struct admission_facts facts = facts_of(number);
        if (facts.protection != PROTECTION_BY_CREDENTIAL || facts.is_proved) continue;
        if (facts.peer.is_known && facts.has_key && !facts.peer.is_dialed)
            ck_assert(!admits(number));
    }
}

TEST(protected_mode_admits_no_stranger_that_calls_from_another_host)
{
    for (unsigned number = 0; number < COMBINATIONS; number++) {
        struct admission_facts facts = facts_of(number);
        if (facts.protection != PROTECTION_BY_HOST || facts.is_proved) continue;
        if (!facts.peer.is_known && !facts.peer.is_dialed)
            ck_assert(admits(number) == facts.is_from_member_host);
    }
}

TEST(a_proof_of_eir_is_always_enough)
{
    for (unsigned number = 0; number < COMBINATIONS; number++) {
        struct admission_facts facts = facts_of(number);
        if (facts.is_proved && facts.is_eir) ck_assert(admits(number));
    }
}

TEST(a_member_that_has_joined_without_a_proof_keeps_its_links)
{
    for (unsigned number = 0; number < COMBINATIONS; number++) {
        struct admission_facts facts = facts_of(number);
        if (facts.has_key || facts.is_proving || facts.peer.runs_this_eir) continue;
        if (facts.peer.is_known && facts.peer.was_found) ck_assert(admits(number));
    }
}
