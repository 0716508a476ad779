/* CRC-32C, using the CPU instruction on x86-64 (since 2008) and ARMv8, or else a 4-bit table. */
#include "base/crc32c.h"

#if defined(__aarch64__)
#include <sys/auxv.h>
#endif

uint32_t crc32c_portable(uint32_t crc, struct bytes bytes)
{
    /* The remainder for each 4-bit value. Entry 8 is the reflected polynomial. */
    static const uint32_t table[16] = {
        0x00000000U, 0x105ec76fU, 0x20bd8edeU, 0x30e349b1U, 0x417b1dbcU, 0x5125dad3U,
        0x61c69362U, 0x7198540dU, 0x82f63b78U, 0x92a8fc17U, 0xa24bb5a6U, 0xb21572c9U,
        0xc38d26c4U, 0xd3d3e1abU, 0xe330a81aU, 0xf36e6f75U,
    };
    crc = ~crc;
    for (size_t i = 0; i < bytes.size; i++) {
        crc ^= (uint8_t)bytes.data[i];
        crc = table[crc & 15] ^ crc >> 4;
        crc = table[crc & 15] ^ crc >> 4;
    }
    return ~crc;
}

/* Inline assembly, because the intrinsics would require compiling the whole file for CPUs that have
 * the instruction. */
#if defined(__x86_64__)
#define HAS_INSTRUCTION()   __builtin_cpu_supports("sse4.2")
#define ADD_WORD(sum, word) __asm__("crc32q %1, %0" : "+r"(sum) : "r"(word))
#elif defined(__aarch64__) && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#define HAS_INSTRUCTION() ((getauxval(AT_HWCAP) & HWCAP_CRC32) != 0)
#define ADD_WORD(sum, word)                                                                        \
    __asm__(".arch_extension crc\ncrc32cx %w0, %w0, %x1" : "+r"(sum) : "r"(word))
#endif

uint32_t crc32c(uint32_t crc, struct bytes bytes)
{
#ifdef HAS_INSTRUCTION
    if (HAS_INSTRUCTION()) {
        uint64_t sum = ~crc;
        for (uint64_t word; bytes.size >= sizeof(word); bytes = bytes_from(bytes, sizeof(word))) {
            memcpy(&word, bytes.data, sizeof(word));
            ADD_WORD(sum, word);
        }
        crc = ~(uint32_t)sum;
    }
#endif
    return crc32c_portable(crc, bytes);
}
