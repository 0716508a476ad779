/* The inside of a large document.
 *
 * A container with more than BLOCK_SIZE_MAX bytes of text is a node. Its children stand in runs of
 * about RUN_SIZE bytes, as text with the commas between them. A child that is a node itself has a
 * run of its own, which holds only its name and its opening bracket.
 *
 *   {"id":7,"tags":["a"],"rows":[{"n":1},{"n":2}, ... ,{"n":900}],"end":true}
 *
 *   node {  | "id":7,"tags":["a"] | "rows":[ | "end":true |
 *                                      node [  | {"n":1},{"n":2}, ... | ... | ... ,{"n":900} |
 *
 * So a document takes little more memory than its text, and an edit rewrites one run. Runs are
 * found by offset or index through a tree, and by name through a hash table. Two neighbours that
 * would fit into RUN_SIZE are joined, so runs are at least half full on average. */
#ifndef EIR_TYPES_JSON_INTERNAL_H
#define EIR_TYPES_JSON_INTERNAL_H

#include "types/json/block.h"
#include "types/json/document.h"

#define RUN_SIZE (1 * KIB)
/* The null id for runs, the pieces of a document's text. It comes before the first run and after
 * the last. */
#define NO_RUN 0

enum json_side { LEFT, RIGHT };

struct json_sums {
    /* The total bytes of the runs (pieces of JSON text) that this sum covers, each with the comma
     * or bracket after it. */
    uint32_t size;
    uint32_t count;
};

struct json_run {
    char *text; /* owned; this piece of the JSON text, allocated as block.h describes */
    /* Owned; the large nested array or object for which this piece of the document's text is a
     * placeholder, or NULL. */
    struct json_node *child;
    uint32_t text_size;
    uint16_t count; /* the number of JSON values in this piece of a container's text */
    /* The remaining fields place this piece of JSON text in a tree. Only tree.c writes them. */
    uint8_t height;
    struct json_sums sums; /* byte and value counts of this piece of text plus its left subtree */
    uint32_t below[2];     /* the ids of the left and right subtrees of this piece of JSON text */
    uint32_t parent;       /* the parent in the tree; in an unused entry, the next free id */
    uint32_t beside[2];    /* the ids of the previous and the next run in the text */
};

struct json_tree {
    /* Owned; the runs (pieces of the JSON text), indexed by id. An insertion may move the array. */
    struct json_run *runs;
    /* The number of runs, the pieces in which the JSON text is stored. It is at least one, except
     * during an edit. */
    uint32_t count;
    uint32_t capacity;
    uint32_t free_id;
};

struct json_node {
    struct json_tree tree;
    size_t runs_memory;
    struct json_index *index; /* owned; the index of a JSON object's members; NULL for an array */
};

/* Returns the total size and number of a large container's children. */
static inline struct json_sums json_node_sums(const struct json_node *node)
{
    return node->tree.runs[NO_RUN].sums;
}

/* Returns the size of a large container's JSON text. */
static inline uint32_t json_node_size(const struct json_node *node)
{
    return node->tree.count == 0 ? 2 : 1 + json_node_sums(node).size;
}

static inline uint32_t json_run_size(const struct json_run *run)
{
    return run->child == NULL ? run->text_size : run->text_size - 1 + json_node_size(run->child);
}

/* ---- tree.c: the order of the runs ---- */

void json_tree_init(struct json_tree *tree);
/* Inserts `run` before the run `next`, without copying its text, and returns its id. */
uint32_t json_tree_insert(struct json_tree *tree, uint32_t next, const struct json_run *run);
void json_tree_remove(struct json_tree *tree, uint32_t id);
/* Updates the total sizes and child counts that the tree keeps of its runs. Call it after each
 * change of a run's size or number of children. */
void json_tree_adjust(struct json_tree *tree, uint32_t id, struct json_sums change);
/* Shrinks the tree's array of runs if it is half empty, which renumbers the runs. Returns an array
 * that maps old ids to new ids, which the caller frees; or NULL if nothing has moved. */
uint32_t *json_tree_shrink(struct json_tree *tree);

static inline uint32_t json_tree_next(const struct json_tree *tree, uint32_t id)
{
    return tree->runs[id].beside[RIGHT];
}

/* A position in a JSON container: one run (piece of its text), and the total size and number of
 * children of the runs before it. */
struct json_place {
    uint32_t id;
    struct json_sums before;
};
/* These functions locate a run in a large container. `offset` counts from after the opening
 * bracket. An offset or index past the last run gives NO_RUN. */
