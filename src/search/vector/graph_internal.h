/* The layout of a graph, for the files that search, link, sweep and store it.
 *
 * A node is a number, and has an item in each of five arrays. So a search reads little but coarse
 * planes and links, and a sweep's many looks at kinds stay in the processor's cache. */
#ifndef EIR_SEARCH_VECTOR_GRAPH_INTERNAL_H
#define EIR_SEARCH_VECTOR_GRAPH_INTERNAL_H

#include "base/buffer.h"
#include "base/hash.h"
#include "search/vector/codes.h"
#include "search/vector/graph.h"
#include "search/vector/paged_array.h"

#define NODE_NONE       UINT32_MAX
#define GRAPH_LEVEL_MAX 15
#define GRAPH_LINKS_MAX (2 * SEARCH_GRAPH_M_MAX)

enum node_kind {
    NODE_FREE,
    NODE_LINKED,
    /* Equal vectors would fill each other's links, and every search that comes near them. So only
     * one is linked, and its duplicates hang on it in a chain. */
    NODE_DUPLICATE,
    /* These two exist only in a sweep, and keep their links until it has repaired all others. */
    NODE_REMOVED,
    NODE_MOVED, /* its `next` is the new place */
};

struct node_state {
    uint8_t kind : 3;
    bool may_be_unreached : 1; /* the running sweep has not seen a search come to it */
    uint8_t level : 4;
};

struct node_facts {
    uint64_t first_id; /* 0: the node came from a file, and no vector has claimed it */
    uint64_t digest;   /* of the vector's bytes */
    uint32_t *upper;   /* owned; the links of the levels above 0 */
    uint32_t ordinal;
    uint32_t next; /* in a chain of duplicates */
};

/* A node with its distance from some point. The order of these numbers is that of the distances. */
typedef uint64_t near_node;

/* It is one allocation, with its arrays. */
struct graph_search {
    const struct vector_graph *graph;
    uint64_t version;         /* of the graph */
    struct vector vector;     /* borrowed */
    struct vector_code *code; /* of that vector */
    unsigned level;
    /* The nearest nodes so far, in order. Those before `next` have been expanded. */
    near_node *beam;
    size_t count, next;
    /* It expands only `width` nodes, but keeps more: coarse estimates may have swapped them. */
    size_t width, capacity;
    bool is_fine;   /* it trusts no coarse estimate */
    near_node goal; /* the search ends early at a node that is nearer; 0: it never does */
    /* The nodes that have been measured. One may displace another, which only costs time. */
    uint32_t *seen;
    size_t seen_mask;
};

struct graph_linking {
    struct graph_search *search; /* owned; NULL: no node is being linked */
    struct buffer vector;
    struct vector_name name;
    uint64_t digest;
    uint32_t node; /* NODE_NONE until the search has shown that it is no duplicate */
    unsigned level;
    /* The neighbours that the search has chosen on each level, and how many of them link back. */
    uint32_t *chosen; /* owned */
    size_t back_count;
    bool has_searched;
};

enum sweep_phase { SWEEP_NONE, SWEEP_MARKING, SWEEP_REPAIRING, SWEEP_FREEING };

struct graph_sweep {
    enum sweep_phase phase;
    uint32_t node;      /* the next one */
    uint32_t chain_at;  /* how far that node's duplicates have been repaired, or NODE_NONE */
    uint32_t move_from; /* nodes from here on move into gaps */
    uint32_t highest;   /* the node with the highest level that stays */
};

/* Finds the nodes that came from a file by their digests, in open addressing. */
struct graph_claims {
    uint32_t *nodes; /* owned; NULL: no node waits for its vector */
    size_t mask;
    struct hash_key hash_key;
    uint32_t slot_count; /* in the file */
    size_t hit_count, miss_count;
};

/* One node's code as a whole. It is kept, since a node is mostly compared with several others. */
struct joined_code {
    uint32_t node;            /* or NODE_NONE */
    struct vector_code *code; /* it follows in the same allocation */
};

struct vector_graph {
    struct code_space space;
    struct graph_source source;
    uint32_t m, ef_construction;
    struct paged_array coarse, fine, links, facts, states;
    uint32_t slot_count, node_count, free_count;
    uint32_t first_free; /* no lower slot is free */
    uint32_t entry;      /* a node of the highest level, or NODE_NONE */
    size_t upper_bytes;
    uint64_t version; /* rises when nodes that a search may hold are freed */
    uint64_t change_count;
    struct joined_code *joined; /* owned */
    struct graph_linking linking;
    struct graph_sweep sweep;
    struct graph_claims claims;
};

/* ---- Nodes: graph.c ---- */

static inline struct coarse_plane *node_coarse(const struct vector_graph *graph, uint32_t node)
{
    return paged_array_at(&graph->coarse, node);
}

static inline struct fine_plane *node_fine(const struct vector_graph *graph, uint32_t node)
{
    return paged_array_at(&graph->fine, node);
}

