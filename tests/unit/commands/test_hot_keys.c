/* Tests the HOTKEYS command with a simulated clock. */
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
    /* Two sampling windows after the last GET, no hot key may be reported, because the last
     * complete window had no requests. */
    ck_assert_uint_eq(look_after(2000, &keys), 0);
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

TEST(lookups_and_removals_are_accesses)
{
    static const struct {
        const char *command;
        uint64_t accesses;
    } cases[] = {
        { "GET none", 1 }, { "OBJECT ENCODING a", 0 }, { "DEL none", 0 },
        { "GETDEL a", 2 }, { "UNLINK a none", 1 },     { "MGET a b", 2 },
    };
    sample(3, 100);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        world_ask(world, "SET a 1");
        world_ask(world, "HOTKEYS RESET");
        world_ask(world, cases[i].command);
        world->clock.now_ms += 1000;
        struct hot_keys_window last = hot_keys_last_window(world->engine, world->clock.now_ms);
        ck_assert_uint_eq(last.samples, cases[i].accesses);
        ck_assert_int_eq(last.duration_ms, 1000);
    }
}

TEST_LOOP(the_report_outlasts_other_options_but_no_flush, 0, 2)
{
    const struct hot_key *keys;
    sample(3, 100);
    world_ask(world, "MGET a a b c");
    ck_assert_uint_eq(look_after(1000, &keys), 3);
    world_ask(world, "SWAPDB 0 1");
    sample(2, 50);
    ck_assert_uint_eq(look_after(0, &keys), 2);
    ck_assert_uint_eq(keys[0].per_s, 2);
    world_ask(world, _i == 0 ? "FLUSHALL" : "FLUSHDB");
    ck_assert_uint_eq(look_after(0, &keys), 0);
    ck_assert_uint_eq(hot_keys_last_window(world->engine, world->clock.now_ms).samples, 0);
}
