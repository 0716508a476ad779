/* Telling a snapshot that Eir cannot parse from a damaged one, by its checksum.
 *
 * A snapshot ends with the byte 255 and the CRC-64 of all before. That need not be the end of the
 * file, since the commands of an AOF may follow. The CRC of any bytes followed by their own CRC is
 * zero, so the search looks for a zero eight bytes after each 255. */
#include "persist/checksum_search.h"

#include "base/digest.h"
#include "persist/internal.h"

static_assert(RDB_CHECKSUM_SIZE == 8, "`markers` has one bit for each byte of the checksum");

void checksum_search_init(struct checksum_search *search, uint64_t size, uint64_t crc)
{
    /* The parser may have taken the end marker, and some or all of the checksum, for data. */
    *search = (struct checksum_search){ .crc = crc,
                                        .markers = size > 0 ? UINT8_MAX : 0,
                                        .is_found = size > 0 && crc == 0 };
}

void checksum_search_feed(struct checksum_search *search, struct bytes bytes)
{
    while (bytes.size > 0 && !search->is_found) {
        size_t size = 1;
        if (search->markers == 0) {
            ptrdiff_t marker = bytes_index_of(bytes, (char)RDB_END);
            size = marker < 0 ? bytes.size : (size_t)marker + 1;
        }
        search->crc = crc64(search->crc, bytes_of(bytes.data, size));
        search->is_found = (search->markers & 0x80) != 0 && search->crc == 0;
        bool is_marker = (uint8_t)bytes.data[size - 1] == RDB_END;
        search->markers = (uint8_t)(search->markers << 1 | is_marker);
        bytes = bytes_from(bytes, size);
    }
}
