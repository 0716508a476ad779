/* Slots whose keys are here but still another node's, while they are imported.
 *
 * Their keys are found by name and stand in snapshots, but are not scanned, drawn, expired or
 * evicted: the owner may yet prolong or read one, and its changes must meet what they met there. */
#ifndef EIR_KEYSPACE_HIDDEN_H
#define EIR_KEYSPACE_HIDDEN_H

#include "keyspace/keyspace.h"

void keyspace_hide_slot(struct keyspace *keyspace, uint32_t slot, bool is_hidden);
bool keyspace_key_is_hidden(const struct keyspace *keyspace, struct bytes key);
/* keyspace_count and keyspace_database_stats_read, without what is hidden. */
size_t keyspace_shown_count(const struct keyspace *keyspace, uint32_t db);
void keyspace_shown_stats_read(const struct keyspace *keyspace, uint32_t db, time_ms wall_ms,
                               struct keyspace_database_stats *stats);

#endif
