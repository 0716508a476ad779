/* Group commit: decides whether to delay an fsync of the AOF, so that it covers more writes. See
 * group_commit.h. */
#include "node/aof/group_commit.h"

/* Group commit delays an fsync of the AOF to collect more writes, but only if the previous fsync
 * took at least this long. A faster fsync ends before a client could send again, and the loop's
 * timer is too coarse for so short a delay. */
#define SYNC_MIN_NS 700000
#define WAIT_MAX_NS 2000000
#define SKIPS       8

void group_commit_sync_begins(struct group_commit *group, uint64_t now_ns, uint64_t writes)
{
    bool missed_goal = writes + group->answered / 2 < group->goal;
    if (missed_goal) group->skips = SKIPS;
    group->goal = 0;
    group->began_ns = now_ns;
    group->answered = writes - group->covered;
    group->covered = writes;
}

void group_commit_sync_ended(struct group_commit *group, uint64_t now_ns, uint64_t writes)
{
    uint64_t took_ns = now_ns - group->began_ns;
    if (group->skips > 0) {
        group->skips--;
    } else if (took_ns >= SYNC_MIN_NS) {
        group->goal = writes + group->answered;
        group->until_ns = now_ns + MIN(took_ns, WAIT_MAX_NS);
    }
}

bool group_commit_waits(const struct group_commit *group, uint64_t now_ns, uint64_t writes)
{
    return writes < group->goal && now_ns < group->until_ns;
}
