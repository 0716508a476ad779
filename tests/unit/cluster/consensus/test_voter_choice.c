/* Tests the choice of voters: each change of the voters must be one that the consensus core allows,
 * and the changes must come to an end. */
#include "cluster/consensus/voter_choice.h"

#include "base/prng.h"
#include "lib/unit.h"
#include <ctype.h>

#define MEMBERS_MAX 12

static struct voter_prospect members[MEMBERS_MAX];
static struct voter_config config;
static struct voter_choice choice;

/* Sets up `count` members, each on a host of its own, in one zone. Member 0 leads; `voters` has a
 * bit for each member. */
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
    choice.has_one_owner = __builtin_popcount(primaries) <= 1;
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

/* Applies the next change of the voters or their leader. Returns false if there is none. */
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

TEST(a_failed_voter_is_removed_before_another_is_added)
{
    begin(4, 0x7, 0x1);
    members[2].health = MEMBER_FAILED;
    ck_assert(take_step());
    ck_assert_uint_eq(voters_now(), 0x3);
    ck_assert_uint_eq(settle(0), 0xb);
}

/* Test cases that show the members before and after the voters are chosen anew. Each letter is one
 * member: (h)ealthy, (s)topping, (f)ailed or (r)emoved. A capital letter marks a voter. */
static const struct {
    unsigned primaries;
    const char *before, *after;
} floor_cases[] = {
    { 0x1, "HHF", "HHF" },   /* no member can replace the failed voter */
    { 0x1, "HHFf", "HHFf" }, /* a failed member cannot replace a failed voter */
    { 0x1, "HHFh", "HHfH" }, /* a healthy member replaces the failed voter */
    { 0x1, "HHSh", "HHSh" }, /* a stopping voter is kept while healthy voters are a majority */
    /* Most voters are stopping or have failed, so the primary becomes the sole voter and can serve
     * alone. */
    { 0x1, "HSF", "Hsf" },
    { 0x2, "SHF", "sHf" },   /* the primary becomes the sole voter even if it is not the leader */
    { 0x3, "HSFf", "HSFf" }, /* with two primaries, neither may become the sole voter */
    { 0x1, "HSFh", "HSfH" }, /* two healthy members remain, so no sole voter is needed */
    { 0x7, "HHSFFf", "HHSfff" }, /* five voters become three */
    { 0x2, "HHR", "hHr" },   /* with only two members left, the primary becomes the sole voter */
    { 0x3, "HHRf", "HHrF" }, /* three members remain after the one marked R is removed */
    /* Two of the three members left after the removal have failed, so the healthy member becomes
     * the sole voter. */
    { 0x3, "HRFf", "Hrff" },
    /* Two voters are allowed only temporarily, so a third is added even if it has failed. */
    { 0x3, "HHf", "HHF" },
    /* A sole voter makes both other members voters, although one has failed: two healthy voters are
     * a majority of three. */
    { 0x1, "Hhf", "HHF" },
    { 0x1, "Hsf", "Hsf" }, /* a sole voter adds no voter that is stopping */
    { 0x1, "Hff", "Hff" }, /* a sole voter adds no voter if the others have failed */
    /* A sole voter stays alone if only one other member is left, because three voters are then
     * impossible. */
    { 0x1, "Hhr", "Hhr" },
    { 0x1, "Shf", "sHf" }, /* a sole voter that stops passes its vote on */
    { 0x1, "Hhh", "HHH" },
};

static unsigned capitals_of(const char *letters)
{
    unsigned bits = 0;
    for (unsigned i = 0; letters[i] != 0; i++) bits |= (unsigned)(letters[i] < 'a') << i;
    return bits;
}

