/* Tests the handover at the end of a slot migration, with a fault at each step. Also tests that
 * other changes of config epochs do not give a replaced primary its slots back. */
#include "lib/unit.h"
#include "unit/cluster/toy_story.h"

/* Three shards; node i + 3 replicates node i. */
enum { SOURCE, TARGET, VOTER, SOURCE_REPLICA, TARGET_REPLICA, VOTER_REPLICA, NODES };
#define MOVED       100  /* the slot that the tests migrate; the node SOURCE owns it at first */
#define OF_TARGET   6000 /* a slot of the target that never moves */
#define STEPS       7    /* a slot transfer without a fault ends within this many steps of 1 ms */
#define REPAIRED_MS 7000

enum fault { CRASH, QUICK_RESTART, CUT, PLANNED_FAILOVER, FAULTS };

struct story {
    struct toy *toy;
    /* The shard that has won the transferred slot, and alone may serve it from now on; -1:
     * undecided. */
    int winner;
    bool has_failed_over[3];
};

static bool is_in_doubt(struct toy *toy, int index)
{
    return toy_lives(toy, index) && cluster_slot_is_in_transfer(toy->nodes[index].core, MOVED);
}

static bool serves(struct toy *toy, int index)
{
    return toy_executes(toy, index, MOVED) && toy_status(toy, index).is_ok &&
           !is_in_doubt(toy, index);
}

static void decide(struct story *story, int shard)
{
    if (story->winner < 0) story->winner = shard;
    ck_assert_int_eq(story->winner, shard);
}

/* Runs the cluster, and checks two rules: once one shard has served the transferred slot, no other
 * shard does; and a replaced primary never serves again. */
static void watch(struct story *story, time_ms for_ms)
{
    for (time_ms end_ms = story->toy->now_ms + for_ms; story->toy->now_ms < end_ms;) {
        toy_run(story->toy, for_ms > 100 ? 5 : 1);
        for (int i = 0; i < NODES; i++) {
            if (serves(story->toy, i)) decide(story, i % 3);
            if (!toy_executes(story->toy, i, (unsigned)(i % 3) * 6000)) continue;
            if (i >= 3) story->has_failed_over[i % 3] = true;
            if (i < 3 && story->has_failed_over[i]) ck_abort_msg("node %d is back in office", i);
        }
    }
}

static void order_slots(struct toy *toy, int index, enum cluster_order_type type, int partner,
                        struct slot_set slots)
{
    struct cluster_order order = { .type = type,
                                   .id = toy_id(toy, partner),
                                   .slots = &slots,
                                   .epoch = toy_self(toy, SOURCE).config_epoch };
    ck_assert_str_eq(toy_do(toy, index, order), "OK");
}

static struct slot_set one_slot(void)
{
    struct slot_set slots = { { 0 } };
    slot_set_add(&slots, MOVED);
    return slots;
}

static void order(struct toy *toy, int index, enum cluster_order_type type, int partner)
{
    order_slots(toy, index, type, partner, one_slot());
}

static struct story begin(uint64_t seed)
{
    struct toy *toy = toy_settled(NODES, 3, seed);
    toy_run(toy, 1000);
    ck_assert(cluster_can_transfer(toy->nodes[TARGET].core, 1));
    order(toy, SOURCE, ORDER_GRANT_SLOTS, TARGET);
    return (struct story){ .toy = toy, .winner = -1 };
}

static void all_agree(struct story *story)
{
    struct toy *toy = story->toy;
    int owner = toy_executor(toy, MOVED);
    ck_assert_int_ge(owner, 0);
    decide(story, owner % 3);
    struct node_id id = toy_id(toy, owner);
    unsigned primaries = 0;
    for (int i = 0; i < NODES; i++) {
        const struct cluster *core = toy->nodes[i].core;
        ck_assert_int_eq(cluster_slot_owners(core)[MOVED], cluster_peer_find(core, &id));
        ck_assert(!is_in_doubt(toy, i) && toy_status(toy, i).is_ok);
        primaries += toy_status(toy, i).is_primary;
    }
    ck_assert_uint_eq(primaries, 3);
    toy_destroy(toy);
}

