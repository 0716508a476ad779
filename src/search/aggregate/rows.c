/* The arena, heaps and sets of an aggregation's records.
 *
 * An arena takes nothing back. Whatever outgrows its place gets one that is larger by a factor, so
 * the waste stays proportional to what is kept. */
#include "search/aggregate/rows.h"

#include "base/ensure.h"
#include "base/memory.h"

/* Blocks grow with the arena, so a small aggregation stays below SEARCH_SMALL_SIZE_MAX. */
#define BLOCK_SIZE_MIN ((size_t)KIB)
#define BLOCK_SIZE_MAX ((size_t)(256 * KIB))
/* A table takes about 10.5 bytes for an entry, and more while it moves its lines. */
#define SET_ENTRY_SIZE 16
/* Finding or comparing a record usually misses the cache. */
#define FIND_WORK    6
#define COMPARE_WORK 2

struct arena_block {
    struct arena_block *next; /* owned */
    _Alignas(double) char data[];
};

/* ---- The arena ---- */

static char *add_block(struct row_arena *arena, size_t size)
{
    struct arena_block *block = workspace_alloc(arena->space, size);
    if (block == NULL) return NULL;
    block->next = arena->blocks;
    arena->blocks = block;
    arena->bytes += memory_class(size);
    return block->data;
}

void *row_arena_alloc(struct row_arena *arena, size_t size)
{
    size = MAX((size + sizeof(double) - 1) & ~(sizeof(double) - 1), sizeof(double));
    if (arena->space->has_failed) return NULL;
    if (size > arena->room_size) {
        size_t block_size = memory_class(MIN(BLOCK_SIZE_MIN + arena->bytes / 2, BLOCK_SIZE_MAX));
        /* A large piece gets a block of its own, and leaves the room to small ones. */
        bool is_large = size > block_size / 4;
        char *data = add_block(arena, is_large ? sizeof(struct arena_block) + size : block_size);
        if (data == NULL) return NULL;
        if (is_large) return memset(data, 0, size);
        arena->room = data;
        arena->room_size = block_size - sizeof(struct arena_block);
    }
    arena->room += size;
    arena->room_size -= size;
    return memset(arena->room - size, 0, size);
}

struct bytes row_arena_keep(struct row_arena *arena, struct bytes text)
{
    char *copy = text.size > 0 ? row_arena_alloc(arena, text.size) : NULL;
    return copy != NULL ? bytes_of(memcpy(copy, text.data, text.size), text.size) : BYTES_EMPTY;
}

void row_arena_fini(struct row_arena *arena)
{
    while (arena->blocks != NULL) {
        struct arena_block *block = arena->blocks;
        arena->blocks = block->next;
        memory_free(block);
    }
    workspace_give(arena->space, arena->bytes);
    *arena = (struct row_arena){ .space = arena->space };
}

/* ---- Lists ---- */

/* Makes a record, in the place of `old` if that is large enough. */
static struct row_record *make_record(struct row_arena *arena, struct row_record *old, size_t size,
                                      struct bytes order)
{
    struct row_record *record = old;
    size_t capacity = size + order.size;
    if (!workspace_spend(arena->space, capacity)) return NULL;
    if (old == NULL || old->capacity < capacity) {
        if (old != NULL) capacity += capacity / 2;
        record = row_arena_alloc(arena, sizeof(*record) + capacity);
        if (record == NULL) return NULL;
        ensure(capacity <= UINT32_MAX);
        record->capacity = (uint32_t)capacity;
    }
    record->size = (uint32_t)size;
    record->order_size = (uint32_t)order.size;
    if (order.size > 0) memcpy(record->data + size, order.data, order.size);
    return record;
}

struct row_record *records_append(struct record_list *list, struct row_arena *arena, size_t size,
                                  struct bytes order)
{
    if (list->count == list->capacity) {
        uint32_t capacity = MAX(2 * list->capacity, 1u);
        struct row_record **records = row_arena_alloc(arena, capacity * sizeof(void *));
        if (records == NULL) return NULL;
        if (list->count > 0) memcpy(records, list->records, list->count * sizeof(void *));
        *list = (struct record_list){ records, list->count, capacity };
    }
    struct row_record *record = make_record(arena, NULL, size, order);
    if (record != NULL) list->records[list->count++] = record;
    return record;
}

