/* Argument hints at the prompt. The typed words are matched against the command's syntax, and the
 * unmatched rest of the syntax is the hint.
 *
 * Adjacent optional arguments may come in any order, until a later required argument is typed. The
 * word at the cursor counts only once a space follows it. */
#include "tools/cli/hint.h"

#include "base/memory.h"
#include "base/number.h"
#include "resp/request.h"
#include "tools/cli/syntax.h"

/* The words that the user has typed and that are not yet matched against the command's syntax. */
struct hint_words {
    const struct bytes *at;
    size_t count;
};

enum fit {
    FIT_NONE,  /* the typed words do not match this argument of the command's syntax */
    FIT_PART,  /* the typed words match the start of an argument; the hint shows the rest */
    FIT_WHOLE, /* the typed words match the whole argument, and were consumed */
};

static void append_word(struct buffer *into, struct bytes word)
{
    if (word.size == 0) return;
    if (into->size > 0) buffer_append_byte(into, ' ');
    buffer_append(into, word);
}

static bool is_optional(const struct resp_value *argument)
{
    return cli_syntax_has_flag(argument, "optional");
}

static enum fit fit_all(const struct resp_value *arguments, struct hint_words *words,
                        struct buffer *rest);

/* Matches the first of the alternatives that accepts the word. */
static enum fit fit_one_of(const struct resp_value *choices, struct hint_words *words,
                           struct buffer *rest);

/* Whether a typed word can be an argument of this type. Only numeric types are checked. */
static bool suits(const char *type, struct bytes word)
{
    int64_t integer;
    double number;
    if (strcmp(type, "integer") == 0 || strcmp(type, "unix-time") == 0)
        return number_parse(word, &integer);
    return strcmp(type, "double") != 0 || number_parse_double(word, &number);
}

/* Matches the typed words against one occurrence of an argument of the command's syntax, ignoring
 * flags such as "multiple". */
static enum fit fit_once(const struct resp_value *argument, struct hint_words *words,
                         struct buffer *rest)
{
    const char *token = cli_syntax_text(argument, "token");
    const char *type = cli_syntax_text(argument, "type");
    const struct resp_value *parts = resp_value_find(argument, "arguments");
    if (*token != '\0') {
        if (!bytes_is_word(words->at[0], token)) return FIT_NONE;
        ++words->at;
        --words->count;
        if (strcmp(type, "pure-token") == 0) return FIT_WHOLE;
    }
    if (parts != NULL && strcmp(type, "oneof") == 0 && words->count > 0)
        return fit_one_of(parts, words, rest);
    if (parts != NULL) return fit_all(parts, words, rest);
    if (words->count == 0) {
        const char *shown = cli_syntax_text(argument, "display_text");
        append_word(rest, bytes_text(*shown != '\0' ? shown : cli_syntax_text(argument, "name")));
        return FIT_PART;
    }
    if (!suits(type, words->at[0])) return FIT_NONE;
    ++words->at;
    --words->count;
    return FIT_WHOLE;
}

static enum fit fit_one_of(const struct resp_value *choices, struct hint_words *words,
                           struct buffer *rest)
{
    for (size_t i = 0; i < choices->count; ++i) {
        struct hint_words left = *words;
        enum fit fit = fit_once(&choices->items[i], &left, rest);
        if (fit == FIT_NONE) continue;
        *words = left;
        return fit;
    }
    return FIT_NONE;
}

/* Matches the typed words against an argument of the command's syntax, with all its repetitions. */
static enum fit fit_argument(const struct resp_value *argument, struct hint_words *words,
                             struct buffer *rest)
{
    struct hint_words left = *words;
    enum fit fit = fit_once(argument, &left, rest);
    if (fit == FIT_NONE) return FIT_NONE;
    *words = left;
    if (!cli_syntax_has_flag(argument, "multiple")) return fit;
    while (fit == FIT_WHOLE && words->count > 0) {
        left = *words;
        fit = fit_once(argument, &left, rest);
        if (fit != FIT_NONE) *words = left;
    }
    /* This argument is complete if typed words remain: they belong to the command's later
     * arguments. */
    if (words->count > 0) return FIT_WHOLE;
    if (rest->size > 0) buffer_append_byte(rest, ' ');
    cli_syntax_append_repeat(argument, rest);
    return FIT_PART;
}

