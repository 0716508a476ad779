/* Decoding blocks and tails into the arrays of a cursor. A block's entries are decoded only when
 * somebody needs them, since most blocks of a filter or an AND never have a match. */
#include "search/index/postings_cursor.h"

#include "base/ensure.h"

/* The arrays of a rare term are small, since an affix may stand for thousands. */
static void make_room(struct postings_cursor *cursor, struct postings_reader *reader)
{
    size_t count = MIN((size_t)cursor->postings->count, (size_t)BLOCK_OCCURRENCES_MAX);
    if (count <= cursor->capacity) return;
    count = MIN(MAX((count + 7) & ~(size_t)7, 2 * (size_t)cursor->capacity),
                (size_t)BLOCK_OCCURRENCES_MAX);
    size_t entries = MIN(count, (size_t)BATCH_MAX);
    size_t words = (entries + BATCH_PADDING) + (entries + 1);
    uint32_t *room = arena_alloc(&reader->arena, words * sizeof(uint32_t) +
                                                     count * sizeof(uint16_t) + 2 * entries + 2);
    cursor->capacity = (uint16_t)count;
    cursor->docs.offsets = room;
    cursor->starts = room + entries + BATCH_PADDING;
    cursor->tail_positions = (uint16_t *)(room + words);
    cursor->fields = (uint8_t *)(cursor->tail_positions + count);
    cursor->first_entries = cursor->fields + entries + 1;
}

/* Turns the offsets of the entries into those of the documents. */
static void merge_repeats(struct postings_cursor *cursor)
{
    uint32_t *offsets = cursor->docs.offsets, count = 0, before = UINT32_MAX;
    uint8_t *first_entries = cursor->first_entries;
    for (uint32_t entry = 0, end = cursor->docs.count; entry < end; entry++) {
        uint32_t offset = offsets[count] = offsets[entry];
        first_entries[count] = (uint8_t)entry;
        count += offset != before;
        before = offset;
    }
    first_entries[count] = (uint8_t)cursor->docs.count;
    cursor->docs.count = count;
}

static void load_tail(struct postings_cursor *cursor)
{
    const struct postings *postings = cursor->postings;
    const uint8_t *tail = postings_tail(postings), *at = tail, *end = tail + postings->tail_size;
    uint32_t *offsets = cursor->docs.offsets, *starts = cursor->starts, count = 0, occurrence = 0;
    uint16_t *positions = cursor->tail_positions;
    uint8_t *fields = cursor->fields;
    uint64_t id = 0;
    unsigned field = 0, differences = 0;
    bool has_places = postings->has_places;
    tail_read_head(&at, &id, &field);
    cursor->docs.base = id;
    unsigned first_field = field;
    id = 0;
    /* What does not begin an entry is written too, and then overwritten, which saves a branch. */
    for (bool begins = true;; begins = tail_read_head(&at, &id, &field)) {
        offsets[count] = (uint32_t)id;
        starts[count] = occurrence;
        fields[count] = (uint8_t)field;
        differences |= field ^ first_field;
        count += begins;
        positions[occurrence++] = (uint16_t)(at - tail);
        if (has_places) varint_read(&at);
        if (at == end) break;
    }
    ensure(count == postings->tail_entry_count);
    starts[count] = occurrence;
    cursor->docs.count = count;
    cursor->has_one_field = differences == 0;
    cursor->first_field = (uint8_t)first_field;
    if (!cursor->has_one_field) merge_repeats(cursor);
}

static void load_block(struct postings_cursor *cursor, const struct index_loops *loops)
{
    const struct postings_block *block = cursor->block;
    cursor->docs.base = block->first_id;
    cursor->docs.count = block->entry_count;
    loops->sum_packed(block_gaps(block), block->entry_count, 0, cursor->docs.offsets);
    cursor->has_one_field = block->field_bits == 0;
    cursor->first_field = block->first_field;
    if (block->has_repeats)
        merge_repeats(cursor);
    else if (!cursor->has_one_field)
        for (uint32_t i = 0; i <= block->entry_count; i++) cursor->first_entries[i] = (uint8_t)i;
}

/* The usual next block is in the leaf of the last one. */
static struct pair_run find_blocks(const struct postings_cursor *cursor, struct posting from)
{
    struct pair_run run = cursor->later;
    for (; run.count > 0 && run.pairs[0].key < from.id; run.count--) run.pairs++;
    if (run.count > 0 && !posting_is_below(block_bound(run.pairs[0]), from)) return run;
    return blocks_from(cursor->postings, from);
}

