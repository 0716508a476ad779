/* Tests the records that nodes keep when a shard may have lost data. Nodes 0 to 2 are primaries; 3
 * and 6 are the replicas of node 0. */
#include "unit/cluster/toy_story.h"

#include "cluster/loss_view.h"
#include "cluster/settle.h"
#include "cluster/state/internal.h"
#include "lib/unit.h"

enum { ABSENT = 3, SIBLING = 6, NODES = 7 };
#define DAY_MS    ((time_ms)24 * 60 * 60 * 1000)
#define SPREAD_MS 4000

static void record(struct toy *toy, int index, const struct node_id *given_up, time_ms age_ms)
{
    struct toy_node *node = &toy->nodes[index];
    step_begin(node->core, toy->now_ms, TOY_WALL_MS + toy->now_ms - age_ms, &node->effects);
    losses_record(node->core, &node->core->me->id, given_up, given_up != NULL);
    step_end(node->core, false);
    toy_perform(toy, index);
    toy_run(toy, 5);
}

static void expect_shown(struct toy *toy, size_t count)
{
    for (int i = 0; i < NODES; i++)
        if (toy_lives(toy, i)) ck_assert_uint_eq(cluster_loss_count(toy->nodes[i].core), count);
}

static void expect_silence(struct toy *toy)
{
    toy_run(toy, SPREAD_MS);
    const uint64_t *sent = &toy->nodes[1].core->counters.sent[MESSAGE_EIR];
    uint64_t before = *sent;
    toy_run(toy, SPREAD_MS);
    ck_assert_uint_eq(*sent, before);
}

static void acknowledge(struct toy *toy, int index)
{
    struct cluster_order order = { .type = ORDER_ACKNOWLEDGE_LOSS };
    ck_assert_str_eq(toy_do(toy, index, order), "OK");
    toy_run(toy, 5);
}

static void hold(struct toy *toy, int index, char history, uint64_t offset, bool has_keys)
{
    struct cluster_facts *facts = &toy->nodes[index].facts;
    memset(facts->history_id, history, sizeof(facts->history_id));
    facts->offset = offset;
    facts->has_keys = has_keys;
    facts->has_synced = true;
    toy_facts(toy, index);
}

static bool is_awaited(struct toy *toy)
{
    const struct cluster *cluster = toy->nodes[ABSENT].core;
    const struct loss_records *records = cluster_all_losses(cluster);
    for (uint32_t i = 0; i < records->count; i++)
        if (cluster_loss_awaits_me(cluster, &records->items[i])) return true;
    return false;
}

/* Restarts node ABSENT. Returns whether it knows that it was given up, at the moment when it may
 * sync from its primary. */
static bool returns_as_given_up(struct toy *toy)
{
    toy_create_core(toy, ABSENT);
    toy->nodes[ABSENT].facts.unchecked_connection = 1;
    toy->nodes[ABSENT].facts.link_is_up = false;
    hold(toy, ABSENT, 'a', 6000, true);
    for (time_ms waited_ms = 0; !cluster_primary_is_checked(toy->nodes[ABSENT].core, 1);) {
        ck_assert_int_lt(waited_ms++, SPREAD_MS);
        toy_run(toy, 1);
    }
    return is_awaited(toy);
}

static struct toy *given_up_at_offset_5000(time_ms age_ms)
{
    struct toy *toy = toy_settled(NODES, 3, 1);
    struct node_id absent = toy_id(toy, ABSENT);
    toy_crash(toy, ABSENT);
    hold(toy, 0, 'a', 5000, true);
    hold(toy, SIBLING, 'a', 5000, true);
    record(toy, 0, &absent, age_ms);
    return toy;
}

TEST(a_loss_and_its_acknowledgement_reach_nodes_that_were_down)
{
    struct toy *toy = toy_settled(NODES, 3, 1);
    toy_crash(toy, 4);
    record(toy, 0, NULL, 0);
    expect_shown(toy, 1);
    toy_restart(toy, 4);
    expect_silence(toy);
    for (int i = 0; i < NODES; i++) ck_assert(toy_trace_has(toy, i, "has lost data"));

    toy_crash(toy, 4);
    acknowledge(toy, 5);
    expect_shown(toy, 0);
    toy_restart(toy, 4);
    ck_assert(slot_set_has(&cluster_loss_at(toy->nodes[4].core, 0)->slots, 0));
    expect_silence(toy);
    expect_shown(toy, 0);
    toy_destroy(toy);
}