/* Finds the argument for the next word: an optional one from `next` on that was not given yet, or
 * the first required one after those. */
static enum fit fit_next(const struct resp_value *arguments, size_t next, bool *is_given,
                         struct hint_words *words, struct buffer *rest, size_t *found)
{
    for (size_t i = next; i < arguments->count; ++i) {
        const struct resp_value *argument = &arguments->items[i];
        enum fit fit = is_given[i] ? FIT_NONE : fit_argument(argument, words, rest);
        *found = i;
        if (fit != FIT_NONE) return fit;
        if (!is_optional(argument)) break;
    }
    return FIT_NONE;
}

static enum fit fit_all(const struct resp_value *arguments, struct hint_words *words,
                        struct buffer *rest)
{
    bool *is_given = memory_alloc_zero(arguments->count + 1);
    size_t next = 0;
    enum fit fit = FIT_WHOLE;
    while (words->count > 0 && fit == FIT_WHOLE) {
        size_t found = arguments->count;
        fit = fit_next(arguments, next, is_given, words, rest, &found);
        if (fit == FIT_NONE) break;
        is_given[found] = true;
        if (!is_optional(&arguments->items[found])) next = found + 1;
    }
    bool is_whole = true;
    for (size_t i = next; fit != FIT_NONE && words->count == 0 && i < arguments->count; ++i) {
        if (is_given[i]) continue;
        struct buffer text = { 0 };
        cli_syntax_append(&arguments->items[i], &text);
        append_word(rest, buffer_bytes(&text));
        buffer_fini(&text);
        is_whole = false;
    }
    memory_free(is_given);
    /* If the typed words have matched a required argument in this group of arguments, the remaining
     * words belong to the arguments after the group. */
    if (fit == FIT_NONE) return next > 0 && words->count > 0 ? FIT_WHOLE : FIT_NONE;
    return is_whole ? fit : FIT_PART;
}

/* Finds the command that the words start with, and consumes its name. NULL if there is none. */
static const struct resp_value *find_command(const struct resp_value *docs,
                                             struct hint_words *words)
{
    for (size_t i = 0; i + 1 < docs->count && words->count > 0; i += 2) {
        struct bytes name = docs->items[i].text;
        ptrdiff_t bar = bytes_index_of(name, '|');
        if (bar >= 0) name = bytes_from(name, (size_t)bar + 1);
        if (!bytes_equal_nocase(name, words->at[0])) continue;
        const struct resp_value *facts = &docs->items[i + 1];
        const struct resp_value *children = resp_value_find(facts, "subcommands");
        ++words->at;
        --words->count;
        return children != NULL ? find_command(children, words) : facts;
    }
    return NULL;
}

void cli_hint(const struct resp_value *docs, struct bytes line, struct buffer *into)
{
    struct request typed;
    request_init(&typed);
    bool is_whole = request_split_line(line, &typed);
    struct hint_words words = { .at = typed.argv, .count = typed.argc };
    if (is_whole && words.count > 0 && line.data[line.size - 1] != ' ') --words.count;
    const struct resp_value *facts = is_whole ? find_command(docs, &words) : NULL;
    const struct resp_value *arguments = facts != NULL ? resp_value_find(facts, "arguments") : NULL;
    if (arguments != NULL) {
        size_t size = into->size;
        fit_all(arguments, &words, into);
        /* Show no syntax hint if the user has typed too many arguments. */
        if (words.count > 0) into->size = size;
    }
    request_fini(&typed);
}
