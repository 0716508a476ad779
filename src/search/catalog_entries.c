/* The indexes of a keyspace: their lifetimes and their figures. */
#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"

static const char error_dropped[] = "ERR The index was dropped during the query";
static const char error_altered[] = "ERR The index was altered during the query";

/* ---- Lifetimes ---- */

static void empty_index(struct catalog_entry *entry, const char *error)
{
    runs_abandon(entry, error);
    backfill_leave(entry);
    entry->ready_field_count = 0;
    catalog_discard_derived(entry);
}

void catalog_refill(struct catalog_entry *entry, const char *error)
{
    empty_index(entry, error);
    entry->generation = ++entry->catalog->generation;
    backfill_begin(entry);
}

size_t catalog_count(const struct search_catalog *catalog)
{
    return catalog->count;
}

struct catalog_entry *catalog_at(const struct search_catalog *catalog, size_t index)
{
    ensure(index < catalog->count);
    return catalog->entries[index];
}

const struct search_definition *catalog_definition(const struct catalog_entry *entry)
{
    return entry->definition;
}

uint32_t catalog_db(const struct catalog_entry *entry)
{
    return entry->db;
}

uint64_t catalog_id(const struct catalog_entry *entry)
{
    return entry->id;
}

uint64_t catalog_generation(const struct search_catalog *catalog)
{
    return catalog->generation;
}

static void add_prefixes(struct catalog_entry *entry)
{
    prefixes_add(&catalog_database_of(entry->catalog, entry->db)->prefixes,
                 entry->definition->prefixes, entry->definition->prefix_count, entry);
}

static void remove_prefixes(struct catalog_entry *entry)
{
    prefixes_remove(&catalog_database_of(entry->catalog, entry->db)->prefixes,
                    entry->definition->prefixes, entry->definition->prefix_count, entry);
}

struct catalog_entry *catalog_add(struct search_catalog *catalog, uint32_t db,
                                  struct search_definition *definition)
{
    ensure(db < keyspace_database_count(catalog->keyspace));
    struct catalog_entry *entry = memory_alloc(sizeof(*entry));
    *entry = (struct catalog_entry){ .catalog = catalog,
                                     .id = ++catalog->last_id,
                                     .generation = ++catalog->generation,
                                     .db = db,
                                     .definition = definition };
    list_init(&entry->runs);
    list_init(&entry->waiting_runs);
    list_link_init(&entry->busy_link);
    list_link_init(&entry->behind_link);
    heap_node_init(&entry->timer);
    names_add(entry);
    add_prefixes(entry);

    if (catalog->count == 0) keyspace_observe(catalog->keyspace, &catalog->observer);
    catalog->entries =
        memory_realloc(catalog->entries, (catalog->count + 1) * sizeof(struct catalog_entry *));
    catalog->entries[catalog->count++] = entry;
    if (!definition->skips_initial_scan) backfill_begin(entry);
    return entry;
}

static void set_definition(struct catalog_entry *entry, struct search_definition *definition)
{
    remove_prefixes(entry);
    buffer_append(&entry->former_definitions, bytes_of(&entry->definition, sizeof(void *)));
    entry->definition = definition;
    entry->name.text = definition->name;
    add_prefixes(entry);
}

/* The index keeps its documents and its queries, and a backfill brings the new fields' values. */
static void extend(struct catalog_entry *entry, struct search_definition *definition)
{
    struct search_index *index = entry->derived->index;
    if (entry->backfill == NULL) entry->ready_field_count = entry->definition->field_count;
    backfill_leave(entry);
    if (search_index_is_writing(index)) {
        struct key key =
            keyspace_key(entry->catalog->keyspace, entry->db, search_index_writing_key(index));
        upkeep_mark(entry, &key, NULL, false);
    }
    search_index_extend(index, definition);
    set_definition(entry, definition);
    backfill_begin(entry);
    upkeep_account(entry);
}

void catalog_redefine(struct search_catalog *catalog, struct catalog_entry *entry,
                      struct search_definition *definition)
{
    ensure(entry->catalog == catalog);
    ensure(bytes_equal(entry->definition->name, definition->name));
    bool has_ready_fields = entry->backfill == NULL || entry->ready_field_count > 0;
    if (entry->derived != NULL && has_ready_fields &&
        search_definition_extends(definition, entry->definition)) {
        extend(entry, definition);
    } else {
        empty_index(entry, error_altered);
        set_definition(entry, definition);
        catalog_refill(entry, error_altered);
    }
    runs_release_definitions(entry);
}

void catalog_rescan(struct search_catalog *catalog, struct catalog_entry *entry)
{
    ensure(entry->catalog == catalog);
    if (entry->definition->skips_initial_scan) catalog_refill(entry, error_altered);
}

void catalog_drop(struct search_catalog *catalog, struct catalog_entry *entry)
{
    ensure(entry->catalog == catalog);
    size_t index = catalog->count - 1;
    while (catalog->entries[index] != entry) index--;
    catalog->count--;
    memmove(&catalog->entries[index], &catalog->entries[index + 1],
            (catalog->count - index) * sizeof(struct catalog_entry *));
    if (catalog->count == 0) keyspace_observe(catalog->keyspace, NULL);

    empty_index(entry, error_dropped);
    remove_prefixes(entry);
    names_remove(entry);
    search_definition_destroy(entry->definition);
    buffer_fini(&entry->last_failure);
    buffer_fini(&entry->last_failed_key);
    memory_free(entry);
}

/* ---- Figures ---- */

void catalog_stats_read(const struct catalog_entry *entry, struct catalog_stats *stats)
{
    *stats = (struct catalog_stats){ .stale_count = entry->lag.stale_count,
                                     .is_backfilling = entry->backfill != NULL,
                                     .is_paused = backfill_is_paused(entry),
                                     .backfill_share = backfill_share(entry),
                                     .failure_count = entry->failure_count,
                                     .last_failure = buffer_bytes(&entry->last_failure),
                                     .last_failed_key = buffer_bytes(&entry->last_failed_key),
                                     .last_failure_us = entry->last_failure_us,
                                     .query_count = entry->query_count };
    if (entry->derived == NULL) return;
    search_index_stats_read(entry->derived->index, &stats->index);
    stats->index.bytes += entry->derived->stale.bytes;
}

uint64_t catalog_count_in_slots(const struct catalog_entry *entry, const uint8_t *slots)
{
    return entry->derived == NULL ? 0 : search_index_count_in_slots(entry->derived->index, slots);
}

size_t catalog_charge_slots(const struct catalog_entry *entry, uint64_t *slot_bytes)
{
    return entry->derived == NULL ? 0
                                  : search_index_charge_slots(entry->derived->index, slot_bytes);
}

void catalog_totals_read(const struct search_catalog *catalog, struct catalog_stats *stats)
{
    *stats = (struct catalog_stats){ .stale_count = catalog->lag.stale_count,
                                     .is_backfilling = catalog->lag.backfill_count > 0,
                                     .index = catalog->totals,
                                     .backfill_share = backfills_share(catalog),
                                     .failure_count = catalog->failure_count,
                                     .query_count = catalog->query_count };
}

void catalog_totals_reset(struct search_catalog *catalog)
{
    catalog->failure_count = catalog->query_count = 0;
    catalog->totals.graphs.search_count = catalog->totals.graphs.cached_count = 0;
}
