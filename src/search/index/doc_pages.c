/* Pages: growing at the end, packing their rows anew, and reading their columns. */
#include "search/index/doc_pages.h"

#include "base/ensure.h"
#include "search/index/counted.h"

#define PAGE_BITS      12
#define PAGE_IDS       (1u << PAGE_BITS)
#define PAGE_GROUPS    (PAGE_IDS / 64)
#define KEY_PREFIX_MAX 128
/* A full page gives a field's column up if that takes more for each item that is not 0. */
#define BYTES_PER_ITEM_MAX 32
#define ROWS_SLACK         8
/* With fewer ids of a batch in each page, gather finds the page of each. */
#define SHORT_RUN 24

/* 64 ids. A page has only the groups that have rows. */
struct id_group {
    uint64_t present, rows, doubted; /* a bit for each id */
    uint32_t first_row;
};

/* A column keeps only those bytes of its items that any of them has needed. The little-endian word
 * at `size` times a row has that row's item in the bytes of the mask, and its neighbours in the
 * others. Without a size, all rows have the one word that is a constant. */
struct page_column {
    uint8_t *words; /* owned, if it has a size */
    uint64_t mask;
    size_t size;
};

static const uint8_t word_of_one[sizeof(uint64_t)] = { 1 };
static const struct page_column empty_column = { (uint8_t *)(uintptr_t)word_of_one };
static const struct page_column dropped_column = { (uint8_t *)(uintptr_t)word_of_one,
                                                   ITEM_IN_RECORD };

struct doc_page {
    struct page_column *columns; /* owned */
    struct id_group *groups;     /* owned; the first is empty */
    uint16_t row_count, row_capacity, doc_count;
    uint16_t first_offset;
    bool has_gaps; /* otherwise a row is its id's offset in the page, less `first_offset` */
    uint8_t column_count, group_count;
    uint8_t prefix_size, prefix_capacity;
    time_ms expiry_min_ms;
    uint8_t group_at[PAGE_GROUPS];
    char prefix[]; /* of all keys that the page has had */
};

struct numbered_page {
    uint64_t number;
    struct doc_page *page; /* owned */
};

/* The builtin would be a call on processors that may lack POPCNT. */
static inline unsigned count_bits(uint64_t bits)
{
    bits -= bits >> 1 & 0x5555555555555555;
    bits = (bits & 0x3333333333333333) + (bits >> 2 & 0x3333333333333333);
    return (unsigned)(((bits + (bits >> 4)) & 0x0f0f0f0f0f0f0f0f) * 0x0101010101010101 >> 56);
}

static inline uint64_t bit_of(uint64_t id)
{
    return (uint64_t)1 << id % 64;
}

static inline struct id_group *group_of(const struct doc_page *page, uint64_t id)
{
    return &page->groups[page->group_at[id / 64 % PAGE_GROUPS]];
}

/* For an id without a row, it returns that of another. */
static inline uint32_t row_of(const struct doc_page *page, uint64_t id, bool has_gaps)
{
    uint32_t row = id % PAGE_IDS - page->first_offset;
    if (has_gaps)
        row =
            group_of(page, id)->first_row + count_bits(group_of(page, id)->rows & (bit_of(id) - 1));
    return MIN(row, page->row_count - 1u);
}

static inline uint64_t read_word(const uint8_t *at)
{
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    return le64toh(word);
}

static inline uint64_t item_at(struct page_column column, uint32_t row)
{
    return read_word(column.words + row * column.size) & column.mask;
}

static inline void item_put(struct page_column column, uint32_t row, uint64_t item)
{
    uint8_t *at = column.words + row * column.size;
    uint64_t word = htole64((read_word(at) & ~column.mask) | item);
    memcpy(at, &word, sizeof(word));
}

static inline struct page_column column_of(const struct doc_page *page, unsigned column)
{
    return *(page != NULL && column < page->column_count ? &page->columns[column] : &empty_column);
}

/* ---- Finding pages ---- */

/* Returns the place of the first page that is not below this number. */
static inline size_t find_place(const struct doc_pages *pages, uint64_t number)
{
    if (pages->count == 0) return 0;
    const struct numbered_page *items = pages->items;
    /* The newest pages are the likeliest to follow each other without a gap. */
    size_t guess = pages->count - 1 - (items[pages->count - 1].number - number);
    if (guess < pages->count && items[guess].number == number) return guess;
    size_t low = 0;
    for (size_t count = pages->count; count > 1; count -= count / 2)
        low += items[low + count / 2].number < number ? count / 2 : 0;
    return low + (items[low].number < number);
}

