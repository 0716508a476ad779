/* The only file that uses zlib, whose memory comes from malloc and is not counted.
 *
 * libarchive unpacks gzip too, but skips the CRC and the length at the end of each member
 * (RFC 1952, 2.3.1). A snapshot that was saved with `rdbchecksum no` has no other checksum. */
#include "tools/backup/gzip.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <limits.h>
#include <stdio.h>
#define ZLIB_CONST
#include <zlib.h>

#define MAGIC "\x1f\x8b\x08" /* the first bytes of a gzip file; 0x08 means deflate compression */
/* Adding 16 makes inflateInit2 expect a gzip header and trailer. */
#define GZIP_WBITS (MAX_WBITS + 16)

struct gzip_source {
    struct byte_source content;
    struct byte_source *from; /* borrowed; the compressed input */
    z_stream stream;
    bool is_open;      /* the zlib state in `stream` has been initialized */
    bool is_in_member; /* a gzip file is a series of members, each with its checksum */
    bool skips_rest;
    bool has_ended;
    char why[200];
    char slice[BYTE_SOURCE_SLICE_SIZE];
};

bool gzip_head_matches(struct bytes head)
{
    return bytes_starts_with(head, BYTES(MAGIC));
}

static enum err fail(struct gzip_source *gzip, enum err err, const char *cause)
{
    snprintf(gzip->why, sizeof(gzip->why), "its gzip compression is damaged or cut short (%s)",
             cause != NULL ? cause : "no details");
    gzip->content.why = gzip->why;
    return err;
}

static enum err refill(struct gzip_source *gzip)
{
    struct bytes bytes;
    enum err err = gzip->from->read(gzip->from, &bytes);
    gzip->content.why = gzip->from->why;
    if (err) return err;
    ensure(bytes.size <= UINT_MAX);
    gzip->stream.next_in = (const Bytef *)bytes.data;
    gzip->stream.avail_in = (uInt)bytes.size;
    if (bytes.size > 0) return ERR_NONE;
    if (gzip->is_in_member) return fail(gzip, ERR_TRUNCATED, "unexpected end of file");
    gzip->has_ended = true;
    return ERR_NONE;
}

static enum err unpack(struct gzip_source *gzip)
{
    z_stream *stream = &gzip->stream;
    /* Like gzip(1), skip the bytes after the last compressed stream, such as tar's zero padding.
     * They are still read, since an enclosing compression layer has its checksum at the end. */
    if (!gzip->is_in_member && stream->next_in[0] != (Bytef)MAGIC[0]) gzip->skips_rest = true;
    if (gzip->skips_rest) {
        stream->avail_in = 0;
        return ERR_NONE;
    }
    int status = inflate(stream, Z_NO_FLUSH);
    gzip->is_in_member = status != Z_STREAM_END;
    if (status == Z_STREAM_END) status = inflateReset(stream);
    if (status == Z_MEM_ERROR) return ERR_NO_MEMORY;
    return status == Z_OK ? ERR_NONE : fail(gzip, ERR_MALFORMED, stream->msg);
}

static enum err read_content(struct byte_source *source, struct bytes *bytes)
{
    struct gzip_source *gzip = CONTAINER_OF(source, struct gzip_source, content);
    z_stream *stream = &gzip->stream;
    *bytes = BYTES_EMPTY;
    if (!gzip->is_open) return ERR_NO_MEMORY;
    stream->next_out = (Bytef *)gzip->slice;
    stream->avail_out = sizeof(gzip->slice);
    /* Read more compressed input whenever zlib has used up its input. That cannot hit the end of
     * the file while zlib still holds back output for lack of buffer space, because the gzip
     * trailer would then still be unread. */
    while (!gzip->has_ended && stream->avail_out == sizeof(gzip->slice)) {
        enum err err = stream->avail_in == 0 ? refill(gzip) : unpack(gzip);
        if (err) return err;
    }
    *bytes = bytes_of(gzip->slice, sizeof(gzip->slice) - stream->avail_out);
    return ERR_NONE;
}

struct byte_source *gzip_source_create(struct byte_source *from)
{
    struct gzip_source *gzip = memory_alloc_zero(sizeof(*gzip));
    gzip->content.read = read_content;
    gzip->from = from;
    gzip->is_open = inflateInit2(&gzip->stream, GZIP_WBITS) == Z_OK;
    return &gzip->content;
}

void gzip_source_destroy(struct byte_source *source)
{
    if (source == NULL) return;
    struct gzip_source *gzip = CONTAINER_OF(source, struct gzip_source, content);
    if (gzip->is_open) inflateEnd(&gzip->stream);
    memory_free(gzip);
}
