/* The snapshot iterator: tracks which keys are already encoded, walks the rest, and encodes a key
 * early when a write is about to change it.
 *
 * A table is read by *ranges*. A range is the set of hashes that formed one bucket when the
 * iterator opened, and the next four bits of the hash divide it into *parts*. One invariant makes
 * the snapshot consistent: no key of a part is changed, added or removed before that part is
 * encoded. An unread part therefore still holds its original keys, however the table has been
 * resized, and one bit per part is all the state needed.
 *
 * Tracking whole ranges was measured and rejected: a write then encodes 8.5 keys early instead of
 * 1.5, and writers at full speed got ahead of the disk by a sixth of the data.
 *
 * By the same invariant, a table that has not been touched is still in its original state, so its
 * bitmap is allocated only when the walk or the first write reaches it. */
#include "keyspace/snapshot_iterator.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "keyspace/snapshot_iterator_internal.h"

#define PART_BITS 4
#define ALL_PARTS UINT16_MAX

/* The cost, in bytes, that the snapshot iterator charges for visiting one range of a hash table. It
 * makes a slice of work end even if no key is encoded. */
#define RANGE_COST 16
/* The snapshot iterator walks a hash table in ranges of hashes. It prefetches the entries this many
 * ranges ahead, because they are scattered in memory. */
#define RANGES_AHEAD 2

/* The progress of a snapshot iterator through one slot's hash table. */
struct table_progress {
    struct table shape;   /* the hash table when iteration began; only its bucket count is used */
    struct table dropped; /* the slot's old hash table, if the slot was dropped mid-snapshot */
    uint32_t ranges_left;
    uint32_t next; /* the next range of hashes to encode; all earlier ones are done */
    /* One entry for each range of key hashes. Each bit stands for a sixteenth of the range, and is
     * set once the keys in it are encoded. */
    uint16_t read[];
};

/* One database, as it was when the iterator opened. */
struct snapshot_view {
    uint32_t db; /* the database's number when the iterator opened */
    /* The database to read. It points into the keyspace, or to `flushed` once the database has been
     * flushed. */
    const struct database *database;
    struct database flushed;
    uint32_t slot; /* the snapshot has read all slots before this one */
    uint32_t tables_left;
    uint64_t *unread; /* owned; a bitmap of the slots that the snapshot has not fully encoded */
    /* Owned: the snapshot's progress in each slot's table. NULL stands for not begun, or
     * finished. */
    struct table_progress **tables;
    struct snapshot_view *next;
};

struct snapshot_iterator {
    struct keyspace *keyspace;      /* borrowed; the keyspace that is iterated */
    struct snapshot_iterator *next; /* the next in the keyspace's list of unfinished iterators */
    struct snapshot_iterator_encoder *encoder;
    struct snapshot_view *views;  /* owned; the databases as they were when the iterator opened */
    struct snapshot_view *walked; /* the database being read; all earlier ones are done */
    struct snapshot_view *
        *views_now; /* owned; by current database number; a NULL item has no keys to read */
    struct preserved preserved;
    /* The snapshot's total and finished keys. Finished large collections are counted in `preserved`
     * instead. */
    struct snapshot_iterator_progress progress;
    size_t spent; /* the bytes encoded so far in the current slice of snapshot work */
    bool is_ended;
    bool TEST_FIELD(misses_changes);
};

static size_t bits_size(size_t count)
{
    return (count + 63) / 64 * sizeof(uint64_t);
}

static bool bit_at(const uint64_t *bits, size_t index)
{
    return bits[index / 64] >> index % 64 & 1;
}

static void bit_flip(uint64_t *bits, size_t index)
{
    bits[index / 64] ^= (uint64_t)1 << index % 64;
}

/* ---- Opening and dropping ---- */

/* A view's table by slot counts as snapshot memory, so that it causes no eviction. */
static int64_t slot_table_size(const struct keyspace *keyspace)
{
    return keyspace->is_clustered ? SLOT_COUNT * sizeof(struct table_progress *) : 0;
}

