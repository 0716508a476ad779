/* Balancing connections over the main thread and the I/O threads.
 *
 * A request through an I/O thread needs two more wake-ups, which about double its latency on an
 * idle server. So connections leave the main thread only when it is busy, and go to as few threads
 * as suffice. The gap between BUSY_PERCENT and EASY_PERCENT keeps them from going back and forth:
 * the same requests cost less in all once a thread is given up. */
#include "server/io/balance.h"

#include "base/ensure.h"

#define BUSY_PERCENT 75
#define EASY_PERCENT 50
#define GAP_PERCENT  15 /* threads whose loads differ by less than this count as equally busy */
#define CALM_MS      2000
/* Connections move away from a busy thread only if it has at least this many active ones. With
 * fewer, the thread is busy with their commands or with work of its own, and another thread would
 * only add latency. */
#define ACTIVE_MIN 4

/* Gives up I/O threads once fewer have sufficed for CALM_MS. Returns true if it did. */
static bool shrink(struct io_balance *balance, const struct io_load *loads, time_ms period_ms)
{
    unsigned total_percent = 0;
    for (unsigned i = 0; i < balance->used_count; i++) total_percent += loads[i].busy_percent;
    unsigned needed = 1 + total_percent / EASY_PERCENT;
    balance->calm_ms = needed < balance->used_count ? balance->calm_ms + period_ms : 0;
    if (balance->calm_ms < CALM_MS) return false;
    *balance = (struct io_balance){ .used_count = needed };
    return true;
}

struct io_move io_balance_step(struct io_balance *balance, const struct io_load *loads,
                               unsigned limit, time_ms period_ms)
{
    ensure(limit > 0 && balance->used_count > 0);
    const struct io_move none = { .count = 0 };
    balance->used_count = MIN(balance->used_count, limit);
    if (shrink(balance, loads, period_ms)) return none;

    unsigned from = 0, from_percent = 0, to = 0;
    for (unsigned i = 0; i < balance->used_count; i++) {
        if (loads[i].busy_percent < loads[to].busy_percent) to = i;
        if (loads[i].active_count < ACTIVE_MIN || loads[i].busy_percent <= from_percent) continue;
        from = i;
        from_percent = loads[i].busy_percent;
    }
    if (from_percent <= BUSY_PERCENT) return none;
    unsigned to_percent = loads[to].busy_percent;
    if (to_percent >= EASY_PERCENT && balance->used_count < limit) {
        to = balance->used_count++;
        to_percent = 0;
    }
    if (from_percent < to_percent + GAP_PERCENT) return none;
    /* Move enough connections from the busier thread to equalize the two threads' loads, assuming
     * that each connection causes the same load. */
    uint64_t count =
        (uint64_t)loads[from].active_count * (from_percent - to_percent) / from_percent;
    return (struct io_move){ .from = from, .to = to, .count = (unsigned)MAX(count / 2, 1) };
}
