/* A map from rising ids to pointers: an array mapped trie, with 64 branches in a node.
 *
 * A node has a bit for each branch, and stores only those that exist. So the memory follows the
 * number of ids, about 8.3 bytes for each while they are dense, and not their range. A node's bits
 * stand in its parent, so that asking whether an id exists touches no leaf. */
#ifndef EIR_SEARCH_INDEX_ID_TRIE_H
#define EIR_SEARCH_INDEX_ID_TRIE_H

#include "base/units.h"

/* It is above every id. */
#define ID_END UINT64_MAX

/* A bit for each of `count` ids, from `first` on. */
struct id_bitmap {
    uint64_t *words;
    uint64_t first, count;
};

struct id_trie_node {
    uint64_t bits;
    union { /* owned; one for each bit that is set */
        struct id_trie_node *children;
        void **values;
    };
};

/* All zero is empty. */
struct id_trie {
    struct id_trie_node root;
    unsigned shift; /* of an id, to get the root's branch; 0: the root is a leaf */
};

/* The id must be above all others. `bytes` is the sum that counts the nodes (counted.h). */
void id_trie_append(struct id_trie *trie, uint64_t id, void *value, size_t *bytes);
/* The id must be there. */
void id_trie_remove(struct id_trie *trie, uint64_t id, size_t *bytes);
void id_trie_clear(struct id_trie *trie, void (*release)(void *value, size_t *bytes),
                   size_t *bytes);
/* Returns the first id that is not below `from`, or ID_END. */
uint64_t id_trie_next(const struct id_trie *trie, uint64_t from);
/* Returns a bit for each of the 64 ids from `first` on, which is a multiple of 64. */
uint64_t id_trie_bits(const struct id_trie *trie, uint64_t first);

/* Counts the bits below one. The builtin would be a call on processors that may lack POPCNT. */
static inline unsigned id_trie_rank(uint64_t bits, unsigned branch)
{
    bits &= ((uint64_t)1 << branch) - 1;
    bits -= bits >> 1 & 0x5555555555555555;
    bits = (bits & 0x3333333333333333) + (bits >> 2 & 0x3333333333333333);
    return (unsigned)(((bits + (bits >> 4)) & 0x0f0f0f0f0f0f0f0f) * 0x0101010101010101 >> 56);
}

/* Returns where the id's value stands, without reading it; NULL if the id is not there. */
static inline void *const *id_trie_find(const struct id_trie *trie, uint64_t id)
{
    if (id >> trie->shift >= 64) return NULL;
    const struct id_trie_node *node = &trie->root;
    for (unsigned shift = trie->shift;; shift -= 6) {
        unsigned branch = id >> shift & 63;
        if (!(node->bits >> branch & 1)) return NULL;
        unsigned index = node->bits == UINT64_MAX ? branch : id_trie_rank(node->bits, branch);
        if (shift == 0) return &node->values[index];
        node = &node->children[index];
    }
}

#endif
