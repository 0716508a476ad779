/* CRC-32C (Castagnoli), the checksum of Eir's own formats. Most CPUs compute it in hardware. */
#ifndef EIR_BASE_CRC32C_H
#define EIR_BASE_CRC32C_H

#include "base/bytes.h"

/* Adds bytes to a running checksum, which starts at 0. "123456789" gives 0xe3069283. */
uint32_t crc32c(uint32_t crc, struct bytes bytes);
/* The software implementation, which crc32c falls back to. */
uint32_t crc32c_portable(uint32_t crc, struct bytes bytes);

#endif
