/* Reading AOF records and comment lines through a window into the file.
 *
 * This parser is stricter than the request parser, because damage goes undetected in any byte that
 * is not checked. It also knows the file size, so a corrupt length allocates no memory. */
#ifndef EIR_PERSIST_AOF_RECORD_H
#define EIR_PERSIST_AOF_RECORD_H

#include "base/disk.h"

struct aof_window {
    struct file *file; /* borrowed; the AOF file being read */
    uint64_t end;      /* the file offset at which reading stops */
    uint64_t start;    /* the file offset of the first byte in the buffer `held` */
    struct buffer held;
};

/* Returns the buffered bytes of the AOF from the file offset `at` on. The result is empty if that
 * offset is not buffered. */
static inline struct bytes aof_window_at(const struct aof_window *window, uint64_t at)
{
    if (at < window->start || at >= window->start + window->held.size) return BYTES_EMPTY;
    return bytes_from(buffer_bytes(&window->held), (size_t)(at - window->start));
}

/* Buffers `size` bytes of the AOF from the offset `at` on, or fewer if the file ends. Buffered
 * bytes before `at` may be dropped. */
NODISCARD enum err aof_window_hold(struct aof_window *window, uint64_t at, uint64_t size);

enum aof_shape {
    AOF_COMMAND,
    AOF_COMMENT,
    AOF_SHORT, /* the record is valid so far but incomplete: it needs at least `size` bytes */
    AOF_BAD,   /* the AOF record is invalid, which was detected after `size` bytes */
};

/* A parsed AOF record. A zeroed struct is valid, and can be reused for many records. */
struct aof_record {
    uint64_t size;
    struct bytes *argv; /* owned array of the command's arguments, which point into the input */
    uint32_t argc;
    size_t capacity;
};

void aof_record_fini(struct aof_record *record);
enum aof_shape aof_record_parse(struct bytes input, struct aof_record *record);
/* Reads the AOF record at file offset `at`. The read buffer `window` keeps the bytes from offset
 * `kept` on. `*shape` is AOF_SHORT if the file ends inside the record. */
NODISCARD enum err aof_record_read(struct aof_window *window, uint64_t kept, uint64_t at,
                                   struct aof_record *record, enum aof_shape *shape);

#endif
