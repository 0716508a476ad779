/* How far apart the operands of a query stand in one document, by which TFIDF divides its score. */
#ifndef EIR_SEARCH_INDEX_WORD_DISTANCE_H
#define EIR_SEARCH_INDEX_WORD_DISTANCE_H

#include "search/index/postings.h"

/* The positions are held and sorted, so only the first ones of each word count, and only so many
 * in all. A text needs thousands of words to reach either limit. */
#define WORD_POSITIONS_MAX    256
#define OPERAND_POSITIONS_MAX 2048

/* All zero is empty. The caller may lower `count`, to take the last positions back, as long as
 * none is sorted. */
struct operand_positions {
    uint64_t *items; /* owned; the number of an operand stands above its position */
    size_t count, capacity, sorted_count;
};

void operand_positions_fini(struct operand_positions *positions);
void operand_positions_add(struct operand_positions *positions, uint16_t operand,
                           uint64_t position);
/* True when they are in order, which the distance needs. */
bool operand_positions_sort(struct operand_positions *positions, int64_t *work);
/* Takes the least distance between each two successive operands that have positions, and returns
 * the whole part of the root of the sum of their squares. */
double operand_positions_distance(const struct operand_positions *positions, int64_t *work);

#endif
