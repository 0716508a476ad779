/* Tests how nodes.conf and the messages of consensus mode encode what voters remember about
 * primaries and about the nodes' data. */
#include "base/crc32c.h"
#include "cluster/cluster.h"
#include "cluster/consensus/group_messages.h"
#include "lib/unit.h"

#define ME       "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define OTHER    "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define STRANGER "cccccccccccccccccccccccccccccccccccccccc"
#define HUGE     "18446744073709551615"

static const struct {
    const char *variable;
    bool is_valid;
} variables[] = {
    { "eir-tenures 0", true },
    { "eir-tenures 7," OTHER ":3:5:1000", true },
    { "eir-tenures 7," STRANGER ":3:4:0," OTHER ":3:0:0", true },
    { "eir-tenures x", false },
    { "eir-tenures -1", false },
    { "eir-tenures " OTHER ":3:5:1000", false }, /* the line lacks its leading version number */
    { "eir-tenures 7,bbb:3:5:1000", false },
    { "eir-tenures 7,," OTHER ":3:5:1000", false },
    { "eir-tenures 7," OTHER ":3:5", false },
    { "eir-tenures 7," OTHER ":3:5:1000:1", false },
    /* This line must be refused: state 1 means that the primary is still in office, and eir-tenures
     * never lists such a primary. */
    { "eir-tenures 7," OTHER ":3:1:1000", false },
    { "eir-tenures 7," OTHER ":3:6:1000", false },
    { "eir-tenures 7," OTHER ":" HUGE ":5:1000", false },
    { "eir-tenures 7," OTHER ":3:5:" HUGE, false },
    { "eir-ages " OTHER ":4294967295," STRANGER ":1", true },
    { "eir-ages " OTHER ":4294967296", false },
    { "eir-ages " OTHER ":-1", false },
    { "eir-ages " OTHER ":1:1", false },
    { "eir-ages " OTHER, false },
    { "eir-ages bbb:1", false },
    { "eir-loading yes", true },
    { "eir-loading no", false },
};

TEST_LOOP(a_node_starts_only_with_well_formed_variables, 0, COUNT_OF(variables))
{
    struct buffer conf = { 0 };
    buffer_printf(&conf,
                  ME " 127.0.0.1:7000@17000 myself,slave " OTHER " 0 0 1 connected\n" OTHER
                     " 127.0.0.1:7001@17001 master - 0 0 1 connected 0-16383\n"
                     "vars currentEpoch 1 lastVoteEpoch 0 %s\n",
                  variables[_i].variable);
    struct cluster_options options = { .node_timeout_ms = 2000,
                                       .manual_failover_timeout_ms = 5000,
                                       .announced = { .port = 7000, .bus_port = 17000 } };
    struct cluster *cluster;
    char why[256];
    enum err err = cluster_create(&options, buffer_bytes(&conf), 1, 1000, 1000, &cluster, why);
    ck_assert_msg((err == ERR_NONE) == variables[_i].is_valid, "%s", variables[_i].variable);
    if (err == ERR_NONE) cluster_destroy(cluster);
    buffer_fini(&conf);
}

#define CRC_SIZE       4
#define HEADER_SIZE    25 /* 1 byte for the type; 8 each for incarnation, group number, version */
#define STATUS_BITS_AT (HEADER_SIZE + 27)

/* Parses a message after cutting it to `size` bytes and appending a valid checksum. */
static enum err read_part(const struct buffer *bytes, size_t size, struct group_message *message)
{
    struct buffer part = { 0 };
    buffer_append(&part, bytes_of(bytes->data, size));
    put_number(&part, crc32c(0, buffer_bytes(&part)), CRC_SIZE);
    enum err err = group_message_read(buffer_bytes(&part), message);
    buffer_fini(&part);
    return err;
}

TEST_LOOP(a_crashed_load_shares_the_last_byte_of_a_status_with_the_wish_for_a_reply, 0, 4)
{
    struct group_message status = { .type = GROUP_STATUS, .status.store_id = 1 }, read;
    status.wants_reply = (_i & 1) != 0;
    status.status.flags = GROUP_IS_FRESH | (_i & 2 ? GROUP_HAS_CRASHED_LOAD : 0);
    struct buffer bytes = { 0 };
    group_message_write(&status, &bytes);
    ck_assert_int_eq(bytes.data[STATUS_BITS_AT], _i);
    ck_assert_int_eq(read_part(&bytes, bytes.size - CRC_SIZE, &read), ERR_NONE);
    ck_assert_uint_eq(read.status.flags, status.status.flags);
    ck_assert_int_eq(read.wants_reply, status.wants_reply);
    bytes.data[STATUS_BITS_AT] |= 4;
    ck_assert_int_eq(read_part(&bytes, bytes.size - CRC_SIZE, &read), ERR_MALFORMED);
    buffer_fini(&bytes);
}

TEST_LOOP(a_question_and_its_answer_name_a_whole_tenure, 0, 2)
{
    struct group_message message = { .shard.revision = 9 }, read;
    message.type = _i == 0 ? GROUP_TENURE_ASK : GROUP_TENURE_ANSWER;
    message.body = _i == 0 ? BYTES_EMPTY : BYTES("\5\0\0\0\0\0\0\0\1");
    memset(message.shard.id.hex, 'b', NODE_ID_SIZE);
    struct buffer bytes = { 0 };
    group_message_write(&message, &bytes);
    ck_assert_int_eq(group_message_read(buffer_bytes(&bytes), &read), ERR_NONE);
    ck_assert_int_eq(read.type, message.type);
    ck_assert(node_id_equal(&read.shard.id, &message.shard.id));
    ck_assert_uint_eq(read.shard.revision, 9);
    ck_assert(bytes_equal(read.body, message.body));
    size_t body_at = bytes.size - CRC_SIZE - message.body.size;
    for (size_t size = 0; size < body_at; size++)
        ck_assert_int_ne(read_part(&bytes, size, &read), ERR_NONE);
    memset(bytes.data + body_at - 8, 0xff, 8); /* make the message's version impossibly high */
    ck_assert_int_eq(read_part(&bytes, bytes.size - CRC_SIZE, &read), ERR_MALFORMED);
    buffer_fini(&bytes);
}
