/* Requests on the metadata of two shards, A with members 1 and 2 and B with 3 and 4. The first of
 * each is its primary. After every request the metadata are encoded and read again. */
#include "cluster/consensus/requests.h"

#include "base/prng.h"
#include "lib/suite.h"

static struct metadata *metadata;
static uint64_t version;

static struct node_id id_of(char digit)
{
    struct node_id id;
    memset(id.hex, digit, NODE_ID_SIZE);
    return id;
}

static struct metadata_shard *shard_of(char digit)
{
    struct node_id id = id_of(digit);
    return metadata_find_shard(metadata, &id);
}

static struct shard_revision named(char digit)
{
    struct metadata_shard *shard = digit != 0 ? shard_of(digit) : NULL;
    if (shard == NULL) return (struct shard_revision){ 0 };
    return (struct shard_revision){ shard->id, shard->revision };
}

/* With the revisions of now. A move is of slot 0. */
static struct metadata_request request_of(enum metadata_request_type type, char shard, char target,
                                          char node)
{
    struct metadata_request request = { .type = type,
                                        .group_number = 1,
                                        .shard = named(shard),
                                        .target = named(target),
                                        .members_revision = metadata->members_revision,
                                        .node = id_of(node),
                                        .incarnation = 100 + version,
                                        .store_id = 1 };
    slot_set_add(&request.slots, 0);
    return request;
}

static enum request_verdict apply(struct metadata_request request)
{
    struct buffer before = { 0 }, after = { 0 };
    metadata_write(metadata, &before);
    struct request_context context = { .version = ++version, .current_epoch = 10 };
    enum request_verdict verdict = request_apply(metadata, &request, &context);
    metadata_write(metadata, &after);
    bool is_unchanged = bytes_equal(buffer_bytes(&before), buffer_bytes(&after));
    ck_assert(is_unchanged == (verdict != REQUEST_APPLIED));
    metadata_destroy(metadata);
    ck_assert_int_eq(metadata_read(buffer_bytes(&after), &metadata), ERR_NONE);
    buffer_fini(&before);
    buffer_fini(&after);
    return verdict;
}

#define APPLY(type, shard, target, node) apply(request_of(REQUEST_##type, shard, target, node))

static void set_up(void)
{
    version = 1;
    metadata = metadata_create(&(struct metadata_group){ 1, id_of('1'), GROUP_ON });
    for (uint16_t index = 0; index < 2; index++) {
        struct voter_identity primary = { id_of("13"[index]), 1 },
                              replica = { id_of("24"[index]), 1 };
        struct node_id shard = id_of("ab"[index]);
        metadata_add_shard(metadata, &shard, metadata_add_member(metadata, &primary))
            ->primary.node = primary.node;
        metadata_add_member(metadata, &replica)->shard = index;
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) metadata->owners[slot] = slot >= 100;
}

static void tear_down(void)
{
    metadata_destroy(metadata);
}

START_TEST(a_promotion_takes_a_new_epoch_and_leaves_the_old_primary_to_be_fenced)
{
    ck_assert_int_eq(APPLY(PROMOTE, 'a', 0, '4'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(PROMOTE, 'a', 0, '2'), REQUEST_APPLIED);
    ck_assert_int_eq(APPLY(PROMOTE, 'a', 0, '1'), REQUEST_APPLIED);
    struct metadata_shard *shard = shard_of('a');
    ck_assert_uint_eq(shard->config_epoch, 12);
    ck_assert_uint_eq(shard->primary.version, version);
    ck_assert_uint_eq(shard->former_count, 2);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'a', 'b', '0'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(FENCED, 'a', 0, '0'), REQUEST_APPLIED);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'a', 'b', '0'), REQUEST_APPLIED);
    ck_assert_uint_eq(metadata->owners[0], 1);
    ck_assert_uint_eq(shard_of('b')->config_epoch, 13);
}
END_TEST

START_TEST(a_request_that_is_repeated_applies_once)
{
    struct metadata_request promotion = request_of(REQUEST_PROMOTE, 'a', 0, '2');
    ck_assert(!request_is_settled(metadata, &promotion));
    ck_assert_int_eq(apply(promotion), REQUEST_APPLIED);
    ck_assert(request_is_settled(metadata, &promotion));
    ck_assert_int_eq(apply(promotion), REQUEST_OUTDATED);
}
END_TEST

