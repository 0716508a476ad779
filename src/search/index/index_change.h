/* Changing a document's numbers, tags and expiry in place, so that its texts and vectors cost
 * nothing.
 *
 * The new values are entered under the old id at once. The old entries stay for as long as the old
 * record does (doc_table.h). Meanwhile a scan checks what it finds against the record that it sees.
 */
#ifndef EIR_SEARCH_INDEX_INDEX_CHANGE_H
#define EIR_SEARCH_INDEX_INDEX_CHANGE_H

#include "search/index/index_inside.h"

/* A field with more numbers does not change in place, which takes one step. */
#define CHANGED_NUMBERS_MAX 64

/* False if so many tags differ that indexing the document anew takes less time. */
bool index_change_is_cheap(const struct search_index *index, const struct search_doc *old,
                           const struct doc_facts *facts);
/* The facts have the digest and the slot of `old`, and need no size and no count of records. This
 * adopts their references to tag values. */
void index_change(struct search_index *index, struct search_doc *old, struct doc_facts *facts,
                  int64_t *work);
/* Removes the entries that only this version has, and frees it. */
void index_free_version(struct search_index *index, struct search_doc *version, int64_t *work);

/* These two are for a field of which index_has_versions is true. */

/* Takes `count` places of ids that the tag's postings have. Keeps those of documents that had the
 * tag when the snapshot began, and returns their number. */
uint32_t index_keep_tagged(const struct search_index *index, const struct doc_snapshot *snapshot,
                           uint32_t field, const struct search_term *tag, struct id_batch batch,
                           uint8_t *places, uint32_t count, int64_t *work);
/* Whether the pair, which the field's tree has, was true of its document at that time. */
bool index_saw_number(const struct search_index *index, const struct doc_snapshot *snapshot,
                      uint32_t field, struct tree_pair pair, int64_t *work);

#endif