static struct snapshot_view *view_create(const struct keyspace *keyspace, uint32_t db)
{
    size_t slot_count = keyspace->is_clustered ? SLOT_COUNT : 1;
    memory_waits(MEMORY_SNAPSHOTS, slot_table_size(keyspace));
    struct snapshot_view *view = memory_alloc(sizeof(*view));
    *view = (struct snapshot_view){ .db = db,
                                    .database = keyspace_database(keyspace, db),
                                    .unread = memory_alloc_zero(bits_size(slot_count)),
                                    .tables = memory_alloc_zero(slot_count *
                                                                sizeof(struct table_progress *)) };
    return view;
}

/* Opens the snapshot's view of one database, or returns NULL if it has no key in `slots`. */
static struct snapshot_view *view_open(struct snapshot_iterator *iterator, uint32_t db,
                                       const uint8_t *slots)
{
    const struct database *database = keyspace_database(iterator->keyspace, db);
    struct snapshot_view *view = NULL;
    for (uint32_t slot = 0; (slot = database_next_slot(database, slot)) < SLOT_COUNT; slot++) {
        if (slots != NULL && !(slots[slot / 8] >> slot % 8 & 1)) continue;
        if (view == NULL) view = view_create(iterator->keyspace, db);
        bit_flip(view->unread, slot);
        view->tables_left++;
        iterator->progress.keys += table_count(database_table(database, slot));
    }
    return view;
}

struct snapshot_iterator *snapshot_iterator_open(struct keyspace *keyspace,
                                                 const struct snapshot_iterator_options *options)
{
    ensure(options->slots == NULL || keyspace->is_clustered);
    struct snapshot_iterator *iterator = memory_alloc(sizeof(*iterator));
    *iterator = (struct snapshot_iterator){
        .keyspace = keyspace,
        .next = keyspace->iterators,
        .encoder = options->encoder,
        .views_now = memory_alloc_zero(keyspace->database_count * sizeof(struct snapshot_view *)),
        .TEST_FIELD(misses_changes) = TEST_HOOK(options->misses_changes),
    };
    preserved_init(&iterator->preserved, keyspace, options->encoder);
    struct snapshot_view **last = &iterator->views;
    for (uint32_t db = 0; db < keyspace->database_count; db++) {
        struct snapshot_view *view = view_open(iterator, db, options->slots);
        if (view == NULL) continue;
        *last = iterator->views_now[db] = view;
        last = &view->next;
    }
    iterator->walked = iterator->views;
    keyspace->iterators = iterator;
    return iterator;
}

static size_t progress_size(const struct table *table)
{
    return sizeof(struct table_progress) + table->bucket_count * sizeof(uint16_t);
}

static void table_done(struct snapshot_view *view, uint32_t slot)
{
    if (view->tables[slot] != NULL)
        memory_waits(MEMORY_SNAPSHOTS, -(int64_t)progress_size(&view->tables[slot]->shape));
    memory_free(view->tables[slot]);
    view->tables[slot] = NULL;
    bit_flip(view->unread, slot);
    view->tables_left--;
}

/* Returns the next slot that the snapshot has not read. At least one must be left. */
static uint32_t view_next_slot(struct snapshot_view *view)
{
    while (view->unread[view->slot / 64] == 0) view->slot = (view->slot / 64 + 1) * 64;
    while (!bit_at(view->unread, view->slot)) view->slot++;
    return view->slot;
}

/* Detaches the iterator from the keyspace, so that writes no longer involve it. */
static void snapshot_iterator_end(struct snapshot_iterator *iterator)
{
    struct snapshot_iterator **place = &iterator->keyspace->iterators;
    while (*place != iterator) place = &(*place)->next;
    *place = iterator->next;
    while (iterator->views != NULL) {
        struct snapshot_view *view = iterator->views;
        iterator->views = view->next;
        while (view->tables_left > 0) table_done(view, view_next_slot(view));
        memory_free(view->unread);
        memory_free(view->tables);
        memory_waits(MEMORY_SNAPSHOTS, -slot_table_size(iterator->keyspace));
        memory_free(view);
    }
    memory_free(iterator->views_now);
    preserved_fini(&iterator->preserved);
    iterator->is_ended = true;
}

void snapshot_iterator_drop(struct snapshot_iterator *iterator)
{
    if (iterator == NULL) return;
    if (!iterator->is_ended) snapshot_iterator_end(iterator);
    memory_free(iterator);
}

