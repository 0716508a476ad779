/* An epoch that is out of range is refused as soon as it is read, from nodes.conf or from a
 * peer. */
#include "cluster/cluster.h"
#include "cluster/codec/eir_messages.h"
#include "lib/unit.h"

#define ID_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define ID_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"

/* Starts a cluster core whose nodes.conf has `vars` in its "vars" line, and makes it bump its
 * epoch. */
static enum err start_and_bump(const char *vars)
{
    struct buffer conf = { 0 };
    buffer_printf(&conf, ID_A " :7000@17000 myself,master - 0 0 0 connected\nvars %s\n", vars);
    struct cluster_options options = { .node_timeout_ms = 1000 };
    struct cluster *cluster;
    char why[256] = "";
    enum err err = cluster_create(&options, buffer_bytes(&conf), 1, 1000, 1000, &cluster, why);
    buffer_fini(&conf);
    ck_assert((err != ERR_NONE) == (why[0] != 0));
    if (err) return err;
    cluster_load_metadata(cluster, BYTES(""));
    struct cluster_order order = { .type = ORDER_BUMP_EPOCH, .now_ms = 1000, .wall_ms = 1000 };
    struct cluster_effects effects = { 0 };
    cluster_order(cluster, &order, &effects, &(struct cluster_answer){ 0 });
    cluster_effects_fini(&effects);
    cluster_destroy(cluster);
    return ERR_NONE;
}

TEST(a_file_whose_epoch_cannot_grow_is_refused)
{
    /* An epoch of 2^63 is accepted, because CLUSTER SET-CONFIG-EPOCH and BUMPEPOCH can lead to
     * it. */
    ck_assert_int_eq(start_and_bump("currentEpoch 9223372036854775808 lastVoteEpoch 0"), ERR_NONE);
    ck_assert_int_eq(start_and_bump("currentEpoch 18446744073709551615 lastVoteEpoch 0"),
                     ERR_MALFORMED);
}

TEST(a_file_with_a_vote_in_epoch_zero_is_refused)
{
    ck_assert_int_eq(start_and_bump("currentEpoch 1 lastVoteEpoch 1 eir-votes 1:" ID_B ":" ID_A),
                     ERR_NONE);
    ck_assert_int_eq(start_and_bump("currentEpoch 1 lastVoteEpoch 1 eir-votes 0:" ID_B ":" ID_A),
                     ERR_MALFORMED);
}

TEST(a_message_with_a_vote_in_epoch_zero_is_refused)
{
    struct eir_cast cast = { .epoch = 0 }, *casts;
    ck_assert(node_id_parse(BYTES(ID_A), &cast.candidate));
    ck_assert(node_id_parse(BYTES(ID_B), &cast.primary));
    struct buffer payload = { 0 };
    eir_casts_write(&cast, 1, &payload);
    uint32_t count;
    ck_assert_int_eq(eir_casts_read(buffer_bytes(&payload), &casts, &count), ERR_MALFORMED);
    buffer_fini(&payload);
}
