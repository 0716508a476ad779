/* Groups in a hash table, and the first rows of an order in a heap. */
#include "search/aggregate/collector.h"

#include "base/ensure.h"
#include "base/memory.h"

struct collector {
    const struct pipeline_step *step; /* borrowed */
    struct workspace *space;          /* borrowed */
    struct reducer_store store;       /* its arena and buffers serve the rows too */
    uint64_t added_count;
    /* A row's bytes are its values. A group's are the states of its reducers, and its order is its
     * key's values in their plain encoding. */
    struct record_list records;
    struct record_set groups;
    struct buffer order;       /* of the last row, or the last key */
    struct datum *rests;       /* in the arena; for each key, the elements that are still to come */
    struct datum *elements;    /* in the arena; for each key, the present one */
    struct row_record *merged; /* the last ITEM_GROUP */
    /* How far writing or finishing has come. */
    size_t record_at, reducer_at, inner_at;
    bool has_written_group;
};

struct collector *collector_create(const struct pipeline_step *step, struct workspace *space,
                                   uint64_t seed)
{
    ensure(step->kind >= PIPE_GROUP);
    struct collector *collector = memory_alloc(sizeof(*collector));
    *collector = (struct collector){ .step = step, .space = space, .store.arena.space = space };
    prng_init(&collector->store.prng, seed);
    if (step->kind == PIPE_SORT) return collector;
    size_t size = step->key_count * sizeof(struct datum);
    collector->rests = row_arena_alloc(&collector->store.arena, size);
    collector->elements = row_arena_alloc(&collector->store.arena, size);
    return collector;
}

void collector_destroy(struct collector *collector)
{
    if (collector == NULL) return;
    struct workspace *space = collector->space;
    record_set_fini(&collector->groups, space);
    record_set_fini(&collector->store.distinct, space);
    row_arena_fini(&collector->store.arena);
    workspace_release(space, &collector->store.bytes);
    workspace_release(space, &collector->store.order);
    workspace_release(space, &collector->order);
    memory_free(collector);
}

/* ---- Items and values ---- */

static void write_letter(struct workspace *space, enum part_item item, struct buffer *into)
{
    workspace_append(space, into, bytes_of(&(char){ (char)item }, 1));
}

static void write_text(struct workspace *space, struct bytes text, struct buffer *into)
{
    if (workspace_spend(space, text.size)) datum_write(space, datum_text(text), into);
}

static bool read_text(struct bytes *rest, struct bytes *text)
{
    struct datum datum;
    if (!datum_read(rest, &datum) || datum.kind != DATUM_TEXT) return false;
    *text = datum.bytes;
    return true;
}

static bool read_number(struct bytes *rest, double *number)
{
    struct datum datum;
    if (!datum_read(rest, &datum) || datum.kind != DATUM_NUMBER) return false;
    *number = datum.number;
    return true;
}

void item_write(struct workspace *space, enum part_item item, struct bytes first,
                struct bytes second, struct buffer *into)
{
    write_letter(space, item, into);
    write_text(space, first, into);
    write_text(space, second, into);
}

bool item_read(struct bytes *rest, struct bytes *first, struct bytes *second)
{
    *rest = bytes_from(*rest, 1);
    return read_text(rest, first) && read_text(rest, second);
}

void values_write(struct workspace *space, const struct datum *values, size_t count,
                  struct buffer *into)
{
    for (size_t i = 0; i < count && workspace_spend(space, values[i].bytes.size); i++)
        datum_write(space, values[i], into);
}

bool values_read(struct bytes bytes, struct datum *values, size_t count)
{
    bool is_read = true;
    for (size_t i = 0; i < count; i++) {
        is_read = is_read && datum_read(&bytes, &values[i]);
        if (!is_read) values[i] = (struct datum){ 0 };
    }
    return is_read && bytes.size == 0;
}

/* ---- Adding ---- */

static union reducer_state *states_of(struct row_record *group)
{
    return (union reducer_state *)(void *)group->data;
}

/* NULL: the workspace has failed. */
static struct row_record *find_group(struct collector *collector, struct bytes key)
{
    return record_set_add(&collector->groups, &collector->records, &collector->store.arena,
                          collector->step->reducer_count * sizeof(union reducer_state), key);
}

static struct row_record *find_group_of(struct collector *collector, const struct datum *keys)
{
    collector->order.size = 0;
    values_write(collector->space, keys, collector->step->key_count, &collector->order);
    return find_group(collector, buffer_bytes(&collector->order));
}

static void begin_key(struct collector *collector, const struct datum *values, size_t key)
{
    collector->rests[key] = values[collector->step->keys[key].slot];
    if (!datum_next(&collector->rests[key], &collector->elements[key]))
        collector->elements[key] = (struct datum){ .kind = DATUM_NULL };
}

/* A row joins one group for each combination of the elements of its keys. It can stand for
 * several only where they are merely counted. */
