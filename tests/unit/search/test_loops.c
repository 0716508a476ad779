/* The inner loops of queries: each set of instructions against plain definitions. */
#include "base/prng.h"
#include "search/index/id_batch.h"
#include <float.h>
#include <math.h>

#define EACH_SET(loops)                                                                            \
    const struct index_loops *loops;                                                               \
    for (size_t rank = 0; (loops = index_loops_at(rank)) != NULL; rank++)

static struct prng prng;

static uint32_t below(uint64_t limit)
{
    return (uint32_t)prng_below(&prng, limit);
}

/* What lies beyond the batch is noise, which no loop may take for an offset. */
static struct id_batch random_batch(uint32_t *room, uint32_t gap_max)
{
    struct id_batch batch = { 1000 + below(gap_max), room, 1 + below(BATCH_MAX) };
    for (uint32_t i = 0; i < BATCH_ROOM; i++) room[i] = below(below(2) ? UINT32_MAX : 64 * gap_max);
    for (uint32_t i = 0; i < batch.count; i++)
        room[i] = (i > 0 ? room[i - 1] + 1 : 0) + below(gap_max);
    return batch;
}

TEST_LOOP(packed_numbers_of_each_width_are_summed, 0, 32)
{
    prng_init(&prng, (uint64_t)_i);
    uint8_t data[BATCH_MAX * 4 + 16];
    for (size_t i = 0; i < sizeof(data); i++) data[i] = (uint8_t)below(256);
    struct packed numbers = { data, (unsigned)_i };
    for (uint32_t count = 1; count <= BATCH_MAX; count++) {
        EACH_SET(loops)
        {
            uint32_t sums[BATCH_MAX], sum = 0;
            loops->sum_packed(numbers, count, count % 2, sums);
            for (uint32_t i = 0; i < count; i++) {
                for (unsigned bit = 0, at = i * numbers.bits; bit < numbers.bits; bit++, at++)
                    sum += (uint32_t)(data[at / 8] >> at % 8 & 1) << bit;
                if (sums[i] != (sum += count % 2)) ck_abort_msg("set %zu, number %u", rank, i);
            }
        }
    }
}

static void check_intersection(const struct index_loops *loops, struct id_batch a,
                               struct id_batch b)
{
    uint8_t a_places[BATCH_MAX + 1], b_places[BATCH_MAX + 1];
    uint32_t count = batch_intersect(loops, a, b, a_places, b_places), wanted = 0;
    for (uint32_t i = 0, j = 0; i < a.count; i++) {
        while (j < b.count && batch_id(b, j) < batch_id(a, i)) j++;
        if (batch_seek(loops, b, batch_id(a, i)) != j) ck_abort_msg("a seek is wrong");
        if (j == b.count || batch_id(b, j) != batch_id(a, i)) continue;
        if (wanted >= count || a_places[wanted] != i || b_places[wanted] != j)
            ck_abort_msg("a common id is missing");
        wanted++;
    }
    if (count != wanted) ck_abort_msg("%u ids are found, and not %u", count, wanted);
}

TEST(batches_of_any_density_are_intersected)
{
    prng_init(&prng, 1);
    for (int round = 0; round < 5000; round++) {
        uint32_t rooms[2][BATCH_ROOM], gap_max = round % 50 == 0 ? 1 << 23 : 1 + below(8);
        struct id_batch a = random_batch(rooms[0], gap_max);
        struct id_batch b = random_batch(rooms[1], 1 + below(gap_max));
        EACH_SET(loops)
        {
            check_intersection(loops, a, b);
            check_intersection(loops, b, a);
            check_intersection(loops, a, a);
        }
    }
}

TEST(set_bits_are_listed_by_whole_words)
{
    prng_init(&prng, 2);
    for (int round = 0; round < 2000; round++) {
        uint64_t words[200] = { 0 };
        for (uint32_t left = below(1u << below(15)); left > 0; left--)
            words[below(COUNT_OF(words))] |= (uint64_t)1 << below(64);
        const struct bit_run whole = { words, 1 + below(COUNT_OF(words)), below(64) };
        EACH_SET(loops)
        {
            struct bit_run run = whole;
            uint32_t offsets[BATCH_ROOM], count = loops->list_bits(&run, offsets, BATCH_MAX),
                                          at = 0;
            for (uint32_t bit = whole.skipped; bit < 64 * run.count; bit++)
                if (words[bit / 64] >> bit % 64 & 1 && (at == count || offsets[at++] != bit))
                    ck_abort_msg("set %zu lacks bit %u", rank, bit);
            bool is_full = run.count < whole.count &&
                           count + (uint32_t)__builtin_popcountll(words[run.count]) > BATCH_MAX;
            if (at != count || (run.count < whole.count && !is_full))
                ck_abort_msg("set %zu ends wrongly", rank);
        }
    }
}

TEST(shares_are_equal_bit_for_bit_and_the_best_are_selected)
{
    prng_init(&prng, 3);
    for (uint32_t round = 0; round < 2000; round++) {
        uint32_t count = round % (BATCH_MAX + 1);
        struct share_rule rule = {
            below(1000) / 7.0,  below(2),       0.3,
            below(100) / 977.0, below(3) / 3.0, round % 9 == 0 ? FLT_MAX : 1
        };
        double frequencies[BATCH_MAX], lengths[BATCH_MAX], first[BATCH_MAX];
        for (uint32_t i = 0; i < BATCH_MAX; i++) {
            frequencies[i] = 1 + below(9);
            lengths[i] = below(300);
        }
        EACH_SET(loops)
        {
            double values[BATCH_MAX];
            memcpy(values, frequencies, sizeof(values));
            loops->share(&rule, values, lengths, count);
            if (rank == 0) memcpy(first, values, sizeof(values));
            uint8_t places[BATCH_MAX + 1];
            uint32_t kept = loops->select(values, count, values[0], places), at = 0;
            for (uint32_t i = 0; i < BATCH_MAX; i++) {
                if (values[i] != first[i] || !isfinite(values[i])) ck_abort_msg("a share differs");
                if (i < count && values[i] >= values[0] && (at == kept || places[at++] != i))
                    ck_abort_msg("set %zu does not select %u", rank, i);
            }
            if (at != kept) ck_abort_msg("set %zu selects too many", rank);
        }
    }
}
