/* Tests each of the rules that decide which node serves a shard after its primary's process was
 * lost. */
#include "cluster/election/recovery_rules.h"
#include "lib/unit.h"
#include <stdlib.h>

#define TIMEOUT_MS 15000
#define ROW_5_MS   (TIMEOUT_MS + RECOVERY_GRACE_MS)
#define NEVER      TIME_NEVER
#define SERVES     RECOVERY_PROMOTES
#define AWAITS     RECOVERY_AWAITS_NODE

/* A word for each node, the primary first: ? unheard, L loading, X gone, or its offset (0: no
 * data). Then: c complete, e eligible, u up to date, n may not stand, m below the minimum,
 * s in the in-sync set, p as this process, t recent by the voters' count,
 * k its load has crashed, h of another history, V runs Valkey.
 *
 * Settings: f keeps files, v misses its volume, S has an in-sync set, q no quorum, F a voter has
 * seen the primary fail, and Y or N for cluster-accept-loss. */
static const struct {
    const char *nodes, *settings;
    enum recovery_row row;
    enum recovery_reason reason; /* why the recovery is expected to wait, up to `bound_ms` */
    int node;
    time_ms bound_ms;
    int winner; /* the node expected to serve the shard once the wait of `bound_ms` is over */
    bool gives_up;
} cases[] = {
    /* clang-format off */
    { "5 5e",       "",    ROW_ALL_HEARD, SERVES, 0, NEVER },
    { "5 5e",       "q",   ROW_ALL_HEARD, SERVES, 0, NEVER },
    { "0 5e 7",     "",    ROW_ALL_HEARD, SERVES, 2, NEVER },
    { "0 5e 7",     "q",   ROW_ALL_HEARD, RECOVERY_NEEDS_QUORUM, -1, NEVER },
    { "X 5 X",      "fN",  ROW_ALL_HEARD, SERVES, 1, NEVER },
    { "X 5n 0",     "Y",   ROW_ALL_HEARD, RECOVERY_NO_FAILOVER, 1, NEVER },
    { "0 7n 5",     "",    ROW_ALL_HEARD, SERVES, 2, NEVER, 0, true },
    { "0 7n",       "",    ROW_ALL_HEARD, SERVES, 1, NEVER },
    { "5 7n",       "",    ROW_ALL_HEARD, SERVES, 1, 60000, 0, true },
    { "0 7nV 5e",   "",    ROW_ALL_HEARD, SERVES, 1, 60000, 2, true },
    { "0 5nV 5e",   "",    ROW_ALL_HEARD, SERVES, 2, NEVER },
    { "0 5nV 7e",   "",    ROW_ALL_HEARD, SERVES, 2, NEVER },

    { "0 0",        "fN",  ROW_NO_DATA, SERVES, 0, NEVER },
    { "0 0",        "v",   ROW_NO_DATA, SERVES, 0, NEVER },
    { "0 0",        "vf",  ROW_NO_DATA, RECOVERY_DATA_LOST, -1, NEVER },
    { "0 0",        "vN",  ROW_NO_DATA, RECOVERY_DATA_LOST, -1, NEVER },
    { "0 0",        "vfY", ROW_NO_DATA, SERVES, 0, NEVER },
    { "X 0 0",      "",    ROW_NO_DATA, SERVES, 1, NEVER },
    { "X 5em 0",    "f",   ROW_NO_DATA, RECOVERY_DATA_LOST, -1, NEVER },

    { "5c ?",       "fN",  ROW_COMPLETE_PRIMARY, AWAITS, 1, 1000, 0 },
    { "5c L",       "f",   ROW_COMPLETE_PRIMARY, RECOVERY_AWAITS_LOADING, 1, 1000, 0 },
    { "5c 7e ?",    "f",   ROW_COMPLETE_PRIMARY, AWAITS, 2, 1000, 1 },
    { "5c ?",       "fq",  ROW_COMPLETE_PRIMARY, RECOVERY_NEEDS_QUORUM, -1, NEVER },

    { "0 5eu ?",    "N",   ROW_CURRENT_REPLICA, AWAITS, 2, 1000, 1 },
    { "? 5eu ?",    "",    ROW_CURRENT_REPLICA, SERVES, 1, NEVER },
    { "? 5 5eu",    "f",   ROW_CURRENT_REPLICA, SERVES, 2, NEVER },

    { "0 5e ?",     "N",   ROW_OLD_COPY, AWAITS, 2, ROW_5_MS, 1, true },
    { "? 5e 7",     "f",   ROW_OLD_COPY, SERVES, 2, NEVER, 0, true },
    { "? 5e L",     "f",   ROW_OLD_COPY, RECOVERY_AWAITS_LOADING, 2, NEVER },
    { "? 5e L",     "fY",  ROW_OLD_COPY, SERVES, 1, NEVER, 0, true },
    { "? 5eu L",    "f",   ROW_CURRENT_REPLICA, SERVES, 1, NEVER },
    { "5 ? L",      "f",   ROW_OLD_COPY, RECOVERY_AWAITS_LOADING, 2, NEVER },
    { "5 ?",        "f",   ROW_OLD_COPY, AWAITS, 1, ROW_5_MS, 0, true },
    { "0 5 ?",      "f",   ROW_OLD_COPY, AWAITS, 2, ROW_5_MS, 1, true },
    { "0 ?",        "v",   ROW_OLD_COPY, AWAITS, 1, ROW_5_MS, 0, true },
    { "? 5em",      "",    ROW_OLD_COPY, AWAITS, 0, ROW_5_MS, 1, true },
    { "? 0",        "N",   ROW_OLD_COPY, AWAITS, 0, NEVER },
    { "? 0",        "",    ROW_OLD_COPY, AWAITS, 0, ROW_5_MS, 1, true },
    { "X 0 ?",      "",    ROW_OLD_COPY, AWAITS, 2, ROW_5_MS, 1, true },
    { "5 ?",        "fY",  ROW_OLD_COPY, AWAITS, 1, ROW_5_MS, 0, true },
    { "5 ?",        "fN",  ROW_OLD_COPY, AWAITS, 1, NEVER },
    { "5 L",        "fY",  ROW_OLD_COPY, RECOVERY_AWAITS_LOADING, 1, NEVER },

    { "? 5 ?",      "f",   ROW_OTHER, AWAITS, 0, NEVER },
    { "? 0",        "f",   ROW_OTHER, AWAITS, 0, NEVER },
    { "? 5em",      "f",   ROW_OTHER, AWAITS, 0, NEVER },
    { "0 ?",        "f",   ROW_OTHER, AWAITS, 1, NEVER },
    { "? 5 7",      "fY",  ROW_OTHER, AWAITS, 0, 60000, 2, true },
    { "? 5 7n",     "fY",  ROW_OTHER, AWAITS, 0, 60000, 1, true },
    { "? 5t 7t",    "fF",  ROW_OTHER, AWAITS, 0, 60000, 2, true },
    { "X 5t ?",     "fF",  ROW_OTHER, AWAITS, 2, 60000, 1, true },
    { "?k 5t",      "f",   ROW_OTHER, AWAITS, 0, 60000, 1, true },
    { "? 5t",       "f",   ROW_OTHER, AWAITS, 0, NEVER },
    { "? 5",        "fF",  ROW_OTHER, AWAITS, 0, NEVER },
    { "? 5tm",      "fF",  ROW_OTHER, AWAITS, 0, NEVER },
    { "? 5tn",      "fF",  ROW_OTHER, AWAITS, 0, NEVER },
    { "? 0t",       "fF",  ROW_OTHER, AWAITS, 0, NEVER },
    { "? 5t",       "fFN", ROW_OTHER, AWAITS, 0, NEVER },
    { "? 5t L",     "fF",  ROW_OTHER, RECOVERY_AWAITS_LOADING, 2, NEVER },

    { "5cs 5csp",   "S",   ROW_SET_PROCESS, SERVES, 1, NEVER },
    { "?s 5cspu",   "S",   ROW_SET_PROCESS, RECOVERY_NONE, -1, NEVER },
    { "?s 5csp",    "S",   ROW_SET_PROCESS, RECOVERY_NONE, -1, NEVER, 0, true },
    { "7s 5csp",    "S",   ROW_SET_COMPLETE, SERVES, 0, NEVER },
    { "7sh 5csp",   "S",   ROW_SET_PROCESS, SERVES, 1, NEVER, 0, true },
    { "7sn 5csp",   "S",   ROW_SET_PROCESS, AWAITS, 0, TIMEOUT_MS, 1, true },
    { "0s 5csp 7",  "S",   ROW_SET_PROCESS, SERVES, 1, NEVER, 0, true },
    { "?s 5cst",    "SfF", ROW_OTHER, AWAITS, 0, NEVER },
    { "0s 5csp Lsp", "S",  ROW_SET_PROCESS, RECOVERY_AWAITS_LOADING, 2, 1000, 1 },
    { "7cs 5csp",   "S",   ROW_SET_COMPLETE, SERVES, 0, NEVER },
    { "5cs ?s",     "Sf",  ROW_OTHER, AWAITS, 1, NEVER },
    { "5cs ?s",     "SfY", ROW_OTHER, AWAITS, 1, 60000, 0, true },
    { "5cs Xs 7",   "Sf",  ROW_SET_COMPLETE, SERVES, 2, NEVER },
    { "5cs 5cs ?",  "Sf",  ROW_SET_COMPLETE, AWAITS, 2, 2000, 0 },
    { "0s 5cspn",   "S",   ROW_SET_COMPLETE, AWAITS, 1, 2000, 1 },
    { "Xs 5cspn",   "S",   ROW_SET_COMPLETE, RECOVERY_NO_FAILOVER, 1, NEVER },
    { "5s 7s",      "S",   ROW_SET_LOST, RECOVERY_DATA_LOST, -1, NEVER },
    { "5s 7s",      "SY",  ROW_SET_LOST, SERVES, 1, NEVER },
    /* clang-format on */
};

