/* Hidden slots: hiding and showing a slot, and key counts without hidden keys.
 *
 * Hiding adds no cost to writes. When active expiry finds a hidden slot in an expiry index, it
 * postpones that slot's deadline (DUE_PUT_OFF). Showing the slot restores the deadline. */
#include "keyspace/hidden.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "keyspace/internal.h"

static void resume_expiry(struct keyspace *keyspace, uint32_t db, uint32_t slot)
{
    struct database *database = keyspace_database(keyspace, db);
    if (database->count == 0) return;
    database_take_up(database, slot);
    items_take_up(database->items, slot);
    minima_lower(&keyspace->ends, db,
                 MIN(database_due_ms(database), items_due_ms(database->items)));
}

void keyspace_hide_slot(struct keyspace *keyspace, uint32_t slot, bool is_hidden)
{
    ensure(keyspace->is_clustered && slot < SLOT_COUNT);
    if (slot_is_hidden(keyspace, slot) == is_hidden) return;
    keyspace->hidden[slot / 8] ^= (uint8_t)(1u << slot % 8);
    keyspace->hidden_count += is_hidden ? 1 : -1;
    for (uint32_t db = 0; db < keyspace->database_count && !is_hidden; db++)
        resume_expiry(keyspace, db, slot);
}

bool keyspace_key_is_hidden(const struct keyspace *keyspace, uint32_t db, struct bytes key)
{
    return keyspace->hidden_count > 0 &&
           slot_is_hidden(keyspace, keyspace_slot_of(keyspace, db, key));
}

const uint8_t *keyspace_hidden_slots(const struct keyspace *keyspace)
{
    return keyspace->hidden_count > 0 ? keyspace->hidden : NULL;
}

size_t keyspace_shown_count(const struct keyspace *keyspace, uint32_t db)
{
    size_t count = keyspace_count(keyspace, db);
    for (uint32_t slot = 0; keyspace->hidden_count > 0 && count > 0 && slot < SLOT_COUNT; slot++)
        if (slot_is_hidden(keyspace, slot)) count -= keyspace_slot_count(keyspace, db, slot);
    return count;
}

void keyspace_shown_stats_read(const struct keyspace *keyspace, uint32_t db, time_ms wall_ms,
                               struct keyspace_database_stats *stats)
{
    const struct database *database = keyspace_database(keyspace, db);
    keyspace_database_stats_read(keyspace, db, wall_ms, stats);
    if (keyspace->hidden_count == 0 || database->count == 0) return;
    for (uint32_t slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_is_hidden(keyspace, slot)) continue;
        stats->keys -= keyspace_slot_count(keyspace, db, slot);
        stats->volatile_keys -= database_volatile_in(database, slot);
        stats->keys_with_items -= items_count_in(database->items, slot);
    }
    if (stats->volatile_keys == 0) stats->ttl_average_ms = 0;
}
