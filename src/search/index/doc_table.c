/* The life of a document: added, changed, killed alone or with its slot, kept for snapshots, and
 * freed. */
#include "search/index/doc_table.h"

#include "base/ensure.h"
#include "search/index/counted.h"

/* The death of a live document is after every snapshot. */
#define DEATH_NONE UINT64_MAX

/* ---- The table ---- */

static struct bytes key_of_entry(const void *entry)
{
    return doc_key(entry);
}

void doc_table_init(struct doc_table *table, const struct hash_key *hash_key)
{
    *table = (struct doc_table){ .rules = { .key_of = key_of_entry, .hash_key = *hash_key } };
    table->expiry_min_ms = TIME_NEVER;
    list_init(&table->snapshots);
}

static void destroy_version(void *version, size_t *bytes)
{
    doc_destroy(version, bytes);
}

void doc_table_fini(struct doc_table *table)
{
    ensure(list_is_empty(&table->snapshots));
    table_destroy(table->by_key, NULL, NULL);
    pair_tree_clear(&table->tombstones, NULL, &table->former_bytes);
    pair_tree_clear(&table->tombstones_by_key, NULL, &table->former_bytes);
    pair_tree_clear(&table->drops, NULL, &table->bytes);
    pair_tree_clear(&table->versions, NULL, &table->former_bytes);
    pair_tree_clear(&table->versions_by_id, destroy_version, &table->former_bytes);
    doc_columns_fini(&table->columns, &table->bytes);
    slot_docs_fini(&table->slots, &table->bytes);
    ensure(table->bytes == 0);
    ensure(table->former_bytes == 0);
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
    table->dead_record_count += doc_record_count(doc);
    doc_pages_remove(&table->columns.pages, doc->id, &table->bytes);
    doc_columns_release(&table->columns, doc_numbers_of(doc), &table->bytes);
    doc_destroy(doc, &table->bytes);
}

