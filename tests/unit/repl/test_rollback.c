/* The table of what a replica saves before a full sync. */
#include "repl/rollback.h"

struct place {
    char id, former_id; /* the letter that fills the id; 0: none */
    int64_t former_end;
    char shard;
    uint64_t epoch;
};

static const struct {
    struct place own, primary; /* the primary is at offset 2000 */
    int64_t written, unacknowledged;
    bool is_empty, is_copy, is_cache, is_given_up;
    char record_id; /* the record has offset 900 */
    enum rollback_file file;
    int64_t fork;
    bool needs_record;
    bool has_loaded_less;
} rows[] = {
    /* clang-format off */
    /* The primary has taken over from this node's history at offset 1000. */
    { { 'a' }, { 'b', 'a', 1001 }, 1000, .file = ROLLBACK_NOTHING, .fork = 1000 },
    { { 'a' }, { 'b', 'a', 1001 }, 1001, .file = ROLLBACK_COMMANDS, .fork = 1000, true },
    { { 'a' }, { 'b', 'a', 1001 }, 1100, .is_empty = true, .file = ROLLBACK_COMMANDS, 1000, true },
    { { 'a' }, { 'b', 'a', 1001 }, 1100, 100, .file = ROLLBACK_COMMANDS, .fork = 1000 },
    { { 'a' }, { 'b', 'a', 1001 }, 1100, 99, .file = ROLLBACK_COMMANDS, .fork = 1000, true },
    { { 'a' }, { 'b', 'a', 1001 }, 1100, .is_given_up = true, .file = ROLLBACK_COMMANDS, 1000 },
    { { 'a' }, { 'b', 'a', 1001 }, 1100, .is_cache = true, .file = ROLLBACK_ACCEPTED, 1000 },
    { { 'a' }, { 'b', 'a', 1001 }, 1100, .is_copy = true, .file = ROLLBACK_NOTHING, 1000 },
    /* Both have left one history; the earlier of the two counts. */
    { { 'c', 'a', 801 }, { 'b', 'a', 1001 }, 900, .file = ROLLBACK_COMMANDS, .fork = 800, true },
    { { 'c', 'a', 801 }, { 'b', 'a', 1001 }, 800, .file = ROLLBACK_NOTHING, .fork = 800 },
    { { 'c', 'a', 1201 }, { 'b', 'a', 1001 }, 1200, .file = ROLLBACK_COMMANDS, .fork = 1000, true },
    { { 'c', 'a', 801 }, { 'a' }, 900, .file = ROLLBACK_COMMANDS, .fork = 800, true },
    /* It has merely fallen behind, or has skipped a write. */
    { { 'a' }, { 'a' }, 1500, .file = ROLLBACK_NOTHING, .fork = 2000 },
    { { 'd', 'a', 801 }, { 'a' }, 1500, .file = ROLLBACK_NOTHING, .fork = 2000 },
    /* The primary does not know its history. */
    { { 'a' }, { 'c', 'b', 1001 }, 1000, .file = ROLLBACK_NOTHING, .fork = -1 },
    { { 'a' }, { 'c', 'b', 1001 }, 1001, .file = ROLLBACK_SNAPSHOT, .fork = -1, true },
    { { 'a' }, { 'c', 'b', 1001 }, 1001, .is_empty = true, .file = ROLLBACK_NOTHING, .fork = -1 },
    { { 'a' }, { 'c', 'b', 1001 }, 10, .is_given_up = true, .file = ROLLBACK_SNAPSHOT, .fork = -1 },
    { { 'a', .epoch = 5 }, { 'c', 'b', 1001, .epoch = 5 }, 1500, .file = ROLLBACK_NOTHING, -1 },
    { { 'a', .shard = '1' }, { 'c', .shard = '2' }, 3000, .file = ROLLBACK_NOTHING, .fork = -1 },
    /* The primary tells of no fork. */
    { { 'a' }, { 'b' }, 2000, .file = ROLLBACK_NOTHING, .fork = -1 },
    { { 'a' }, { 'b' }, 2001, .file = ROLLBACK_SNAPSHOT, .fork = -1, true },
    { { 'a' }, { 'b' }, 900, .is_given_up = true, 'a', .file = ROLLBACK_NOTHING, .fork = 900 },
    { { 'a' }, { 'b' }, 901, .is_given_up = true, 'a', .file = ROLLBACK_COMMANDS, .fork = 900 },
    { { 'a' }, { 'b' }, 10, .is_given_up = true, 'e', .file = ROLLBACK_SNAPSHOT, .fork = -1 },
    /* It has restarted on an old snapshot. */
    { { 'a' }, { 'b' }, 900, .is_given_up = true, 'e', .file = ROLLBACK_NOTHING, -1, false, true },
    { { 'a' }, { 'b' }, 901, .is_given_up = true, 'e', .file = ROLLBACK_SNAPSHOT, -1, false, true },
    /* clang-format on */
};

static struct lineage lineage_at(const struct place *place, int64_t offset)
{
    struct lineage lineage = { .offset = offset,
                               .former_end = place->former_id ? place->former_end : -1,
                               .epoch.config_epoch = place->epoch };
    memset(lineage.id, place->id, REPL_ID_SIZE);
    memset(lineage.former_id, place->former_id ? place->former_id : '0', REPL_ID_SIZE);
    memset(lineage.epoch.shard_id, place->shard, sizeof(lineage.epoch.shard_id));
    return lineage;
}

TEST_LOOP(each_row_has_its_file_and_record, 0, COUNT_OF(rows))
{
    struct lineage own = lineage_at(&rows[_i].own, rows[_i].written);
    struct lineage primary = lineage_at(&rows[_i].primary, 2000);
    char record_id[REPL_ID_SIZE];
    memset(record_id, rows[_i].record_id, sizeof(record_id));
    struct rollback rollback = rollback_decide(&(struct rollback_facts){
        .own = &own,
        .written_offset = rows[_i].written,
        .acknowledged_offset = rows[_i].written - rows[_i].unacknowledged,
        .has_data = !rows[_i].is_empty,
        .has_loaded_less = rows[_i].has_loaded_less,
        .is_copy = rows[_i].is_copy,
        .accepts_loss = rows[_i].is_cache,
        .primary = &primary,
        .is_given_up = rows[_i].is_given_up,
        .record_id = rows[_i].record_id ? record_id : NULL,
        .record_offset = 900,
    });
    ck_assert_int_eq(rollback.file, rows[_i].file);
    ck_assert_int_eq(rollback.fork.offset, rows[_i].fork);
    ck_assert_int_eq(rollback.needs_record, rows[_i].needs_record);
}