TEST(the_target_serves_and_the_source_deletes_only_when_a_majority_has_saved_the_owner)
{
    struct story story = begin(1);
    struct toy *toy = story.toy;
    order(toy, TARGET, ORDER_CLAIM_SLOTS, SOURCE);
    while (!toy_owns(toy, TARGET, MOVED)) watch(&story, 1);
    toy->nodes[SOURCE].save_fails = toy->nodes[VOTER].save_fails = true;
    watch(&story, 100);
    ck_assert(is_in_doubt(toy, SOURCE) && is_in_doubt(toy, TARGET));
    ck_assert_uint_eq(toy->nodes[SOURCE].drops, 0);
    toy->nodes[SOURCE].save_fails = toy->nodes[VOTER].save_fails = false;
    watch(&story, 1000);
    ck_assert_int_eq(story.winner, TARGET);
    ck_assert_uint_eq(toy->nodes[SOURCE].drops, 1);
    all_agree(&story);
}

TEST(a_transfer_without_a_fault_takes_a_few_trips)
{
    struct story story = begin(2);
    order(story.toy, TARGET, ORDER_CLAIM_SLOTS, SOURCE);
    watch(&story, STEPS - 1);
    ck_assert_int_eq(story.winner, TARGET);
    all_agree(&story);
}

TEST_LOOP(a_claim_that_comes_after_the_source_has_resumed_loses, 0, 10)
{
    struct story story = begin(3);
    struct toy *toy = story.toy;
    struct slot_set slots = one_slot();
    struct cluster_order late = { .type = ORDER_CLAIM_SLOTS,
                                  .id = toy_id(toy, SOURCE),
                                  .slots = &slots,
                                  .epoch = toy_self(toy, SOURCE).config_epoch };
    watch(&story, 2400 + 20 * _i); /* run until about when the slot move's source times out */
    toy_do(toy, TARGET, late);
    watch(&story, 3000);
    if (_i == 0) ck_assert_int_eq(story.winner, TARGET);
    if (_i == 9) ck_assert_int_eq(story.winner, SOURCE);
    all_agree(&story);
}

static void inflict(struct story *story, enum fault fault, int victim)
{
    struct toy *toy = story->toy;
    if (fault == PLANNED_FAILOVER) {
        struct cluster_order failover = { .type = ORDER_FAILOVER };
        if (victim >= 3) failover.failover = FAILOVER_FORCE;
        toy_set_offset(toy, victim % 3 + 3, 1000);
        toy_do(toy, victim % 3 + 3, failover);
    } else if (fault == CUT) {
        toy->nodes[victim].is_cut = true;
        watch(story, REPAIRED_MS);
        toy->nodes[victim].is_cut = false;
    } else {
        toy_crash(toy, victim);
        watch(story, fault == CRASH ? REPAIRED_MS : 1);
        toy_restart(toy, victim);
        toy_facts(toy, victim);
    }
}

TEST_LOOP(a_fault_of_any_node_at_any_step_leaves_one_owner_that_has_the_keys, 0,
          (NODES * FAULTS * STEPS))
{
    int victim = _i % NODES;
    enum fault fault = (enum fault)(_i / NODES % FAULTS);
    struct story story = begin((uint64_t)_i);
    struct toy *toy = story.toy;
    order(toy, TARGET, ORDER_CLAIM_SLOTS, SOURCE);
    watch(&story, _i / NODES / FAULTS);
    inflict(&story, fault, victim);
    watch(&story, REPAIRED_MS);
    /* If the migration's source has dropped keys, the target must end up with the slots. That does
     * not follow if the source was replaced in a failover, since it then drops the keys of all its
     * slots. */
    if (toy->nodes[SOURCE].drops > 0 && !story.has_failed_over[SOURCE]) decide(&story, TARGET);
    all_agree(&story);
}