TEST_LOOP(three_voters_stay_unless_members_leave_or_one_node_can_serve_alone, 0,
          COUNT_OF(floor_cases))
{
    static const char healths[] = "hsfr";
    const char *before = floor_cases[_i].before;
    begin(strlen(before), capitals_of(before), floor_cases[_i].primaries);
    for (unsigned i = 0; before[i] != 0; i++) {
        members[i].health = (enum member_health)(strchr(healths, tolower(before[i])) - healths);
        members[i].is_silent = members[i].health == MEMBER_FAILED;
    }
    ck_assert_uint_eq(settle(VOTER_IMPROVEMENT_WAIT_MS), capitals_of(floor_cases[_i].after));
}

TEST_LOOP(a_sole_voter_does_not_depend_on_a_spare_or_on_a_replica_without_data, 0, 2)
{
    begin(3, 0x1, 0x1);
    members[2].health = MEMBER_FAILED;
    bool *is_unsteady = _i ? &members[1].is_spare : &members[1].is_unsynced;
    *is_unsteady = true;
    ck_assert_uint_eq(settle(0), 0x1);
    *is_unsteady = false;
    ck_assert_uint_eq(settle(0), 0x7);
    *is_unsteady = true;
    ck_assert_uint_eq(settle(0), 0x7);
}

TEST(a_witness_waits_for_its_vote_and_another_zone_does_not)
{
    begin(4, 0x7, 0x0);
    members[3].is_witness = true;
    ck_assert_uint_eq(settle(VOTER_IMPROVEMENT_WAIT_MS - 1), 0x7);
    ck_assert(settle(VOTER_IMPROVEMENT_WAIT_MS) & 0x8);

    begin(4, 0xb, 0x0);
    members[3].is_witness = true;
    members[1].zone = 1;
    members[2].zone = 2;
    ck_assert_uint_eq(settle(0), 0xe);
}

TEST_LOOP(the_preferred_role_has_three_of_five_voters, 0, 2)
{
    begin(6, _i ? 0x1f : 0x3b, 0x7);
    choice.prefers_replicas = _i;
    unsigned voters = settle(VOTER_IMPROVEMENT_WAIT_MS);
    ck_assert_int_eq(__builtin_popcount(voters), 5);
    ck_assert_int_eq(__builtin_popcount(voters & 0x7), _i ? 2 : 3);
}

TEST(more_voters_come_as_soon_as_all_voters_answer)
{
    begin(6, 0x7, 0x0);
    members[1].is_silent = true;
    ck_assert_uint_eq(settle(0), 0x7);
    members[1].is_silent = false;
    ck_assert_int_eq(__builtin_popcount(settle(0)), 5);
}

TEST(without_a_primary_a_replica_votes_alone_and_not_the_witness)
{
    begin(3, 0x7, 0x4);
    members[0].is_witness = true;
    members[2].health = MEMBER_REMOVED;
    ck_assert_uint_eq(settle(0), 0x2);
}

TEST(from_any_start_the_voters_become_the_largest_odd_number_of_healthy_members)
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
        choice.prefers_replicas = round % 2;
        bool keeps_absent = __builtin_popcount(healthy) == 2 && count > 2;
        ck_assert_uint_eq(__builtin_popcount(settle(0)) % 2, 1);
        unsigned voters = settle(VOTER_IMPROVEMENT_WAIT_MS);
        int wanted = MIN((__builtin_popcount(healthy) - 1) / 2 * 2 + 1, VOTERS_WANTED_MAX);
        ck_assert_int_eq(__builtin_popcount(voters), keeps_absent ? 3 : wanted);
        ck_assert_int_eq(__builtin_popcount(voters & ~healthy), keeps_absent);
    }
}

TEST_LOOP(spares_become_a_minority_of_the_voters_at_once, 1, 5)
{
    begin(6, 0x3e, 1);
    for (unsigned i = _i; i < 6; i++) members[i].is_spare = true;
    elect();
    while (take_step()) continue;
    ck_assert_uint_eq(config.count, MIN(2 * _i - 1, 5));
    ck_assert_uint_lt(2 * __builtin_popcount(voters_now() >> _i), config.count);
}