static int compare_ids(const void *a, const void *b)
{
    const struct search_doc *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

static int compare_deaths(const void *a, const void *b)
{
    const struct search_doc *left = a, *right = b;
    return (left->death > right->death) - (left->death < right->death);
}

const struct search_doc *doc_table_next_version(const struct doc_table *table, uint64_t id,
                                                uint64_t after)
{
    if (table->versions.root == NULL) return NULL;
    struct search_doc sought = { .death = after };
    struct pair_run run = pair_tree_after(&table->versions_by_id, compare_deaths,
                                          (struct tree_pair){ .key = id, .pointer = &sought });
    return run.count == 0 ? NULL : run.pairs[0].pointer;
}

/* Returns the first version of this id that has died after `after`, or NULL. */
static const struct search_doc *find_version(const struct doc_table *table, uint64_t id,
                                             uint64_t after)
{
    const struct search_doc *version = doc_table_next_version(table, id, after);
    return version != NULL && version->id == id ? version : NULL;
}

/* The newest snapshot, if it is open and knows the id; otherwise NULL. */
static const struct doc_snapshot *find_newest_with(const struct doc_table *table, uint64_t id)
{
    if (list_is_empty(&table->snapshots)) return NULL;
    const struct doc_snapshot *newest =
        CONTAINER_OF(table->snapshots.head.previous, struct doc_snapshot, link);
    return id <= newest->last_id ? newest : NULL;
}

/* The document has left `by_key`. It outlives its versions. */
static void retire(struct doc_table *table, uint64_t hash, struct search_doc *doc)
{
    table->length_sum -= doc_size_of(doc).length;
    uint64_t death = death_of(table, doc);
    if (death == DEATH_NONE) {
        death = table->last_snapshot;
        struct slot_docs one = { doc->slot, 1, doc_record_count(doc) };
        uint32_t taken = slot_docs_take(&table->slots, one, &table->bytes);
        ensure(taken == 1);
    } else if (--table->dropped_count == 0) {
        pair_tree_clear(&table->drops, NULL, &table->bytes);
    }
    bool is_seen =
        doc_table_has_snapshot_before(table, death) && find_newest_with(table, doc->id) != NULL;
    if (!is_seen && find_version(table, doc->id, 0) == NULL) {
        free_doc(table, doc);
        return;
    }
    doc->is_tombstone = true;
    doc->death = death;
    table->tombstone_count++;
    doc_pages_doubt(&table->columns.pages, doc->id);
    pair_tree_insert(&table->tombstones, compare_ids,
                     (struct tree_pair){ .key = death, .pointer = doc }, &table->former_bytes);
    pair_tree_insert(&table->tombstones_by_key, compare_ids,
                     (struct tree_pair){ .key = hash, .pointer = doc }, &table->former_bytes);
}

/* Makes the record that of its key, its row and its slot. */
static struct search_doc *add_record(struct doc_table *table, const struct doc_facts *facts,
                                     uint64_t id, const struct search_doc *old)
{
    struct search_doc *doc = doc_create(id, facts, &table->bytes);
    table->change_count++;
    slot_docs_add(&table->slots, (struct slot_docs){ facts->slot, 1, facts->record_count },
                  &table->bytes);
    table->expiry_min_ms = MIN(table->expiry_min_ms, facts->expiry_ms);
    if (old == NULL)
        table_insert(&table->by_key, &table->rules, facts->hash, doc);
    else
        table_cell_set_entry(table_find(table->by_key, &table->rules, facts->hash, facts->key),
                             doc);
    return doc;
}

void doc_table_add(struct doc_table *table, const struct doc_facts *facts, struct search_doc *old)
{
    struct search_doc *doc = add_record(table, facts, ++table->last_id, old);
    struct doc_row row =
        doc_pages_append(&table->columns.pages, doc->id, facts->key, &table->bytes);
    doc_columns_write(&table->columns, row, doc, false, &table->bytes);
    table->length_sum += facts->size.length;
    if (old != NULL) retire(table, facts->hash, old);
}

static void write_row(struct doc_table *table, struct search_doc *doc)
{
    doc_columns_write(&table->columns, doc_pages_find(&table->columns.pages, doc->id), doc,
                      find_version(table, doc->id, 0) != NULL, &table->bytes);
}

bool doc_table_change(struct doc_table *table, const struct doc_facts *facts,
                      struct search_doc *old)
{
    ensure(doc_table_is_live(table, old));
    struct search_doc *doc = add_record(table, facts, old->id, old);
    slot_docs_take(&table->slots, (struct slot_docs){ old->slot, 1, doc_record_count(old) },
                   &table->bytes);
    table->bytes -= doc_memory(old);
    table->former_bytes += doc_memory(old);
    /* If the newest snapshot sees an older version, so do all. */
    const struct doc_snapshot *newest = find_newest_with(table, old->id);
    bool is_seen = newest != NULL && find_version(table, old->id, newest->number - 1) == NULL;
    if (is_seen) {
        old->is_tombstone = true;
        old->death = table->last_snapshot;
        pair_tree_insert(&table->versions, compare_ids,
                         (struct tree_pair){ .key = old->death, .pointer = old },
                         &table->former_bytes);
        pair_tree_insert(&table->versions_by_id, compare_deaths,
                         (struct tree_pair){ .key = old->id, .pointer = old },
                         &table->former_bytes);
    }
    write_row(table, doc);
    return !is_seen;
}

void doc_table_kill(struct doc_table *table, uint64_t hash, struct search_doc *doc)
{
    struct table_cell *cell = table_find(table->by_key, &table->rules, hash, doc_key(doc));
    ensure(cell != NULL && table_cell_entry(cell) == doc);
    table_remove(&table->by_key, &table->rules, hash, cell);
    table->change_count++;
    retire(table, hash, doc);
}

static void note_drop(struct doc_table *table, struct slot_docs docs)
{
    table->dropped_count += docs.count;
    table->change_count += docs.count;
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
    snapshot->change_count = table->change_count;
    snapshot->sees_all =
        table->dead_record_count + table->tombstone_count + table->dropped_count == 0;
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

const struct search_doc *doc_table_doc(const struct doc_table *table,
                                       const struct doc_snapshot *snapshot, uint64_t id)
{
    const struct search_doc *version = find_version(table, id, snapshot->number - 1);
    return version != NULL ? version : doc_pages_doc(&table->columns.pages, id);
}

void doc_table_fetch(const struct doc_table *table, const struct doc_snapshot *snapshot,
                     struct id_batch batch, const struct search_doc **docs)
{
    uint64_t items[BATCH_MAX];
    doc_pages_gather(&table->columns.pages, COLUMN_DOC, batch, items);
    for (uint32_t i = 0; i < batch.count; i++) {
        docs[i] = table->versions.root == NULL ? (const void *)(uintptr_t)items[i]
                                               : doc_table_doc(table, snapshot, batch_id(batch, i));
        ensure(docs[i] != NULL);
        __builtin_prefetch(docs[i]->data);
        __builtin_prefetch(docs[i]->data + 24);
    }
}

struct doc_filter doc_table_filter(const struct doc_table *table, time_ms wall_ms,
                                   const uint8_t *slots)
{
    bool excludes = slots != NULL && !slot_docs_are_all_in(&table->slots, slots);
    return (struct doc_filter){ wall_ms, excludes ? slots : NULL };
}

uint32_t doc_table_keep_seen(const struct doc_table *table, const struct doc_snapshot *snapshot,
                             struct doc_filter filter, struct id_batch batch, uint8_t *places,
                             int64_t *work)
{
    if (snapshot->sees_all && filter.slots == NULL && table->expiry_min_ms >= filter.wall_ms) {
        batch_all_places(places);
        return batch.count;
    }
    bool doubts[BATCH_MAX];
    uint32_t count = doc_pages_keep(&table->columns.pages, batch, filter.wall_ms, places, doubts);
    *work -= 1 + batch.count / 8;
    bool doubts_all = filter.slots != NULL || table->dropped_count > 0;
    if (!doubts_all && memchr(doubts, true, count) == NULL) return count;

    /* The records are fetched together, so that their cache misses overlap. */
    const struct search_doc *docs[BATCH_MAX];
    for (uint32_t i = 0; i < count; i++) {
        docs[i] = NULL;
        if (!doubts_all && !doubts[i]) continue;
        docs[i] = doc_table_doc(table, snapshot, batch_id(batch, places[i]));
        __builtin_prefetch(docs[i]);
        *work -= 1;
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        places[kept] = places[i];
        kept += docs[i] == NULL ||
                (doc_table_sees(table, snapshot, docs[i]) && doc_filter_admits(filter, docs[i]));
    }
    return kept;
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

/* ---- What no snapshot needs any more ---- */

uint64_t doc_table_first_version_death(const struct doc_table *table)
{
    return table->versions.root == NULL ? DEATH_NONE
                                        : pair_tree_first(&table->versions).pairs[0].key;
}

bool doc_table_can_free_version(const struct doc_table *table)
{
    uint64_t death = doc_table_first_version_death(table);
    return death != DEATH_NONE && !doc_table_has_snapshot_before(table, death);
}

struct search_doc *doc_table_take_version(struct doc_table *table)
{
    struct tree_pair pair = pair_tree_first(&table->versions).pairs[0];
    struct search_doc *version = pair.pointer;
    pair_tree_remove(&table->versions, compare_ids, pair, &table->former_bytes);
    pair.key = version->id;
    pair_tree_remove(&table->versions_by_id, compare_deaths, pair, &table->former_bytes);
    write_row(table, doc_pages_doc(&table->columns.pages, version->id));
    return version;
}

void doc_table_free_version(struct doc_table *table, struct search_doc *version)
{
    doc_columns_release(&table->columns, doc_numbers_of(version), &table->bytes);
    doc_destroy(version, &table->former_bytes);
}

bool doc_table_can_free_tombstone(const struct doc_table *table)
{
    struct pair_run run = pair_tree_first(&table->tombstones);
    return run.count > 0 && !doc_table_has_snapshot_before(table, run.pairs[0].key);
}

void doc_table_free_tombstone(struct doc_table *table)
{
    struct tree_pair pair = pair_tree_first(&table->tombstones).pairs[0];
    pair_tree_remove(&table->tombstones, compare_ids, pair, &table->former_bytes);
    pair.key = doc_table_hash(table, doc_key(pair.pointer));
    pair_tree_remove(&table->tombstones_by_key, compare_ids, pair, &table->former_bytes);
    table->tombstone_count--;
    ensure(find_version(table, ((struct search_doc *)pair.pointer)->id, 0) == NULL);
    free_doc(table, pair.pointer);
}
