/* A large JSON array or object is stored in pieces of text called runs. An AVL tree with subtree
 * totals keeps them in order, so that a run is found by offset or index, and added or removed
 * anywhere, in logarithmic time.
 *
 * The runs are stored in one array, and a run's id is its index there. An id takes half the space
 * of a pointer, here and in each slot of an object's hash index. The entry NO_RUN holds no text:
 * its left subtree is the whole tree, so the root needs no special case. Its height stays 0. */
#include "base/ensure.h"
#include "base/memory.h"
#include "types/json/internal.h"

/* Extra capacity in a JSON node's array of runs (chunks of text). It is enough for most new
 * nodes. */
#define SPARE_RUNS 6

static enum json_side opposite(enum json_side side)
{
    return side == LEFT ? RIGHT : LEFT;
}

static enum json_side side_of(const struct json_run *runs, uint32_t id)
{
    return runs[runs[id].parent].below[RIGHT] == id ? RIGHT : LEFT;
}

/* ---- Sums. Unsigned numbers wrap, so a change may be negative. ---- */

static struct json_sums sums_add(struct json_sums a, struct json_sums b)
{
    return (struct json_sums){ a.size + b.size, a.count + b.count };
}

static struct json_sums sums_subtract(struct json_sums a, struct json_sums b)
{
    return (struct json_sums){ a.size - b.size, a.count - b.count };
}

static struct json_sums sums_of(const struct json_run *run)
{
    return (struct json_sums){ json_run_size(run) + 1, run->count };
}

void json_tree_adjust(struct json_tree *tree, uint32_t id, struct json_sums change)
{
    struct json_run *run = &tree->runs[id];
    if (change.size == 0 && change.count == 0) return;
    run->sums = sums_add(run->sums, change);
    while (id != NO_RUN) {
        uint32_t below = id;
        id = run->parent;
        run = &tree->runs[id];
        if (run->below[LEFT] == below) run->sums = sums_add(run->sums, change);
    }
}

/* ---- Finding ---- */

struct json_place json_tree_place(const struct json_tree *tree, uint32_t id)
{
    const struct json_run *runs = tree->runs;
    struct json_place place = { id, sums_subtract(runs[id].sums, sums_of(&runs[id])) };
    for (; id != NO_RUN; id = runs[id].parent)
        if (side_of(runs, id) == RIGHT)
            place.before = sums_add(place.before, runs[runs[id].parent].sums);
    return place;
}

/* Finds the first run (piece of a JSON container's text) at which the total from the container's
 * start exceeds `size` bytes or `count` children. */
static inline struct json_place find(const struct json_run *runs, size_t size, size_t count)
{
    struct json_place place = { .id = NO_RUN };
    for (uint32_t id = runs[NO_RUN].below[LEFT]; id != NO_RUN;) {
        struct json_sums sums = sums_add(place.before, runs[id].sums);
        if (sums.size <= size && sums.count <= count) {
            place.before = sums;
            id = runs[id].below[RIGHT];
        } else {
            place.id = id;
            id = runs[id].below[LEFT];
        }
    }
    return place;
}

struct json_place json_tree_find_offset(const struct json_tree *tree, size_t offset)
{
    return find(tree->runs, offset, SIZE_MAX);
}

struct json_place json_tree_find_index(const struct json_tree *tree, size_t index)
{
    return find(tree->runs, SIZE_MAX, index);
}

/* ---- Balance ---- */

static void attach(struct json_run *runs, uint32_t parent, enum json_side side, uint32_t id)
{
    runs[parent].below[side] = id;
    if (id != NO_RUN) runs[id].parent = parent;
}

static int height_below(const struct json_run *runs, uint32_t id, enum json_side side)
{
    return runs[runs[id].below[side]].height;
}

static void update_height(struct json_run *runs, uint32_t id)
{
    int left = height_below(runs, id, LEFT), right = height_below(runs, id, RIGHT);
    runs[id].height = (uint8_t)(1 + MAX(left, right));
}

/* Rotates the AVL tree: the child of `id` on `side` takes its place, and is returned. */
static uint32_t rotate(struct json_run *runs, uint32_t id, enum json_side side)
{
    uint32_t risen = runs[id].below[side];
    attach(runs, runs[id].parent, side_of(runs, id), risen);
    attach(runs, id, side, runs[risen].below[opposite(side)]);
    attach(runs, risen, opposite(side), id);
    if (side == LEFT)
        runs[id].sums = sums_subtract(runs[id].sums, runs[risen].sums);
    else
        runs[risen].sums = sums_add(runs[risen].sums, runs[id].sums);
    update_height(runs, id);
    update_height(runs, risen);
    return risen;
}

