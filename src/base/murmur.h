/* Austin Appleby's MurmurHash2, as formats of other programs need it. Its seed is no secret, so it
 * is not for tables: see hash.h. */
#ifndef EIR_BASE_MURMUR_H
#define EIR_BASE_MURMUR_H

#include "base/bytes.h"

uint32_t murmur_32(uint32_t seed, struct bytes bytes);
/* The variant MurmurHash64A. */
uint64_t murmur_64(uint64_t seed, struct bytes bytes);

#endif
