/* Nodes: the runs of a large container, and the sums by which they are found. */
#include "base/ensure.h"
#include "base/memory.h"
#include "base/slabs.h"
#include "types/json/internal.h"

/* ---- Sums ----
 *
 * Cell n, counted from 1, covers the runs from behind cell n - lowest_bit(n) up to run n. */

static uint32_t lowest_bit(uint32_t number)
{
    return number & (~number + 1);
}

static struct json_sums sums_add(struct json_sums a, struct json_sums b)
{
    return (struct json_sums){ a.size + b.size, a.count + b.count };
}

static struct json_sums sums_subtract(struct json_sums a, struct json_sums b)
{
    return (struct json_sums){ a.size - b.size, a.count - b.count };
}

/* What a cell must hold, given its run and the cells before it. */
static struct json_sums cell_sums(const struct json_node *node, uint32_t cell)
{
    const struct json_run *run = &node->runs[cell - 1];
    struct json_sums sums = { json_run_size(run) + 1, run->count };
    for (uint32_t step = 1; step < lowest_bit(cell); step *= 2)
        sums = sums_add(sums, node->runs[cell - step - 1].sums);
    return sums;
}

struct json_sums json_node_sums_before(const struct json_node *node, uint32_t position)
{
    struct json_sums sums = { 0 };
    for (uint32_t cell = position; cell > 0; cell -= lowest_bit(cell))
        sums = sums_add(sums, node->runs[cell - 1].sums);
    return sums;
}

/* The first run with which the sums exceed one of these. */
static inline struct json_place find(const struct json_node *node, size_t size, size_t count)
{
    struct json_place place = { 0 };
    for (uint32_t step = 1u << (31 - __builtin_clz(node->run_count | 1)); step > 0; step /= 2) {
        uint32_t cell = place.position + step;
        if (cell > node->run_count) continue;
        struct json_sums sums = sums_add(place.before, node->runs[cell - 1].sums);
        if (sums.size <= size && sums.count <= count) place = (struct json_place){ cell, sums };
    }
    return place;
}

struct json_place json_node_find_offset(const struct json_node *node, size_t offset)
{
    return find(node, offset, SIZE_MAX);
}

struct json_place json_node_find_index(const struct json_node *node, size_t index)
{
    return find(node, SIZE_MAX, index);
}

void json_node_update(struct json_node *node, uint32_t position)
{
    /* Unsigned numbers wrap, so adding the change also works where it is negative. */
    struct json_run *run = &node->runs[position];
    struct json_sums change = sums_subtract(cell_sums(node, position + 1), run->sums);
    if (node->index != NULL) json_index_place(node->index, run, position);
    node->size += change.size;
    node->count += change.count;
    for (uint32_t cell = position + 1; cell <= node->run_count; cell += lowest_bit(cell))
        node->runs[cell - 1].sums = sums_add(node->runs[cell - 1].sums, change);
}

void json_node_set_tail(struct json_node *node, uint32_t position, struct bytes runs)
{
    uint32_t count = position + (uint32_t)(runs.size / sizeof(struct json_run));
    if (count > node->run_capacity || count < node->run_capacity / 4) {
        size_t size = memory_class((count + count / 8 + 1) * sizeof(struct json_run));
        node->runs = memory_realloc(node->runs, size);
        node->run_capacity = (uint32_t)(size / sizeof(struct json_run));
    }
    if (runs.size > 0) memcpy(node->runs + position, runs.data, runs.size);
    node->run_count = count;
    for (uint32_t i = position; i < count; i++) {
        node->runs[i].sums = cell_sums(node, i + 1);
        if (node->index != NULL) json_index_place(node->index, &node->runs[i], i);
    }
    struct json_sums all = json_node_sums_before(node, count);
    node->size = count == 0 ? 2 : 1 + all.size;
    node->count = all.count;
}

/* ---- Runs ---- */

size_t json_node_memory(const struct json_node *node)
{
    return sizeof(*node) + node->run_capacity * sizeof(struct json_run) + node->runs_memory +
           (node->index == NULL ? 0 : json_index_memory(node->index));
}

static size_t run_memory(const struct json_run *run)
{
    return slabs_class(run->text_size) + (run->child == NULL ? 0 : json_node_memory(run->child));
}

static char *text_copy(const char *text, size_t size)
{
    return memcpy(slabs_alloc(size), text, size);
}

/* Adds the run that is being gathered, which begins at `text`, and clears it for the next. */
static void run_finish(struct json_node *node, struct json_run *run, const char *text,
                       struct buffer *runs)
{
    if (run->count == 0) return;
    run->text = text_copy(text, run->text_size);
    if (node->index != NULL) json_index_add(node->index, run);
    node->runs_memory += run_memory(run);
    buffer_append(runs, bytes_of(run, sizeof(*run)));
    *run = (struct json_run){ 0 };
}

static void run_fini(struct json_run *run)
{
    if (run->child != NULL) json_node_destroy(run->child);
    slabs_free(run->text, run->text_size);
}

void json_node_drop_run(struct json_node *node, struct json_run *run)
{
    if (node->index != NULL) json_index_remove(node->index, run);
    node->runs_memory -= run_memory(run);
    run_fini(run);
}

