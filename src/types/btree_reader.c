/* The reader of a sorted set merges two ordered sequences: the live tree, and the copies that it
 * has kept. Its position is a score and a member, which no write can invalidate.
 *
 * Two rules hold ahead of that position. An original element is either unchanged in the live tree,
 * or its copy is in `kept`. And every other element of the live tree is in `newer`. */
#include "types/btree_reader.h"

#include "base/buffer.h"
#include "base/memory.h"

struct btree_reader {
    struct value_reader base;
    const struct btree *tree; /* borrowed */
    struct table_rules rules;
    /* The range of the original scores. A queue by time grows outside it, at no cost. */
    double score_min, score_max;
    bool is_begun, is_descending;
    struct btree_bound position; /* the element that was passed last */
    struct buffer member;        /* holds the member of `position` */
    bool is_cursor_valid;
    struct btree_cursor cursor;     /* in the live tree, past `upcoming` */
    const struct element *upcoming; /* the next live element, or NULL */
    struct btree kept;              /* owned, with its elements: copies of those that changed */
    struct table *newer;            /* owned, without its elements: those that were written since */
};

static struct btree_reader *reader_of(struct value_reader *base)
{
    return CONTAINER_OF(base, struct btree_reader, base);
}

/* Returns the greatest or the least element; NULL if the tree is empty. */
static const struct element *tree_end(const struct btree *tree, bool is_greatest)
{
    if (tree->root == NULL) return NULL;
    struct btree_cursor cursor;
    btree_seek_rank(tree, is_greatest ? btree_count(tree) : 0, &cursor);
    return is_greatest ? btree_previous(&cursor) : btree_next(&cursor);
}

struct value_reader *btree_reader_open(void *value, struct value_reader **first,
                                       const struct btree *tree, const struct table_rules *rules)
{
    const struct element *least = tree_end(tree, false), *greatest = tree_end(tree, true);
    ensure(least != NULL && greatest != NULL);
    struct btree_reader *reader = memory_alloc(sizeof(*reader));
    *reader = (struct btree_reader){
        .tree = tree, .rules = *rules, .score_min = least->score, .score_max = greatest->score
    };
    value_reader_attach(&reader->base, value, first, btree_count(tree));
    return &reader->base;
}

void btree_reader_close(struct value_reader *base)
{
    struct btree_reader *reader = reader_of(base);
    value_reader_detach(base);
    for (size_t count = btree_count(&reader->kept); count > 0; count--)
        element_destroy(btree_take_at(&reader->kept, count - 1));
    btree_fini(&reader->kept);
    table_destroy(reader->newer, NULL, NULL);
    buffer_fini(&reader->member);
    memory_free(reader);
}

/* Whether the element comes after the bound in the reader's direction. */
static bool follows(const struct btree_reader *reader, const struct btree_bound *bound,
                    const struct element *element)
{
    int order = btree_bound_compare(bound, element->score, element_member(element));
    return reader->is_descending ? order < 0 : order > 0;
}

static bool is_in_range(const struct btree_reader *reader, const struct element *element)
{
    return element->score >= reader->score_min && element->score <= reader->score_max;
}

static bool is_ahead(const struct btree_reader *reader, const struct element *element)
{
    if (!is_in_range(reader, element)) return false;
    return !reader->is_begun || follows(reader, &reader->position, element);
}

static int64_t element_memory(const struct element *element)
{
    return (int64_t)slabs_class(element_size(element_member(element).size));
}

/* ---- Writes ---- */

/* Returns false if the element is not among those that were written after the reader opened. */
static bool newer_remove(struct btree_reader *reader, uint64_t hash, const struct element *element)
{
    struct table_cell *cell =
        table_find(reader->newer, &reader->rules, hash, element_member(element));
    if (cell == NULL) return false;
    ensure(table_cell_entry(cell) == element);
    int64_t before = (int64_t)table_memory(reader->newer);
    table_remove(&reader->newer, &reader->rules, hash, cell);
    value_reader_account(&reader->base, (int64_t)table_memory(reader->newer) - before);
    return true;
}

