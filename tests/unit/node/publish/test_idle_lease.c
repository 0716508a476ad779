/* Tests the one rule of idle leases: while the holder relies on a lease, the grantor acknowledges
 * no PUBLISH. */
#include "base/prng.h"
#include "lib/unit.h"
#include "node/publish/idle_lease.h"

#define RUN 7

static struct idle_lease holder, grantor;

static void set_up(void)
{
    holder = grantor = (struct idle_lease){ 0 };
}

static void tear_down(void)
{
}

TEST_FIXTURE(set_up, tear_down);

static void ask(uint64_t run, time_ms asked_ms, time_ms now_ms)
{
    struct idle_report report = idle_lease_report(&holder, (uint64_t)asked_ms);
    idle_lease_take_request(&grantor, &report, run, true, now_ms);
}

static void answer(uint64_t run, time_ms now_ms)
{
    struct idle_report report = idle_lease_report(&grantor, 0);
    idle_lease_take_answer(&holder, &report, run, now_ms);
}

TEST(a_revoked_lease_binds_until_it_is_released)
{
    ask(RUN, 1000, 1100);
    answer(RUN, 1200);
    ck_assert(idle_lease_is_held(&holder, 1200));
    ck_assert(!idle_lease_is_held(&holder, 1000 + IDLE_LEASE_MS));
    ck_assert(idle_lease_revoke(&grantor));
    ask(RUN, 1000, 1300);
    ck_assert_int_eq(idle_lease_revoked_until_ms(&grantor), 1100 + IDLE_LEASE_MS);
    answer(RUN, 1400);
    ck_assert(!idle_lease_is_held(&holder, 1400));
    ask(RUN, 1000, 1500);
    ck_assert_int_eq(idle_lease_revoked_until_ms(&grantor), 0);
}

TEST(another_process_neither_holds_nor_releases_a_lease)
{
    ask(RUN, 1000, 1100);
    answer(RUN + 1, 1200);
    ck_assert(!idle_lease_is_held(&holder, 1200));
    holder.answered = holder.released = 1200;
    ask(RUN + 1, 0, 1300);
    ck_assert_int_eq(idle_lease_revoked_until_ms(&grantor), 1100 + IDLE_LEASE_MS);
}

/* Any of the last reports may arrive at any time, also twice. */
TEST(no_publish_is_acknowledged_under_a_lease_whatever_happens_to_the_reports)
{
    struct idle_report to_grantor[8] = { 0 }, to_holder[8] = { 0 };
    struct prng prng;
    prng_init(&prng, 1);
    time_ms asked_ms = 0, published_ms = -IDLE_LEASE_MS;
    unsigned held_count = 0, early_count = 0;
    bool waits = false;
    for (time_ms now_ms = 1; now_ms < 3000000; now_ms += 20) {
        size_t at = prng_below(&prng, 8), event = prng_below(&prng, 200);
        if (now_ms - asked_ms >= IDLE_LEASE_MS / IDLE_LEASE_REQUESTS) asked_ms = now_ms;
        if (event == 0) {
            (void)idle_lease_revoke(&grantor);
            published_ms = now_ms;
            waits = true;
        } else if (event % 4 == 0) {
            to_grantor[at] = idle_lease_report(&holder, (uint64_t)asked_ms);
        } else if (event % 4 == 1) {
            to_holder[at] = idle_lease_report(&grantor, 0);
        } else if (event % 4 == 2) {
            idle_lease_take_answer(&holder, &to_holder[at], RUN, now_ms);
        } else {
            idle_lease_take_request(&grantor, &to_grantor[at], RUN,
                                    now_ms - published_ms >= IDLE_LEASE_MS, now_ms);
        }
        if (waits && now_ms >= idle_lease_revoked_until_ms(&grantor)) {
            early_count += now_ms > published_ms && grantor.bound_until_ms == 0;
            waits = false;
        }
        held_count += idle_lease_is_held(&holder, now_ms);
        /* After a PUBLISH, a lease is right again only if it was granted later. */
        bool is_later = grantor.bound_until_ms - IDLE_LEASE_MS > published_ms;
        if (!waits && !is_later && idle_lease_is_held(&holder, now_ms))
            ck_abort_msg("a lease is held at %lld", (long long)now_ms);
    }
    ck_assert(held_count > 1000 && early_count > 10);
}
