/* Words and tags, as both indexing and queries cut and normalize them. Only words.c knows
 * libstemmer and utf8proc. */
#ifndef EIR_SEARCH_WORDS_H
#define EIR_SEARCH_WORDS_H

#include "base/buffer.h"

struct search_language;

/* Appends the text in Unicode's lower case. Bytes that are no UTF-8 stay as they are. */
void words_append_lower(struct bytes text, struct buffer *into);

/* Takes the next word of a TEXT value from `*rest`, and leaves it in `word`, in lower case. Stop
 * words are passed over. False at the end. */
bool words_next(const struct search_language *language, struct bytes *rest, struct buffer *word);
/* The same for the next tag of a TAG value, trimmed; it may be empty. */
bool words_next_tag(char separator, bool keeps_case, struct bytes *rest, struct buffer *tag);

/* Both take a word in lower case. The stem is borrowed until the next call. */
bool words_is_stop_word(const struct search_language *language, struct bytes word);
struct bytes words_stem(struct search_language *language, struct bytes word);
/* A shorter word is not indexed under its stem. */
#define WORDS_STEMMED_SIZE_MIN 4

#endif
