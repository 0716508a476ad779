/* The life of a document: added, killed alone or with its slot, kept for snapshots, and freed. */
#include "search/index/doc_table.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "search/index/counted.h"
#include <math.h>

#define NUMBER_SIZE (sizeof(uint16_t) + sizeof(double))
/* A number is a double, unless it has a remainder. Then it is the integer's magnitude, and its
 * field has these flags. */
#define NUMBER_IS_INTEGER  0x8000u
#define NUMBER_IS_NEGATIVE 0x4000u
/* The death of a live document is after every snapshot. */
#define DEATH_NONE UINT64_MAX

static_assert(DOC_SCORE_FIELD < NUMBER_IS_NEGATIVE, "a field and the flags share two bytes");
static_assert(SLOT_COUNT == 1 << 14, "a document's slot takes 14 bits");

/* ---- One document ---- */

struct doc_trailer {
    uint64_t record_count;
    const uint8_t *numbers, *end;
};

static inline struct doc_trailer trailer_of(const struct search_doc *doc)
{
    const uint8_t *at = doc_behind_key(doc);
    varint_read(&at); /* the two numbers of its size */
    varint_read(&at);
    uint64_t record_count = varint_read(&at);
    uint64_t number_count = varint_read(&at);
    return (struct doc_trailer){ record_count, at, at + number_count * NUMBER_SIZE };
}

static struct numeric integer_at(const uint8_t *at, unsigned head, uint32_t field)
{
    if (head % NUMBER_IS_NEGATIVE != field) return numeric_of_double(NAN);
    uint64_t magnitude;
    memcpy(&magnitude, at + sizeof(uint16_t), sizeof(magnitude));
    return numeric_of_integer(head & NUMBER_IS_NEGATIVE ? -(__int128)magnitude : magnitude);
}

/* Returns NaN if the number at this place is another field's. */
static inline struct numeric number_at(const uint8_t *at, uint32_t field)
{
    uint16_t head;
    double real;
    memcpy(&head, at, sizeof(head));
    if (head & NUMBER_IS_INTEGER) return integer_at(at, head, field);
    memcpy(&real, at + sizeof(head), sizeof(real));
    return numeric_of_double(head == field ? real : NAN);
}

struct doc_numbers doc_numbers_of(const struct search_doc *doc)
{
    struct doc_trailer trailer = trailer_of(doc);
    return (struct doc_numbers){ trailer.numbers, trailer.end };
}

struct numeric doc_numbers_next(struct doc_numbers *numbers, uint32_t field)
{
    while (numbers->at < numbers->end) {
        struct numeric number = number_at(numbers->at, field);
        numbers->at += NUMBER_SIZE;
        if (!isnan(number.real)) return number;
    }
    return numeric_of_double(NAN);
}

struct numeric doc_first_number(const struct search_doc *doc, uint32_t field)
{
    struct doc_numbers numbers = doc_numbers_of(doc);
    return doc_numbers_next(&numbers, field);
}

bool doc_has_number_between(const struct search_doc *doc, uint32_t field, const struct numeric *min,
                            const struct numeric *max, int64_t *work)
{
    struct doc_trailer trailer = trailer_of(doc);
    *work -= (trailer.end - trailer.numbers) / 64;
    for (const uint8_t *at = trailer.numbers; at < trailer.end; at += NUMBER_SIZE) {
        struct numeric number = number_at(at, field);
        if (!((number.real >= min->real) & (number.real <= max->real))) continue;
        if (numeric_compare(number, *min) >= 0 && numeric_compare(number, *max) <= 0) return true;
    }
    return false;
}

bool doc_has_point_within(const struct search_doc *doc, uint32_t field,
                          const struct search_circle *circle, int64_t *work)
{
    struct doc_trailer trailer = trailer_of(doc);
    *work -= (trailer.end - trailer.numbers) / 64;
    for (const uint8_t *at = trailer.numbers; at < trailer.end; at += NUMBER_SIZE) {
        double number = number_at(at, field).real;
        if (!isnan(number) && search_circle_contains(circle, number, work)) return true;
    }
    return false;
}

