/* Tests how the cluster's health is judged, with a table of situations. Also tests the message that
 * carries a node's health report. */
#include "cluster/health.h"
#include "lib/unit.h"

#define NOW_MS     100000
#define TIMEOUT_MS 2000

/* The test's nodes: the primaries A and B, with half of the slots each, and B's replicas B1 and B2.
 * Each node's port equals its value in this enum. */
enum { A, B, B1, B2, NODE_COUNT };

enum condition {
    BRIEF = 1,   /* all problems began less than a heartbeat timeout ago */
    PARTIAL = 2, /* the cluster runs with `cluster-require-full-coverage no` */
    REFUSING = 4,
    NO_QUORUM = 8,
    STARTING = 16,
    GAP = 32,
    EMPTY = 64,
    LOSS = 128,
    FULL_DISKS = 256,
    UNACKED = 512, /* B reports that its replica B1 does not acknowledge */
    SYNCING = 1024,
    WANTS_REPLICAS = 2048, /* each shard should have replicas, but primary A has none */
    REPORT_DUE = 4096,     /* the health report of primary B may still be on its way */
};

static const struct situation {
    /* The expected health as text: the state, cluster_state, the counts of refused/fail/pfail
     * slots, and the problems. */
    const char *verdict;
    unsigned conditions;
    enum health_contact contacts[NODE_COUNT];
    enum problem_kind reports[NODE_COUNT];
    uint32_t analyzers[NODE_COUNT];
} situations[] = {
    /* clang-format off */
    { "serving ok 0/0/0" },

    /* Situations in which the cluster serves, but is reported as at risk. */
    { "at-risk ok 0/0/0 node-down", 0, { [B1] = CONTACT_FAILED } },
    { "at-risk ok 0/0/0 node-suspected", 0, { [B] = CONTACT_SILENT } },
    { "at-risk ok 0/0/8192 node-suspected", 0, { [B] = CONTACT_SUSPECTED } },
    { "at-risk ok 0/0/0 cannot-save", .reports[B1] = PROBLEM_CANNOT_SAVE },
    { "at-risk ok 0/0/0 refuses-writes", .reports[B] = PROBLEM_REFUSES_WRITES },
    { "at-risk ok 0/0/0 loss node-down", LOSS, { [B1] = CONTACT_CRASHED } },

    /* An analyzer that is not known differs from none. */
    { "serving ok 0/0/0", .analyzers = { 7, 0, 7, 0 } },
    { "at-risk ok 0/0/0 analyzers-differ", .analyzers = { 0, 7, 8, 9 } },

    /* Replicas that are missing or not in sync, and so do not count as copies of the data. */
    { "at-risk ok 0/0/0 not-replicating", UNACKED },
    { "at-risk ok 0/0/0 syncing", UNACKED | SYNCING },
    { "at-risk ok 0/0/0 syncing", UNACKED, .reports[B1] = PROBLEM_LOADING },
    { "at-risk ok 0/0/0 node-down", UNACKED, { [B1] = CONTACT_CRASHED } },
    { "at-risk ok 0/0/0 refuses-writes not-replicating", UNACKED,
      .reports[B] = PROBLEM_REFUSES_WRITES },
    { "at-risk ok 0/0/0 no-replica", WANTS_REPLICAS },

    /* Cases in which a primary refuses requests. */
    { "partly-down fail 8192/8192/0 awaits-node", .reports[B] = PROBLEM_AWAITS_NODE },
    { "partly-down ok 8192/0/0 awaits-node", BRIEF, .reports[B] = PROBLEM_AWAITS_NODE },
    { "partly-down ok 8192/8192/0 awaits-node", PARTIAL, .reports[B] = PROBLEM_AWAITS_NODE },
    { "partly-down fail 8192/8192/0 no-lease", .reports[A] = PROBLEM_NO_LEASE },
    { "partly-down fail 8192/0/0 data-lost", BRIEF | REFUSING, .reports[A] = PROBLEM_DATA_LOST },
    { "partly-down fail 8192/8192/0 loading loss", LOSS, .reports[B] = PROBLEM_LOADING },
    { "down fail 16384/16384/0 loading no-lease", PARTIAL,
      .reports = { PROBLEM_NO_LEASE, PROBLEM_LOADING } },

    /* In the following cases a primary has crashed or is marked FAIL. */
    { "partly-down ok 8192/0/0 primary-down", BRIEF, { [B] = CONTACT_CRASHED } },
    { "partly-down fail 8192/8192/0 primary-down", 0, { [B] = CONTACT_CRASHED } },
    { "partly-down ok 8192/8192/0 primary-down", BRIEF | PARTIAL, { [B] = CONTACT_FAILED } },
    { "down fail 16384/8192/0 primary-down", REFUSING, { [B] = CONTACT_FAILED },
      { [A] = PROBLEM_SEES_DOWN } },

    /* In these cases a replica reports a problem. If its shard is down, that problem is given as
     * the reason. If its primary may still be serving, the report must not make the shard count as
     * down. */
    { "partly-down fail 8192/8192/0 not-replaced", 0, { [B] = CONTACT_CRASHED },
      { [B1] = PROBLEM_NOT_REPLACED } },
    { "partly-down fail 8192/8192/0 awaits-node", 0, { [B] = CONTACT_CRASHED },
      { [B1] = PROBLEM_NOT_REPLACED, [B2] = PROBLEM_AWAITS_NODE } },
    { "partly-down fail 8192/8192/0 data-lost",
      .reports = { [B] = PROBLEM_NOT_SERVING, [B1] = PROBLEM_DATA_LOST } },
    { "partly-down fail 8192/8192/0 loading",
      .reports = { [B] = PROBLEM_LOADING, [B1] = PROBLEM_AWAITS_LOADING } },
    { "serving ok 0/0/0", .reports[B1] = PROBLEM_AWAITS_NODE },
    { "at-risk ok 0/0/8192 node-suspected", 0, { [B] = CONTACT_SUSPECTED },
      { [B1] = PROBLEM_NOT_REPLACED } },

    /* Full disks are reported even while requests are refused for another reason. */
    { "down fail 16384/8192/0 promotes cannot-save cannot-save", REFUSING | FULL_DISKS,
      { [B] = CONTACT_FAILED }, { [A] = PROBLEM_SEES_DOWN, [B1] = PROBLEM_PROMOTES } },

    /* After a node starts, it reports the cluster as "ok" only when it knows that every shard
     * serves. */
    { "partly-down fail 8192/0/0 primary-unheard", STARTING | BRIEF, { [B] = CONTACT_UNHEARD } },
    { "partly-down fail 8192/0/0 not-serving", STARTING | BRIEF,
      .reports[B] = PROBLEM_NOT_SERVING },
    { "serving ok 0/0/0", STARTING, { [B1] = CONTACT_UNHEARD } },
    { "serving ok 0/0/0", 0, { [B] = CONTACT_UNHEARD } },
    { "partly-down fail 8192/0/0 primary-unheard", STARTING | BRIEF | REPORT_DUE },
    { "partly-down fail 8192/0/0 primary-unheard node-suspected", STARTING | BRIEF | REPORT_DUE,
      { [B] = CONTACT_SILENT } },
    { "partly-down fail 8192/8192/0 primary-unheard node-suspected", STARTING | REPORT_DUE,
      { [B] = CONTACT_SUSPECTED } },
    { "at-risk ok 0/0/8192 node-suspected", STARTING, { [B] = CONTACT_SUSPECTED } },
    { "serving ok 0/0/0", REPORT_DUE },

    /* Cases in which the voters have no quorum. */
    { "down fail 16384/16384/0 no-quorum", NO_QUORUM | PARTIAL,
      .reports = { PROBLEM_NO_LEASE, PROBLEM_CUT_OFF } },
    { "down fail 16384/8192/8192 no-quorum node-suspected", NO_QUORUM,
      { [B] = CONTACT_SUSPECTED } },
    { "down ok 16384/0/0 no-quorum", NO_QUORUM | BRIEF },
    { "down fail 16384/0/0 no-quorum", NO_QUORUM | BRIEF | STARTING },

    /* Cases in which some or all slots have no owner. */
    { "down fail 16384/0/0 unassigned", GAP | REFUSING, .reports[A] = PROBLEM_SEES_DOWN },
    { "partly-down ok 1/0/0 unassigned", GAP | PARTIAL },
    { "down fail 16384/0/0 no-cluster", EMPTY | REFUSING | STARTING },
    { "down fail 16384/0/0 no-quorum", EMPTY | REFUSING | STARTING | NO_QUORUM },
    /* clang-format on */
};