void json_node_cut(struct json_node *node, const char *at, const char *end,
                   const struct hash_key *key, struct buffer *runs)
{
    struct json_run run = { 0 };
    const char *first = at;
    while (at < end && !json_is_closer(*at)) {
        const char *value = node->index != NULL ? json_skip(at, end) + 1 : at;
        /* Looking no further than a block keeps nested nodes from being read once per level. */
        size_t sight = json_is_opener(*value) ? BLOCK_SIZE_MAX : SIZE_MAX;
        const char *after = json_skip(value, value + MIN((size_t)(end - value), sight));
        struct json_node *child = after == NULL ? json_node_create(value, end, key) : NULL;
        if (child != NULL) after = value + child->size;
        ensure(after != NULL);

        bool is_alone = (size_t)(after - at) > RUN_SIZE;
        bool is_full = (size_t)(after - first) > RUN_SIZE && (size_t)(end - at) >= RUN_SIZE / 2;
        if (is_alone || is_full) run_finish(node, &run, first, runs);
        if (run.count++ == 0) first = at;
        run.child = child;
        run.text_size = (uint32_t)((child != NULL ? value + 1 : after) - first);
        if (is_alone) run_finish(node, &run, first, runs);
        at = after + (after < end && *after == ',');
    }
    run_finish(node, &run, first, runs);
}

/* ---- Nodes ---- */

struct json_node *json_node_create(const char *at, const char *end, const struct hash_key *key)
{
    struct json_node *node = memory_alloc_zero(sizeof(*node));
    struct buffer runs = { 0 };
    if (*at == '{') node->index = json_index_create(key);
    json_node_cut(node, at + 1, end, key, &runs);
    json_node_set_tail(node, 0, buffer_bytes(&runs));
    buffer_fini(&runs);
    ensure(json_is_closer(at[node->size - 1]));
    return node;
}

void json_node_destroy(struct json_node *node)
{
    for (uint32_t i = 0; i < node->run_count; i++) run_fini(&node->runs[i]);
    if (node->index != NULL) json_index_destroy(node->index);
    memory_free(node->runs);
    memory_free(node);
}

struct json_node *json_node_copy(const struct json_node *node)
{
    struct json_node *copy = memory_alloc(sizeof(*copy));
    *copy = *node;
    copy->runs = memory_alloc(node->run_capacity * sizeof(struct json_run));
    if (node->index != NULL) copy->index = json_index_copy(node->index);
    for (uint32_t i = 0; i < node->run_count; i++) {
        struct json_run run = node->runs[i];
        run.text = text_copy(run.text, run.text_size);
        if (run.child != NULL) run.child = json_node_copy(run.child);
        copy->runs[i] = run;
    }
    return copy;
}

/* ---- Parts of the text ---- */

struct range {
    size_t start;
    size_t size;
};

/* What falls into the next `size` bytes; the range goes on behind them. */
static struct range range_take(struct range *range, size_t size)
{
    struct range part = { .start = MIN(range->start, size) };
    part.size = MIN(range->size, size - part.start);
    range->start -= part.start;
    range->size -= part.size;
    return part;
}

/* For a range from behind the opening bracket: its first run, from which it counts then. */
static uint32_t range_seek(struct range *range, const struct json_node *node)
{
    struct json_place place = json_node_find_offset(node, range->start);
    range->start -= place.before.size;
    return place.position;
}

static void print_text(const char *text, size_t size, struct range *range, struct buffer *into)
{
    struct range part = range_take(range, size);
    buffer_append(into, bytes_of(text + part.start, part.size));
}

void json_node_print(const struct json_node *node, size_t start, size_t size, struct buffer *into)
{
    struct range range = { start, size };
    const char *closer = node->index != NULL ? "}" : "]";
    print_text(node->index != NULL ? "{" : "[", 1, &range, into);
    for (uint32_t i = range_seek(&range, node); i < node->run_count && range.size > 0; i++) {
        const struct json_run *run = &node->runs[i];
        print_text(run->text, run->text_size - (run->child != NULL), &range, into);
        struct range part = range_take(&range, run->child == NULL ? 0 : run->child->size);
        if (run->child != NULL && part.size > 0)
            json_node_print(run->child, part.start, part.size, into);
        if (i + 1 < node->run_count) print_text(",", 1, &range, into);
    }
    print_text(closer, 1, &range, into);
}

size_t json_node_vacate(struct json_node *node, size_t start, size_t size)
{
    struct range range = { start, size };
    size_t moved = 0;
    (void)range_take(&range, 1);
    for (uint32_t i = range_seek(&range, node); i < node->run_count && range.size > 0; i++) {
        struct json_run *run = &node->runs[i];
        const char *before = run->text;
        if (range.start == 0 && run->text_size <= BLOCK_SIZE_MAX)
            run->text = slabs_vacate(run->text, run->text_size);
        moved += run->text != before;
        (void)range_take(&range, run->text_size - (run->child != NULL));
        struct range part = range_take(&range, run->child == NULL ? 0 : run->child->size);
        if (run->child != NULL && part.size > 0)
            moved += json_node_vacate(run->child, part.start, part.size);
        (void)range_take(&range, 1);
    }
    return moved;
}
