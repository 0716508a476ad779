/* Iterators: a query as a tree that is asked for one batch of ids after the other, by rising ids.
 *
 * There is one operation: which ids of a batch match, and with which share of their score. Each
 * answer also leaves a lower bound of the next match, by which parents skip. Any question may be
 * left open when the work is used up, and is then asked again. plan.h builds the tree, and
 * candidates.h finds the batches. */
#ifndef EIR_SEARCH_INDEX_ITERATOR_H
#define EIR_SEARCH_INDEX_ITERATOR_H

#include "search/index/id_list.h"
#include "search/index/index_inside.h"
#include "search/index/postings_cursor.h"

enum iterator_kind {
    ITERATOR_NONE,
    ITERATOR_ALL,
    ITERATOR_TERM,
    ITERATOR_PHRASE,
    ITERATOR_AND,
    ITERATOR_OR,
    ITERATOR_OPTIONAL, /* an OR that also matches where its one child does not */
    ITERATOR_NOT,
    ITERATOR_LIST,  /* sorted ids: those of INKEYS, of a range, or of a wide OR */
    ITERATOR_RANGE, /* also a circle. It reads a column, unless it turns into a list */
    ITERATOR_VECTOR_RANGE,
    ITERATOR_PROXIMITY, /* the last child of an AND with a slop or an order (proximity.h) */
};

struct search_iterator {
    enum iterator_kind kind;
    bool is_planned; /* it has all its children */
    bool is_scored;  /* its answers have shares. Otherwise each match has `share` */
    bool is_lead;    /* it has proposed the ids that are asked for */
    /* Its matches can be materialized as a list (materialize.h): exactly those, or those and
     * others. */
    bool is_exactly_listable, is_listable;
    bool has_chosen;   /* whether it turns into a list */
    uint64_t next;     /* no id below this matches, of those not yet asked for */
    uint64_t estimate; /* at least the number of its matches */
    double share;
    const struct query_node *node; /* borrowed */
    struct id_list *list;          /* that it is, or is turning into */
    struct word_score *word;       /* of a scored word or tag and of its terms; otherwise NULL */
    union {
        struct {
            struct postings_cursor cursor;
            const struct text_fields *fields; /* borrowed; NULL for a tag */
            bool takes_all_fields;
            /* Whether it has a share of its own, and one in its word's stem. */
            bool is_own, is_in_stem;
            double idf;                       /* NaN until it is needed */
            struct term_positions *positions; /* for the distance of words, or NULL */
        } term;
        struct {
            /* Those of an AND begin with the rarest, and those of an OR are a heap by `next`. */
            struct search_iterator **children;
            uint32_t count, capacity;
            uint32_t first; /* the child that an AND asks first */
            uint32_t materialized_count;
            uint32_t leaf_count; /* of the terms and ranges below an OR that is exactly listable */
            uint32_t at;         /* the child that an open question about one id has reached */
            uint32_t first_word; /* where the open child's terms begin among the plan's words */
            uint64_t position;   /* the first one of a phrase */
            /* While it is planned: what comes next, and the child that is not complete yet. */
            const struct query_node *next_node;
            const struct search_term *last_term;
            struct search_iterator *open_child;
            union {
                struct search_iterator *proximity; /* of an AND that is being planned, or NULL */
                struct search_iterator
                    *listable_children;          /* of such an OR: the OR of those children */
                struct proximity_window *window; /* of an ITERATOR_PROXIMITY */
                struct stop_word_count *stops;   /* of one of its operands, or NULL */
                bool has_stem;                   /* of a word: its stem's terms are added */
                struct {
                    bool lacks_word;
                    unsigned field;      /* of its first word */
                    uint32_t rare_at[2]; /* its rarest word, and the next */
                } phrase;
            };
        } group;
        struct vector_scan *vectors; /* borrowed */
    };
};

/* One batch that is put to an iterator, and the answer. The iterator keeps its progress here. */
struct batch_question {
    struct id_batch batch;
    uint64_t demand; /* estimates how many ids will be asked for in all */

    /* The places of the matches, and their shares. The answer for an id that the snapshot does not
     * see means nothing. */
    uint32_t hit_count;
    uint8_t hits[BATCH_MAX + 1];
    double shares[BATCH_MAX];
    uint32_t found_count; /* of an OR: the children that have had a match */

    bool is_open, is_asking; /* the second, while `inner` is open */
    uint32_t at;             /* the next child, or the next place in the batch */
    uint32_t pending_at, pending_end;
    size_t position_count; /* of the distance's positions, before this iterator's */
    uint64_t place;        /* in the document at `at` */
    bool marks[BATCH_MAX];
    uint32_t offsets[BATCH_ROOM];
    struct batch_question *inner; /* for its children; NULL until one is asked */
};

/* How far a term or a range has been materialized. */
struct materialize_progress {
    bool has_begun;
    struct postings_cursor cursor;
    struct posting from;
    struct tree_pair last; /* that a range has added */
    uint32_t area;         /* of a circle, in which `last` lies */
};

/* What the iterators of one query share. */
struct iterator_context {
    const struct search_index *index;        /* borrowed */
    const struct doc_snapshot *snapshot;     /* borrowed */
    struct postings_reader reader;           /* its arena owns the iterators and the questions */
    size_t list_bytes_left;                  /* for the lists of ranges and wide ORs */
    struct query_probe *probe;               /* borrowed; NULL unless the query is profiled */
    struct scoring *scoring;                 /* borrowed; NULL unless the iterators are scored */
    struct materialize_progress materialize; /* one is materialized at a time */
};

static inline void *context_alloc(struct iterator_context *context, size_t size)
{
    return arena_alloc(&context->reader.arena, size);
}

/* Subtracts from the work of this step. False: that is used up. */
static inline bool context_spend(struct iterator_context *context, int64_t work)
{
    return (*context->reader.work -= work) > 0;
}

/* With NULL for `fields`, every place is. */
static inline bool iterator_is_in_fields(const struct text_fields *fields, uint64_t place)
{
    return fields == NULL || text_fields_have(fields, place_field(place));
}

/* Makes `*question` a new one about the batch, which it borrows. It is allocated if it is NULL. */
static inline void question_begin(struct iterator_context *context,
                                  struct batch_question **question, struct id_batch batch,
                                  uint64_t demand)
{
    if (*question == NULL) {
        *question = context_alloc(context, sizeof(**question));
        (*question)->inner = NULL;
    }
    (*question)->batch = batch;
    (*question)->demand = demand;
    (*question)->is_open = false;
}

/* False: the work is used up, and the question is open. */
bool iterator_ask(struct iterator_context *context, struct search_iterator *iterator,
                  struct batch_question *question);

/* For what is asked about one id at a time. */
enum iterator_answer { ANSWER_NO, ANSWER_YES, ANSWER_OPEN };

#endif