static void prefetch_block(const void *header)
{
    for (size_t line = 0; line < 4; line++)
        __builtin_prefetch((const char *)header + 16 - 64 * line);
}

void postings_load(struct postings_cursor *cursor, struct posting from,
                   struct postings_reader *reader)
{
    if (cursor->version != *reader->version) cursor->later.count = 0;
    cursor->version = *reader->version;
    cursor->doc_at = 0;
    cursor->occurrence = cursor->entry = 0;
    make_room(cursor, reader);
    struct pair_run run = find_blocks(cursor, from);
    cursor->has_entries = run.count == 0;
    if (run.count > 0) {
        if (run.count > 1) prefetch_block(run.pairs[1].pointer);
        if (run.count > 2) prefetch_block(run.pairs[2].pointer);
        cursor->later = (struct pair_run){ run.pairs + 1, run.count - 1 };
        cursor->block = run.pairs[0].pointer;
        cursor->bound = block_bound(run.pairs[0]);
        load_block(cursor, reader->loops);
        *reader->work -= 8;
        return;
    }
    cursor->later.count = 0;
    cursor->block = NULL;
    cursor->bound = (struct posting){ ID_END, 0 };
    cursor->docs.count = 0;
    if (cursor->postings->tail_size > 0) load_tail(cursor);
    *reader->work -= 5 + cursor->postings->tail_size / 8;
}

void postings_read_entries(struct postings_cursor *cursor, struct postings_reader *reader)
{
    if (cursor->has_entries) return;
    const struct postings_block *block = cursor->block;
    cursor->has_entries = true;
    cursor->starts[0] = 0;
    reader->loops->sum_packed(block_counts(block), block->entry_count, 1, cursor->starts + 1);
    *reader->work -= 3;
    if (cursor->has_one_field) return;
    struct packed fields = block_fields(block);
    uint8_t *into = cursor->fields;
    for (uint32_t i = 0, first = block->first_field, count = block->entry_count; i < count; i++)
        into[i] = (uint8_t)(first + packed_at(fields, i));
    *reader->work -= 8;
}

/* A block's bound may lie beyond its last document, which has been swept. */
struct id_batch postings_docs_from(struct postings_cursor *cursor, uint64_t id,
                                   struct postings_reader *reader)
{
    for (struct posting from = { id, 0 };; from = postings_after_block(cursor)) {
        postings_enter(cursor, from, reader);
        struct id_batch docs = cursor->docs;
        uint32_t at = batch_seek(reader->loops, docs, id);
        if (at < docs.count)
            return (struct id_batch){ docs.base, docs.offsets + at, docs.count - at };
        if (cursor->bound.id == ID_END) return (struct id_batch){ 0 };
    }
}

/* False: the block has nothing that is not below the target. */
static bool seek_in_block(struct postings_cursor *cursor, struct posting target,
                          struct postings_reader *reader)
{
    struct id_batch docs = cursor->docs;
    uint32_t at = cursor->doc_at;
    if (at < docs.count && batch_id(docs, at) < target.id) at++;
    if (at < docs.count && batch_id(docs, at) < target.id)
        at = batch_seek(reader->loops, docs, target.id);
    if (at == docs.count) return false;
    postings_read_entries(cursor, reader);
    uint32_t entry = MAX((uint32_t)cursor->entry, postings_first_entry(cursor, at));
    uint32_t first = MAX((uint32_t)cursor->occurrence, cursor->starts[entry]);
    for (uint32_t occurrence = first;; occurrence++) {
        if (occurrence == cursor->starts[entry + 1] &&
            ++entry == postings_first_entry(cursor, at + 1) && ++at == docs.count)
            return false;
        struct posting found = { batch_id(docs, at), place_of(postings_position(cursor, occurrence),
                                                              postings_field(cursor, entry)) };
        if (posting_is_below(found, target)) continue;
        *reader->work -= (occurrence - first) / 4;
        cursor->posting = found;
        cursor->doc_at = at;
        cursor->entry = (uint16_t)entry;
        cursor->occurrence = (uint16_t)occurrence;
        return true;
    }
}

void postings_seek(struct postings_cursor *cursor, struct posting target,
                   struct postings_reader *reader)
{
    if (!posting_is_below(cursor->posting, target)) return;
    for (struct posting from = target;; from = postings_after_block(cursor)) {
        postings_enter(cursor, from, reader);
        if (seek_in_block(cursor, target, reader)) return;
        if (cursor->bound.id == ID_END) break;
    }
    cursor->posting = (struct posting){ ID_END, 0 };
}
