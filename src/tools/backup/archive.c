/* The only door of libarchive. It takes its memory from malloc, uncounted. */
#include "tools/backup/archive.h"

#include "base/memory.h"
#include <archive.h>
#include <archive_entry.h>
#include <stdio.h>

#define SLICE_SIZE (256 * KIB) /* a few milliseconds of a server's time */

struct archive_reader {
    struct byte_source content;
    struct byte_source *from; /* borrowed */
    bool reads_tar, has_begun;
    struct bytes head;       /* the first bytes of `from`, until they are passed on */
    struct archive *archive; /* owned; NULL: the input passes through */
    bool has_ended;          /* the library has no more members */
    bool is_drained;         /* `from` has no more bytes */
    enum err from_err;
    char *slice; /* owned */
    char why[200];
};

const char *byte_source_why(const struct byte_source *source, enum err err)
{
    return source->why != NULL ? source->why : err_text(err);
}

static enum err read_from(struct archive_reader *reader, struct bytes *bytes)
{
    *bytes = reader->head;
    reader->head = BYTES_EMPTY;
    if (bytes->size > 0) return ERR_NONE;
    reader->from_err = reader->from->read(reader->from, bytes);
    reader->is_drained = bytes->size == 0;
    if (reader->from_err) reader->content.why = reader->from->why;
    return reader->from_err;
}

static la_ssize_t on_read(struct archive *archive, void *context, const void **data)
{
    struct bytes bytes;
    if (read_from(context, &bytes)) return ARCHIVE_FATAL;
    *data = bytes.data;
    return (la_ssize_t)bytes.size;
}

static la_int64_t on_skip(struct archive *archive, void *context, la_int64_t count)
{
    struct archive_reader *reader = context;
    if (reader->from->skip == NULL || reader->head.size > 0 || count <= 0) return 0;
    return (la_int64_t)reader->from->skip(reader->from, (uint64_t)count);
}

static enum err fail(struct archive_reader *reader)
{
    if (reader->from_err) return reader->from_err;
    const char *said = archive_error_string(reader->archive);
    /* The library has no option for a larger window, which would take up to 2 GB. */
    if (said != NULL && strstr(said, "requires too much memory") != NULL) {
        reader->content.why = "it is compressed by zstd with a window above 128 MB. Unpack it "
                              "first, with zstd -dc --long=31";
        return ERR_UNSUPPORTED;
    }
    snprintf(reader->why, sizeof(reader->why),
             "the archive or its compression is damaged or cut short (%s)",
             said != NULL ? said : "no details");
    reader->content.why = reader->why;
    return reader->is_drained ? ERR_TRUNCATED : ERR_MALFORMED;
}

static enum err read_content(struct byte_source *source, struct bytes *bytes)
{
    struct archive_reader *reader = CONTAINER_OF(source, struct archive_reader, content);
    *bytes = BYTES_EMPTY;
    if (reader->has_ended) return ERR_NONE;
    if (reader->archive == NULL) return read_from(reader, bytes);
    la_ssize_t size = archive_read_data(reader->archive, reader->slice, SLICE_SIZE);
    if (size < 0) return fail(reader);
    *bytes = bytes_of(reader->slice, (size_t)size);
    return ERR_NONE;
}

struct archive_reader *archive_reader_create(struct byte_source *from, bool reads_tar)
{
    struct archive_reader *reader = memory_alloc(sizeof(*reader));
    *reader = (struct archive_reader){ .content = { .read = read_content },
                                       .from = from,
                                       .reads_tar = reads_tar };
    return reader;
}

void archive_reader_destroy(struct archive_reader *reader)
{
    if (reader == NULL) return;
    if (reader->archive != NULL) archive_read_free(reader->archive);
    memory_free(reader->slice);
    memory_free(reader);
}

static enum err open_library(struct archive_reader *reader)
{
    struct archive *archive = reader->archive = archive_read_new();
    if (archive == NULL) return ERR_NO_MEMORY;
    reader->slice = memory_alloc(SLICE_SIZE);
    archive_read_support_filter_gzip(archive);
    archive_read_support_filter_zstd(archive);
    archive_read_support_filter_lz4(archive);
    archive_read_support_format_empty(archive);
    archive_read_support_format_raw(archive);
    if (reader->reads_tar) {
        archive_read_support_format_tar(archive);
        /* Otherwise whatever follows an end-of-archive mark would be dropped without a word. */
        archive_read_set_format_option(archive, "tar", "read_concatenated_archives", "1");
    }
    int status = archive_read_open2(archive, reader, NULL, on_read, on_skip, NULL);
    return status == ARCHIVE_OK ? ERR_NONE : fail(reader);
}

bool archive_head_is_snapshot(struct bytes head)
{
    return bytes_starts_with(head, BYTES("REDIS00")) || bytes_starts_with(head, BYTES("VALKEY0")) ||
           bytes_starts_with(head, BYTES("VCS\1"));
}

enum err archive_reader_next(struct archive_reader *reader, struct archive_member *member)
{
    bool is_first = !reader->has_begun;
    *member = (struct archive_member){ .is_regular = true };
    reader->has_begun = true;
    if (is_first) {
        struct bytes head;
        enum err err = read_from(reader, &head);
        if (err) return err;
        reader->head = head;
        /* A plain RDB file needs no copy, and from a pipe each piece is passed on at once. */
        if (head.size == 0 || archive_head_is_snapshot(head)) return ERR_NONE;
        err = open_library(reader);
        if (err) return err;
    }
    if (reader->archive == NULL || reader->has_ended) return ERR_CLOSED;
    struct archive_entry *entry;
    int status = archive_read_next_header(reader->archive, &entry);
    reader->has_ended = status == ARCHIVE_EOF;
    if (reader->has_ended) return is_first ? ERR_NONE : ERR_CLOSED;
    /* A warning is about a name that the locale cannot show, or an attribute. */
    if (status != ARCHIVE_OK && status != ARCHIVE_WARN) return fail(reader);
    if (archive_format(reader->archive) == ARCHIVE_FORMAT_RAW) return ERR_NONE;
    member->path = archive_entry_pathname(entry);
    if (member->path == NULL) member->path = archive_entry_pathname_utf8(entry);
    if (member->path == NULL) {
        reader->content.why = "the name of a file in the archive cannot be read";
        return ERR_MALFORMED;
    }
    member->is_directory = archive_entry_filetype(entry) == AE_IFDIR;
    member->is_regular =
        archive_entry_filetype(entry) == AE_IFREG && archive_entry_hardlink(entry) == NULL;
    return ERR_NONE;
}

bool archive_reader_lacks_end(const struct archive_reader *reader)
{
    return reader->has_ended && archive_filter_bytes(reader->archive, 0) ==
                                    archive_read_header_position(reader->archive);
}

struct byte_source *archive_reader_content(struct archive_reader *reader)
{
    return &reader->content;
}
