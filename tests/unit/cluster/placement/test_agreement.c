/* The agreement: at most one of several overlapping sets is formed, whatever is lost, late,
 * crashed or restarted; and one is formed when all can talk. */
#include "base/ensure.h"
#include "base/memory.h"
#include "base/prng.h"
#include "cluster/placement/agreement.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#define NODES_MAX 10

struct party {
    struct agreement agreement;
    struct buffer disk; /* what was saved: "lock\nrefused" */
    bool is_alive;
    uint64_t formed; /* the set that it ever carried out; 0: none */
};

struct world {
    struct party parties[NODES_MAX];
    unsigned count;
    struct plan_shape shape;
    time_ms now_ms;
    struct prng prng;
    bool hears[NODES_MAX][NODES_MAX];
};

static struct node_id id_of(unsigned number)
{
    struct node_id id;
    char hex[NODE_ID_SIZE + 1];
    snprintf(hex, sizeof(hex), "%040x", number + 1);
    memcpy(id.hex, hex, NODE_ID_SIZE);
    return id;
}

static void start(struct world *world, unsigned index)
{
    struct party *party = &world->parties[index];
    struct node_id id = id_of(index);
    agreement_init(&party->agreement, &world->shape, &id);
    snprintf(party->agreement.host, ADDRESS_IP_SIZE, "10.0.0.%u", index);
    struct bytes disk = buffer_bytes(&party->disk);
    ptrdiff_t line = disk.size > 0 ? bytes_index_of(disk, '\n') : -1;
    if (line >= 0) {
        struct bytes refused = bytes_from(disk, (size_t)line + 1);
        if (line > 0)
            ck_assert(agreement_read_lock(&party->agreement, bytes_of(disk.data, (size_t)line)));
        if (refused.size > 0) ck_assert(agreement_read_refused(&party->agreement, refused));
    }
    party->is_alive = true;
}

static void stop(struct world *world, unsigned index)
{
    agreement_fini(&world->parties[index].agreement);
    world->parties[index].is_alive = false;
}

static void save(struct party *party)
{
    buffer_clear(&party->disk);
    if (party->agreement.phase >= FORMATION_LOCKED)
        agreement_write_lock(&party->agreement, &party->disk);
    buffer_append_byte(&party->disk, '\n');
    agreement_write_refused(&party->agreement, &party->disk);
}

static void tell(struct world *world, unsigned from, unsigned to)
{
    struct party *sender = &world->parties[from];
    struct party *receiver = &world->parties[to];
    if (!sender->is_alive || !receiver->is_alive || from == to || !world->hears[to][from]) return;
    struct formation_message said;
    agreement_say(&sender->agreement, &said);
    /* Through the codec: what is said is what is read. */
    struct buffer payload;
    buffer_init(&payload);
    formation_message_write(&said, &payload);
    struct formation_message read;
    ck_assert_int_eq(formation_message_read(buffer_bytes(&payload), &read), ERR_NONE);
    struct node_id id = id_of(from);
    agreement_hear(&receiver->agreement, &id, &read, world->now_ms);
    formation_message_fini(&read);
    buffer_fini(&payload);
}

/* A step whose save may be lost with a crash before anything is shown. */
static void step(struct world *world, unsigned index, bool crashes)
{
    struct party *party = &world->parties[index];
    if (!party->is_alive) return;
    unsigned news = agreement_step(&party->agreement, world->now_ms);
    if (crashes) {
        stop(world, index); /* nothing of it was saved */
        return;
    }
    if (news & AGREEMENT_SAVE) save(party);
    if (news & AGREEMENT_FORMED) {
        ck_assert(party->formed == 0 || party->formed == party->agreement.set);
        party->formed = party->agreement.set;
    }
}

static struct world *world_create(unsigned count, unsigned shards, unsigned replicas,
                                  uint64_t seed)
{
    struct world *world = memory_alloc_zero(sizeof(*world));
    world->count = count;
    world->shape = (struct plan_shape){ .shards = shards, .replicas_per_shard = replicas };
    world->now_ms = 1000;
    prng_init(&world->prng, seed);
    for (unsigned i = 0; i < count; i++)
        for (unsigned j = 0; j < count; j++) world->hears[i][j] = true;
    for (unsigned i = 0; i < count; i++) start(world, i);
    return world;
}