static inline struct doc_page *find_page(const struct doc_pages *pages, uint64_t id)
{
    size_t at = find_place(pages, id >> PAGE_BITS);
    bool is_there = at < pages->count && pages->items[at].number == id >> PAGE_BITS;
    return is_there ? pages->items[at].page : NULL;
}

/* The first offset of the batch that lies beyond the page of its id at this place. */
static inline uint32_t page_end(struct id_batch batch, uint32_t at)
{
    return (uint32_t)((batch_id(batch, at) | (PAGE_IDS - 1)) + 1 - batch.base);
}

struct doc_row doc_pages_find(const struct doc_pages *pages, uint64_t id)
{
    struct doc_page *page = find_page(pages, id);
    if (page == NULL || !(group_of(page, id)->present & bit_of(id))) return (struct doc_row){ 0 };
    return (struct doc_row){ page, row_of(page, id, page->has_gaps) };
}

bool doc_pages_has(const struct doc_pages *pages, uint64_t id)
{
    const struct doc_page *page = find_page(pages, id);
    return page != NULL && group_of(page, id)->present & bit_of(id);
}

static struct search_doc *doc_at(const struct doc_page *page, uint32_t row)
{
    return (void *)(uintptr_t)item_at(column_of(page, COLUMN_DOC), row);
}

struct search_doc *doc_pages_doc(const struct doc_pages *pages, uint64_t id)
{
    struct doc_row row = doc_pages_find(pages, id);
    return row.page == NULL ? NULL : doc_at(row.page, row.row);
}

/* ---- The memory of a page ---- */

static size_t groups_size(size_t count)
{
    return (count <= 2 ? count : (count + 7) & ~(size_t)7) * sizeof(struct id_group);
}

static void set_group_count(struct doc_page *page, size_t count, size_t *bytes)
{
    page->groups =
        counted_resize(bytes, page->groups, groups_size(page->group_count), groups_size(count));
    page->group_count = (uint8_t)count;
}

static size_t column_bytes(struct page_column column, size_t capacity)
{
    return column.size == 0 || capacity == 0 ? 0 : capacity * column.size + sizeof(uint64_t);
}

static void set_row_capacity(struct doc_page *page, size_t capacity, size_t *bytes)
{
    for (struct page_column *column = page->columns; column < page->columns + page->column_count;
         column++) {
        if (column->size == 0) continue;
        size_t before = column_bytes(*column, page->row_capacity);
        size_t after = column_bytes(*column, capacity);
        column->words = counted_resize(bytes, column->words, before, after);
        if (after > before) memset(column->words + before, 0, after - before);
    }
    page->row_capacity = (uint16_t)capacity;
}

static void replace_column(struct doc_page *page, unsigned at, struct page_column column,
                           size_t *bytes)
{
    struct page_column old = page->columns[at];
    if (old.size > 0) counted_free(bytes, old.words, column_bytes(old, page->row_capacity));
    page->columns[at] = column;
}

/* Gives a column the bytes of this item too, which can happen eight times. */
static void widen_column(struct doc_page *page, unsigned at, uint64_t item, size_t *bytes)
{
    size_t count = MAX((size_t)page->column_count, (size_t)at + 1), each = sizeof(*page->columns);
    page->columns = counted_resize(bytes, page->columns, page->column_count * each, count * each);
    for (size_t i = page->column_count; i < count; i++) page->columns[i] = empty_column;
    page->column_count = (uint8_t)count;

    struct page_column old = page->columns[at];
    unsigned low = (unsigned)__builtin_ctzll(old.mask | item) / 8;
    unsigned high = (unsigned)__builtin_clzll(old.mask | item) / 8;
    struct page_column wide = { .mask = UINT64_MAX << 8 * low & UINT64_MAX >> 8 * high,
                                .size = 8 - low - high };
    size_t size = column_bytes(wide, page->row_capacity);
    wide.words = memset(counted_alloc(bytes, size), 0, size);
    for (uint32_t row = 0; row < page->row_count; row++) item_put(wide, row, item_at(old, row));
    replace_column(page, at, wide, bytes);
}

static void set_page_count(struct doc_pages *pages, size_t count, size_t *bytes)
{
    pages->count = count;
    if (count <= pages->capacity && count > pages->capacity / 4) return;
    size_t size = sizeof(*pages->items), capacity = count + count / 2;
    pages->items = counted_resize(bytes, pages->items, pages->capacity * size, capacity * size);
    pages->capacity = capacity;
}