static void add_to_groups(struct collector *collector, const struct datum *values,
                          struct bytes order, uint64_t count)
{
    const struct pipeline_step *step = collector->step;
    for (size_t key = 0; !collector->space->has_failed;) {
        for (; key < step->key_count; key++) begin_key(collector, values, key);
        struct row_record *group = find_group_of(collector, collector->elements);
        for (size_t i = 0; group != NULL && i < step->reducer_count; i++) {
            reducer_add_row(&step->reducers[i], &states_of(group)[i], &collector->store, values,
                            order);
            if (count == 1) continue;
            ensure(step->reducers[i].kind == REDUCE_COUNT);
            states_of(group)[i].sums.count += (double)(count - 1);
        }
        while (key > 0 && !datum_next(&collector->rests[key - 1], &collector->elements[key - 1]))
            key--;
        if (key == 0) return;
    }
}

/* A page without rows needs none of those before it either. */
static uint64_t kept_count_max(const struct pipeline_step *step)
{
    return step->end > step->offset ? step->end : 0;
}

bool collector_add(struct collector *collector, const struct datum *values, struct bytes order)
{
    const struct pipeline_step *step = collector->step;
    struct workspace *space = collector->space;
    collector->added_count++;
    if (step->kind == PIPE_GROUP) {
        add_to_groups(collector, values, order, 1);
        return false;
    }
    collector->order.size = 0;
    for (size_t i = 0; i < step->key_count; i++)
        datum_write_order(space, values, step->keys[i], &collector->order);
    workspace_append(space, &collector->order, order);
    return workspace_spend(space, order.size) &&
           records_admit(&collector->records, kept_count_max(step),
                         buffer_bytes(&collector->order));
}

void collector_keep(struct collector *collector, const struct datum *values)
{
    struct buffer *bytes = &collector->store.bytes;
    bytes->size = 0;
    values_write(collector->space, values, collector->step->slot_count, bytes);
    records_offer(&collector->records, &collector->store.arena, kept_count_max(collector->step),
                  buffer_bytes(&collector->order), buffer_bytes(bytes));
}

void collector_add_count(struct collector *collector, const struct datum *values, uint64_t count)
{
    ensure(collector->step->kind == PIPE_GROUP);
    collector->added_count += count;
    add_to_groups(collector, values, BYTES_EMPTY, count);
}

uint64_t collector_added_count(const struct collector *collector)
{
    return collector->added_count;
}

/* ---- Between shards ---- */

static void write_group(struct collector *collector, struct row_record *group, struct buffer *into)
{
    const struct pipeline_step *step = collector->step;
    write_letter(collector->space, ITEM_GROUP, into);
    write_text(collector->space, record_order(group), into);
    for (size_t i = 0; i < step->reducer_count; i++) {
        if (reducer_keeps_records(&step->reducers[i])) continue;
        const struct reducer_sums *sums = &states_of(group)[i].sums;
        struct datum numbers[] = { datum_number(sums->count), datum_number(sums->value),
                                   datum_number(sums->rest) };
        values_write(collector->space, numbers, COUNT_OF(numbers), into);
    }
}

/* Writes at most one item. True: the group is done. */
static bool write_some_of_group(struct collector *collector, struct row_record *group,
                                struct buffer *into)
{
    struct workspace *space = collector->space;
    if (!collector->has_written_group) {
        write_group(collector, group, into);
        collector->has_written_group = true;
        collector->reducer_at = 0;
    }
    for (; collector->reducer_at < collector->step->reducer_count; collector->reducer_at++) {
        const struct reducer *reducer = &collector->step->reducers[collector->reducer_at];
        const struct record_list *list = &states_of(group)[collector->reducer_at].list;
        if (reducer_keeps_records(reducer) && collector->inner_at < list->count) {
            const struct row_record *record = list->records[collector->inner_at++];
            item_write(space, ITEM_RECORD, record_bytes(record),
                       reducer_shared_order(reducer, record), into);
            datum_write(space, datum_number((double)collector->reducer_at), into);
            return false;
        }
        collector->inner_at = 0;
    }
    collector->has_written_group = false;
    return true;
}

bool collector_write(struct collector *collector, struct buffer *into, int64_t *work)
{
    struct workspace *space = collector->space;
    while (collector->record_at < collector->records.count) {
        if (*work <= 0 || space->has_failed) return false;
        struct row_record *record = collector->records.records[collector->record_at];
        if (collector->step->kind == PIPE_GROUP) {
            collector->record_at += write_some_of_group(collector, record, into);
        } else {
            item_write(space, ITEM_ROW, record_bytes(record), record_order(record), into);
            collector->record_at++;
        }
        workspace_end_row(space, work);
    }
    write_letter(space, ITEM_COUNT, into);
    datum_write(space, datum_number((double)collector->added_count), into);
    return true;
}