static struct node_id ids[NODE_COUNT];
static struct health_report reports[NODE_COUNT];
static struct health_node nodes[NODE_COUNT];
static struct slot_set lost = { { 7 } };
static struct health_loss loss = { .slots = &lost };

/* Returns the situation's health facts as the node `viewer` has them. That node lists itself
 * first. */
static struct health_facts facts_of(const struct situation *situation, int viewer)
{
    unsigned has = situation->conditions;
    time_ms since_ms = NOW_MS - TIMEOUT_MS - !(has & BRIEF);
    for (int i = 0; i < NODE_COUNT; i++) memset(ids[i].hex, 'a' + i, NODE_ID_SIZE);
    for (int i = 0; i < NODE_COUNT; i++) {
        reports[i] =
            (struct health_report){ situation->reports[i], ids[B2], since_ms, TIME_NEVER, "why" };
        reports[i].cannot_save = has & FULL_DISKS;
        reports[i].unacked.count = i == B && (has & UNACKED);
        reports[i].unacked.items[0] = (struct unacked_replica){ ids[B1], has & SYNCING, since_ms };
        nodes[i ^ viewer] = (struct health_node){
            .name = { ids[i].hex, "host", (uint16_t)i },
            .primary = i > B ? B ^ viewer : -1,
            .slot_count = i > B || (has & EMPTY) ? 0 : SLOT_COUNT / 2 - (i == A && (has & GAP)),
            .has_replica = i == B,
            .is_report_due = i == B && (has & REPORT_DUE),
            .contact = situation->contacts[i],
            .contact_ms = since_ms,
            .failed_ms = since_ms,
            .report = &reports[i],
            .analyzer = situation->analyzers[i],
        };
    }
    return (struct health_facts){ .now_ms = NOW_MS,
                                  .timeout_ms = TIMEOUT_MS,
                                  .nodes = nodes,
                                  .node_count = NODE_COUNT,
                                  .losses = &loss,
                                  .loss_count = (has & LOSS) != 0,
                                  .requires_full_coverage = !(has & PARTIAL),
                                  .wants_replicas = has & WANTS_REPLICAS,
                                  .is_refusing = has & REFUSING,
                                  .lacks_quorum = has & NO_QUORUM,
                                  .quorum_ms = since_ms,
                                  .assigned_ms = since_ms,
                                  .was_ok = !(has & STARTING),
                                  .has_been_ok = !(has & STARTING) };
}