/* The target of a slot move has saved its claim to the slots in nodes.conf, but at most one other
 * node has heard the claim. */
TEST_LOOP(a_claim_that_was_saved_and_hardly_heard_wins_nothing_back, 0, 2 * NODES)
{
    int hearer = _i % NODES;
    struct story story = begin((uint64_t)_i);
    struct toy *toy = story.toy;
    order(toy, TARGET, ORDER_CLAIM_SLOTS, SOURCE);
    watch(&story, 1);
    for (int i = 0; i < NODES; i++) toy->nodes[i].is_cut = i != TARGET && i != hearer;
    watch(&story, 1);
    ck_assert(toy_owns(toy, TARGET, MOVED));
    for (int i = 0; i < NODES; i++) toy->nodes[i].is_cut = i == TARGET;
    if (_i >= NODES) toy_crash(toy, TARGET);
    watch(&story, REPAIRED_MS);
    ck_assert(story.has_failed_over[TARGET] && story.winner >= 0);
    toy->nodes[TARGET].is_cut = false;
    if (_i >= NODES) toy_restart(toy, TARGET);
    /* Cut off the other primaries, so that the slot move's target, on its return, first hears from
     * the replica that has replaced it. */
    toy->nodes[SOURCE].is_cut = toy->nodes[VOTER].is_cut = true;
    watch(&story, 300);
    toy->nodes[SOURCE].is_cut = toy->nodes[VOTER].is_cut = false;
    watch(&story, REPAIRED_MS);
    ck_assert_uint_eq(toy->nodes[TARGET].drops, 0);
    all_agree(&story);
}

TEST(a_source_keeps_its_place_until_its_last_slots_are_confirmed_elsewhere)
{
    struct toy *toy = toy_create(2, 4);
    toy_meet(toy, SOURCE, TARGET);
    toy_add_slots(toy, SOURCE, MOVED, MOVED);
    toy_run(toy, 3000);
    order(toy, SOURCE, ORDER_GRANT_SLOTS, TARGET);
    order(toy, TARGET, ORDER_CLAIM_SLOTS, SOURCE);
    while (toy_owns(toy, SOURCE, MOVED)) toy_run(toy, 1);
    ck_assert(toy_status(toy, SOURCE).is_primary && is_in_doubt(toy, TARGET));
    toy_run(toy, 10);
    ck_assert(!toy_status(toy, SOURCE).is_primary && !is_in_doubt(toy, TARGET));
    toy_destroy(toy);
}

/* Starts a slot transfer, and runs the cluster until the target has claimed the slots. */
static void run_to_claim(struct toy *toy, bool gives_all)
{
    struct slot_set slots =
        gives_all ? *cluster_peer_slots(toy->nodes[SOURCE].core, 0) : one_slot();
    toy_run(toy, 1000);
    order_slots(toy, SOURCE, ORDER_GRANT_SLOTS, TARGET, slots);
    order_slots(toy, TARGET, ORDER_CLAIM_SLOTS, SOURCE, slots);
    while (!toy_owns(toy, TARGET, MOVED)) toy_run(toy, 1);
}

TEST(a_replica_stays_with_the_source_until_its_last_slots_are_confirmed_elsewhere)
{
    struct toy *toy = toy_settled(NODES, 3, 7);
    unsigned follows = toy->nodes[SOURCE_REPLICA].follows;
    run_to_claim(toy, true);
    toy->nodes[SOURCE].save_fails = toy->nodes[VOTER].save_fails = true;
    toy_run(toy, 100);
    ck_assert(is_in_doubt(toy, TARGET));
    ck_assert_uint_eq(toy->nodes[SOURCE_REPLICA].follows, follows);
    /* Crash the source of the slot move, so that its replica must learn without the source that the
     * slots have moved. */
    toy_crash(toy, SOURCE);
    toy->nodes[VOTER].save_fails = false;
    toy_run(toy, 2000);
    struct node_id target = toy_id(toy, TARGET), primary = toy_self(toy, SOURCE_REPLICA).primary_id;
    ck_assert(node_id_equal(&primary, &target) && !is_in_doubt(toy, SOURCE_REPLICA));
    toy_destroy(toy);
}

