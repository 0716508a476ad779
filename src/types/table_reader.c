/* The reader of a bucket table goes by ranges, as the snapshot iterator does: a range is the set of
 * hashes that formed one bucket when the reader opened.
 *
 * Two rules hold for the ranges that it has not reached. An original entry is either unchanged in
 * the table, or its copy is in `kept`. And every other entry of the table is in `newer`. */
#include "types/table_reader.h"

#include "base/buffer.h"
#include "base/memory.h"
#include "base/table_inline.h"

struct table_reader {
    struct value_reader base;
    struct table *const *table; /* borrowed */
    struct table_rules rules;
    const struct table_entry_kind *kind;
    struct table shape; /* the table when the reader opened; only its bucket count is used */
    size_t next_range;
    /* Pointers to the unchanged entries of the range before `next_range` that are still to come,
     * the next one last. */
    struct buffer batch;
    struct buffer kept;  /* pointers to the owned copies of entries that have changed since */
    struct table *newer; /* owned, without its entries: those that were written since */
    void *passed;        /* owned; the copy that was yielded last, or NULL */
    /* One copy is yielded after each range. So if most entries have been removed, the walk over the
     * emptied ranges is still spread over many slices. */
    bool is_turn_of_kept;
};

static struct table_reader *reader_of(struct value_reader *base)
{
    return CONTAINER_OF(base, struct table_reader, base);
}

/* ---- A buffer as a stack of pointers ---- */

static void **stack_items(const struct buffer *stack)
{
    return (void **)(void *)stack->data;
}

static size_t stack_count(const struct buffer *stack)
{
    return stack->size / sizeof(void *);
}

static void stack_push(struct buffer *stack, void *entry)
{
    buffer_append(stack, bytes_of((const void *)&entry, sizeof(entry)));
}

static void *stack_top(const struct buffer *stack)
{
    return stack_items(stack)[stack_count(stack) - 1];
}

static void *stack_pop(struct buffer *stack)
{
    void *entry = stack_top(stack);
    stack->size -= sizeof(entry);
    return entry;
}

/* ---- Opening and closing ---- */

struct value_reader *table_reader_open(void *value, struct value_reader **first,
                                       struct table *const *table, const struct table_rules *rules,
                                       const struct table_entry_kind *kind)
{
    ensure(table_count(*table) > 0);
    struct table_reader *reader = memory_alloc(sizeof(*reader));
    *reader = (struct table_reader){
        .table = table,
        .rules = *rules,
        .kind = kind,
        .shape = { .bucket_count = (*table)->bucket_count, .level = (*table)->level },
    };
    value_reader_attach(&reader->base, value, first, table_count(*table));
    return &reader->base;
}

void table_reader_close(struct value_reader *base)
{
    struct table_reader *reader = reader_of(base);
    value_reader_detach(base);
    while (reader->kept.size > 0) reader->kind->destroy(NULL, stack_pop(&reader->kept));
    if (reader->passed != NULL) reader->kind->destroy(NULL, reader->passed);
    table_destroy(reader->newer, NULL, NULL);
    buffer_fini(&reader->batch);
    buffer_fini(&reader->kept);
    memory_free(reader);
}

/* ---- Writes ---- */

static int64_t kept_size_of(const struct table_reader *reader, const void *entry)
{
    return (int64_t)reader->kind->memory(entry);
}

/* Returns false if the entry is not among those that were written after the reader opened. */
static bool newer_remove(struct table_reader *reader, uint64_t hash, const void *entry)
{
    struct table_cell *cell =
        table_find(reader->newer, &reader->rules, hash, reader->rules.key_of(entry));
    if (cell == NULL) return false;
    ensure(table_cell_entry(cell) == entry);
    int64_t before = (int64_t)table_memory(reader->newer);
    table_remove(&reader->newer, &reader->rules, hash, cell);
    value_reader_account(&reader->base, (int64_t)table_memory(reader->newer) - before);
    return true;
}

static bool batch_remove(struct table_reader *reader, const void *entry)
{
    void **items = stack_items(&reader->batch);
    for (size_t i = 0; i < stack_count(&reader->batch); i++) {
        if (items[i] != entry) continue;
        items[i] = stack_pop(&reader->batch);
        return true;
    }
    return false;
}

