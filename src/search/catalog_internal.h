/* What the files of the catalog share. Each uses only those below it.
 *
 *   catalog          its beginning and end, and the turns of its indexes
 *   observe          what each change of the keys means to them
 *   catalog_keys     which keys are in an index
 *   catalog_entries  the lifetimes of indexes, and their figures
 *   run              the queries
 *   backfill         reading the keys that exist
 *   upkeep           reading stale keys, tidying, and how far each index is behind
 *   catalog_names    finding indexes by names, aliases and keys */
#ifndef EIR_SEARCH_CATALOG_INTERNAL_H
#define EIR_SEARCH_CATALOG_INTERNAL_H

#include "base/digest.h"
#include "base/test_hooks.h"
#include "keyspace/observer.h"
#include "search/moment.h"
#include "search/prefixes.h"
#include "search/run.h"
#include "search/stale.h"

/* The work of looking at one key, beside that of indexing it: a cache miss or two. */
#define KEY_WORK 10
/* A step of a backfill, or of catalog_scan_keys, visits about so many keys. */
#define STEP_KEYS 16

/* What an index has derived from the keys. It is replaced as a whole, and freed off the thread. */
struct derived {
    struct search_index *index; /* owned */
    struct stale_keys stale;
    struct old_values old_values;
    /* The index's size when more than a quarter of it came to be dead; 0: that is not so. */
    size_t bloated_bytes;
    size_t uncounted_bytes, old_value_bytes; /* as told to memory_waits */
    struct search_index_stats accounted;     /* its part of the catalog's totals */
    struct derived *next_garbage;            /* owned */
};

struct catalog_name {
    struct catalog_entry *entry; /* borrowed */
    struct bytes text;
};

/* An index's part of the catalog's lag. */
struct entry_lag {
    uint64_t stale_count;
    size_t new_bytes;
    size_t backlog_bytes; /* at most the limit, so that one large backlog does not fill the sum */
    bool is_behind, has_graph_work;
};

/* One walk of a database, for the indexes that have come before it began. */
struct backfill {
    struct list_link link; /* in one of the catalog's two lists */
    bool is_running;
    uint32_t db;
    int32_t slot; /* it walks only that; -1: all */
    uint64_t cursor;
    uint64_t visited_count;
    struct list entries; /* of struct catalog_entry; never empty */
    size_t owing_count;  /* of those that it waits for */
};

struct catalog_entry {
    struct search_catalog *catalog; /* borrowed */
    uint64_t id;
    uint64_t generation; /* the catalog's, when the index began without documents */
    uint32_t db;
    unsigned turn_count;
    struct search_definition *definition; /* owned */
    struct catalog_name name;             /* its text is the definition's */
    struct catalog_name **aliases;        /* owned, with their texts */
    size_t alias_count;
    struct derived *derived; /* owned; NULL while it would be empty */

    struct backfill *backfill;      /* borrowed; NULL: the index needs none */
    struct list_link backfill_link; /* in its list of indexes */
    /* So many of the first fields are complete in spite of the backfill, which is for the others.
     */
    size_t ready_field_count;
    /* Owned; pointers to earlier definitions, which running queries may still use. */
    struct buffer former_definitions;
    /* The backfill waits while the index has to read so many stale keys, the last being its own. */
    uint64_t owed_count;

    struct list runs;         /* of struct search_run */
    struct list waiting_runs; /* those that wait for the stale keys */
    int64_t extra_work;       /* which those get for the keys that have become stale meanwhile */

    struct list_link busy_link;   /* in the catalog's list, while the index may have work */
    struct list_link behind_link; /* in another, while it is behind */
    uint64_t released_at;         /* the catalog's release_count when that last ended */
    struct heap_node timer;       /* in the catalog's heap, for its earliest field that expires */
    struct entry_lag lag;

    uint64_t failure_count, query_count;
    struct buffer last_failure, last_failed_key;
    time_us last_failure_us;
};

/* All zero has no index. SWAPDB exchanges two. */
struct catalog_database {
    struct table *names; /* owned; of struct catalog_name */
    struct prefixes prefixes;
};

struct scan_queue {
    struct list runs; /* of struct search_run, in the order in which they reached this size */
    size_t bytes;     /* of their scans */
};

struct search_catalog {
    struct keyspace *keyspace; /* borrowed */
    struct keyspace_observer observer;
    struct catalog_entry **entries; /* owned; oldest first */
    size_t count;
    uint64_t last_id;
    struct catalog_database *databases; /* owned; up to the highest that has had an index */
    uint32_t database_count;
    struct table_rules name_rules;
    uint8_t *dropped_slots; /* owned; a bit for each. NULL: each drop is applied at once */

