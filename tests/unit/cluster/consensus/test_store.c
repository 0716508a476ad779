/* Tests the file in which a node saves its consensus state: everything saved is read back, and a
 * file with any damage is treated as lost. */
#include "cluster/consensus/store.h"

#include "lib/unit.h"

enum { STORE_ID = 7, FRESH_ID = 8 };

static struct voter_identity me = { .store_id = STORE_ID };
static struct buffer file;

static void set_up(void)
{
    memset(me.node.hex, 'a', NODE_ID_SIZE);
    struct voter_config config = { .id = { 1, 1 }, .silence_ms = 2000, .lease_ms = 2000 };
    ck_assert(voter_config_add(&config, &me));
    struct consensus_store store = {
        .me = me,
        .term = 3,
        .vote = me,
        .accepted = consensus_value_create((struct stamp){ 3, 5 }, &config, BYTES("new")),
        .committed = consensus_value_create((struct stamp){ 2, 4 }, &config, BYTES("old")),
    };
    consensus_store_write(&store, &file);
    consensus_store_fini(&store);
}

static void tear_down(void)
{
    buffer_fini(&file);
}

TEST_FIXTURE(set_up, tear_down);

static enum err expect_lost(struct bytes bytes, const struct voter_identity *expected)
{
    struct consensus_store store;
    enum err err = consensus_store_open(bytes, expected, FRESH_ID, &store);
    ck_assert_int_ne(err, ERR_NONE);
    ck_assert_uint_eq(store.me.store_id, FRESH_ID);
    ck_assert(node_id_equal(&store.me.node, &expected->node));
    ck_assert(store.term == 0 && store.accepted == NULL && store.committed == NULL);
    return err;
}

TEST(a_store_is_read_as_it_was_written)
{
    struct consensus_store store;
    ck_assert_int_eq(consensus_store_open(buffer_bytes(&file), &me, FRESH_ID, &store), ERR_NONE);
    ck_assert(voter_identity_equal(&store.me, &me) && voter_identity_equal(&store.vote, &me));
    ck_assert_uint_eq(store.term, 3);
    ck_assert(bytes_equal(consensus_value_bytes(store.accepted), BYTES("new")));
    ck_assert(bytes_equal(consensus_value_bytes(store.committed), BYTES("old")));
    consensus_store_fini(&store);
}

TEST(every_cut_and_every_changed_bit_makes_it_a_new_store)
{
    ck_assert_int_eq(expect_lost(BYTES_EMPTY, &me), ERR_NOT_FOUND);
    for (size_t size = 1; size < file.size; size++) expect_lost(bytes_of(file.data, size), &me);
    for (size_t bit = 0; bit < 8 * file.size; bit++) {
        file.data[bit / 8] = (char)(file.data[bit / 8] ^ 1 << bit % 8);
        expect_lost(buffer_bytes(&file), &me);
        file.data[bit / 8] = (char)(file.data[bit / 8] ^ 1 << bit % 8);
    }
}

TEST(a_file_that_nodes_conf_does_not_name_is_not_used)
{
    struct voter_identity other = me;
    other.store_id = 0;
    ck_assert_int_eq(expect_lost(buffer_bytes(&file), &other), ERR_STALE);
    other = me;
    other.node.hex[0] = 'b';
    ck_assert_int_eq(expect_lost(buffer_bytes(&file), &other), ERR_STALE);
}