struct json_place json_tree_find_offset(const struct json_tree *tree, size_t offset);
struct json_place json_tree_find_index(const struct json_tree *tree, size_t index);
struct json_place json_tree_place(const struct json_tree *tree, uint32_t id);

/* ---- node.c ---- */

/* Creates the node for the JSON container that begins at `at`, and ends at `end` or before. */
struct json_node *json_node_create(const char *at, const char *end, const struct hash_key *key);
void json_node_destroy(struct json_node *node);
struct json_node *json_node_copy(const struct json_node *node);
size_t json_node_memory(const struct json_node *node);
void json_node_print(const struct json_node *node, size_t start, size_t size, struct buffer *into);
struct vacate;
/* Defragments the runs and nodes that begin in this part of the node's text. Returns the node's
 * address, new or not. */
struct json_node *json_node_vacate(struct json_node *node, size_t start, size_t size,
                                   struct vacate *vacate);

/* Splits `children`, the text of JSON elements or members, into runs, and inserts them before the
 * run `next`. It stops at the end of the text, or at a closing bracket. */
void json_node_insert(struct json_node *node, uint32_t next, struct bytes children,
                      const struct hash_key *key);
void json_node_remove(struct json_node *node, uint32_t id);
/* Resizes the memory of the run `id`, one piece of a JSON container's text, to hold `text_size`
 * bytes. Returns that memory for the caller to fill. */
char *json_node_resize_run(struct json_node *node, uint32_t id, size_t text_size);
/* Joins neighbouring runs (blocks of a container's JSON text) that fit into one block, from run
 * `first` to run `last`. Either may be NO_RUN. */
void json_node_join(struct json_node *node, uint32_t first, uint32_t last);
/* Frees spare room in the tree and the index. The ids of runs may change. */
void json_node_shrink(struct json_node *node);

/* ---- index.c: finding the run that holds an object's member ---- */

struct json_index *json_index_create(const struct hash_key *key);
void json_index_destroy(struct json_index *index);
struct json_index *json_index_copy(const struct json_index *index);
size_t json_index_memory(const struct json_index *index);
struct json_index *json_index_vacate(struct json_index *index, struct vacate *vacate);
/* These functions add a run's member names to an object's index under `id`, and remove them. */
void json_index_add(struct json_index *index, const struct json_run *run, uint32_t id);
void json_index_remove(struct json_index *index, const struct json_run *run, uint32_t id);
void json_index_renumber(struct json_index *index, const uint32_t *new_ids);
void json_index_shrink(struct json_index *index);

/* Iterates over the chunks (runs) of a JSON object that may hold a given name: usually 0 or 1. */
struct json_probe {
    uint32_t hash;
    uint32_t slot;
};
struct json_probe json_index_probe(const struct json_index *index, struct bytes name);
bool json_index_next(const struct json_index *index, struct json_probe *probe, uint32_t *id);

/* ---- edit.c ---- */

enum json_edit_kind {
    /* Inserts elements or members before the child or closing bracket at the edit's offset. */
    EDIT_INSERT,
    EDIT_REMOVE,  /* removes adjacent elements or members of a container */
    EDIT_REPLACE, /* replaces one JSON value, or a part of a string */
};

/* One edit of a JSON document's text. It excludes the commas around it, because those depend on
 * what else is edited. */
struct json_edit {
    uint32_t offset;
    uint32_t size;
    uint32_t text_start; /* the offset of this edit's new JSON text in the edit plan's `texts` */
    uint32_t text_size;
    enum json_edit_kind kind;
};

/* A list of edits, sorted by offset, with none inside another. Applying an edit consumes it. */
struct json_edits {
    struct json_edit *next;
    struct json_edit *end;
    const char *texts;
    const struct hash_key *key;
};

void json_document_edit(struct json_document **document, struct json_edits *edits);
/* json_text_edit and json_node_edit apply those of `edits` that lie within the given JSON text or
 * node, which begins at offset `start`. */
void json_text_edit(struct bytes text, uint32_t start, struct json_edits *edits,
                    struct buffer *into);
void json_node_edit(struct json_node *node, uint32_t start, struct json_edits *edits);
/* Consumes the next edit if it appends to the JSON string at `start`, and that string is longer
 * than BLOCK_SIZE_MAX. Sets `more` to the bytes to append. */
bool json_edits_take_append(struct json_edits *edits, uint32_t start, uint32_t text_size,
                            struct bytes *more);

/* Whether a JSON array or object is small enough to be stored as plain text again, as it would be
 * in a new document. */
static inline bool json_node_is_small(const struct json_node *node)
{
    return json_node_size(node) <= BLOCK_SIZE_MAX;
}

#endif
