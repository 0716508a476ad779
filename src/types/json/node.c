/* The nodes that store large JSON arrays and objects: how their text is cut into pieces (runs), how
 * runs are joined, and how the whole text is put together again. */
#include "base/ensure.h"
#include "base/memory.h"
#include "base/slabs.h"
#include "types/json/internal.h"
#include "types/vacate.h"

/* ---- Runs ---- */

size_t json_node_memory(const struct json_node *node)
{
    return sizeof(*node) + node->tree.capacity * sizeof(struct json_run) + node->runs_memory +
           (node->index == NULL ? 0 : json_index_memory(node->index));
}

static size_t run_block_size(const struct json_run *run)
{
    return json_block_size(0, run->text_size);
}

static size_t run_memory(const struct json_run *run)
{
    return slabs_class(run_block_size(run)) +
           (run->child == NULL ? 0 : json_node_memory(run->child));
}

/* Inserts `run` into the JSON node with a copy of its `text`, and resets `run` so that the caller
 * can build the next one. */
static void run_finish(struct json_node *node, struct json_run *run, const char *text,
                       uint32_t next)
{
    if (run->count == 0) return;
    run->text = slabs_alloc(run_block_size(run));
    json_block_fill(run->text, bytes_of(text, run->text_size));
    uint32_t id = json_tree_insert(&node->tree, next, run);
    if (node->index != NULL) json_index_add(node->index, run, id);
    node->runs_memory += run_memory(run);
    *run = (struct json_run){ 0 };
}

static void run_fini(struct json_run *run)
{
    if (run->child != NULL) json_node_destroy(run->child);
    slabs_free(run->text, run_block_size(run));
}

/* Removes and frees a run of text. The object's index must no longer refer to the run. */
static void run_remove(struct json_node *node, uint32_t id)
{
    struct json_run run = node->tree.runs[id];
    json_tree_remove(&node->tree, id);
    node->runs_memory -= run_memory(&run);
    run_fini(&run);
}

void json_node_remove(struct json_node *node, uint32_t id)
{
    if (node->index != NULL) json_index_remove(node->index, &node->tree.runs[id], id);
    run_remove(node, id);
}

void json_node_insert(struct json_node *node, uint32_t next, struct bytes children,
                      const struct hash_key *key)
{
    if (children.size == 0) return;
    const char *at = children.data, *end = at + children.size;
    struct json_run run = { 0 };
    const char *first = at;
    while (at < end && !json_is_closer(*at)) {
        const char *value = node->index != NULL ? json_skip(at, end) + 1 : at;
        /* The search for a container's end stops after BLOCK_SIZE_MAX bytes, or large nested
         * containers would be scanned once per level. */
        size_t sight = json_is_opener(*value) ? BLOCK_SIZE_MAX : SIZE_MAX;
        const char *after = json_skip(value, value + MIN((size_t)(end - value), sight));
        struct json_node *child = after == NULL ? json_node_create(value, end, key) : NULL;
        if (child != NULL) after = value + json_node_size(child);
        ensure(after != NULL);

        bool is_alone = (size_t)(after - at) > RUN_SIZE;
        bool is_full = (size_t)(after - first) > RUN_SIZE && (size_t)(end - at) >= RUN_SIZE / 2;
        if (is_alone || is_full) run_finish(node, &run, first, next);
        if (run.count++ == 0) first = at;
        run.child = child;
        run.text_size = (uint32_t)((child != NULL ? value + 1 : after) - first);
        if (is_alone) run_finish(node, &run, first, next);
        at = after + (after < end && *after == ',');
    }
    run_finish(node, &run, first, next);
}

char *json_node_resize_run(struct json_node *node, uint32_t id, size_t text_size)
{
    struct json_run *run = &node->tree.runs[id];
    size_t before = run_block_size(run), after = json_block_size(0, text_size);
    json_tree_adjust(&node->tree, id,
                     (struct json_sums){ .size = (uint32_t)text_size - run->text_size });
    node->runs_memory += slabs_class(after) - slabs_class(before);
    run->text_size = (uint32_t)text_size;
    run->text = slabs_resize(run->text, before, after);
    return run->text;
}

/* Joins two neighbouring runs (pieces of a container's text) if they fit into RUN_SIZE, by moving
 * the values of run `id` to the front of run `next`. */
static void join_with_next(struct json_node *node, uint32_t id, uint32_t next)
{
    struct json_run *left = &node->tree.runs[id], *right = &node->tree.runs[next];
    size_t right_size = json_run_size(right), size = json_run_size(left) + 1 + right_size;
    if (size > RUN_SIZE) return;
    char *text = json_node_resize_run(node, next, size);
    memmove(text + size - right_size, text, right_size);
    memcpy(text, left->text, left->text_size);
    text[left->text_size] = ',';
    right->count += left->count;
    json_tree_adjust(&node->tree, next, (struct json_sums){ .count = left->count });
    if (node->index != NULL) {
        json_index_remove(node->index, left, id);
        json_index_add(node->index, left, next);
    }
    run_remove(node, id);
}

