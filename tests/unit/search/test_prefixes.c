/* The prefixes of indexes against a look at each of them. */
#include "base/prng.h"
#include "search/prefixes.h"

#define INDEX_COUNT 60

static struct prng prng;
static char texts[INDEX_COUNT][2][24];
static struct bytes prefixes_of[INDEX_COUNT][2];
static bool is_added[INDEX_COUNT];

/* Texts have few letters, one of them zero, so that many begin alike or with each other. */
static struct bytes draw_text(char text[24], size_t shared_size)
{
    size_t size = prng_chance(&prng, 1, 200) ? 0 : shared_size + prng_below(&prng, 12);
    for (size_t i = 0; i < size; i++) {
        bool is_common = prng_chance(&prng, i < shared_size ? 499 : 400, 500);
        text[i] = is_common ? 'a' : "\0b\xff"[prng_below(&prng, 3)];
    }
    return bytes_of(text, size);
}

static void toggle(struct prefixes *prefixes, size_t index, size_t shared_size)
{
    struct catalog_entry *entry = (void *)&is_added[index];
    is_added[index] = !is_added[index];
    if (!is_added[index]) {
        prefixes_remove(prefixes, prefixes_of[index], 2, entry);
        return;
    }
    for (size_t i = 0; i < 2; i++) prefixes_of[index][i] = draw_text(texts[index][i], shared_size);
    prefixes_add(prefixes, prefixes_of[index], 2, entry);
}

static void check_key(const struct prefixes *prefixes, struct bytes key)
{
    unsigned counts[INDEX_COUNT] = { 0 };
    for (const struct index_prefix *at = prefixes_find(prefixes, key); at != NULL; at = at->parent)
        counts[(bool *)at->entry - is_added]++;
    for (size_t i = 0; i < INDEX_COUNT; i++) {
        bool covers = is_added[i] && (bytes_starts_with(key, prefixes_of[i][0]) ||
                                      bytes_starts_with(key, prefixes_of[i][1]));
        if (counts[i] != covers) ck_abort_msg("index %zu is found %u times", i, counts[i]);
    }
}

TEST(a_key_finds_each_index_that_covers_it_once)
{
    prng_init(&prng, 1);
    struct prefixes prefixes = { 0 };
    for (size_t round = 0; round < 200; round++) {
        for (int step = 0; step < 100; step++) {
            toggle(&prefixes, prng_below(&prng, INDEX_COUNT), round % 12);
            for (int i = 0; i < 5; i++)
                check_key(&prefixes, draw_text((char[24]){ 0 }, round % 12));
        }
        for (size_t i = 0; i < INDEX_COUNT; i++)
            if (is_added[i]) toggle(&prefixes, i, 0);
        ck_assert_ptr_null(prefixes.items);
    }
}
