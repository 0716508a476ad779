/* Words and tags, as both indexing and queries cut and normalize them. Only words.c knows
 * libstemmer and utf8proc. */
#ifndef EIR_SEARCH_WORDS_H
#define EIR_SEARCH_WORDS_H

#include "base/buffer.h"

struct search_language;

#define WORDS_DEFAULT_LANGUAGE "english"
/* By default, a shorter word is not indexed under its stem. */
#define WORDS_STEMMED_SIZE_MIN 4

struct language_options {
    const char *name;               /* from words_find_language */
    bool has_stop_words;            /* false: the default ones */
    const struct bytes *stop_words; /* as the client has spelled them */
    size_t stop_word_count;
    struct bytes punctuation; /* what separates words besides white space; empty: the default */
    uint32_t stemmed_size_min;
};

/* Returns the name of a language that has a stemmer, in lower case and static storage, or NULL. */
const char *words_find_language(struct bytes name);
/* Copies what it needs of the options. The punctuation must be ASCII. */
struct search_language *words_language_create(const struct language_options *options);
void words_language_destroy(struct search_language *language); /* NULL is allowed */

/* These append a text in Unicode's lower or upper case. Bytes that are no UTF-8 are kept. */
void words_append_lower(struct bytes text, struct buffer *into);
void words_append_upper(struct bytes text, struct buffer *into);

/* Returns the language that stems as `name` says, which is from words_find_language. With NULL that
 * is `language` itself. Any other belongs to `language`, and is good only for stems. */
struct search_language *words_language_for_stems(struct search_language *language,
                                                 const char *name);

/* Takes the next word of a TEXT value from `*rest`, and leaves it in `word`, in lower case. Stop
 * words are passed over. False at the end. */
bool words_next(const struct search_language *language, struct bytes *rest, struct buffer *word);
/* The same for the next tag of a TAG value, trimmed; it may be empty. With the separator 0, the
 * whole value is the one tag, and is not trimmed. */
bool words_next_tag(char separator, bool keeps_case, struct bytes *rest, struct buffer *tag);

/* Both take a word in lower case. The stem is borrowed until the next call. */
bool words_is_stop_word(const struct search_language *language, struct bytes word);
struct bytes words_stem(struct search_language *language, struct bytes word);
/* The stem under which a word is also indexed. It is empty if the word is too short for that, or
 * is its own stem. */
struct bytes words_indexed_stem(struct search_language *language, struct bytes word);

/* Whether this byte ends a word of a TEXT value, unless a backslash stands before it. */
bool words_is_separator(const struct search_language *language, char byte);

#endif
