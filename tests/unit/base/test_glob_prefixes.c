/* Whether a pattern matches all texts with a prefix, on which the rights to search indexes rest. */
#include "base/glob.h"
#include "base/prng.h"
#include "lib/unit.h"

static bool covers(const char *pattern, const char *prefix)
{
    return glob_covers_prefix(bytes_text(pattern), bytes_text(prefix));
}

TEST(only_a_final_star_covers_a_prefix)
{
    ck_assert(covers("*", "") && covers("**", "a") && covers("a*", "a") && covers("a*", "ab"));
    ck_assert(covers("[ab]?*", "bc") && covers("*:*", "a:") && covers("\\\\*", "\\"));
    ck_assert(!covers("", "") && !covers("a", "a") && !covers("ab*", "a") && !covers("?*", ""));
    ck_assert(!covers("*a", "a") && !covers("a\\*", "a*") && !covers("[a*", "a"));
}

static struct bytes draw(struct prng *prng, char *text, size_t size_max)
{
    size_t size = prng_below(prng, size_max + 1);
    for (size_t i = 0; i < size; i++) text[i] = "ab**?[]\\^-"[prng_below(prng, 10)];
    return bytes_of(text, size);
}

TEST(a_pattern_that_covers_a_prefix_matches_whatever_follows_it)
{
    struct prng prng;
    prng_init(&prng, 1);
    int covered = 0;
    for (int i = 0; i < 100000; i++) {
        char letters[6], text[6];
        struct bytes pattern = draw(&prng, letters, sizeof(letters));
        struct bytes prefix = draw(&prng, text, 3);
        if (!glob_covers_prefix(pattern, prefix)) continue;
        covered++;
        struct bytes key = bytes_of(text, prefix.size + draw(&prng, text + prefix.size, 3).size);
        ck_assert(key.size == 0 || glob_matches(pattern, key));
    }
    ck_assert_int_gt(covered, 1000);
}
