/* The only file that uses libarchive, whose memory comes from malloc and is not counted.
 *
 * The input is a stack of layers: any compressions, and then a tar archive or a single file. The
 * layers are told apart here and not by the library, so that gzip goes to gzip.c at any depth. */
#include "tools/backup/archive.h"

#include "base/buffer.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "tools/backup/gzip.h"
#include <archive.h>
#include <archive_entry.h>
#include <stdio.h>

#define MAGIC_SIZE 8  /* how many leading bytes of a file suffice to recognize its format */
#define LAYERS_MAX 26 /* limits nested archives, because a file can unpack to itself */

struct layer {
    /* This layer's input: first the bytes already read into `head`, and then the rest of `from`. */
    struct byte_source input;
    struct byte_source *from; /* borrowed; the bytes that this layer of the archive unpacks */
    struct buffer head;       /* the first bytes of the underlying source, already read from it */
    bool has_given_head;
    bool is_drained; /* the underlying byte source, `from`, has been read to its end */
    enum err from_err;

    struct byte_source *gzip; /* owned; the gzip decompressor, or NULL for other formats */
    /* Owned; the libarchive reader that decompresses or untars this layer of the input. NULL if
     * libarchive is not used for it. */
    struct archive *archive;
    struct byte_source content; /* reads the archive's current member */
    bool has_ended;             /* libarchive has found no more files in the archive */
    char *slice;                /* owned; the buffer that receives the next unpacked bytes */
    char why[200];
};

struct archive_reader {
    struct byte_source content;
    struct byte_source *from; /* borrowed; supplies the archive's raw bytes */
    bool reads_tar;
    /* Owned; the nested compression and tar formats being unpacked, outermost first. */
    struct layer *layers[LAYERS_MAX];
    size_t layer_count;
};

/* ---- the input of a layer ---- */

static enum err read_from(struct layer *layer, struct bytes *bytes)
{
    *bytes = BYTES_EMPTY;
    if (layer->is_drained || layer->from_err) return layer->from_err;
    layer->from_err = layer->from->read(layer->from, bytes);
    layer->is_drained = bytes->size == 0;
    layer->input.why = layer->from->why;
    return layer->from_err;
}

/* Reads enough of the input to recognize its format. That needs a loop, because a pipe may deliver
 * its first bytes one by one. */
static enum err read_head(struct layer *layer)
{
    while (layer->head.size < MAGIC_SIZE && !layer->is_drained) {
        struct bytes bytes;
        enum err err = read_from(layer, &bytes);
        if (err) return err;
        buffer_append(&layer->head, bytes);
    }
    return ERR_NONE;
}

static enum err read_input(struct byte_source *source, struct bytes *bytes)
{
    struct layer *layer = CONTAINER_OF(source, struct layer, input);
    if (layer->has_given_head) return read_from(layer, bytes);
    layer->has_given_head = true;
    *bytes = buffer_bytes(&layer->head);
    return ERR_NONE;
}

/* ---- the library ---- */

static la_ssize_t on_read(struct archive *archive, void *context, const void **data)
{
    struct layer *layer = context;
    struct bytes bytes;
    if (read_input(&layer->input, &bytes)) return ARCHIVE_FATAL;
    *data = bytes.data;
    return (la_ssize_t)bytes.size;
}

static la_int64_t on_skip(struct archive *archive, void *context, la_int64_t count)
{
    struct layer *layer = context;
    if (layer->from->skip == NULL || !layer->has_given_head || count <= 0) return 0;
    return (la_int64_t)layer->from->skip(layer->from, (uint64_t)count);
}

static enum err fail(struct layer *layer)
{
    layer->content.why = layer->input.why;
    if (layer->from_err) return layer->from_err;
    const char *said = archive_error_string(layer->archive);
    /* A zstd file may need a decompression window of up to 2 GB. libarchive allows 128 MB and has
     * no option for more, so tell the user how to unpack the file. */
    if (said != NULL && strstr(said, "requires too much memory") != NULL) {
        layer->content.why = "it is compressed by zstd with a window above 128 MB. Unpack it "
                             "first, with zstd -dc --long=31";
        return ERR_UNSUPPORTED;
    }
    snprintf(layer->why, sizeof(layer->why),
             "the archive or its compression is damaged or cut short (%s)",
             said != NULL ? said : "no details");
    layer->content.why = layer->why;
    return layer->is_drained ? ERR_TRUNCATED : ERR_MALFORMED;
}

static enum err read_member(struct byte_source *source, struct bytes *bytes)
{
    struct layer *layer = CONTAINER_OF(source, struct layer, content);
    *bytes = BYTES_EMPTY;
    if (layer->has_ended) return ERR_NONE;
    la_ssize_t size = archive_read_data(layer->archive, layer->slice, BYTE_SOURCE_SLICE_SIZE);
    if (size < 0) return fail(layer);
    *bytes = bytes_of(layer->slice, (size_t)size);
    return ERR_NONE;
}

/* Opens one layer of the input with libarchive. A layer that is not compressed is read as a tar
 * archive, or else as a single file. */
static enum err open_library(struct layer *layer, bool is_compressed)
{
    struct archive *archive = layer->archive = archive_read_new();
    if (archive == NULL) return ERR_NO_MEMORY;
    layer->slice = memory_alloc(BYTE_SOURCE_SLICE_SIZE);
    archive_read_support_format_empty(archive);
    archive_read_support_format_raw(archive);
    if (is_compressed) {
        archive_read_support_filter_zstd(archive);
        archive_read_support_filter_lz4(archive);
    } else {
        archive_read_support_format_tar(archive);
        /* Read on past a tar end-of-archive marker, as in concatenated archives. By default,
         * libarchive silently ignores whatever follows that marker. */
        archive_read_set_format_option(archive, "tar", "read_concatenated_archives", "1");
    }
    int status = archive_read_open2(archive, layer, NULL, on_read, on_skip, NULL);
    return status == ARCHIVE_OK ? ERR_NONE : fail(layer);
}

