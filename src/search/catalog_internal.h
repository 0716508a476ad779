/* What the files of the catalog share: catalog.c has the names and observes the keyspace, upkeep.c
 * reads keys into the indexes, and run.c has the queries. */
#ifndef EIR_SEARCH_CATALOG_INTERNAL_H
#define EIR_SEARCH_CATALOG_INTERNAL_H

#include "base/test_hooks.h"
#include "keyspace/observer.h"
#include "search/prefixes.h"
#include "search/run.h"
#include "search/stale.h"

/* What an index has derived from the keys. It is replaced as a whole, and freed off the thread. */
struct derived {
    uint64_t generation;        /* the catalog's, when it was made */
    struct search_index *index; /* owned */
    struct stale_keys stale;
    size_t uncounted_bytes;       /* as told to memory_waits */
    struct derived *next_garbage; /* owned */
};

struct backfill {
    bool is_running;
    uint64_t cursor;
    uint64_t visited_count;
    /* So many stale keys are read before the cursor moves again. */
    size_t owed_count;
};

struct catalog_entry {
    struct search_catalog *catalog; /* borrowed */
    uint64_t id;
    uint32_t db;
    struct search_definition *definition; /* owned */
    struct buffer *aliases;               /* owned */
    size_t alias_count;
    struct derived *derived; /* owned */
    struct backfill backfill;
    struct list runs; /* of struct search_run */

    struct list_link busy_link; /* in the catalog's list, while the index may have work */
    struct heap_node timer;     /* in the catalog's heap, for its earliest field that expires */
    unsigned turn_count;
    struct catalog_lag lag; /* its part of the catalog's */

    uint64_t failure_count, query_count;
    struct buffer last_failure, last_failed_key;
    time_us last_failure_us;
};

struct search_catalog {
    struct keyspace *keyspace; /* borrowed */
    struct keyspace_observer observer;
    struct catalog_entry **entries; /* owned; oldest first */
    size_t count;
    uint64_t last_id;
    struct prefixes prefixes; /* made again at the first write after a change of the entries */

    struct list busy; /* of struct catalog_entry, which take turns */
    struct heap timers;
    struct catalog_lag lag;
    struct search_document document; /* serves one key after another */
    struct derived *garbage;         /* owned */
    uint64_t failure_count, query_count;
    time_us failure_time_us;
    enum graph_mode graph_mode;
    size_t graph_vectors_min;
    uint64_t generation;
    struct graph_totals discarded;     /* the counters of the graphs that are gone */
    bool TEST_FIELD(skips_stale_keys); /* a planted bug: a query does not wait for stale keys */

    /* The memory of all queries. */
    size_t request_bytes, scan_bytes;
    struct list large_runs; /* of struct search_run, in the order in which they became large */
    uint64_t step_count;    /* of all runs */
};

/* ---- upkeep.c ---- */

/* Must follow every change of an entry's index, stale keys or backfill: it brings the catalog's
 * sums, its lists and the accounts of memory up to date. */
void upkeep_account(struct catalog_entry *entry);
/* Takes the entry out of those sums and lists. */
void upkeep_withdraw(struct catalog_entry *entry);
/* Whether a value of this type can be a document of the index. */
bool upkeep_takes_type(const struct catalog_entry *entry, const struct entry *stored);
/* Makes the key stale. */
void upkeep_mark(struct catalog_entry *entry, const struct key *key);
void upkeep_begin_backfill(struct catalog_entry *entry);
/* Whether the index has a backfill that stands still for want of memory. */
bool upkeep_is_paused(const struct catalog_entry *entry);
/* Reads the keys that were queued before `ticket`, and those that were due at `due_ms`. False:
 * `work` is spent, and some are left. */
bool upkeep_catch_up(struct catalog_entry *entry, uint64_t ticket, time_ms due_ms, time_ms wall_ms,
                     int64_t *work);
/* Reads this key now, if it is stale or due. */
void upkeep_refresh(struct catalog_entry *entry, struct bytes key, time_ms wall_ms, int64_t *work);

/* ---- run.c ---- */

/* Makes the entry's queries let go of it, and fail with this error, which is borrowed for ever. */
void runs_abandon(struct catalog_entry *entry, const char *error);

#endif
