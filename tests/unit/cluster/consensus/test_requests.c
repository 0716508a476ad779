/* Requests on the metadata of two shards, A with members 1 and 2 and B with 3 and 4. The first of
 * each is its primary; 5 is a witness. Every request, and the metadata after it, are encoded and
 * read again. */
#include "cluster/consensus/requests.h"

#include "base/prng.h"
#include "lib/unit.h"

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

/* Builds a request to change the metadata, with the current revision numbers of its shards and of
 * the member list. A request to move slots moves slot 0. */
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
                                        .new_shard = id_of('c') };
    slot_set_add(&request.slots, 0);
    return request;
}

static enum request_verdict apply(struct metadata_request request)
{
    struct buffer before = { 0 }, after = { 0 };
    put_request(&before, &request);
    struct cursor cursor = { .left = buffer_bytes(&before) };
    take_request(&cursor, &request);
    ck_assert_int_eq(cursor_end(&cursor), ERR_NONE);
    buffer_clear(&before);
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

static enum request_verdict promote(enum promotion_kind kind, char shard, char node,
                                    struct shard_position position)
{
    struct metadata_request request = request_of(REQUEST_PROMOTE, shard, 0, node);
    request.promotion = kind;
    request.position = position;
    return apply(request);
}

#define PROMOTE(kind, shard, node)                                                                 \
    promote(PROMOTION_##kind, shard, node, (struct shard_position){ 0 })

static void complete_fence(char shard)
{
    struct request_context context = { .version = ++version, .current_epoch = 10 };
    metadata_complete_fence(metadata, shard_of(shard), &context);
    ck_assert_uint_eq(shard_of(shard)->revision, version);
}

/* Checks a shard's state, primary and successor. `successor` is 0 if the shard has none. */
static void expect_shard(char id, enum shard_state state, char primary, char successor)
{
    const struct metadata_shard *shard = shard_of(id);
    ck_assert_int_eq(shard->state, state);
    ck_assert_int_eq(shard->primary.node.hex[0], primary);
    ck_assert_int_eq(shard->successor.node.hex[0], successor);
}

static bool is_in(char node, char shard)
{
    struct node_id id = id_of(node);
    return metadata_shard_of(metadata, &id) == shard_of(shard);
}

static void set_up(void)
{
    version = 1;
    metadata = metadata_create(
        &(struct metadata_group){ .number = 1, .founder = id_of('1'), .phase = GROUP_ON });
    metadata->leader = id_of('1');
    for (uint16_t index = 0; index < 2; index++) {
        struct voter_identity primary = { id_of("13"[index]), 1 };
        struct voter_identity replica = { id_of("24"[index]), 1 };
        struct node_id shard = id_of("ab"[index]);
        metadata_add_shard(metadata, &shard, metadata_add_member(metadata, &primary),
                           &(struct tenure){ primary.node, 1, version });
        metadata_add_member(metadata, &replica)->shard = index;
    }
    metadata_add_member(metadata, &(struct voter_identity){ id_of('5'), 1 })->is_witness = true;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) metadata->owners[slot] = slot >= 100;
}

static void tear_down(void)
{
    metadata_destroy(metadata);
}

TEST_FIXTURE(set_up, tear_down);

TEST(a_successor_starts_with_a_new_epoch_when_the_fence_is_complete)
{
    ck_assert_int_eq(PROMOTE(FAILURE, 'a', '4'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(PROMOTE(FAILURE, 0, '5'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(PROMOTE(FAILURE, 'a', '2'), REQUEST_APPLIED);
    uint64_t promoted = version;
    expect_shard('a', SHARD_FENCING, '1', '2');
    ck_assert_uint_eq(shard_of('a')->config_epoch, 0);
    complete_fence('a');
    expect_shard('a', SHARD_SERVING, '2', 0);
    ck_assert_uint_eq(shard_of('a')->primary.version, promoted);
    ck_assert_uint_eq(shard_of('a')->config_epoch, 11);
}

TEST(a_successor_that_has_not_started_is_replaced_behind_the_same_fence)
{
    struct tenure first = shard_of('a')->primary;
    ck_assert_int_eq(PROMOTE(FAILURE, 'a', '2'), REQUEST_APPLIED);
    ck_assert_int_eq(PROMOTE(RESTART, 'a', '2'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(PROMOTE(RESTART, 'a', '1'), REQUEST_APPLIED);
    expect_shard('a', SHARD_FENCING, '1', '1');
    ck_assert_uint_eq(shard_of('a')->primary.incarnation, first.incarnation);
    complete_fence('a');
    ck_assert_uint_ne(shard_of('a')->primary.incarnation, first.incarnation);
}

TEST(a_planned_promotion_starts_at_once_but_only_in_a_serving_shard)
{
    ck_assert_int_eq(PROMOTE(PLANNED, 'a', '2'), REQUEST_APPLIED);
    expect_shard('a', SHARD_SERVING, '2', 0);
    ck_assert_uint_eq(shard_of('a')->config_epoch, 11);
    ck_assert_int_eq(PROMOTE(FORCED, 'a', '1'), REQUEST_APPLIED);
    ck_assert_int_eq(PROMOTE(PLANNED, 'a', '1'), REQUEST_IMPOSSIBLE);
    expect_shard('a', SHARD_FENCING, '2', '1');
}

TEST(a_tenure_that_ends_without_a_successor_leaves_a_vacancy_that_needs_no_fence)
{
    ck_assert_int_eq(APPLY(END_TENURE, 'a', 0, '0'), REQUEST_APPLIED);
    ck_assert_int_eq(APPLY(END_TENURE, 'a', 0, '0'), REQUEST_IMPOSSIBLE);
    expect_shard('a', SHARD_FENCING, '1', 0);
    complete_fence('a');
    expect_shard('a', SHARD_VACANT, '1', 0);
    ck_assert_int_eq(PROMOTE(FAILURE, 'a', '2'), REQUEST_APPLIED);
    expect_shard('a', SHARD_SERVING, '2', 0);
}

TEST(a_new_epoch_exceeds_those_of_the_metadata_and_of_the_bus)
{
    ck_assert_int_eq(APPLY(RAISE_EPOCH, 0, 0, '0'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(RAISE_EPOCH, 'a', 0, '0'), REQUEST_APPLIED);
    ck_assert_int_eq(APPLY(RAISE_EPOCH, 'b', 0, '0'), REQUEST_APPLIED);
    ck_assert_uint_eq(shard_of('a')->config_epoch, 11);
    ck_assert_uint_eq(shard_of('b')->config_epoch, 12);
}

TEST(a_slot_moves_only_from_its_owner)
{
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'b', 'a', '0'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 0, 'b', '0'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'a', 'a', '0'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'a', 0, '0'), REQUEST_APPLIED);
    ck_assert_uint_eq(metadata->owners[0], NO_SHARD);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 0, 'b', '0'), REQUEST_APPLIED);
    ck_assert_uint_eq(metadata->owners[0], 1);
    ck_assert_uint_eq(metadata->owners[1], 0);
    ck_assert_uint_eq(shard_of('b')->config_epoch, 11);
}

TEST_LOOP(no_slot_leaves_a_shard_that_is_being_fenced_or_enters_one_that_does_not_serve, 0, 2)
{
    char ended = "ab"[_i];
    ck_assert_int_eq(APPLY(END_TENURE, ended, 0, '0'), REQUEST_APPLIED);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'a', 'b', '0'), REQUEST_IMPOSSIBLE);
    complete_fence(ended);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'a', 'b', '0'),
                     ended == 'a' ? REQUEST_APPLIED : REQUEST_IMPOSSIBLE);
}