static enum err next_member(struct layer *layer, struct archive_member *member)
{
    struct archive_entry *entry;
    int status = archive_read_next_header(layer->archive, &entry);
    layer->has_ended = status == ARCHIVE_EOF;
    if (layer->has_ended) return ERR_NONE;
    /* Ignore libarchive's warnings: they are only about a file name that the locale cannot show, or
     * about a file attribute. */
    if (status != ARCHIVE_OK && status != ARCHIVE_WARN) return fail(layer);
    if (archive_format(layer->archive) == ARCHIVE_FORMAT_RAW) return ERR_NONE;
    member->path = archive_entry_pathname(entry);
    if (member->path == NULL) member->path = archive_entry_pathname_utf8(entry);
    if (member->path == NULL) {
        layer->content.why = "the name of a file in the archive cannot be read";
        return ERR_MALFORMED;
    }
    member->is_directory = archive_entry_filetype(entry) == AE_IFDIR;
    member->is_regular =
        archive_entry_filetype(entry) == AE_IFREG && archive_entry_hardlink(entry) == NULL;
    return ERR_NONE;
}

/* ---- the stack of layers ---- */

bool archive_head_is_snapshot(struct bytes head)
{
    return bytes_starts_with(head, BYTES("REDIS00")) || bytes_starts_with(head, BYTES("VALKEY0")) ||
           bytes_starts_with(head, BYTES("VCS\1"));
}

/* Detects a zstd frame (RFC 8878, 3.1), a skippable frame, an lz4 frame or a legacy lz4 frame. */
static bool head_is_zstd_or_lz4(struct bytes head)
{
    bool is_skippable = head.size > 0 && (head.data[0] & 0xf0) == 0x50 &&
                        bytes_starts_with(bytes_from(head, 1), BYTES("\x2a\x4d\x18"));
    return is_skippable || bytes_starts_with(head, BYTES("\x28\xb5\x2f\xfd")) ||
           bytes_starts_with(head, BYTES("\x04\x22\x4d\x18")) ||
           bytes_starts_with(head, BYTES("\x02\x21\x4c\x18"));
}

static struct layer *innermost(const struct archive_reader *reader)
{
    ensure(reader->layer_count > 0);
    return reader->layers[reader->layer_count - 1];
}

static struct byte_source *output_of(struct layer *layer)
{
    if (layer->gzip != NULL) return layer->gzip;
    return layer->archive != NULL ? &layer->content : &layer->input;
}

static enum err read_content(struct byte_source *source, struct bytes *bytes)
{
    struct archive_reader *reader = CONTAINER_OF(source, struct archive_reader, content);
    struct byte_source *output = output_of(innermost(reader));
    enum err err = output->read(output, bytes);
    reader->content.why = output->why;
    return err;
}

static enum err open_layers(struct archive_reader *reader)
{
    for (struct byte_source *from = reader->from; reader->layer_count < LAYERS_MAX;) {
        struct layer *layer = memory_alloc(sizeof(*layer));
        *layer =
            (struct layer){ .input.read = read_input, .from = from, .content.read = read_member };
        reader->layers[reader->layer_count++] = layer;
        enum err err = read_head(layer);
        if (err) return err;
        struct bytes head = buffer_bytes(&layer->head);
        if (gzip_head_matches(head)) {
            layer->gzip = gzip_source_create(&layer->input);
        } else if (head_is_zstd_or_lz4(head)) {
            struct archive_member only = { 0 };
            err = open_library(layer, true);
            if (!err) err = next_member(layer, &only);
            if (err) return err;
        } else {
            /* A plain RDB file bypasses libarchive. That saves a copy, and each piece from a pipe
             * is passed on at once. */
            bool is_file = !reader->reads_tar || head.size == 0 || archive_head_is_snapshot(head);
            return is_file ? ERR_NONE : open_library(layer, false);
        }
        from = output_of(layer);
    }
    output_of(innermost(reader))->why = "it is compressed too often, or damaged";
    return ERR_TOO_LARGE;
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
    for (; reader->layer_count > 0; reader->layer_count--) {
        struct layer *layer = innermost(reader);
        if (layer->archive != NULL) archive_read_free(layer->archive);
        gzip_source_destroy(layer->gzip);
        buffer_fini(&layer->head);
        memory_free(layer->slice);
        memory_free(layer);
    }
    memory_free(reader);
}

enum err archive_reader_next(struct archive_reader *reader, struct archive_member *member)
{
    bool is_first = reader->layer_count == 0;
    *member = (struct archive_member){ .is_regular = true };
    enum err err = is_first ? open_layers(reader) : ERR_NONE;
    struct layer *layer = innermost(reader);
    if (!err && layer->archive != NULL && !layer->has_ended) err = next_member(layer, member);
    reader->content.why = output_of(layer)->why;
    if (err || is_first) return err;
    return layer->archive == NULL || layer->has_ended ? ERR_CLOSED : ERR_NONE;
}

bool archive_reader_lacks_end(const struct archive_reader *reader)
{
    const struct layer *layer = innermost(reader);
    return layer->has_ended &&
           archive_filter_bytes(layer->archive, 0) == archive_read_header_position(layer->archive);
}

struct byte_source *archive_reader_content(struct archive_reader *reader)
{
    return &reader->content;
}
