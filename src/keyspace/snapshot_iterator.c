/* Pictures: which keys were encoded already, the walk over the others, and what writes owe it.
 *
 * A table is read by *ranges*, the sets of hashes that were its buckets at the moment, and the next
 * four bits of the hash cut a range into *parts*. One rule makes the picture true: no key of a part
 * changes, comes or goes before the part is encoded. So an unread part holds what it held at the
 * moment, however the table has grown or shrunk around it, and a bit a part is all to remember.
 *
 * Tried and left: whole ranges. A write then brings 8.5 keys forward instead of 1.5, and writers at
 * full speed outran the disk by a sixth of the data.
 *
 * By the same rule a table that nobody has asked for is still that of the moment: its bits are made
 * when the walk or the first write comes to it. */
#include "keyspace/snapshot_iterator.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "keyspace/snapshot_iterator_internal.h"

#define PART_BITS 4
#define ALL_PARTS UINT16_MAX

/* A look at a range counts as so many bytes, so that a slice ends where nothing is left to say. */
#define RANGE_COST 16
/* Entries stand anywhere in memory: those of the range so far ahead are fetched meanwhile. */
#define RANGES_AHEAD 2

/* How far one table is read. */
struct frame {
    struct table shape;   /* as it was at the moment: only its number of buckets is looked at */
    struct table dropped; /* not empty: the slot was dropped, and this is what it held then */
    uint32_t ranges_left;
    uint32_t next;   /* all before it are read */
    uint16_t read[]; /* of each range, its parts */
};

/* One database of the moment. */
struct view {
    uint32_t db;                     /* its number then */
    const struct database *database; /* where it stands now: in the keyspace, or in `flushed` */
    struct database flushed;
    uint32_t slot; /* all before it are read */
    uint32_t tables_left;
    uint64_t *unread;      /* owned; a bit a slot */
    struct frame **frames; /* owned; by slot; NULL: not begun, or read */
    struct view *next;
};

struct snapshot_iterator {
    struct keyspace *keyspace;      /* borrowed */
    struct snapshot_iterator *next; /* of the keyspace's, while it is not complete */
    struct snapshot_iterator_encoder *encoder;
    struct view *views;      /* owned */
    struct view *walked;     /* all before it are read */
    struct view **views_now; /* owned; by today's numbers; NULL: nothing of the moment is there */
    struct kept kept;
    struct snapshot_iterator_progress progress; /* without large collections */
    size_t spent;                               /* of the slice */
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

static struct view *view_create(const struct keyspace *keyspace, uint32_t db)
{
    size_t slot_count = keyspace->is_clustered ? SLOT_COUNT : 1;
    struct view *view = memory_alloc(sizeof(*view));
    *view = (struct view){ .db = db,
                           .database = keyspace_database(keyspace, db),
                           .unread = memory_alloc_zero(bits_size(slot_count)),
                           .frames = memory_alloc_zero(slot_count * sizeof(struct frame *)) };
    return view;
}

/* NULL when the database has no key in these slots. */
static struct view *view_open(struct snapshot_iterator *iterator, uint32_t db, const uint8_t *slots)
{
    const struct database *database = keyspace_database(iterator->keyspace, db);
    struct view *view = NULL;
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
        .views_now = memory_alloc_zero(keyspace->database_count * sizeof(struct view *)),
        .TEST_FIELD(misses_changes) = TEST_HOOK(options->misses_changes),
    };
    kept_init(&iterator->kept, keyspace, options->encoder);
    struct view **last = &iterator->views;
    for (uint32_t db = 0; db < keyspace->database_count; db++) {
        struct view *view = view_open(iterator, db, options->slots);
        if (view == NULL) continue;
        *last = iterator->views_now[db] = view;
        last = &view->next;
    }
    iterator->walked = iterator->views;
    keyspace->iterators = iterator;
    return iterator;
}

static size_t frame_size(const struct table *table)
{
    return sizeof(struct frame) + table->bucket_count * sizeof(uint16_t);
}

static void table_done(struct view *view, uint32_t slot)
{
    if (view->frames[slot] != NULL)
        memory_waits(MEMORY_SNAPSHOTS, -(int64_t)frame_size(&view->frames[slot]->shape));
    memory_free(view->frames[slot]);
    view->frames[slot] = NULL;
    bit_flip(view->unread, slot);
    view->tables_left--;
}

/* Some table is left. */
static uint32_t view_next_slot(struct view *view)
{
    while (view->unread[view->slot / 64] == 0) view->slot = (view->slot / 64 + 1) * 64;
    while (!bit_at(view->unread, view->slot)) view->slot++;
    return view->slot;
}

/* Writes owe it nothing any more. */
static void snapshot_iterator_end(struct snapshot_iterator *iterator)
{
    struct snapshot_iterator **place = &iterator->keyspace->iterators;
    while (*place != iterator) place = &(*place)->next;
    *place = iterator->next;
    while (iterator->views != NULL) {
        struct view *view = iterator->views;
        iterator->views = view->next;
        while (view->tables_left > 0) table_done(view, view_next_slot(view));
        memory_free(view->unread);
        memory_free(view->frames);
        memory_free(view);
    }
    memory_free(iterator->views_now);
    kept_fini(&iterator->kept);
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
    progress.keys_done += iterator->kept.large_done;
    return progress;
}

