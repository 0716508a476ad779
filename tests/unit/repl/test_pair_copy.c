/* Tests when a standby's shard follows the active shard, and when it keeps its copy. */
#include "lib/unit.h"
#include "repl/pair_copy.h"

/* Heartbeats are MARK:SLOTS:LOSSES:LOSS-TIME:YIELD:TIME:EVICTION:GENERATION:IS-KEPT. The pair has
 * mark 1 and generation 5. */
#define COPY          "1:7:0:0:0:900000:0:5:0"
#define KEPT          "1:7:0:0:0:900000:0:5:1"
#define NO_LOSS       "1:7:0:0:0:990000:0:5:0"
#define LOSS          "1:7:3:950000:0:990000:0:5:0"
#define MOVED         "1:9:0:0:0:990000:0:5:0"
#define MOVED_LOSS    "1:9:3:950000:0:990000:0:5:0"
#define LOSS_OF_OTHER "1:7:3:0:0:990000:0:5:0"
#define MOVED_OTHER   "1:9:3:0:0:990000:0:5:0"
#define OLD_LOSS      "1:7:3:100000:0:990000:0:5:0"

/* The copy has the replication id "a". Its stream ends at 1100 and its last write at 1000, and some
 * seconds earlier it had 800. */
static const struct row {
    const char *copy, *imported; /* heartbeats; the second is of keys that have moved here */
    const char *ids;             /* the active shard's replication id, and its former one */
    int64_t offset;              /* where that one ends, and where the loaded files do */
    enum data_origin origin;
    const char *active;
    enum copy_verdict verdict;
} rows[] = {
    /* clang-format off */
    { COPY, NULL, "a0", 0,    DATA_FROM_STREAM,    NO_LOSS,       COPY_CONTAINED },
    /* Failovers. */
    { COPY, NULL, "ba", 1200, DATA_FROM_STREAM,    LOSS,          COPY_CONTAINED },
    { COPY, NULL, "ba", 999,  DATA_FROM_STREAM,    NO_LOSS,       COPY_LAST_MOMENTS },
    { COPY, NULL, "ba", 800,  DATA_FROM_STREAM,    LOSS,          COPY_LAST_MOMENTS },
    { COPY, NULL, "ba", 799,  DATA_FROM_STREAM,    NO_LOSS,       COPY_LONG_GAP },
    { COPY, NULL, "cb", 900,  DATA_FROM_STREAM,    NO_LOSS,       COPY_INCOMPARABLE },
    /* A crash of the process, with an AOF; and a copy of a running node's directory. */
    { COPY, NULL, "ba", 999,  DATA_FROM_WHOLE_AOF, NO_LOSS,       COPY_LAST_MOMENTS },
    { COPY, NULL, "ba", 999,  DATA_FROM_WHOLE_AOF, LOSS_OF_OTHER, COPY_LAST_MOMENTS },
    { COPY, NULL, "ba", 999,  DATA_FROM_WHOLE_AOF, LOSS,          COPY_LOSS_RECORDED },
    { COPY, NULL, "ba", 799,  DATA_FROM_WHOLE_AOF, NO_LOSS,       COPY_LONG_GAP },
    { COPY, NULL, "cb", 999,  DATA_FROM_WHOLE_AOF, NO_LOSS,       COPY_OLDER_FILES },
    /* A snapshot, an AOF after a power cut, or no files. Missing PINGs are no loss. */
    { COPY, NULL, "ba", 1000, DATA_FROM_FILES,     LOSS,          COPY_CONTAINED },
    { COPY, NULL, "ba", 999,  DATA_FROM_FILES,     NO_LOSS,       COPY_OLDER_FILES },
    { COPY, NULL, "b0", 0,    DATA_FROM_FILES,     NO_LOSS,       COPY_OLDER_FILES },
    { COPY, NULL, "cb", 1000, DATA_FROM_FILES,     NO_LOSS,       COPY_INCOMPARABLE },
    /* A loss, and then a failover or a slot move before the standby has connected. */
    { COPY, NULL, "cb", 799,  DATA_FROM_STREAM,    NO_LOSS,       COPY_LONG_GAP },
    { COPY, NULL, "cb", 799,  DATA_FROM_STREAM,    MOVED,         COPY_RESHAPED },
    { COPY, NULL, "cb", 900,  DATA_FROM_STREAM,    LOSS,          COPY_LOSS_RECORDED },
    { COPY, NULL, "cb", 900,  DATA_FROM_STREAM,    OLD_LOSS,      COPY_INCOMPARABLE },
    { COPY, NULL, "b0", 0,    DATA_FROM_FILES,     MOVED_LOSS,    COPY_LOSS_RECORDED },
    { COPY, NULL, "b0", 0,    DATA_FROM_FILES,     MOVED,         COPY_INCOMPARABLE },
    { LOSS, NULL, "cb", 900,  DATA_FROM_STREAM,    LOSS,          COPY_INCOMPARABLE },
    /* The copy has seen this shard's loss, and only another shard's is new. */
    { "1:7:2:950000:0:960000:0:5:0", NULL, "cb", 900, DATA_FROM_STREAM, LOSS, COPY_INCOMPARABLE },
    /* A failover just after a switch, in a cluster that had a loss while it was the standby. */
    { "2:7:0:0:4:960000:0:4:0",      NULL, "cb", 900, DATA_FROM_STREAM, LOSS, COPY_INCOMPARABLE },
    /* Slot moves. In the first, they have moved back, and only the standby has taken a new id. */
    { "1:7:0:0:0:960000:0:5:0", NULL, "cb", 500, DATA_FROM_STREAM, NO_LOSS, COPY_INCOMPARABLE },
    { COPY, NULL, "b0", 0,    DATA_FROM_STREAM,    MOVED,         COPY_RESHAPED },
    { LOSS, LOSS, "b0", 0,    DATA_FROM_STREAM,    MOVED_LOSS,    COPY_RESHAPED },
    { LOSS, COPY, "b0", 0,    DATA_FROM_STREAM,    MOVED_LOSS,    COPY_LOSS_RECORDED },
    { COPY, "",   "b0", 0,    DATA_FROM_STREAM,    MOVED,         COPY_OVERRULED },
    /* A move saves nothing for another shard's loss, or for one that the copy has seen. */
    { COPY, NULL, "b0", 0,    DATA_FROM_STREAM,    MOVED_OTHER,   COPY_RESHAPED },
    { LOSS, NULL, "b0", 0,    DATA_FROM_STREAM,    MOVED_LOSS,    COPY_RESHAPED },
    { LOSS_OF_OTHER, LOSS, "b0", 0, DATA_FROM_STREAM, MOVED_LOSS, COPY_RESHAPED },
    { LOSS_OF_OTHER, COPY, "b0", 0, DATA_FROM_STREAM, MOVED_LOSS, COPY_LOSS_RECORDED },
    /* Data with another mark are saved even without a sign of a loss. */
    { "",                  NULL, "b0", 0, DATA_FROM_STREAM, NO_LOSS, COPY_OVERRULED },
    { "2:7:0:0:0:9:0:3:0", NULL, "b0", 0, DATA_FROM_STREAM, NO_LOSS, COPY_OVERRULED },
    { "2:7:0:0:0:9:0:5:0", NULL, "b0", 0, DATA_FROM_STREAM, MOVED,   COPY_INCOMPARABLE },
    /* A stop lasts until the active shard has the writes again, or is promoted. */
    { KEPT, NULL, "cb", 5000, DATA_FROM_STREAM,    NO_LOSS,       COPY_STILL_KEPT },
    { COPY, KEPT, "b0", 0,    DATA_FROM_STREAM,    MOVED,         COPY_STILL_KEPT },
    { "",   KEPT, "b0", 0,    DATA_FROM_STREAM,    MOVED,         COPY_STILL_KEPT },
    { KEPT, "",   "b0", 0,    DATA_FROM_STREAM,    MOVED,         COPY_STILL_KEPT },
    { KEPT, NULL, "ba", 1000, DATA_FROM_FILES,     LOSS,          COPY_CONTAINED },
    { "2:7:0:0:0:9:0:3:1", NULL, "b0", 0,   DATA_FROM_FILES, LOSS, COPY_OVERRULED },
    /* The old site after a promotion, whose data are no copy, or were one long ago. */
    { "",                  NULL, "ba", 500, DATA_FROM_FILES, LOSS, COPY_OVERRULED },
    { "2:7:0:0:1:9:0:1:0", NULL, "ba", 500, DATA_FROM_FILES, LOSS, COPY_OVERRULED },
    /* Neither a switch nor an old mark from old disks overrules a copy. */
    { "2:7:0:0:4:9:0:4:0", NULL, "ba", 500, DATA_FROM_FILES, LOSS, COPY_OLDER_FILES },
    { "2:7:0:0:0:9:0:5:0", NULL, "cb", 500, DATA_FROM_FILES, NO_LOSS, COPY_OLDER_FILES },
    /* clang-format on */
};

