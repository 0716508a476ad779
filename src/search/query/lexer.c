/* The pieces of a query's text: words, names, numbers and quoted strings. */
#include "search/query/lexer.h"

/* Each level of a nested query may look at the next piece, so that look has a bound. Anything
 * longer is no number, though it may still be a word. */
#define NUMBER_SIZE_MAX 64

static bool is_digit(int byte)
{
    return byte >= '0' && byte <= '9';
}

static bool is_letter_or_digit(int byte)
{
    return is_digit(byte) || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           byte >= 0x80;
}

static bool is_one_of(int byte, const char *bytes)
{
    return byte > 0 && strchr(bytes, byte) != NULL;
}

/* These bytes always have a meaning. `$`, `=`, `'`, `<` and `>` have one only in some places. */
static bool is_syntax(int byte)
{
    return is_one_of(byte, "()[]{}|-~*%@:;\"");
}

static bool is_word_byte(const struct search_language *language, int byte)
{
    if (language == NULL) return is_letter_or_digit(byte) || byte == '_';
    if (byte <= ' ' || byte == 0x7f || words_is_separator(language, (char)byte)) return false;
    return is_letter_or_digit(byte) || (!is_syntax(byte) && !is_one_of(byte, "$=\\"));
}

int lexer_peek(const struct lexer *lexer, size_t ahead)
{
    size_t at = lexer->at + ahead;
    return at < lexer->text.size ? (uint8_t)lexer->text.data[at] : LEXER_END;
}

static bool is_escape(const struct lexer *lexer, size_t ahead)
{
    return lexer_peek(lexer, ahead) == '\\' && lexer_peek(lexer, ahead + 1) != LEXER_END;
}

/* Returns the size of the space above ASCII that begins `ahead`, or 0. It ends the reach of an
 * operator as any space does. The analyzer finds all other separators inside a word's run. */
static size_t wide_space_size(const struct lexer *lexer, size_t ahead)
{
    /* Unicode has spaces only behind these first bytes. */
    int byte = lexer_peek(lexer, ahead);
    if (byte != 0xc2 && (byte < 0xe1 || byte > 0xe3)) return 0;
    if (lexer->language != NULL && words_are_names(lexer->language)) return 0;
    struct combining_sequence sequence;
    size_t size =
        characters_take_sequence(bytes_from(lexer->text, lexer->at + ahead), false, &sequence);
    bool is_space =
        sequence.count == 1 && characters_class_of(sequence.points[0]) == CHARACTER_SPACE;
    return is_space ? size : 0;
}

/* Returns where the run of word bytes and escapes ends that begins `ahead`. */
static size_t run_end(const struct lexer *lexer, const struct search_language *language,
                      size_t ahead)
{
    for (;;) {
        if (is_word_byte(language, lexer_peek(lexer, ahead)) && wide_space_size(lexer, ahead) == 0)
            ahead++;
        else if (is_escape(lexer, ahead))
            ahead += 2;
        else
            return ahead;
    }
}

static size_t digits_end(const struct lexer *lexer, size_t ahead)
{
    while (ahead < NUMBER_SIZE_MAX && is_digit(lexer_peek(lexer, ahead))) ahead++;
    return ahead;
}

static bool continues_word(const struct lexer *lexer, size_t ahead)
{
    if (wide_space_size(lexer, ahead) > 0) return false;
    return is_word_byte(lexer->language, lexer_peek(lexer, ahead)) || is_escape(lexer, ahead);
}

/* Returns the end of a number that begins `ahead` and is no part of a longer word, or 0. */
static size_t number_end(const struct lexer *lexer, size_t ahead)
{
    if (lexer_peek(lexer, ahead) == '-') ahead++;
    if (!is_digit(lexer_peek(lexer, ahead))) return 0;
    ahead = digits_end(lexer, ahead);
    if (lexer_peek(lexer, ahead) == '.' && is_digit(lexer_peek(lexer, ahead + 1)))
        ahead = digits_end(lexer, ahead + 1);
    if (is_one_of(lexer_peek(lexer, ahead), "eE")) {
        size_t exponent = ahead + (is_one_of(lexer_peek(lexer, ahead + 1), "+-") ? 2 : 1);
        if (is_digit(lexer_peek(lexer, exponent))) ahead = digits_end(lexer, exponent);
    }
    return continues_word(lexer, ahead) ? 0 : ahead;
}

bool lexer_is_word(const struct lexer *lexer, size_t ahead)
{
    return continues_word(lexer, ahead) || number_end(lexer, ahead) > 0;
}