static bool has(const char *word, char letter)
{
    return memchr(word, letter, strcspn(word, " ")) != NULL;
}

static struct copy copy_of(const char *word, size_t index)
{
    uint64_t offset = strtoull(word, NULL, 10);
    return (struct copy){ .id.hex = { (char)('a' + index) },
                          .presence = has(word, '?')   ? COPY_UNHEARD
                                      : has(word, 'L') ? COPY_LOADING
                                      : has(word, 'X') ? COPY_GONE
                                                       : COPY_HEARD,
                          .is_primary = index == 0,
                          .is_in_set = has(word, 's'),
                          .is_set_process = has(word, 'p'),
                          .has_crashed_load = has(word, 'k'),
                          .is_recent = has(word, 't'),
                          .needs_election = has(word, 'V'),
                          .position = { .exists = offset > 0,
                                        .is_offset_only = has(word, 'V'),
                                        .is_attached = has(word, 'V'),
                                        .epoch.config_epoch = has(word, 'h'),
                                        .history_id = { has(word, 'h') },
                                        .offset = offset },
                          .is_below_minimum = has(word, 'm'),
                          .is_complete = has(word, 'c'),
                          .is_eligible = has(word, 'e'),
                          .is_up_to_date = has(word, 'u'),
                          .may_stand = !has(word, 'n') };
}