/* ---- Heaps ---- */

static bool is_before(const struct row_record *a, const struct row_record *b,
                      struct workspace *space)
{
    space->row_work += COMPARE_WORK + MIN(a->order_size, b->order_size) / 256;
    return bytes_compare(record_order(a), record_order(b)) < 0;
}

static void sift_up(struct row_record **heap, size_t at, struct workspace *space)
{
    struct row_record *record = heap[at];
    for (; at > 0 && is_before(heap[(at - 1) / 2], record, space); at = (at - 1) / 2)
        heap[at] = heap[(at - 1) / 2];
    heap[at] = record;
}

/* A new top usually belongs near the bottom. So its place sinks all the way, at one comparison for
 * each level, and the record then rises from there. */
static void replace_top(struct row_record **heap, size_t count, struct row_record *record,
                        struct workspace *space)
{
    size_t at = 0;
    for (size_t child = 1; child < count; at = child, child = 2 * at + 1) {
        for (size_t i = 2 * child + 1; i < MIN(2 * child + 5, count); i++)
            __builtin_prefetch(heap[i]);
        child += child + 1 < count && is_before(heap[child], heap[child + 1], space);
        heap[at] = heap[child];
    }
    heap[at] = record;
    sift_up(heap, at, space);
}

bool records_admit(const struct record_list *list, uint64_t count_max, struct bytes order)
{
    return list->count < count_max ||
           (list->count > 0 && bytes_compare(order, record_order(list->records[0])) < 0);
}

void records_offer(struct record_list *list, struct row_arena *arena, uint64_t count_max,
                   struct bytes order, struct bytes bytes)
{
    if (!records_admit(list, count_max, order)) return;
    bool is_full = list->count == count_max;
    struct row_record *record = is_full ? make_record(arena, list->records[0], bytes.size, order)
                                        : records_append(list, arena, bytes.size, order);
    if (record == NULL) return;
    if (bytes.size > 0) memcpy(record->data, bytes.data, bytes.size);
    if (is_full)
        replace_top(list->records, list->count, record, arena->space);
    else
        sift_up(list->records, list->count - 1, arena->space);
}

bool records_sort(struct record_list *list, size_t *sorted_count, struct workspace *space,
                  int64_t *work)
{
    while (*work > 0 && *sorted_count < list->count) {
        size_t last = list->count - ++*sorted_count;
        struct row_record *top = list->records[0];
        replace_top(list->records, last, list->records[last], space);
        list->records[last] = top;
        workspace_end_row(space, work);
    }
    return *sorted_count == list->count;
}

/* ---- Sets ---- */

static struct bytes order_of_entry(const void *entry)
{
    return record_order(entry);
}

struct row_record *record_set_add(struct record_set *set, struct record_list *list,
                                  struct row_arena *arena, size_t size, struct bytes order)
{
    struct workspace *space = arena->space;
    space->row_work += FIND_WORK;
    if (!workspace_spend(space, order.size)) return NULL;
    struct table_rules rules = { order_of_entry, space->hash_key };
    uint64_t hash = hash_bytes(&rules.hash_key, order);
    struct table_cell *cell = table_find(set->table, &rules, hash, order);
    if (cell != NULL) return table_cell_entry(cell);
    struct row_record *record = records_append(list, arena, size, order);
    if (record == NULL || !workspace_take(space, SET_ENTRY_SIZE)) return NULL;
    table_insert(&set->table, &rules, hash, record);
    return record;
}

void record_set_fini(struct record_set *set, struct workspace *space)
{
    workspace_give(space, table_count(set->table) * SET_ENTRY_SIZE);
    table_destroy(set->table, NULL, NULL);
    set->table = NULL;
}
