/* The lifetime of an index's words and tags. */
#ifndef EIR_SEARCH_INDEX_INDEX_TERMS_H
#define EIR_SEARCH_INDEX_INDEX_TERMS_H

#include "search/index/index_inside.h"

/* `hash` is the text's dictionary_hash. */
struct search_term *index_find_or_add_word(struct search_index *index, uint64_t hash,
                                           struct bytes text, int64_t *work);
struct search_term *index_find_or_add_tag(struct search_index *index, uint32_t field,
                                          struct bytes text, int64_t *work);

/* Takes a term without postings out of its dictionary. Open scans may point at it, and it is then
 * freed later, by the next two. */
void index_retire_term(struct search_index *index, struct search_dictionary *dictionary,
                       struct search_term *term);
bool index_can_free_term(const struct search_index *index);
void index_free_term(struct search_index *index);

#endif
