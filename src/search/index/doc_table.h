/* The documents of an index, by key and by id, and the snapshots through which scans see them.
 *
 * A document that dies while a snapshot may see it is kept as a tombstone, with the number of the
 * newest snapshot at its death. It is freed once all snapshots up to that one have ended. Only then
 * does its id leave the pages, which allows its records to be swept.
 *
 * A document that changes in place gets a new record under its id. The former one is kept in the
 * same way, as a *version*. */
#ifndef EIR_SEARCH_INDEX_DOC_TABLE_H
#define EIR_SEARCH_INDEX_DOC_TABLE_H

#include "base/list.h"
#include "search/index/doc_columns.h"
#include "search/index/pair_tree.h"
#include "search/index/slot_counts.h"
#include "search/query/request.h"

struct doc_snapshot {
    struct list_link link;
    uint64_t number;  /* they rise from 1 */
    uint64_t last_id; /* later documents are not seen */
    uint64_t change_count;
    bool sees_all; /* no posting or number was of a dead document when it began */
};

/* Which documents count, of those that a snapshot sees. All zero admits all. */
struct doc_filter {
    time_ms wall_ms;      /* those that have expired by then do not */
    const uint8_t *slots; /* borrowed; a bit for each slot that does. NULL: all do */
};

static inline bool doc_filter_admits(struct doc_filter filter, const struct search_doc *doc)
{
    return doc_expiry_ms(doc) >= filter.wall_ms &&
           (filter.slots == NULL || filter.slots[doc->slot / 8] >> doc->slot % 8 & 1);
}

/* Other files only read these fields, except where it says so. */
struct doc_table {
    struct table *by_key; /* owned; the live documents, and those of dropped slots */
    struct table_rules rules;
    struct doc_columns columns; /* owns those, and the tombstones */
    uint64_t last_id;
    uint64_t change_count; /* the documents that have come, changed or died */
    uint64_t length_sum;   /* of the documents in `by_key` */
    time_ms expiry_min_ms; /* the earliest that any document has ever had */

    struct list snapshots; /* the oldest first */
    uint64_t last_snapshot;
    /* Both have all tombstones: by their deaths, and by the hashes of their keys. */
    struct pair_tree tombstones, tombstones_by_key;
    uint64_t tombstone_count;
    /* Both have all versions: by their deaths, and by their ids. The second owns them. */
    struct pair_tree versions, versions_by_id;

    /* The key of a pair is a slot and the last id at its drop, and the number is that death. */
    struct pair_tree drops;
    uint64_t dropped_count;       /* of the documents in `by_key` */
    struct slot_doc_counts slots; /* of live documents */

    /* The records of freed documents. Whoever removes those subtracts them. */
    uint64_t dead_record_count;
    /* Neither counts `by_key`. The second has the versions, and the trees of those and of the
     * tombstones. Whoever holds or releases a tag value counts in the first. */
    size_t bytes, former_bytes;
};

void doc_table_init(struct doc_table *table, const struct hash_key *hash_key);
void doc_table_fini(struct doc_table *table);

static inline uint64_t doc_table_hash(const struct doc_table *table, struct bytes key)
{
    return hash_bytes(&table->rules.hash_key, key);
}

/* Finds the key's document, even if its slot was dropped. NULL if there is none. */
struct search_doc *doc_table_find(const struct doc_table *table, uint64_t hash, struct bytes key);
bool doc_table_is_live(const struct doc_table *table, const struct search_doc *doc);

/* The ids that the pages have. */
static inline uint64_t doc_table_id_count(const struct doc_table *table)
{
    return table_count(table->by_key) + table->tombstone_count;
}

static inline struct doc_totals doc_table_totals(const struct doc_table *table)
{
    uint64_t count = table_count(table->by_key);
    return (struct doc_totals){ count - table->dropped_count, table->length_sum, count };
}

/* Adds a document with the next id. It takes the place of `old`, which doc_table_find has returned
 * for its key. This and the next function adopt the numbers' references to tag values. */
void doc_table_add(struct doc_table *table, const struct doc_facts *facts, struct search_doc *old);
/* Gives a live document a new record. True: no snapshot sees the old one, which the caller frees as
 * a version. */
bool doc_table_change(struct doc_table *table, const struct doc_facts *facts,
                      struct search_doc *old);
/* Takes a document that is no tombstone. */
void doc_table_kill(struct doc_table *table, uint64_t hash, struct search_doc *doc);
/* Both return whether a document has died. `slots` has a bit for each. */
bool doc_table_drop_slot(struct doc_table *table, uint32_t slot);
bool doc_table_drop_slots(struct doc_table *table, const uint8_t *slots);

/* ---- Snapshots ---- */

void doc_table_begin_snapshot(struct doc_table *table, struct doc_snapshot *snapshot);
void doc_table_end_snapshot(struct doc_snapshot *snapshot);
/* Whether a snapshot is open that began before a death, which is `last_snapshot` at that time. */
bool doc_table_has_snapshot_before(const struct doc_table *table, uint64_t death);
/* Whether the document was alive when the snapshot began. Its expiry is not looked at. */
bool doc_table_sees(const struct doc_table *table, const struct doc_snapshot *snapshot,
                    const struct search_doc *doc);
/* The record that the id had when the snapshot began, if it was alive then. Otherwise it is any
 * record of that id, or NULL. */
const struct search_doc *doc_table_doc(const struct doc_table *table,
                                       const struct doc_snapshot *snapshot, uint64_t id);
/* The same for each id of the batch, which the snapshot must see. It also prefetches them. */
void doc_table_fetch(const struct doc_table *table, const struct doc_snapshot *snapshot,
                     struct id_batch batch, const struct search_doc **docs);
/* Finds a record with the id that the key had when the snapshot began, or NULL. */
const struct search_doc *doc_table_find_seen(const struct doc_table *table,
                                             const struct doc_snapshot *snapshot, struct bytes key,
                                             int64_t *work);
/* Makes a filter for a snapshot that begins now. It has no slots if they would exclude nothing. */
struct doc_filter doc_table_filter(const struct doc_table *table, time_ms wall_ms,
                                   const uint8_t *slots);
/* Writes the places of the ids that the snapshot sees and the filter admits, and returns their
 * number. No id may be beyond the snapshot's last one. */
uint32_t doc_table_keep_seen(const struct doc_table *table, const struct doc_snapshot *snapshot,
                             struct doc_filter filter, struct id_batch batch, uint8_t *places,
                             int64_t *work);

/* ---- What no snapshot needs any more. Versions must go before tombstones ---- */

/* Returns the first version of an id from `id` on that has died after `after`, or NULL. */
const struct search_doc *doc_table_next_version(const struct doc_table *table, uint64_t id,
                                                uint64_t after);
/* The death of the oldest version, or UINT64_MAX. */
uint64_t doc_table_first_version_death(const struct doc_table *table);
bool doc_table_can_free_version(const struct doc_table *table);
/* Takes the oldest version out. The caller frees it. */
struct search_doc *doc_table_take_version(struct doc_table *table);
void doc_table_free_version(struct doc_table *table, struct search_doc *version);

bool doc_table_can_free_tombstone(const struct doc_table *table);
void doc_table_free_tombstone(struct doc_table *table);

#endif
