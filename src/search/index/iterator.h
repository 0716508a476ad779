/* Iterators: a query as a tree that is asked for one document after the other, by rising ids.
 *
 * There is one operation: whether an id matches. Each answer also leaves a lower bound of the next
 * match, by which parents skip. Any question may be left open when the work is used up, and is then
 * asked again with the same id. plan.h builds the tree. */
#ifndef EIR_SEARCH_INDEX_ITERATOR_H
#define EIR_SEARCH_INDEX_ITERATOR_H

#include "base/arena.h"
#include "search/index/id_list.h"
#include "search/index/index_inside.h"

enum iterator_kind {
    ITERATOR_NONE,
    ITERATOR_ALL,
    ITERATOR_TERM,
    ITERATOR_PHRASE,
    ITERATOR_AND,
    ITERATOR_OR,
    ITERATOR_NOT,
    ITERATOR_LIST,  /* sorted ids: those of INKEYS, of a narrow range, or of a wide OR */
    ITERATOR_RANGE, /* also a circle. It reads each document, unless it turns into a list */
    ITERATOR_VECTOR_RANGE,
    ITERATOR_PROXIMITY, /* the last child of an AND with a slop or an order (proximity.h) */
};

struct search_iterator {
    enum iterator_kind kind;
    bool is_planned;               /* it has all its children */
    uint64_t next;                 /* no id below this matches, of those not yet asked for */
    uint64_t estimate;             /* at least the number of its matches */
    const struct query_node *node; /* borrowed */
    union {
        struct {
            struct postings_cursor cursor;
            const struct text_fields *fields; /* borrowed; NULL for a tag */
        } term;
        struct {
            /* Those of an AND begin with the rarest, and those of an OR are a heap by `next`. */
            struct search_iterator **children;
            uint32_t count, capacity;
            uint32_t at;         /* the child that an open question has reached */
            uint32_t first_word; /* where the open child's terms begin among the plan's words */
            uint64_t bound;      /* AND: the highest `next` so far. A phrase: its first position */
            /* While it is planned: what comes next, and the child that is not complete yet. */
            const struct query_node *next_node;
            const struct search_term *last_term;
            struct search_iterator *open_child;
            union {
                struct search_iterator *proximity; /* of an AND that is being planned, or NULL */
                struct proximity_window *window;   /* of an ITERATOR_PROXIMITY */
                struct stop_word_count *stops;     /* of one of its operands, or NULL */
                bool lacks_word;                   /* of a phrase that is being planned */
                uint64_t field;                    /* of a planned phrase's first word */
                bool has_stem;                     /* of a word: its stem's terms are added */
            };
            /* Of an OR: whether it has been asked, and the list that is being filled, or NULL. */
            bool has_chosen;
            uint32_t pourable_count; /* of its children */
            struct search_iterator *set;
        } group;
        struct {
            struct id_list *list;  /* NULL: a range reads documents */
            struct tree_pair last; /* that a range has collected */
            uint32_t area;         /* of a circle, in which `last` lies */
            bool has_chosen, has_collected;
        } ids;
        struct vector_scan *vectors; /* borrowed */
    };
};

/* Whether a wide OR can put the ids of this child into its one list. */
static inline bool iterator_can_pour(const struct search_iterator *child)
{
    return child->kind == ITERATOR_TERM || child->kind == ITERATOR_RANGE;
}

/* What the iterators of one query share. */
struct iterator_context {
    const struct search_index *index;    /* borrowed */
    const struct doc_snapshot *snapshot; /* borrowed */
    struct arena arena;                  /* it owns the iterators */
    uint64_t first_id;                   /* no document has a lower one */
    size_t list_bytes_left;              /* for the lists of ranges and wide ORs */
    int64_t *work;                       /* borrowed for one step */
    struct query_probe *probe;           /* borrowed; NULL unless the query is profiled */
};

/* With NULL for `fields`, every place is. */
static inline bool iterator_is_in_fields(const struct iterator_context *context,
                                         const struct text_fields *fields, uint64_t place)
{
    uint64_t field = index_field_of(context->index, place);
    return fields == NULL || fields->bits[field / 64] >> field % 64 & 1;
}

/* Reading a document costs a cache miss, which is needless while all that have an id are alive. */
static inline bool iterator_sees(const struct iterator_context *context, uint64_t id)
{
    const struct doc_table *docs = &context->index->docs;
    void *const *doc = id_trie_find(&docs->ids, id);
    if (doc == NULL || docs->tombstone_count + docs->dropped_count == 0) return doc != NULL;
    *context->work -= 4;
    return doc_table_sees(docs, context->snapshot, *doc);
}

struct id_list *iterator_create_list(struct iterator_context *context, size_t capacity);
/* Whether a range would collect its ids if it were asked for `demand` documents. */
bool iterator_should_collect(const struct iterator_context *context,
                             const struct search_iterator *range, uint64_t demand);

enum iterator_answer { ANSWER_NO, ANSWER_YES, ANSWER_OPEN };

/* `demand` estimates how many ids will be asked for. The answer for an id that the snapshot does
 * not see means nothing. */
enum iterator_answer iterator_ask(struct iterator_context *context,
                                  struct search_iterator *iterator, uint64_t id, uint64_t demand);

#endif