/* The source and the target of a slot transfer crash together; with five shards, a majority
 * remains. Only the source's replica has heard the target claim the slots. The target's replica is
 * elected without the slots, and drops their keys. So the source's replica, now the only node with
 * those keys, must take the slots back. */
TEST_LOOP(the_successor_of_the_source_takes_back_slots_that_were_never_confirmed, 0, 8)
{
    enum { SHARDS = 5, REPLICA = SOURCE + SHARDS };
    struct toy *toy = toy_settled(2 * SHARDS, SHARDS, (uint64_t)_i);
    unsigned follows = toy->nodes[REPLICA].follows;
    run_to_claim(toy, _i % 2 == 1);
    for (int i = 0; i < 2 * SHARDS; i++) toy->nodes[i].is_cut = i != TARGET && i != REPLICA;
    toy_run(toy, 1);
    for (int i = 0; i < 2 * SHARDS; i++) toy->nodes[i].is_cut = i == REPLICA;
    toy_crash(toy, SOURCE);
    toy_crash(toy, TARGET);
    toy_run(toy, REPAIRED_MS);
    ck_assert(toy_status(toy, TARGET + SHARDS).is_primary);
    ck_assert(!toy_owns(toy, TARGET + SHARDS, MOVED));
    /* In half of the runs, restart the source's replica. Through nodes.conf it must still know that
     * the slot transfer's outcome is undecided. */
    if (_i % 4 >= 2) {
        toy_crash(toy, REPLICA);
        toy_restart(toy, REPLICA);
        toy_set_offset(toy, REPLICA, 1000);
        follows++; /* after the restart, the replica follows its own primary again */
    }
    toy->nodes[REPLICA].is_cut = false;
    toy_run(toy, 3 * REPAIRED_MS);
    ck_assert(serves(toy, REPLICA));
    ck_assert_uint_eq(toy->nodes[REPLICA].drops, 0);
    ck_assert_uint_eq(toy->nodes[REPLICA].follows, follows);
    toy_destroy(toy);
}

/* A slot transfer has succeeded and the source has deleted the keys, but the source's replica has
 * not heard of that. When the replica takes over, it must not get the slots back, although its
 * epoch is then above that of the target's claim. */
TEST_LOOP(the_successor_of_the_source_leaves_slots_that_were_confirmed, 0, 4)
{
    enum { SHARDS = 5, REPLICA = SOURCE + SHARDS };
    struct toy *toy = toy_settled(2 * SHARDS, SHARDS, (uint64_t)_i);
    run_to_claim(toy, _i % 2 == 1);
    toy_run(toy, 1);
    toy->nodes[REPLICA].is_cut = true;
    toy_run(toy, 10);
    ck_assert(serves(toy, TARGET) && is_in_doubt(toy, REPLICA));
    toy_crash(toy, SOURCE);
    toy_crash(toy, TARGET);
    toy->nodes[REPLICA].is_cut = false;
    for (time_ms ms = 0; ms < REPAIRED_MS; ms++) {
        toy_run(toy, 1);
        ck_assert(!toy_owns(toy, REPLICA, MOVED));
    }
    ck_assert(serves(toy, TARGET + SHARDS) && !is_in_doubt(toy, REPLICA));
    toy_destroy(toy);
}