size_t snapshot_iterators_count(const struct keyspace *keyspace)
{
    size_t count = 0;
    for (const struct snapshot_iterator *at = keyspace->iterators; at != NULL; at = at->next)
        count++;
    return count;
}

/* ---- Encoding a range ---- */

/* Of a table that is unread. */
static struct frame *frame_of(struct snapshot_iterator *iterator, struct view *view, uint32_t slot)
{
    if (view->frames[slot] != NULL) return view->frames[slot];
    const struct table *table = database_table(view->database, slot);
    ensure(table != NULL);
    struct frame *frame = memory_alloc_zero(frame_size(table));
    memory_waits(MEMORY_SNAPSHOTS, (int64_t)frame_size(table)); /* no key goes for it */
    frame->shape = (struct table){ .bucket_count = table->bucket_count, .level = table->level };
    frame->ranges_left = table->bucket_count;
    view->frames[slot] = frame;
    if (iterator->encoder->table == NULL) return frame;
    struct snapshot_iterator_table told = { .db = view->db,
                                            .slot = slot,
                                            .key_count = table_count(table),
                                            .volatile_count =
                                                database_volatile_in(view->database, slot) };
    iterator->encoder->table(iterator->encoder, &told);
    return frame;
}

/* NULL when all keys have gone: what is unread then was empty. */
static const struct table *table_now(const struct view *view, uint32_t slot)
{
    const struct frame *frame = view->frames[slot];
    return frame->dropped.count > 0 ? &frame->dropped : database_table(view->database, slot);
}

struct range_visit {
    struct snapshot_iterator *iterator;
    struct snapshot_iterator_key key;
    size_t range;
    unsigned depth; /* the hashes of the range agree with its number in so many low bits */
    uint16_t parts;
    size_t bucket; /* at hand */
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
    if (entry_type(visit->key.entry) != VALUE_STRING && kept_list(&iterator->kept, &visit->key))
        return;
    iterator->spent += iterator->encoder->key(iterator->encoder, &visit->key);
    iterator->progress.keys_done++;
}

/* The cell tells enough of the hash, unless the table has shrunk to a hundredth. */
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

/* A range stands in all buckets whose numbers agree with its own as its hashes do; or, where the
 * table has shrunk, in one bucket among others. */
static void range_visit(const struct table *table, struct range_visit *visit)
{
    visit->bucket = table_bucket_at(table, visit->range);
    for (; visit->bucket < table->bucket_count; visit->bucket += (size_t)1 << visit->depth) {
        visit->bucket_depth = table_depth_at(table, visit->bucket);
        table_visit_bucket(table, visit->bucket, encode_cell_if_wanted, visit);
    }
}

/* Those of these parts that are unread. With the last range the frame is gone. */
static void range_encode(struct snapshot_iterator *iterator, struct view *view, uint32_t slot,
                         size_t range, uint16_t parts)
{
    struct frame *frame = view->frames[slot];
    parts &= (uint16_t)~frame->read[range];
    if (parts == 0) return;
    const struct table *table = table_now(view, slot);
    struct range_visit visit = { .iterator = iterator,
                                 .key = { .db = view->db, .slot = slot },
                                 .range = range,
                                 .depth = table_depth_at(&frame->shape, range),
                                 .parts = parts };
    if (table != NULL) range_visit(table, &visit);
    frame->read[range] |= parts;
    if (frame->read[range] == ALL_PARTS && --frame->ranges_left == 0) table_done(view, slot);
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

/* False behind the last range. */
static bool walk_step(struct snapshot_iterator *iterator)
{
    while (iterator->walked != NULL && iterator->walked->tables_left == 0)
        iterator->walked = iterator->walked->next;
    struct view *view = iterator->walked;
    if (view == NULL) return false;
    uint32_t slot = view_next_slot(view);
    struct frame *frame = frame_of(iterator, view, slot);
    const struct table *table = table_now(view, slot);
    size_t range = frame->next++, ahead = range + RANGES_AHEAD;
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
        if (kept_read(&iterator->kept)) {
            iterator->spent += ITERATOR_PIECE_BYTES;
        } else if (!walk_step(iterator)) {
            /* Rather no picture than one that has lost a key, or holds one twice. */
            ensure(snapshot_iterator_progress(iterator).keys_done == iterator->progress.keys ||
                   TEST_HOOK(iterator->misses_changes));
            snapshot_iterator_end(iterator);
        }
    }
    return iterator->is_ended;
}

/* ---- Writes ---- */

static const struct entry *entry_now(const struct keyspace *keyspace, const struct key *key)
{
    const struct table *table = database_table(keyspace_database(keyspace, key->db), key->slot);
    const struct table_cell *cell = table_find(table, &keyspace->rules, key->hash, key->bytes);
    return cell == NULL ? NULL : table_cell_entry(cell);
}

