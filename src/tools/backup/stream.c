/* Writes and parses the tar stream of a backup. No name in a stream is ever used as a path: the
 * reader only compares it with the names that may come next. */
#include "tools/backup/stream.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <inttypes.h>
#include <stdio.h>

/* POSIX ustar. Numbers are octal text. */
struct tar_header {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8];
    char type, link_name[100], magic[6], version[2];
    char user[32], group[32], major[8], minor[8], prefix[155], padding[12];
};
_Static_assert(sizeof(struct tar_header) == TAR_BLOCK_SIZE, "a header is one block");

#define TAR_REGULAR_FILE '0'
#define TAR_NUMBER_MAX   077777777777
#define CHUNK_PREFIX     "part-"
#define CHUNK_NAME_MAX   64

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

static void chunk_name(size_t part_index, uint64_t number, char name[CHUNK_NAME_MAX])
{
    snprintf(name, CHUNK_NAME_MAX, CHUNK_PREFIX "%04zu.%08" PRIu64, part_index, number);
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
    char name[CHUNK_NAME_MAX];
    chunk_name(part_index, number, name);
    write_file(name, header->created_ms, content, into);
}

void backup_stream_write_end(const struct backup_manifest *manifest, struct buffer *into)
{
    write_manifest(BACKUP_MANIFEST_NAME, manifest, into);
    append_zeros(into, (size_t)2 * TAR_BLOCK_SIZE);
}

/* ---- reading ---- */

enum place { AT_TAR_HEADER, IN_TEXT, IN_CHUNK, AFTER_MANIFEST };

struct part_seen {
    uint64_t chunk_count, size, checksum;
};

struct backup_stream_reader {
    enum place place;
    struct buffer gathered; /* a tar header, or the text of header or manifest */
    size_t left;            /* bytes of the current file */
    size_t padding;         /* bytes to skip before the next tar header */
    size_t part_index;      /* of the current chunk */
    struct backup_manifest header, manifest;
    struct part_seen *seen; /* owned; one for each part; NULL before the header */
    enum err err;
    char why[BACKUP_NAME_MAX + 100];
};

struct backup_stream_reader *backup_stream_reader_create(void)
{
    return memory_alloc_zero(sizeof(struct backup_stream_reader));
}

void backup_stream_reader_destroy(struct backup_stream_reader *reader)
{
    if (reader == NULL) return;
    buffer_fini(&reader->gathered);
    backup_manifest_fini(&reader->header);
    backup_manifest_fini(&reader->manifest);
    memory_free(reader->seen);
    memory_free(reader);
}

static void fail(struct backup_stream_reader *reader, enum err err, const char *why,
                 const char *detail)
{
    reader->err = err;
    snprintf(reader->why, sizeof(reader->why), "%s%s", why, detail);
}

static struct bytes take(struct bytes *input, size_t *wanted)
{
    struct bytes taken = bytes_of(input->data, MIN(input->size, *wanted));
    *input = bytes_from(*input, taken.size);
    *wanted -= taken.size;
    return taken;
}

static bool read_octal(const char *field, size_t size, uint64_t *value)
{
    size_t i = 0;
    for (*value = 0; i < size && field[i] >= '0' && field[i] <= '7'; i++)
        *value = *value * 8 + (uint64_t)(field[i] - '0');
    return i > 0 && i < size && (field[i] == '\0' || field[i] == ' ');
}

static bool has_name(const struct tar_header *header, const char *name)
{
    return header->prefix[0] == '\0' && strncmp(header->name, name, sizeof(header->name)) == 0;
}

static void begin_chunk(struct backup_stream_reader *reader, const struct tar_header *header)
{
    size_t index = 0;
    const char *digits = header->name + strlen(CHUNK_PREFIX);
    for (size_t i = 0; i < 4; i++) index = index * 10 + (uint8_t)(digits[i] - '0');
    char expected[CHUNK_NAME_MAX];
    bool is_listed = index < reader->header.part_count;
    if (is_listed) chunk_name(index, reader->seen[index].chunk_count++, expected);
    if (!is_listed)
        fail(reader, ERR_MALFORMED, "it has a file that its header does not list", "");
    else if (!has_name(header, expected))
        fail(reader, ERR_MALFORMED, "a chunk is missing or out of order: ", expected);
    reader->part_index = index;
    reader->place = IN_CHUNK;
}

static void begin_file(struct backup_stream_reader *reader, const struct tar_header *header)
{
    uint64_t checksum, size;
    bool is_first = reader->seen == NULL;
    bool is_text = has_name(header, is_first ? BACKUP_HEADER_NAME : BACKUP_MANIFEST_NAME);
    if (!read_octal(header->checksum, sizeof(header->checksum), &checksum) ||
        checksum != header_checksum(header) ||
        !read_octal(header->size, sizeof(header->size), &size)) {
        fail(reader, ERR_MALFORMED,
             is_first ? "it is not a tar archive" : "it is damaged, or ends before its manifest",
             "");
    } else if (header->type != TAR_REGULAR_FILE) {
        fail(reader, ERR_MALFORMED, "it has a link or another entry that is no regular file", "");
    } else if (is_first && !is_text) {
        fail(reader, ERR_MALFORMED, "it does not begin with ", BACKUP_HEADER_NAME);
    } else if (size == 0 || size > (is_text ? BACKUP_MANIFEST_SIZE_MAX : BACKUP_CHUNK_SIZE_MAX)) {
        fail(reader, size ? ERR_TOO_LARGE : ERR_MALFORMED, "a file in it is empty or too large",
             "");
    } else {
        reader->left = (size_t)size;
        reader->padding = padding_after(size);
        reader->place = IN_TEXT;
        if (!is_text) begin_chunk(reader, header);
    }
}

