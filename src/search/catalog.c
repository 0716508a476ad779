/* The indexes of a keyspace: their names and lifetimes, and what each change of the keys means to
 * them. A definition is data like a key: a flush removes it, and SWAPDB moves it. */
#include "search/catalog.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"

static const char error_dropped[] = "ERR The index was dropped during the query";
static const char error_altered[] = "ERR The index was altered during the query";
static const char error_replaced[] = "ERR The database was replaced during the query";

/* ---- What is derived from the keys ---- */

static void derive(struct catalog_entry *entry)
{
    const struct hash_key *hash_key = &keyspace_value_rules(entry->catalog->keyspace)->hash_key;
    entry->derived = memory_alloc_zero(sizeof(*entry->derived));
    entry->derived->generation = ++entry->catalog->generation;
    entry->derived->index = search_index_create(entry->definition, hash_key);
    stale_init(&entry->derived->stale, hash_key);
    entry->backfill = (struct backfill){ 0 };
}

static void discard_derived(struct catalog_entry *entry, const char *error)
{
    runs_abandon(entry, error);
    upkeep_withdraw(entry);
    struct derived *derived = entry->derived;
    struct search_index_stats stats;
    search_index_stats_read(derived->index, &stats);
    memory_waits_now(MEMORY_INDEXES, &derived->uncounted_bytes, stats.bytes + derived->stale.bytes);
    entry->catalog->discarded.search_count += stats.graphs.search_count;
    entry->catalog->discarded.cached_count += stats.graphs.cached_count;
    entry->catalog->discarded.change_count += stats.graphs.change_count + stats.graphs.node_count;
    derived->next_garbage = entry->catalog->garbage;
    entry->catalog->garbage = derived;
    entry->derived = NULL;
}

void *catalog_garbage_take(struct search_catalog *catalog)
{
    struct derived *garbage = catalog->garbage;
    catalog->garbage = NULL;
    return garbage;
}

void catalog_garbage_destroy(void *garbage)
{
    for (struct derived *derived = garbage, *next; derived != NULL; derived = next) {
        next = derived->next_garbage;
        search_index_destroy(derived->index);
        stale_fini(&derived->stale);
        memory_waits_now(MEMORY_INDEXES, &derived->uncounted_bytes, 0);
        memory_free(derived);
    }
}

/* ---- Observing the keyspace ---- */

static void gather_prefixes(struct search_catalog *catalog)
{
    for (size_t i = 0; i < catalog->count; i++) {
        struct catalog_entry *entry = catalog->entries[i];
        for (size_t at = 0; at < entry->definition->prefix_count; at++)
            prefixes_add(&catalog->prefixes, entry->db, entry->definition->prefixes[at], entry);
    }
    prefixes_sort(&catalog->prefixes);
}

/* A document dies at once, because eviction measures the memory after each key. But while a query
 * runs, any other deletion only makes the key stale. A transaction may be about to write the key
 * again, and that query would then miss both the old document and the new one. */
static void forget_key(struct catalog_entry *entry, const struct key *key, enum change_kind kind)
{
    struct stale_key *stale = stale_find(&entry->derived->stale, key);
    if (kind != CHANGE_EVICTED && !list_is_empty(&entry->runs)) {
        if (stale != NULL || search_index_has(entry->derived->index, key->bytes))
            upkeep_mark(entry, key);
        return;
    }
    if (stale != NULL) stale_put_off(&entry->derived->stale, stale, TIME_NEVER);
    bool was_indexed = search_index_remove(entry->derived->index, key->bytes);
    if (was_indexed || stale != NULL) upkeep_account(entry);
}

static void on_changed(void *context, const struct key *key, const struct entry *stored,
                       enum change_kind kind)
{
    struct search_catalog *catalog = context;
    if (!catalog->prefixes.is_sorted) gather_prefixes(catalog);
    const struct index_prefix *prefix = prefixes_find(&catalog->prefixes, key->db, key->bytes);
    for (; prefix != NULL; prefix = prefix->parent) {
        if (stored != NULL && upkeep_takes_type(prefix->entry, stored))
            upkeep_mark(prefix->entry, key);
        else
            forget_key(prefix->entry, key, kind);
    }
}

static void on_flushed(void *context, uint32_t db)
{
    struct search_catalog *catalog = context;
    for (size_t i = catalog->count; i-- > 0;) {
        if (catalog->entries[i]->db != db) continue;
        catalog_drop(catalog, catalog->entries[i]);
        keyspace_dirty_add(catalog->keyspace, 1);
    }
}

/* The slot's stale keys stay, and are found to be absent when they are read. */
static void on_slot_dropped(void *context, uint32_t db, uint32_t slot)
{
    struct search_catalog *catalog = context;
    for (size_t i = 0; i < catalog->count; i++) {
        struct catalog_entry *entry = catalog->entries[i];
        if (entry->db != db) continue;
        search_index_drop_slot(entry->derived->index, slot);
        upkeep_account(entry);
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
        struct search_index_stats stats;
        search_index_stats_read(entry->derived->index, &stats);
        catalog->discarded.change_count += stats.graphs.node_count;
    }
    prefixes_fini(&catalog->prefixes);
}

