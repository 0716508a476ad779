/* Searches the rest of a snapshot that cannot be parsed for its end and a right checksum. */
#ifndef EIR_PERSIST_CHECKSUM_SEARCH_H
#define EIR_PERSIST_CHECKSUM_SEARCH_H

#include "base/bytes.h"

struct checksum_search {
    uint64_t crc; /* the CRC-64 of the snapshot's bytes so far */
    /* Bit n is set if the byte n places before the latest one may have been the end marker. */
    uint8_t markers;
    bool is_found;
};

/* Begins after the first `size` bytes of a snapshot, whose CRC-64 is `crc`. */
void checksum_search_init(struct checksum_search *search, uint64_t size, uint64_t crc);
void checksum_search_feed(struct checksum_search *search, struct bytes bytes);

#endif
