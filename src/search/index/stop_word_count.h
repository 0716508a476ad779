/* How many stop words stand before a word of a document. They take positions, for phrases, but
 * count neither for a slop nor for the distance in a score. */
#ifndef EIR_SEARCH_INDEX_STOP_WORD_COUNT_H
#define EIR_SEARCH_INDEX_STOP_WORD_COUNT_H

#include "search/index/iterator.h"

struct stop_word_count {
    struct postings_cursor cursor; /* of STOP_WORDS_TERM; it stands at the first one not counted */
    uint64_t id, count;
};

/* The result lies in the context's arena. NULL: no document has a stop word. */
static inline struct stop_word_count *stop_word_count_create(struct iterator_context *context)
{
    const struct search_dictionary *words = &context->index->words;
    const struct search_term *term =
        dictionary_find(words, dictionary_hash(words, STOP_WORDS_TERM), STOP_WORDS_TERM);
    if (term == NULL) return NULL;
    struct stop_word_count *stops = context_alloc(context, sizeof(*stops));
    *stops = (struct stop_word_count){ .cursor.postings = &term->postings };
    return stops;
}

/* Counts on to a word that is not below the last one. False: the work is used up. */
static inline bool stop_word_count_step(struct stop_word_count *stops,
                                        struct iterator_context *context, struct posting word)
{
    if (stops == NULL) return true;
    if (stops->id != word.id) stops->count = 0;
    stops->id = word.id;
    struct posting target = { word.id, 0 };
    for (;;) {
        postings_seek(&stops->cursor, target, &context->reader);
        if (!posting_is_below(stops->cursor.posting, word)) return true;
        if (target.place > 0 && !context_spend(context, 1)) return false;
        stops->count++;
        target.place = stops->cursor.posting.place + 1;
    }
}

/* The position that the word of the last step would have without stop words. */
static inline uint64_t position_without_stop_words(const struct stop_word_count *stops,
                                                   uint64_t place)
{
    return place_position(place) - (stops != NULL ? stops->count : 0);
}

#endif
