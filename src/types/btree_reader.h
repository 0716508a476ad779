/* The reader (value_reader.h) of a large sorted set. It yields the elements in their order, in
 * which they load fastest. */
#ifndef EIR_TYPES_BTREE_READER_H
#define EIR_TYPES_BTREE_READER_H

#include "base/table.h"
#include "types/btree.h"
#include "types/value_reader.h"

/* `tree` lies in `value`, and is not empty. `rules` find an element by its member. */
struct value_reader *btree_reader_open(void *value, struct value_reader **first,
                                       const struct btree *tree, const struct table_rules *rules);
void btree_reader_close(struct value_reader *base);

/* Returns the next element's score and member, borrowed until the next call; NULL at the end. All
 * calls for one reader must ask for the same direction. */
const struct btree_bound *btree_reader_next(struct value_reader *base, bool is_descending);

/* Call the first before an element gets another score or is freed, and the second after one was
 * added or got another score. `hash` is the hash of its member. */
void btree_readers_before_change(struct value_reader *first, uint64_t hash,
                                 const struct element *element);
void btree_readers_after_change(struct value_reader *first, uint64_t hash, struct element *element);

#endif
