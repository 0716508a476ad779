/* The words of a definition: reading them into its struct, and writing them from it. Only
 * definition.c uses this. */
#ifndef EIR_SEARCH_SCHEMA_H
#define EIR_SEARCH_SCHEMA_H

#include "search/arguments.h"
#include "search/definition.h"

/* Both fill a definition whose texts stay borrowed from the arguments. The first reads an FT.CREATE
 * from the name on into a struct that is all zero, and the second appends fields. */
bool schema_read(struct search_definition *definition, struct arguments *arguments);
bool schema_read_fields(struct search_definition *definition, struct arguments *arguments);

/* Sets `arguments`, `argument_count` and `texts` of `into` to the words that define `from`. */
void schema_write(const struct search_definition *from, struct search_definition *into);

/* Returns the place in `by_name` where a field with this name stands, or would stand. */
size_t schema_place_of(const struct search_definition *definition, struct bytes name,
                       bool *is_there);

#endif