static char *write_number(char *at, uint16_t field, struct numeric number)
{
    uint16_t head = field;
    memcpy(at + sizeof(head), &number.real, sizeof(number.real));
    if (number.remainder != 0) {
        __int128 integer;
        if (!numeric_to_integer(number, &integer)) ensure_unreachable();
        uint64_t magnitude = (uint64_t)(integer < 0 ? -integer : integer);
        head |= NUMBER_IS_INTEGER | (integer < 0 ? NUMBER_IS_NEGATIVE : 0);
        memcpy(at + sizeof(head), &magnitude, sizeof(magnitude));
    }
    memcpy(at, &head, sizeof(head));
    return at + NUMBER_SIZE;
}

static struct search_doc *doc_create(const struct doc_facts *facts,
                                     const struct search_document *values,
                                     const struct search_field *fields, size_t *bytes)
{
    size_t number_count = values->has_score;
    for (size_t i = 0; i < values->value_count; i++)
        number_count += search_type_has_numbers(fields[values->values[i].field].type);
    uint8_t counts[4 * VARINT_SIZE_MAX];
    uint8_t *end =
        varint_write(varint_write(counts, facts->size.length), facts->size.frequency_max);
    end = varint_write(varint_write(end, facts->record_count), number_count);
    size_t counts_size = (size_t)(end - counts);

    uint8_t head[VARINT_SIZE_MAX];
    size_t head_size = (size_t)(varint_write(head, facts->key.size) - head);
    size_t size = head_size + facts->key.size + counts_size + number_count * NUMBER_SIZE;
    struct search_doc *doc = counted_alloc(bytes, sizeof(*doc) + size);
    *doc = (struct search_doc){ .slot = facts->slot,
                                .digest = facts->digest,
                                .expiry_ms = facts->expiry_ms };
    char *at = (char *)memcpy(doc->data, head, head_size) + head_size;
    if (facts->key.size > 0) memcpy(at, facts->key.data, facts->key.size);
    at += facts->key.size;
    memcpy(at, counts, counts_size);
    at += counts_size;
    if (values->has_score)
        at = write_number(at, DOC_SCORE_FIELD, numeric_of_double((double)values->score));
    for (size_t i = 0; i < values->value_count; i++) {
        uint16_t field = (uint16_t)values->values[i].field;
        if (search_type_has_numbers(fields[field].type))
            at = write_number(at, field, values->values[i].number);
    }
    return doc;
}

static void doc_destroy(void *doc, size_t *bytes)
{
    size_t size = (size_t)(trailer_of(doc).end - (const uint8_t *)doc);
    counted_free(bytes, doc, size);
}

/* ---- The table ---- */

static struct bytes key_of_entry(const void *entry)
{
    return doc_key(entry);
}

void doc_table_init(struct doc_table *table, const struct hash_key *hash_key)
{
    *table = (struct doc_table){ .rules = { .key_of = key_of_entry, .hash_key = *hash_key } };
    list_init(&table->snapshots);
}

void doc_table_fini(struct doc_table *table)
{
    ensure(list_is_empty(&table->snapshots));
    table_destroy(table->by_key, NULL, NULL);
    pair_tree_clear(&table->tombstones, NULL, &table->tombstone_tree_bytes);
    pair_tree_clear(&table->tombstones_by_key, NULL, &table->tombstone_tree_bytes);
    pair_tree_clear(&table->drops, NULL, &table->bytes);
    id_trie_clear(&table->ids, doc_destroy, &table->bytes);
    slot_docs_fini(&table->slots, &table->bytes);
    ensure(table->bytes == 0);
    ensure(table->tombstone_tree_bytes == 0);
}