static void on_adopted(void *context)
{
    struct search_catalog *catalog = context;
    for (size_t i = 0; i < catalog->count; i++) {
        discard_derived(catalog->entries[i], error_replaced);
        derive(catalog->entries[i]);
        upkeep_begin_backfill(catalog->entries[i]);
    }
}

struct search_catalog *catalog_create(struct keyspace *keyspace)
{
    struct search_catalog *catalog = memory_alloc_zero(sizeof(*catalog));
    catalog->keyspace = keyspace;
    catalog->graph_vectors_min = SEARCH_GRAPH_VECTORS_MIN;
    catalog->observer = (struct keyspace_observer){ .context = catalog,
                                                    .changed = on_changed,
                                                    .flushed = on_flushed,
                                                    .slot_dropped = on_slot_dropped,
                                                    .swapped = on_swapped,
                                                    .adopted = on_adopted };
    list_init(&catalog->busy);
    list_init(&catalog->large_runs);
    heap_init(&catalog->timers);
    return catalog;
}

void catalog_destroy(struct search_catalog *catalog)
{
    while (catalog->count > 0) catalog_drop(catalog, catalog->entries[catalog->count - 1]);
    ensure(list_is_empty(&catalog->busy));
    ensure(catalog->lag.stale_count == 0);
    ensure(catalog->scan_bytes == 0);
    catalog_garbage_destroy(catalog->garbage);
    search_document_fini(&catalog->document);
    heap_fini(&catalog->timers);
    memory_free(catalog->entries);
    memory_free(catalog);
}

/* ---- Names ---- */

size_t catalog_count(const struct search_catalog *catalog)
{
    return catalog->count;
}

struct catalog_entry *catalog_at(const struct search_catalog *catalog, size_t index)
{
    ensure(index < catalog->count);
    return catalog->entries[index];
}

static struct catalog_entry *find_alias(const struct search_catalog *catalog, uint32_t db,
                                        struct bytes alias, size_t *index)
{
    for (size_t i = 0; i < catalog->count; i++) {
        struct catalog_entry *entry = catalog->entries[i];
        for (*index = 0; entry->db == db && *index < entry->alias_count; (*index)++)
            if (bytes_equal(catalog_alias_at(entry, *index), alias)) return entry;
    }
    return NULL;
}

struct catalog_entry *catalog_find(const struct search_catalog *catalog, uint32_t db,
                                   struct bytes name)
{
    for (size_t i = 0; i < catalog->count; i++) {
        struct catalog_entry *entry = catalog->entries[i];
        if (entry->db == db && bytes_equal(entry->definition->name, name)) return entry;
    }
    size_t index;
    return find_alias(catalog, db, name, &index);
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

size_t catalog_alias_count(const struct catalog_entry *entry)
{
    return entry->alias_count;
}

struct bytes catalog_alias_at(const struct catalog_entry *entry, size_t index)
{
    ensure(index < entry->alias_count);
    return buffer_bytes(&entry->aliases[index]);
}

void catalog_set_alias(struct search_catalog *catalog, uint32_t db, struct bytes alias,
                       struct catalog_entry *entry)
{
    ensure(entry == NULL || entry->db == db);
    size_t index;
    struct catalog_entry *before = find_alias(catalog, db, alias, &index);
    if (before == entry) return;
    /* The copy comes first, since `alias` may point to the text that is about to be freed. */
    if (entry != NULL) {
        entry->aliases =
            memory_realloc(entry->aliases, (entry->alias_count + 1) * sizeof(*entry->aliases));
        entry->aliases[entry->alias_count] = (struct buffer){ 0 };
        buffer_append(&entry->aliases[entry->alias_count++], alias);
    }
    if (before == NULL) return;
    buffer_fini(&before->aliases[index]);
    before->alias_count--;
    memmove(&before->aliases[index], &before->aliases[index + 1],
            (before->alias_count - index) * sizeof(*before->aliases));
}

/* ---- Lifetimes ---- */

uint64_t catalog_generation(const struct search_catalog *catalog)
{
    return catalog->generation;
}

struct catalog_entry *catalog_add(struct search_catalog *catalog, uint32_t db,
                                  struct search_definition *definition)
{
    ensure(db < keyspace_database_count(catalog->keyspace));
    ensure(catalog_find(catalog, db, definition->name) == NULL);
    struct catalog_entry *entry = memory_alloc(sizeof(*entry));
    *entry = (struct catalog_entry){
        .catalog = catalog, .id = ++catalog->last_id, .db = db, .definition = definition
    };
    list_init(&entry->runs);
    list_link_init(&entry->busy_link);
    heap_node_init(&entry->timer);
    derive(entry);