static void expect_text(struct buffer *text, const char *expected)
{
    buffer_append_byte(text, 0);
    ck_assert_str_eq(text->data, expected);
    buffer_fini(text);
}

static void expect_verdict(const struct situation *situation, int viewer)
{
    struct health_facts facts = facts_of(situation, viewer);
    struct health health;
    health_judge(&facts, &health);
    struct buffer text = { 0 };
    buffer_printf(&text, "%s %s %u/%u/%u", health_state_name(health.state),
                  health.is_ok ? "ok" : "fail", health.slots_refused, health.slots_fail,
                  health.slots_pfail);
    for (size_t i = 0; i < health.problem_count; i++)
        buffer_printf(&text, " %s", problem_kind_name(health.problems[i].kind));
    expect_text(&text, situation->verdict);
    health_fini(&health);
}

TEST_LOOP(each_situation_has_one_verdict_on_every_node, 0, COUNT_OF(situations))
{
    for (int viewer = 0; viewer < NODE_COUNT; viewer++) expect_verdict(&situations[_i], viewer);
}

TEST(a_node_without_slots_that_refuses_is_down_only_to_its_own_clients)
{
    expect_verdict(&(struct situation){ "down fail 0/0/0 not-serving", REFUSING,
                                        .reports[B1] = PROBLEM_NOT_SERVING },
                   B1);
    expect_verdict(&(struct situation){ "serving ok 0/0/0", .reports[B1] = PROBLEM_NOT_SERVING },
                   A);
}

TEST(the_report_of_a_node_that_is_not_the_replicas_primary_does_not_count)
{
    struct health_facts facts = facts_of(&(struct situation){ .conditions = UNACKED }, A);
    ck_assert_ptr_nonnull(health_find_unacked(&facts, B1));
    nodes[B1].primary = A;
    ck_assert_ptr_null(health_find_unacked(&facts, B1));
}

