/* Fuzzes the reader of a backup in one file: a stream, a tar archive of a directory, or an RDB
 * file, compressed or not. Checks that no data are delivered for a snapshot after its end, that
 * every failure has a reason, and that reading again gives the same data. Each input is also tried
 * with correct checksums in its tar headers, since mutations would rarely get past them. */
#include "base/ensure.h"
#include "lib/memory_disk.h"
#include "persist/other_formats.h"
#include "tools/backup/reader.h"
#include "tools/backup/stream.h"
#include <stdio.h>

/* The limit on the unpacked bytes that are read, because a few compressed bytes can unpack to any
 * size. */
#define TAKEN_MAX (4 * MIB)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct seen {
    const struct backup_reader *reader;
    uint64_t digest, size;
    size_t end_count;
};

static bool take(void *context, size_t part_index, struct bytes bytes)
{
    struct seen *seen = context;
    ensure(part_index < seen->reader->manifest.part_count);
    ensure(seen->reader->manifest.parts[part_index].kind == BACKUP_PART_SNAPSHOT);
    ensure(!seen->reader->parts[part_index].has_ended);
    seen->digest = crc64(seen->digest, bytes);
    return (seen->size += bytes.size) <= TAKEN_MAX;
}

static bool end(void *context, size_t part_index)
{
    struct seen *seen = context;
    seen->end_count++;
    return true;
}

static bool read_twice(struct backup_reader *reader)
{
    struct seen first = { .reader = reader }, second = first;
    if (!backup_reader_read(reader, &(struct backup_consumer){ take, end, &first, NULL }))
        return first.size > TAKEN_MAX;
    size_t snapshot_count = 0;
    for (size_t i = 0; i < reader->manifest.part_count; i++)
        snapshot_count += reader->manifest.parts[i].kind == BACKUP_PART_SNAPSHOT;
    ensure(snapshot_count > 0 && first.end_count == snapshot_count);
    ensure(backup_reader_read(reader, &(struct backup_consumer){ take, end, &second, NULL }));
    ensure(second.digest == first.digest && second.end_count == first.end_count);
    return true;
}

static void read_all(struct bytes content)
{
    struct memory_disk *disk = memory_disk_create();
    struct backup_reader reader;
    struct file *file;
    memory_disk_put(disk, "backup", content);
    ensure(disk_open(memory_disk_disk(disk), "backup", DISK_READ, &file) == ERR_NONE);
    if (!backup_reader_open_file(&reader, file) || !read_twice(&reader))
        ensure(reader.err != ERR_NONE && reader.why.data[0] != '\0');
    backup_reader_fini(&reader);
    memory_disk_destroy(disk);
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
    ensure(other_format_text(other_format_detect(bytes_of(data, size))) != NULL);
    read_all(bytes_of(data, size));
    buffer_append(&copy, bytes_of(data, size));
    for (size_t at = 0; at + TAR_BLOCK_SIZE <= size; at += TAR_BLOCK_SIZE)
        if (memcmp(copy.data + at + 257, "ustar", 5) == 0) seal(copy.data + at);
    read_all(buffer_bytes(&copy));
    buffer_fini(&copy);
    return 0;
}
