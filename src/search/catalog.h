/* The indexes of a keyspace, by name and alias, and the work that keeps them up to date.
 *
 * The gate marks a changed key as stale in each index that covers it. Stale keys, backfills and
 * tidying are worked off in slices, and a query first waits for what was due when it began. */
#ifndef EIR_SEARCH_CATALOG_H
#define EIR_SEARCH_CATALOG_H

#include "search/scan.h"

struct search_catalog;
/* One index with its definition, its aliases and its stale keys. Pointers to it are borrowed until
 * the next write to the keyspace or the catalog. */
struct catalog_entry;

/* The catalog observes the keyspace while it has an index. */
struct search_catalog *catalog_create(struct keyspace *keyspace);
void catalog_destroy(struct search_catalog *catalog);

/* ---- Definitions. Each database has its own names ---- */

size_t catalog_count(const struct search_catalog *catalog);
struct catalog_entry *catalog_at(const struct search_catalog *catalog, size_t index);
/* By name or alias; NULL if there is none. */
struct catalog_entry *catalog_find(const struct search_catalog *catalog, uint32_t db,
                                   struct bytes name);
const struct search_definition *catalog_definition(const struct catalog_entry *entry);
uint32_t catalog_db(const struct catalog_entry *entry);
size_t catalog_alias_count(const struct catalog_entry *entry);
struct bytes catalog_alias_at(const struct catalog_entry *entry, size_t index);

/* These adopt the definition, and begin a backfill. The name must be free, or stay the same. */
struct catalog_entry *catalog_add(struct search_catalog *catalog, uint32_t db,
                                  struct search_definition *definition);
void catalog_redefine(struct search_catalog *catalog, struct catalog_entry *entry,
                      struct search_definition *definition);
/* In constant time. Its queries fail. */
void catalog_drop(struct search_catalog *catalog, struct catalog_entry *entry);
/* Gives the alias to `entry`, from whichever index had it; with NULL, removes it. */
void catalog_set_alias(struct search_catalog *catalog, uint32_t db, struct bytes alias,
                       struct catalog_entry *entry);

/* ---- Work ---- */

bool catalog_has_work(const struct search_catalog *catalog, time_ms wall_ms);
void catalog_work(struct search_catalog *catalog, time_ms wall_ms, int64_t *work);

struct catalog_stats {
    struct search_index_stats index;
    uint64_t stale_count;
    bool is_backfilling;
    double backfill_share; /* from 0 to 1 */
    uint64_t failure_count;
    struct bytes last_failure, last_failed_key; /* borrowed; empty if there was none */
    uint64_t query_count;
};
void catalog_stats_read(const struct catalog_entry *entry, struct catalog_stats *stats);

#endif
