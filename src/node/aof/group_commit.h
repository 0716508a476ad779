/* Under `appendfsync always`: a moment's wait for the writers that a sync has just answered.
 *
 * If the next sync began at once, they would miss it by a round trip, and clients would fall into
 * two groups that take turns: everybody waits for two syncs. So it begins when as many writes have
 * come again as were answered, or after as long as a sync takes. Where they do not come back, the
 * wait is left out for a while.
 *
 * Syncs that overlap would need no wait, but those of one file hold each other up: on ext4, each of
 * two took half as long again, and each of four more than twice as long. */
#ifndef EIR_NODE_AOF_GROUP_COMMIT_H
#define EIR_NODE_AOF_GROUP_COMMIT_H

#include "base/units.h"

/* Counts are numbers of writes (engine/wait/uncommitted.h). All zero: no wait. */
struct group_commit {
    uint64_t began_ns; /* the last sync */
    uint64_t covered;  /* by it, and by those before */
    uint64_t answered; /* by it alone */
    uint64_t goal;     /* 0: nobody is waited for */
    uint64_t until_ns;
    unsigned skips; /* so many syncs are not waited behind */
};

void group_commit_sync_begins(struct group_commit *gather, uint64_t now_ns, uint64_t writes);
void group_commit_sync_ended(struct group_commit *gather, uint64_t now_ns, uint64_t writes);
bool group_commit_waits(const struct group_commit *gather, uint64_t now_ns, uint64_t writes);

#endif
