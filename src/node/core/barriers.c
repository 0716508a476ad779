/* A ring buffer of pending barriers: points in the replication stream that the in-sync set must
 * acknowledge. Their numbers and offsets never decrease, so completing a barrier completes all
 * older ones. */
#include "node/core/barriers.h"

#include "base/ensure.h"
#include "base/memory.h"

static struct barrier *barrier_at(const struct barriers *barriers, size_t index)
{
    ensure(index < barriers->count);
    return &barriers->ring[(barriers->first + index) % BARRIERS_MAX];
}

void barriers_fini(struct barriers *barriers)
{
    memory_free(barriers->ring);
    *barriers = (struct barriers){ 0 };
}

void barriers_add(struct barriers *barriers, uint64_t number, int64_t offset)
{
    if (barriers->ring == NULL)
        barriers->ring = memory_alloc(BARRIERS_MAX * sizeof(*barriers->ring));
    if (barriers->count > 0) ensure(barrier_at(barriers, barriers->count - 1)->number < number);
    if (barriers->count < BARRIERS_MAX) barriers->count++;
    *barrier_at(barriers, barriers->count - 1) = (struct barrier){ number, offset, TIME_NEVER };
}

void barriers_mark_sent(struct barriers *barriers, time_ms now_ms)
{
    if (barriers->count == 0) return;
    struct barrier *last = barrier_at(barriers, barriers->count - 1);
    last->sent_ms = MIN(last->sent_ms, now_ms);
}

uint64_t barriers_take_until(struct barriers *barriers, int64_t offset)
{
    uint64_t number = 0;
    while (barriers->count > 0 && barrier_at(barriers, 0)->offset <= offset) {
        number = barrier_at(barriers, 0)->number;
        barriers->first = (barriers->first + 1) % BARRIERS_MAX;
        barriers->count--;
    }
    return number;
}

time_ms barriers_delay_ms(const struct barriers *barriers, int64_t offset, time_ms now_ms)
{
    for (size_t i = 0; i < barriers->count; i++) {
        const struct barrier *barrier = barrier_at(barriers, i);
        if (barrier->offset > offset) return now_ms - MIN(barrier->sent_ms, now_ms);
    }
    return 0;
}
