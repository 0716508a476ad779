/* Inline writes: whether the disk has proved quick enough for the event loop to append by itself.
 *
 * An append to the page cache takes a few microseconds, and a job's two wake-ups take several times
 * as long. But no client is served while the loop writes, so any doubt leaves that to the worker.
 */
#ifndef EIR_NODE_AOF_INLINE_WRITES_H
#define EIR_NODE_AOF_INLINE_WRITES_H

#include "base/units.h"
#include <stdbool.h>
#include <stdint.h>

/* A zeroed struct means that the disk has not yet proved quick. */
struct inline_writes {
    time_ms from_ms; /* inline writes pause until then, after a slow append */
    /* The event loop may append to the AOF itself until then, because an append by the worker
     * thread has shown that the disk is quick. */
    time_ms until_ms;
};

void inline_writes_on_worker_append(struct inline_writes *writes, time_ms now_ms, uint64_t took_ns);
void inline_writes_on_inline_append(struct inline_writes *writes, time_ms now_ms, uint64_t took_ns);
bool inline_writes_allow(const struct inline_writes *writes, time_ms now_ms, uint64_t size);

#endif
