/* The vectors of one field of an index, and the exact scan over them. Documents are named by their
 * ids (index.h), which begin at 1, rise, and are never used twice. A document may have several
 * vectors, of which the nearest counts. */
#ifndef EIR_SEARCH_VECTOR_VECTORS_H
#define EIR_SEARCH_VECTOR_VECTORS_H

#include "search/document.h"

struct vector_store;

struct vector_store *vector_store_create(const struct vector_options *options);
/* It may run on any thread. No scan may be open. */
void vector_store_destroy(struct vector_store *store);

/* Whether the live document `id` has exactly these vectors. `count` may be 0. */
bool vector_store_holds(const struct vector_store *store, uint64_t id,
                        const struct search_value *values, size_t count);
/* Gives the new document `id` copies of these vectors, and kills those of `old_id`, the document
 * that it replaces (0: none). `count` may be 0. Unchanged vectors keep their place, unless an open
 * scan still knows them by the old id. */
void vector_store_put(struct vector_store *store, uint64_t old_id, uint64_t id,
                      const struct search_value *values, size_t count, int64_t *work);
/* Kills a document's vectors, if it has any. It only searches and marks, so the gate can call it.
 */
void vector_store_kill(struct vector_store *store, uint64_t id);

/* Whether vector_store_tidy can give memory back now. What an open scan may still read has to wait
 * for the end of that scan. A tidy store has less than an eighth of dead vectors. */
bool vector_store_is_untidy(const struct vector_store *store);
void vector_store_tidy(struct vector_store *store, int64_t *work);

/* Both take constant time. The dead bytes are among the bytes, and include the copy of a merge. */
size_t vector_store_bytes(const struct vector_store *store);
size_t vector_store_dead_bytes(const struct vector_store *store);

/* A scan measures the distances from one vector. It sees the documents that were alive when it was
 * created, under the ids that they had then, whatever is put, killed or tidied between its calls.
 * A distance is never NaN, but may be infinite. */
struct vector_scan;

struct vector_hit {
    uint64_t id;
    double distance;
};

/* Borrows the store, and copies `query`, which has the type and size of the field. */
struct vector_scan *vector_scan_create(struct vector_store *store, struct bytes query);
void vector_scan_destroy(struct vector_scan *scan); /* NULL is allowed */

/* The distance of one document. False: the scan sees no vector of it. */
bool vector_scan_distance(struct vector_scan *scan, uint64_t id, double *distance, int64_t *work);
/* Writes the next documents to `hits`, until `capacity` or `work` is used up, and returns their
 * number, which may be 0 before the end. Each comes once, and not in the order of the ids. */
size_t vector_scan_next(struct vector_scan *scan, struct vector_hit *hits, size_t capacity,
                        int64_t *work);
bool vector_scan_is_done(const struct vector_scan *scan);
/* Lets vector_scan_next begin again with the same documents. */
void vector_scan_rewind(struct vector_scan *scan);

#endif
