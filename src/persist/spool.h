/* A spool: a byte stream that is written once and read by several readers at different speeds. The
 * newest bytes stay in memory; those that slow readers still need go to unlinked files. Only one
 * thread may use it at a time. */
#ifndef EIR_PERSIST_SPOOL_H
#define EIR_PERSIST_SPOOL_H

#include "base/disk.h"
#include "base/list.h"
#include "base/sink.h"

struct spool_options {
    struct disk *disk;   /* borrowed; the disk on which the spool's files are created */
    char name[48];       /* the name of each file, which is unlinked right after its creation */
    size_t memory_usual; /* buffered bytes go to a file once they exceed this size */
    size_t memory_max;   /* the spool's memory limit; a write beyond it fails with ERR_TOO_LARGE */
    /* Borrowed. The size of the files of all spools that share this count, and so a thread. */
    uint64_t *disk_used;
    uint64_t disk_max; /* the limit of `disk_used`; further bytes stay in memory */
};

/* Where the bytes of a spooled stream are, by their position:
 *
 *   0 ... file_start ... memory_start ... end
 *   gone  in the files   in memory             */
struct spool {
    struct sink sink;
    struct spool_options options;
    struct list files; /* owned; oldest first; empty while no bytes of the stream are on disk */
    struct buffer memory;
    size_t memory_reported;
    uint64_t file_start, memory_start, end;
    uint64_t spilled; /* the total number of bytes that this spool has ever written to disk */
    enum err refusal; /* why a write to disk failed; if set, append as little as possible */
};

/* A spool must not move after its init. */
void spool_init(struct spool *spool, const struct spool_options *options);
void spool_fini(struct spool *spool); /* freeing a spool twice is allowed */
/* Reads up to `size` bytes of the spool from position `at`, and appends them to `into`. Reads at
 * least one byte, unless `at` is the end. */
NODISCARD enum err spool_read(struct spool *spool, uint64_t at, size_t size, struct buffer *into);
/* Declares that no reader needs the bytes before `at` any more. */
void spool_release(struct spool *spool, uint64_t at);

#endif
