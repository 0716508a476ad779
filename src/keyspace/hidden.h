/* Hidden slots: slots that are being imported, whose keys are here but still belong to another
 * node.
 *
 * Their keys can be looked up by name and are included in snapshots. They are not scanned, picked
 * at random, expired or evicted: the owner may still read a key or extend its TTL, and its writes
 * must find the same data here as they did there. */
#ifndef EIR_KEYSPACE_HIDDEN_H
#define EIR_KEYSPACE_HIDDEN_H

#include "keyspace/keyspace.h"

void keyspace_hide_slot(struct keyspace *keyspace, uint32_t slot, bool is_hidden);
bool keyspace_key_is_hidden(const struct keyspace *keyspace, uint32_t db, struct bytes key);
/* Returns a bit for each slot, set if it is hidden, or NULL if none is. Borrowed. */
const uint8_t *keyspace_hidden_slots(const struct keyspace *keyspace);
/* Like keyspace_count and keyspace_database_stats_read, but without the keys of hidden slots, which
 * are still being imported. */
size_t keyspace_shown_count(const struct keyspace *keyspace, uint32_t db);
void keyspace_shown_stats_read(const struct keyspace *keyspace, uint32_t db, time_ms wall_ms,
                               struct keyspace_database_stats *stats);

#endif
