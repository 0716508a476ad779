/* Group commit under `appendfsync always`: the next sync briefly waits for the clients that the
 * last one has answered.
 *
 * If it started at once, those clients would miss it by a round trip. Clients would split into two
 * alternating groups, and each write would wait for two syncs. So the sync starts when as many
 * writes have arrived as were answered, or after the duration of a sync. If the writes do not
 * arrive, the wait is skipped for a while.
 *
 * Overlapping syncs would need no wait, but syncs of one file slow each other down: on ext4, each
 * of two took 1.5 times as long, and each of four more than twice as long. */
#ifndef EIR_NODE_AOF_GROUP_COMMIT_H
#define EIR_NODE_AOF_GROUP_COMMIT_H

#include "base/units.h"

/* The state of group commit, which delays an fsync of the AOF to cover more writes. It counts in
 * writes (engine/wait/uncommitted.h). All zero: the next fsync is not delayed. */
struct group_commit {
    uint64_t began_ns; /* when the last sync started */
    uint64_t covered;  /* the number of the last write that the latest AOF sync includes */
    uint64_t answered; /* how many new writes the last sync of the AOF made durable */
    uint64_t goal;     /* the number of the write that the next AOF sync waits for; 0: none */
    uint64_t until_ns;
    unsigned skips; /* how many of the next syncs start without waiting for more writes */
};

void group_commit_sync_begins(struct group_commit *group, uint64_t now_ns, uint64_t writes);
void group_commit_sync_ended(struct group_commit *group, uint64_t now_ns, uint64_t writes);
bool group_commit_waits(const struct group_commit *group, uint64_t now_ns, uint64_t writes);

#endif
