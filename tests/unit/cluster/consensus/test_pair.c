/* Tests the rule for the roles in a pair of clusters, and the texts of its records. */
#include "cluster/consensus/pair.h"
#include "lib/unit.h"

#include <stdio.h>

#define ID "0123456789012345678901234567890123456789"

/* `text` is "ROLE GENERATION:MARK". NULL stands for a cluster that has not answered. */
static struct pair_record record_of(const char *text)
{
    struct pair_record pair = { .role = PAIR_NONE };
    if (text == NULL) return pair;
    char whole[128];
    int size = (int)strcspn(text, " ");
    (void)snprintf(whole, sizeof(whole), "%.*s:1:" ID ":%s:6379:b", size, text, text + size + 1);
    ck_assert(pair_parse(bytes_text(whole), &pair));
    return pair;
}

static const struct {
    const char *own, *other, *next;
    time_ms yielding_ms;
    bool has_all_writes;
    enum pair_verdict verdict;
} rows[] = {
    /* clang-format off */
    { "active 5:1",   "standby 5:1",  "active 5:1",   0,       false, PAIR_STAYS },
    { "standby 5:1",  "active 5:1",   "standby 5:1",  9000,    false, PAIR_STAYS },
    { "standby 5:1",  NULL,           "standby 5:1",  9000,    false, PAIR_STAYS },
    /* A switch. */
    { "standby 5:1",  "yielding 5:1", "standby 5:1",  4999,    false, PAIR_STAYS },
    { "standby 5:1",  "yielding 5:1", "active 6:9",   9000,    true,  PAIR_TAKES_OVER },
    { "standby 5:1",  NULL,           "active 6:9",   0,       true,  PAIR_TAKES_OVER },
    { "active 6:9",   "yielding 5:1", "active 6:9",   9000,    false, PAIR_STAYS },
    { "yielding 5:1", "active 6:9",   "standby 6:9",  0,       false, PAIR_FOLLOWS },
    { "yielding 5:1", "yielding 6:9", "standby 6:9",  0,       false, PAIR_FOLLOWS },
    { "standby 6:9",  "standby 5:1",  "standby 6:9",  9000,    false, PAIR_STAYS },
    /* Only the standby cancels it. */
    { "yielding 5:1", NULL,           "yielding 5:1", 9000000, false, PAIR_STAYS },
    { "yielding 5:1", "standby 5:1",  "yielding 5:1", 9000000, false, PAIR_STAYS },
    { "standby 5:1",  "yielding 5:1", "standby 6:1",  5000,    false, PAIR_CANCELS },
    { "standby 6:1",  "yielding 5:1", "standby 6:1",  9000,    false, PAIR_STAYS },
    { "yielding 5:1", "standby 6:1",  "active 6:1",   0,       false, PAIR_RESUMES },
    { "active 5:1",   "standby 6:1",  "active 6:1",   0,       false, PAIR_RESUMES },
    /* Promotions. */
    { "active 5:1",   "active 70:2",  "standby 70:2", 0,       false, PAIR_FOLLOWS },
    { "active 70:2",  "active 5:3",   "active 70:2",  0,       false, PAIR_STAYS },
    { "standby 5:1",  "active 70:2",  "standby 70:2", 0,       true,  PAIR_FOLLOWS },
    { "active 70:2",  "active 70:3",  "standby 70:3", 0,       false, PAIR_FOLLOWS },
    { "active 70:3",  "active 70:2",  "active 70:3",  0,       false, PAIR_STAYS },
    /* The active cluster's disks are restored to a time before two switches. */
    { "active 5:1",   "standby 7:3",  "active 7:1",   0,       false, PAIR_RESUMES },
    { "standby 7:3",  "active 5:1",   "standby 7:3",  0,       false, PAIR_STAYS },
    { "standby 7:3",  "active 7:1",   "standby 7:1",  0,       false, PAIR_FOLLOWS },
    { "standby 7:3",  "active 7:4",   "standby 7:4",  0,       false, PAIR_FOLLOWS },
    /* The end. */
    { "standby 5:1",  "none 5:1",     "none 5:1",     0,       false, PAIR_ENDS },
    { "yielding 5:1", "none 5:1",     "none 5:1",     0,       false, PAIR_ENDS },
    { "none 5:1",     "active 70:2",  "none 5:1",     0,       false, PAIR_STAYS },
    /* clang-format on */
};

TEST_LOOP(the_leader_commits_what_the_table_says, 0, COUNT_OF(rows))
{
    struct pair_record own = record_of(rows[_i].own), wanted = record_of(rows[_i].next), next;
    struct pair_facts facts = { record_of(rows[_i].other), rows[_i].has_all_writes,
                                rows[_i].yielding_ms, 9 };
    ck_assert_int_eq(pair_decide(&own, &facts, &next), rows[_i].verdict);
    ck_assert_int_eq(next.role, wanted.role);
    ck_assert_uint_eq(next.generation, wanted.generation);
    ck_assert_uint_eq(next.mark, wanted.mark);
    ck_assert_uint_eq(next.revision, rows[_i].verdict == PAIR_STAYS ? 1 : 2);
}

TEST_LOOP(a_cluster_of_another_pair_changes_no_role, 0, COUNT_OF(rows))
{
    struct pair_record own = record_of(rows[_i].own), next;
    struct pair_facts facts = { record_of(rows[_i].other), false, rows[_i].yielding_ms, 9 };
    facts.other.id.hex[39] = 'f';
    ck_assert_int_eq(pair_decide(&own, &facts, &next), PAIR_STAYS);
}

TEST_LOOP(a_record_that_is_told_completes_no_switch_and_ends_no_pair, 0, COUNT_OF(rows))
{
    struct pair_record own = record_of(rows[_i].own), other = record_of(rows[_i].other), next;
    enum pair_verdict verdict = rows[_i].verdict;
    time_ms yielding_ms = rows[_i].has_all_writes ? 0 : rows[_i].yielding_ms;
    bool is_due = verdict == PAIR_FOLLOWS || verdict == PAIR_RESUMES || verdict == PAIR_CANCELS;
    ck_assert_int_eq(pair_is_outdated(&own, &other, yielding_ms, &next), is_due);
    other.generation = INT64_MAX;
    ck_assert(!pair_is_outdated(&own, &other, yielding_ms, &next));
}

TEST(a_host_may_be_an_ipv6_address_but_cannot_break_a_line)
{
    struct pair_record pair;
    ck_assert(pair_parse(BYTES("active:1:" ID ":1:1:6379:fd00::1"), &pair));
    ck_assert_str_eq(pair.host, "fd00::1");
    static const char *const hosts[] = { "", "a b", "a\r\n", "a,b", "<a>", "a\"" };
    for (size_t i = 0; i < COUNT_OF(hosts); i++)
        ck_assert(!pair_parse_address(bytes_text(hosts[i]), BYTES("6379"), &pair));
}

TEST(a_slot_map_names_every_slot_once_and_no_empty_shard)
{
    static struct pair_slots map;
    ck_assert(pair_slots_parse(BYTES("1:0,16382:1,1:0,"), &map));
    struct slot_set slots = { { 1 } };
    ck_assert(!pair_slots_have_shard(&map, &slots));
    slot_set_add(&slots, 16383);
    ck_assert(pair_slots_have_shard(&map, &slots));
    static const char *const bad[] = { "", "16383:0,", "16385:0,", "16384:1,", "0:0,16384:1," };
    for (size_t i = 0; i < COUNT_OF(bad); i++)
        ck_assert(!pair_slots_parse(bytes_text(bad[i]), &map));
}
