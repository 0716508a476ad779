/* Tests deltas, which encode metadata as differences from an earlier version. A delta must
 * reproduce the new version, be small for a small change, and apply only to the version that it was
 * made from. */
#include "cluster/consensus/delta.h"

#include "base/prng.h"
#include "cluster/consensus/metadata.h"
#include "lib/unit.h"

static struct prng prng;
static struct voter_config config;
static struct buffer delta;

static struct voter_identity random_identity(void)
{
    struct voter_identity identity = { .store_id = prng_next(&prng) | 1 };
    prng_hex(&prng, identity.node.hex, NODE_ID_SIZE);
    return identity;
}

static void set_up(void)
{
    prng_init(&prng, 1);
    config = (struct voter_config){ .id = { 1, 1 }, .silence_ms = 2000, .lease_ms = 2000 };
    while (config.count < VOTERS_WANTED_MAX) {
        struct voter_identity voter = random_identity();
        ck_assert(voter_config_add(&config, &voter));
    }
}

static void tear_down(void)
{
    buffer_fini(&delta);
}

TEST_FIXTURE(set_up, tear_down);

static struct consensus_value *value_of(uint64_t version, struct bytes data)
{
    return consensus_value_create((struct stamp){ 1, version }, &config, data);
}

/* Checks that `value`, encoded as a delta against `base`, decodes to the same value. Leaves the
 * encoding in the global `delta`. */
static void expect_round_trip(const struct consensus_value *base,
                              const struct consensus_value *value)
{
    buffer_clear(&delta);
    delta_write(base, value, &delta);
    struct consensus_value *read;
    ck_assert_int_eq(delta_read(base, buffer_bytes(&delta), &read), ERR_NONE);
    ck_assert(consensus_value_equal(read, value));
    ck_assert_int_eq(stamp_compare(read->config.id, value->config.id), 0);
    consensus_value_destroy(read);
}

static struct metadata *metadata_of_1000_nodes(void)
{
    struct metadata_group group = { .number = 1, .founder = config.voters[0].node };
    struct metadata *metadata = metadata_create(&group);
    metadata->leader = group.founder;
    for (unsigned i = 0; i < 1000; i++) {
        struct voter_identity identity = random_identity();
        struct metadata_member *member = metadata_add_member(metadata, &identity);
        if (i % 2 == 1) {
            member->shard = (uint16_t)(i / 2);
            continue;
        }
        struct node_id id = random_identity().node;
        struct tenure tenure = { identity.node, prng_next(&prng), 1 };
        metadata_add_shard(metadata, &id, member, &tenure)->config_epoch = i;
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) metadata->owners[slot] = slot / 33;
    return metadata;
}

/* Replaces `*value` with the next version, and returns the size of the delta between them. */
static size_t commit(const struct metadata *metadata, struct consensus_value **value)
{
    struct buffer data = { 0 };
    metadata_write(metadata, &data);
    uint64_t version = consensus_value_stamp(*value).version + 1;
    struct consensus_value *next = value_of(version, buffer_bytes(&data));
    buffer_fini(&data);
    expect_round_trip(*value, next);
    consensus_value_destroy(*value);
    *value = next;
    return delta.size;
}

TEST(a_commit_among_1000_nodes_costs_a_few_hundred_bytes)
{
    struct metadata *metadata = metadata_of_1000_nodes();
    struct consensus_value *value = NULL;
    ck_assert_uint_gt(commit(metadata, &value), 100000);

    metadata->highest_epoch = metadata->shards[250].config_epoch = 1000;
    metadata->shards[250].revision = 2;
    metadata->shards[250].primary = (struct tenure){ metadata->members[7].identity.node, 5, 2 };
    ck_assert_uint_lt(commit(metadata, &value), 200);

    struct voter_identity identity = random_identity();
    struct node_id id = random_identity().node;
    metadata_add_shard(metadata, &id, metadata_add_member(metadata, &identity),
                       &(struct tenure){ identity.node, 6, 3 });
    metadata->members_revision = 3;
    ck_assert_uint_lt(commit(metadata, &value), 300);

    metadata->owners[5000] = 3;
    metadata->shards[3].revision = metadata->shards[5000 / 33].revision = 4;
    ck_assert_uint_lt(commit(metadata, &value), 200);

    ck_assert(voter_config_add(&config, &identity));
    config.id.version = 5;
    ck_assert_uint_lt(commit(metadata, &value), 200);
    consensus_value_destroy(value);
    metadata_destroy(metadata);
}