static void world_destroy(struct world *world)
{
    for (unsigned i = 0; i < world->count; i++) {
        if (world->parties[i].is_alive) stop(world, i);
        buffer_fini(&world->parties[i].disk);
    }
    memory_free(world);
}

static void calm_round(struct world *world, time_ms for_ms)
{
    for (unsigned i = 0; i < world->count; i++)
        for (unsigned j = 0; j < world->count; j++) tell(world, i, j);
    for (unsigned i = 0; i < world->count; i++) step(world, i, false);
    world->now_ms += for_ms;
}

/* Two formed sets that share a node would be two clusters that both count it. */
static void check_no_overlap(struct world *world)
{
    for (unsigned i = 0; i < world->count; i++) {
        for (unsigned j = 0; j < i; j++) {
            uint64_t a = world->parties[i].formed;
            uint64_t b = world->parties[j].formed;
            if (a == 0 || b == 0 || a == b) continue;
            const struct party *one = &world->parties[i];
            const struct party *two = &world->parties[j];
            if (!one->is_alive || !two->is_alive) continue;
            const struct agreement_set *left = agreement_find(&one->agreement, a);
            const struct agreement_set *right = agreement_find(&two->agreement, b);
            ck_assert(left != NULL && right != NULL);
            for (uint32_t k = 0; k < left->count; k++)
                for (uint32_t l = 0; l < right->count; l++)
                    ck_assert(!node_id_equal(&left->members[k].id, &right->members[l].id));
        }
    }
}

static unsigned count_formed(const struct world *world)
{
    unsigned count = 0;
    for (unsigned i = 0; i < world->count; i++)
        if (world->parties[i].formed != 0) count++;
    return count;
}

START_TEST(six_that_hear_each_other_form_after_half_a_second)
{
    struct world *world = world_create(6, 3, 1, 1);
    while (count_formed(world) < 6 && world->now_ms < 3000) calm_round(world, 10);
    ck_assert_uint_eq(count_formed(world), 6);
    ck_assert_int_ge(world->now_ms, 1000 + AGREEMENT_GATHER_MS);
    ck_assert_int_le(world->now_ms, 1000 + AGREEMENT_GATHER_MS + 60);
    for (unsigned i = 1; i < 6; i++)
        ck_assert_uint_eq(world->parties[i].formed, world->parties[0].formed);
    world_destroy(world);
}
END_TEST

START_TEST(a_seventh_is_left_over_and_learns_of_the_set)
{
    struct world *world = world_create(7, 3, 1, 2);
    for (int i = 0; i < 100; i++) calm_round(world, 10);
    ck_assert_uint_eq(count_formed(world), 6);
    const struct agreement *last = &world->parties[6].agreement;
    ck_assert_uint_eq(last->formed_elsewhere, world->parties[0].formed);
    ck_assert_uint_lt(last->phase, FORMATION_LOCKED);
    world_destroy(world);
}
END_TEST

START_TEST(nobody_forms_while_one_is_missing_and_all_when_it_comes)
{
    struct world *world = world_create(6, 3, 1, 3);
    stop(world, 4);
    for (int i = 0; i < 200; i++) calm_round(world, 10);
    ck_assert_uint_eq(count_formed(world), 0);
    start(world, 4);
    for (int i = 0; i < 100; i++) calm_round(world, 10);
    ck_assert_uint_eq(count_formed(world), 6);
    world_destroy(world);
}
END_TEST

/* Locks are relayed: two that never hear each other agree through a third. */
START_TEST(two_members_that_never_hear_each_other_form_once_all_have_locked)
{
    struct world *world = world_create(3, 3, 0, 4);
    while (world->parties[0].agreement.phase < FORMATION_PROPOSES) calm_round(world, 10);
    for (int i = 0; i < 3; i++) {
        for (unsigned from = 0; from < 3; from++)
            for (unsigned to = 0; to < 3; to++) tell(world, from, to);
    }
    world->hears[0][1] = world->hears[1][0] = false;
    for (int i = 0; i < 100; i++) calm_round(world, 10);
    ck_assert_uint_eq(count_formed(world), 3);
    world_destroy(world);
}
END_TEST