TEST(a_node_counts_as_given_up_until_it_has_synced)
{
    struct toy *toy = given_up_at_offset_5000(0);
    ck_assert(returns_as_given_up(toy));
    toy_run(toy, 200);
    toy_crash(toy, ABSENT);
    ck_assert(returns_as_given_up(toy));
    toy->nodes[ABSENT].facts.unchecked_connection = 0;
    toy->nodes[ABSENT].facts.link_is_up = true;
    toy_facts(toy, ABSENT);
    ck_assert(!is_awaited(toy));
    toy_run(toy, 200);
    toy_crash(toy, ABSENT);
    ck_assert(!returns_as_given_up(toy));
    toy_destroy(toy);
}

TEST(a_rollback_is_reported_by_all_and_awaits_nobody)
{
    struct toy *toy = toy_settled(NODES, 3, 1);
    struct cluster_order order = { .type = ORDER_NOTE_ROLLBACK, .offset = 5000 };
    ck_assert_str_eq(toy_do(toy, ABSENT, order), "OK");
    expect_silence(toy);
    expect_shown(toy, 1);
    const struct loss_record *loss = cluster_loss_at(toy->nodes[1].core, 0);
    ck_assert(loss_record_is_rollback(loss));
    ck_assert(slot_set_has(&loss->slots, 0));
    ck_assert(!is_awaited(toy));
    toy_destroy(toy);
}

TEST(it_counts_as_given_up_after_a_day_an_acknowledgement_and_a_failover)
{
    struct toy *toy = given_up_at_offset_5000(DAY_MS - 1000);
    expect_shown(toy, 1);
    toy_run(toy, SPREAD_MS);
    expect_shown(toy, 0);
    acknowledge(toy, 1);
    toy_crash(toy, 0);
    ck_assert_int_ge(toy_await(toy, SIBLING, 0, 20000), 0);
    ck_assert(returns_as_given_up(toy));
    toy_destroy(toy);
}

TEST(many_later_losses_do_not_displace_the_record_that_a_node_needs)
{
    struct toy *toy = given_up_at_offset_5000(0);
    for (int i = 0; i < LOSS_RECORDS_MAX + 6; i++) record(toy, i % 3, NULL, 0);
    ck_assert(returns_as_given_up(toy));
    expect_silence(toy);
    expect_shown(toy, LOSS_RECORDS_MAX);
    toy_destroy(toy);
}

/* --- disproof --- */

/* Node 0 and its replica ABSENT crash at offset 5000 of history 'a'. SIBLING takes over, and gives
 * up both. If `names_primary` is false, the record takes some other node for the last primary. */
static struct toy *both_given_up(bool names_primary)
{
    struct toy *toy = toy_settled(NODES, 3, 1);
    for (int i = 0; i < NODES; i += 3) hold(toy, i, 'a', 5000, true);
    toy->nodes[0].options.has_aof = true;
    toy->nodes[0].options.boot_id = 10; /* with it, a crash differs from a clean stop */
    toy_crash(toy, 0);
    toy_restart(toy, 0);
    toy_run(toy, 31000); /* until nodes.conf has that offset */
    struct node_id given_up[] = { toy_id(toy, 0), toy_id(toy, ABSENT) }, other = toy_id(toy, 1);
    toy_crash(toy, ABSENT);
    toy_crash(toy, 0);
    toy_do(toy, SIBLING,
           (struct cluster_order){ .type = ORDER_FAILOVER, .failover = FAILOVER_TAKEOVER });
    toy_run(toy, SPREAD_MS);
    acknowledge(toy, SIBLING);
    struct toy_node *node = &toy->nodes[SIBLING];
    hold(toy, SIBLING, 'a', 5000, true);
    step_begin(node->core, toy->now_ms, TOY_WALL_MS + toy->now_ms, &node->effects);
    losses_record(node->core, names_primary ? given_up : &other, given_up, COUNT_OF(given_up));
    step_end(node->core, false);
    toy_perform(toy, SIBLING);
    toy_run(toy, 5);
    expect_shown(toy, 1);
    return toy;
}

static void comes_back(struct toy *toy, int index, char history, uint64_t offset)
{
    toy_create_core(toy, index);
    toy->nodes[index].facts.unchecked_connection = 1;
    toy->nodes[index].facts.link_is_up = false;
    hold(toy, index, history, offset, offset > 0);
    toy_run(toy, SPREAD_MS);
}

static const struct {
    char history;
    uint64_t offset;
    bool disproves;
} returns[] = {
    { 'a', 5000, true },  { 'a', 5001, false }, /* it has more */
    { 'b', 5000, false },                       /* it has other data */
    { 'a', 4000, false },                       /* it has restarted with less than it had */
    { 'c', 0, false },                          /* it is empty */
};

