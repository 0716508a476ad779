/* Tests how Eir decides which is newer when it finds both an AOF and an RDB snapshot. */
#include "persist/aof/age.h"

#include "lib/unit.h"

enum { WRITTEN_S = 1000 };

static struct snapshot_lineage lineage_of(char id, int64_t offset, uint64_t config_epoch)
{
    struct snapshot_lineage lineage = { .is_known = true, .offset = offset };
    memset(lineage.id, id, sizeof(lineage.id));
    lineage.epoch.config_epoch = config_epoch;
    memset(lineage.epoch.shard_id, 's', sizeof(lineage.epoch.shard_id));
    return lineage;
}

static enum aof_age compare(struct snapshot_lineage snapshot, int64_t created_s)
{
    struct aof_summary aof = { .lineage = lineage_of('a', 500, 2), .written_s = WRITTEN_S };
    return aof_age_compare(&aof, created_s, &snapshot);
}

TEST(in_one_stream_the_offset_decides)
{
    ck_assert_int_eq(compare(lineage_of('a', 501, 2), WRITTEN_S), AOF_SNAPSHOT_DESCENDS);
    ck_assert_int_eq(compare(lineage_of('a', 500, 2), WRITTEN_S), AOF_IS_NEWER);
    ck_assert_int_eq(compare(lineage_of('a', 499, 2), WRITTEN_S), AOF_IS_NEWER);
}

TEST(a_snapshot_from_after_a_promotion_continues_an_aof_that_had_fallen_behind)
{
    ck_assert_int_eq(compare(lineage_of('b', 600, 4), WRITTEN_S + 2), AOF_SNAPSHOT_DESCENDS);
}

TEST(a_snapshot_from_before_a_failover_is_older_also_within_one_second)
{
    ck_assert_int_eq(compare(lineage_of('b', 400, 1), WRITTEN_S), AOF_IS_NEWER);
}

TEST(a_snapshot_from_before_two_failovers_without_a_cluster_is_older_too)
{
    struct aof_summary aof = { .lineage = lineage_of('a', 500, 0), .written_s = WRITTEN_S };
    aof_summary_set_id(&aof, lineage_of('b', 0, 0).id);
    aof_summary_set_id(&aof, lineage_of('c', 0, 0).id);
    struct snapshot_lineage before = lineage_of('a', 500, 0), beside = lineage_of('a', 501, 0);
    ck_assert_int_eq(aof_age_compare(&aof, WRITTEN_S, &before), AOF_IS_NEWER);
    ck_assert_int_eq(aof_age_compare(&aof, WRITTEN_S, &beside), AOF_AGE_UNKNOWN);
}

TEST(a_later_snapshot_of_another_history_is_not_taken_for_a_descendant)
{
    ck_assert_int_eq(compare(lineage_of('b', 600, 2), WRITTEN_S + 2), AOF_AGE_UNKNOWN);

    struct snapshot_lineage restarted = lineage_of('b', 600, 4);
    /* A snapshot from after a restart of the primary is not known to be newer than the AOF: the
     * primary may have started empty, without its AOF. */
    restarted.epoch.restart_ms = 1;
    ck_assert_int_eq(compare(restarted, WRITTEN_S + 2), AOF_AGE_UNKNOWN);

    struct snapshot_lineage foreign = lineage_of('b', 600, 4);
    foreign.epoch.shard_id[0] = 't';
    ck_assert_int_eq(compare(foreign, WRITTEN_S + 2), AOF_AGE_UNKNOWN);
}

static struct data_epoch epoch_of(char shard, uint64_t config_epoch, uint64_t restart_ms)
{
    struct data_epoch epoch = { .config_epoch = config_epoch, .restart_ms = restart_ms };
    memset(epoch.shard_id, shard, sizeof(epoch.shard_id));
    return epoch;
}

/* Returns whether a node would load its AOF or its snapshot, and why. The node is in the test's
 * shard 's'. */
static enum aof_age in_shard(struct data_epoch aof, struct data_epoch snapshot, bool is_replica)
{
    return aof_age_in_shard(&aof, &snapshot, epoch_of('s', 0, 0).shard_id, is_replica);
}

TEST_LOOP(of_two_shards_the_file_of_the_own_one_is_loaded, 0, 2)
{
    struct data_epoch own = epoch_of('s', 2, 0), foreign = epoch_of('t', 9, 0);
    ck_assert_int_eq(in_shard(foreign, own, _i), AOF_SNAPSHOT_FITS_SHARD);
    ck_assert_int_eq(in_shard(own, foreign, _i), AOF_FITS_SHARD);
    ck_assert_int_eq(in_shard(foreign, epoch_of('u', 10, 0), _i), AOF_FITS_SHARD);
    ck_assert_int_eq(in_shard(epoch_of(0, 0, 0), own, _i),
                     _i ? AOF_SNAPSHOT_FITS_SHARD : AOF_AGE_UNKNOWN);
    ck_assert_int_eq(in_shard(own, epoch_of(0, 0, 0), _i), AOF_AGE_UNKNOWN);
}

TEST(of_two_histories_of_its_shard_only_a_replica_takes_the_later)
{
    struct data_epoch first = epoch_of('s', 2, 0), restarted = epoch_of('s', 2, 5);
    ck_assert_int_eq(in_shard(first, restarted, true), AOF_SNAPSHOT_FITS_SHARD);
    ck_assert_int_eq(in_shard(restarted, first, true), AOF_FITS_SHARD);
    ck_assert_int_eq(in_shard(restarted, epoch_of('s', 3, 1), true), AOF_SNAPSHOT_FITS_SHARD);
    ck_assert_int_eq(in_shard(first, first, true), AOF_AGE_UNKNOWN);
    ck_assert_int_eq(in_shard(first, restarted, false), AOF_AGE_UNKNOWN);
}