static void drop_sparse_columns(struct doc_page *page, size_t *bytes)
{
    for (unsigned i = COLUMN_FIELDS; i < page->column_count; i++) {
        struct page_column column = page->columns[i];
        size_t count = 0;
        for (uint32_t row = 0; column.size > 0 && row < page->row_count; row++)
            count += item_at(column, row) != 0;
        if (page->row_count * column.size > count * BYTES_PER_ITEM_MAX)
            replace_column(page, i, dropped_column, bytes);
    }
}

static struct doc_page *add_page(struct doc_pages *pages, uint64_t id, struct bytes key,
                                 size_t *bytes)
{
    if (pages->count > 0) drop_sparse_columns(pages->items[pages->count - 1].page, bytes);
    uint8_t prefix_size = (uint8_t)MIN(key.size, (size_t)KEY_PREFIX_MAX);
    struct doc_page *page = counted_alloc(bytes, sizeof(*page) + prefix_size);
    *page = (struct doc_page){ .first_offset = id % PAGE_IDS,
                               .prefix_size = prefix_size,
                               .prefix_capacity = prefix_size,
                               .expiry_min_ms = TIME_NEVER };
    if (prefix_size > 0) memcpy(page->prefix, key.data, prefix_size);
    set_group_count(page, 1, bytes);
    page->groups[0] = (struct id_group){ 0 };
    set_page_count(pages, pages->count + 1, bytes);
    pages->items[pages->count - 1] = (struct numbered_page){ id >> PAGE_BITS, page };
    return page;
}

static void free_page(struct doc_page *page, size_t *bytes)
{
    set_row_capacity(page, 0, bytes);
    set_group_count(page, 0, bytes);
    counted_resize(bytes, page->columns, page->column_count * sizeof(*page->columns), 0);
    counted_free(bytes, page, sizeof(*page) + page->prefix_capacity);
}

void doc_pages_clear(struct doc_pages *pages,
                     void (*release)(struct search_doc *doc, size_t *bytes), size_t *bytes)
{
    for (size_t i = 0; i < pages->count; i++) {
        struct doc_page *page = pages->items[i].page;
        for (uint32_t row = 0; row < page->row_count; row++)
            if (doc_at(page, row) != NULL) release(doc_at(page, row), bytes);
        free_page(page, bytes);
    }
    set_page_count(pages, 0, bytes);
}

/* ---- Changes ---- */

void doc_row_set(struct doc_row row, unsigned column, uint64_t item, size_t *bytes)
{
    struct page_column own = column_of(row.page, column);
    if (own.size == 0 && (item == 0 || own.mask == dropped_column.mask)) return;
    if (item & ~own.mask) widen_column(row.page, column, item, bytes);
    item_put(row.page->columns[column], row.row, item);
}

void doc_row_note_expiry(struct doc_row row, time_ms expiry_ms)
{
    row.page->expiry_min_ms = MIN(row.page->expiry_min_ms, expiry_ms);
}

/* Four bytes from `start` on, as a number in their order. A key that ends is followed by zeros. */
static uint32_t key_head(struct bytes key, size_t start)
{
    uint32_t head = 0;
    for (size_t i = start; i < start + sizeof(head); i++)
        head = head << 8 | (i < key.size ? (uint8_t)key.data[i] : 0);
    return head;
}

static size_t shared_size(const struct doc_page *page, struct bytes key)
{
    size_t size = 0, most = MIN((size_t)page->prefix_size, key.size);
    while (size < most && page->prefix[size] == key.data[size]) size++;
    return size;
}

/* The bytes that the keys no longer share move from the prefix into the column. */
static void shorten_prefix(struct doc_page *page, size_t size, size_t *bytes)
{
    size_t moved = MIN(page->prefix_size - size, sizeof(uint32_t));
    uint32_t front = key_head(bytes_of(page->prefix, page->prefix_size), size);
    for (uint32_t row = 0; row < page->row_count; row++) {
        uint64_t head = item_at(column_of(page, COLUMN_KEY), row);
        doc_row_set((struct doc_row){ page, row }, COLUMN_KEY, front | head >> 8 * moved, bytes);
    }
    page->prefix_size = (uint8_t)size;
}

