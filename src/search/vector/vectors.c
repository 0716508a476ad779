/* The segments of a vector store: finding, adding and killing documents. */
#include "search/vector/vectors_internal.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/table.h"

/* A full segment is small enough to be allocated, grown or freed between two requests. Only a
 * document with more vectors than that makes a larger one. */
#define SEGMENT_SIZE_MAX    MIB
#define SEGMENT_VECTORS_MAX 4096
/* A segment is tidied when one in so many of its vectors is dead. Writers wait at one in four. */
#define DEAD_SHARE 8

/* --- aliases --- */

struct alias {
    uint64_t id, first_id;
};

static struct bytes alias_key(const void *entry)
{
    const struct alias *alias = entry;
    return bytes_of(&alias->id, sizeof(alias->id));
}

/* Clients do not choose ids, so the hash needs no secret. */
static const struct table_rules alias_rules = { .key_of = alias_key };

static uint64_t alias_hash(uint64_t id)
{
    return hash_bytes(&alias_rules.hash_key, bytes_of(&id, sizeof(id)));
}

static struct table_cell *alias_find(const struct vector_store *store, uint64_t id)
{
    if (store->aliases == NULL) return NULL;
    return table_find(store->aliases, &alias_rules, alias_hash(id), bytes_of(&id, sizeof(id)));
}

static void alias_release(void *context, void *alias)
{
    memory_free(alias);
}

void vector_store_forget(struct vector_store *store, const struct vector_row *row)
{
    if (row->id == row->first_id) return;
    struct table_cell *cell = alias_find(store, row->id);
    ensure(cell != NULL);
    struct alias *alias = table_cell_entry(cell);
    table_remove(&store->aliases, &alias_rules, alias_hash(row->id), cell);
    memory_free(alias);
}

static void rename_row(struct vector_store *store, struct vector_row *row, uint64_t id)
{
    vector_store_forget(store, row);
    struct alias *alias = memory_alloc(sizeof(*alias));
    *alias = (struct alias){ .id = id, .first_id = row->first_id };
    table_insert(&store->aliases, &alias_rules, alias_hash(id), alias);
    row->id = id;
}

/* --- segments --- */

static void segment_resize(struct vector_store *store, struct vector_segment *segment,
                           uint32_t capacity)
{
    ensure(capacity >= segment->vector_count);
    size_t size = capacity * store->space.size;
    size_t squares_size = capacity * sizeof(*segment->squares);
    size_t rows_size = capacity * sizeof(*segment->rows);
    segment->elements = memory_realloc(segment->elements, size);
    segment->squares = memory_realloc(segment->squares, squares_size);
    segment->rows = memory_realloc(segment->rows, rows_size);
    segment->capacity = capacity;

    store->segment_bytes -= segment->bytes;
    segment->bytes = memory_class(sizeof(*segment)) + memory_class(size) +
                     memory_class(squares_size) + memory_class(rows_size);
    store->segment_bytes += segment->bytes;
}

struct vector_segment *vector_segment_create(struct vector_store *store, uint32_t capacity)
{
    struct vector_segment *segment = memory_alloc_zero(sizeof(*segment));
    list_link_init(&segment->untidy_link);
    segment_resize(store, segment, MAX(capacity, 1));
    return segment;
}

void vector_segment_destroy(struct vector_store *store, struct vector_segment *segment)
{
    list_remove(&segment->untidy_link);
    store->segment_bytes -= segment->bytes;
    store->dead_count -= segment->dead_count;
    memory_free(segment->elements);
    memory_free(segment->squares);
    memory_free(segment->rows);
    memory_free(segment);
}

void vector_store_splice(struct vector_store *store, size_t first, size_t count,
                         struct vector_segment *segment)
{
    ensure(first + count <= store->segment_count);
    size_t added = segment != NULL, rest = store->segment_count - first - count;
    store->segment_count = first + added + rest;
    if (rest > 0) {
        ensure(added <= count);
        memmove(store->shelves + first + added, store->shelves + first + count,
                rest * sizeof(*store->shelves));
    }
    if (store->segment_count > store->shelf_capacity ||
        store->segment_count < store->shelf_capacity / 4) {
        store->shelf_capacity = 2 * store->segment_count + 1;
        store->shelves =
            memory_realloc(store->shelves, store->shelf_capacity * sizeof(*store->shelves));
    }
    if (segment == NULL) return;
    ensure(segment->row_count > 0);
    store->shelves[first] = (struct vector_shelf){ segment->rows[0].first_id, segment };
}

