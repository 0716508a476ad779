/* SLOP and INORDER: whether the words of an AND's operands stand near enough to each other. */
#ifndef EIR_SEARCH_INDEX_PROXIMITY_H
#define EIR_SEARCH_INDEX_PROXIMITY_H

#include "search/index/iterator.h"

/* All zero stands before a document. */
struct proximity_window {
    uint64_t from;          /* the position at which the next operand is sought */
    uint64_t first;         /* the lowest position of the operands that have been found */
    uint64_t before, until; /* the words that count before that, and up to the highest one */
    uint32_t operand_count; /* of those that have a word in the document */
    uint32_t fit_count;     /* of those that have been found since the window last moved */
    uint32_t counted_count; /* of those, the ones that were not found at a stop word */
    bool has_counted;
};

/* Answers for an ITERATOR_PROXIMITY. Each of its children has, as its own children, the terms of
 * one operand. An operand that has no word in the document does not count. */
enum iterator_answer proximity_ask(struct iterator_context *context, struct search_iterator *near,
                                   uint64_t id);

#endif