struct snapshot_iterator_progress snapshot_iterator_progress(
    const struct snapshot_iterator *iterator)
{
    struct snapshot_iterator_progress progress = iterator->progress;
    progress.keys_done += iterator->preserved.large_done;
    progress.kept_size = iterator->preserved.kept_size;
    progress.replaced_size = iterator->preserved.replaced_size;
    return progress;
}

size_t snapshot_iterators_count(const struct keyspace *keyspace)
{
    size_t count = 0;
    for (const struct snapshot_iterator *at = keyspace->iterators; at != NULL; at = at->next)
        count++;
    return count;
}

bool snapshot_iterators_hold_value(const struct keyspace *keyspace, const void *value)
{
    for (const struct snapshot_iterator *at = keyspace->iterators; at != NULL; at = at->next)
        if (preserved_has(&at->preserved, value)) return true;
    return false;
}

/* ---- Encoding a range ---- */

/* Returns the record of how far the snapshot has read a slot's hash table, which must be
 * unfinished. Creates the record on first use. */
static struct table_progress *progress_of(struct snapshot_iterator *iterator,
                                          struct snapshot_view *view, uint32_t slot)
{
    if (view->tables[slot] != NULL) return view->tables[slot];
    const struct table *table = database_table(view->database, slot);
    ensure(table != NULL);
    struct table_progress *progress = memory_alloc_zero(progress_size(table));
    /* Count the allocation of `progress` as snapshot memory, so that it causes no eviction. */
    memory_waits(MEMORY_SNAPSHOTS, (int64_t)progress_size(table));
    progress->shape = (struct table){ .bucket_count = table->bucket_count, .level = table->level };
    progress->ranges_left = table->bucket_count;
    view->tables[slot] = progress;
    if (iterator->encoder->table == NULL) return progress;
    struct snapshot_iterator_table info = { .db = view->db,
                                            .slot = slot,
                                            .key_count = table_count(table),
                                            .volatile_count =
                                                database_volatile_in(view->database, slot) };
    iterator->encoder->table(iterator->encoder, &info);
    return progress;
}

/* Returns the hash table from which the snapshot reads a slot. NULL: the slot has no keys left, so
 * the snapshot has nothing more to read there. */
static const struct table *table_now(const struct snapshot_view *view, uint32_t slot)
{
    const struct table_progress *progress = view->tables[slot];
    return progress->dropped.count > 0 ? &progress->dropped : database_table(view->database, slot);
}

struct range_visit {
    struct snapshot_iterator *iterator;
    struct snapshot_iterator_key key;
    size_t range;
    unsigned depth; /* a key is visited if the lowest `depth` bits of its hash equal `range` */
    uint16_t parts;
    size_t bucket; /* the hash bucket that is being visited */
    unsigned bucket_depth;
};

static uint16_t part_of(uint64_t hash, unsigned depth)
{
    return (uint16_t)(1u << (hash >> depth) % (1u << PART_BITS));
}

static void encode_cell(void *context, const struct table_cell *cell)
{
    struct range_visit *visit = context;
    struct snapshot_iterator *iterator = visit->iterator;
    visit->key.entry = table_cell_entry(cell);
    if (entry_form(visit->key.entry) == FORM_POINTER &&
        preserved_add(&iterator->preserved, &visit->key))
        return;
    iterator->spent += iterator->encoder->key(iterator->encoder, &visit->key);
    iterator->progress.keys_done++;
}

/* Encodes the cell's key if its hash is in the range being visited. The hash bits stored in the
 * cell are enough to tell, unless the table has shrunk to about a hundredth of its size during the
 * snapshot. Only then is the key hashed again. */
static void encode_cell_if_wanted(void *context, const struct table_cell *cell)
{
    const struct range_visit *visit = context;
    uint64_t hash = table_cell_hash(cell, visit->bucket, visit->bucket_depth);
    if (visit->bucket_depth + TABLE_HASH_BITS_BEYOND < visit->depth + PART_BITS)
        hash = hash_bytes(&visit->iterator->keyspace->rules.hash_key,
                          entry_key_inline(table_cell_entry(cell)));
    bool is_in_range = (hash & (((uint64_t)1 << visit->depth) - 1)) == visit->range;
    if (is_in_range && part_of(hash, visit->depth) & visit->parts) encode_cell(context, cell);
}

