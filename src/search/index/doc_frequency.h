/* How many documents have a term, or any of the words of a stem.
 *
 * Postings keep dead documents until a sweep, and a stem has none of its own. That would distort a
 * rare term most, so its documents are counted. The number of a common term is an estimate, since
 * counting would read the postings that an AND can skip. */
#ifndef EIR_SEARCH_INDEX_DOC_FREQUENCY_H
#define EIR_SEARCH_INDEX_DOC_FREQUENCY_H

#include "search/index/iterator.h"

/* Up to this many occurrences are counted, which takes about 10 microseconds. */
#define COUNTED_OCCURRENCES_MAX 1024

struct term_group {
    const struct postings **lists;
    size_t count;
    const struct text_fields *fields; /* only occurrences in these count; NULL: all do */
};

/* All zero is idle. It counts for one group at a time. */
struct doc_frequency {
    double result;
    /* The rest is private. */
    struct postings_cursor *cursors; /* owned; NULL while it is idle */
    struct posting from;
};

void doc_frequency_fini(struct doc_frequency *frequency);
/* True: `result` is set, and it is idle again. Otherwise it must be called for the same group. */
bool doc_frequency_step(struct doc_frequency *frequency, struct iterator_context *context,
                        struct term_group group);

#endif
