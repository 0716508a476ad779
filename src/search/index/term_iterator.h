/* How one term answers: it intersects the batch with the documents of one block after the other. */
#ifndef EIR_SEARCH_INDEX_TERM_ITERATOR_H
#define EIR_SEARCH_INDEX_TERM_ITERATOR_H

#include "search/index/iterator.h"

bool term_ask(struct iterator_context *context, struct search_iterator *term,
              struct batch_question *question);

#endif
