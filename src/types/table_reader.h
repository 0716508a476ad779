/* The reader (value_reader.h) of a hash or set that is a bucket table. */
#ifndef EIR_TYPES_TABLE_READER_H
#define EIR_TYPES_TABLE_READER_H

#include "base/table.h"
#include "types/value_reader.h"

/* How the reader handles the table's entries. */
struct table_entry_kind {
    void *(*copy)(const void *entry);
    table_release destroy;
    size_t (*memory)(const void *entry);
};

/* `table` is the place of the table's pointer in `value`, and the table is not empty. */
struct value_reader *table_reader_open(void *value, struct value_reader **first,
                                       struct table *const *table, const struct table_rules *rules,
                                       const struct table_entry_kind *kind);
void table_reader_close(struct value_reader *base);

/* Returns the next entry, or NULL at the end. It is borrowed until the table changes or a further
 * entry is passed. */
const void *table_reader_peek(struct value_reader *base);
/* Passes the entry that table_reader_peek has just returned. */
void table_reader_pass(struct value_reader *base);

/* Call the first before an entry is changed or removed, and the second after one was added or
 * changed. `hash` is the hash of the entry's key. */
void table_readers_before_change(struct value_reader *first, uint64_t hash, const void *entry);
void table_readers_after_change(struct value_reader *first, uint64_t hash, void *entry);

#endif
