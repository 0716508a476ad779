/* The vectors of one field of an index, and the exact scan over them. Documents are named by their
 * ids (index.h). A document may have several vectors, of which the nearest counts. */
#ifndef EIR_SEARCH_VECTORS_H
#define EIR_SEARCH_VECTORS_H

#include "search/definition.h"

struct vector_store;

struct vector_store *vector_store_create(const struct vector_options *options);
void vector_store_destroy(struct vector_store *store);

#endif
