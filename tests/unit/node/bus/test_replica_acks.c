/* Tests which replicas a primary reports as not acknowledging its writes, and for how long. */
#include "lib/unit.h"
#include "node/bus/replica_acks.h"

#define TIMEOUT_MS 5000
#define STEP_MS    100

/* The test's nodes: ME is a primary, and FIRST and SECOND are its replicas. Each constant is also
 * that node's port. */
enum { ME, FIRST, SECOND, NODE_COUNT };

static char ids[NODE_COUNT][NODE_ID_SIZE + 1];
static struct health_node nodes[NODE_COUNT];
static struct health_facts health;
static struct follower_view links[2];
static struct ack_facts facts;
static struct replica_acks acks;
static struct unacked_replicas report;

static void review(void)
{
    replica_acks_review(&acks, &facts, &report);
}

static void pass(time_ms duration_ms)
{
    for (; duration_ms > 0; duration_ms -= STEP_MS) {
        health.now_ms += STEP_MS;
        review();
    }
}

static void set_up(void)
{
    for (int i = 0; i < NODE_COUNT; i++) {
        memset(ids[i], 'a' + i, NODE_ID_SIZE);
        nodes[i] = (struct health_node){ .name = { ids[i], "host", (uint16_t)i },
                                         .primary = i == ME ? -1 : ME,
                                         .slot_count = i == ME ? SLOT_COUNT : 0,
                                         .is_eir = true,
                                         .is_connected = true };
    }
    for (int i = FIRST; i <= SECOND; i++)
        links[i - FIRST] = (struct follower_view){
            .state = FOLLOWER_ONLINE, .ip = "host", .port = i, .offset = 9, .node_id = ids[i]
        };
    health = (struct health_facts){ .now_ms = 100000, .nodes = nodes, .node_count = NODE_COUNT };
    facts = (struct ack_facts){ &health, TIMEOUT_MS, true, 9, links, COUNT_OF(links) };
    acks = (struct replica_acks){ 0 };
    report.count = 0;
    review();
}

TEST_FIXTURE(set_up, NULL);

/* Returns the first letter of each reported replica's id, in upper case if that replica is
 * syncing. */
static const char *reported(void)
{
    static char text[NODE_COUNT];
    for (unsigned i = 0; i < report.count; i++)
        text[i] = (char)(report.items[i].id.hex[0] + (report.items[i].is_syncing ? 'A' - 'a' : 0));
    text[report.count] = 0;
    return text;
}

TEST(a_replica_without_a_link_is_reported_after_the_timeout_and_until_it_acknowledges)
{
    time_ms lost_ms = health.now_ms;
    facts.link_count = 1;
    pass(TIMEOUT_MS);
    ck_assert_str_eq(reported(), "");
    pass(STEP_MS);
    ck_assert_str_eq(reported(), "c");
    ck_assert_int_eq(report.items[0].since_ms, lost_ms);
    facts.link_count = 2;
    review();
    ck_assert_str_eq(reported(), "");
}

static const struct {
    enum follower_state state;
    int64_t offset;
    time_ms lag_ms;
    const char *reported;
} open_links[] = {
    { FOLLOWER_ONLINE, 9, 900, "" },
    { FOLLOWER_ONLINE, 9, TIMEOUT_MS + 1, "b" }, /* a firewall drops the replica's packets */
    { FOLLOWER_WAITING, 0, -1, "B" },
    { FOLLOWER_SENDING, 0, -1, "B" },
    { FOLLOWER_ONLINE, 0, 900, "B" }, /* the replica loads its snapshot, and sends newlines */
    { FOLLOWER_ONLINE, 0, TIMEOUT_MS + 1, "b" },
};

TEST_LOOP(an_open_link_proves_nothing, 0, COUNT_OF(open_links))
{
    links[0].state = open_links[_i].state;
    links[0].offset = open_links[_i].offset;
    links[0].lag_ms = open_links[_i].lag_ms;
    pass(2 * TIMEOUT_MS);
    ck_assert_str_eq(reported(), open_links[_i].reported);
}

TEST(an_empty_stream_and_a_tiny_node_timeout_cause_no_report)
{
    facts.offset = links[0].offset = links[1].offset = 0;
    facts.node_timeout_ms = 100;
    links[0].lag_ms = 1000;
    pass(2 * TIMEOUT_MS);
    ck_assert_str_eq(reported(), "");
}

TEST(a_new_replica_gets_the_whole_timeout)
{
    facts.link_count = 1;
    nodes[SECOND].primary = -1;
    pass(2 * TIMEOUT_MS);
    nodes[SECOND].primary = ME;
    pass(TIMEOUT_MS);
    ck_assert_str_eq(reported(), "");
    pass(2 * STEP_MS);
    ck_assert_str_eq(reported(), "c");
}

TEST(the_primarys_own_pause_or_refusal_is_not_held_against_a_replica_and_clears_none)
{
    facts.link_count = 1;
    pass(2 * TIMEOUT_MS);
    facts.link_count = 0;
    health.now_ms += 2 * TIMEOUT_MS;
    review();
    ck_assert_str_eq(reported(), "c");
    facts.is_serving = false;
    pass(2 * TIMEOUT_MS);
    ck_assert_str_eq(reported(), "c");
}

TEST(a_link_without_an_id_counts_for_its_address_or_else_for_each_replica_that_may_send_none)
{
    nodes[SECOND].is_eir = false;
    links[0].node_id = "";
    facts.link_count = 1;
    pass(2 * TIMEOUT_MS);
    ck_assert_str_eq(reported(), "c");
    links[0].ip = "translated";
    /* Remove the replica from the shard for one call of review(), so that the primary forgets that
     * this replica has ever sent its node id. */
    nodes[SECOND].primary = -1;
    review();
    nodes[SECOND].primary = ME;
    pass(2 * TIMEOUT_MS);
    ck_assert_str_eq(reported(), "b");
}

TEST(a_successor_takes_the_report_over)
{
    struct health_report told = { .unacked = { 1, { { .since_ms = 7 } } } };
    memcpy(told.unacked.items[0].id.hex, ids[SECOND], NODE_ID_SIZE);
    nodes[FIRST] = (struct health_node){ nodes[FIRST].name, -1, SLOT_COUNT, .is_connected = true,
                                         .report = &told };
    nodes[ME].slot_count = 0;
    nodes[ME].primary = nodes[SECOND].primary = FIRST;
    facts.link_count = 0;
    pass(TIMEOUT_MS);
    nodes[FIRST].is_connected = false;
    nodes[FIRST].report = NULL;
    pass(2 * TIMEOUT_MS);

    nodes[FIRST].slot_count = 0;
    nodes[ME].slot_count = SLOT_COUNT;
    nodes[ME].primary = -1;
    pass(STEP_MS); /* the other replica learns of this node's promotion only after a delay */
    nodes[SECOND].primary = ME;
    review();
    ck_assert_str_eq(reported(), "c");
    ck_assert_int_eq(report.items[0].since_ms, 7);
}

TEST(a_former_primary_withdraws_its_report_but_not_at_once)
{
    facts.link_count = 1;
    pass(2 * TIMEOUT_MS);
    nodes[ME].slot_count = 0;
    pass(STEP_MS);
    ck_assert_str_eq(reported(), "c");
    pass(TIMEOUT_MS);
    ck_assert_str_eq(reported(), "");
}
