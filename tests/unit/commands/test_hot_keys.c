/* HOTKEYS in virtual time. */
#include "commands/commands.h"
#include "engine/builtin/hot_keys.h"
#include "lib/unit.h"
#include "unit/engine/runner.h"
#include <stdio.h>

static struct world *world;

static void set_up(void)
{
    world = world_create();
    commands_register(world->engine);
}

static void tear_down(void)
{
    world_destroy(world);
}

TEST_FIXTURE(set_up, tear_down);

static void sample(uint32_t top_count, uint32_t percent)
{
    hot_keys_configure(world->engine, (struct hot_keys_options){ top_count, percent, 1000 });
}

static size_t look_after(time_ms wait_ms, const struct hot_key **keys)
{
    world->clock.now_ms += wait_ms;
    return hot_keys_look(world->engine, world->clock.now_ms, keys);
}

TEST(the_last_complete_window_is_reported_hottest_first)
{
    const struct hot_key *keys;
    ck_assert_str_eq(world_ask(world, "HOTKEYS GET"), "*0\r\n");
    sample(2, 100);
    world_feed(world, world->me,
               BYTES("GET a\r\nMGET a c\r\nSELECT 3\r\nMULTI\r\nSET a 1\r\nINCR a\r\nGET a\r\n"
                     "EXEC\r\nMULTI\r\nMGET c c c c\r\nDISCARD\r\n"));
    world_heard(world, world->me);
    ck_assert_uint_eq(look_after(999, &keys), 0);
    ck_assert_uint_eq(look_after(1, &keys), 2);
    ck_assert_str_eq(world_ask(world, "HOTKEYS GET"),
                     "*2\r\n*6\r\n$3\r\nkey\r\n$1\r\na\r\n$2\r\ndb\r\n:3\r\n$3\r\nqps\r\n:3\r\n"
                     "*6\r\n$3\r\nkey\r\n$1\r\na\r\n$2\r\ndb\r\n:0\r\n$3\r\nqps\r\n:2\r\n");
    world_ask(world, "GET a");
    ck_assert_uint_eq(look_after(2000, &keys), 0); /* the window in between was empty */
    world_ask(world, "GET a");
    ck_assert_uint_eq(look_after(1000, &keys), 1);
    world_ask(world, "HOTKEYS RESET");
    ck_assert_uint_eq(look_after(0, &keys), 0);
}

TEST(a_hot_key_is_found_among_many_in_bounded_memory)
{
    const struct hot_key *keys;
    sample(3, 25);
    world_ask(world, "GET warm-up");
    size_t before = memory_used();
    for (int i = 0; i < 40000; i++) {
        char line[64];
        snprintf(line, sizeof(line), i % 10 == 0 ? "GET hot" : "GET cold:%d", i);
        world_ask(world, line);
    }
    ck_assert_uint_lt(memory_used(), before + 200 * KIB);
    ck_assert_uint_eq(look_after(1000, &keys), 3);
    ck_assert(bytes_equal(keys[0].name, BYTES("hot")));
    ck_assert(keys[0].per_s > 3500 && keys[0].per_s < 4500);
    ck_assert_uint_le(keys[1].per_s, 4);
}

TEST(long_names_are_cut_and_counted_apart)
{
    const struct hot_key *keys;
    char line[2 * HOT_KEY_NAME_MAX];
    sample(3, 100);
    for (int i = 0; i < 2; i++) {
        snprintf(line, sizeof(line), "GET %01500d", i);
        world_ask(world, line);
    }
    ck_assert_uint_eq(look_after(1000, &keys), 2);
    ck_assert_uint_eq(keys[0].name.size, HOT_KEY_NAME_MAX);
}