/* Visits the buckets that hold one range of key hashes. If the table has grown, the range is spread
 * over all buckets whose numbers have its low bits. If the table has shrunk, the range shares one
 * bucket with other ranges. */
static void range_visit(const struct table *table, struct range_visit *visit)
{
    visit->bucket = table_bucket_at(table, visit->range);
    for (; visit->bucket < table->bucket_count; visit->bucket += (size_t)1 << visit->depth) {
        visit->bucket_depth = table_depth_at(table, visit->bucket);
        table_visit_bucket(table, visit->bucket, encode_cell_if_wanted, visit);
    }
}

/* Encodes keys whose hashes lie in one range. A range is divided into 16 parts; only those are
 * encoded that the bitmap `parts` selects and that the snapshot has not read yet. Frees the table's
 * progress record after its last range. */
static void range_encode(struct snapshot_iterator *iterator, struct snapshot_view *view,
                         uint32_t slot, size_t range, uint16_t parts)
{
    struct table_progress *progress = view->tables[slot];
    parts &= (uint16_t)~progress->read[range];
    if (parts == 0) return;
    const struct table *table = table_now(view, slot);
    struct range_visit visit = { .iterator = iterator,
                                 .key = { .db = view->db, .slot = slot },
                                 .range = range,
                                 .depth = table_depth_at(&progress->shape, range),
                                 .parts = parts };
    if (table != NULL) range_visit(table, &visit);
    progress->read[range] |= parts;
    if (progress->read[range] == ALL_PARTS && --progress->ranges_left == 0) table_done(view, slot);
}

static void prefetch_cell(void *context, const struct table_cell *cell)
{
    const char *entry = table_cell_entry(cell);
    __builtin_prefetch(entry);
    __builtin_prefetch(entry + 64);
}

static void range_prefetch(const struct table *table, size_t range)
{
    if (range < table_bucket_count(table)) table_visit_bucket(table, range, prefetch_cell, NULL);
}

/* ---- The walk ---- */

/* Encodes the keys of the next range of hashes. Returns false if none is left. */
static bool walk_step(struct snapshot_iterator *iterator)
{
    while (iterator->walked != NULL && iterator->walked->tables_left == 0)
        iterator->walked = iterator->walked->next;
    struct snapshot_view *view = iterator->walked;
    if (view == NULL) return false;
    uint32_t slot = view_next_slot(view);
    struct table_progress *progress = progress_of(iterator, view, slot);
    const struct table *table = table_now(view, slot);
    size_t range = progress->next++, ahead = range + RANGES_AHEAD;
    for (size_t first = 0; range == 0 && first < RANGES_AHEAD; first++)
        range_prefetch(table, first);
    table_prefetch_chain(table, ahead + RANGES_AHEAD);
    range_prefetch(table, ahead);
    iterator->spent += RANGE_COST;
    range_encode(iterator, view, slot, range, ALL_PARTS);
    return true;
}

bool snapshot_iterator_read(struct snapshot_iterator *iterator, size_t bytes)
{
    for (iterator->spent = 0; !iterator->is_ended && iterator->spent < bytes;) {
        if (preserved_read(&iterator->preserved)) {
            iterator->spent += ITERATOR_PIECE_BYTES;
        } else if (!walk_step(iterator)) {
            /* Check that the snapshot has exactly as many keys as existed when it began. Aborting
             * the process is better than a snapshot that lacks a key or contains one twice. */
            ensure(snapshot_iterator_progress(iterator).keys_done == iterator->progress.keys ||
                   TEST_HOOK(iterator->misses_changes));
            snapshot_iterator_end(iterator);
        }
    }
    return iterator->is_ended;
}

/* ---- Writes ---- */

/* Returns the iterator's state for a database, if the snapshot still has to read the table that is
 * now in this slot. Otherwise returns NULL. */
static struct snapshot_view *view_that_needs(const struct snapshot_iterator *iterator, uint32_t db,
                                             uint32_t slot)
{
    struct snapshot_view *view = iterator->views_now[db];
    if (view == NULL || !bit_at(view->unread, slot)) return NULL;
    const struct table_progress *progress = view->tables[slot];
    return progress != NULL && progress->dropped.count > 0 ? NULL : view;
}

