/* The arena, heaps and sets of an aggregation's records.
 *
 * An arena takes nothing back. Whatever outgrows its place gets one that is larger by a factor, so
 * the waste stays proportional to what is kept. */
#include "search/aggregate/rows.h"

#include "base/ensure.h"
#include "base/heap_array.h"

/* A table takes about 10.5 bytes for an entry, and more while it moves its lines. */
#define SET_ENTRY_SIZE 16
/* Finding or comparing a record usually misses the cache. */
#define FIND_WORK    6
#define COMPARE_WORK 2

/* ---- The arena ---- */

void *row_arena_alloc(struct row_arena *arena, size_t size)
{
    if (arena->space->has_failed) return NULL;
    size_t growth = arena_growth(&arena->memory, size);
    if (growth > 0 && !workspace_take(arena->space, growth)) return NULL;
    return memset(arena_alloc(&arena->memory, size), 0, size);
}

struct bytes row_arena_keep(struct row_arena *arena, struct bytes text)
{
    char *copy = text.size > 0 ? row_arena_alloc(arena, text.size) : NULL;
    return copy != NULL ? bytes_of(memcpy(copy, text.data, text.size), text.size) : BYTES_EMPTY;
}

void row_arena_fini(struct row_arena *arena)
{
    workspace_give(arena->space, arena->memory.bytes);
    arena_fini(&arena->memory);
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

static inline bool is_after(const void *a, const void *b, void *context)
{
    const struct row_record *left = *(struct row_record *const *)a;
    const struct row_record *right = *(struct row_record *const *)b;
    struct workspace *space = context;
    space->row_work += COMPARE_WORK + MIN(left->order_size, right->order_size) / 256;
    return bytes_compare(record_order(right), record_order(left)) < 0;
}

static inline void prefetch_record(const void *item)
{
    __builtin_prefetch(*(struct row_record *const *)item);
}

static void lift_last(struct record_list *list, struct workspace *space)
{
    struct row_record *record = list->records[list->count - 1];
    const struct heap_array heap = { list->records, sizeof(void *), list->count, is_after, space };
    heap_lift(heap, list->count - 1, &record);
}

static void replace_top(struct row_record **records, size_t count, struct row_record *record,
                        struct workspace *space)
{
    const struct heap_array heap = { .items = records,
                                     .item_size = sizeof(void *),
                                     .count = count,
                                     .is_above = is_after,
                                     .context = space,
                                     .prefetch = prefetch_record };
    heap_sink_far(heap, &record);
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
        lift_last(list, arena->space);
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