void btree_readers_before_change(struct value_reader *first, uint64_t hash,
                                 const struct element *element)
{
    for (struct value_reader *base = first; base != NULL; base = base->next) {
        struct btree_reader *reader = reader_of(base);
        reader->is_cursor_valid = false;
        if (newer_remove(reader, hash, element) || !is_ahead(reader, element)) continue;
        int64_t before = (int64_t)reader->kept.node_bytes;
        btree_insert(&reader->kept, element_create(element_member(element), element->score));
        value_reader_account(base,
                             element_memory(element) + (int64_t)reader->kept.node_bytes - before);
    }
}

void btree_readers_after_change(struct value_reader *first, uint64_t hash, struct element *element)
{
    for (struct value_reader *base = first; base != NULL; base = base->next) {
        struct btree_reader *reader = reader_of(base);
        reader->is_cursor_valid = false;
        if (!is_ahead(reader, element)) continue;
        int64_t before = (int64_t)table_memory(reader->newer);
        table_insert(&reader->newer, &reader->rules, hash, element);
        value_reader_account(base, (int64_t)table_memory(reader->newer) - before);
    }
}

/* ---- Reading ---- */

static void live_step(struct btree_reader *reader)
{
    const struct element *element =
        reader->is_descending ? btree_previous(&reader->cursor) : btree_next(&reader->cursor);
    reader->upcoming = element != NULL && is_in_range(reader, element) ? element : NULL;
}

static void live_seek(struct btree_reader *reader)
{
    btree_seek(reader->tree, &reader->position, &reader->cursor);
    live_step(reader);
    if (reader->upcoming != NULL && !is_ahead(reader, reader->upcoming)) live_step(reader);
    reader->is_cursor_valid = true;
}

static void move_to(struct btree_reader *reader, const struct element *element)
{
    buffer_clear(&reader->member);
    buffer_append(&reader->member, element_member(element));
    struct bytes member = reader->member.size > 0 ? buffer_bytes(&reader->member) : BYTES("");
    reader->position = (struct btree_bound){ BTREE_ELEMENT, element->score, member };
    reader->is_begun = true;
}

static void pass_kept(struct btree_reader *reader)
{
    int64_t before = (int64_t)reader->kept.node_bytes;
    size_t rank = reader->is_descending ? btree_count(&reader->kept) - 1 : 0;
    struct element *element = btree_take_at(&reader->kept, rank);
    move_to(reader, element);
    value_reader_account(&reader->base,
                         (int64_t)reader->kept.node_bytes - before - element_memory(element));
    element_destroy(element);
}

/* Returns false if the element that it passed was written after the reader opened. */
static bool pass_live(struct btree_reader *reader)
{
    const struct element *element = reader->upcoming;
    move_to(reader, element);
    live_step(reader);
    if (reader->newer == NULL) return true;
    return !newer_remove(reader, hash_bytes(&reader->rules.hash_key, element_member(element)),
                         element);
}

/* A copy goes before an equal live element, which is a newer one. */
static bool is_kept_next(const struct btree_reader *reader)
{
    const struct element *kept = tree_end(&reader->kept, reader->is_descending);
    const struct element *live = reader->upcoming;
    if (kept == NULL || live == NULL) return kept != NULL;
    struct btree_bound bound = { BTREE_ELEMENT, live->score, element_member(live) };
    return !follows(reader, &bound, kept);
}

const struct btree_bound *btree_reader_next(struct value_reader *base, bool is_descending)
{
    struct btree_reader *reader = reader_of(base);
    if (!reader->is_begun) {
        reader->is_descending = is_descending;
        reader->position.kind = is_descending ? BTREE_SCORE_BEHIND : BTREE_SCORE_FIRST;
        reader->position.score = is_descending ? reader->score_max : reader->score_min;
    }
    ensure(reader->is_descending == is_descending);
    if (!reader->is_cursor_valid) live_seek(reader);
    for (;;) {
        if (is_kept_next(reader)) {
            pass_kept(reader);
            break;
        }
        if (reader->upcoming == NULL) return NULL;
        if (pass_live(reader)) break;
    }
    value_reader_advance(base, 1);
    return &reader->position;
}
