/* Tests the AOF's group commit: an fsync is delayed to gather more writes only when that helps. */
#include "lib/unit.h"
#include "node/aof/group_commit.h"

#define MS UINT64_C(1000000)

TEST(a_sync_waits_for_the_answered_clients_or_for_its_timeout)
{
    struct group_commit gather = { 0 };
    group_commit_sync_begins(&gather, 0, 20);
    group_commit_sync_ended(&gather, MS, 50);
    ck_assert(group_commit_waits(&gather, MS + 1, 69));
    ck_assert(!group_commit_waits(&gather, MS + 1, 70));
    ck_assert(!group_commit_waits(&gather, 2 * MS, 50));
    /* Delaying this AOF sync has gathered no further write, so the next sync must not be
     * delayed. */
    group_commit_sync_begins(&gather, 2 * MS, 50);
    group_commit_sync_ended(&gather, 3 * MS, 60);
    ck_assert(!group_commit_waits(&gather, 3 * MS, 60));
}

TEST(neither_a_lone_writer_nor_a_quick_disk_waits)
{
    struct group_commit gather = { 0 };
    group_commit_sync_begins(&gather, 0, 1);
    group_commit_sync_ended(&gather, MS, 1);
    ck_assert(!group_commit_waits(&gather, MS, 2));
    group_commit_sync_begins(&gather, MS, 20);
    group_commit_sync_ended(&gather, MS + MS / 10, 50);
    ck_assert(!group_commit_waits(&gather, MS + MS / 10, 50));
}
