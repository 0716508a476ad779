/* The pieces of a query's text. What a byte means depends on its place, so the parser asks for the
 * piece that it expects, and there is no stream of tokens. */
#ifndef EIR_SEARCH_QUERY_LEXER_H
#define EIR_SEARCH_QUERY_LEXER_H

#include "search/words.h"

#define LEXER_END (-1)

struct lexer {
    struct bytes text;
    size_t at;
    /* It decides which punctuation belongs to a word; NULL: only `_` does. */
    const struct search_language *language;
    bool has_single_quotes; /* false: they are skipped, like other punctuation */
};

/* Returns the byte that stands `ahead` after the next one, or LEXER_END. */
int lexer_peek(const struct lexer *lexer, size_t ahead);
/* Both skip to the next piece and return its first byte, or LEXER_END. The first skips white space
 * and commas, and the second also all punctuation without a meaning. */
int lexer_skip_space(struct lexer *lexer);
int lexer_skip(struct lexer *lexer);

/* The functions below skip nothing, and take nothing if they fail. */

bool lexer_accept(struct lexer *lexer, const char *literal);
/* Whether a word begins at the byte that stands `ahead` after the next one. */
bool lexer_is_word(const struct lexer *lexer, size_t ahead);
bool lexer_is_missing(const struct lexer *lexer); /* whether `ismissing(` stands next */
/* These return a piece with its backslashes, and an empty one if there is none. A word may be a
 * number with a minus, a fraction or an exponent. A name never has bare punctuation, but for `_`.
 */
struct bytes lexer_word(struct lexer *lexer);
struct bytes lexer_name(struct lexer *lexer);
/* The name of a field may also have dots and hyphens inside. */
struct bytes lexer_field_name(struct lexer *lexer);
/* Takes all that could belong to a number, which may then turn out to be none. */
struct bytes lexer_number(struct lexer *lexer);
/* Takes a string in the quotes that stand next. False: there are none, or they are not closed. */
bool lexer_quoted(struct lexer *lexer, struct bytes *content);

/* Appends the text without the backslashes that stand before punctuation or white space. */
void lexer_unescape(struct bytes text, struct buffer *into);

#endif