struct doc_row doc_pages_append(struct doc_pages *pages, uint64_t id, struct bytes key,
                                size_t *bytes)
{
    bool has_page = pages->count > 0 && pages->items[pages->count - 1].number == id >> PAGE_BITS;
    struct doc_page *page =
        has_page ? pages->items[pages->count - 1].page : add_page(pages, id, key, bytes);
    size_t shared = shared_size(page, key);
    if (shared < page->prefix_size) shorten_prefix(page, shared, bytes);
    if (group_of(page, id) == page->groups) {
        page->group_at[id / 64 % PAGE_GROUPS] = page->group_count;
        set_group_count(page, page->group_count + 1, bytes);
        *group_of(page, id) = (struct id_group){ .first_row = page->row_count };
    }
    struct id_group *group = group_of(page, id);
    ensure(group->rows < bit_of(id));
    group->rows |= bit_of(id);
    group->present |= bit_of(id);

    if (page->row_count == page->row_capacity)
        set_row_capacity(page, MIN(page->row_count * 3u / 2 + 2, PAGE_IDS), bytes);
    struct doc_row row = { page, page->row_count++ };
    page->has_gaps |= row.row != id % PAGE_IDS - page->first_offset;
    page->doc_count++;
    for (unsigned i = 0; i < page->column_count; i++) doc_row_set(row, i, 0, bytes);
    doc_row_set(row, COLUMN_KEY, key_head(key, shared), bytes);
    return row;
}

void doc_pages_doubt(struct doc_pages *pages, uint64_t id)
{
    group_of(find_page(pages, id), id)->doubted |= bit_of(id);
}

/* It moves at most 2,730 rows, once for half as many removals. */
static void pack_rows(struct doc_page *page, size_t *bytes)
{
    uint16_t kept[PAGE_IDS] = { 0 };
    uint32_t count = 0;
    for (uint32_t row = 0; row < page->row_count; row++) {
        kept[count] = (uint16_t)row;
        count += doc_at(page, row) != NULL;
    }
    ensure(count == page->doc_count);
    for (unsigned i = 0; i < page->column_count; i++) {
        struct page_column column = page->columns[i];
        for (uint32_t row = 0; column.size > 0 && row < count; row++)
            item_put(column, row, item_at(column, kept[row]));
    }
    uint32_t row = 0, group_count = 1;
    for (unsigned i = 0; i < PAGE_GROUPS; i++) {
        struct id_group group = page->groups[page->group_at[i]];
        page->group_at[i] = group.present == 0 ? 0 : (uint8_t)group_count;
        if (group.present == 0) continue;
        page->groups[group_count++] =
            (struct id_group){ group.present, group.present, group.doubted, row };
        row += count_bits(group.present);
    }
    page->row_count = (uint16_t)count;
    page->has_gaps = true;
    set_group_count(page, group_count, bytes);
    set_row_capacity(page, count, bytes);
}

void doc_pages_remove(struct doc_pages *pages, uint64_t id, size_t *bytes)
{
    struct doc_row row = doc_pages_find(pages, id);
    struct doc_page *page = row.page;
    ensure(page != NULL);
    doc_row_set(row, COLUMN_DOC, 0, bytes);
    group_of(page, id)->present &= ~bit_of(id);
    group_of(page, id)->doubted &= ~bit_of(id);
    if (--page->doc_count > 0) {
        if (page->row_count > page->doc_count * 3 / 2 + ROWS_SLACK) pack_rows(page, bytes);
        return;
    }
    size_t at = find_place(pages, id >> PAGE_BITS);
    memmove(pages->items + at, pages->items + at + 1,
            (pages->count - at - 1) * sizeof(*pages->items));
    free_page(page, bytes);
    set_page_count(pages, pages->count - 1, bytes);
}

/* ---- Reading ---- */

static void read_ids(const struct doc_pages *pages, uint64_t from, struct id_batch *batch,
                     uint32_t count_max)
{
    uint32_t count = 0, *offsets = batch->offsets;
    for (size_t at = find_place(pages, from >> PAGE_BITS); at < pages->count; at++) {
        uint64_t first = pages->items[at].number << PAGE_BITS, end = first + PAGE_IDS;
        if (count == 0) batch->base = first;
        if (end - batch->base > BATCH_SPAN) break;
        for (uint64_t id = MAX(from, first); id < end; id = (id | 63) + 1) {
            uint64_t bits = group_of(pages->items[at].page, id)->present & ~(bit_of(id) - 1);
            uint32_t offset = (uint32_t)(id - id % 64 - batch->base);
            if (bits == UINT64_MAX && count + 64 <= count_max) {
                for (uint32_t i = 0; i < 64; i++) offsets[count + i] = offset + i;
                count += 64;
                bits = 0;
            }
            for (; bits != 0 && count < count_max; bits &= bits - 1)
                offsets[count++] = offset + (uint32_t)__builtin_ctzll(bits);
            if (count == count_max) break;
        }
        if (count == count_max) break;
    }
    batch->count = count;
}

