/* The trie of ids: growing at its end, and shrinking anywhere. */
#include "search/index/id_trie.h"

#include "base/ensure.h"
#include "search/index/counted.h"
#include <string.h>

static unsigned branch_count(uint64_t bits)
{
    return id_trie_rank(bits, 63) + (unsigned)(bits >> 63);
}

static size_t branch_size(unsigned shift)
{
    return shift == 0 ? sizeof(void *) : sizeof(struct id_trie_node);
}

/* A large array grows by eight branches at a time. */
static size_t array_size(unsigned count, unsigned shift)
{
    return (count <= 2 ? count : (count + 7) & ~7u) * branch_size(shift);
}

void id_trie_append(struct id_trie *trie, uint64_t id, void *value, size_t *bytes)
{
    for (; id >> trie->shift >= 64; trie->shift += 6) {
        if (trie->root.bits == 0) continue;
        struct id_trie_node *only = counted_alloc(bytes, array_size(1, trie->shift + 6));
        *only = trie->root;
        trie->root = (struct id_trie_node){ .bits = 1, .children = only };
    }
    struct id_trie_node *node = &trie->root;
    for (unsigned shift = trie->shift;; shift -= 6) {
        unsigned branch = id >> shift & 63, index = id_trie_rank(node->bits, branch);
        ensure(node->bits >> branch <= (shift == 0 ? 0 : 1));
        if (node->bits >> branch == 0) {
            node->bits |= (uint64_t)1 << branch;
            node->children = counted_resize(bytes, node->children, array_size(index, shift),
                                            array_size(index + 1, shift));
            if (shift == 0) {
                node->values[index] = value;
                return;
            }
            node->children[index] = (struct id_trie_node){ 0 };
        }
        node = &node->children[index];
    }
}

static void remove_below(struct id_trie_node *node, unsigned shift, uint64_t id, size_t *bytes)
{
    unsigned branch = id >> shift & 63, index = id_trie_rank(node->bits, branch);
    ensure(node->bits >> branch & 1);
    if (shift > 0) {
        remove_below(&node->children[index], shift - 6, id, bytes);
        if (node->children[index].bits != 0) return;
    }
    node->bits &= ~((uint64_t)1 << branch);
    unsigned count = branch_count(node->bits);
    size_t size = branch_size(shift);
    char *gap = (char *)node->children + index * size;
    memmove(gap, gap + size, (count - index) * size);
    node->children = counted_resize(bytes, node->children, array_size(count + 1, shift),
                                    array_size(count, shift));
}

void id_trie_remove(struct id_trie *trie, uint64_t id, size_t *bytes)
{
    remove_below(&trie->root, trie->shift, id, bytes);
}

static void clear_below(struct id_trie_node *node, unsigned shift,
                        void (*release)(void *value, size_t *bytes), size_t *bytes)
{
    unsigned count = branch_count(node->bits);
    for (unsigned i = 0; i < count; i++) {
        if (shift == 0)
            release(node->values[i], bytes);
        else
            clear_below(&node->children[i], shift - 6, release, bytes);
    }
    if (count > 0) counted_free(bytes, node->children, array_size(count, shift));
}

void id_trie_clear(struct id_trie *trie, void (*release)(void *value, size_t *bytes), size_t *bytes)
{
    clear_below(&trie->root, trie->shift, release, bytes);
    *trie = (struct id_trie){ 0 };
}

/* `from` and the result count from the node's first possible id. */
static uint64_t next_below(const struct id_trie_node *node, unsigned shift, uint64_t from)
{
    unsigned first = (unsigned)(from >> shift);
    for (uint64_t bits = node->bits >> first << first; bits != 0; bits &= bits - 1) {
        unsigned branch = (unsigned)__builtin_ctzll(bits);
        if (shift == 0) return branch;
        uint64_t base = (uint64_t)branch << shift;
        const struct id_trie_node *child = &node->children[id_trie_rank(node->bits, branch)];
        uint64_t found = next_below(child, shift - 6, branch == first ? from - base : 0);
        if (found != ID_END) return base + found;
    }
    return ID_END;
}

uint64_t id_trie_next(const struct id_trie *trie, uint64_t from)
{
    return from >> trie->shift >= 64 ? ID_END : next_below(&trie->root, trie->shift, from);
}

uint64_t id_trie_bits(const struct id_trie *trie, uint64_t first)
{
    if (first >> trie->shift >= 64) return 0;
    const struct id_trie_node *node = &trie->root;
    for (unsigned shift = trie->shift; shift > 0; shift -= 6) {
        unsigned branch = first >> shift & 63;
        if (!(node->bits >> branch & 1)) return 0;
        node = &node->children[id_trie_rank(node->bits, branch)];
    }
    return node->bits;
}