/* Each of the two nodes comes back with each row, and the other one as it left. */
TEST_LOOP(a_report_ends_only_when_all_are_back_with_nothing_more, 0, 2 * COUNT_OF(returns))
{
    struct toy *toy = both_given_up(true);
    int varied = _i % 2 == 0 ? 0 : ABSENT;
    comes_back(toy, ABSENT - varied, 'a', 5000);
    expect_shown(toy, 1);
    comes_back(toy, varied, returns[_i / 2].history, returns[_i / 2].offset);
    expect_shown(toy, !returns[_i / 2].disproves);
    ck_assert_int_eq(toy_trace_has(toy, 1, "is back with nothing more"), returns[_i / 2].disproves);
    expect_silence(toy);
    for (int i = 0; i < NODES; i++) toy_crash(toy, i);
    for (int i = 0; i < NODES; i++) toy_restart(toy, i);
    expect_shown(toy, !returns[_i / 2].disproves);
    toy_destroy(toy);
}

TEST(a_report_stays_if_it_does_not_name_the_last_primary)
{
    struct toy *toy = both_given_up(false);
    comes_back(toy, 0, 'a', 5000);
    comes_back(toy, ABSENT, 'a', 5000);
    expect_shown(toy, 1);
    toy_destroy(toy);
}

TEST(a_primary_that_has_crashed_and_loads_no_aof_disproves_nothing)
{
    struct toy *toy = both_given_up(true);
    toy->nodes[0].options.has_aof = false;
    comes_back(toy, 0, 'a', 5000);
    comes_back(toy, ABSENT, 'a', 5000);
    expect_shown(toy, 1);
    toy_destroy(toy);
}

static void note_copied(struct toy *toy, int index, time_ms age_ms)
{
    struct cluster_order order = { .type = ORDER_NOTE_COPIED,
                                   .since_wall_ms = TOY_WALL_MS + toy->now_ms - age_ms };
    ck_assert_str_eq(toy_do(toy, index, order), "OK");
    toy_run(toy, 5);
}

TEST(a_new_copy_ends_the_reports_of_its_own_slots_and_time)
{
    struct toy *toy = toy_settled(NODES, 3, 1);
    record(toy, 0, NULL, 60000);
    record(toy, 0, NULL, 1000);
    note_copied(toy, 1, 30000);
    expect_shown(toy, 2);
    note_copied(toy, 0, 30000);
    expect_shown(toy, 1);
    ck_assert_int_lt(cluster_loss_at(toy->nodes[2].core, 0)->wall_ms,
                     TOY_WALL_MS + toy->now_ms - 30000);
    toy_destroy(toy);
}

static struct toy *started_on(const char *path)
{
    FILE *file = fopen(path, "re");
    ck_assert_ptr_nonnull(file);
    char text[8192];
    size_t size = fread(text, 1, sizeof(text), file);
    fclose(file);
    struct toy *toy = toy_create(1, 1);
    toy_crash(toy, 0);
    buffer_clear(&toy->nodes[0].disk);
    buffer_append(&toy->nodes[0].disk, bytes_of(text, size));
    toy_restart(toy, 0);
    return toy;
}

TEST(a_stored_rollback_is_read_again)
{
    struct toy *toy = started_on(TESTS_DATA "/released/rollback/nodes.conf");
    const struct loss_records *records = cluster_all_losses(toy->nodes[0].core);
    ck_assert_uint_eq(records->count, 1);
    ck_assert(loss_record_is_rollback(&records->items[0]));
    toy_destroy(toy);
}

TEST(stored_records_are_read_again)
{
    struct toy *toy = started_on(TESTS_DATA "/released/losses/nodes.conf");
    /* The sample nodes.conf records two data losses. Only one counts, because the other is marked
     * as acknowledged. */
    ck_assert_uint_eq(cluster_loss_count(toy->nodes[0].core), 1);
    const struct loss_record *loss = cluster_loss_at(toy->nodes[0].core, 0);
    ck_assert_int_eq(loss->wall_ms, TOY_WALL_MS);
    ck_assert_uint_eq(slot_set_count(&loss->slots), 101);
    ck_assert_uint_eq(loss->given_up_count, 2);
    ck_assert_uint_eq(loss->offset, 5000);
    ck_assert_uint_eq(loss->returned, 2);
    ck_assert(toy->nodes[0].core->lineage.others_keep_files);
    toy_destroy(toy);
}