TEST_LOOP(a_node_that_is_shut_out_advises_an_empty_directory_and_nothing_else, 0, 2)
{
    struct health_facts facts = facts_of(
        &(struct situation){ NULL, NO_QUORUM | REFUSING, { [B] = CONTACT_SUSPECTED } }, B1);
    facts.exclusion = _i ? PROBLEM_REMOVED : PROBLEM_NOT_ADMITTED;
    struct health health;
    health_judge(&facts, &health);
    ck_assert(health.state == HEALTH_DOWN && !health.is_ok);
    ck_assert_uint_eq(health.problem_count, 1);
    ck_assert_ptr_nonnull(strstr(problem_remedy(health.problems), "an empty directory"));
    health_fini(&health);
}

/* Each row has a situation, and the time from which the health verdict must date it. Where the
 * situation has these events, contact with node B is lost at 10 ms, B is marked FAIL at 20, contact
 * with node A is lost at 30, and the quorum is lost at 40. */
static const struct {
    time_ms since_ms;
    struct situation situation;
} beginnings[] = {
    /* clang-format off */
    { 10, { NULL, 0, { [B] = CONTACT_CRASHED } } },
    { 10, { NULL, PARTIAL, { [B] = CONTACT_FAILED } } },
    { 20, { NULL, 0, { [B] = CONTACT_FAILED } } },
    { 30, { NULL, PARTIAL, { CONTACT_CRASHED, CONTACT_FAILED } } },
    { 40, { NULL, NO_QUORUM, { [B] = CONTACT_CRASHED } } },
    { 30, { NULL, NO_QUORUM, { CONTACT_CRASHED, CONTACT_CRASHED } } },
    { 10, { NULL, 0, { [B] = CONTACT_SILENT } } },
    /* clang-format on */
};

TEST_LOOP(the_verdict_is_dated_from_when_so_many_slots_are_refused, 0, COUNT_OF(beginnings))
{
    struct health_facts facts = facts_of(&beginnings[_i].situation, A);
    nodes[B].contact_ms = 10;
    nodes[B].failed_ms = 20;
    nodes[A].contact_ms = 30;
    facts.quorum_ms = 40;
    struct health health;
    health_judge(&facts, &health);
    ck_assert_int_eq(health.since_ms, beginnings[_i].since_ms);
    health_fini(&health);
}

TEST_LOOP(only_a_wait_without_a_bound_asks_for_the_operator, 0, 2)
{
    struct health_facts facts =
        facts_of(&(struct situation){ .reports[B] = PROBLEM_AWAITS_NODE }, A);
    bool is_bounded = _i;
    if (is_bounded) reports[B].until_ms = NOW_MS + 1;
    struct health health;
    health_judge(&facts, &health);
    struct buffer text = { 0 };
    health_print_summary(&health, &text);
    expect_text(&text, "8192 slots are not served. The shard of host:1 waits for node host:3, "
                       "which may have newer data");
    ck_assert_int_eq(health.problems->until_ms, reports[B].until_ms);
    const char *remedy = problem_remedy(health.problems);
    ck_assert((strstr(remedy, "eir-cli --cluster recover HOST:PORT") == NULL) == is_bounded);
    health_fini(&health);
}

TEST(the_remedy_for_refused_writes_follows_their_error)
{
    struct health_problem problem = { .kind = PROBLEM_REFUSES_WRITES, .text = "OOM command not" };
    ck_assert_ptr_nonnull(strstr(problem_remedy(&problem), "--cluster usage"));
    problem.text = "NOREPLICAS Too few copies are in sync.";
    ck_assert_ptr_nonnull(strstr(problem_remedy(&problem), "replicas"));
    problem.text = "";
    ck_assert_ptr_nonnull(strstr(problem_remedy(&problem), "log"));
}

TEST(an_awaited_primary_is_named_once)
{
    struct health_problem problem = { .kind = PROBLEM_AWAITS_NODE };
    problem.node = problem.awaited = (struct event_node){ ids[B].hex, "host", B };
    struct buffer text = { 0 };
    problem_print_reason(&problem, &text);
    expect_text(&text, "A shard waits for its primary host:1, which may have newer data");
}