bool lexer_is_missing(const struct lexer *lexer)
{
    size_t size = strlen("ismissing");
    return lexer_peek(lexer, size) == '(' &&
           bytes_is_word(bytes_of(lexer->text.data + lexer->at, size), "ismissing");
}

/* Returns the place of the quote that closes the next byte, or 0. */
static size_t closing_quote(const struct lexer *lexer)
{
    int quote = lexer_peek(lexer, 0);
    for (size_t ahead = 1; lexer_peek(lexer, ahead) != LEXER_END; ahead++) {
        if (lexer_peek(lexer, ahead) == quote) return ahead;
        if (lexer_peek(lexer, ahead) == '\\') ahead++;
    }
    return 0;
}

static bool has_meaning(const struct lexer *lexer)
{
    int byte = lexer_peek(lexer, 0);
    if (byte == LEXER_END || continues_word(lexer, 0) || is_syntax(byte)) return true;
    if (byte == '$')
        return is_word_byte(NULL, lexer_peek(lexer, 1)) && wide_space_size(lexer, 1) == 0;
    if (byte == '=') return lexer_peek(lexer, 1) == '>';
    if (byte != '\'' || !lexer->has_single_quotes) return false;
    /* An apostrophe directly after a word opens no string. */
    if (lexer->at > 0 && is_letter_or_digit((uint8_t)lexer->text.data[lexer->at - 1])) return false;
    return closing_quote(lexer) > 0;
}

int lexer_skip_space(struct lexer *lexer)
{
    while (is_one_of(lexer_peek(lexer, 0), " \t\n\v\f\r,")) lexer->at++;
    return lexer_peek(lexer, 0);
}

int lexer_skip(struct lexer *lexer)
{
    while (!has_meaning(lexer)) lexer->at += MAX(wide_space_size(lexer, 0), 1);
    return lexer_peek(lexer, 0);
}

static struct bytes take(struct lexer *lexer, size_t size)
{
    struct bytes piece = bytes_of(lexer->text.data + lexer->at, size);
    lexer->at += size;
    return piece;
}

bool lexer_accept(struct lexer *lexer, const char *literal)
{
    size_t size = 0;
    for (; literal[size] != 0; size++) {
        if (lexer_peek(lexer, size) != literal[size]) return false;
    }
    lexer->at += size;
    return true;
}

static size_t word_end(const struct lexer *lexer, size_t ahead)
{
    size_t end = number_end(lexer, ahead);
    return end > 0 ? end : run_end(lexer, lexer->language, ahead);
}

struct bytes lexer_word(struct lexer *lexer)
{
    size_t size = word_end(lexer, 0);
    /* Libraries leave these unescaped in names and paths. Nobody who writes `Coca-Cola` wants what
     * lacks the second half. */
    while (size > 0 && lexer->language != NULL && is_one_of(lexer_peek(lexer, size), "-./") &&
           continues_word(lexer, size + 1))
        size = word_end(lexer, size + 1);
    return take(lexer, size);
}

struct bytes lexer_name(struct lexer *lexer)
{
    return take(lexer, run_end(lexer, NULL, 0));
}

struct bytes lexer_field_name(struct lexer *lexer)
{
    size_t size = run_end(lexer, NULL, 0);
    while (size > 0 && is_one_of(lexer_peek(lexer, size), ".-") &&
           is_word_byte(NULL, lexer_peek(lexer, size + 1)))
        size = run_end(lexer, NULL, size + 1);
    return take(lexer, size);
}

struct bytes lexer_number(struct lexer *lexer)
{
    size_t size = 0;
    while (is_letter_or_digit(lexer_peek(lexer, size)) || is_one_of(lexer_peek(lexer, size), "+-."))
        size++;
    return take(lexer, size);
}

bool lexer_quoted(struct lexer *lexer, struct bytes *content)
{
    size_t end = is_one_of(lexer_peek(lexer, 0), "\"'") ? closing_quote(lexer) : 0;
    if (end == 0) return false;
    *content = bytes_of(take(lexer, end + 1).data + 1, end - 1);
    return true;
}

void lexer_unescape(struct bytes text, struct buffer *into)
{
    char *room = buffer_reserve(into, text.size + 1);
    size_t size = 0;
    for (size_t at = 0; at < text.size; at++) {
        if (text.data[at] == '\\' && at + 1 < text.size &&
            !is_letter_or_digit((uint8_t)text.data[at + 1]))
            at++;
        room[size++] = text.data[at];
    }
    into->size += size;
}
