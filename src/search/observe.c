/* What each change of the keys means to the indexes. A definition is data like a key: a flush
 * removes it, and SWAPDB moves it. */
#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"

static const char error_replaced[] = "ERR The database was replaced during the query";

/* ---- Keys ---- */

/* A document dies at once, because eviction measures the memory after each key. */
static void forget_key(struct catalog_entry *entry, const struct key *key)
{
    if (entry->derived == NULL) return;
    struct stale_key *stale = stale_find(&entry->derived->stale, key);
    if (stale != NULL) stale_put_off(&entry->derived->stale, stale, TIME_NEVER);
    bool was_indexed = search_index_remove(entry->derived->index, key->bytes);
    if (was_indexed || stale != NULL) upkeep_account(entry);
}

static void on_changed(void *context, const struct key *key, const struct entry *stored,
                       enum change_kind kind)
{
    const struct index_prefix *prefix = catalog_find_prefix(context, key->db, key->bytes);
    for (; prefix != NULL; prefix = prefix->parent) {
        if (stored != NULL && upkeep_takes_type(prefix->entry, entry_type(stored)))
            upkeep_mark(prefix->entry, key, kind == CHANGE_FIELDS ? NULL : stored,
                        kind == CHANGE_NEW);
        else
            forget_key(prefix->entry, key);
    }
}

/* ---- Slots. Their stale keys stay, and are found to be absent when they are read ---- */

static void on_slot_dropped(void *context, uint32_t db, uint32_t slot)
{
    struct search_catalog *catalog = context;
    uint8_t one[SLOT_COUNT / 8] = { 0 };
    uint8_t *slots = catalog->dropped_slots != NULL ? catalog->dropped_slots : one;
    slots[slot / 8] |= (uint8_t)(1u << slot % 8);
    for (size_t i = 0; slots == one && i < catalog->count; i++) {
        struct catalog_entry *entry = catalog->entries[i];
        if (entry->db != db || entry->derived == NULL) continue;
        if (!search_index_drop_slot(entry->derived->index, slot)) continue;
        runs_lose_slots(entry, slots);
        upkeep_account(entry);
    }
}

void catalog_begin_slot_drops(struct search_catalog *catalog)
{
    ensure(catalog->dropped_slots == NULL);
    catalog->dropped_slots = memory_alloc_zero(SLOT_COUNT / 8);
}

void catalog_end_slot_drops(struct search_catalog *catalog)
{
    uint8_t *slots = catalog->dropped_slots;
    catalog->dropped_slots = NULL;
    for (size_t i = 0; i < catalog->count; i++) {
        struct catalog_entry *entry = catalog->entries[i];
        if (entry->derived == NULL || !search_index_drop_slots(entry->derived->index, slots))
            continue;
        runs_lose_slots(entry, slots);
        upkeep_account(entry);
    }
    memory_free(slots);
}

/* ---- Databases ---- */

static void on_flushed(void *context, uint32_t db)
{
    struct search_catalog *catalog = context;
    if (db >= catalog->database_count || catalog->databases[db].names == NULL) return;
    for (size_t i = catalog->count; i-- > 0;) {
        if (catalog->entries[i]->db != db) continue;
        catalog_drop(catalog, catalog->entries[i]);
        keyspace_dirty_add(catalog->keyspace, 1);
    }
}

/* SWAPDB serves to prepare data aside and to publish them at once. An index that stayed behind
 * would have to be built again just then. */
static void on_swapped(void *context, uint32_t first, uint32_t second)
{
    struct search_catalog *catalog = context;
    for (size_t i = 0; i < catalog->count; i++) {
        struct catalog_entry *entry = catalog->entries[i];
        if (entry->db != first && entry->db != second) continue;
        runs_abandon(entry, error_replaced);
        entry->db = entry->db == first ? second : first;
        /* The cache file knows a graph by its database. */
        struct catalog_stats stats;
        catalog_stats_read(entry, &stats);
        catalog->totals.graphs.change_count += stats.index.graphs.node_count;
    }
    struct catalog_database higher = *catalog_database_of(catalog, MAX(first, second));
    catalog->databases[MAX(first, second)] = catalog->databases[MIN(first, second)];
    catalog->databases[MIN(first, second)] = higher;
    backfills_swap(catalog, first, second);
}

static void on_adopted(void *context)
{
    struct search_catalog *catalog = context;
    for (size_t i = 0; i < catalog->count; i++) catalog_refill(catalog->entries[i], error_replaced);
}

void observer_init(struct search_catalog *catalog)
{
    catalog->observer = (struct keyspace_observer){ .context = catalog,
                                                    .changed = on_changed,
                                                    .flushed = on_flushed,
                                                    .slot_dropped = on_slot_dropped,
                                                    .swapped = on_swapped,
                                                    .adopted = on_adopted };
}
