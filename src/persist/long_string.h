/* Writing an RDB string whose content comes in pieces. */
#ifndef EIR_PERSIST_LONG_STRING_H
#define EIR_PERSIST_LONG_STRING_H

#include "base/buffer.h"

struct rdb_writer;

/* A zeroed struct is between two strings. */
struct long_string {
    size_t size, done;    /* the bytes of the string, and those of its pieces so far */
    bool is_packing;      /* nothing of the string is written yet */
    struct buffer packed; /* its pieces so far, compressed */
    size_t reported;      /* what is counted as snapshot memory */
};

/* The string is compressed if the writer compresses now, and if that makes it shorter. */
void long_string_begin(struct long_string *string, struct rdb_writer *out, size_t size);
void long_string_put(struct long_string *string, struct rdb_writer *out, struct bytes piece);
void long_string_fini(struct long_string *string);

#endif