/* Restores the AVL balance after the height of a subtree of `id` has changed by one. */
static void rebalance(struct json_run *runs, uint32_t id)
{
    for (; id != NO_RUN; id = runs[id].parent) {
        uint8_t height_before = runs[id].height;
        int balance = height_below(runs, id, RIGHT) - height_below(runs, id, LEFT);
        update_height(runs, id);
        if (balance < -1 || balance > 1) {
            enum json_side side = balance > 0 ? RIGHT : LEFT;
            uint32_t higher = runs[id].below[side];
            if (height_below(runs, higher, opposite(side)) > height_below(runs, higher, side))
                (void)rotate(runs, higher, opposite(side));
            id = rotate(runs, id, side);
        }
        if (runs[id].height == height_before) return;
    }
}

/* ---- Adding and removing ---- */

/* Grows the tree's array to hold somewhat more than `count` runs (pieces of JSON text). */
static void grow(struct json_tree *tree, uint32_t count)
{
    size_t size = memory_class((count + count / 8 + SPARE_RUNS) * sizeof(struct json_run));
    tree->runs = memory_realloc(tree->runs, size);
    tree->capacity = (uint32_t)(size / sizeof(struct json_run));
}

void json_tree_init(struct json_tree *tree)
{
    *tree = (struct json_tree){ .free_id = NO_RUN };
    grow(tree, 0);
    tree->runs[NO_RUN] = (struct json_run){ 0 };
}

static uint32_t take_id(struct json_tree *tree)
{
    uint32_t id = tree->free_id;
    if (++tree->count == tree->capacity) grow(tree, tree->count);
    /* With no freed id to reuse, all ids below the new count are in use, so the count is the next
     * id. */
    if (id == NO_RUN) return tree->count;
    tree->free_id = tree->runs[id].parent;
    return id;
}

uint32_t json_tree_insert(struct json_tree *tree, uint32_t next, const struct json_run *run)
{
    uint32_t id = take_id(tree);
    struct json_run *runs = tree->runs;
    uint32_t previous = runs[next].beside[LEFT];
    runs[id] = (struct json_run){ .text = run->text,
                                  .child = run->child,
                                  .text_size = run->text_size,
                                  .count = run->count,
                                  .height = 1,
                                  .beside = { previous, next } };
    runs[previous].beside[RIGHT] = runs[next].beside[LEFT] = id;
    if (runs[next].below[LEFT] == NO_RUN)
        attach(runs, next, LEFT, id);
    else
        attach(runs, previous, RIGHT, id);
    json_tree_adjust(tree, id, sums_of(&runs[id]));
    rebalance(runs, runs[id].parent);
    return id;
}

static void subtract_run(struct json_tree *tree, uint32_t id)
{
    json_tree_adjust(tree, id, sums_subtract((struct json_sums){ 0 }, sums_of(&tree->runs[id])));
}

/* Unlinks a tree node (a run of JSON text) that has at most one child. The child takes its
 * place. */
static void detach(struct json_run *runs, uint32_t id)
{
    const struct json_run *run = &runs[id];
    uint32_t subtree = run->below[run->below[LEFT] != NO_RUN ? LEFT : RIGHT];
    attach(runs, run->parent, side_of(runs, id), subtree);
    rebalance(runs, run->parent);
}

void json_tree_remove(struct json_tree *tree, uint32_t id)
{
    struct json_run *runs = tree->runs, *run = &runs[id];
    uint32_t previous = run->beside[LEFT], next = run->beside[RIGHT];
    ensure(id != NO_RUN);
    subtract_run(tree, id);
    if (run->below[LEFT] == NO_RUN || run->below[RIGHT] == NO_RUN) {
        detach(runs, id);
    } else {
        /* Replace the removed tree node by its in-order successor, which has no left subtree and so
         * can be detached. */
        subtract_run(tree, next);
        detach(runs, next);
        attach(runs, run->parent, side_of(runs, id), next);
        attach(runs, next, LEFT, run->below[LEFT]);
        attach(runs, next, RIGHT, run->below[RIGHT]);
        runs[next].height = run->height;
        runs[next].sums = run->sums;
        json_tree_adjust(tree, next, sums_of(&runs[next]));
    }
    runs[previous].beside[RIGHT] = next;
    runs[next].beside[LEFT] = previous;
    *run = (struct json_run){ .parent = tree->free_id };
    tree->free_id = id;
    tree->count--;
}

/* Shrinks the tree's array of text runs if it is more than half empty. A new array is at least 70%
 * full: an eighth is added as spare room, and up to a quarter by the allocator's rounding. So many
 * removals come before the next shrink, which amortizes its cost. */
uint32_t *json_tree_shrink(struct json_tree *tree)
{
    if (tree->count + SPARE_RUNS >= tree->capacity / 2) return NULL;
    struct json_tree old = *tree;
    uint32_t *new_ids = memory_alloc_zero(old.capacity * sizeof(*new_ids));
    json_tree_init(tree);
    grow(tree, old.count);
    for (uint32_t id = NO_RUN; (id = json_tree_next(&old, id)) != NO_RUN;)
        new_ids[id] = json_tree_insert(tree, NO_RUN, &old.runs[id]);
    memory_free(old.runs);
    return new_ids;
}