static struct toy *begin_forced_failover(void)
{
    struct toy *toy = toy_settled(NODES, 3, 8);
    toy_set_offset(toy, TARGET_REPLICA, 1000);
    toy_do(toy, TARGET_REPLICA,
           (struct cluster_order){ .type = ORDER_FAILOVER, .failover = FAILOVER_FORCE });
    return toy;
}

TEST(votes_do_not_elect_a_candidate_whose_primary_has_gained_slots_since)
{
    struct toy *toy = begin_forced_failover();
    while (!toy_status(toy, TARGET_REPLICA).is_primary) toy_run(toy, 1);
    time_ms won_ms = toy->now_ms;
    uint64_t epoch = toy_self(toy, TARGET_REPLICA).config_epoch;
    toy_destroy(toy);

    /* Repeat the forced failover, but let the candidate's primary gain a slot just before the votes
     * arrive. Those votes must not elect the candidate. */
    toy = begin_forced_failover();
    toy_run(toy, won_ms - 2 - toy->now_ms);
    struct slot_set slots = one_slot();
    toy_do(toy, TARGET, (struct cluster_order){ .type = ORDER_TAKE_SLOTS, .slots = &slots });
    toy_run(toy, 3);
    ck_assert_uint_eq(toy_status(toy, VOTER).last_vote_epoch, epoch);
    ck_assert(toy_trace_has(toy, TARGET_REPLICA, "more slots than were asked for"));
    ck_assert(!toy_status(toy, TARGET_REPLICA).is_primary);
    toy_run(toy, REPAIRED_MS);
    ck_assert(serves(toy, TARGET_REPLICA));
    ck_assert_uint_gt(toy_self(toy, TARGET_REPLICA).config_epoch, epoch);
    toy_destroy(toy);
}

TEST(setslot_node_is_refused_without_a_lease_while_an_election_has_no_known_outcome)
{
    struct toy *toy = begin_forced_failover();
    struct cluster_order set = {
        .type = ORDER_SET_SLOT, .slot = MOVED, .set_slot = SET_SLOT_NODE, .id = toy_id(toy, TARGET)
    };
    uint64_t epoch = toy_self(toy, TARGET).config_epoch;
    /* Let the replica's request for votes reach its primary, which is then cut off and does not
     * learn the election's outcome. */
    toy_run(toy, 1);
    toy->nodes[TARGET].is_cut = true;
    while (lease_allows_writes(toy_status(toy, TARGET).lease_until_ms, toy->now_ms))
        toy_run(toy, 1);
    ck_assert_str_eq(toy_do(toy, TARGET, set),
                     "TRYAGAIN This node has no lease, and a replica may have taken over");
    ck_assert(!toy_owns(toy, TARGET, MOVED));
    ck_assert_uint_eq(toy_self(toy, TARGET).config_epoch, epoch);
    toy_destroy(toy);
}

TEST(a_planned_failover_begins_when_no_write_is_unfinished)
{
    struct toy *toy = toy_settled(NODES, 3, 10);
    toy->nodes[SOURCE].facts.has_unfinished_writes = true;
    toy_facts(toy, SOURCE);
    toy_set_offset(toy, SOURCE_REPLICA, 1000);
    toy_do(toy, SOURCE_REPLICA, (struct cluster_order){ .type = ORDER_FAILOVER });
    toy_run(toy, 500);
    ck_assert(cluster_failover_is_deferred(toy->nodes[SOURCE].core) && serves(toy, SOURCE));
    toy->nodes[SOURCE].facts.has_unfinished_writes = false;
    toy_facts(toy, SOURCE);
    toy_run(toy, 500);
    ck_assert(serves(toy, SOURCE_REPLICA));
    toy_destroy(toy);
}

/* An isolated primary raises its config epoch without an election, as in SETSLOT NODE or a slot
 * hand-over with Valkey. Its replica is elected meanwhile, and must keep the slots when the old
 * primary returns. The seeds vary which of the two has the lower node id. */