START_TEST(a_cancellation_at_either_end_settles_a_move)
{
    struct metadata_request move = request_of(REQUEST_MOVE_SLOTS, 'a', 'b', '0');
    ck_assert_int_eq(APPLY(ADD_MEMBER, 0, 0, '5'), REQUEST_APPLIED);
    ck_assert(!request_is_settled(metadata, &move));
    ck_assert_int_eq(APPLY(CANCEL, "ab"[_i], 0, '0'), REQUEST_APPLIED);
    ck_assert(request_is_settled(metadata, &move));
    ck_assert_int_eq(apply(move), REQUEST_OUTDATED);
    ck_assert_uint_eq(metadata->owners[0], 0);
}
END_TEST

START_TEST(the_end_of_the_group_settles_every_request)
{
    struct metadata_request move = request_of(REQUEST_MOVE_SLOTS, 'a', 'b', '0');
    metadata->group.phase = GROUP_OFF;
    ck_assert(request_is_settled(metadata, &move));
    ck_assert_int_eq(apply(move), REQUEST_OUTDATED);
}
END_TEST

START_TEST(a_shard_loses_its_slots_with_its_last_member)
{
    struct metadata_request cancellation = request_of(REQUEST_CANCEL, 'a', 0, '0');
    ck_assert_int_eq(APPLY(REMOVE_MEMBER, 0, 0, '1'), REQUEST_IMPOSSIBLE); /* must name its shard */
    ck_assert_int_eq(APPLY(REMOVE_MEMBER, 'a', 0, '1'), REQUEST_APPLIED);
    ck_assert(node_id_is_none(&shard_of('a')->primary.node));
    ck_assert_uint_eq(shard_of('a')->former_count, 1);
    ck_assert_int_eq(APPLY(JOIN_SHARD, 'a', 'b', '2'), REQUEST_APPLIED);
    ck_assert_ptr_null(shard_of('a'));
    ck_assert_uint_eq(metadata->owners[0], NO_SHARD);
    ck_assert_uint_eq(metadata->owners[100], 0);
    ck_assert(request_is_settled(metadata, &cancellation));
}
END_TEST

START_TEST(any_requests_in_any_order_keep_the_metadata_valid_and_apply_at_most_once)
{
    enum { KEPT = 8 };
    struct metadata_request requests[KEPT];
    bool is_settled[KEPT] = { false };
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    for (unsigned step = 0; step < 200; step++) {
        unsigned at = step < KEPT ? step : (unsigned)prng_below(&prng, KEPT);
        if (step < KEPT || prng_chance(&prng, 1, 2)) {
            int64_t type = prng_between(&prng, REQUEST_CANCEL, REQUEST_TYPE_END - 1);
            char shard = "ab"[prng_below(&prng, 3)], target = "ab"[prng_below(&prng, 3)];
            requests[at] = request_of((enum metadata_request_type)type, shard, target,
                                      "12345"[prng_below(&prng, 5)]);
            is_settled[at] = false;
        }
        is_settled[at] |= request_is_settled(metadata, &requests[at]);
        enum request_verdict verdict = apply(requests[at]);
        ck_assert((verdict == REQUEST_OUTDATED) == is_settled[at]);
        is_settled[at] |= verdict == REQUEST_APPLIED;
    }
}
END_TEST

int main(void)
{
    TCase *tests = tcase_create("requests");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, a_promotion_takes_a_new_epoch_and_leaves_the_old_primary_to_be_fenced);
    tcase_add_test(tests, a_request_that_is_repeated_applies_once);
    tcase_add_loop_test(tests, a_cancellation_at_either_end_settles_a_move, 0, 2);
    tcase_add_test(tests, the_end_of_the_group_settles_every_request);
    tcase_add_test(tests, a_shard_loses_its_slots_with_its_last_member);
    tcase_add_loop_test(
        tests, any_requests_in_any_order_keep_the_metadata_valid_and_apply_at_most_once, 0, 10);
    return suite_run("requests", tests);
}
