/* Whole databases and slots: emptied, exchanged, taken over, each in constant time. */
#include "base/ensure.h"
#include "base/memory.h"
#include "base/table_inline.h"
#include "keyspace/internal.h"
#include "keyspace/snapshot_iterator_internal.h"

/* Which watched keys a change of many keys concerns. */
struct reach {
    const struct keyspace *first;
    const struct keyspace *second; /* NULL: none */
    uint32_t first_db, second_db;
    int32_t slot; /* -1: all */
    time_ms wall_ms;
};

static enum presence find_in(const struct keyspace *keyspace, uint32_t db, struct bytes bytes,
                             const struct reach *reach)
{
    struct key key = keyspace_key(keyspace, db, bytes);
    if (reach->slot >= 0 && key.slot != (uint32_t)reach->slot) return KEY_ABSENT;
    struct table_cell *cell = gate_cell(keyspace, &key);
    if (cell == NULL) return KEY_ABSENT;
    return entry_is_expired(table_cell_entry(cell), reach->wall_ms) ? KEY_EXPIRED : KEY_ALIVE;
}

static enum presence find_in_reach(const void *context, struct bytes key)
{
    const struct reach *reach = context;
    enum presence first = find_in(reach->first, reach->first_db, key, reach);
    if (reach->second == NULL) return first;
    return MAX(first, find_in(reach->second, reach->second_db, key, reach));
}

struct departure {
    const struct keyspace *keyspace;
    uint32_t db;
    bool (*has_left)(const void *context, uint32_t slot);
    const void *context;
};

static enum presence find_departed(const void *context, struct bytes key)
{
    const struct departure *departure = context;
    uint32_t slot = keyspace_slot_of(departure->keyspace, departure->db, key);
    return departure->has_left(departure->context, slot) ? KEY_ALIVE : KEY_ABSENT;
}

void keyspace_abandon_watches(struct keyspace *keyspace,
                              bool (*has_left)(const void *context, uint32_t slot),
                              const void *context)
{
    for (uint32_t db = 0; db < keyspace->database_count && keyspace->watches.count > 0; db++) {
        struct departure departure = { keyspace, db, has_left, context };
        watches_touch_found(&keyspace->watches, db, find_departed, &departure);
    }
}

static void tell_flushed(struct keyspace *keyspace, const struct access *access, uint32_t db,
                         int32_t slot)
{
    if (access->changes != NULL && keyspace->told_kinds >> CHANGE_FLUSHED & 1)
        changes_append(access->changes, CHANGE_FLUSHED, db, slot, BYTES_EMPTY);
}

size_t keyspace_flush(struct keyspace *keyspace, const struct access *access, uint32_t db)
{
    struct reach reach = {
        .first = keyspace, .first_db = db, .slot = -1, .wall_ms = access->wall_ms
    };
    watches_touch_found(&keyspace->watches, db, find_in_reach, &reach);
    keyspace->moves++;
    size_t count = snapshot_iterators_drop_database(keyspace, db);
    keyspace->dirty += count;
    tell_flushed(keyspace, access, db, -1);
    if (keyspace->observer != NULL) keyspace->observer->flushed(keyspace->observer->context, db);
    return count;
}

size_t keyspace_flush_all(struct keyspace *keyspace, const struct access *access)
{
    size_t count = 0;
    for (uint32_t db = 0; db < keyspace->database_count; db++)
        count += keyspace_flush(keyspace, access, db);
    return count;
}

size_t keyspace_drop_slot(struct keyspace *keyspace, const struct access *access, uint32_t db,
                          uint32_t slot)
{
    ensure(keyspace->is_clustered);
    ensure(slot < SLOT_COUNT);
    struct database *database = keyspace_database(keyspace, db);
    if (database->count == 0 || database_table(database, slot) == NULL) return 0;
    struct reach reach = {
        .first = keyspace, .first_db = db, .slot = (int32_t)slot, .wall_ms = access->wall_ms
    };
    watches_touch_found(&keyspace->watches, db, find_in_reach, &reach);
    keyspace->moves++;
    size_t count = snapshot_iterators_drop_slot(keyspace, db, slot);
    keyspace->dirty += count;
    tell_flushed(keyspace, access, db, (int32_t)slot);
    if (keyspace->observer != NULL)
        keyspace->observer->slot_dropped(keyspace->observer->context, db, slot);
    return count;
}

void keyspace_swap(struct keyspace *keyspace, const struct access *access, uint32_t first,
                   uint32_t second)
{
    if (first == second) return;
    struct reach reach = { .first = keyspace,
                           .second = keyspace,
                           .first_db = first,
                           .second_db = second,
                           .slot = -1,
                           .wall_ms = access->wall_ms };
    watches_touch_found(&keyspace->watches, first, find_in_reach, &reach);
    watches_touch_found(&keyspace->watches, second, find_in_reach, &reach);
    keyspace->moves++;
    struct database database = *keyspace_database(keyspace, first);
    *keyspace_database(keyspace, first) = *keyspace_database(keyspace, second);
    *keyspace_database(keyspace, second) = database;
    snapshot_iterators_swap(keyspace, first, second);
    time_ms ends_ms = minima_at(&keyspace->ends, first);
    minima_set(&keyspace->ends, first, minima_at(&keyspace->ends, second));
    minima_set(&keyspace->ends, second, ends_ms);
    keyspace->dirty++;
    tell_flushed(keyspace, access, first, -1);
    tell_flushed(keyspace, access, second, -1);
    if (keyspace->observer != NULL)
        keyspace->observer->swapped(keyspace->observer->context, first, second);
}

void keyspace_adopt(struct keyspace *keyspace, const struct access *access, struct keyspace *other)
{
    ensure(keyspace->is_clustered == other->is_clustered);
    ensure(keyspace->database_count == other->database_count);
    ensure(memcmp(&keyspace->rules.hash_key, &other->rules.hash_key, sizeof(struct hash_key)) == 0);
    keyspace->moves++;
    for (uint32_t db = 0; db < keyspace->database_count; db++) {
        struct reach reach = { .first = keyspace,
                               .second = other,
                               .first_db = db,
                               .second_db = db,
                               .slot = -1,
                               .wall_ms = access->wall_ms };
        watches_touch_found(&keyspace->watches, db, find_in_reach, &reach);
        snapshot_iterators_drop_database(keyspace, db);
        *keyspace_database(keyspace, db) = *keyspace_database(other, db);
        *keyspace_database(other, db) = (struct database){ 0 };
        minima_set(&keyspace->ends, db, minima_at(&other->ends, db));
        tell_flushed(keyspace, access, db, -1);
    }
    keyspace->garbage = garbage_join(keyspace->garbage, keyspace_garbage_take(other));
    keyspace_destroy(other);
    if (keyspace->observer != NULL) keyspace->observer->adopted(keyspace->observer->context);
}
