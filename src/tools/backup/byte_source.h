/* Bytes that are read from start to end: a file, a pipe, or what a decompressor makes of one. */
#ifndef EIR_TOOLS_BACKUP_BYTE_SOURCE_H
#define EIR_TOOLS_BACKUP_BYTE_SOURCE_H

#include "base/bytes.h"
#include "base/err.h"

#define BYTE_SOURCE_SLICE_SIZE (256 * KIB) /* a few milliseconds of a server's time */

/* Each kind of byte source embeds this struct. */
struct byte_source {
    /* Sets `bytes` to the next bytes, which are valid until the next call. They are empty at the
     * end of the source. */
    enum err (*read)(struct byte_source *source, struct bytes *bytes);
    /* Skips at most `count` bytes, and returns their number. NULL if the source cannot skip. */
    uint64_t (*skip)(struct byte_source *source, uint64_t count);
    const char *why; /* after an error, if there is more to say than err_text */
};

/* Returns a borrowed clause that explains a read error to the user. */
static inline const char *byte_source_why(const struct byte_source *source, enum err err)
{
    return source->why != NULL ? source->why : err_text(err);
}

#endif
