/* The tree of pairs against an array of flags. */
#include "base/prng.h"
#include "search/index/pair_tree.h"

#define PAIR_COUNT 20000
#define TIES       7

static bool has[PAIR_COUNT];

static struct tree_pair pair_at(size_t index)
{
    return (struct tree_pair){ .key = index / TIES, .number = index % TIES };
}

static void check_all(const struct pair_tree *tree)
{
    struct pair_run run = pair_tree_first(tree);
    uint64_t rank = 0;
    for (size_t i = 0; i < PAIR_COUNT; i++) {
        if (i % (10 * TIES) == 0 &&
            pair_tree_rank(tree, (struct tree_pair){ .key = i / TIES }) != rank)
            ck_abort_msg("the rank of %zu is wrong", i);
        if (!has[i]) continue;
        if (run.count == 0 || run.pairs[0].key * TIES + run.pairs[0].number != i)
            ck_abort_msg("%zu is missing", i);
        rank++;
        run.pairs++;
        if (--run.count == 0)
            run = i % 2 ? pair_tree_after(tree, NULL, pair_at(i))
                        : pair_tree_from(tree, NULL, pair_at(i + 1));
    }
    ck_assert_uint_eq(run.count, 0);
}

TEST_LOOP(pairs_stay_in_order_and_take_little_memory_as_they_come_and_go, 0, 3)
{
    struct prng prng;
    prng_init(&prng, 1);
    struct pair_tree tree = { 0 };
    size_t bytes = 0, count = 0;
    static const uint64_t percents[] = { 100, 60, 10, 90, 2, 0 };
    for (size_t round = 0; round < COUNT_OF(percents); round++) {
        for (size_t i = 0; i < PAIR_COUNT; i++) {
            size_t at = (size_t[]){ i, PAIR_COUNT - 1 - i, i * 7919 % PAIR_COUNT }[_i];
            bool wants = prng_chance(&prng, percents[round], 100);
            if (wants && pair_tree_insert(&tree, NULL, pair_at(at), &bytes) == has[at])
                ck_abort_msg("the insertion of %zu is wrong", at);
            if (!wants && has[at]) pair_tree_remove(&tree, NULL, pair_at(at), &bytes);
            count = count + wants - has[at];
            has[at] = wants;
        }
        check_all(&tree);
        ck_assert_uint_le(bytes, 28 * count);
    }
}