    struct list busy;   /* of struct catalog_entry, which take turns */
    struct list behind; /* of the same */
    /* Both own a struct backfill for each walk. The running ones take turns. */
    struct list running_backfills, waiting_backfills;
    size_t running_backfill_count;
    struct heap timers;
    struct catalog_lag lag;
    size_t backlog_bytes, backlog_bytes_max; /* the sum of all indexes; the limit for each */
    uint64_t admitted_at;      /* the release_count when an overdue writer was last admitted */
    catalog_listener listener; /* may be NULL */
    void *listener_context;
    struct search_document document; /* serves one key after another */
    struct derived *garbage;         /* owned */
    uint64_t failure_count, query_count;
    time_us failure_time_us;
    enum graph_mode graph_mode;
    size_t graph_vectors_min;
    uint64_t generation;
    /* The sums of what the indexes have accounted. The graphs' counters include former graphs. */
    struct search_index_stats totals;
    bool TEST_FIELD(skips_stale_keys); /* a planted bug: a query does not wait for stale keys */
    /* For the simulator: it is called when a query's moment is chosen. The result is ignored. */
    bool (*TEST_FIELD(on_moment))(void *context, time_ms wall_ms);
    void *TEST_FIELD(moment_context);

    /* The memory of all queries. */
    size_t request_bytes;
    struct memory_quota old_values;
    size_t moment_count; /* that are open */
    /* An ordinary query must not wait for one that is a hundred times as large. */
    struct scan_queue medium_scans, large_scans;
    uint64_t step_count; /* of all runs */
};

/* ---- catalog_entries.c ---- */

/* Begins the index anew, by a backfill. Its queries fail with this error. */
void catalog_refill(struct catalog_entry *entry, const char *error);

/* ---- catalog_names.c ---- */

/* Makes the database's struct if need be. It is borrowed until the next call. */
struct catalog_database *catalog_database_of(struct search_catalog *catalog, uint32_t db);
/* Returns the longest prefix of an index that the key has, or NULL. */
const struct index_prefix *catalog_find_prefix(const struct search_catalog *catalog, uint32_t db,
                                               struct bytes key);
void names_init(struct search_catalog *catalog);
/* The first enters the index under the name of its definition. The second removes all its names. */
void names_add(struct catalog_entry *entry);
void names_remove(struct catalog_entry *entry);

/* ---- observe.c ---- */

void observer_init(struct search_catalog *catalog);

/* ---- upkeep.c ---- */

/* Returns the entry's `derived`, which it makes if there is none. */
struct derived *catalog_derive(struct catalog_entry *entry);
/* Makes the entry's `derived` garbage, if it has one. It may have no queries. */
void catalog_discard_derived(struct catalog_entry *entry);
/* Must follow every change of an entry's index, stale keys, old values, waiting runs or backfill:
 * it brings the catalog's sums, its lists and the accounts of memory up to date. */
void upkeep_account(struct catalog_entry *entry);
/* Whether a value of this type can be a document of the index. */
bool upkeep_takes_type(const struct catalog_entry *entry, enum value_type type);
/* Makes the key stale. `stored` gives its size, unless it is NULL. */
void upkeep_mark(struct catalog_entry *entry, const struct key *key, const struct entry *stored,
                 bool is_new);
/* Indexes a key that is not stale, while the index is writing no other document. The caller
 * accounts. */
void upkeep_read(struct catalog_entry *entry, const struct key *key, const struct entry *stored,
                 time_ms wall_ms, int64_t *work);
/* Sets how many stale keys the index's backfill waits for, if it has one. */
void upkeep_set_owed(struct catalog_entry *entry, uint64_t count);
/* Returns the index whose turn it is, or NULL. After its turn, true means that no key is stale. */
struct catalog_entry *upkeep_next(struct search_catalog *catalog, time_ms wall_ms);
bool upkeep_take_turn(struct catalog_entry *entry, time_ms wall_ms, int64_t *work);
/* Reads stale keys. False: `work` is spent, and some are left. */
bool upkeep_catch_up(struct catalog_entry *entry, time_ms wall_ms, int64_t *work);

/* ---- backfill.c ---- */

/* The index must not be in a backfill. */
void backfill_begin(struct catalog_entry *entry);
void backfill_leave(struct catalog_entry *entry); /* if it is in one */
/* Whether the index has a backfill that stands still for want of memory. */
bool backfill_is_paused(const struct catalog_entry *entry);
double backfill_share(const struct catalog_entry *entry);
double backfills_share(const struct search_catalog *catalog); /* of the least advanced one */
bool backfills_have_work(const struct search_catalog *catalog);
/* Moves one of them on by a few keys, if it can. */
void backfills_step(struct search_catalog *catalog, time_ms wall_ms, int64_t *work);
void backfills_swap(struct search_catalog *catalog, uint32_t first_db, uint32_t second_db);

/* ---- run.c ---- */

/* Makes the entry's queries let go of it, and fail with this error, which is borrowed for ever. */
void runs_abandon(struct catalog_entry *entry, const char *error);
/* Frees the entry's former definitions, unless it has queries. */
void runs_release_definitions(struct catalog_entry *entry);
/* Begins all queries that wait. The index has no stale key, and no command is half done. */
void runs_begin_waiting(struct catalog_entry *entry, time_ms wall_ms);
/* The keys of these slots are gone without a copy, so the queries that may read them begin anew. */
void runs_lose_slots(struct catalog_entry *entry, const uint8_t *slots);

#endif