struct search_doc *doc_table_find(const struct doc_table *table, uint64_t hash, struct bytes key)
{
    struct table_cell *cell = table_find(table->by_key, &table->rules, hash, key);
    return cell == NULL ? NULL : table_cell_entry(cell);
}

static uint64_t drop_key(uint64_t slot, uint64_t id)
{
    return slot << DOC_ID_BITS | id;
}

static inline uint64_t death_of(const struct doc_table *table, const struct search_doc *doc)
{
    if (doc->is_tombstone) return doc->death;
    if (table->dropped_count == 0) return DEATH_NONE;
    /* The first drop of its slot since it was added has killed the document. */
    struct pair_run run = pair_tree_from(&table->drops, NULL,
                                         (struct tree_pair){ .key = drop_key(doc->slot, doc->id) });
    bool is_dropped = run.count > 0 && run.pairs[0].key >> DOC_ID_BITS == doc->slot;
    return is_dropped ? run.pairs[0].number : DEATH_NONE;
}

bool doc_table_is_live(const struct doc_table *table, const struct search_doc *doc)
{
    return death_of(table, doc) == DEATH_NONE;
}

static void free_doc(struct doc_table *table, struct search_doc *doc)
{
    table->dead_record_count += trailer_of(doc).record_count;
    id_trie_remove(&table->ids, doc->id, &table->bytes);
    doc_destroy(doc, &table->bytes);
}

