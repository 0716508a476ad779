/* The sums of distances with NEON, which every 64-bit ARM processor has. */
#include "search/vector/distance_sums.h"

#if defined(__aarch64__)
#include <arm_neon.h>

#define TARGET

typedef float32x4_t lanes;

/* Bytes are loaded, since the loads of wider types may assume their alignment. */
DISTANCE_INLINE lanes load(enum vector_type type, const char *elements)
{
    if (vector_element_size(type) > 2) return (lanes)vld1q_u8((const uint8_t *)elements);
    uint8x8_t halves = vld1_u8((const uint8_t *)elements);
    if (type == VECTOR_FLOAT16) return vcvt_f32_f16((float16x4_t)halves);
    /* BFLOAT16 is the upper half of a float. */
    return (lanes)vshll_n_u16((uint16x4_t)halves, 16);
}

DISTANCE_INLINE lanes subtract(enum vector_type type, lanes x, lanes y)
{
    if (type != VECTOR_FLOAT64) return vsubq_f32(x, y);
    return (lanes)vsubq_f64((float64x2_t)x, (float64x2_t)y);
}

DISTANCE_INLINE lanes multiply_add(enum vector_type type, lanes x, lanes y, lanes z)
{
    if (type != VECTOR_FLOAT64) return vfmaq_f32(z, x, y);
    return (lanes)vfmaq_f64((float64x2_t)z, (float64x2_t)x, (float64x2_t)y);
}

DISTANCE_INLINE lanes add(enum vector_type type, lanes x, lanes y)
{
    if (type != VECTOR_FLOAT64) return vaddq_f32(x, y);
    return (lanes)vaddq_f64((float64x2_t)x, (float64x2_t)y);
}

DISTANCE_INLINE double add_lanes(enum vector_type type, lanes x)
{
    return type == VECTOR_FLOAT64 ? vaddvq_f64((float64x2_t)x) : vaddvq_f32(x);
}

#include "search/vector/distance_loop.h"

DISTANCE_SUMS(neon, TARGET, sum_lanes);
#endif