TEST(a_replica_without_the_moved_keys_is_promoted_only_by_force)
{
    struct metadata_request move = request_of(REQUEST_MOVE_SLOTS, 'a', 'b', '0');
    struct shard_position minimum = { .epoch = 2, .offset = 500 };
    struct shard_position behind = { .epoch = 2, .offset = 499 };
    struct shard_position earlier = { .epoch = 1, .offset = 900 };
    move.position = minimum;
    ck_assert_int_eq(apply(move), REQUEST_APPLIED);
    ck_assert_int_eq(promote(PROMOTION_FAILURE, 'b', '4', behind), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(promote(PROMOTION_FAILURE, 'b', '4', earlier), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(promote(PROMOTION_FAILURE, 'b', '4', minimum), REQUEST_APPLIED);
    ck_assert_uint_eq(shard_of('b')->minimum.offset, 500);
    ck_assert_int_eq(promote(PROMOTION_FORCED, 'b', '4', behind), REQUEST_APPLIED);
    ck_assert_uint_eq(shard_of('b')->minimum.offset, 0);
}

TEST_LOOP(a_successor_that_leaves_its_shard_does_not_start, 0, 3)
{
    ck_assert_int_eq(PROMOTE(FAILURE, 'a', '2'), REQUEST_APPLIED);
    if (_i == 0) ck_assert_int_eq(APPLY(JOIN_SHARD, 'a', 'b', '2'), REQUEST_APPLIED);
    if (_i == 1) ck_assert_int_eq(APPLY(NEW_SHARD, 'a', 0, '2'), REQUEST_APPLIED);
    if (_i == 2) ck_assert_int_eq(APPLY(REMOVE_MEMBER, 'a', 0, '2'), REQUEST_APPLIED);
    ck_assert(!is_in('2', 'a'));
    complete_fence('a');
    expect_shard('a', SHARD_VACANT, '1', 0);
}

TEST(a_primary_joins_another_shard_only_without_slots_and_takes_its_replicas_along)
{
    ck_assert_int_eq(APPLY(JOIN_SHARD, 'a', 'b', '1'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(JOIN_SHARD, 0, 'b', '5'), REQUEST_IMPOSSIBLE);
    for (unsigned slot = 0; slot < 100; slot++) metadata->owners[slot] = 1;
    ck_assert_int_eq(APPLY(JOIN_SHARD, 'a', 'b', '1'), REQUEST_APPLIED);
    ck_assert_ptr_null(shard_of('a'));
    ck_assert(is_in('1', 'b') && is_in('2', 'b'));
    expect_shard('b', SHARD_SERVING, '3', 0);
    ck_assert_ptr_eq(&metadata->shards[metadata->owners[0]], shard_of('b'));
}

TEST(a_replica_becomes_the_primary_of_a_new_shard_without_slots)
{
    ck_assert_int_eq(APPLY(NEW_SHARD, 'a', 0, '1'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(NEW_SHARD, 'a', 0, '2'), REQUEST_APPLIED);
    expect_shard('c', SHARD_SERVING, '2', 0);
    ck_assert(!metadata_shard_has_slots(metadata, shard_of('c')));
    /* A second new shard is refused, because it asks for the same shard id as the first. */
    ck_assert_int_eq(APPLY(NEW_SHARD, 'b', 0, '4'), REQUEST_IMPOSSIBLE);
}

TEST(a_request_that_is_repeated_applies_once)
{
    struct metadata_request promotion = request_of(REQUEST_PROMOTE, 'a', 0, '2');
    ck_assert(!request_is_settled(metadata, &promotion));
    ck_assert_int_eq(apply(promotion), REQUEST_APPLIED);
    ck_assert(request_is_settled(metadata, &promotion));
    ck_assert_int_eq(apply(promotion), REQUEST_OUTDATED);
}

TEST_LOOP(a_cancellation_at_either_end_settles_a_move, 0, 2)
{
    struct metadata_request move = request_of(REQUEST_MOVE_SLOTS, 'a', 'b', '0');
    ck_assert_int_eq(APPLY(REMOVE_MEMBER, 0, 0, '5'), REQUEST_APPLIED);
    ck_assert(!request_is_settled(metadata, &move));
    ck_assert_int_eq(APPLY(CANCEL, "ab"[_i], 0, '0'), REQUEST_APPLIED);
    ck_assert(request_is_settled(metadata, &move));
    ck_assert_int_eq(apply(move), REQUEST_OUTDATED);
    ck_assert_uint_eq(metadata->owners[0], 0);
}

TEST_LOOP(the_end_of_the_group_settles_every_request, 0, 2)
{
    struct metadata_request move = request_of(REQUEST_MOVE_SLOTS, 'a', 'b', '0');
    metadata->group.phase = _i == 0 ? GROUP_OFF : GROUP_CANCELLED;
    ck_assert(request_is_settled(metadata, &move));
    ck_assert_int_eq(apply(move), REQUEST_OUTDATED);
}

TEST(a_shard_loses_its_slots_with_its_last_member_after_the_fence)
{
    struct metadata_request cancellation = request_of(REQUEST_CANCEL, 'a', 0, '0');
    /* A request to remove a member must name that member's shard. */
    ck_assert_int_eq(APPLY(REMOVE_MEMBER, 0, 0, '1'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(REMOVE_MEMBER, 'a', 0, '1'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(END_TENURE, 'a', 0, '0'), REQUEST_APPLIED);
    ck_assert_int_eq(APPLY(REMOVE_MEMBER, 'a', 0, '1'), REQUEST_IMPOSSIBLE);
    complete_fence('a');
    ck_assert_int_eq(APPLY(REMOVE_MEMBER, 'a', 0, '1'), REQUEST_APPLIED);
    ck_assert_uint_eq(metadata->owners[0], 0);
    ck_assert_int_eq(APPLY(JOIN_SHARD, 'a', 'b', '2'), REQUEST_APPLIED);
    ck_assert_ptr_null(shard_of('a'));
    ck_assert_uint_eq(metadata->owners[0], NO_SHARD);
    ck_assert_uint_eq(metadata->owners[100], 0);
    ck_assert(request_is_settled(metadata, &cancellation));
}

TEST_LOOP(any_requests_in_any_order_keep_the_metadata_valid_and_apply_at_most_once, 0, 10)
{
    enum { KEPT = 8 };
    struct metadata_request requests[KEPT];
    bool is_settled[KEPT] = { false };
    bool has_made_shard = false;
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    for (unsigned step = 0; step < 200; step++) {
        unsigned at = step < KEPT ? step : (unsigned)prng_below(&prng, KEPT);
        if (step < KEPT || prng_chance(&prng, 1, 2)) {
            int64_t type = prng_between(&prng, REQUEST_CANCEL, REQUEST_TYPE_END - 1);
            char shard = "abc"[prng_below(&prng, 4)], target = "abc"[prng_below(&prng, 4)];
            requests[at] = request_of((enum metadata_request_type)type, shard, target,
                                      "12345"[prng_below(&prng, 5)]);
            requests[at].promotion = (enum promotion_kind)prng_below(&prng, PROMOTION_KIND_COUNT);
            /* Each new shard needs an id that was never used before. */
            if (has_made_shard) prng_hex(&prng, requests[at].new_shard.hex, NODE_ID_SIZE);
            has_made_shard |= type == REQUEST_NEW_SHARD;
            is_settled[at] = false;
        }
        if (shard_of('a') != NULL && shard_of('a')->state == SHARD_FENCING && step % 4 == 0)
            complete_fence('a');
        is_settled[at] |= request_is_settled(metadata, &requests[at]);
        enum request_verdict verdict = apply(requests[at]);
        ck_assert((verdict == REQUEST_OUTDATED) == is_settled[at]);
        is_settled[at] |= verdict == REQUEST_APPLIED;
    }
}

/* --- in-sync sets --- */

static void set_copies(const char *copies)
{
    struct shared_items items = { 0 };
    struct buffer change = { 0 };
    shared_items_put(&items, SHARED_OPTION, BYTES(SHARED_SYNC_COPIES), bytes_text(copies));
    put_shared_items(&change, &items);
    struct metadata_request request = { .type = REQUEST_SHARE,
                                        .group_number = 1,
                                        .shared_base = metadata->shared.revision,
                                        .change_id = 1,
                                        .change = buffer_bytes(&change) };
    struct request_context context = { .version = ++version };
    ck_assert_int_eq(request_apply(metadata, &request, &context), REQUEST_APPLIED);
    ck_assert(shard_of('a')->revision == version && shard_of('b')->revision == version);
    shared_items_fini(&items);
    buffer_fini(&change);
}

/* Requests that `nodes`, one letter each and all with incarnation 1, become the shard's in-sync
 * set. */
static enum request_verdict set_in_sync(char shard, const char *nodes)
{
    struct metadata_request request = request_of(REQUEST_SET_IN_SYNC, shard, 0, nodes[0]);
    for (; *nodes != 0; nodes++)
        request.in_sync.items[request.in_sync.count++] = (struct process){ id_of(*nodes), 1 };
    return apply(request);
}

static void expect_in_sync(char shard, const char *nodes)
{
    struct processes set;
    in_sync_set_read(metadata, shard_of(shard), &set);
    ck_assert_uint_eq(set.count, strlen(nodes));
    for (unsigned i = 0; i < set.count; i++) ck_assert_int_eq(set.items[i].node.hex[0], nodes[i]);
}

TEST(a_set_is_filled_at_once_and_shrinks_only_while_enough_remain)
{
    ck_assert_int_eq(set_in_sync('a', "12"), REQUEST_IMPOSSIBLE);
    set_copies("2");
    const char *const impossible[] = { "1", "2", "11", "14", "15", "19" };
    for (size_t i = 0; i < COUNT_OF(impossible); i++)
        ck_assert_int_eq(set_in_sync('a', impossible[i]), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(set_in_sync('a', "12"), REQUEST_APPLIED);
    ck_assert_int_eq(set_in_sync('a', "1"), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(LEAVE_IN_SYNC, 'a', 0, '2'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(JOIN_SHARD, 'a', 'b', '2'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(APPLY(NEW_SHARD, 'a', 0, '2'), REQUEST_IMPOSSIBLE);
    set_copies("1");
    ck_assert_int_eq(APPLY(JOIN_SHARD, 'a', 'b', '2'), REQUEST_APPLIED);
    expect_in_sync('a', "1");
    expect_in_sync('b', "");
    set_copies("0");
    ck_assert(!shard_of('a')->has_in_sync_set);
}

TEST_LOOP(a_promotion_keeps_the_set_and_drops_the_old_primary_if_enough_remain, 0, 2)
{
    set_copies(_i == 0 ? "1" : "2");
    ck_assert_int_eq(set_in_sync('a', "12"), REQUEST_APPLIED);
    struct metadata_request request = request_of(REQUEST_PROMOTE, 'a', 0, '2');
    request.incarnation = 1;
    ck_assert_int_eq(apply(request), REQUEST_APPLIED);
    ck_assert_int_eq(set_in_sync('a', "12"), REQUEST_IMPOSSIBLE);
    complete_fence('a');
    expect_in_sync('a', _i == 0 ? "2" : "12");
}

TEST(another_process_of_a_member_is_promoted_only_by_a_recovery_and_is_the_set_alone)
{
    set_copies("2");
    ck_assert_int_eq(set_in_sync('a', "12"), REQUEST_APPLIED);
    ck_assert_int_eq(PROMOTE(FAILURE, 'a', '2'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(PROMOTE(PLANNED, 'a', '2'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(PROMOTE(FORCED, 'a', '2'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(PROMOTE(RESTART, 'a', '1'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(PROMOTE(RECOVERY, 'a', '2'), REQUEST_APPLIED);
    expect_in_sync('a', "12");
    complete_fence('a');
    expect_in_sync('a', "2");
    ck_assert_int_eq(PROMOTE(FORCED, 'a', '1'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(PROMOTE(RECOVERY, 'a', '1'), REQUEST_APPLIED);
    complete_fence('a');
    expect_in_sync('a', "1");
    ck_assert_int_eq(PROMOTE(TAKEOVER, 'a', '2'), REQUEST_APPLIED);
}

TEST(slots_leave_a_set_only_for_enough_copies)
{
    set_copies("2");
    ck_assert_int_eq(set_in_sync('a', "12"), REQUEST_APPLIED);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'a', 'b', '1'), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(set_in_sync('b', "34"), REQUEST_APPLIED);
    ck_assert_int_eq(APPLY(MOVE_SLOTS, 'a', 'b', '1'), REQUEST_APPLIED);
}

TEST_LOOP(a_damaged_section_of_sets_is_refused, 0, 6)
{
    set_copies("2");
    ck_assert_int_eq(set_in_sync('a', "12"), REQUEST_APPLIED);
    struct buffer bytes = { 0 };
    metadata_write(metadata, &bytes);
    /* Each entry corrupts an in-sync set in the encoded metadata, by setting the low byte of a
     * number `back` bytes before the end. In order, the results are: an incarnation of 0; a member
     * that is listed twice; a member of a shard without an in-sync set; a witness as a member; a
     * member that does not exist; a shard that does not exist. */
    static const struct {
        size_t back;
        char value;
    } damages[] = { { 1, 0 }, { 9, 0 }, { 9, 2 }, { 9, 4 }, { 9, 5 }, { 25, 2 } };
    bytes.data[bytes.size - damages[_i].back] = damages[_i].value;
    struct metadata *read;
    ck_assert_int_eq(metadata_read(buffer_bytes(&bytes), &read), ERR_MALFORMED);
    buffer_fini(&bytes);
}
