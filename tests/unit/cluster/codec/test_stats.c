/* The optional fields at the end of a node's statistics. */
#include "cluster/codec/stats.h"
#include "lib/unit.h"

TEST_LOOP(the_page_port_the_standby_and_the_indexes_are_independent, 0, 8)
{
    struct node_stats read, sent = { .has_standby = _i & 1 };
    sent.details.page_port = _i & 2 ? 9121 : 0;
    sent.indexes = _i & 4 ? BYTES("shares") : BYTES_EMPTY;
    if (sent.has_standby) sent.standby = (struct standby_stats){ 4, true, 500, "full", "refused" };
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
    buffer_fini(&message);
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
