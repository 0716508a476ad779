/* The contents of one index: its documents, and what finds them. It is derived from the keys, and
 * knows nothing of when they change (catalog.h).
 *
 * A document has a rising id. If its texts or vectors change, it gets a new one, and the old one is
 * dead. Dead entries are removed in slices. */
#ifndef EIR_SEARCH_INDEX_INDEX_H
#define EIR_SEARCH_INDEX_INDEX_H

#include "base/hash.h"
#include "search/vector/vectors.h"

struct search_index;

/* Borrows the definition for as long as the index lives. */
struct search_index *search_index_create(const struct search_definition *definition,
                                         const struct hash_key *hash_key);
/* Gives the index a definition that has more fields, and is otherwise the same. Its documents get
 * their values in those when they are put again. It gives up one that it is writing. */
void search_index_extend(struct search_index *index, const struct search_definition *definition);
/* It may run on any thread, and needs the definition no more. No scan may be open. */
void search_index_destroy(struct search_index *index);

/* Adds the key's document, or replaces it. If only its numbers, tags or expiry have changed, it
 * mostly keeps its id (index_change.h).
 *
 * A large document is only copied. The index is then *writing* it, and takes no other until
 * search_index_write_on has finished that. Until then the key keeps its old document. */
void search_index_put(struct search_index *index, struct bytes key, uint32_t slot,
                      const struct search_document *document, int64_t *work);
void search_index_write_on(struct search_index *index, int64_t *work);
bool search_index_is_writing(const struct search_index *index);
bool search_index_is_writing_key(const struct search_index *index, struct bytes key);
struct bytes search_index_writing_key(const struct search_index *index); /* it must be writing */
size_t search_index_writing_size(const struct search_index *index);      /* of the copy, or 0 */

/* These also give up a document that is being written, and return whether anything has changed.
 * The first kills the key's document in constant time, so the gate can call it. The others kill all
 * documents of a slot, or of the slots whose bits are set, without visiting them. */
bool search_index_remove(struct search_index *index, struct bytes key);
bool search_index_drop_slot(struct search_index *index, uint32_t slot);
bool search_index_drop_slots(struct search_index *index, const uint8_t *slots);
/* Whether it has only dead entries, or none. */
bool search_index_is_empty(const struct search_index *index);
bool search_index_has(const struct search_index *index, struct bytes key);
/* Visits up to `count` keys of live documents from `cursor` on, beginning at 0. A key that gets a
 * new id meanwhile comes again. Returns the next cursor, or 0 at the end. */
typedef void (*search_visit)(void *context, struct bytes key);
uint64_t search_index_scan_keys(const struct search_index *index, uint64_t cursor, size_t count,
                                search_visit visit, void *context);

/* Whether search_index_tidy has work: removing dead entries, or merging. */
bool search_index_is_untidy(const struct search_index *index);
void search_index_tidy(struct search_index *index, int64_t *work);

/* The same for building and repairing the graphs of its HNSW fields. */
bool search_index_has_graph_work(const struct search_index *index, struct graph_policy policy);
void search_index_build_graphs(struct search_index *index, struct graph_policy policy,
                               int64_t *work);
/* Borrowed; NULL if the field has another type. */
struct vector_store *search_index_vectors(const struct search_index *index, size_t field);

struct search_index_stats {
    uint64_t document_count, max_id, term_count, record_count;
    size_t bytes;        /* all of the index; cheap enough to ask after each eviction */
    size_t dead_bytes;   /* of those: what tidying will give back, and the copies of a merge */
    size_t vector_bytes; /* of those */
    struct graph_totals graphs; /* their bytes are among those three too */
};
/* The documents in the slots whose bits are set. */
uint64_t search_index_count_in_slots(const struct search_index *index, const uint8_t *slots);
void search_index_stats_read(const struct search_index *index, struct search_index_stats *stats);
/* Adds to the bytes of each slot its share of the index's live memory. Returns how many have one.
 */
size_t search_index_charge_slots(const struct search_index *index, uint64_t *slot_bytes);

#endif
