/* Chooses the vector instructions that the processor supports. */
#include "base/simd.h"

const struct simd *simd(void)
{
#if defined(__x86_64__)
    /* __builtin_cpu_supports also checks that the kernel saves the AVX registers. */
    bool has_avx2 = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("popcnt");
    return has_avx2 ? &simd_avx2 : &simd_scalar;
#elif defined(__aarch64__)
    return &simd_neon; /* every 64-bit ARM processor has NEON */
#else
    return &simd_scalar;
#endif
}