/* --- the store --- */

struct vector_store *vector_store_create(const struct vector_options *options)
{
    struct vector_store *store = memory_alloc_zero(sizeof(*store));
    store->options = *options;
    store->space = vector_space_of(options->type, options->metric, options->dimension);
    ensure(store->space.size <= SEGMENT_SIZE_MAX);
    store->segment_capacity =
        (uint32_t)MIN(SEGMENT_SIZE_MAX / store->space.size, SEGMENT_VECTORS_MAX);
    list_init(&store->scans);
    list_init(&store->untidy);
    return store;
}

void vector_store_destroy(struct vector_store *store)
{
    if (store == NULL) return;
    ensure(list_is_empty(&store->scans));
    for (size_t i = 0; i < store->segment_count; i++)
        vector_segment_destroy(store, store->shelves[i].segment);
    if (store->merge.target != NULL) vector_segment_destroy(store, store->merge.target);
    ensure(store->segment_bytes == 0);
    ensure(store->dead_count == 0);
    graph_destroy(store->graph.graph);
    table_destroy(store->aliases, alias_release, NULL);
    memory_free(store->shelves);
    memory_free(store);
}

size_t vector_store_bytes(const struct vector_store *store)
{
    return sizeof(*store) + store->shelf_capacity * sizeof(*store->shelves) + store->segment_bytes +
           table_memory(store->aliases) + table_count(store->aliases) * sizeof(struct alias);
}

size_t vector_store_dead_bytes(const struct vector_store *store)
{
    size_t each = store->space.size + sizeof(double) + sizeof(struct vector_row);
    const struct vector_segment *copy = store->merge.target;
    return store->dead_count * each + (copy == NULL ? 0 : copy->bytes);
}

/* --- finding --- */

