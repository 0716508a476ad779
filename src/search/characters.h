/* What search knows of Unicode: the classes of characters, and the foldings of a text. Only
 * characters.c knows utf8proc. Every function takes any bytes, and keeps those that are no UTF-8.
 */
#ifndef EIR_SEARCH_CHARACTERS_H
#define EIR_SEARCH_CHARACTERS_H

#include "base/buffer.h"

enum character_class {
    CHARACTER_LETTER,   /* or a digit, or a byte that is no UTF-8 */
    CHARACTER_MARK,     /* it belongs to the letter before it */
    CHARACTER_UNSPACED, /* a letter or mark of a script whose words have no spaces between them */
    CHARACTER_EMOJI,
    CHARACTER_SPACE,       /* or a control character */
    CHARACTER_PUNCTUATION, /* or a symbol */
    CHARACTER_BREAK,       /* the space of no width, where a line may break */
    CHARACTER_IGNORED,
};

/* A combining sequence is a character with the marks behind it. A longer one than this is taken as
 * several, as in Unicode's stream-safe format, since ordering its marks takes quadratic time. */
#define SEQUENCE_CHARACTERS_MAX 31

/* The code points of one combining sequence. A character decomposes into at most 18, and a mark
 * into 3. */
struct combining_sequence {
    size_t count;
    int32_t points[18 + 3 * SEQUENCE_CHARACTERS_MAX];
};

/* Takes the first sequence of a text that is not empty, and returns its size there. Its case and
 * compatibility forms are folded, it is composed, and invisible characters are gone, so it may have
 * no points. If `is_turkish`, the lower case of I has no dot. */
size_t characters_take_sequence(struct bytes text, bool is_turkish,
                                struct combining_sequence *sequence);
/* These take a point of a sequence. */
enum character_class characters_class_of(int32_t point);
bool characters_is_half_of_flag(int32_t point); /* a regional indicator */
void characters_append_point(int32_t point, struct buffer *into);

/* Whether a text that is not empty begins with a wide comma, full stop or the like. Such a sign has
 * its space built in, so nobody types one behind it. */
bool characters_begin_with_pause(struct bytes text);
/* Whether a text begins with a CHARACTER_UNSPACED or a CHARACTER_EMOJI. */
bool characters_begin_unspaced(struct bytes text);

/* Appends all sequences of a text. */
void characters_append_folded(struct bytes text, bool is_turkish, struct buffer *into);
/* Takes the accents off the Latin and Greek letters of a folded text, from `start` on. */
void characters_strip_accents(struct buffer *text, size_t start);
/* Appends a text folded and without accents, so that its bytes sort as a reader expects. */
void characters_append_sort_key(struct bytes text, struct buffer *into);
/* Appends a text composed and in lower case. */
void characters_append_tag(struct bytes text, struct buffer *into);
/* These only change the case, letter by letter. */
void characters_append_lower(struct bytes text, struct buffer *into);
void characters_append_upper(struct bytes text, struct buffer *into);

const char *characters_library_version(void);
const char *characters_unicode_version(void);

#endif
