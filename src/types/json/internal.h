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
 * found by offset or index through partial sums, and by name through a hash table. */
#ifndef EIR_TYPES_JSON_INTERNAL_H
#define EIR_TYPES_JSON_INTERNAL_H

#include "types/json/document.h"

#define BLOCK_SIZE_MAX (4 * KIB)
#define RUN_SIZE       (1 * KIB)

struct json_sums {
    uint32_t size; /* of runs, each with the comma or bracket behind it */
    uint32_t count;
};

struct json_run {
    char *text;              /* owned */
    struct json_node *child; /* owned; or NULL */
    uint32_t text_size;
    uint32_t count;        /* of its children */
    uint32_t id;           /* in an object: what the index calls it, wherever it stands */
    struct json_sums sums; /* a cell of a Fenwick tree over the runs */
};

struct json_node {
    struct json_run *runs; /* owned; at least one, except in the middle of an edit */
    uint32_t run_count;
    uint32_t run_capacity;
    uint32_t size;  /* of its text */
    uint32_t count; /* of its children */
    size_t runs_memory;
    struct json_index *index; /* owned; NULL: it is an array */
};

static inline uint32_t json_run_size(const struct json_run *run)
{
    return run->child == NULL ? run->text_size : run->text_size - 1 + run->child->size;
}

/* ---- node.c ---- */

/* Of the container that begins at `at`, and ends at `end` or before. */
struct json_node *json_node_create(const char *at, const char *end, const struct hash_key *key);
void json_node_destroy(struct json_node *node);
struct json_node *json_node_copy(const struct json_node *node);
size_t json_node_memory(const struct json_node *node);
void json_node_print(const struct json_node *node, size_t start, size_t size, struct buffer *into);
size_t json_node_vacate(struct json_node *node, size_t start, size_t size);

/* A run, and the sums of those before it. */
struct json_place {
    uint32_t position;
    struct json_sums before;
};
/* `offset` counts from behind the opening bracket. Behind all runs the position is their count. */
struct json_place json_node_find_offset(const struct json_node *node, size_t offset);
struct json_place json_node_find_index(const struct json_node *node, size_t index);
struct json_sums json_node_sums_before(const struct json_node *node, uint32_t position);

/* Cuts children into runs for this node, and appends those to `runs`. The text ends at `end` or at
 * a closing bracket. */
void json_node_cut(struct json_node *node, const char *at, const char *end,
                   const struct hash_key *key, struct buffer *runs);
/* Frees what a run holds. It stays in its place until one of the next two is called. */
void json_node_drop_run(struct json_node *node, struct json_run *run);
/* The run at this position has changed, or was exchanged for another. */
void json_node_update(struct json_node *node, uint32_t position);
/* These runs take the place of all from this position on. */
void json_node_set_tail(struct json_node *node, uint32_t position, struct bytes runs);

/* ---- index.c: which run of an object has a name ---- */

struct json_index *json_index_create(const struct hash_key *key);
void json_index_destroy(struct json_index *index);
struct json_index *json_index_copy(const struct json_index *index);
size_t json_index_memory(const struct json_index *index);
/* Enters the names of a run, and gives it its id. */
void json_index_add(struct json_index *index, struct json_run *run);
void json_index_remove(struct json_index *index, const struct json_run *run);
void json_index_place(struct json_index *index, const struct json_run *run, uint32_t position);

/* The positions of the runs that may have a name; nearly always one, or none. */
struct json_probe {
    uint32_t hash;
    uint32_t slot;
};
struct json_probe json_index_probe(const struct json_index *index, struct bytes name);
bool json_index_next(const struct json_index *index, struct json_probe *probe, uint32_t *position);

/* ---- edit.c ---- */

enum json_edit_kind {
    EDIT_INSERT,  /* children, before the child or the closing bracket at the offset */
    EDIT_REMOVE,  /* adjacent children */
    EDIT_REPLACE, /* one value, or a part of a string */
};

/* Edits leave out the commas around them, which depend on what else is edited. */
struct json_edit {
    uint32_t offset;
    uint32_t size;
    uint32_t text_start; /* in the plan's texts */
    uint32_t text_size;
    enum json_edit_kind kind;
};

/* In the order of their offsets, and none inside another. Applying them uses them up. */
struct json_edits {
    struct json_edit *next;
    struct json_edit *end;
    const char *texts;
    const struct hash_key *key;
};

void json_document_edit(struct json_document **document, struct json_edits *edits);
/* These take the edits that fall into a text or a node, which begins at offset `start`. */
void json_text_edit(struct bytes text, uint32_t start, struct json_edits *edits,
                    struct buffer *into);
void json_node_edit(struct json_node *node, uint32_t start, struct json_edits *edits);

/* A node this small becomes text again. The gap to BLOCK_SIZE_MAX keeps a container of about that
 * size from changing its form at every edit. */
static inline bool json_node_is_small(const struct json_node *node)
{
    return node->size <= BLOCK_SIZE_MAX / 2;
}

#endif
