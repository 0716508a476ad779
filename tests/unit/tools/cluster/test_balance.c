/* Tests the planning of slot transfers. The expected moves are those that valkey-cli --cluster
 * rebalance and reshard print for clusters with the same slots. */
#include "tools/cluster/balance.h"

#include "base/prng.h"
#include "lib/expect.h"
#include "lib/unit.h"
#include <math.h>

#define SHARES_MAX 100

struct rebalance {
    struct slot_share shares[4]; /* one per node; an entry with 0 slots and weight ends the list */
    const char *moves; /* the expected moves; "0>1:5" moves five slots from node 0 to node 1 */
};

/* clang-format off */
static const struct rebalance rebalances[] = {
    { { { 10000, 1 }, { 3384, 1 }, { 3000, 1 } }, "0>2:2461 0>1:2078 " },
    { { { 10000, 0 }, { 3000, 1 }, { 3384, 1 } }, "0>1:5192 0>2:4808 " },
    { { { 10000, 0.5 }, { 3000, 3 }, { 3384, 1 } }, "0>1:7923 0>2:257 " },
    { { { 16384, 0.5 }, { 0, 3 }, { 0, 1 } }, "0>1:10923 0>2:3641 " },
    { { { 5461, 0.5 }, { 5462, 3 }, { 5461, 1 } }, "0>1:3641 2>1:1821 " },
    { { { 8000, 0 }, { 8000, 1 }, { 384, 1 } }, "0>2:7808 0>1:192 " },
    { { { 8000, 0.5 }, { 8000, 3 }, { 384, 1 }, { 0, 1 } }, "0>3:2979 0>2:2595 0>1:937 " },
    { { { 5461, 1 }, { 5462, 1 }, { 5461, 1 } }, "" },
    { { { 16384, 1 } }, "" },
    { { { 5461, 1 }, { 5461, 1 }, { 5461, 1 }, { 1, 0 } }, "3>0:1 " },
};
/* clang-format on */

static double weight_of(const struct slot_share *shares, size_t count)
{
    double total = 0;
    for (size_t i = 0; i < count; ++i) total += shares[i].weight;
    return total;
}

TEST_LOOP(moves_are_those_of_valkey_cli, 0, COUNT_OF(rebalances))
{
    const struct rebalance *row = &rebalances[_i];
    size_t count = 0;
    while (count < COUNT_OF(row->shares) &&
           (row->shares[count].slot_count > 0 || row->shares[count].weight > 0))
        ++count;
    struct transfers transfers;
    struct buffer moves = { 0 };
    balance_plan(row->shares, count, weight_of(row->shares, count), &transfers);
    for (size_t i = 0; i < transfers.count; ++i)
        buffer_printf(&moves, "%zu>%zu:%zu ", transfers.items[i].from, transfers.items[i].to,
                      transfers.items[i].slot_count);
    buffer_append_byte(&moves, '\0');
    ck_assert_str_eq(moves.data, row->moves);
    buffer_fini(&moves);
    transfers_fini(&transfers);
}

/* Random clusters: no primary gives more slots than it has, and each ends within a slot of its
 * share. */
TEST(every_plan_ends_in_balance)
{
    struct prng prng;
    prng_init(&prng, 20);
    for (size_t round = 0; round < 2000; ++round) {
        struct slot_share shares[SHARES_MAX] = { { 0 } };
        size_t count = 1 + (size_t)prng_below(&prng, SHARES_MAX);
        for (size_t slot = 0; slot < SLOT_COUNT; slot += 16)
            shares[prng_below(&prng, count)].slot_count += 16;
        for (size_t i = 0; i < count; ++i) shares[i].weight = (double)prng_below(&prng, 5);
        shares[0].weight += 1;
        double total = weight_of(shares, count);
        struct transfers transfers;
        balance_plan(shares, count, total, &transfers);
        for (size_t i = 0; i < transfers.count; ++i) {
            const struct balance_move *transfer = &transfers.items[i];
            expect(transfer->slot_count > 0);
            expect(shares[transfer->from].slot_count >= transfer->slot_count);
            shares[transfer->from].slot_count -= transfer->slot_count;
            shares[transfer->to].slot_count += transfer->slot_count;
        }
        for (size_t i = 0; i < count; ++i) {
            double part = SLOT_COUNT * shares[i].weight / total;
            /* Allow a primary to exceed its exact share of slots by up to the number of primaries.
             * Rounding leaves at most one slot over for each primary, and one of them may keep all
             * those slots. */
            expect((double)shares[i].slot_count > part - 1);
            expect((double)shares[i].slot_count < part + (double)count);
        }
        transfers_fini(&transfers);
    }
}

TEST(an_error_is_a_part_of_what_one_has)
{
    ck_assert_double_eq(balance_error(&(struct slot_share){ 8192, 1 }, 2), 0);
    ck_assert_double_eq(balance_error(&(struct slot_share){ 16384, 1 }, 2), 50);
    ck_assert_double_eq(balance_error(&(struct slot_share){ 4096, 1 }, 2), 100);
    ck_assert_double_eq(balance_error(&(struct slot_share){ 100, 0 }, 2), 100);
    ck_assert(isinf(balance_error(&(struct slot_share){ 0, 1 }, 2)));
    ck_assert_double_eq(balance_error(&(struct slot_share){ 0, 0 }, 2), 0);
}

static void expect_taken(const size_t *counts, size_t count, size_t wanted, const size_t *expected)
{
    size_t taken[4];
    balance_take(counts, count, wanted, taken);
    for (size_t i = 0; i < count; ++i) ck_assert_uint_eq(taken[i], expected[i]);
}

TEST(sources_give_by_what_they_have)
{
    static const size_t uneven[] = { 10000, 3000 };
    expect_taken(uneven, 2, 7, (const size_t[]){ 6, 1 });
    expect_taken(uneven, 2, 100, (const size_t[]){ 77, 23 });
    expect_taken(uneven, 2, 1000, (const size_t[]){ 770, 230 });
    static const size_t even[] = { 5462, 5461 };
    expect_taken(even, 2, 7, (const size_t[]){ 4, 3 });
    expect_taken(even, 2, 100, (const size_t[]){ 51, 49 });
}

TEST(all_wanted_slots_are_found_where_there_are_so_many)
{
    static const size_t counts[] = { 8000, 8000, 384 };
    /* The slots taken from the three nodes must add up to the 100 requested. valkey-cli takes only
     * 99 in this case. */
    expect_taken(counts, 3, 100, (const size_t[]){ 49, 49, 2 });
    expect_taken(counts, 3, 16384, (const size_t[]){ 8000, 8000, 384 });
    expect_taken(counts, 3, 20000, (const size_t[]){ 8000, 8000, 384 });
    static const size_t small[] = { 1, 1, 0 };
    expect_taken(small, 3, 1, (const size_t[]){ 1, 0, 0 });
    expect_taken(small, 3, 0, (const size_t[]){ 0, 0, 0 });
    static const size_t nothing[] = { 0, 0 };
    expect_taken(nothing, 2, 5, (const size_t[]){ 0, 0 });
}
