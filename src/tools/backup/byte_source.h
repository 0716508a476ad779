/* Bytes that are read from start to end: a file, a pipe, or what a decompressor makes of one. */
#ifndef EIR_TOOLS_BACKUP_BYTE_SOURCE_H
#define EIR_TOOLS_BACKUP_BYTE_SOURCE_H

#include "base/bytes.h"
#include "base/err.h"

/* How many bytes of a backup are read at a time. A server processes that many in a few
 * milliseconds. */
#define BYTE_SOURCE_SLICE_SIZE (256 * KIB)

/* Each kind of byte source embeds this struct. */
struct byte_source {
    /* Sets `bytes` to the next bytes, which are valid until the next call. They are empty at the
     * end of the source. */
    enum err (*read)(struct byte_source *source, struct bytes *bytes);
    /* Skips at most `count` bytes, and returns how many it skipped. This function pointer is NULL
     * if the source cannot skip. */
    uint64_t (*skip)(struct byte_source *source, uint64_t count);
    const char *why; /* explains a read error, if there is more to say than err_text gives */
};

/* Returns a borrowed clause that explains a read error to the user. */
static inline const char *byte_source_why(const struct byte_source *source, enum err err)
{
    return source->why != NULL ? source->why : err_text(err);
}

#endif