TEST_LOOP(an_unheard_epoch_without_votes_loses_against_the_elected_successor, 0, 8)
{
    struct toy *toy = toy_settled(NODES, 3, (uint64_t)_i);
    struct story story = { .toy = toy, .winner = SOURCE };
    struct slot_set none = { { 0 } };
    toy->nodes[TARGET].is_cut = true;
    toy_do(toy, TARGET, (struct cluster_order){ .type = ORDER_TAKE_SLOTS, .slots = &none });
    if (_i % 2) toy_crash(toy, TARGET);
    watch(&story, REPAIRED_MS);
    ck_assert(toy_executes(toy, TARGET_REPLICA, OF_TARGET));
    toy->nodes[TARGET].is_cut = false;
    if (_i % 2) toy_restart(toy, TARGET);
    watch(&story, REPAIRED_MS);
    ck_assert(toy_executes(toy, TARGET_REPLICA, OF_TARGET));
    all_agree(&story);
}

TEST_LOOP(a_replaced_node_does_not_finish_the_import_that_its_nodes_conf_remembers, 0, 4)
{
    struct toy *toy = toy_settled(NODES, 3, (uint64_t)_i);
    struct story story = { .toy = toy, .winner = TARGET };
    struct cluster_order set = { .type = ORDER_SET_SLOT,
                                 .slot = MOVED,
                                 .set_slot = SET_SLOT_IMPORTING,
                                 .id = toy_id(toy, SOURCE) };
    ck_assert_str_eq(toy_do(toy, TARGET, set), "OK");
    toy_crash(toy, TARGET);
    toy_run(toy, 3000);
    set.set_slot = SET_SLOT_NODE;
    set.id = toy_id(toy, TARGET_REPLICA);
    ck_assert_str_eq(toy_do(toy, TARGET_REPLICA, set), "OK");
    toy_run(toy, 100);
    /* Cut off the target's replica, so that the restarted target hears from the source first. */
    toy->nodes[TARGET_REPLICA].is_cut = true;
    toy_restart(toy, TARGET);
    watch(&story, 100);
    toy->nodes[TARGET_REPLICA].is_cut = false;
    watch(&story, REPAIRED_MS);
    ck_assert(toy_executes(toy, TARGET_REPLICA, OF_TARGET));
    all_agree(&story);
}

TEST(a_collision_of_primaries_with_replicas_is_resolved_by_a_vote)
{
    struct toy *toy = toy_settled(NODES, 3, 5);
    struct slot_set none = { { 0 } };
    for (int i = SOURCE; i <= TARGET; i++)
        toy_do(toy, i, (struct cluster_order){ .type = ORDER_TAKE_SLOTS, .slots = &none });
    ck_assert_uint_eq(toy_self(toy, SOURCE).config_epoch, toy_self(toy, TARGET).config_epoch);
    toy_run(toy, 100);
    ck_assert_uint_ne(toy_self(toy, SOURCE).config_epoch, toy_self(toy, TARGET).config_epoch);
    ck_assert(toy_trace_has(toy, SOURCE, "with the votes") !=
              toy_trace_has(toy, TARGET, "with the votes"));
    toy_destroy(toy);
}

TEST(forgetting_the_partner_ends_a_doubt_that_outlasts_restarts)
{
    struct toy *toy = toy_settled(2, 2, 6);
    order(toy, SOURCE, ORDER_GRANT_SLOTS, TARGET);
    struct node_id target = toy_id(toy, TARGET);
    toy_crash(toy, TARGET);
    toy_crash(toy, SOURCE);
    toy_restart(toy, SOURCE);
    toy_run(toy, 10000);
    ck_assert(is_in_doubt(toy, SOURCE));
    toy_do(toy, SOURCE, (struct cluster_order){ .type = ORDER_FORGET, .id = target });
    toy_run(toy, 1000);
    ck_assert(!is_in_doubt(toy, SOURCE) && toy_owns(toy, SOURCE, MOVED));
    toy_destroy(toy);
}