static size_t segment_seek(const struct vector_shelf *shelf, uint64_t first_id)
{
    const struct vector_row *rows = shelf->segment->rows;
    if (first_id <= shelf->first_id) return 0;
    /* Ids rise by at least one from row to row, and often by exactly one. */
    size_t low = 0, high = MIN(shelf->segment->row_count, first_id - shelf->first_id);
    if (rows[high - 1].first_id < first_id) return high;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (rows[middle].first_id < first_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct vector_place vector_store_seek(const struct vector_store *store, uint64_t first_id)
{
    if (store->segment_count == 0) return (struct vector_place){ 0 };
    size_t at = 0;
    for (size_t count = store->segment_count; count > 1; count -= count / 2)
        at += store->shelves[at + count / 2].first_id <= first_id ? count / 2 : 0;
    const struct vector_segment *segment = store->shelves[at].segment;
    size_t row = segment_seek(&store->shelves[at], first_id);
    if (row == segment->row_count) return (struct vector_place){ .segment = at + 1 };
    return (struct vector_place){ .segment = at, .row = row };
}

struct vector_row *vector_store_find_first(const struct vector_store *store, uint64_t first_id,
                                           struct vector_segment **segment)
{
    struct vector_place place = vector_store_seek(store, first_id);
    if (place.segment == store->segment_count) return NULL;
    *segment = store->shelves[place.segment].segment;
    struct vector_row *row = &(*segment)->rows[place.row];
    return row->first_id == first_id ? row : NULL;
}

struct vector_row *vector_store_find(const struct vector_store *store, uint64_t id,
                                     struct vector_segment **segment)
{
    const struct table_cell *cell = alias_find(store, id);
    const struct alias *alias = cell == NULL ? NULL : table_cell_entry(cell);
    struct vector_row *row =
        vector_store_find_first(store, alias == NULL ? id : alias->first_id, segment);
    return row != NULL && row->id == id ? row : NULL;
}

static struct vector_row *find_alive(const struct vector_store *store, uint64_t id,
                                     struct vector_segment **segment)
{
    struct vector_row *row = id == 0 ? NULL : vector_store_find(store, id, segment);
    return row != NULL && row->death == VECTOR_ALIVE ? row : NULL;
}

static bool are_equal(const struct vector_store *store, const char *elements,
                      const struct search_value *values, size_t count)
{
    size_t size = store->space.size;
    for (size_t i = 0; i < count; i++)
        if (!bytes_equal(values[i].text, bytes_of(elements + i * size, size))) return false;
    return true;
}

static bool row_holds(const struct vector_store *store, const struct vector_segment *segment,
                      const struct vector_row *row, const struct search_value *values, size_t count)
{
    return row->count == count &&
           are_equal(store, segment->elements + row->first * store->space.size, values, count);
}

bool vector_store_holds(const struct vector_store *store, uint64_t id,
                        const struct search_value *values, size_t count)
{
    struct vector_segment *segment;
    const struct vector_row *row = find_alive(store, id, &segment);
    return row == NULL ? count == 0 : row_holds(store, segment, row, values, count);
}

/* --- changing --- */

void vector_store_review(struct vector_store *store, struct vector_segment *segment)
{
    if (list_link_is_in(&segment->untidy_link)) return;
    if ((size_t)segment->dead_count * DEAD_SHARE < segment->vector_count) return;
    segment->untidy_since = store->clock;
    list_append(&store->untidy, &segment->untidy_link);
}

static void kill_row(struct vector_store *store, struct vector_segment *segment,
                     struct vector_row *row)
{
    struct vector_name next = store->graph.next;
    if (row->first_id >= next.first_id)
        store->graph.unlinked_count -=
            row->count - (row->first_id == next.first_id ? next.ordinal : 0);
    store->live_count -= row->count;
    row->death = ++store->clock;
    segment->dead_count += row->count;
    store->dead_count += row->count;
    vector_store_review(store, segment);
}

void vector_store_kill(struct vector_store *store, uint64_t id)
{
    struct vector_segment *segment;
    struct vector_row *row = find_alive(store, id, &segment);
    if (row != NULL) kill_row(store, segment, row);
}

/* Returns a segment with room for `count` more vectors. A new one is not yet in the store. */
static struct vector_segment *make_room(struct vector_store *store, uint32_t count)
{
    if (store->segment_count == 0) return vector_segment_create(store, count);
    struct vector_segment *last = store->shelves[store->segment_count - 1].segment;
    size_t needed = (size_t)last->vector_count + count;
    if (last->is_closed || needed > store->segment_capacity) {
        last->is_closed = true;
        /* Only a small store saves much by letting its segment grow step by step. */
        bool is_large = store->segment_bytes >= 8 * SEGMENT_SIZE_MAX;
        return vector_segment_create(store, MAX(count, is_large ? store->segment_capacity : 0));
    }
    if (needed > last->capacity)
        segment_resize(store, last, (uint32_t)MIN(needed + needed / 2, store->segment_capacity));
    return last;
}

static void append(struct vector_store *store, uint64_t id, const struct search_value *values,
                   uint32_t count)
{
    struct vector_segment *segment = make_room(store, count);
    segment->rows[segment->row_count++] = (struct vector_row){
        .first_id = id,
        .id = id,
        .death = VECTOR_ALIVE,
        .first = segment->vector_count,
        .count = count,
    };
    for (uint32_t i = 0; i < count; i++) {
        ensure(values[i].text.size == store->space.size);
        char *elements = segment->elements + segment->vector_count * store->space.size;
        memcpy(elements, values[i].text.data, store->space.size);
        segment->squares[segment->vector_count++] = vector_square(&store->space, elements);
    }
    store->live_count += count;
    store->graph.unlinked_count += count;
    if (segment->row_count == 1) vector_store_splice(store, store->segment_count, 0, segment);
}

static bool is_seen_by_a_scan(const struct vector_store *store, uint64_t id)
{
    if (list_is_empty(&store->scans)) return false;
    return id <= CONTAINER_OF(store->scans.head.previous, struct vector_scan, link)->last_id;
}

void vector_store_put(struct vector_store *store, uint64_t old_id, uint64_t id,
                      const struct search_value *values, size_t count, int64_t *work)
{
    ensure(id > store->last_id);
    ensure(count <= UINT32_MAX);
    store->last_id = id;
    *work -= (int64_t)(10 + count * store->space.size / VECTOR_COPY_BYTES_PER_WORK);

    struct vector_segment *segment;
    struct vector_row *old = find_alive(store, old_id, &segment);
    if (old != NULL) {
        if (!is_seen_by_a_scan(store, old_id) && row_holds(store, segment, old, values, count)) {
            rename_row(store, old, id);
            return;
        }
        kill_row(store, segment, old);
    }
    if (count > 0) append(store, id, values, (uint32_t)count);
}
