/* The choice of voters: every step is one that the consensus core allows, and the steps end. */
#include "cluster/consensus/voter_choice.h"

#include "base/prng.h"
#include "lib/suite.h"

#define MEMBERS_MAX 12

static struct voter_prospect members[MEMBERS_MAX];
static struct voter_config config;
static struct voter_choice choice;

/* Each on a host of its own, in one zone. Member 0 leads; `voters` has a bit for each member. */
static void begin(size_t count, unsigned voters, unsigned primaries)
{
    config = (struct voter_config){ .silence_ms = 1, .lease_ms = 1 };
    for (unsigned i = 0; i < count; i++) {
        members[i] = (struct voter_prospect){ .identity.store_id = 1, .host = i };
        members[i].is_primary = primaries >> i & 1;
        memset(members[i].identity.node.hex, "0123456789ab"[i], NODE_ID_SIZE);
        if (voters >> i & 1) ck_assert(voter_config_add(&config, &members[i].identity));
    }
    choice = (struct voter_choice){ &config, members[0].identity, members, count, 0 };
}

static unsigned voters_now(void)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < choice.member_count; i++)
        voters |= (unsigned)(voter_config_find(&config, &members[i].identity) >= 0) << i;
    return voters;
}

static void elect(void)
{
    for (unsigned i = 0; i < choice.member_count; i++) {
        if (!(voters_now() >> i & 1) || members[i].health != MEMBER_HEALTHY) continue;
        choice.leader = members[i].identity;
        return;
    }
}

/* False: the voters stay. */
static bool take_step(void)
{
    struct voter_step step = voter_choice_next(&choice);
    if (step.type == VOTERS_HAND_OVER) {
        ck_assert_int_ge(voter_config_find(&config, &step.successor), 0);
        ck_assert(!voter_identity_equal(&step.successor, &choice.leader));
        choice.leader = step.successor;
    }
    if (step.type != VOTERS_CHANGE) return step.type != VOTERS_STAY;
    ck_assert(voter_config_is_valid(&step.config));
    if (config.count > 2) {
        ck_assert_uint_eq(voter_config_distance(&config, &step.config), 1);
        ck_assert_int_ge(voter_config_find(&step.config, &choice.leader), 0);
    }
    config = step.config;
    if (voter_config_find(&config, &choice.leader) < 0) elect();
    return true;
}

static unsigned settle(time_ms stable_for_ms)
{
    choice.stable_for_ms = stable_for_ms;
    for (int steps = 0; take_step(); steps++) ck_assert_int_lt(steps, 50);
    return voters_now();
}

START_TEST(a_failed_voter_is_removed_before_another_is_added)
{
    begin(4, 0x7, 0x1);
    members[2].health = MEMBER_FAILED;
    ck_assert(take_step());
    ck_assert_uint_eq(voters_now(), 0x3);
    ck_assert_uint_eq(settle(0), 0xb);
}
END_TEST

START_TEST(of_two_healthy_members_the_primary_votes_alone_until_a_third_returns)
{
    begin(3, 0x7, 0x2);
    members[2].health = MEMBER_FAILED;
    ck_assert_uint_eq(settle(0), 0x2);
    members[2].health = MEMBER_HEALTHY;
    ck_assert(take_step());
    ck_assert_uint_eq(voters_now(), 0x7);
}
END_TEST

START_TEST(a_stop_changes_nothing_while_the_other_voters_are_a_majority)
{
    begin(4, 0x7, 0x4);
    members[0].health = MEMBER_STOPPING;
    ck_assert_uint_eq(settle(VOTER_IMPROVEMENT_WAIT_MS), 0x7);
    members[1].health = MEMBER_STOPPING;
    ck_assert_uint_eq(settle(0), 0x4);
}
END_TEST

START_TEST(improvements_wait_and_spread_over_zones_before_they_prefer_witnesses)
{
    begin(4, 0x7, 0x0);
    members[3].is_witness = true;
    ck_assert_uint_eq(settle(VOTER_IMPROVEMENT_WAIT_MS - 1), 0x7);
    ck_assert(settle(VOTER_IMPROVEMENT_WAIT_MS) & 0x8);

    begin(4, 0xb, 0x0);
    members[3].is_witness = true;
    members[1].zone = 1;
    members[2].zone = 2;
    ck_assert_uint_eq(settle(VOTER_IMPROVEMENT_WAIT_MS), 0xe);
}
END_TEST

