/* Lists of strings, in the form of the argv array that exec takes. */
#include "tools/local/words.h"

#include "base/memory.h"
#include <stdarg.h>
#include <stdio.h>

void words_fini(struct word_list *words)
{
    for (size_t i = 0; i < words->count; i++) memory_free(words->items[i]);
    memory_free(words->items);
    *words = (struct word_list){ 0 };
}

void words_adopt(struct word_list *words, char *word)
{
    words->items = memory_realloc(words->items, (words->count + 2) * sizeof(char *));
    words->items[words->count++] = word;
    words->items[words->count] = NULL;
}

void words_add(struct word_list *words, ...)
{
    va_list texts;
    va_start(texts, words);
    for (const char *text; (text = va_arg(texts, const char *)) != NULL;)
        words_adopt(words, memory_copy_text(text));
    va_end(texts);
}

static void append_quoted(struct buffer *line, const char *word)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "0123456789_@%+=:,./-";
    bool is_plain = word[0] != '\0' && word[strspn(word, plain)] == '\0';
    if (!is_plain) buffer_append_byte(line, '\'');
    for (; *word != '\0'; word++)
        buffer_append(line, *word == '\'' ? BYTES("'\"'\"'") : bytes_of(word, 1));
    if (!is_plain) buffer_append_byte(line, '\'');
}

char *words_quote(const struct word_list *words)
{
    struct buffer line = { 0 };
    size_t size;
    for (size_t i = 0; i < words->count; i++) {
        if (i > 0) buffer_append_byte(&line, ' ');
        append_quoted(&line, words->items[i]);
    }
    return buffer_take(&line, &size);
}

char *word_format_list(const char *format, va_list arguments)
{
    va_list again;
    va_copy(again, arguments);
    int size = vsnprintf(NULL, 0, format, arguments);
    size_t capacity = (size_t)MAX(size, 0) + 1;
    char *text = memory_alloc_zero(capacity);
    (void)vsnprintf(text, capacity, format, again);
    va_end(again);
    return text;
}

char *word_format(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = word_format_list(format, arguments);
    va_end(arguments);
    return text;
}
