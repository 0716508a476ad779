/* Group commit: decides whether a sync waits for more writes. See group_commit.h. */
#include "node/aof/group_commit.h"

/* A faster sync ends before a client could send again, and the loop's timer is too coarse for
 * it. */
#define SYNC_MIN_NS 700000
#define WAIT_MAX_NS 2000000
#define SKIPS       8

void group_commit_sync_begins(struct group_commit *gather, uint64_t now_ns, uint64_t writes)
{
    bool was_in_vain = writes + gather->answered / 2 < gather->goal;
    if (was_in_vain) gather->skips = SKIPS;
    gather->goal = 0;
    gather->began_ns = now_ns;
    gather->answered = writes - gather->covered;
    gather->covered = writes;
}

void group_commit_sync_ended(struct group_commit *gather, uint64_t now_ns, uint64_t writes)
{
    uint64_t took_ns = now_ns - gather->began_ns;
    if (gather->skips > 0) {
        gather->skips--;
    } else if (took_ns >= SYNC_MIN_NS) {
        gather->goal = writes + gather->answered;
        gather->until_ns = now_ns + MIN(took_ns, WAIT_MAX_NS);
    }
}

bool group_commit_waits(const struct group_commit *gather, uint64_t now_ns, uint64_t writes)
{
    return writes < gather->goal && now_ns < gather->until_ns;
}
