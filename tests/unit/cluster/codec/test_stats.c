/* The optional fields at the end of a node's statistics. */
#include "cluster/codec/stats.h"
#include "lib/unit.h"

TEST_LOOP(the_page_port_the_standby_the_indexes_and_the_reads_are_independent, 0, 16)
{
    struct node_stats read, sent = { .has_standby = _i & 1 };
    sent.details.page_port = _i & 2 ? 9121 : 0;
    sent.indexes = _i & 4 ? BYTES("shares") : BYTES_EMPTY;
    if (sent.has_standby) sent.standby = (struct standby_stats){ 4, true, 500, "full", "refused" };
    if (_i & 8) sent.reads = (struct read_stats){ 7, 3, "late" };
    struct buffer message = { 0 };
    struct bytes events;
    stats_write_answer(&sent, BYTES(""), &message);
    if (_i == 0) ck_assert_uint_eq(message.size, 113);
    ck_assert_int_eq(stats_read_answer(buffer_bytes(&message), &read, &events), ERR_NONE);
    ck_assert_uint_eq(read.details.page_port, sent.details.page_port);
    ck_assert(bytes_equal(read.indexes, sent.indexes));
    ck_assert_int_eq(read.has_standby, sent.has_standby);
    ck_assert_uint_eq(read.standby.age_ms, sent.standby.age_ms);
    ck_assert_str_eq(read.standby.obstacle, sent.standby.obstacle);
    ck_assert_str_eq(read.standby.contact_error, sent.standby.contact_error);
    ck_assert_uint_eq(read.reads.served_per_s, sent.reads.served_per_s);
    ck_assert_uint_eq(read.reads.returned_per_s, sent.reads.returned_per_s);
    ck_assert_str_eq(read.reads.why_returned, sent.reads.why_returned);
    buffer_fini(&message);
}

TEST(usage_is_not_taken_for_statistics_and_arrives_whole_or_not_at_all)
{
    struct usage_report read, sent = { .total.bytes = 9 };
    usage_add_row(&sent, USAGE_TAG, 3, BYTES("a\0b"), (struct usage_amounts){ 1, 2, 3, 4 });
    struct buffer messages[2] = { 0 };
    stats_write_usage_question(&messages[0]);
    stats_write_usage(&sent, &messages[1]);
    for (size_t i = 0; i < 2; i++) {
        struct bytes message = buffer_bytes(&messages[i]), events;
        ck_assert(stats_is_usage_question(message) == (i == 0));
        ck_assert_int_ne(stats_read_question(message, &(struct stats_question){ 0 }), ERR_NONE);
        ck_assert_int_ne(stats_read_answer(message, &(struct node_stats){ 0 }, &events), ERR_NONE);
    }
    ck_assert_int_eq(stats_read_usage(buffer_bytes(&messages[1]), &read), ERR_NONE);
    ck_assert_uint_eq(read.total.bytes, 9);
    ck_assert(read.count == 1 && read.rows->kind == USAGE_TAG && read.rows->db == 3);
    ck_assert(bytes_equal(usage_row_name(read.rows), BYTES("a\0b")));
    ck_assert_uint_eq(read.rows->amounts.cpu_us_per_s, 4);
    usage_fini(&read);
    messages[1].data[7]--; /* the length in the header */
    messages[1].size--;
    ck_assert_int_eq(stats_read_usage(buffer_bytes(&messages[1]), &read), ERR_MALFORMED);
    usage_fini(&sent);
    buffer_fini(&messages[0]);
    buffer_fini(&messages[1]);
}

TEST(an_unknown_standby_state_is_refused)
{
    struct node_stats stats = { .has_standby = true };
    stats.standby.state = STATS_STANDBY_STATES;
    struct buffer message = { 0 };
    struct bytes events;
    stats_write_answer(&stats, BYTES(""), &message);
    ck_assert_int_eq(stats_read_answer(buffer_bytes(&message), &stats, &events), ERR_MALFORMED);
    buffer_fini(&message);
}
