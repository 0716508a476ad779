/* Computing slot transfers for rebalance and reshard. Shares are rounded down, and the remainder
 * goes to primaries that need slots anyway, so a balanced cluster is left unchanged. */
#include "tools/cluster/balance.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

static int64_t part_of(double weight, double total_weight)
{
    return (int64_t)(SLOT_COUNT / total_weight * weight);
}

double balance_error(const struct slot_share *share, double total_weight)
{
    double expected = (double)part_of(share->weight, total_weight);
    if (share->slot_count > 0) return fabs(100.0 - 100.0 * expected / (double)share->slot_count);
    return expected > 0 ? INFINITY : 0;
}

static size_t find_extreme(const int64_t *balances, size_t count, int64_t sign)
{
    size_t found = 0;
    for (size_t i = 1; i < count; ++i)
        if (balances[i] * sign > balances[found] * sign) found = i;
    return found;
}

/* `balances` holds each primary's surplus of slots, negative if it needs slots. Gives the slots
 * left over by rounding to primaries that need slots, so that the balances sum to 0. If no primary
 * needs slots, the surplus stays in place. */
static void settle_rounding(int64_t *balances, size_t count)
{
    int64_t left = 0;
    for (size_t i = 0; i < count; ++i) left += balances[i];
    while (left > 0) {
        bool has_given = false;
        for (size_t i = 0; i < count && left > 0; ++i) {
            if (balances[i] >= 0) continue;
            --balances[i];
            --left;
            has_given = true;
        }
        if (!has_given) return;
    }
}

/* Gives the remaining slots of primaries with weight 0 to the other primaries, even if those
 * already have their share of slots after rounding. */
static void settle_draining(const struct slot_share *shares, int64_t *balances, size_t count)
{
    int64_t left = 0;
    for (size_t i = 0; i < count; ++i) {
        /* If a primary is already due to receive slots, settle_rounding has assigned every slot,
         * and nothing is left to do. */
        if (balances[i] < 0) return;
        if (shares[i].weight == 0) left += balances[i];
    }
    for (size_t i = 0; i < count; ++i)
        if (shares[i].weight > 0) balances[i] = 0;
    for (size_t i = 0; left > 0; i = (i + 1) % count) {
        if (shares[i].weight == 0) continue;
        --balances[i];
        --left;
    }
}

void balance_plan(const struct slot_share *shares, size_t count, double total_weight,
                  struct transfers *transfers)
{
    ensure(total_weight > 0);
    *transfers =
        (struct transfers){ .items = memory_alloc(count * 2 * sizeof(struct balance_move)) };
    int64_t *balances = memory_alloc(count * sizeof(*balances));
    for (size_t i = 0; i < count; ++i)
        balances[i] = (int64_t)shares[i].slot_count - part_of(shares[i].weight, total_weight);
    settle_rounding(balances, count);
    settle_draining(shares, balances, count);
    for (;;) {
        size_t to = find_extreme(balances, count, -1);
        size_t from = find_extreme(balances, count, 1);
        int64_t slots = MIN(-balances[to], balances[from]);
        if (slots <= 0) break;
        balances[to] += slots;
        balances[from] -= slots;
        /* Each transfer brings its source or its target to the wanted number of slots, so there are
         * fewer transfers than primaries. */
        ensure(transfers->count < count * 2);
        transfers->items[transfers->count++] =
            (struct balance_move){ .from = from, .to = to, .slot_count = (size_t)slots };
    }
    memory_free(balances);
}

void transfers_fini(struct transfers *transfers)
{
    memory_free(transfers->items);
    *transfers = (struct transfers){ 0 };
}

void balance_take(const size_t *slot_counts, size_t count, size_t wanted, size_t *taken)
{
    size_t total = 0;
    size_t found = 0;
    for (size_t i = 0; i < count; ++i) total += slot_counts[i];
    wanted = MIN(wanted, total);
    for (size_t i = 0; i < count; ++i) {
        taken[i] = total > 0 ? wanted * slot_counts[i] / total : 0;
        found += taken[i];
    }
    for (size_t i = 0; found < wanted; i = (i + 1) % count) {
        if (taken[i] == slot_counts[i]) continue;
        ++taken[i];
        ++found;
    }
}