uint64_t doc_pages_next(const struct doc_pages *pages, uint64_t from)
{
    uint32_t offsets[64];
    struct id_batch batch = { .offsets = offsets };
    read_ids(pages, from, &batch, 1);
    return batch.count == 0 ? ID_END : batch_id(batch, 0);
}

void doc_pages_read(const struct doc_pages *pages, uint64_t from, struct id_batch *batch)
{
    read_ids(pages, from, batch, BATCH_MAX);
}

/* Finding an item takes so many instructions that few of their cache misses would overlap. So all
 * are fetched before the first is read. */
static void gather_scattered(const struct doc_pages *pages, unsigned column, struct id_batch batch,
                             uint64_t *items)
{
    const struct doc_pages own = *pages;
    const uint8_t *places[BATCH_MAX];
    for (uint32_t i = 0; i < batch.count; i++) {
        const struct doc_page *page = find_page(&own, batch_id(batch, i));
        struct page_column values = column_of(page, column);
        uint32_t row = page == NULL ? 0 : row_of(page, batch_id(batch, i), page->has_gaps);
        items[i] = values.mask;
        places[i] = values.words + row * values.size;
        __builtin_prefetch(places[i]);
    }
    for (uint32_t i = 0; i < batch.count; i++) items[i] &= read_word(places[i]);
}

void doc_pages_gather(const struct doc_pages *pages, unsigned column, struct id_batch batch,
                      uint64_t *items)
{
    if (batch.count == 0) return;
    /* Where runs are short, the branch at the end of each costs more than finding each id's page.
     */
    if (batch.count < SHORT_RUN * ((batch_last(batch) - batch_id(batch, 0)) / PAGE_IDS)) {
        gather_scattered(pages, column, batch, items);
        return;
    }
    for (uint32_t i = 0; i < batch.count;) {
        const struct doc_page *found = find_page(pages, batch_id(batch, i));
        struct page_column values = column_of(found, column);
        uint32_t end = page_end(batch, i);
        if (found == NULL) {
            for (; i < batch.count && batch.offsets[i] < end; i++) items[i] = ITEM_NONE;
        } else if (found->has_gaps) {
            for (; i < batch.count && batch.offsets[i] < end; i++)
                items[i] = item_at(values, row_of(found, batch_id(batch, i), true));
        } else {
            /* The compiler can keep a copy in registers, whatever is written to the items. */
            const struct doc_page page = { .first_offset = found->first_offset,
                                           .row_count = found->row_count };
            for (; i < batch.count && batch.offsets[i] < end; i++)
                items[i] = item_at(values, row_of(&page, batch_id(batch, i), false));
        }
    }
}

uint32_t doc_pages_keep(const struct doc_pages *pages, struct id_batch batch, time_ms wall_ms,
                        uint8_t *places, bool *doubts)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < batch.count;) {
        const struct doc_page *page = find_page(pages, batch_id(batch, i));
        uint32_t end = page_end(batch, i);
        if (page == NULL) {
            while (i < batch.count && batch.offsets[i] < end) i++;
            continue;
        }
        uint64_t expired = page->expiry_min_ms < wall_ms ? UINT64_MAX : 0;
        const struct id_group *groups = page->groups;
        for (; i < batch.count && batch.offsets[i] < end; i++) {
            uint64_t id = batch_id(batch, i);
            struct id_group group = groups[page->group_at[id / 64 % PAGE_GROUPS]];
            places[count] = (uint8_t)i;
            doubts[count] = (group.doubted | expired) >> id % 64 & 1;
            count += group.present >> id % 64 & 1;
        }
    }
    return count;
}

void doc_pages_compare_keys(const struct doc_pages *pages, struct id_batch batch, struct bytes key,
                            bool *are_above)
{
    uint64_t heads[BATCH_MAX];
    doc_pages_gather(pages, COLUMN_KEY, batch, heads);
    for (uint32_t i = 0; i < batch.count;) {
        const struct doc_page *page = find_page(pages, batch_id(batch, i));
        ensure(page != NULL);
        size_t shared = shared_size(page, key);
        int64_t most = key_head(key, shared);
        if (shared < page->prefix_size)
            most = shared < key.size && (uint8_t)key.data[shared] > (uint8_t)page->prefix[shared]
                       ? INT64_MAX
                       : -1;
        for (uint32_t end = page_end(batch, i); i < batch.count && batch.offsets[i] < end; i++)
            are_above[i] = (int64_t)heads[i] > most;
    }
}