static enum copy_verdict decide(const struct row *row, bool has_data, bool accepts_loss)
{
    struct lineage own = { .offset = 1100,
                           .heartbeat = pair_heartbeat_parse(bytes_text(row->copy)) };
    memset(own.id, 'a', REPL_ID_SIZE);
    if (row->imported != NULL) {
        struct pair_heartbeat imported = pair_heartbeat_parse(bytes_text(row->imported));
        own.heartbeat = pair_heartbeat_merge(&own.heartbeat, &imported);
    }
    struct active_data active = { .former_end = row->ids[1] == '0' ? -1 : row->offset + 1,
                                  .id_wall_ms = 950000,
                                  .origin = row->origin,
                                  .loaded_offset = row->offset,
                                  .heartbeat = pair_heartbeat_parse(bytes_text(row->active)) };
    memset(active.id, row->ids[0], REPL_ID_SIZE);
    memset(active.former_id, row->ids[1], REPL_ID_SIZE);
    return copy_decide(&(struct standby_copy){ .has_data = has_data,
                                               .accepts_loss = accepts_loss,
                                               .mark = 1,
                                               .generation = 5,
                                               .own = &own,
                                               .written_offset = 1000,
                                               .settled_offset = 800,
                                               .active = &active });
}

TEST_LOOP(a_shard_does_what_the_table_says, 0, COUNT_OF(rows))
{
    ck_assert_int_eq(decide(&rows[_i], true, false), rows[_i].verdict);
}

TEST_LOOP(a_shard_that_accepts_losses_saves_where_it_would_stop, 0, COUNT_OF(rows))
{
    enum copy_verdict verdict = decide(&rows[_i], true, true);
    ck_assert_int_eq(verdict,
                     copy_is_kept(rows[_i].verdict) ? COPY_LOSS_ACCEPTED : rows[_i].verdict);
    ck_assert(copy_is_saved(verdict) || verdict == rows[_i].verdict);
}

TEST_LOOP(a_shard_without_data_follows, 0, COUNT_OF(rows))
{
    ck_assert_int_eq(decide(&rows[_i], false, false), COPY_EMPTY);
}

TEST(a_copy_from_an_earlier_pair_is_overruled)
{
    struct pair_heartbeat heartbeat = pair_heartbeat_parse(BYTES("2:7:0:0:0:9:0:1:1"));
    ck_assert(copy_is_overruled(&heartbeat, 1, 1));
    ck_assert(!copy_is_overruled(&heartbeat, 2, 1));
}