static int compare_ids(const void *a, const void *b)
{
    const struct search_doc *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

/* The document has left `by_key`. */
static void retire(struct doc_table *table, uint64_t hash, struct search_doc *doc)
{
    table->length_sum -= doc_size_of(doc).length;
    uint64_t death = death_of(table, doc);
    if (death == DEATH_NONE) {
        death = table->last_snapshot;
        struct slot_docs one = { doc->slot, 1, trailer_of(doc).record_count };
        uint32_t taken = slot_docs_take(&table->slots, one, &table->bytes);
        ensure(taken == 1);
    } else if (--table->dropped_count == 0) {
        pair_tree_clear(&table->drops, NULL, &table->bytes);
    }
    if (!doc_table_has_snapshot_before(table, death) ||
        doc->id >
            CONTAINER_OF(table->snapshots.head.previous, struct doc_snapshot, link)->last_id) {
        free_doc(table, doc);
        return;
    }
    doc->is_tombstone = true;
    doc->death = death;
    table->tombstone_count++;
    pair_tree_insert(&table->tombstones, compare_ids,
                     (struct tree_pair){ .key = death, .pointer = doc },
                     &table->tombstone_tree_bytes);
    pair_tree_insert(&table->tombstones_by_key, compare_ids,
                     (struct tree_pair){ .key = hash, .pointer = doc },
                     &table->tombstone_tree_bytes);
}

void doc_table_add(struct doc_table *table, const struct doc_facts *facts, struct search_doc *old,
                   const struct search_document *values, const struct search_field *fields)
{
    ensure(facts->slot < SLOT_COUNT);
    ensure((table->last_id + 1) >> DOC_ID_BITS == 0);
    struct search_doc *doc = doc_create(facts, values, fields, &table->bytes);
    doc->id = ++table->last_id;
    id_trie_append(&table->ids, doc->id, doc, &table->bytes);
    slot_docs_add(&table->slots, (struct slot_docs){ facts->slot, 1, facts->record_count },
                  &table->bytes);
    table->length_sum += facts->size.length;
    if (old == NULL) {
        table_insert(&table->by_key, &table->rules, facts->hash, doc);
        return;
    }
    table_cell_set_entry(table_find(table->by_key, &table->rules, facts->hash, facts->key), doc);
    retire(table, facts->hash, old);
}

void doc_table_kill(struct doc_table *table, uint64_t hash, struct search_doc *doc)
{
    struct table_cell *cell = table_find(table->by_key, &table->rules, hash, doc_key(doc));
    ensure(cell != NULL && table_cell_entry(cell) == doc);
    table_remove(&table->by_key, &table->rules, hash, cell);
    retire(table, hash, doc);
}

static void note_drop(struct doc_table *table, struct slot_docs docs)
{
    table->dropped_count += docs.count;
    struct tree_pair drop = { .key = drop_key(docs.slot, table->last_id),
                              .number = table->last_snapshot };
    pair_tree_insert(&table->drops, NULL, drop, &table->bytes);
}

bool doc_table_drop_slot(struct doc_table *table, uint32_t slot)
{
    uint32_t count =
        slot_docs_take(&table->slots, (struct slot_docs){ slot, UINT32_MAX }, &table->bytes);
    if (count > 0) note_drop(table, (struct slot_docs){ slot, count });
    return count > 0;
}

bool doc_table_drop_slots(struct doc_table *table, const uint8_t *slots)
{
    uint64_t before = table->dropped_count;
    for (uint32_t i = 0; i < table->slots.count; i++)
        if (slot_docs_are_in(table->slots.items[i], slots)) note_drop(table, table->slots.items[i]);
    slot_docs_remove(&table->slots, slots, &table->bytes);
    return table->dropped_count > before;
}

/* ---- Snapshots ---- */

void doc_table_begin_snapshot(struct doc_table *table, struct doc_snapshot *snapshot)
{
    snapshot->number = ++table->last_snapshot;
    snapshot->last_id = table->last_id;
    list_append(&table->snapshots, &snapshot->link);
}

void doc_table_end_snapshot(struct doc_snapshot *snapshot)
{
    list_remove(&snapshot->link);
}

bool doc_table_has_snapshot_before(const struct doc_table *table, uint64_t death)
{
    const struct doc_snapshot *oldest = LIST_FIRST(&table->snapshots, struct doc_snapshot, link);
    return oldest != NULL && oldest->number <= death;
}

bool doc_table_sees(const struct doc_table *table, const struct doc_snapshot *snapshot,
                    const struct search_doc *doc)
{
    return doc->id <= snapshot->last_id && snapshot->number <= death_of(table, doc);
}

const struct search_doc *doc_table_find_seen(const struct doc_table *table,
                                             const struct doc_snapshot *snapshot, struct bytes key,
                                             int64_t *work)
{
    *work -= 15 + (int64_t)key.size / 16;
    uint64_t hash = doc_table_hash(table, key);
    const struct search_doc *doc = doc_table_find(table, hash, key);
    if (doc != NULL && doc_table_sees(table, snapshot, doc)) return doc;

    struct search_doc before_all = { .id = 0 };
    for (struct tree_pair last = { .key = hash, .pointer = &before_all };;) {
        struct pair_run run = pair_tree_after(&table->tombstones_by_key, compare_ids, last);
        if (run.count == 0 || run.pairs[0].key != hash) return NULL;
        last = run.pairs[0];
        doc = last.pointer;
        *work -= 10;
        if (doc->id > snapshot->last_id) return NULL;
        if (doc_table_sees(table, snapshot, doc) && bytes_equal(doc_key(doc), key)) return doc;
    }
}

bool doc_table_can_free_tombstone(const struct doc_table *table)
{
    struct pair_run run = pair_tree_first(&table->tombstones);
    return run.count > 0 && !doc_table_has_snapshot_before(table, run.pairs[0].key);
}

void doc_table_free_tombstone(struct doc_table *table)
{
    struct tree_pair pair = pair_tree_first(&table->tombstones).pairs[0];
    pair_tree_remove(&table->tombstones, compare_ids, pair, &table->tombstone_tree_bytes);
    pair.key = doc_table_hash(table, doc_key(pair.pointer));
    pair_tree_remove(&table->tombstones_by_key, compare_ids, pair, &table->tombstone_tree_bytes);
    table->tombstone_count--;
    free_doc(table, pair.pointer);
}
