/* The B+ tree of pairs. Leaves and inner nodes differ only in the size of their items, which both
 * begin with a pair, so one piece of code searches, splits and merges either. */
#include "search/index/pair_tree.h"

#include "base/ensure.h"
#include "search/index/counted.h"
#include <string.h>

/* A full node of either kind takes one KiB. */
#define LEAF_ITEMS_MAX  63
#define INNER_ITEMS_MAX 31

struct pair_node {
    uint32_t count;
    uint32_t height; /* 0: a leaf */
    struct tree_pair items[];
};

struct pair_branch {
    /* Exactly the first pair below. A mere bound could point at something that has been freed. */
    struct tree_pair first;
    struct pair_node *child; /* owned */
    uint64_t pair_count;
};

struct pair_edit {
    pair_tie_break tie_break;
    struct tree_pair pair;
    size_t *bytes;
};

/* ---- Nodes ---- */

static size_t item_size(uint32_t height)
{
    return height == 0 ? sizeof(struct tree_pair) : sizeof(struct pair_branch);
}

static uint32_t items_max(const struct pair_node *node)
{
    return node->height == 0 ? LEAF_ITEMS_MAX : INNER_ITEMS_MAX;
}

static size_t node_size(uint32_t height, uint32_t count)
{
    return sizeof(struct pair_node) + (count | (count < 8 ? 1 : 7)) * item_size(height);
}

static struct tree_pair *item_at(const struct pair_node *node, size_t index)
{
    return (struct tree_pair *)((uintptr_t)node->items + index * item_size(node->height));
}

static struct pair_branch *branch_at(const struct pair_node *node, size_t index)
{
    return (struct pair_branch *)item_at(node, index);
}

static struct pair_node *node_create(uint32_t height, const void *items, uint32_t count,
                                     size_t *bytes)
{
    struct pair_node *node = counted_alloc(bytes, node_size(height, count));
    node->count = count;
    node->height = height;
    memcpy(node->items, items, count * item_size(height));
    return node;
}

static void node_free(struct pair_node *node, size_t *bytes)
{
    counted_free(bytes, node, node_size(node->height, node->count));
}

static struct pair_node *node_resize(struct pair_node *node, uint32_t count, size_t *bytes)
{
    node = counted_resize(bytes, node, node_size(node->height, node->count),
                          node_size(node->height, count));
    node->count = count;
    return node;
}

static void node_remove_at(struct pair_node **node, uint32_t index, size_t *bytes)
{
    uint32_t count = (*node)->count - 1;
    memmove(item_at(*node, index), item_at(*node, index + 1),
            (count - index) * item_size((*node)->height));
    *node = node_resize(*node, count, bytes);
}

/* Returns the upper half if the node had to be split, or else NULL. */
static struct pair_node *node_insert_at(struct pair_node **link, uint32_t index, const void *item,
                                        size_t *bytes)
{
    struct pair_node *node = *link, *upper = NULL;
    if (node->count == items_max(node)) {
        uint32_t half = node->count / 2;
        upper = node_create(node->height, item_at(node, half), node->count - half, bytes);
        *link = node_resize(node, half, bytes);
        if (index > half) {
            link = &upper;
            index -= half;
        }
    }
    node = *link = node_resize(*link, (*link)->count + 1, bytes);
    size_t size = item_size(node->height);
    memmove(item_at(node, index + 1), item_at(node, index), (node->count - 1 - index) * size);
    memcpy(item_at(node, index), item, size);
    return upper;
}

static struct pair_branch branch_of(struct pair_node *child)
{
    struct pair_branch branch = { child->items[0], child, child->height == 0 ? child->count : 0 };
    for (uint32_t i = 0; child->height > 0 && i < child->count; i++)
        branch.pair_count += branch_at(child, i)->pair_count;
    return branch;
}

/* ---- Searching ---- */