static void read_tar_header(struct backup_stream_reader *reader, struct bytes *input)
{
    take(input, &reader->padding);
    size_t wanted = TAR_BLOCK_SIZE - reader->gathered.size;
    buffer_append(&reader->gathered, take(input, &wanted));
    if (wanted > 0) return;
    struct tar_header header;
    memcpy(&header, reader->gathered.data, sizeof(header));
    buffer_clear(&reader->gathered);
    begin_file(reader, &header);
}

/* A restore acts on the header, so the manifest must not say anything else about the parts. */
static void check_manifest(struct backup_stream_reader *reader)
{
    if (reader->manifest.part_count != reader->header.part_count)
        fail(reader, ERR_MALFORMED, "its header and its manifest list different parts", "");
    for (size_t i = 0; !reader->err && i < reader->manifest.part_count; i++) {
        const struct backup_part *part = &reader->manifest.parts[i];
        const struct backup_part *announced = &reader->header.parts[i];
        if (part->kind != announced->kind || strcmp(part->name, announced->name) != 0 ||
            memcmp(part->slots.bits, announced->slots.bits, sizeof(part->slots.bits)) != 0)
            fail(reader, ERR_MALFORMED, "its header and its manifest differ on ", part->name);
        else if (part->size != reader->seen[i].size)
            fail(reader, ERR_TRUNCATED, "wrong size of ", part->name);
        else if (part->checksum != reader->seen[i].checksum)
            fail(reader, ERR_CHECKSUM, "wrong checksum of ", part->name);
    }
}

static void read_text(struct backup_stream_reader *reader, struct bytes *input,
                      struct backup_stream_item *item)
{
    buffer_append(&reader->gathered, take(input, &reader->left));
    if (reader->left > 0) return;
    bool is_header = reader->seen == NULL;
    struct backup_manifest *parsed = is_header ? &reader->header : &reader->manifest;
    enum err err = backup_manifest_parse(buffer_bytes(&reader->gathered), parsed);
    buffer_clear(&reader->gathered);
    if (err)
        fail(reader, err, is_header ? "its header: " : "its manifest: ", err_text(err));
    else if (is_header)
        reader->seen = memory_alloc_zero(parsed->part_count * sizeof(*reader->seen));
    else
        check_manifest(reader);
    if (reader->err) return;
    reader->place = is_header ? AT_TAR_HEADER : AFTER_MANIFEST;
    item->type = is_header ? BACKUP_STREAM_HEADER : BACKUP_STREAM_MANIFEST;
    item->manifest = parsed;
}

static void read_chunk(struct backup_stream_reader *reader, struct bytes *input,
                       struct backup_stream_item *item)
{
    struct part_seen *seen = &reader->seen[reader->part_index];
    *item = (struct backup_stream_item){ .type = BACKUP_STREAM_DATA,
                                         .manifest = &reader->header,
                                         .part_index = reader->part_index,
                                         .data = take(input, &reader->left) };
    seen->size += item->data.size;
    seen->checksum = backup_checksum(seen->checksum, item->data);
    if (reader->left == 0) reader->place = AT_TAR_HEADER;
}

static void read_zeros(struct backup_stream_reader *reader, struct bytes *input)
{
    while (input->size > 0 && input->data[0] == '\0') *input = bytes_from(*input, 1);
    if (input->size > 0) fail(reader, ERR_MALFORMED, "it goes on after its manifest", "");
}

enum err backup_stream_read(struct backup_stream_reader *reader, struct bytes *input,
                            struct backup_stream_item *item)
{
    *item = (struct backup_stream_item){ .type = BACKUP_STREAM_NEEDS_BYTES };
    while (!reader->err && input->size > 0 && item->type == BACKUP_STREAM_NEEDS_BYTES) {
        switch (reader->place) {
        case AT_TAR_HEADER: read_tar_header(reader, input); break;
        case IN_TEXT: read_text(reader, input, item); break;
        case IN_CHUNK: read_chunk(reader, input, item); break;
        case AFTER_MANIFEST: read_zeros(reader, input); break;
        }
    }
    return reader->err;
}

enum err backup_stream_reader_end(struct backup_stream_reader *reader)
{
    if (!reader->err && reader->place != AFTER_MANIFEST)
        fail(reader, ERR_TRUNCATED, "it ends before its manifest", "");
    return reader->err;
}

const char *backup_stream_reader_why(const struct backup_stream_reader *reader)
{
    return reader->why;
}
