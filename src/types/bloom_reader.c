/* The reader of a Bloom filter (value_reader.h).
 *
 * The reader's value is a frozen copy of the shape and the counts, which shares the key's bits.
 * Each item sets bits on pages all over a filter, so copying pages would copy the whole filter
 * within a few thousand writes. The reader therefore notes the positions that were set, two bytes
 * for each, and clears them in what it yields. It copies a page only when the notes would be
 * larger, or the page is overwritten. */
#include "types/bloom_reader.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "types/bloom_inside.h"

#define PAGE_BITS   (8 * BLOOM_PAGE_SIZE)
#define NOTES_FIRST 4
#define NOTES_MAX   (BLOOM_PAGE_SIZE / sizeof(uint16_t))
static_assert(PAGE_BITS - 1 <= UINT16_MAX, "a position within a page fits a note");

struct kept_page {
    uint16_t count, capacity; /* of `notes` */
    bool is_copy;             /* `notes` holds the page's old bytes instead */
    uint16_t notes[];
};

struct bloom_reader {
    struct value_reader reader;
    struct bloom frozen;
    struct kept_page **pages; /* owned, by page_number; NULL until the first write */
    size_t next_page;         /* those with lower numbers have been yielded */
    uint8_t restored[BLOOM_PAGE_SIZE];
};

static struct bloom_reader *reader_of(struct value_reader *reader)
{
    return CONTAINER_OF(reader, struct bloom_reader, reader);
}

/* Each filter begins a new page. Adding its index keeps its numbers above those of the filter
 * before, and leaves a few unused. */
static size_t page_number(const struct bloom *bloom, size_t index, uint64_t start)
{
    return bloom->bitmaps[index].offset / BLOOM_PAGE_SIZE + index + start / BLOOM_PAGE_SIZE;
}

static size_t page_count(const struct bloom *bloom)
{
    return bloom->sums.size / BLOOM_PAGE_SIZE + bloom->sums.filter_count;
}

static struct bytes page_at(const struct bloom *bloom, size_t index, uint64_t start)
{
    const struct bloom_bitmap *bitmap = &bloom->bitmaps[index];
    start -= start % BLOOM_PAGE_SIZE;
    return bytes_of(bitmap->bits + start, MIN(bitmap->filter.size - start, BLOOM_PAGE_SIZE));
}

/* Resizes a block that the reader keeps, or frees it with a size of 0. */
static void *resize_kept(struct bloom_reader *reader, void *block, size_t size)
{
    int64_t before = block == NULL ? 0 : (int64_t)memory_usable(block);
    if (size == 0) memory_free(block);
    block = size == 0 ? NULL : memory_realloc(block, size);
    int64_t after = block == NULL ? 0 : (int64_t)memory_usable(block);
    value_reader_account(&reader->reader, after - before);
    return block;
}

/* Returns the page as it was when the reader opened. */
static struct bytes restore(struct bloom_reader *reader, const struct kept_page *kept,
                            struct bytes page)
{
    if (kept == NULL) return page;
    memcpy(reader->restored, kept->is_copy ? (const void *)kept->notes : page.data, page.size);
    for (size_t i = 0; i < kept->count; i++)
        reader->restored[kept->notes[i] / 8] &= (uint8_t)~(1u << kept->notes[i] % 8);
    return bytes_of(reader->restored, page.size);
}

/* ---- Before a write ---- */

/* Returns where the reader keeps the page with the byte at `start`. NULL if it needs nothing more
 * of that page: its filter is newer than the reader, or the page has been yielded or copied. */
static struct kept_page **find_needed(struct bloom_reader *reader, size_t index, uint64_t start)
{
    if (index >= reader->frozen.sums.filter_count) return NULL;
    size_t number = page_number(&reader->frozen, index, start);
    if (number < reader->next_page) return NULL;
    ensure(number < page_count(&reader->frozen));
    if (reader->pages == NULL) {
        size_t size = page_count(&reader->frozen) * sizeof(struct kept_page *);
        reader->pages = memset(resize_kept(reader, NULL, size), 0, size);
    }
    struct kept_page **kept = &reader->pages[number];
    return *kept != NULL && (*kept)->is_copy ? NULL : kept;
}

