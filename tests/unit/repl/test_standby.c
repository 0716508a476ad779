/* Tests what the link to a standby adds to replication: heartbeats, records of slots, and the
 * interleaved full sync. */
#include "lib/unit.h"
#include "repl/stream.h"
#include "repl/transfer.h"

static struct backlog *backlog;
static struct stream stream;

static void set_up(void)
{
    backlog = backlog_create(BACKLOG_SIZE_MIN, 1);
    backlog_start(backlog);
    stream_init(&stream, backlog);
    stream.slots = 7;
}

static void tear_down(void)
{
    stream_fini(&stream);
    backlog_destroy(backlog);
}

TEST_FIXTURE(set_up, tear_down);

TEST(a_heartbeat_counts_after_the_writes_before_it_and_moves_no_offset)
{
    stream_feed(&stream, BYTES("INCR a\r\nREPLCONF eir-heartbeat 1:7:0:0:0:1234\r\nPING\r\n"));
    ck_assert_int_eq(stream_next(&stream), STREAM_COMMAND);
    ck_assert_int_eq(backlog_lineage(backlog)->heartbeat.wall_ms, 0);
    stream_done(&stream);
    ck_assert_int_eq(stream_next(&stream), STREAM_HEARTBEAT);
    stream_done(&stream);
    ck_assert_int_eq(stream_next(&stream), STREAM_NONE);
    ck_assert_int_eq(backlog_lineage(backlog)->heartbeat.wall_ms, 1234);
    ck_assert_int_eq(backlog_lineage(backlog)->offset, sizeof("INCR a\r\nPING\r\n") - 1);
}

static const char *const other_slots[] = { "PING eir-slots:9\r\n", "PING eir-slots:0\r\n",
                                           "REPLCONF eir-heartbeat 1:9:0:0:0:1234\r\n" };

TEST_LOOP(the_stream_stops_before_other_slots, 0, COUNT_OF(other_slots))
{
    struct bytes own = BYTES("PING eir-slots:7\r\n");
    stream_feed(&stream, own);
    stream_feed(&stream, bytes_text(other_slots[_i]));
    stream_feed(&stream, BYTES("DEL a\r\n"));
    ck_assert_int_eq(stream_next(&stream), STREAM_OTHER_SLOTS);
    ck_assert_int_eq(stream_next(&stream), STREAM_OTHER_SLOTS);
    ck_assert_uint_eq(backlog_lineage(backlog)->offset, own.size);
}

static const struct {
    const char *present, *imported, *snapshot;
    bool needs_save;
} saves[] = {
    /* clang-format off */
    { "1:7:0:0:0:5", NULL,          "1:9:0:0:0:9", false },
    { "",            NULL,          "1:7:0:0:0:9", true },  /* the data are no copy */
    { "2:7:0:0:0:5", NULL,          "1:7:0:0:0:9", true },  /* the other site was promoted */
    { "1:7:0:0:0:5", NULL,          "1:7:3:1:0:9", true },  /* this shard has lost data there */
    { "1:7:0:0:0:5", NULL,          "1:7:3:0:0:9", false }, /* another shard has */
    { "1:7:3:1:0:5", NULL,          "1:7:3:1:0:9", false }, /* the copy is from after the loss */
    { "1:7:3:0:0:5", "1:5:3:1:0:5", "1:9:3:1:0:9", false },
    { "1:7:3:0:0:5", "1:5:0:0:0:2", "1:9:3:1:0:9", true },  /* the imported keys are from before */
    { "1:7:0:0:0:5", "",            "1:9:0:0:0:9", true },
    /* clang-format on */
};

TEST_LOOP(data_are_saved_if_they_may_have_writes_that_the_snapshot_lacks, 0, COUNT_OF(saves))
{
    struct pair_heartbeat present = pair_heartbeat_parse(bytes_text(saves[_i].present));
    struct pair_heartbeat snapshot = pair_heartbeat_parse(bytes_text(saves[_i].snapshot));
    if (saves[_i].imported != NULL) {
        struct pair_heartbeat imported = pair_heartbeat_parse(bytes_text(saves[_i].imported));
        present = pair_heartbeat_merge(&present, &imported);
    }
    ck_assert(pair_heartbeat_needs_save(&present, &snapshot) == saves[_i].needs_save);
}

TEST_LOOP(snapshot_and_stream_are_separated_in_pieces_of_any_size, 1, 20)
{
    struct bytes input = BYTES("S\0\0\0\0\0\0\0\4snapW\0\0\0\0\0\0\0\6stream"
                               "S\0\0\0\0\0\0\0\4shotE\0\0\0\0\0\0\0\0rest");
    struct transfer transfer;
    struct repl_effects effects;
    struct buffer snapshot = { 0 }, early = { 0 };
    repl_effects_init(&effects);
    ck_assert(transfer_begin(&transfer, BYTES(TRANSFER_INTERLEAVED)));
    while (transfer.frame == TRANSFER_BY_PARTS) {
        struct bytes piece = bytes_of(input.data, MIN(input.size, (size_t)_i));
        input = bytes_from(input, transfer_feed(&transfer, piece, &early, &effects));
    }
    for (size_t i = 0; i < effects.count; i++) buffer_append(&snapshot, effects.items[i].bytes);
    ck_assert_int_eq(transfer.frame, TRANSFER_DONE);
    ck_assert(bytes_equal(buffer_bytes(&snapshot), BYTES("snapshot")));
    ck_assert(bytes_equal(buffer_bytes(&early), BYTES("stream")));
    ck_assert(bytes_equal(input, BYTES("rest")));
    buffer_fini(&snapshot);
    buffer_fini(&early);
    repl_effects_fini(&effects);
}
