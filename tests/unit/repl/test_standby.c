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