static bool merge_count(struct collector *collector, struct bytes *rest)
{
    double count;
    *rest = bytes_from(*rest, 1);
    /* With this limit, no sum over a cluster's shards overflows. */
    if (!read_number(rest, &count) || !(count >= 0 && count <= 0x1p47)) return false;
    collector->added_count += (uint64_t)count;
    return true;
}

static bool merge_row(struct collector *collector, struct bytes *rest)
{
    struct bytes bytes, order;
    if (!item_read(rest, &bytes, &order)) return false;
    if (workspace_spend(collector->space, order.size))
        records_offer(&collector->records, &collector->store.arena, kept_count_max(collector->step),
                      order, bytes);
    return true;
}

static bool merge_group(struct collector *collector, struct bytes *rest)
{
    const struct pipeline_step *step = collector->step;
    struct bytes key;
    *rest = bytes_from(*rest, 1);
    if (!read_text(rest, &key) || (collector->merged = find_group(collector, key)) == NULL)
        return false;
    for (size_t i = 0; i < step->reducer_count; i++) {
        struct reducer_sums sums;
        collector->space->row_work += 3;
        if (reducer_keeps_records(&step->reducers[i])) continue;
        if (!read_number(rest, &sums.count) || !read_number(rest, &sums.value) ||
            !read_number(rest, &sums.rest))
            return false;
        reducer_add_sums(&step->reducers[i], &states_of(collector->merged)[i], sums);
    }
    return true;
}

static bool merge_record(struct collector *collector, struct bytes *rest)
{
    const struct pipeline_step *step = collector->step;
    struct bytes bytes, order;
    double place;
    if (collector->merged == NULL || !item_read(rest, &bytes, &order)) return false;
    if (!read_number(rest, &place) || !(place >= 0 && place < (double)step->reducer_count))
        return false;
    const struct reducer *reducer = &step->reducers[(size_t)place];
    if (!reducer_keeps_records(reducer)) return false;
    reducer_add_record(reducer, &states_of(collector->merged)[(size_t)place], &collector->store,
                       bytes, order);
    return true;
}

bool collector_merge(struct collector *collector, struct bytes *rest)
{
    ensure(rest->size > 0);
    bool has_groups = collector->step->kind == PIPE_GROUP;
    collector->space->row_work++;
    switch (rest->data[0]) {
    case ITEM_COUNT: return merge_count(collector, rest);
    case ITEM_ROW: return !has_groups && merge_row(collector, rest);
    case ITEM_GROUP: return has_groups && merge_group(collector, rest);
    case ITEM_RECORD: return merge_record(collector, rest);
    default: return false;
    }
}

/* ---- Reading ---- */

bool collector_finish(struct collector *collector, int64_t *work)
{
    const struct pipeline_step *step = collector->step;
    if (step->kind == PIPE_SORT)
        return records_sort(&collector->records, &collector->record_at, collector->space, work);
    for (; collector->reducer_at < step->reducer_count; collector->reducer_at++) {
        const struct reducer *reducer = &step->reducers[collector->reducer_at];
        if (reducer->kind != REDUCE_QUANTILE) continue;
        for (; collector->record_at < collector->records.count; collector->record_at++) {
            struct row_record *group = collector->records.records[collector->record_at];
            if (*work <= 0 || !reducer_finish(reducer, &states_of(group)[collector->reducer_at],
                                              &collector->store, work))
                return false;
        }
        collector->record_at = 0;
    }
    return true;
}

size_t collector_row_count(const struct collector *collector)
{
    return collector->records.count - MIN(collector->step->offset, collector->records.count);
}

/* Groups whose folded keys are equal go by their spellings, so that each order is unique. */
static struct bytes order_of_group(struct collector *collector, const struct datum *values)
{
    const struct pipeline_step *step = collector->step;
    collector->order.size = 0;
    for (uint32_t i = 0; i < step->key_count; i++) {
        struct row_key key = { .slot = i, .is_folded = step->keys[i].is_folded };
        datum_write_order(collector->space, values, key, &collector->order);
    }
    for (uint32_t i = 0; i < step->key_count; i++)
        if (step->keys[i].is_folded)
            datum_write_order(collector->space, values, (struct row_key){ .slot = i },
                              &collector->order);
    return buffer_bytes(&collector->order);
}

/* What another node has garbled becomes missing values. */
struct bytes collector_row_at(struct collector *collector, size_t index, struct datum *values)
{
    const struct pipeline_step *step = collector->step;
    struct workspace *space = collector->space;
    ensure(index < collector_row_count(collector));
    struct row_record *record = collector->records.records[step->offset + index];
    if (step->kind == PIPE_SORT) {
        values_read(record_bytes(record), values, step->slot_count);
        return record_order(record);
    }
    values_read(record_order(record), values, step->key_count);
    for (size_t i = 0; i < step->reducer_count; i++)
        values[step->key_count + i] =
            reducer_result(&step->reducers[i], &states_of(record)[i], space);
    return order_of_group(collector, values);
}
