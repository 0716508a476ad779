/* The documents of an index, by key and by id, and the snapshots through which scans see them.
 *
 * A document that dies while a snapshot may see it is kept as a tombstone, with the number of the
 * newest snapshot at its death. It is freed once all snapshots up to that one have ended. Only then
 * does its id leave `ids`, which allows its records to be swept. */
#ifndef EIR_SEARCH_INDEX_DOC_TABLE_H
#define EIR_SEARCH_INDEX_DOC_TABLE_H

#include "base/list.h"
#include "base/table.h"
#include "search/document.h"
#include "search/index/id_trie.h"
#include "search/index/pair_tree.h"
#include "search/index/slot_counts.h"
#include "search/index/varint.h"
#include "search/points.h"
#include "search/query/request.h"

/* At one new id in every 3 microseconds, these last for 53 years. */
#define DOC_ID_BITS 49

/* The data begin with the key, after a varint of its size. Four more varints follow: its struct
 * doc_size, and the counts of its records and of its numbers. Last come the numbers, each after two
 * bytes that name its field and its form. */
struct search_doc {
    uint64_t id : DOC_ID_BITS, slot : 14, is_tombstone : 1;
    union {
        uint64_t digest; /* of the indexed values */
        uint64_t death;  /* of a tombstone */
    };
    time_ms expiry_ms; /* or TIME_NEVER */
    uint8_t data[];
};

static inline struct bytes doc_key(const struct search_doc *doc)
{
    const uint8_t *at = doc->data;
    size_t size = varint_read(&at);
    return bytes_of(at, size);
}

static inline const uint8_t *doc_behind_key(const struct search_doc *doc)
{
    struct bytes key = doc_key(doc);
    return (const uint8_t *)key.data + key.size;
}

/* A word counts as often as the weight of its field says. */
struct doc_size {
    uint64_t length;        /* its words */
    uint64_t frequency_max; /* the occurrences of its most frequent word */
};

static inline struct doc_size doc_size_of(const struct search_doc *doc)
{
    const uint8_t *at = doc_behind_key(doc);
    uint64_t length = varint_read(&at);
    return (struct doc_size){ length, varint_read(&at) };
}

/* The value of SCORE_FIELD is kept as a number of this field. */
#define DOC_SCORE_FIELD SEARCH_FIELDS_MAX

/* A walk over a document's numbers, in their order and with their duplicates. */
struct doc_numbers {
    const uint8_t *at, *end;
};
struct doc_numbers doc_numbers_of(const struct search_doc *doc);
/* Returns the field's next number, or NaN if it has no more. */
struct numeric doc_numbers_next(struct doc_numbers *numbers, uint32_t field);
/* The field's first number, or NaN if it has none. */
struct numeric doc_first_number(const struct search_doc *doc, uint32_t field);
bool doc_has_number_between(const struct search_doc *doc, uint32_t field, const struct numeric *min,
                            const struct numeric *max, int64_t *work);
bool doc_has_point_within(const struct search_doc *doc, uint32_t field,
                          const struct search_circle *circle, int64_t *work);

struct doc_snapshot {
    struct list_link link;
    uint64_t number;  /* they rise from 1 */
    uint64_t last_id; /* later documents are not seen */
};

/* Other files only read these fields, except where it says so. */
struct doc_table {
    struct table *by_key; /* owned; the live documents, and those of dropped slots */
    struct table_rules rules;
    struct id_trie ids; /* owns those, and the tombstones */
    uint64_t last_id;
    uint64_t length_sum; /* of the documents in `by_key` */

    struct list snapshots; /* the oldest first */
    uint64_t last_snapshot;
    /* Both have all tombstones: by their deaths, and by the hashes of their keys. */
    struct pair_tree tombstones, tombstones_by_key;
    uint64_t tombstone_count;

    /* The key of a pair is a slot and the last id at its drop, and the number is that death. */
    struct pair_tree drops;
    uint64_t dropped_count;       /* of the documents in `by_key` */
    struct slot_doc_counts slots; /* of live documents */

    /* The records of freed documents. Whoever removes those subtracts them. */
    uint64_t dead_record_count;
    size_t bytes, tombstone_tree_bytes; /* neither counts `by_key` */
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

static inline struct doc_totals doc_table_totals(const struct doc_table *table)
{
    uint64_t count = table_count(table->by_key);
    return (struct doc_totals){ count - table->dropped_count, table->length_sum, count };
}

struct doc_facts {
    struct bytes key;
    uint64_t hash, digest, record_count;
    struct doc_size size;
    uint32_t slot;
    time_ms expiry_ms;
};

/* Adds a document with the next id and with the numbers among its values. It takes the place of
 * `old`, which doc_table_find has returned for its key. */
void doc_table_add(struct doc_table *table, const struct doc_facts *facts, struct search_doc *old,
                   const struct search_document *values, const struct search_field *fields);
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
/* Finds the document that the key had when the snapshot began, or NULL. */
const struct search_doc *doc_table_find_seen(const struct doc_table *table,
                                             const struct doc_snapshot *snapshot, struct bytes key,
                                             int64_t *work);

bool doc_table_can_free_tombstone(const struct doc_table *table);
void doc_table_free_tombstone(struct doc_table *table);

#endif