void snapshot_iterators_save_key(struct keyspace *keyspace, const struct key *key)
{
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct snapshot_view *view = view_that_needs(iterator, key->db, key->slot);
        if (view == NULL) continue;
        const struct table_progress *progress = progress_of(iterator, view, key->slot);
        size_t range = table_bucket_at(&progress->shape, key->hash);
        if (TEST_HOOK(iterator->misses_changes)) continue;
        uint64_t done = iterator->progress.keys_done;
        uint16_t part = part_of(key->hash, table_depth_at(&progress->shape, range));
        range_encode(iterator, view, key->slot, range, part);
        iterator->progress.keys_early += iterator->progress.keys_done - done;
    }
}

void snapshot_iterators_before_edit(struct keyspace *keyspace, const struct key *key)
{
    snapshot_iterators_before_change(keyspace, key);
}

void snapshot_iterators_follow_value(struct keyspace *keyspace, uintptr_t address, void *value)
{
    if (address == (uintptr_t)value) return;
    for (struct snapshot_iterator *at = keyspace->iterators; at != NULL; at = at->next)
        preserved_follow(&at->preserved, address, value);
}

bool snapshot_iterators_adopt_value(struct keyspace *keyspace, enum value_type type, void *value)
{
    struct shared_garbage *shared_garbage = NULL;
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        if (!preserved_has(&iterator->preserved, value)) continue;
        if (shared_garbage == NULL) {
            struct garbage *garbage = NULL;
            garbage_add_value(&garbage, type, value);
            shared_garbage = shared_garbage_create(garbage);
        }
        preserved_pin_value(&iterator->preserved, value, shared_garbage);
    }
    if (shared_garbage == NULL) return false;
    shared_garbage_release(shared_garbage, keyspace);
    return true;
}

/* ---- Whole tables: garbage is unchanged until it is freed, so a copied header stays valid ---- */

size_t snapshot_iterators_drop_database(struct keyspace *keyspace, uint32_t db)
{
    struct database *database = keyspace_database(keyspace, db);
    struct database before = *database;
    struct garbage *garbage = NULL;
    size_t count = database_drop_all(database, &garbage);
    struct shared_garbage *shared_garbage = garbage == NULL ? NULL : shared_garbage_create(garbage);
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct snapshot_view *view = iterator->views_now[db];
        if (shared_garbage != NULL)
            preserved_pin_tables(&iterator->preserved, shared_garbage,
                                 view != NULL && view->tables_left > 0);
        if (view == NULL) continue;
        view->flushed = before;
        view->database = &view->flushed;
        iterator->views_now[db] = NULL;
    }
    shared_garbage_release(shared_garbage, keyspace);
    return count;
}

size_t snapshot_iterators_drop_slot(struct keyspace *keyspace, uint32_t db, uint32_t slot)
{
    struct database *database = keyspace_database(keyspace, db);
    struct table before = database->slots->tables[slot];
    ensure(before.count > 0);
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct snapshot_view *view = view_that_needs(iterator, db, slot);
        /* Make the snapshot iterator record the size of the slot's hash table, before that table is
         * dropped. */
        if (view != NULL) progress_of(iterator, view, slot);
    }
    struct garbage *garbage = NULL;
    size_t count = database_drop_slot(database, slot, &garbage);
    struct shared_garbage *shared_garbage = shared_garbage_create(garbage);
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct snapshot_view *view = view_that_needs(iterator, db, slot);
        preserved_pin_tables(&iterator->preserved, shared_garbage, view != NULL);
        if (view != NULL) view->tables[slot]->dropped = before;
    }
    shared_garbage_release(shared_garbage, keyspace);
    return count;
}

static void view_renumber(struct snapshot_iterator *iterator, struct snapshot_view *view,
                          uint32_t db)
{
    iterator->views_now[db] = view;
    if (view != NULL) view->database = keyspace_database(iterator->keyspace, db);
}

void snapshot_iterators_swap(struct keyspace *keyspace, uint32_t first, uint32_t second)
{
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct snapshot_view *view = iterator->views_now[first];
        view_renumber(iterator, iterator->views_now[second], first);
        view_renumber(iterator, view, second);
    }
}
