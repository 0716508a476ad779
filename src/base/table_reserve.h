/* Grows a hash table in advance, for entries that are about to be added. */
#ifndef EIR_BASE_TABLE_RESERVE_H
#define EIR_BASE_TABLE_RESERVE_H

#include "base/table.h"

/* Grows the hash table in advance to the size for `count` entries. Growing splits buckets, which is
 * cheap while they are empty. The table must hold an entry already, and should then be filled, or
 * destroyed. */
void table_reserve(struct table *table, const struct table_rules *rules, size_t count);

#endif
