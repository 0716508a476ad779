/* Decides whether the disk has proved fast enough for the event loop to append to the AOF itself,
 * without a worker thread.
 *
 * An append to the page cache takes a few microseconds, and the two thread wake-ups of a worker's
 * job take several times as long. But no client is served while the loop writes, so in any doubt
 * the worker appends. */
#ifndef EIR_NODE_AOF_INLINE_WRITES_H
#define EIR_NODE_AOF_INLINE_WRITES_H

#include "base/units.h"
#include <stdint.h>

/* Tracks whether the disk is quick enough for the event loop to append to the AOF itself. A zeroed
 * struct means that the disk has not yet proved quick. */
struct inline_writes {
    /* After a slow append, the event loop leaves AOF writes to the worker thread until this
     * time. */
    time_ms from_ms;
    /* Until this time the event loop may write the AOF itself, instead of the worker thread,
     * because a recent write by that thread was fast. */
    time_ms until_ms;
};

void inline_writes_on_worker_append(struct inline_writes *writes, time_ms now_ms, uint64_t took_ns);
void inline_writes_on_inline_append(struct inline_writes *writes, time_ms now_ms, uint64_t took_ns);
bool inline_writes_allow(const struct inline_writes *writes, time_ms now_ms, uint64_t size);

#endif