START_TEST(the_primaries_of_three_shards_become_a_minority_of_five_voters)
{
    begin(6, 0x7, 0x7);
    unsigned voters = settle(VOTER_IMPROVEMENT_WAIT_MS);
    ck_assert_int_eq(__builtin_popcount(voters), 5);
    ck_assert_int_eq(__builtin_popcount(voters & 0x7), 2);
}
END_TEST

START_TEST(more_voters_do_not_wait_as_long_as_better_ones)
{
    begin(6, 0x7, 0x0);
    ck_assert_uint_eq(settle(VOTER_GROWTH_WAIT_MS - 1), 0x7);
    ck_assert_int_eq(__builtin_popcount(settle(VOTER_GROWTH_WAIT_MS)), 5);
}
END_TEST

START_TEST(without_a_primary_a_replica_votes_alone_and_not_the_witness)
{
    begin(3, 0x7, 0x4);
    members[0].is_witness = true;
    members[2].health = MEMBER_FAILED;
    ck_assert_uint_eq(settle(0), 0x2);
}
END_TEST

START_TEST(from_any_start_the_voters_become_the_largest_odd_number_of_healthy_members)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int round = 0; round < 3000; round++) {
        unsigned count = (unsigned)prng_between(&prng, 1, MEMBERS_MAX), healthy = 0;
        begin(count, 1 | (unsigned)prng_below(&prng, 1 << VOTERS_MAX), (unsigned)prng_next(&prng));
        for (unsigned i = 0; i < count; i++) {
            members[i].zone = (uint32_t)prng_below(&prng, 3);
            members[i].host = members[i].zone * 2 + (uint32_t)prng_below(&prng, 2);
            members[i].is_witness = !members[i].is_primary && prng_chance(&prng, 1, 6);
            if (i > 0 && prng_chance(&prng, 1, 5)) members[i].health = MEMBER_FAILED;
            healthy |= (unsigned)(members[i].health == MEMBER_HEALTHY) << i;
        }
        ck_assert_uint_eq(__builtin_popcount(settle(0)) % 2, 1);
        unsigned voters = settle(VOTER_IMPROVEMENT_WAIT_MS);
        int wanted = MIN((__builtin_popcount(healthy) - 1) / 2 * 2 + 1, VOTERS_WANTED_MAX);
        ck_assert_int_eq(__builtin_popcount(voters), wanted);
        ck_assert_uint_eq(voters & ~healthy, 0);
    }
}
END_TEST

START_TEST(spares_become_a_minority_of_the_voters_at_once)
{
    begin(6, 0x3e, 1);
    for (unsigned i = _i; i < 6; i++) members[i].is_spare = true;
    elect();
    while (take_step()) continue;
    ck_assert_uint_eq(config.count, MIN(2 * _i - 1, 5));
    ck_assert_uint_lt(2 * __builtin_popcount(voters_now() >> _i), config.count);
}
END_TEST

int main(void)
{
    TCase *tests = tcase_create("voter_choice");
    tcase_add_test(tests, a_failed_voter_is_removed_before_another_is_added);
    tcase_add_test(tests, of_two_healthy_members_the_primary_votes_alone_until_a_third_returns);
    tcase_add_test(tests, a_stop_changes_nothing_while_the_other_voters_are_a_majority);
    tcase_add_test(tests, improvements_wait_and_spread_over_zones_before_they_prefer_witnesses);
    tcase_add_test(tests, the_primaries_of_three_shards_become_a_minority_of_five_voters);
    tcase_add_test(tests, more_voters_do_not_wait_as_long_as_better_ones);
    tcase_add_test(tests, without_a_primary_a_replica_votes_alone_and_not_the_witness);
    tcase_add_test(tests,
                   from_any_start_the_voters_become_the_largest_odd_number_of_healthy_members);
    tcase_add_loop_test(tests, spares_become_a_minority_of_the_voters_at_once, 1, 5);
    return suite_run("voter_choice", tests);
}