static struct recovery_case case_of(const char *nodes, const char *settings, struct copy *copies)
{
    size_t count = 0;
    for (const char *word = nodes; word != NULL; word = strchr(word, ' '), count++) {
        word += count > 0;
        copies[count] = copy_of(word, count);
    }
    return (struct recovery_case){ .copies = copies,
                                   .count = count,
                                   .voters = { has(settings, 'F'), 1, { { TENURE_FAILED } } },
                                   .policy = has(settings, 'Y')   ? LOSS_YES
                                             : has(settings, 'N') ? LOSS_NO
                                                                  : LOSS_AUTO,
                                   .can_hold_election = true,
                                   .has_in_sync_set = has(settings, 'S'),
                                   .has_quorum = !has(settings, 'q'),
                                   .keeps_files = has(settings, 'f'),
                                   .misses_volume = has(settings, 'v'),
                                   .node_timeout_ms = TIMEOUT_MS,
                                   .silence_ms = 2000 };
}

static struct recovery_verdict decide_after(struct recovery_case shard, time_ms waited_ms)
{
    shard.waited_ms = shard.quiet_ms = shard.absent_ms = shard.deferred_ms = waited_ms;
    return recovery_decide(&shard);
}

TEST_LOOP(each_case_has_its_row_its_bound_and_its_winner, 0, COUNT_OF(cases))
{
    struct copy copies[3];
    struct recovery_case shard = case_of(cases[_i].nodes, cases[_i].settings, copies);
    struct recovery_verdict first = decide_after(shard, 0);
    ck_assert_int_eq(first.row, cases[_i].row);
    ck_assert_int_eq(first.reason, cases[_i].reason);
    ck_assert_int_eq(first.node != NULL ? first.node - copies : -1, cases[_i].node);
    ck_assert_int_eq(first.left_ms, cases[_i].bound_ms);
    struct recovery_verdict last = decide_after(shard, first.left_ms - 1);
    ck_assert(last.reason == first.reason && last.node == first.node);
    if (first.left_ms != NEVER) {
        last = decide_after(shard, first.left_ms);
        ck_assert_int_eq(last.reason, SERVES);
        ck_assert_int_eq(last.node - copies, cases[_i].winner);
    }
    ck_assert_int_eq(last.gives_up, cases[_i].gives_up);
}

