/* Writes the tar stream of a backup, and names its chunks. reader.h reads it. */
#include "tools/backup/stream.h"

#include "base/ensure.h"
#include <inttypes.h>
#include <stdio.h>

/* The header of a tar entry in the POSIX ustar format. Its numbers are stored as octal text. */
struct tar_header {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8];
    char type, link_name[100], magic[6], version[2];
    char user[32], group[32], major[8], minor[8], prefix[155], padding[12];
};
static_assert(sizeof(struct tar_header) == TAR_BLOCK_SIZE, "a header is one block");

#define TAR_REGULAR_FILE '0'
#define TAR_NUMBER_MAX   077777777777
#define CHUNK_PREFIX     "part-"

static size_t padding_after(uint64_t size)
{
    return (size_t)(-size % TAR_BLOCK_SIZE);
}

static unsigned header_checksum(const struct tar_header *header)
{
    struct tar_header copy = *header;
    memset(copy.checksum, ' ', sizeof(copy.checksum));
    unsigned sum = 0;
    for (size_t i = 0; i < sizeof(copy); i++) sum += ((const unsigned char *)&copy)[i];
    return sum;
}

void backup_chunk_print_name(struct backup_chunk chunk, char name[BACKUP_CHUNK_NAME_MAX])
{
    snprintf(name, BACKUP_CHUNK_NAME_MAX, CHUNK_PREFIX "%04zu.%08" PRIu64, chunk.part_index,
             chunk.number);
}

static bool parse_digits(struct bytes digits, uint64_t *value)
{
    *value = 0;
    for (size_t i = 0; i < digits.size; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9') return false;
        *value = *value * 10 + (uint64_t)(digits.data[i] - '0');
    }
    return true;
}

bool backup_chunk_parse_name(struct bytes name, struct backup_chunk *chunk)
{
    if (!bytes_starts_with(name, BYTES(CHUNK_PREFIX))) return false;
    name = bytes_from(name, strlen(CHUNK_PREFIX));
    uint64_t index;
    if (name.size < 4 + 1 + 8 || name.size > 4 + 1 + 18 || name.data[4] != '.' ||
        !parse_digits(bytes_of(name.data, 4), &index))
        return false;
    chunk->part_index = (size_t)index;
    return parse_digits(bytes_from(name, 4 + 1), &chunk->number);
}

bool backup_stream_complete_header(struct backup_manifest *header,
                                   const struct backup_manifest *manifest)
{
    if (manifest->part_count != header->part_count) return false;
    for (size_t i = 0; i < manifest->part_count; i++) {
        const struct backup_part *part = &manifest->parts[i];
        struct backup_part *announced = &header->parts[i];
        if (part->kind != announced->kind || strcmp(part->name, announced->name) != 0 ||
            memcmp(part->slots.bits, announced->slots.bits, sizeof(part->slots.bits)) != 0)
            return false;
        announced->size = part->size;
        announced->checksum = part->checksum;
    }
    header->has_cut = manifest->has_cut;
    memcpy(header->no_cut_reason, manifest->no_cut_reason, sizeof(header->no_cut_reason));
    return true;
}

/* ---- writing ---- */

static void append_zeros(struct buffer *into, size_t count)
{
    memset(buffer_reserve(into, count), 0, count);
    into->size += count;
}

static void write_octal(char *field, size_t size, uint64_t value)
{
    for (size_t i = size - 1; i > 0; i--, value /= 8) field[i - 1] = (char)('0' + value % 8);
    ensure(value == 0);
}

static void write_file(const char *name, time_ms wall_ms, struct bytes content, struct buffer *into)
{
    struct tar_header header = { .mode = "0000600",
                                 .uid = "0000000",
                                 .gid = "0000000",
                                 .type = TAR_REGULAR_FILE,
                                 .magic = "ustar",
                                 .version = { '0', '0' } };
    snprintf(header.name, sizeof(header.name), "%s", name);
    write_octal(header.size, sizeof(header.size), content.size);
    write_octal(header.mtime, sizeof(header.mtime), (uint64_t)wall_ms / 1000 & TAR_NUMBER_MAX);
    write_octal(header.checksum, sizeof(header.checksum) - 1, header_checksum(&header));
    header.checksum[sizeof(header.checksum) - 1] = ' ';
    buffer_append(into, bytes_of(&header, sizeof(header)));
    buffer_append(into, content);
    append_zeros(into, padding_after(content.size));
}

static void write_manifest(const char *name, const struct backup_manifest *manifest,
                           struct buffer *into)
{
    struct buffer text = { 0 };
    backup_manifest_write(manifest, &text);
    write_file(name, manifest->created_ms, buffer_bytes(&text), into);
    buffer_fini(&text);
}

void backup_stream_write_header(const struct backup_manifest *header, struct buffer *into)
{
    write_manifest(BACKUP_HEADER_NAME, header, into);
}

void backup_stream_write_chunk(const struct backup_manifest *header, size_t part_index,
                               uint64_t number, struct bytes content, struct buffer *into)
{
    ensure(part_index < header->part_count);
    ensure(content.size > 0 && content.size <= BACKUP_CHUNK_SIZE_MAX);
    char name[BACKUP_CHUNK_NAME_MAX];
    backup_chunk_print_name((struct backup_chunk){ part_index, number }, name);
    write_file(name, header->created_ms, content, into);
}

void backup_stream_write_end(const struct backup_manifest *manifest, struct buffer *into)
{
    write_manifest(BACKUP_MANIFEST_NAME, manifest, into);
    append_zeros(into, (size_t)2 * TAR_BLOCK_SIZE);
}