void json_node_join(struct json_node *node, uint32_t first, uint32_t last)
{
    uint32_t id = first;
    do {
        uint32_t next = json_tree_next(&node->tree, id);
        if (id != NO_RUN && next != NO_RUN) join_with_next(node, id, next);
        id = next;
    } while (id != last);
}

void json_node_shrink(struct json_node *node)
{
    if (node->index != NULL) json_index_shrink(node->index);
    uint32_t *new_ids = json_tree_shrink(&node->tree);
    if (new_ids == NULL) return;
    if (node->index != NULL) json_index_renumber(node->index, new_ids);
    memory_free(new_ids);
}

/* ---- Nodes ---- */

struct json_node *json_node_create(const char *at, const char *end, const struct hash_key *key)
{
    struct json_node *node = memory_alloc_zero(sizeof(*node));
    json_tree_init(&node->tree);
    if (*at == '{') node->index = json_index_create(key);
    json_node_insert(node, NO_RUN, bytes_of(at + 1, (size_t)(end - at - 1)), key);
    ensure(json_is_closer(at[json_node_size(node) - 1]));
    return node;
}

void json_node_destroy(struct json_node *node)
{
    for (uint32_t id = NO_RUN; (id = json_tree_next(&node->tree, id)) != NO_RUN;)
        run_fini(&node->tree.runs[id]);
    if (node->index != NULL) json_index_destroy(node->index);
    memory_free(node->tree.runs);
    memory_free(node);
}

struct json_node *json_node_copy(const struct json_node *node)
{
    struct json_node *copy = memory_alloc(sizeof(*copy));
    *copy = *node;
    size_t size = node->tree.capacity * sizeof(struct json_run);
    copy->tree.runs = memcpy(memory_alloc(size), node->tree.runs, size);
    if (node->index != NULL) copy->index = json_index_copy(node->index);
    for (uint32_t id = NO_RUN; (id = json_tree_next(&node->tree, id)) != NO_RUN;) {
        struct json_run *run = &copy->tree.runs[id];
        run->text = memcpy(slabs_alloc(run_block_size(run)), run->text, run_block_size(run));
        if (run->child != NULL) run->child = json_node_copy(run->child);
    }
    return copy;
}

/* ---- Parts of the text ---- */

struct text_range {
    size_t start;
    size_t size;
};

/* Removes from `range` and returns the part that lies in the next `size` bytes of text. Afterwards
 * the start of `range` is relative to the end of those bytes. */
static struct text_range range_take(struct text_range *range, size_t size)
{
    struct text_range part = { .start = MIN(range->start, size) };
    part.size = MIN(range->size, size - part.start);
    range->start -= part.start;
    range->size -= part.size;
    return part;
}

/* A large JSON container stores its text in pieces, called runs. Returns the run in which `range`
 * begins. Converts `range->start` from an offset after the container's opening bracket to an offset
 * in that run. */
static uint32_t range_seek(struct text_range *range, const struct json_node *node)
{
    struct json_place place = json_tree_find_offset(&node->tree, range->start);
    range->start -= place.before.size;
    return place.id;
}

static void print_text(const char *text, size_t size, struct text_range *range, struct buffer *into)
{
    struct text_range part = range_take(range, size);
    buffer_append(into, bytes_of(text + part.start, part.size));
}

void json_node_print(const struct json_node *node, size_t start, size_t size, struct buffer *into)
{
    struct text_range range = { start, size };
    const char *closer = node->index != NULL ? "}" : "]";
    print_text(node->index != NULL ? "{" : "[", 1, &range, into);
    for (uint32_t id = range_seek(&range, node); id != NO_RUN && range.size > 0;
         id = json_tree_next(&node->tree, id)) {
        const struct json_run *run = &node->tree.runs[id];
        print_text(run->text, run->text_size - (run->child != NULL), &range, into);
        struct text_range part =
            range_take(&range, run->child == NULL ? 0 : json_node_size(run->child));
        if (run->child != NULL && part.size > 0)
            json_node_print(run->child, part.start, part.size, into);
        if (run->beside[RIGHT] != NO_RUN) print_text(",", 1, &range, into);
    }
    print_text(closer, 1, &range, into);
}

struct json_node *json_node_vacate(struct json_node *node, size_t start, size_t size,
                                   struct vacate *vacate)
{
    if (start == 0) {
        node = vacate_block(vacate, node);
        node->tree.runs = vacate_block(vacate, node->tree.runs);
        if (node->index != NULL) node->index = json_index_vacate(node->index, vacate);
    }
    struct text_range range = { start, size };
    (void)range_take(&range, 1);
    for (uint32_t id = range_seek(&range, node); id != NO_RUN && range.size > 0;
         id = json_tree_next(&node->tree, id)) {
        struct json_run *run = &node->tree.runs[id];
        if (range.start == 0) run->text = vacate_object(vacate, run->text, run_block_size(run));
        (void)range_take(&range, run->text_size - (run->child != NULL));
        struct text_range part =
            range_take(&range, run->child == NULL ? 0 : json_node_size(run->child));
        if (run->child != NULL && part.size > 0)
            run->child = json_node_vacate(run->child, part.start, part.size, vacate);
        (void)range_take(&range, 1);
    }
    return node;
}