START_TEST(a_lock_outlives_a_crash_and_binds)
{
    struct world *world = world_create(3, 3, 0, 5);
    while (world->parties[0].agreement.phase < FORMATION_LOCKED) calm_round(world, 10);
    uint64_t locked = world->parties[0].agreement.set;
    stop(world, 0);
    start(world, 0);
    ck_assert_uint_eq(world->parties[0].agreement.set, locked);
    ck_assert_int_eq(world->parties[0].agreement.phase, FORMATION_LOCKED);
    world_destroy(world);
}
END_TEST

START_TEST(a_member_whose_disk_is_older_than_the_formation_joins_when_all_have_forgotten_the_set)
{
    struct world *world = world_create(3, 3, 0, 5);
    struct agreement *mine = &world->parties[0].agreement;
    while (mine->phase < FORMATION_LOCKED) calm_round(world, 10);
    uint64_t locked = mine->set;
    ck_assert_int_eq(mine->phase, FORMATION_LOCKED);
    world->hears[0][1] = world->hears[0][2] = false; /* locked, but it misses the rest */
    while (world->parties[2].agreement.phase < FORMATION_FORMED) calm_round(world, 10);
    ck_assert_int_eq(mine->phase, FORMATION_LOCKED);
    ck_assert(!agreement_may_join(mine));
    agreement_forget(&world->parties[2].agreement);
    world->hears[0][2] = true;
    tell(world, 2, 0);
    ck_assert(agreement_may_join(mine));
    agreement_join(mine, mine->formed_elsewhere);
    ck_assert_uint_eq(mine->set, locked);
    ck_assert_int_eq(mine->phase, FORMATION_FORMED);
    world_destroy(world);
}
END_TEST

START_TEST(of_two_locked_sets_one_is_given_up_and_the_other_formed)
{
    /* 0 and 1 lock {0,1,2} before 2 is heard to; 2 and 3 lock {1,2,3} before they hear 0. */
    struct world *world = world_create(4, 3, 0, 6);
    struct formation_member left[3], right[3];
    for (unsigned i = 0; i < 3; i++) {
        left[i] = (struct formation_member){ .id = id_of(i) };
        right[i] = (struct formation_member){ .id = id_of(i + 1) };
    }
    struct formation_message said = { .shards = 3, .phase = FORMATION_PROPOSES };
    said.members = left;
    said.member_count = 3;
    said.set = plan_number(&world->shape, 0, left);
    for (unsigned to = 0; to < 2; to++) {
        for (unsigned from = 0; from < 3; from++) {
            struct node_id id = id_of(from);
            if (from != to)
                agreement_hear(&world->parties[to].agreement, &id, &said, world->now_ms);
        }
    }
    said.members = right;
    said.set = plan_number(&world->shape, 0, right);
    for (unsigned to = 2; to < 4; to++) {
        for (unsigned from = 1; from < 4; from++) {
            struct node_id id = id_of(from);
            if (from != to)
                agreement_hear(&world->parties[to].agreement, &id, &said, world->now_ms);
        }
    }
    /* Each half settles on its own set first. */
    for (int i = 0; i < 2; i++) {
        for (unsigned index = 0; index < 4; index++) step(world, index, false);
        world->now_ms += AGREEMENT_GATHER_MS;
    }
    ck_assert_int_eq(world->parties[0].agreement.phase, FORMATION_LOCKED);
    ck_assert_int_eq(world->parties[3].agreement.phase, FORMATION_LOCKED);
    ck_assert_uint_ne(world->parties[0].agreement.set, world->parties[3].agreement.set);
    for (int i = 0; i < 200; i++) calm_round(world, 20);
    ck_assert_uint_eq(count_formed(world), 3);
    check_no_overlap(world);
    world_destroy(world);
}
END_TEST

START_TEST(nodes_that_were_refused_once_try_again_under_another_number)
{
    struct world *world = world_create(3, 3, 0, 7);
    struct formation_member members[3];
    for (unsigned i = 0; i < 3; i++) members[i] = (struct formation_member){ .id = id_of(i) };
    world->parties[1].agreement.refused[0] = plan_number(&world->shape, 0, members);
    world->parties[1].agreement.refused_count = 1;
    for (int i = 0; i < 200; i++) calm_round(world, 10);
    ck_assert_uint_eq(count_formed(world), 3);
    ck_assert_uint_eq(world->parties[0].formed, plan_number(&world->shape, 1, members));
    world_destroy(world);
}
END_TEST