void table_readers_before_change(struct value_reader *first, uint64_t hash, const void *entry)
{
    for (struct value_reader *base = first; base != NULL; base = base->next) {
        struct table_reader *reader = reader_of(base);
        bool is_ahead = table_bucket_at(&reader->shape, hash) >= reader->next_range;
        bool is_needed =
            is_ahead ? !newer_remove(reader, hash, entry) : batch_remove(reader, entry);
        if (!is_needed) continue;
        void *copy = reader->kind->copy(entry);
        size_t capacity = reader->kept.capacity;
        stack_push(&reader->kept, copy);
        int64_t grown = (int64_t)(reader->kept.capacity - capacity);
        value_reader_account(base, kept_size_of(reader, copy) + grown);
    }
}

void table_readers_after_change(struct value_reader *first, uint64_t hash, void *entry)
{
    for (struct value_reader *base = first; base != NULL; base = base->next) {
        struct table_reader *reader = reader_of(base);
        if (table_bucket_at(&reader->shape, hash) < reader->next_range) continue;
        int64_t before = (int64_t)table_memory(reader->newer);
        table_insert(&reader->newer, &reader->rules, hash, entry);
        value_reader_account(base, (int64_t)table_memory(reader->newer) - before);
    }
}

/* ---- Reading ---- */

struct batch_visit {
    struct table_reader *reader;
    bool has_other_ranges; /* the table has shrunk, so that the bucket holds several ranges */
};

static void batch_add(void *context, const struct table_cell *cell)
{
    const struct batch_visit *visit = context;
    struct table_reader *reader = visit->reader;
    void *entry = table_cell_entry(cell);
    __builtin_prefetch(entry);
    if (visit->has_other_ranges || reader->newer != NULL) {
        uint64_t hash = hash_bytes(&reader->rules.hash_key, reader->rules.key_of(entry));
        if (table_bucket_at(&reader->shape, hash) != reader->next_range) return;
        if (newer_remove(reader, hash, entry)) return;
    }
    stack_push(&reader->batch, entry);
}

/* If the table has grown, the range is spread over all buckets whose numbers have its low bits. */
static void batch_fill(struct table_reader *reader, const struct table *table)
{
    unsigned depth = table_depth_at(&reader->shape, reader->next_range);
    size_t bucket = table_bucket_at(table, reader->next_range);
    struct batch_visit visit = { reader, table_depth_at(table, bucket) < depth };
    for (; bucket < table->bucket_count; bucket += (size_t)1 << depth)
        table_visit_bucket(table, bucket, batch_add, &visit);

    /* An unchanged table is yielded in the order of table_walk_next. */
    void **items = stack_items(&reader->batch);
    for (size_t low = 0, high = stack_count(&reader->batch); low + 1 < high; low++, high--) {
        void *entry = items[low];
        items[low] = items[high - 1];
        items[high - 1] = entry;
    }
}

const void *table_reader_peek(struct value_reader *base)
{
    struct table_reader *reader = reader_of(base);
    while (reader->batch.size == 0) {
        bool is_at_end = reader->next_range == reader->shape.bucket_count;
        if (reader->kept.size > 0 && (reader->is_turn_of_kept || is_at_end))
            return stack_top(&reader->kept);
        if (is_at_end) return NULL;
        if (*reader->table != NULL) batch_fill(reader, *reader->table);
        reader->next_range++;
        reader->is_turn_of_kept = true;
    }
    return stack_top(&reader->batch);
}

void table_reader_pass(struct value_reader *base)
{
    struct table_reader *reader = reader_of(base);
    value_reader_advance(base, 1);
    if (reader->batch.size > 0) {
        stack_pop(&reader->batch);
        return;
    }
    if (reader->passed != NULL) {
        value_reader_account(base, -kept_size_of(reader, reader->passed));
        reader->kind->destroy(NULL, reader->passed);
    }
    reader->passed = stack_pop(&reader->kept);
    reader->is_turn_of_kept = false;
}