/* Random bytes from a small or a large alphabet, and pieces of `source` from anywhere in it. */
static void append_pieces(struct buffer *into, struct bytes source)
{
    for (uint64_t pieces = prng_below(&prng, 8); pieces > 0; pieces--) {
        uint64_t alphabet = prng_chance(&prng, 1, 2) ? 256 : 1 + prng_below(&prng, 2);
        for (uint64_t count = prng_below(&prng, 60); count > 0; count--)
            buffer_append_byte(into, (char)prng_below(&prng, alphabet));
        if (source.size == 0) continue;
        size_t at = prng_below(&prng, source.size);
        buffer_append(into, bytes_of(source.data + at, 1 + prng_below(&prng, source.size - at)));
    }
}

TEST(any_value_comes_back_and_its_delta_is_hardly_longer_than_it)
{
    for (unsigned round = 0; round < 2000; round++) {
        struct buffer before = { 0 };
        struct buffer after = { 0 };
        append_pieces(&before, BYTES_EMPTY);
        append_pieces(&after, buffer_bytes(&before));
        struct consensus_value *base = value_of(1, buffer_bytes(&before));
        struct consensus_value *value = value_of(2, buffer_bytes(&after));
        expect_round_trip(base, value);
        ck_assert_uint_le(delta.size, after.size + 100);
        consensus_value_destroy(base);
        consensus_value_destroy(value);
        buffer_fini(&before);
        buffer_fini(&after);
    }
}

TEST(the_largest_value_has_a_delta)
{
    struct voter_identity last = random_identity();
    ck_assert(voter_config_add(&config, &last));
    struct buffer data = { 0 };
    memset(buffer_reserve(&data, CONSENSUS_DATA_MAX), 0, CONSENSUS_DATA_MAX);
    struct consensus_value *base = value_of(1, bytes_of(data.data, CONSENSUS_DATA_MAX / 4));
    struct consensus_value *value = value_of(2, bytes_of(data.data, CONSENSUS_DATA_MAX));
    expect_round_trip(base, value);
    ck_assert_uint_lt(delta.size, CONSENSUS_DATA_MAX);
    consensus_value_destroy(base);
    consensus_value_destroy(value);
    buffer_fini(&data);
}

static enum err read_error(const struct consensus_value *base, struct bytes bytes)
{
    struct consensus_value *read;
    enum err err = delta_read(base, bytes, &read);
    ck_assert((read == NULL) == (err != ERR_NONE));
    consensus_value_destroy(read);
    return err;
}

TEST(a_delta_fits_its_own_base_only)
{
    struct consensus_value *base = value_of(1, BYTES("the first shard, and the second shard"));
    struct consensus_value *value = value_of(2, BYTES("the first shard, and the second shard too"));
    struct consensus_value *other = value_of(1, BYTES("the first shard, and the fourth shard"));
    struct consensus_value *shorter = value_of(1, BYTES("the first shard"));
    expect_round_trip(base, value);
    ck_assert_int_eq(read_error(NULL, buffer_bytes(&delta)), ERR_STALE);
    ck_assert_int_eq(read_error(value, buffer_bytes(&delta)), ERR_STALE);
    ck_assert_int_eq(read_error(other, buffer_bytes(&delta)), ERR_CHECKSUM);
    ck_assert_int_eq(read_error(shorter, buffer_bytes(&delta)), ERR_CHECKSUM);
    consensus_value_destroy(base);
    consensus_value_destroy(value);
    consensus_value_destroy(other);
    consensus_value_destroy(shorter);
}

TEST(no_cut_and_no_changed_bit_gives_another_value)
{
    struct consensus_value *base = value_of(1, BYTES("the first shard, and the second shard"));
    struct consensus_value *value = value_of(2, BYTES("no first shard, and the second shard"));
    expect_round_trip(base, value);
    for (size_t size = 0; size < delta.size; size++)
        ck_assert_int_eq(read_error(base, bytes_of(delta.data, size)), ERR_MALFORMED);
    for (size_t bit = 0; bit < 8 * delta.size; bit++) {
        uint8_t *byte = (uint8_t *)delta.data + bit / 8;
        *byte ^= 1U << bit % 8;
        struct consensus_value *read;
        /* A delta with a flipped bit may be accepted only if it still yields the original value.
         * That happens when a changed copy instruction finds the same bytes at another offset. */
        if (delta_read(base, buffer_bytes(&delta), &read) == ERR_NONE)
            ck_assert(consensus_value_equal(read, value));
        consensus_value_destroy(read);
        *byte ^= 1U << bit % 8;
    }
    consensus_value_destroy(base);
    consensus_value_destroy(value);
}