static void keep_copy(struct bloom_reader *reader, struct kept_page **kept, struct bytes page)
{
    /* `restored` may hold the page that was yielded last, which a write ends the loan of. */
    struct bytes old = restore(reader, *kept, page);
    *kept = resize_kept(reader, *kept, sizeof(**kept) + old.size);
    **kept = (struct kept_page){ .is_copy = true };
    memcpy((*kept)->notes, old.data, old.size);
}

static void keep_note(struct bloom_reader *reader, struct kept_page **kept, uint16_t position)
{
    uint16_t count = *kept == NULL ? 0 : (*kept)->count;
    if (*kept == NULL || count == (*kept)->capacity) {
        uint16_t capacity = (uint16_t)MAX(2 * count, NOTES_FIRST);
        *kept = resize_kept(reader, *kept, sizeof(**kept) + capacity * sizeof(position));
        **kept = (struct kept_page){ .count = count, .capacity = capacity };
    }
    (*kept)->notes[(*kept)->count++] = position;
}

void bloom_readers_before_set(struct bloom *bloom, size_t index, uint64_t position)
{
    for (struct value_reader *each = bloom->readers; each != NULL; each = each->next) {
        struct kept_page **kept = find_needed(reader_of(each), index, position / 8);
        if (kept == NULL) continue;
        if (*kept != NULL && (*kept)->count == NOTES_MAX)
            keep_copy(reader_of(each), kept, page_at(bloom, index, position / 8));
        else
            keep_note(reader_of(each), kept, (uint16_t)(position % PAGE_BITS));
    }
}

void bloom_readers_before_overwrite(struct bloom *bloom, size_t index, uint64_t start, size_t size)
{
    uint64_t first = start - start % BLOOM_PAGE_SIZE;
    for (struct value_reader *each = bloom->readers; each != NULL; each = each->next) {
        for (uint64_t at = first; at < start + size; at += BLOOM_PAGE_SIZE) {
            struct kept_page **kept = find_needed(reader_of(each), index, at);
            if (kept != NULL) keep_copy(reader_of(each), kept, page_at(bloom, index, at));
        }
    }
}

/* ---- Reading ---- */

struct value_reader *bloom_reader_open(void *value)
{
    struct bloom *bloom = value;
    struct bloom_reader *reader = memory_alloc(sizeof(*reader));
    size_t size = bloom->sums.filter_count * sizeof(*bloom->bitmaps);
    reader->frozen = *bloom;
    reader->frozen.bitmaps = memcpy(memory_alloc(size), bloom->bitmaps, size);
    reader->frozen.readers = NULL;
    reader->pages = NULL;
    reader->next_page = 0;
    value_reader_attach(&reader->reader, &reader->frozen, &bloom->readers, bloom->sums.size);
    return &reader->reader;
}

void bloom_reader_close(struct value_reader *base)
{
    struct bloom_reader *reader = reader_of(base);
    value_reader_detach(base);
    for (size_t i = 0; reader->pages != NULL && i < page_count(&reader->frozen); i++)
        memory_free(reader->pages[i]);
    memory_free(reader->pages);
    memory_free(reader->frozen.bitmaps);
    memory_free(reader);
}

static struct bytes yield(struct bloom_reader *reader, size_t number, struct bytes page)
{
    ensure(number >= reader->next_page);
    reader->next_page = number + 1;
    value_reader_advance(&reader->reader, page.size);
    if (reader->pages == NULL) return page;
    page = restore(reader, reader->pages[number], page);
    reader->pages[number] = resize_kept(reader, reader->pages[number], 0);
    return page;
}

struct bytes bloom_walk_next(const struct bloom *bloom, struct value_reader *reader,
                             struct bloom_walk *walk)
{
    ensure(reader == NULL || reader->value == bloom);
    if (walk->index == bloom->sums.filter_count) return BYTES_EMPTY;
    struct bytes page = page_at(bloom, walk->index, walk->start);
    if (reader != NULL)
        page = yield(reader_of(reader), page_number(bloom, walk->index, walk->start), page);
    walk->start += page.size;
    if (walk->start == bloom->bitmaps[walk->index].filter.size)
        *walk = (struct bloom_walk){ .index = walk->index + 1 };
    return page;
}
