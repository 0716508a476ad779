/* Records and comment lines, taken from a file through a window.
 *
 * Stricter than the parser of requests, for every byte that it lets pass is one where damage goes
 * unseen; and it knows where the file ends, so that a length which lies takes no memory. */
#ifndef EIR_PERSIST_AOF_RECORD_H
#define EIR_PERSIST_AOF_RECORD_H

#include "base/disk.h"

struct aof_window {
    struct file *file; /* borrowed */
    uint64_t end;      /* nothing is read from here on */
    uint64_t start;    /* where `held` begins in the file */
    struct buffer held;
};

/* What is held from `at` on; may be nothing. */
static inline struct bytes aof_window_at(const struct aof_window *window, uint64_t at)
{
    if (at < window->start || at >= window->start + window->held.size) return BYTES_EMPTY;
    return bytes_from(buffer_bytes(&window->held), (size_t)(at - window->start));
}

/* Holds `size` bytes from `at` on, or all up to the end. What lay before `at` may go. */
NODISCARD enum err aof_window_hold(struct aof_window *window, uint64_t at, uint64_t size);

enum aof_shape {
    AOF_COMMAND,
    AOF_COMMENT,
    AOF_SHORT, /* sound as far as it goes: it has at least `size` bytes */
    AOF_BAD,   /* which shows after `size` bytes */
};

/* All zero is valid; used again and again. */
struct aof_record {
    uint64_t size;
    struct bytes *argv; /* owned; the words are borrowed from the input */
    uint32_t argc;
    size_t capacity;
};

void aof_record_fini(struct aof_record *record);
enum aof_shape aof_record_parse(struct bytes input, struct aof_record *record);
/* The one at `at`, with all from `kept` on still in the window. AOF_SHORT: the file ends in it. */
NODISCARD enum err aof_record_read(struct aof_window *window, uint64_t kept, uint64_t at,
                                   struct aof_record *record, enum aof_shape *shape);

#endif
