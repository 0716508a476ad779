/* Fuzzes the reader of a backup's tar stream: data belong to a listed part, and the result does not
 * depend on how the input is cut. Each input is also tried with correct checksums in its tar
 * headers, since mutations would rarely get past them. */
#include "base/ensure.h"
#include "tools/backup/stream.h"
#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Returns a digest of the data and the result. */
static uint64_t read_all(struct bytes rest, size_t piece_size)
{
    struct backup_stream_reader *reader = backup_stream_reader_create();
    enum err err = ERR_NONE;
    uint64_t digest = 0;
    bool has_manifest = false;
    while (!err && rest.size > 0) {
        struct bytes piece = bytes_of(rest.data, MIN(rest.size, piece_size));
        size_t offered = piece.size;
        struct backup_stream_item item;
        err = backup_stream_read(reader, &piece, &item);
        rest = bytes_from(rest, offered - piece.size);
        has_manifest |= item.type == BACKUP_STREAM_MANIFEST;
        if (item.type != BACKUP_STREAM_DATA) continue;
        ensure(!has_manifest && item.part_index < item.manifest->part_count);
        digest = crc64(digest, item.data);
    }
    err = backup_stream_reader_end(reader);
    ensure(err ? backup_stream_reader_why(reader)[0] != '\0' : has_manifest);
    backup_stream_reader_destroy(reader);
    return digest + err;
}

static void seal(char *block)
{
    unsigned sum = 0;
    memset(block + 148, ' ', 8);
    for (size_t i = 0; i < TAR_BLOCK_SIZE; i++) sum += (unsigned char)block[i];
    snprintf(block + 148, 8, "%06o", sum & 0777777);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buffer copy = { 0 };
    ensure(read_all(bytes_of(data, size), SIZE_MAX) == read_all(bytes_of(data, size), 37));
    buffer_append(&copy, bytes_of(data, size));
    for (size_t at = 0; at + TAR_BLOCK_SIZE <= size; at += TAR_BLOCK_SIZE)
        if (memcmp(copy.data + at + 257, "ustar", 5) == 0) seal(copy.data + at);
    ensure(read_all(buffer_bytes(&copy), SIZE_MAX) == read_all(buffer_bytes(&copy), 501));
    buffer_fini(&copy);
    return 0;
}
