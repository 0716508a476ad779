/* The tags of one field that any document has, for FT.TAGVALS. Like a scan, the walk works in
 * slices, and sees the documents that were alive when it began. */
#ifndef EIR_SEARCH_INDEX_TAG_WALK_H
#define EIR_SEARCH_INDEX_TAG_WALK_H

#include "search/index/scan.h"

struct tag_walk;

/* Borrows the index. The field must be a TAG field. */
struct tag_walk *tag_walk_create(struct search_index *index, uint32_t field,
                                 const struct search_scope *scope);
void tag_walk_destroy(struct tag_walk *walk); /* at any time; NULL is allowed */
/* SCAN_FAILED: there are more than SEARCH_ROWS_MAX tags. */
enum scan_state tag_walk_step(struct tag_walk *walk, int64_t *work, struct search_error *error);

/* The tags are in the order of their bytes, and are borrowed from the walk. */
size_t tag_walk_count(const struct tag_walk *walk);
struct bytes tag_walk_at(const struct tag_walk *walk, size_t index);

#endif
