/* Tests that SORT with LIMIT returns the same range as the fully sorted result. */
#include "commands/commands.h"
#include "lib/unit.h"
#include "unit/engine/runner.h"
#include <stdio.h>
#include <stdlib.h>

#define ELEMENTS 600

static struct world *world;

static void set_up(void)
{
    world = world_create();
    commands_register(world->engine);
    struct prng prng;
    prng_init(&prng, 3);
    char line[64];
    /* Give SORT ties to break. Each number occurs about three times, written like "5" or "5.0", so
     * some elements are equal only as numbers, and others as text too. */
    for (int i = 0; i < ELEMENTS; i++) {
        int number = (int)prng_below(&prng, ELEMENTS / 3) - 50;
        snprintf(line, sizeof(line), "RPUSH list %d%s", number, i % 2 == 0 ? "" : ".0");
        world_ask(world, line);
        snprintf(line, sizeof(line), "SET weight_%d %d", number, number % 7);
        if (i % 5 != 0) world_ask(world, line);
    }
}

static void tear_down(void)
{
    world_destroy(world);
}

TEST_FIXTURE(set_up, tear_down);

/* Appends the elements of an array reply, from index `from` up to but excluding `to`. */
static void cut(const char *answer, int from, int to, struct buffer *into)
{
    const char *at = strstr(answer, "\r\n") + 2;
    for (int line = 0; *at != '\0'; line++) {
        const char *end = strstr(strstr(at, "\r\n") + 2, "\r\n") + 2;
        if (line >= from && line < to) buffer_append(into, bytes_of(at, (size_t)(end - at)));
        at = end;
    }
}

TEST(a_limited_result_is_a_range_of_the_full_result)
{
    static const char *const orders[] = { "",           "DESC",        "ALPHA",
                                          "ALPHA DESC", "BY weight_*", "BY weight_* ALPHA DESC" };
    static const int parts[][2] = { { 0, 1 },  { 0, 10 },    { 7, 20 },
                                    { 30, 8 }, { 100, 400 }, { 595, 10 } };
    for (size_t i = 0; i < COUNT_OF(orders); i++)
        for (size_t k = 0; k < COUNT_OF(parts); k++) {
            char line[128];
            struct buffer whole = { 0 }, part = { 0 };
            snprintf(line, sizeof(line), "SORT list %s", orders[i]);
            cut(world_ask(world, line), parts[k][0], parts[k][0] + parts[k][1], &whole);
            snprintf(line, sizeof(line), "SORT list %s LIMIT %d %d", orders[i], parts[k][0],
                     parts[k][1]);
            cut(world_ask(world, line), 0, ELEMENTS, &part);
            ck_assert_uint_gt(part.size, 0);
            ck_assert_msg(bytes_equal(buffer_bytes(&whole), buffer_bytes(&part)), "%s", line);
            buffer_fini(&whole);
            buffer_fini(&part);
        }
}

TEST(numbers_rise_and_equal_ones_are_ordered_as_texts)
{
    struct buffer all = { 0 };
    cut(world_ask(world, "SORT list"), 0, ELEMENTS, &all);
    buffer_append_byte(&all, '\0');
    double last = -1e9;
    char last_text[16] = "";
    int count = 0;
    for (const char *at = strstr(all.data, "\r\n"); at != NULL; count++) {
        char text[16];
        ck_assert_int_eq(sscanf(at + 2, "%15s", text), 1);
        double number = strtod(text, NULL);
        ck_assert(number > last || (number == last && strcmp(text, last_text) >= 0));
        last = number;
        memcpy(last_text, text, sizeof(text));
        at = strstr(strstr(at + 2, "\r\n") + 2, "\r\n");
    }
    ck_assert_int_eq(count, ELEMENTS);
    buffer_fini(&all);
}
