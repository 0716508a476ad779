/* The analyzer: words and tags, as documents, queries and parameters are all cut and folded. Only
 * words.c knows libstemmer. */
#ifndef EIR_SEARCH_WORDS_H
#define EIR_SEARCH_WORDS_H

#include "search/characters.h"

struct search_language;

#define WORDS_DEFAULT_LANGUAGE "english"
/* By default, a shorter word is not indexed under its stem. */
#define WORDS_STEMMED_SIZE_MIN 4

/* ---- Languages ---- */

struct language_options {
    const char *name;               /* from words_find_language */
    bool has_stop_words;            /* false: the default ones */
    const struct bytes *stop_words; /* as the client has spelled them */
    size_t stop_word_count;
    struct bytes punctuation; /* the ASCII punctuation that separates words; empty: all but `_` */
    uint32_t stemmed_size_min;
    bool keeps_accents;
    /* The texts are names, not prose. Only ASCII's separators cut them, and their words are
     * compared byte by byte, without stems or stop words. */
    bool has_names;
};

/* Returns the name of a language that has a stemmer, in lower case and static storage, or NULL. */
const char *words_find_language(struct bytes name);
/* Copies what it needs of the options. The punctuation must be ASCII. */
struct search_language *words_language_create(const struct language_options *options);
void words_language_destroy(struct search_language *language); /* NULL is allowed */
/* Returns the language that stems as `name` says, which is from words_find_language. With NULL that
 * is `language` itself. Any other belongs to `language`, and is good only for stems. */
struct search_language *words_language_for_stems(struct search_language *language,
                                                 const char *name);

/* Two nodes cut and stem alike if all of these are equal. */
struct words_versions {
    unsigned rules;                 /* of this analyzer; release 0.6 counts as 1 */
    const char *utf8proc, *unicode; /* in static storage */
    /* libstemmer tells no version. This is a digest of its languages, and of the stems that each
     * gives to some words. */
    uint32_t stemmer;
};

/* It runs every stemmer, which takes about a millisecond, so a caller keeps the result. */
struct words_versions words_versions(void);

/* ---- Cutting ---- */

/* In a script without spaces, each character is a word, and is also indexed as a bigram with the
 * one before it. So a phrase of the `text`s of a run finds that run wherever it stands. */
enum word_kind {
    WORD_SPACED,    /* of any other script; only this kind has a stem */
    WORD_CHARACTER, /* a character that stands alone */
    WORD_RUN_START, /* a character that the next bigram has too; a phrase need not begin with it */
    WORD_BIGRAM,
};

/* Each word takes one position. Its texts are borrowed until the next word is taken. */
struct word {
    enum word_kind kind;
    struct bytes text;      /* folded, as the index has it; never empty */
    struct bytes accented;  /* the same with its accents, as a stemmer needs it */
    struct bytes character; /* WORD_BIGRAM: its second character */
    size_t start, end;      /* in the original. Neither falls, but neighbours may overlap */
    bool is_stop_word;
    bool is_joined; /* a word stands before it, and no white space between them */
};

static inline bool word_has_lost_accents(const struct word *word)
{
    return word->text.data != word->accented.data && !bytes_equal(word->text, word->accented);
}

/* Only words.c looks inside. */
struct word_cutter {
    const struct search_language *language;
    struct bytes source;
    size_t at;
    bool is_joined;
    struct buffer text, accented;
    int32_t run_point; /* the character before, if the next may form a bigram with it; or 0 */
    size_t run_start;
    char room[64];                   /* for a word of ASCII that has capitals */
    size_t sequence_start, point_at; /* the sequence ends at `at` */
    struct combining_sequence sequence;
};

/* The text is borrowed, and may be any bytes. */
void word_cutter_init(struct word_cutter *cutter, const struct search_language *language,
                      struct bytes text);
void word_cutter_fini(struct word_cutter *cutter);
/* Takes the next word, which may be a stop word. False at the end. */
bool word_cutter_next(struct word_cutter *cutter, struct word *word);

/* Appends a text folded as words are, but not cut: for an affix, a pattern or a fuzzy term. */
void words_append_folded(const struct search_language *language, struct bytes text,
                         struct buffer *into);
/* Whether this byte is ASCII and separates words. */
bool words_is_separator(const struct search_language *language, char byte);
bool words_are_names(const struct search_language *language); /* see `has_names` */
/* Takes a folded word. */
bool words_is_stop_word(const struct search_language *language, struct bytes word);

/* ---- Stems. Each is folded, and borrowed until the language's next one ---- */

/* Takes a word's `accented`, and returns the stem that a query seeks. */
struct bytes words_stem(struct search_language *language, struct bytes word);
/* The stem under which a folded word is also indexed. It is empty if the word is too short for
 * that, is a stop word, or is its own stem. */
struct bytes words_indexed_stem(struct search_language *language, struct bytes word);
/* The same for a word of a text, which is stemmed with its accents. */
struct bytes words_accented_stem(struct search_language *language, const struct word *word);

/* ---- Tags ---- */

struct bytes words_trim_tag(struct bytes tag);
/* Takes the next tag of a TAG value from `*rest`, trimmed, and as characters_append_tag leaves it
 * unless it keeps its case. It may be empty. With the separator 0, the whole value is the one tag,
 * and is not trimmed. False at the end. */
bool words_next_tag(char separator, bool keeps_case, struct bytes *rest, struct buffer *tag);

#endif