static inline int compare_pairs(pair_tie_break tie_break, const struct tree_pair *a,
                                struct tree_pair b)
{
    if (a->key != b.key) return a->key < b.key ? -1 : 1;
    if (a->number == b.number) return 0;
    if (tie_break != NULL) return tie_break(a->pointer, b.pointer);
    return a->number < b.number ? -1 : 1;
}

static inline void prefetch(const struct pair_node *node, size_t items_size)
{
    for (size_t at = 0; at < sizeof(*node) + items_size; at += 64)
        __builtin_prefetch((const char *)node + at);
}

/* Returns how many items of the node are below the pair, or also equal to it. */
static inline uint32_t count_before(const struct pair_node *node, pair_tie_break tie_break,
                                    struct tree_pair pair, bool counts_equal)
{
    /* The search would wait for one cache line after the other. */
    prefetch(node, node->count * item_size(node->height));
    uint32_t low = 0, high = node->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        bool is_before = compare_pairs(tie_break, item_at(node, middle), pair) < (int)counts_equal;
        low = is_before ? middle + 1 : low;
        high = is_before ? high : middle;
    }
    return low;
}

static uint32_t branch_towards(const struct pair_node *node, pair_tie_break tie_break,
                               struct tree_pair pair)
{
    uint32_t before = count_before(node, tie_break, pair, true);
    return before == 0 ? 0 : before - 1;
}

static struct pair_run first_run(const struct pair_node *node)
{
    if (node == NULL) return (struct pair_run){ 0 };
    while (node->height > 0) node = branch_at(node, 0)->child;
    return (struct pair_run){ node->items, node->count };
}

static struct pair_run find_run(const struct pair_node *node, pair_tie_break tie_break,
                                struct tree_pair pair, bool skips_equal)
{
    if (node == NULL) return (struct pair_run){ 0 };
    const struct pair_node *following = NULL;
    const struct pair_branch *beyond = NULL; /* the leaf after that, if it has the same parent */
    while (node->height > 0) {
        uint32_t index = branch_towards(node, tie_break, pair);
        if (index + 1 < node->count) following = branch_at(node, index + 1)->child;
        beyond = index + 2 < node->count ? branch_at(node, index + 2) : NULL;
        node = branch_at(node, index)->child;
    }
    /* A walk comes back with the last pair of a leaf, which needs no search. */
    const struct tree_pair *last = &node->items[node->count - 1];
    bool is_behind = skips_equal && last->key == pair.key && last->number == pair.number;
    uint32_t index = is_behind ? node->count : count_before(node, tie_break, pair, skips_equal);
    if (index < node->count) return (struct pair_run){ node->items + index, node->count - index };
    /* Who has passed the end of one leaf is likely to pass that of the next. */
    if (skips_equal && beyond != NULL) prefetch(beyond->child, beyond->pair_count * item_size(0));
    return first_run(following);
}

struct pair_run pair_tree_first(const struct pair_tree *tree)
{
    return first_run(tree->root);
}

struct pair_run pair_tree_from(const struct pair_tree *tree, pair_tie_break tie_break,
                               struct tree_pair first)
{
    return find_run(tree->root, tie_break, first, false);
}

struct pair_run pair_tree_after(const struct pair_tree *tree, pair_tie_break tie_break,
                                struct tree_pair last)
{
    return find_run(tree->root, tie_break, last, true);
}

uint64_t pair_tree_rank(const struct pair_tree *tree, struct tree_pair pair)
{
    uint64_t rank = 0;
    for (const struct pair_node *node = tree->root; node != NULL;) {
        uint32_t before = count_before(node, NULL, pair, false);
        if (node->height == 0 || before == 0) return rank + before;
        for (uint32_t i = 0; i + 1 < before; i++) rank += branch_at(node, i)->pair_count;
        node = branch_at(node, before - 1)->child;
    }
    return rank;
}

/* ---- Changing ---- */

