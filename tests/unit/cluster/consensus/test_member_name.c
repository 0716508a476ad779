/* Tests member names (cluster-member-name) in the metadata and in status messages. */
#include "cluster/consensus/group_messages.h"
#include "lib/unit.h"

static struct metadata *two_witnesses(void)
{
    struct metadata_group group = { .number = 1, .phase = GROUP_ON };
    memset(group.founder.hex, 'a', NODE_ID_SIZE);
    struct metadata *metadata = metadata_create(&group);
    for (int digit = 'a'; digit <= 'b'; digit++) {
        struct voter_identity identity = { .store_id = 1 };
        memset(identity.node.hex, digit, NODE_ID_SIZE);
        metadata_add_member(metadata, &identity)->is_witness = true;
    }
    return metadata;
}

TEST(names_are_read_as_they_were_written)
{
    struct metadata *metadata = two_witnesses(), *read;
    for (size_t i = 0; i < 2; i++) memset(metadata->members[i].name, '~', MEMBER_NAME_MAX);
    metadata->members[0].is_succeeded = true;
    struct buffer bytes = { 0 };
    metadata_write(metadata, &bytes);
    ck_assert_int_eq(metadata_read(buffer_bytes(&bytes), &read), ERR_NONE);
    for (size_t i = 0; i < 2; i++) {
        ck_assert_str_eq(read->members[i].name, metadata->members[i].name);
        ck_assert_int_eq(read->members[i].is_succeeded, i == 0);
    }
    buffer_fini(&bytes);
    metadata_destroy(read);
    metadata_destroy(metadata);
}

TEST(a_malformed_section_of_names_is_refused)
{
    const struct bytes sections[] = {
        BYTES("\0\0\0\1\0\1\0\1x"), /* the only valid encoding of member names in this list */
        BYTES("\0\0\0\0"),          /* a section without names */
        BYTES("\0\0\0\1\0\2\0\1x"), /* a name for a member that does not exist */
        BYTES("\0\0\0\2\0\1\0\1x\0\1\0\1y"), /* two names for the same member */
        BYTES("\0\0\0\1\0\1\0\0x"),          /* a member name of length 0 */
        BYTES("\0\0\0\1\0\1\0\2x"),          /* a name shorter than its stated length */
        BYTES("\0\0\0\1\0\1\0\2x\n"),        /* a newline, which would break a line of the log */
        BYTES("\0\0\0\1\0\1\0\1\377"),
        BYTES("\0\0\0\1\0\1\0\100"
              "0123456789012345678901234567890123456789012345678901234567890123"),
    };
    for (size_t i = 0; i < COUNT_OF(sections); i++) {
        struct metadata *metadata = two_witnesses();
        struct cursor cursor = { .left = sections[i] };
        take_names(&cursor, metadata);
        ck_assert_int_eq(cursor_end(&cursor), i == 0 ? ERR_NONE : ERR_MALFORMED);
        metadata_destroy(metadata);
    }
}

TEST(a_status_carries_a_name_only_if_there_is_one)
{
    struct group_message status = { .type = GROUP_STATUS, .status.store_id = 1 }, read;
    struct buffer plain = { 0 }, named = { 0 };
    group_message_write(&status, &plain);
    memcpy(status.name, "pod-0", 5);
    status.cluster_name_hash = 7;
    group_message_write(&status, &named);
    ck_assert_uint_eq(named.size, plain.size + 1 + 5 + 8);
    ck_assert_int_eq(group_message_read(buffer_bytes(&named), &read), ERR_NONE);
    ck_assert_str_eq(read.name, "pod-0");
    ck_assert_uint_eq(read.cluster_name_hash, 7);
    ck_assert_int_eq(group_message_read(buffer_bytes(&plain), &read), ERR_NONE);
    ck_assert_str_eq(read.name, "");
    buffer_fini(&plain);
    buffer_fini(&named);
}
