/* Garbage: a list of databases, tables and values, freed from the front.
 *
 * Until it is freed it is no data any more, and memory_waits is told so: eviction would go on while
 * the first large value is on its way out, and take every key. How much it is nobody has counted,
 * so a few samples say; what they get wrong, maxmemory is wrong by until the garbage is gone. */
#include "keyspace/garbage.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "keyspace/internal.h"

struct item {
    struct item *next;
    struct slots *slots; /* owned; a whole database, or */
    size_t slot_count;   /* of it that are left */
    struct table *table; /* a table and its index, or */
    struct due *due;
    void *value; /* an object */
    enum value_type type;
    size_t key_count;
    size_t key_memory; /* of one, on the average */
    size_t told;       /* to memory_waits */
};

struct garbage {
    struct item *first;
    struct item *last;
    size_t count; /* keys */
};

/* ---- How much it is ---- */

/* One key in so many, for a cluster drops thousands of small tables at once; and no more than so
 * many of a large one. */
#define SAMPLES_SHARE 16
#define SAMPLES_MAX   64
#define PARTS_SAMPLED 5 /* elements of a collection, as MEMORY USAGE does */

struct sample {
    size_t wanted;
    size_t count;
    size_t bytes;
};

static void sample_cell(void *context, const struct table_cell *cell)
{
    struct sample *sample = context;
    sample->count++;
    sample->bytes += entry_memory(table_cell_entry(cell), PARTS_SAMPLED);
}

static void sample_table(struct sample *sample, const struct table *table)
{
    if (table == NULL || table_count(table) == 0) return;
    size_t buckets = table_bucket_count(table);
    for (size_t i = 0; i < buckets && sample->count < sample->wanted; i++)
        table_visit_bucket(table, i, sample_cell, sample);
}

static struct sample sample_of(size_t count)
{
    return (struct sample){ .wanted = MIN(count / SAMPLES_SHARE + 1, (size_t)SAMPLES_MAX) };
}

static void item_tell(struct item *item)
{
    memory_waits_now(MEMORY_GARBAGE, &item->told, item->key_count * item->key_memory);
}

static void item_measure(struct item *item, const struct sample *sample)
{
    item->key_memory = sample->count == 0 ? 0 : sample->bytes / sample->count;
    item_tell(item);
}

/* ---- Adding ---- */

static struct item *item_add(struct garbage **place, size_t count)
{
    if (*place == NULL) *place = memory_alloc_zero(sizeof(**place));
    struct garbage *garbage = *place;
    struct item *item = memory_alloc_zero(sizeof(*item));
    if (garbage->last == NULL)
        garbage->first = item;
    else
        garbage->last->next = item;
    garbage->last = item;
    garbage->count += count;
    item->key_count = count;
    memory_garbage_counted((int64_t)count);
    return item;
}

void garbage_add_value(struct garbage **garbage, enum value_type type, void *value)
{
    struct item *item = item_add(garbage, 1);
    item->value = value;
    item->type = type;
    item->key_memory = value_memory(type, value, PARTS_SAMPLED);
    item_tell(item);
}

void garbage_add_table(struct garbage **garbage, struct table *table, struct due *due)
{
    if (table == NULL && due == NULL) return;
    struct item *item = item_add(garbage, table_count(table));
    item->table = table;
    item->due = due;
    struct sample sample = sample_of(item->key_count);
    sample_table(&sample, table);
    item_measure(item, &sample);
}

void garbage_add_slots(struct garbage **garbage, struct slots *slots, size_t count)
{
    struct item *item = item_add(garbage, count);
    item->slots = slots;
    item->slot_count = SLOT_COUNT;
    struct sample sample = sample_of(count);
    for (size_t i = 0; i < SLOT_COUNT && sample.count < sample.wanted; i++)
        sample_table(&sample, &slots->tables[i]);
    item_measure(item, &sample);
}

/* ---- Freeing ---- */

static void release_entry(void *context, void *entry)
{
    (void)context;
    entry_destroy(entry);
}

/* About `count` keys of one table; true when it and its index are gone. */
static bool table_step(struct table **table, struct due *due, size_t count, size_t *freed)
{
    if (!table_destroy_step(table, count, release_entry, NULL, freed)) return false;
    due_destroy(due);
    return true;
}

/* Their tables are gone. */
static void slots_destroy(struct slots *slots)
{
    if (slots->dues != NULL) memory_free_sized(slots->dues, SLOT_COUNT * sizeof(*slots->dues));
    memory_free_sized(slots->tables, SLOT_COUNT * sizeof(*slots->tables));
    minima_fini(&slots->due);
    memory_free_sized(slots, sizeof(*slots));
}

static bool slots_step(struct item *item, size_t count, size_t *freed)
{
    struct slots *slots = item->slots;
    *freed = 0;
    while (item->slot_count > 0 && *freed < count) {
        size_t slot = item->slot_count - 1;
        struct table *table = &slots->tables[slot];
        size_t here;
        bool is_done = table_clear_step(table, count - *freed, release_entry, NULL, &here);
        *freed += here;
        if (!is_done) return false;
        if (slots->dues != NULL) due_destroy(slots->dues[slot]);
        item->slot_count--;
    }
    if (item->slot_count > 0) return false;
    slots_destroy(slots);
    return true;
}

/* About `count` keys of the item; true when it holds nothing any more. */
static bool item_step(struct item *item, size_t count, size_t *freed)
{
    if (item->slots != NULL) return slots_step(item, count, freed);
    if (item->value == NULL) return table_step(&item->table, item->due, count, freed);
    *freed = 1;
    value_destroy(item->type, item->value);
    return true;
}

bool garbage_step(struct garbage *garbage, size_t count)
{
    while (garbage->first != NULL && count > 0) {
        struct item *item = garbage->first;
        size_t freed;
        bool is_done = item_step(item, count, &freed);
        count -= MIN(count, freed);
        garbage->count -= MIN(garbage->count, freed);
        size_t gone = is_done ? item->key_count : MIN(item->key_count, freed);
        item->key_count -= gone;
        memory_garbage_counted(-(int64_t)gone);
        item_tell(item);
        if (!is_done) continue;
        garbage->first = item->next;
        memory_free_sized(item, sizeof(*item));
    }
    if (garbage->first != NULL) return false;
    memory_free_sized(garbage, sizeof(*garbage));
    return true;
}

void garbage_destroy(struct garbage *garbage)
{
    while (garbage != NULL && !garbage_step(garbage, SIZE_MAX)) {}
}

size_t garbage_count(const struct garbage *garbage)
{
    return garbage == NULL ? 0 : garbage->count;
}

struct garbage *garbage_join(struct garbage *first, struct garbage *second)
{
    if (first == NULL) return second;
    if (second == NULL) return first;
    first->last->next = second->first;
    first->last = second->last;
    first->count += second->count;
    memory_free_sized(second, sizeof(*second));
    return first;
}