static bool insert_below(struct pair_node **link, const struct pair_edit *edit,
                         struct pair_node **upper)
{
    struct pair_node *node = *link;
    if (node->height == 0) {
        uint32_t index = count_before(node, edit->tie_break, edit->pair, true);
        if (index > 0 && compare_pairs(edit->tie_break, &node->items[index - 1], edit->pair) == 0)
            return false;
        *upper = node_insert_at(link, index, &edit->pair, edit->bytes);
        return true;
    }
    uint32_t index = branch_towards(node, edit->tie_break, edit->pair);
    struct pair_branch *branch = branch_at(node, index);
    if (!insert_below(&branch->child, edit, upper)) return false;
    branch->first = branch->child->items[0];
    branch->pair_count++;
    if (*upper == NULL) return true;

    struct pair_branch added = branch_of(*upper);
    branch->pair_count -= added.pair_count;
    *upper = node_insert_at(link, index + 1, &added, edit->bytes);
    return true;
}

bool pair_tree_insert(struct pair_tree *tree, pair_tie_break tie_break, struct tree_pair pair,
                      size_t *bytes)
{
    if (tree->root == NULL) {
        tree->root = node_create(0, &pair, 1, bytes);
        return true;
    }
    struct pair_node *upper = NULL;
    if (!insert_below(&tree->root, &(struct pair_edit){ tie_break, pair, bytes }, &upper))
        return false;
    if (upper != NULL) {
        struct pair_branch halves[] = { branch_of(tree->root), branch_of(upper) };
        tree->root = node_create(upper->height + 1, halves, 2, bytes);
    }
    return true;
}

/* Merges the child at `index` with the next one if they are small. A merged node has room left, so
 * that the next insertion does not split it again. */
static bool merge_children(struct pair_node **link, uint32_t index, size_t *bytes)
{
    if (index + 1 >= (*link)->count) return false;
    struct pair_branch *left = branch_at(*link, index), *right = left + 1;
    uint32_t kept = left->child->count, moved = right->child->count;
    if (kept + moved > items_max(left->child) * 3 / 4) return false;

    left->child = node_resize(left->child, kept + moved, bytes);
    memcpy(item_at(left->child, kept), right->child->items, moved * item_size(left->child->height));
    left->pair_count += right->pair_count;
    node_free(right->child, bytes);
    node_remove_at(link, index + 1, bytes);
    return true;
}

static void remove_below(struct pair_node **link, const struct pair_edit *edit)
{
    uint32_t index = branch_towards(*link, edit->tie_break, edit->pair);
    if ((*link)->height == 0) {
        ensure(compare_pairs(edit->tie_break, &(*link)->items[index], edit->pair) == 0);
        node_remove_at(link, index, edit->bytes);
        return;
    }
    struct pair_branch *branch = branch_at(*link, index);
    remove_below(&branch->child, edit);
    if (--branch->pair_count == 0) {
        node_free(branch->child, edit->bytes);
        node_remove_at(link, index, edit->bytes);
        return;
    }
    branch->first = branch->child->items[0];
    if (branch->child->count > items_max(branch->child) / 3) return;
    if (index == 0 || !merge_children(link, index - 1, edit->bytes))
        merge_children(link, index, edit->bytes);
}

void pair_tree_remove(struct pair_tree *tree, pair_tie_break tie_break, struct tree_pair pair,
                      size_t *bytes)
{
    ensure(tree->root != NULL);
    remove_below(&tree->root, &(struct pair_edit){ tie_break, pair, bytes });
    for (struct pair_node *root; (root = tree->root) != NULL;) {
        if (root->count > (root->height > 0 ? 1 : 0)) return;
        tree->root = root->count == 0 ? NULL : branch_at(root, 0)->child;
        node_free(root, bytes);
    }
}

void pair_tree_clear(struct pair_tree *tree, void (*release)(void *pointer, size_t *bytes),
                     size_t *bytes)
{
    struct pair_node *node = tree->root;
    if (node == NULL) return;
    for (uint32_t i = 0; i < node->count; i++) {
        if (node->height > 0)
            pair_tree_clear(&(struct pair_tree){ branch_at(node, i)->child }, release, bytes);
        else if (release != NULL)
            release(node->items[i].pointer, bytes);
    }
    node_free(node, bytes);
    tree->root = NULL;
}
