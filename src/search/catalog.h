/* The indexes of a keyspace, by name and alias, and the work that keeps them up to date.
 *
 * The gate marks a changed key as stale in each index that covers it. Stale keys, backfills and
 * tidying are worked off in slices, and a query begins when its index has no stale key. */
#ifndef EIR_SEARCH_CATALOG_H
#define EIR_SEARCH_CATALOG_H

#include "search/index/scan.h"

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

/* No other index of this catalog has had this number. An index keeps it when it is altered. */
uint64_t catalog_id(const struct catalog_entry *entry);
/* It rises whenever an index begins without documents: a new one, or one that is filled anew. */
uint64_t catalog_generation(const struct search_catalog *catalog);

/* These adopt the definition, and begin a backfill. The name must be free, or stay the same. */
struct catalog_entry *catalog_add(struct search_catalog *catalog, uint32_t db,
                                  struct search_definition *definition);
void catalog_redefine(struct search_catalog *catalog, struct catalog_entry *entry,
                      struct search_definition *definition);
/* Begins a backfill in spite of SKIPINITIALSCAN. A definition that was loaded needs that, since
 * nothing records which keys have been written since it was made. */
void catalog_rescan(struct search_catalog *catalog, struct catalog_entry *entry);
/* In constant time. Its queries fail. A flush of its database drops an index too, and SWAPDB moves
 * it with its keys. */
void catalog_drop(struct search_catalog *catalog, struct catalog_entry *entry);
/* Gives the alias to `entry`, from whichever index had it; with NULL, removes it. */
void catalog_set_alias(struct search_catalog *catalog, uint32_t db, struct bytes alias,
                       struct catalog_entry *entry);

/* ---- Work ---- */

bool catalog_has_work(const struct search_catalog *catalog, time_ms wall_ms);
void catalog_work(struct search_catalog *catalog, time_ms wall_ms, int64_t *work);
/* Dates the failures that follow. Milliseconds could not order those of several shards. */
void catalog_set_failure_time(struct search_catalog *catalog, time_us wall_us);
/* Scales the limits on backlogs and on old values down for a small node. 0: it has no limit. */
void catalog_set_maxmemory(struct search_catalog *catalog, size_t maxmemory);
/* Between these two calls, only whole slots may be dropped, each from all databases. The indexes
 * then learn of them together, so that each is visited once. */
void catalog_begin_slot_drops(struct search_catalog *catalog);
void catalog_end_slot_drops(struct search_catalog *catalog);
/* While backfills are paused, queries of their indexes fail with an OOM error. */
void catalog_pause_backfills(struct search_catalog *catalog, bool is_paused);

enum graph_mode {
    GRAPHS_GROW,
    GRAPHS_SHRINK, /* memory is short: no vector is linked */
    GRAPHS_HOLD,   /* no graph changes, since the cache file is being read or written */
};
void catalog_set_graph_mode(struct search_catalog *catalog, enum graph_mode mode);
/* Tests lower the number of vectors from which a field has a graph. */
void catalog_set_graph_minimum(struct search_catalog *catalog, size_t vectors_min);

/* For DROPINDEX DD, once a run has waited: visits a few keys from `cursor` on, beginning at 0, and
 * returns the next cursor, or 0 at the end. Each key is in the index at that moment, and `visit`
 * may delete it. */
uint64_t catalog_scan_keys(struct search_catalog *catalog, struct catalog_entry *entry,
                           uint64_t cursor, time_ms wall_ms, search_visit visit, void *context);
/* The same without a wait, for an index that is being built: it visits the keys of the database
 * that the backfill would index. Its cursors are not those of catalog_scan_keys. */
uint64_t catalog_scan_database(struct catalog_entry *entry, uint64_t cursor, time_ms wall_ms,
                               int64_t *work, search_visit visit, void *context);

/* Whether a key is in an index, or else the first of these reasons that holds. */
enum key_status {
    KEY_INDEXED,
    KEY_ABSENT,
    KEY_EXPIRED, /* and not yet deleted */
    KEY_OTHER_PREFIX,
    KEY_OTHER_TYPE,
    KEY_FILTERED,
    KEY_FILTER_FAILED,
    KEY_NOT_YET_INDEXED, /* the backfill has not reached it */
    KEY_SKIPPED,         /* by SKIPINITIALSCAN */
};