#define FAILED(asked_ms) { TENURE_FAILED, asked_ms }
#define LEFT(asked_ms)   { TENURE_RAN_UNTIL_STOP, asked_ms }
#define CRASHED          { TENURE_RAN_UNTIL_CRASH }

/* Cases of what voters report about an absent primary, and whether it then counts as failed. In
 * each, three of five voters answer, and the heartbeat timeout is two seconds. */
static const struct {
    struct tenure_report reports[3];
    bool has_failed;
} answers[] = {
    /* clang-format off */
    { { FAILED(9000) },                                      true },
    { { FAILED(9000), LEFT(11000) },                         true },
    { { FAILED(9000), LEFT(11001) },                         false },
    { { FAILED(900), LEFT(9000), FAILED(9000) },             true },
    { { FAILED(9000), FAILED(9000), { TENURE_STOPPED } },    false },
    { { FAILED(9000), FAILED(9000), { TENURE_RUNS, 9000 } }, false },
    { { CRASHED, CRASHED, CRASHED },                         true },
    { { CRASHED, CRASHED, LEFT(0) },                         false },
    { { { TENURE_UNKNOWN } },                                false },
    /* clang-format on */
};

TEST_LOOP(the_voters_tell_a_failed_primary_from_a_stopped_one, 0, COUNT_OF(answers))
{
    struct copy copies[2];
    struct recovery_case shard = case_of("? 5t", "f", copies);
    shard.voters = (struct voter_answers){ .count = 3, .majority = 3 };
    memcpy(shard.voters.reports, answers[_i].reports, sizeof(answers[_i].reports));
    ck_assert_int_eq(decide_after(shard, 600000).reason, answers[_i].has_failed ? SERVES : AWAITS);
}

TEST(a_replica_that_returns_late_leaves_the_next_one_a_moment)
{
    struct copy copies[3];
    struct recovery_case shard = case_of("0 5e ?", "", copies);
    shard.waited_ms = 50000;
    ck_assert_int_eq(recovery_decide(&shard).left_ms, RECOVERY_GRACE_MS);
}

TEST(a_cache_does_not_promote_a_replica_that_may_not_fail_over)
{
    struct copy copies[2];
    struct recovery_case shard = case_of("? 5n", "Y", copies);
    ck_assert_int_eq(decide_after(shard, 600000).reason, RECOVERY_NO_FAILOVER);
}
