/* The catalog as a whole: its beginning, its end, and the turns that its indexes take. */
#include "search/catalog.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"

/* An index yields to the next one after so much work, which is about 10 microseconds. */
#define TURN_WORK 1000
/* The parts of maxmemory that old values may take, and the backlog of an index. The index of a text
 * may be fifty times as large as that text, and must not take the node far beyond maxmemory. */
#define OLD_VALUES_PART 4
#define BACKLOG_PART    4096

struct search_catalog *catalog_create(struct keyspace *keyspace)
{
    struct search_catalog *catalog = memory_alloc_zero(sizeof(*catalog));
    catalog->keyspace = keyspace;
    catalog->graph_vectors_min = SEARCH_GRAPH_VECTORS_MIN;
    catalog_set_maxmemory(catalog, 0);
    observer_init(catalog);
    names_init(catalog);
    list_init(&catalog->busy);
    list_init(&catalog->behind);
    list_init(&catalog->running_backfills);
    list_init(&catalog->waiting_backfills);
    list_init(&catalog->medium_scans.runs);
    list_init(&catalog->large_scans.runs);
    heap_init(&catalog->timers);
    return catalog;
}

void catalog_destroy(struct search_catalog *catalog)
{
    catalog->listener = NULL;
    while (catalog->count > 0) catalog_drop(catalog, catalog->entries[catalog->count - 1]);
    ensure(list_is_empty(&catalog->busy));
    ensure(catalog->lag.stale_count + catalog->lag.new_bytes + catalog->lag.behind_count == 0);
    ensure(catalog->lag.backfill_count + catalog->running_backfill_count == 0);
    ensure(catalog->medium_scans.bytes + catalog->large_scans.bytes == 0);
    ensure(catalog->old_values.bytes + catalog->moment_count == 0);
    catalog_garbage_destroy(catalog->garbage);
    search_document_fini(&catalog->document);
    heap_fini(&catalog->timers);
    memory_free(catalog->databases);
    memory_free(catalog->entries);
    memory_free(catalog);
}

void catalog_set_maxmemory(struct search_catalog *catalog, size_t maxmemory)
{
    if (maxmemory == 0) maxmemory = SIZE_MAX;
    catalog->old_values.bytes_max = MIN(maxmemory / OLD_VALUES_PART, SEARCH_OLD_VALUES_SIZE_MAX);
    catalog->backlog_bytes_max = MIN(maxmemory / BACKLOG_PART, SEARCH_BACKLOG_SIZE_MAX);
}

bool catalog_has_work(const struct search_catalog *catalog, time_ms wall_ms)
{
    return !list_is_empty(&catalog->busy) || backfills_have_work(catalog) ||
           heap_due_ms(&catalog->timers) <= wall_ms;
}

void catalog_work(struct search_catalog *catalog, time_ms wall_ms, int64_t *work)
{
    while (*work > 0 && catalog_has_work(catalog, wall_ms)) {
        struct catalog_entry *entry = upkeep_next(catalog, wall_ms);
        if (entry != NULL) {
            int64_t granted = MIN(*work, TURN_WORK), left = granted;
            if (upkeep_take_turn(entry, wall_ms, &left)) runs_begin_waiting(entry, wall_ms);
            *work -= MAX(granted - left, KEY_WORK);
        }
        backfills_step(catalog, wall_ms, work);
    }
}
