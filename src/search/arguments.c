/* Reading the arguments of FT.CREATE and FT.SEARCH from left to right, and the errors of both. */
#include "search/arguments.h"

#include "base/number.h"
#include "base/text.h"
#include "search/words.h"
#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>

struct shown_text search_shown(struct bytes text)
{
    struct shown_text shown = { 0 };
    size_t at = 0;
    while (at < text.size) {
        const uint8_t *next = (const uint8_t *)text.data + at;
        size_t size = text_character_size(bytes_from(text, at));
        if (at + (size > 0 ? size : 1) + sizeof("...") > sizeof(shown.text)) {
            memcpy(shown.text + at, "...", sizeof("..."));
            break;
        }
        /* A terminal obeys U+0080 to U+009F as it does the control characters of ASCII. */
        bool is_control =
            next[0] < ' ' || next[0] == 0x7f || (size == 2 && next[0] == 0xc2 && next[1] < 0xa0);
        if (size == 0 || is_control) {
            shown.text[at++] = '?';
        } else {
            memcpy(shown.text + at, next, size);
            at += size;
        }
    }
    return shown;
}

bool search_fail(struct search_error *error, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    vsnprintf(error->text, sizeof(error->text), format, values);
    va_end(values);
    return false;
}

struct bytes arguments_peek(const struct arguments *arguments, size_t ahead)
{
    return ahead < arguments_left(arguments) ? arguments->argv[arguments->at + ahead] : BYTES_EMPTY;
}

bool arguments_accept(struct arguments *arguments, const char *keyword)
{
    if (!bytes_is_word(arguments_peek(arguments, 0), keyword)) return false;
    arguments->at++;
    return true;
}

int arguments_find_keyword(struct bytes word, const char *const *keywords)
{
    for (int i = 0; keywords[i] != NULL; i++) {
        if (bytes_is_word(word, keywords[i])) return i;
    }
    return -1;
}

int arguments_accept_any(struct arguments *arguments, const char *const *keywords)
{
    int index = arguments_find_keyword(arguments_peek(arguments, 0), keywords);
    if (index >= 0) arguments->at++;
    return index;
}

bool arguments_fail(struct arguments *arguments, const char *format, ...)
{
    char reason[200];
    va_list values;
    va_start(values, format);
    vsnprintf(reason, sizeof(reason), format, values);
    va_end(values);
    return search_fail(arguments->error, "%s (argument %zu)", reason,
                       arguments->first_number + arguments->at - 1);
}

bool arguments_refuse(struct arguments *arguments, const char *keyword)
{
    return arguments_fail(arguments, "Unsupported argument `%s`: Eir does not have it", keyword);
}

bool arguments_fail_unknown(struct arguments *arguments)
{
    struct bytes word = arguments->argv[arguments->at++];
    return arguments_fail(arguments, "Unknown argument `%s`", search_shown(word).text);
}

bool arguments_text(struct arguments *arguments, const char *keyword, struct bytes *value)
{
    *value = arguments_peek(arguments, 0);
    if (arguments_left(arguments) == 0)
        return arguments_fail(arguments, "Bad arguments for %s: a value is missing", keyword);
    arguments->at++;
    return true;
}

bool arguments_integer(struct arguments *arguments, const char *keyword, uint64_t min, uint64_t max,
                       uint64_t *value)
{
    struct bytes text;
    *value = 0;
    if (!arguments_text(arguments, keyword, &text)) return false;
    if (number_parse_unsigned(text, value) && *value >= min && *value <= max) return true;
    return arguments_fail(arguments,
                          "Bad arguments for %s: `%s` is no integer from %" PRIu64 " to %" PRIu64,
                          keyword, search_shown(text).text, min, max);
}

bool arguments_milliseconds(struct arguments *arguments, const char *keyword, uint64_t *value)
{
    struct bytes text;
    double number;
    *value = 0;
    if (!arguments_text(arguments, keyword, &text)) return false;
    if (!number_parse_double(text, &number) || !(number >= 0))
        return arguments_fail(arguments, "Bad arguments for %s: `%s` is no number of milliseconds",
                              keyword, search_shown(text).text);
    /* 49 days are as good as for ever, and can be added to any time. */
    *value = number < UINT32_MAX ? (uint64_t)ceil(number) : UINT32_MAX;
    return true;
}

bool arguments_double(struct arguments *arguments, const char *keyword, double *value)
{
    struct bytes text;
    if (!arguments_text(arguments, keyword, &text)) return false;
    if (number_parse_double(text, value)) return true;
    return arguments_fail(arguments, "Bad arguments for %s: `%s` is no number", keyword,
                          search_shown(text).text);
}

bool arguments_language(struct arguments *arguments, const char **name)
{
    struct bytes text;
    if (!arguments_text(arguments, "LANGUAGE", &text)) return false;
    *name = words_find_language(text);
    if (*name != NULL) return true;
    return arguments_fail(arguments, "Invalid language `%s`", search_shown(text).text);
}

bool arguments_list(struct arguments *arguments, const char *keyword, size_t max,
                    const struct bytes **list, size_t *count)
{
    uint64_t wanted;
    if (!arguments_integer(arguments, keyword, 0, max, &wanted)) return false;
    if (wanted > arguments_left(arguments)) {
        return arguments_fail(arguments,
                              "Bad arguments for %s: the count is %" PRIu64 ", but only %zu follow",
                              keyword, wanted, arguments_left(arguments));
    }
    *list = arguments->argv + arguments->at;
    *count = (size_t)wanted;
    arguments->at += *count;
    return true;
}

size_t arguments_total_size(const struct bytes *list, size_t count)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++) size += list[i].size;
    return size;
}