struct key_explanation {
    enum key_status status;
    const struct search_document
        *document;             /* KEY_INDEXED; borrowed until the catalog works again */
    size_t ready_field_count;  /* KEY_INDEXED: FT.ALTER is still filling the later fields */
    const char *type_name;     /* KEY_OTHER_TYPE */
    struct search_error error; /* KEY_FILTER_FAILED */
    bool is_paused;            /* KEY_NOT_YET_INDEXED: the backfill is */
};
/* A stale key counts as read, so the answer is what a query would find. */
void catalog_explain_key(struct catalog_entry *entry, const struct key *key, time_ms wall_ms,
                         struct key_explanation *explanation);

/* The contents of dropped indexes, or NULL. The caller has any thread free them by
 * catalog_garbage_destroy. Until then they do not count towards maxmemory. */
void *catalog_garbage_take(struct search_catalog *catalog);
void catalog_garbage_destroy(void *garbage);

/* ---- Indexes that are behind ----
 *
 * An index is behind while its backlog is too large, a query waits for it, or it gets dead entries
 * faster than it is tidied. While the sum of all backlogs is too large, so is any that grows. When
 * that ends, the index releases its writers. */

/* How far all indexes together are behind the keys. Reading it takes constant time. */
struct catalog_lag {
    uint64_t stale_count;
    size_t new_bytes; /* the backlog of keys that have no document yet */
    size_t behind_count;
    uint64_t release_count; /* since the start */
    size_t backfill_count;
    bool is_paused;        /* see catalog_pause_backfills */
    size_t graph_count;    /* indexes whose graphs have work, now or once they are not held */
    size_t awaiting_count; /* queries that wait for a backfill */
};
const struct catalog_lag *catalog_lag(const struct search_catalog *catalog);

/* It is called when the lag may have changed, also in the middle of a write. `written_id` is the
 * index in which that write has made a key stale, or else 0. */
typedef void (*catalog_listener)(void *context, uint64_t written_id);
void catalog_listen(struct search_catalog *catalog, catalog_listener listener, void *context);

struct index_writer {
    uint64_t since;      /* it waits for no index that has released its writers after this count */
    uint64_t written_id; /* the index that it has last written to, or 0 */
    bool lacks_room;     /* it waits in spite of `since`, and for the sum of all backlogs */
};
/* Whether a write of a key must wait, which leaves one of these types there, each of which is a
 * bit; and whether the index that the writer has last written to is behind. */
bool catalog_holds_key(const struct search_catalog *catalog, uint32_t db, struct bytes key,
                       unsigned types, struct index_writer writer);
bool catalog_holds_index(const struct search_catalog *catalog, struct index_writer writer);
/* Returns true once after each release, unless the indexes together are far behind. */
bool catalog_admit_overdue(struct search_catalog *catalog);

/* ---- Figures ---- */

struct catalog_stats {
    struct search_index_stats index;
    uint64_t stale_count;
    bool is_backfilling;
    bool is_paused;        /* its backfill is */
    double backfill_share; /* from 0 to 1 */
    uint64_t failure_count;
    struct bytes last_failure, last_failed_key; /* borrowed; empty if there was none */
    time_us last_failure_us;                    /* Unix time; 0 if it is not known */
    uint64_t query_count;
};
void catalog_stats_read(const struct catalog_entry *entry, struct catalog_stats *stats);
/* The documents in the slots whose bits are set. */
uint64_t catalog_count_in_slots(const struct catalog_entry *entry, const uint8_t *slots);
/* See search_index_charge_slots. */
size_t catalog_charge_slots(const struct catalog_entry *entry, uint64_t *slot_bytes);
/* The sums over all indexes, and the share of the least advanced backfill. Queries and failures
 * include those of dropped indexes. Reading them takes constant time. */
void catalog_totals_read(const struct search_catalog *catalog, struct catalog_stats *stats);
void catalog_totals_reset(struct search_catalog *catalog); /* CONFIG RESETSTAT */

#endif
