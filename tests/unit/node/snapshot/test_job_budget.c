/* The time budget of snapshot jobs, in an event loop that is simulated in virtual time. */
#include "lib/unit.h"
#include "node/snapshot/job_budget.h"

#define US       UINT64_C(1000)
#define MS       (1000 * US)
#define SLICE_NS (12 * US)

static const struct snapshot_job_shares shares = { .due_percent = 4, .spare_percent = 10 };

struct played {
    uint64_t worked_ns;
    uint64_t before_replies_ns; /* the part of worked_ns spent before replies were sent */
    uint64_t longest_ns;        /* the longest time that the snapshot job worked in one turn */
};

/* Simulates one second of snapshot work beside a client. Each command takes `busy_ns`, and arrives
 * `gap_ns` after the previous one has ended. */
static struct played play(struct job_budget *pace, uint64_t busy_ns, uint64_t gap_ns)
{
    struct played played = { 0 };
    uint64_t now = pace->since_ns;
    uint64_t next = now + gap_ns;
    for (uint64_t end = now + 1000 * MS; now < end; now += US) {
        if (now < next && job_budget_rests(pace)) now = MIN(next, now + MS);
        bool has_commands = now >= next;
        if (has_commands) now += busy_ns;
        int64_t credit_ns = job_budget_begin(pace, shares, now, has_commands);
        uint64_t spent_ns = 0;
        while ((int64_t)spent_ns <= credit_ns) spent_ns += SLICE_NS;
        now += spent_ns;
        job_budget_end(pace, now);
        played.worked_ns += spent_ns;
        played.longest_ns = MAX(played.longest_ns, spent_ns);
        if (!has_commands) continue;
        played.before_replies_ns += spent_ns;
        next = now + gap_ns;
    }
    return played;
}

static uint64_t percent(uint64_t of_a_second_ns)
{
    return (of_a_second_ns + 5 * MS) / (10 * MS);
}

TEST(alone_it_takes_all_and_owes_nothing_when_clients_want_all)
{
    struct job_budget pace;
    job_budget_init(&pace, 5 * MS);
    struct played alone = play(&pace, 0, 2000 * MS);
    ck_assert_uint_ge(percent(alone.worked_ns), 90);
    ck_assert_uint_eq(alone.longest_ns, SLICE_NS);
    struct played crowded = play(&pace, 200 * US, 0);
    ck_assert_uint_eq(percent(crowded.worked_ns), shares.due_percent);
    ck_assert_uint_eq(crowded.longest_ns, SLICE_NS);
}

TEST(where_clients_leave_gaps_it_works_in_those_and_rests_too)
{
    for (uint64_t gap_ns = 20 * US; gap_ns < 2 * MS; gap_ns *= 3) {
        struct job_budget pace;
        job_budget_init(&pace, 0);
        struct played played = play(&pace, 10 * US, gap_ns);
        ck_assert_uint_eq(percent(played.worked_ns), shares.spare_percent);
        ck_assert_uint_lt(played.before_replies_ns, played.worked_ns / 100);
    }
}

TEST(a_long_command_is_not_followed_by_a_long_pause)
{
    struct job_budget pace;
    job_budget_init(&pace, 0);
    ck_assert_uint_le(play(&pace, 300 * MS, 0).longest_ns, MS + SLICE_NS);
}
