/* Decides when the event loop appends to the AOF itself, instead of the worker thread. See
 * inline_writes.h. */
#include "node/aof/inline_writes.h"

#include "base/ensure.h"

/* The event loop appends to the AOF itself only for this long after an append by the worker thread
 * has shown that the disk is quick. So a disk that has hung for longer blocks the worker, not the
 * loop. The worker's regular appends also let it check the AOF's files. */
#define PROOF_MS 1000
/* The largest batch that the event loop appends to the AOF itself. Copying more to the kernel takes
 * longer than waking the worker thread, which then writes in parallel with the loop. */
#define BATCH_BYTES_MAX (64 * KIB)
#define SLOW_NS         1000000
/* After a slow append the loop makes no inline write for this multiple of the append's duration. So
 * a disk that is slow now and then takes at most a hundredth of the loop's time. */
#define PAUSE_FACTOR 100
#define PAUSE_MS_MAX ((time_ms)10 * 60 * 1000)

static void pause_if_slow(struct inline_writes *writes, time_ms now_ms, uint64_t took_ns)
{
    if (took_ns < SLOW_NS) return;
    time_ms took_ms = (time_ms)(took_ns / 1000000);
    writes->from_ms = MAX(writes->from_ms, now_ms + MIN(took_ms * PAUSE_FACTOR, PAUSE_MS_MAX));
}

void inline_writes_on_worker_append(struct inline_writes *writes, time_ms now_ms, uint64_t took_ns)
{
    writes->until_ms = now_ms + PROOF_MS;
    pause_if_slow(writes, now_ms, took_ns);
}

void inline_writes_on_inline_append(struct inline_writes *writes, time_ms now_ms, uint64_t took_ns)
{
    ensure(writes->from_ms <= now_ms && now_ms < writes->until_ms);
    pause_if_slow(writes, now_ms, took_ns);
}

bool inline_writes_allow(const struct inline_writes *writes, time_ms now_ms, uint64_t size)
{
    return size <= BATCH_BYTES_MAX && writes->from_ms <= now_ms && now_ms < writes->until_ms;
}
