/* The memory and the error of one aggregation, or of any other use of expressions.
 *
 * All that grows with the data is taken here, and checked against a limit first. The first error
 * stays, and appends do nothing after it. So a caller may build a whole row, and look once before
 * it uses what it has built. */
#ifndef EIR_SEARCH_AGGREGATE_WORKSPACE_H
#define EIR_SEARCH_AGGREGATE_WORKSPACE_H

#include "base/buffer.h"
#include "base/hash.h"
#include "search/limits.h"

/* All zero but for `quota` is empty. Only tables need `hash_key`. */
struct workspace {
    struct memory_quota *quota; /* borrowed; each workspace may have SEARCH_SMALL_SIZE_MAX anyway */
    size_t bytes;               /* its part of the quota's */
    struct hash_key hash_key;
    /* Only for 0.6: a node of that release takes part, so slots, encodings and results are its. */
    bool has_older_member;
    bool has_failed;
    struct search_error error;
    int64_t row_work;         /* since the last workspace_end_row */
    struct row_text *texts;   /* owned; what workspace_keep has kept for this row */
    struct buffer unfinished; /* for any text that is being built, until it is kept */
    struct buffer folded;     /* one sort key; only the limit on a row's work bounds it */
};

/* Frees the workspace's own memory, and gives its whole part back to the quota. */
void workspace_fini(struct workspace *space);
/* Keeps the first error. Returns false. */
bool workspace_fail(struct workspace *space, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* These count memory that the caller allocates. False: the workspace has failed. */
bool workspace_take(struct workspace *space, size_t size);
void workspace_give(struct workspace *space, size_t size);
/* NULL: the workspace has failed. A block that lasts to the end only needs memory_free. */
void *workspace_alloc(struct workspace *space, size_t size);
void workspace_free(struct workspace *space, void *block, size_t size);
/* Like buffer_reserve, but NULL if the workspace has failed. */
char *workspace_reserve(struct workspace *space, struct buffer *buffer, size_t more);
void workspace_append(struct workspace *space, struct buffer *buffer, struct bytes bytes);
/* Frees a buffer that has grown by those two, and leaves it empty. */
void workspace_release(struct workspace *space, struct buffer *buffer);

/* ---- One row. It is worked off in one step, so its work has a limit ---- */

/* Returns a copy that lasts until the end of the row; an empty one after a failure. */
struct bytes workspace_keep(struct workspace *space, struct bytes text);
/* Counts work on `size` bytes, and some for the call. False: the workspace has failed. */
bool workspace_spend(struct workspace *space, size_t size);
/* Frees the row's copies, and subtracts its work. */
void workspace_end_row(struct workspace *space, int64_t *work);

#endif
