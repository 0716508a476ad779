/* How many documents have a term, or any of the words of a stem.
 *
 * Postings keep dead documents until a sweep, so the live ones are counted. The count of a common
 * term is kept for a while (counted_terms.h), and is then off by less than a thousandth. */
#ifndef EIR_SEARCH_INDEX_DOC_FREQUENCY_H
#define EIR_SEARCH_INDEX_DOC_FREQUENCY_H

#include "search/index/iterator.h"

/* The words of a stem are united if they have up to so many occurrences. Beyond that their counts
 * are summed, although a document may have several. */
#define UNITED_OCCURRENCES_MAX 1024

struct term_group {
    const struct postings **lists;
    size_t count;
    const struct text_fields *fields; /* only occurrences in these count; NULL: all do */
    const struct query_node *node;    /* that has found them */
};

/* All zero is idle. It counts for one group at a time. */
struct doc_frequency {
    double result;
    /* The rest is private. */
    bool has_begun, is_sorted;
    struct id_list *list; /* owned; NULL unless terms are being united */
    size_t term_at;
    uint64_t from, term_count;
};

void doc_frequency_fini(struct doc_frequency *frequency);
/* True: `result` is set, and it is idle again. Otherwise it must be called for the same group. */
bool doc_frequency_step(struct doc_frequency *frequency, struct iterator_context *context,
                        struct term_group group);

#endif