/* The view for which the table that stands in this slot now is unread, or NULL. */
static struct view *view_that_needs(const struct snapshot_iterator *iterator, uint32_t db,
                                    uint32_t slot)
{
    struct view *view = iterator->views_now[db];
    if (view == NULL || !bit_at(view->unread, slot)) return NULL;
    const struct frame *frame = view->frames[slot];
    return frame != NULL && frame->dropped.count > 0 ? NULL : view;
}

void snapshot_iterators_save_key(struct keyspace *keyspace, const struct key *key)
{
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct view *view = view_that_needs(iterator, key->db, key->slot);
        if (view == NULL) continue;
        const struct frame *frame = frame_of(iterator, view, key->slot);
        size_t range = table_bucket_at(&frame->shape, key->hash);
        if (TEST_HOOK(iterator->misses_changes)) continue;
        uint64_t done = iterator->progress.keys_done;
        uint16_t part = part_of(key->hash, table_depth_at(&frame->shape, range));
        range_encode(iterator, view, key->slot, range, part);
        iterator->progress.keys_early += iterator->progress.keys_done - done;
    }
}

/* Saves the key; returns its collection if some picture has yet to read that, else NULL. */
static const void *value_needed(struct keyspace *keyspace, const struct key *key)
{
    snapshot_iterators_save_key(keyspace, key);
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        if (list_is_empty(&iterator->kept.large)) continue;
        const struct entry *entry = entry_now(keyspace, key);
        if (entry == NULL || entry_type(entry) == VALUE_STRING) return NULL;
        if (kept_has(&iterator->kept, entry_value(entry))) return entry_value(entry);
    }
    return NULL;
}

void snapshot_iterators_before_edit(struct keyspace *keyspace, const struct key *key)
{
    const void *value = value_needed(keyspace, key);
    if (value == NULL) return;
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next)
        if (kept_has(&iterator->kept, value)) kept_finish(&iterator->kept, value);
}

bool snapshot_iterators_make_way(struct keyspace *keyspace, const struct key *key, size_t *pieces)
{
    const void *value = value_needed(keyspace, key);
    if (value == NULL) return true;
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        while (kept_has(&iterator->kept, value)) {
            if (*pieces == 0) return false;
            --*pieces;
            kept_hurry(&iterator->kept, value);
            kept_read(&iterator->kept);
        }
    }
    return true;
}

bool snapshot_iterators_adopt_value(struct keyspace *keyspace, enum value_type type, void *value)
{
    struct remains *remains = NULL;
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        if (!kept_has(&iterator->kept, value)) continue;
        if (remains == NULL) {
            struct garbage *garbage = NULL;
            garbage_add_value(&garbage, type, value);
            remains = remains_create(garbage);
        }
        kept_hold_value(&iterator->kept, value, remains);
    }
    if (remains == NULL) return false;
    remains_release(remains, keyspace);
    return true;
}

/* ---- Whole tables: garbage stays as it is until it is freed, so a copy of its head does ---- */

size_t snapshot_iterators_drop_database(struct keyspace *keyspace, uint32_t db)
{
    struct database *database = keyspace_database(keyspace, db);
    struct database before = *database;
    struct garbage *garbage = NULL;
    size_t count = database_drop_all(database, &garbage);
    struct remains *remains = garbage == NULL ? NULL : remains_create(garbage);
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct view *view = iterator->views_now[db];
        if (remains != NULL)
            kept_hold_tables(&iterator->kept, remains, view != NULL && view->tables_left > 0);
        if (view == NULL) continue;
        view->flushed = before;
        view->database = &view->flushed;
        iterator->views_now[db] = NULL;
    }
    remains_release(remains, keyspace);
    return count;
}

size_t snapshot_iterators_drop_slot(struct keyspace *keyspace, uint32_t db, uint32_t slot)
{
    struct database *database = keyspace_database(keyspace, db);
    struct table before = database->slots->tables[slot];
    ensure(before.count > 0);
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct view *view = view_that_needs(iterator, db, slot);
        if (view != NULL) frame_of(iterator, view, slot); /* while the table can be asked */
    }
    struct garbage *garbage = NULL;
    size_t count = database_drop_slot(database, slot, &garbage);
    struct remains *remains = remains_create(garbage);
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct view *view = view_that_needs(iterator, db, slot);
        kept_hold_tables(&iterator->kept, remains, view != NULL);
        if (view != NULL) view->frames[slot]->dropped = before;
    }
    remains_release(remains, keyspace);
    return count;
}

static void view_renumber(struct snapshot_iterator *iterator, struct view *view, uint32_t db)
{
    iterator->views_now[db] = view;
    if (view != NULL) view->database = keyspace_database(iterator->keyspace, db);
}

void snapshot_iterators_swap(struct keyspace *keyspace, uint32_t first, uint32_t second)
{
    for (struct snapshot_iterator *iterator = keyspace->iterators; iterator != NULL;
         iterator = iterator->next) {
        struct view *view = iterator->views_now[first];
        view_renumber(iterator, iterator->views_now[second], first);
        view_renumber(iterator, view, second);
    }
}