TEST(the_replicas_of_a_report_follow_what_release_0_4_reads)
{
    struct health_report sent = { .until_ms = TIME_NEVER }, read;
    struct buffer plain = { 0 }, message = { 0 };
    health_report_write(&sent, 1000, &plain);
    ck_assert_uint_eq(plain.size, 16 + 1 + 1 + 6 + 6 + 4);
    sent.unacked = (struct unacked_replicas){ 1, { { .is_syncing = true, .since_ms = 900 } } };
    memset(sent.unacked.items[0].id.hex, 'a', NODE_ID_SIZE);
    health_report_write(&sent, 1000, &message);
    ck_assert_int_eq(health_report_read(buffer_bytes(&message), 7000, &read), ERR_NONE);
    const struct unacked_replica *found =
        unacked_replicas_find(&read.unacked, sent.unacked.items[0].id.hex);
    ck_assert(found != NULL && found->is_syncing && found->since_ms == 6900);
    buffer_fini(&plain);
    buffer_fini(&message);
}

TEST(an_aof_that_is_behind_is_sent_as_a_kind_that_earlier_releases_read)
{
    struct health_report sent = { PROBLEM_AOF_BEHIND, .text = "at least 4 seconds" }, read;
    struct buffer message = { 0 };
    health_report_write(&sent, 1000, &message);
    ck_assert_int_eq(message.data[16], PROBLEM_CANNOT_SAVE);
    ck_assert_int_eq(health_report_read(buffer_bytes(&message), 7000, &read), ERR_NONE);
    ck_assert_int_eq(read.kind, PROBLEM_AOF_BEHIND);
    ck_assert_str_eq(read.text, sent.text);
    buffer_fini(&message);
}

TEST(a_small_replica_is_sent_as_a_kind_that_earlier_releases_read)
{
    struct health_report sent = { .kind = PROBLEM_LACKS_MEMORY }, read;
    struct buffer message = { 0 };
    health_report_write(&sent, 1000, &message);
    ck_assert_int_eq(message.data[16], PROBLEM_REFUSES_WRITES);
    ck_assert_int_eq(health_report_read(buffer_bytes(&message), 7000, &read), ERR_NONE);
    ck_assert_int_eq(read.kind, PROBLEM_LACKS_MEMORY);
    buffer_fini(&message);
}

TEST(a_nearly_full_primary_is_sent_as_a_kind_that_earlier_releases_read)
{
    struct health_report sent = { .kind = PROBLEM_NEARLY_FULL }, read;
    struct buffer message = { 0 };
    health_report_write(&sent, 1000, &message);
    ck_assert_int_eq(message.data[16], PROBLEM_REFUSES_WRITES);
    ck_assert_int_eq(health_report_read(buffer_bytes(&message), 7000, &read), ERR_NONE);
    ck_assert_int_eq(read.kind, PROBLEM_NEARLY_FULL);
    buffer_fini(&message);
}

TEST(a_stopped_standby_is_sent_as_a_kind_that_earlier_releases_read)
{
    struct health_report sent = { .kind = PROBLEM_STANDBY_STOPPED }, read;
    struct buffer message = { 0 };
    health_report_write(&sent, 1000, &message);
    ck_assert_int_eq(message.data[16], PROBLEM_REFUSES_WRITES);
    ck_assert_int_eq(health_report_read(buffer_bytes(&message), 7000, &read), ERR_NONE);
    ck_assert_int_eq(read.kind, PROBLEM_STANDBY_STOPPED);
    buffer_fini(&message);
}

TEST(a_report_arrives_on_another_clock_and_as_one_line)
{
    struct health_report sent = { PROBLEM_NOT_SERVING, .since_ms = 900, .until_ms = 1500,
                                  .text = "a\nb", .cannot_save = true };
    struct health_report read;
    struct buffer message = { 0 };
    health_report_write(&sent, 1000, &message);
    ck_assert_int_eq(health_report_read(buffer_bytes(&message), 7000, &read), ERR_NONE);
    ck_assert_int_eq(read.since_ms, 6900);
    ck_assert_int_eq(read.until_ms, 7500);
    ck_assert_str_eq(read.text, "a?b");
    ck_assert(read.kind == sent.kind && read.cannot_save);
    message.data[message.size - 1] = '\n';
    for (size_t size = 0; size <= message.size; size++)
        ck_assert_int_eq(health_report_read(bytes_of(message.data, size), 7000, &read),
                         ERR_MALFORMED);
    buffer_fini(&message);
}
