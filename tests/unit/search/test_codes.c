/* Codes: their planes lose nothing, and their estimates keep to their margins. */
#include "base/memory.h"
#include "base/prng.h"
#include "search/vector/codes.h"

#include <math.h>

static const size_t dimensions[] = { 1, 2, 7, 8, 9, 31, 100, 384, 1537 };

struct coded {
    float *elements;
    struct vector vector;
    struct vector_code *code;
    struct coarse_plane *coarse;
    struct fine_plane *fine;
};

static struct coded coded_create(const struct code_space *space, struct prng *prng, float scale)
{
    struct coded own = { .elements = memory_alloc(space->vectors.size),
                         .code = memory_alloc(space->size),
                         .coarse = memory_alloc(sizeof(*own.coarse) + space->plane_size),
                         .fine = memory_alloc(sizeof(*own.fine) + space->plane_size) };
    for (size_t i = 0; i < space->vectors.dimension; i++) {
        int64_t sum = 0; /* it is about normally distributed, like an element of an embedding */
        for (int term = 0; term < 4; term++) sum += prng_between(prng, -100000, 100000);
        own.elements[i] = scale * (float)sum;
    }
    own.vector.elements = (const char *)own.elements;
    code_write(space, own.vector, own.code);
    code_split(space, own.code, own.coarse, own.fine);
    return own;
}

static void coded_destroy(struct coded own)
{
    memory_free(own.elements);
    memory_free(own.code);
    memory_free(own.coarse);
    memory_free(own.fine);
}

TEST_LOOP(two_planes_are_the_whole_code, 0, COUNT_OF(dimensions))
{
    struct prng prng;
    struct code_space space;
    prng_init(&prng, 1);
    code_space_init(&space, vector_space_of(VECTOR_FLOAT32, METRIC_IP, dimensions[_i]));
    struct vector_code *joined = memory_alloc(space.size);
    static const float scales[] = { 0, 1e-5f, 1, 1e30f }; /* the last one gives no code */
    for (size_t i = 0; i < COUNT_OF(scales); i++) {
        struct coded own = coded_create(&space, &prng, scales[i]);
        code_join(&space, own.coarse, own.fine, memset(joined, 0x55, space.size));
        ck_assert_mem_eq(joined, own.code, space.size);
        coded_destroy(own);
    }
    memory_free(joined);
    code_space_fini(&space);
}

TEST_LOOP(estimates_keep_to_their_errors, 5, COUNT_OF(dimensions))
{
    enum { PAIRS = 400 };
    struct prng prng;
    struct code_space space;
    prng_init(&prng, 2);
    code_space_init(&space, vector_space_of(VECTOR_FLOAT32, METRIC_L2, dimensions[_i]));
    double sum = 0, squares = 0;
    for (int pair = 0; pair < PAIRS; pair += LANE_COUNT) {
        struct coded a = coded_create(&space, &prng, 1), b[LANE_COUNT];
        const struct coarse_plane *coarse[LANE_COUNT];
        const struct fine_plane *fine[LANE_COUNT];
        for (size_t i = 0; i < LANE_COUNT; i++) {
            b[i] = coded_create(&space, &prng, 1);
            coarse[i] = b[i].coarse;
            fine[i] = b[i].fine;
        }
        struct code_gaps rough = code_coarse_gaps(&space, a.code, coarse);
        float_lanes gaps = code_fine_gaps(&space, a.code, coarse, fine).gap;
        for (size_t i = 0; i < LANE_COUNT; i++) {
            double truth = vector_distance(&space.vectors, a.vector, b[i].vector, &(int64_t){ 0 });
            ck_assert(fabs(gaps[i] - truth) <=
                      code_margin(&space, gaps[i], a.code->error + fine[i]->error));
            double deviations = (rough.gap[i] - truth) / (2 * sqrt(truth * rough.variance[i]));
            sum += deviations;
            squares += deviations * deviations;
            coded_destroy(b[i]);
        }
        coded_destroy(a);
    }
    ck_assert_double_eq_tol(sum / PAIRS, 0, 0.5);
    ck_assert_double_eq_tol(squares / PAIRS, 1, 0.4);
    code_space_fini(&space);
}