static void storm_round(struct world *world)
{
    unsigned from = (unsigned)prng_below(&world->prng, world->count);
    unsigned to = (unsigned)prng_below(&world->prng, world->count);
    uint64_t what = prng_below(&world->prng, 100);
    if (what < 70) {
        tell(world, from, to);
        step(world, to, prng_chance(&world->prng, 1, 60));
    } else if (what < 80) {
        step(world, from, false);
    } else if (what < 84) {
        world->hears[from][to] = prng_chance(&world->prng, 2, 3);
    } else if (what < 88) {
        struct node_id id = id_of(to);
        if (world->parties[from].is_alive) agreement_lose(&world->parties[from].agreement, &id);
    } else if (what < 91) {
        if (world->parties[from].is_alive) stop(world, from);
    } else if (what < 96) {
        if (!world->parties[from].is_alive) start(world, from);
    } else {
        world->now_ms += (time_ms)prng_below(&world->prng, 400);
    }
    world->now_ms++;
}

START_TEST(in_a_storm_no_two_overlapping_sets_are_formed_and_after_it_one_is)
{
    const char *hunt = getenv("STORM_SEED");
    uint64_t first = hunt != NULL ? strtoull(hunt, NULL, 10) : 1;
    unsigned blocked = 0;
    for (uint64_t seed = first; seed < first + 40; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        unsigned count = 3 + (unsigned)prng_below(&prng, 7);
        struct world *world = world_create(count, 3, 0, seed);
        for (int i = 0; i < 1500; i++) {
            storm_round(world);
            if (i % 50 == 0) check_no_overlap(world);
        }
        for (unsigned i = 0; i < count; i++) {
            if (!world->parties[i].is_alive) start(world, i);
            for (unsigned j = 0; j < count; j++) world->hears[i][j] = true;
        }
        for (int i = 0; i < 400; i++) calm_round(world, 20);
        check_no_overlap(world);
        if (count_formed(world) == 0) blocked++;
        world_destroy(world);
    }
    /* A full list of refusals may block; nothing else does. */
    ck_assert_uint_eq(blocked, 0);
}
END_TEST

START_TEST(a_corrupt_lock_is_refused)
{
    struct world *world = world_create(3, 3, 0, 8);
    while (world->parties[0].agreement.phase < FORMATION_LOCKED) calm_round(world, 10);
    struct buffer text;
    buffer_init(&text);
    agreement_write_lock(&world->parties[0].agreement, &text);
    struct node_id id = id_of(0);
    for (size_t cut = 0; cut < text.size; cut += 7) {
        struct agreement other;
        agreement_init(&other, &world->shape, &id);
        ck_assert(!agreement_read_lock(&other, bytes_of(text.data, cut)));
        agreement_fini(&other);
    }
    struct node_id stranger = id_of(7);
    struct agreement other;
    agreement_init(&other, &world->shape, &stranger);
    ck_assert(!agreement_read_lock(&other, buffer_bytes(&text)));
    agreement_fini(&other);
    buffer_fini(&text);
    world_destroy(world);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("agreement");
    TCase *tests = tcase_create("agreement");
    tcase_set_timeout(tests, 100);
    tcase_add_test(tests, six_that_hear_each_other_form_after_half_a_second);
    tcase_add_test(tests, a_seventh_is_left_over_and_learns_of_the_set);
    tcase_add_test(tests, nobody_forms_while_one_is_missing_and_all_when_it_comes);
    tcase_add_test(tests, two_members_that_never_hear_each_other_form_once_all_have_locked);
    tcase_add_test(tests, a_lock_outlives_a_crash_and_binds);
    tcase_add_test(
        tests,
        a_member_whose_disk_is_older_than_the_formation_joins_when_all_have_forgotten_the_set);
    tcase_add_test(tests, of_two_locked_sets_one_is_given_up_and_the_other_formed);
    tcase_add_test(tests, nodes_that_were_refused_once_try_again_under_another_number);
    tcase_add_test(tests, in_a_storm_no_two_overlapping_sets_are_formed_and_after_it_one_is);
    tcase_add_test(tests, a_corrupt_lock_is_refused);
    suite_add_tcase(suite, tests);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
