/* Phrases: whether the words stand one after the other, in one field. */
#ifndef EIR_SEARCH_INDEX_PHRASE_H
#define EIR_SEARCH_INDEX_PHRASE_H

#include "search/index/iterator.h"

/* Answers for an ITERATOR_PHRASE, whose children are the terms of its words, in their order. */
bool phrase_ask(struct iterator_context *context, struct search_iterator *phrase,
                struct batch_question *question);

#endif
