/* Skips a value in an RDB file, in constant memory: only its length fields are read. */
#ifndef EIR_PERSIST_RDB_SKIP_H
#define EIR_PERSIST_RDB_SKIP_H

#include "persist/internal.h"

/* The deepest nesting in a skipped RDB value: a stream's groups, their consumers, and their pending
 * ids. */
#define RDB_SKIP_DEPTH 3

struct rdb_skip {
    const char *layout; /* a format string for the fields of the RDB value still to be skipped */
    uint64_t left;      /* remaining bytes of the string that is being skipped */
    uint64_t size;      /* the uncompressed size of all strings skipped so far */
    unsigned depth;
    struct {
        const char *start;
        uint64_t count;
    } loops[RDB_SKIP_DEPTH];
};

/* Format strings that describe the parts of an RDB file other than values, so that these can be
 * skipped. rdb_skip.c has the syntax. */
#define RDB_LAYOUT_MODULE_AUX   "m"
#define RDB_LAYOUT_KEY_METADATA "(4m)"

/* Begins to skip data. `layout` is an RDB_LAYOUT_ constant, or the layout of a type's codec. */
void rdb_skip_begin(struct rdb_skip *skip, const char *layout);
/* Skips one token, or as much of a string as the input holds. */
enum rdb_token rdb_skip_step(struct rdb_skip *skip, struct rdb_cursor *cursor);
bool rdb_skip_is_done(const struct rdb_skip *skip);

#endif
