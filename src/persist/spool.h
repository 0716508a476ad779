/* A spool: a byte stream that is written once and read by several readers at different speeds. The
 * newest bytes stay in memory; those that slow readers still need go to an unlinked file. Only one
 * thread may use it at a time. */
#ifndef EIR_PERSIST_SPOOL_H
#define EIR_PERSIST_SPOOL_H

#include "base/disk.h"
#include "base/sink.h"

struct spool_options {
    struct disk *disk;   /* borrowed */
    char name[48];       /* of the file, which is unlinked right after creation */
    size_t memory_usual; /* beyond this size, the bytes in memory go to the file */
    uint64_t file_max;   /* the file's limit; further bytes stay in memory */
    size_t memory_max;   /* a write that needs more memory fails with ERR_TOO_LARGE */
};

/* Where the bytes of a spooled stream are, by their position:
 *
 *   0 ... file_start ... memory_start ... end
 *   gone  in the file    in memory             */
struct spool {
    struct sink sink;
    struct spool_options options;
    struct file *file; /* owned; NULL while no bytes of the stream are on disk */
    struct buffer memory;
    size_t memory_reported;
    uint64_t file_start, memory_start, end;
    uint64_t spilled; /* total bytes ever written to a file */
    enum err refusal; /* why spilling failed; the caller should write as little as possible */
};

void spool_init(struct spool *spool, const struct spool_options *options);
void spool_fini(struct spool *spool); /* may be repeated */
/* Appends up to `size` bytes from position `at`; at least one, unless `at` is the end. */
NODISCARD enum err spool_read(struct spool *spool, uint64_t at, size_t size, struct buffer *into);
/* Declares that no reader needs the bytes before `at` any more. */
void spool_release(struct spool *spool, uint64_t at);

#endif