    if (catalog->count == 0) keyspace_observe(catalog->keyspace, &catalog->observer);
    catalog->entries =
        memory_realloc(catalog->entries, (catalog->count + 1) * sizeof(struct catalog_entry *));
    catalog->entries[catalog->count++] = entry;
    prefixes_fini(&catalog->prefixes);
    if (!definition->skips_initial_scan) upkeep_begin_backfill(entry);
    return entry;
}

void catalog_redefine(struct search_catalog *catalog, struct catalog_entry *entry,
                      struct search_definition *definition)
{
    ensure(bytes_equal(entry->definition->name, definition->name));
    discard_derived(entry, error_altered);
    prefixes_fini(&catalog->prefixes);
    search_definition_destroy(entry->definition);
    entry->definition = definition;
    derive(entry);
    upkeep_begin_backfill(entry);
}

void catalog_rescan(struct search_catalog *catalog, struct catalog_entry *entry)
{
    ensure(entry->catalog == catalog);
    if (entry->definition->skips_initial_scan) upkeep_begin_backfill(entry);
}

void catalog_drop(struct search_catalog *catalog, struct catalog_entry *entry)
{
    ensure(entry->catalog == catalog);
    size_t index = catalog->count - 1;
    while (catalog->entries[index] != entry) index--;
    catalog->count--;
    memmove(&catalog->entries[index], &catalog->entries[index + 1],
            (catalog->count - index) * sizeof(struct catalog_entry *));
    prefixes_fini(&catalog->prefixes);
    if (catalog->count == 0) keyspace_observe(catalog->keyspace, NULL);

    discard_derived(entry, error_dropped);
    search_definition_destroy(entry->definition);
    for (size_t i = 0; i < entry->alias_count; i++) buffer_fini(&entry->aliases[i]);
    memory_free(entry->aliases);
    buffer_fini(&entry->last_failure);
    buffer_fini(&entry->last_failed_key);
    memory_free(entry);
}

/* ---- Figures ---- */

struct catalog_lag catalog_lag(const struct search_catalog *catalog)
{
    return catalog->lag;
}

/* Keys come and go during a backfill, so its share is an estimate, and only its end gives 1. */
static double backfill_share(const struct catalog_entry *entry)
{
    if (!entry->backfill.is_running) return 1;
    size_t key_count = MAX(keyspace_count(entry->catalog->keyspace, entry->db), (size_t)1);
    return MIN((double)entry->backfill.visited_count / (double)key_count, 0.99);
}

void catalog_stats_read(const struct catalog_entry *entry, struct catalog_stats *stats)
{
    *stats = (struct catalog_stats){ .stale_count = entry->derived->stale.queued_count,
                                     .is_backfilling = entry->backfill.is_running,
                                     .is_paused = upkeep_is_paused(entry),
                                     .backfill_share = backfill_share(entry),
                                     .failure_count = entry->failure_count,
                                     .last_failure = buffer_bytes(&entry->last_failure),
                                     .last_failed_key = buffer_bytes(&entry->last_failed_key),
                                     .last_failure_us = entry->last_failure_us,
                                     .query_count = entry->query_count };
    search_index_stats_read(entry->derived->index, &stats->index);
    stats->index.bytes += entry->derived->stale.bytes;
}

uint64_t catalog_count_in_slots(const struct catalog_entry *entry, const uint8_t *slots)
{
    return search_index_count_in_slots(entry->derived->index, slots);
}

void catalog_totals_read(const struct search_catalog *catalog, struct catalog_stats *stats)
{
    *stats = (struct catalog_stats){ .stale_count = catalog->lag.stale_count,
                                     .is_backfilling = catalog->lag.backfill_count > 0,
                                     .index.graphs = catalog->discarded,
                                     .backfill_share = 1,
                                     .failure_count = catalog->failure_count,
                                     .query_count = catalog->query_count };
    for (size_t i = 0; i < catalog->count; i++) {
        struct catalog_stats own;
        catalog_stats_read(catalog->entries[i], &own);
        stats->backfill_share = MIN(stats->backfill_share, own.backfill_share);
        stats->index.document_count += own.index.document_count;
        stats->index.term_count += own.index.term_count;
        stats->index.record_count += own.index.record_count;
        stats->index.bytes += own.index.bytes;
        stats->index.dead_bytes += own.index.dead_bytes;
        stats->index.vector_bytes += own.index.vector_bytes;
        stats->index.graphs.unlinked_count += own.index.graphs.unlinked_count;
        stats->index.graphs.node_count += own.index.graphs.node_count;
        stats->index.graphs.change_count += own.index.graphs.change_count;
        stats->index.graphs.search_count += own.index.graphs.search_count;
        stats->index.graphs.cached_count += own.index.graphs.cached_count;
        stats->index.graphs.bytes += own.index.graphs.bytes;
    }
}

void catalog_totals_reset(struct search_catalog *catalog)
{
    catalog->failure_count = catalog->query_count = 0;
    /* The stores keep their counters, so these two wrap around below 0. */
    struct catalog_stats stats;
    catalog_totals_read(catalog, &stats);
    catalog->discarded.search_count -= stats.index.graphs.search_count;
    catalog->discarded.cached_count -= stats.index.graphs.cached_count;
}