/* It is borrowed until the next call. */
const struct vector_code *node_code(const struct vector_graph *graph, uint32_t node);
void node_set_code(struct vector_graph *graph, uint32_t node, const struct vector_code *code);

static inline struct node_facts *node_facts(const struct vector_graph *graph, uint32_t node)
{
    return paged_array_at(&graph->facts, node);
}

static inline struct node_state *node_state(const struct vector_graph *graph, uint32_t node)
{
    return paged_array_at(&graph->states, node);
}

static inline size_t links_max(const struct vector_graph *graph, unsigned level)
{
    return level == 0 ? 2 * graph->m : graph->m;
}

/* A list that is not full ends with NODE_NONE. */
static inline uint32_t *node_links(const struct vector_graph *graph, uint32_t node, unsigned level)
{
    if (level == 0) return paged_array_at(&graph->links, node);
    return node_facts(graph, node)->upper + (size_t)(level - 1) * graph->m;
}

size_t links_count(const uint32_t *links, size_t max);
bool links_have(const uint32_t *links, size_t count, uint32_t node);

void graph_stop_linking(struct vector_graph *graph);
/* Adds a free slot at the end. */
void graph_grow(struct vector_graph *graph);
/* Returns the lowest free slot, or slot_count. */
uint32_t graph_first_free(struct vector_graph *graph);
/* Makes a free slot a node without links, name or code. */
void node_init(struct vector_graph *graph, uint32_t node, enum node_kind kind, unsigned level);
/* Frees a node, if the slot has one, and the slot too if it is the last. */
void node_free(struct vector_graph *graph, uint32_t node);
/* Returns the linked node that this one is, or has moved to; or NODE_NONE. */
uint32_t node_resolve(const struct vector_graph *graph, uint32_t node);
bool node_find_vector(const struct vector_graph *graph, uint32_t node, struct vector *vector);

/* ---- Distances: graph_measure.c ---- */

#define GRAPH_MEASURE_MAX ((size_t)4 * GRAPH_LINKS_MAX)

/* These set the distance of each of at most that many nodes. It is an estimate from the codes if
 * that can be trusted, and else the true distance. */
void graph_measure(const struct vector_graph *graph, uint32_t from, const uint32_t *nodes,
                   size_t count, float *distances, int64_t *work);
void graph_search_measure(const struct graph_search *search, const uint32_t *nodes, size_t count,
                          float *distances, int64_t *work);
/* Estimates the beam by both planes, and leaves it unsorted. They cost far less than the vectors
 * that they spare. */
void graph_search_refine(struct graph_search *search, int64_t *work);

/* ---- The beam: graph_search.c ---- */

/* The lowest bit is left to the search. */
static inline near_node near_make(float distance, uint32_t node)
{
    uint32_t bits;
    memcpy(&bits, &distance, sizeof(bits));
    bits ^= (uint32_t)((int32_t)bits >> 31) | 1u << 31;
    return (uint64_t)bits << 32 | node << 1;
}

static inline uint32_t near_number(near_node near)
{
    return (uint32_t)near >> 1;
}

static inline float near_distance(near_node near)
{
    uint32_t bits = (uint32_t)(near >> 32);
    bits ^= (uint32_t)((int32_t)~bits >> 31) | 1u << 31;
    float distance;
    memcpy(&distance, &bits, sizeof(distance));
    return distance;
}

void near_sort(near_node *nodes, size_t count);
static inline bool graph_search_is_at_goal(const struct graph_search *search)
{
    return search->count > 0 && search->beam[0] < search->goal;
}
/* Expands the `reach` nearest nodes on the present level. True: none is left, or it is at its goal.
 */
bool graph_search_level(struct graph_search *search, size_t reach, int64_t *work);
/* The reach on a level that the search only passes through. */
size_t graph_search_reach(const struct graph_search *search);
void graph_search_descend(struct graph_search *search);

/* ---- Links: graph_link.c ---- */

/* A node's links on one level, while they are chosen. */
struct link_choice {
    uint32_t *links;                /* borrowed */
    float lengths[GRAPH_LINKS_MAX]; /* their distances from the node */
    size_t count, max;
    /* For a list of the lowest level that is chosen again. Elsewhere it would cost recall. */
    bool keeps_long_links;
};

/* Writes at most GRAPH_MEASURE_MAX nodes with their distances from another, nearest first. */
void graph_rank(const struct vector_graph *graph, uint32_t from, const uint32_t *nodes,
                size_t count, near_node *nearest, int64_t *work);
/* Appends those of the sorted candidates to which no link leads the way, while there is room. */
void graph_choose(const struct vector_graph *graph, const near_node *candidates,
                  size_t candidate_count, struct link_choice *choice, int64_t *work);
/* Begins a search for a node's own vector. If that fails to find it, the node is linked anew. */
void graph_relink(struct vector_graph *graph, uint32_t node, struct vector vector, int64_t *work);

/* ---- Claims: graph_file.c ---- */

/* Returns the cell of the node with this digest, or the empty one where it belongs. */
uint32_t *claims_find(const struct vector_graph *graph, uint64_t digest);

#endif
