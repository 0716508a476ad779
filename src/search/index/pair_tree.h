/* An ordered set of pairs: a B+ tree whose inner nodes count what is below them.
 *
 * All that an index keeps in order is such a set: numbers with their documents, terms, and the
 * blocks of postings. A node is as large as its contents need, so a pair takes about 18 bytes in
 * whatever order the pairs come. There are no cursors: a reader remembers the last pair that it
 * has seen, and so the tree may change between its steps. */
#ifndef EIR_SEARCH_INDEX_PAIR_TREE_H
#define EIR_SEARCH_INDEX_PAIR_TREE_H

#include "base/units.h"

struct tree_pair {
    uint64_t key;
    union {
        uint64_t number;
        void *pointer;
    };
};

/* Orders the pointers of two pairs with equal keys: `a` is in the tree, and `b` is the caller's.
 * With NULL in its place, their numbers decide. */
typedef int (*pair_tie_break)(const void *a, const void *b);

/* All zero is empty. */
struct pair_tree {
    struct pair_node *root; /* owned */
};

/* `bytes` is the sum that counts the nodes (counted.h). False: the pair is there already. */
bool pair_tree_insert(struct pair_tree *tree, pair_tie_break tie_break, struct tree_pair pair,
                      size_t *bytes);
/* The pair must be there. */
void pair_tree_remove(struct pair_tree *tree, pair_tie_break tie_break, struct tree_pair pair,
                      size_t *bytes);
/* Empties the tree, and hands each pointer to `release`, unless that is NULL. */
void pair_tree_clear(struct pair_tree *tree, void (*release)(void *pointer, size_t *bytes),
                     size_t *bytes);

/* Some pairs that follow each other, borrowed until the tree changes. None: there are no more. */
struct pair_run {
    const struct tree_pair *pairs;
    size_t count;
};

struct pair_run pair_tree_first(const struct pair_tree *tree);
struct pair_run pair_tree_from(const struct pair_tree *tree, pair_tie_break tie_break,
                               struct tree_pair first);
struct pair_run pair_tree_after(const struct pair_tree *tree, pair_tie_break tie_break,
                                struct tree_pair last);
/* Returns how many pairs come before this one, in a tree without a tie break. */
uint64_t pair_tree_rank(const struct pair_tree *tree, struct tree_pair pair);

#endif
