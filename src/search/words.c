/* Cutting texts into words and tags, lower case, stop words and stems.
 *
 * Only ASCII separates words, so a text is cut byte by byte with one table, and Unicode is
 * consulted only for the case of the bytes above it. */
#include "search/words.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <libstemmer.h>
#include <stdlib.h>
#include <utf8proc.h>

/* No language has a longer word. Such a run of letters is its own stem, which bounds the memory
 * that the stemmer keeps. */
#define STEMMED_SIZE_MAX 256

enum byte_class {
    BYTE_PLAIN, /* part of a word, and its own lower case */
    BYTE_UPPER,
    BYTE_WIDE, /* above ASCII */
    BYTE_ESCAPE,
    BYTE_CONTROL, /* vanishes */
    BYTE_SEPARATOR,
};

struct search_language {
    const char *name;
    struct sb_stemmer *stemmer;   /* owned; NULL until the first stem is needed */
    struct search_language *next; /* owned; those that words_language_for_stems has made */
    uint32_t stemmed_size_min;
    uint8_t classes[256];     /* enum byte_class */
    struct bytes *stop_words; /* owned; sorted, and their texts lie in `stop_texts` */
    size_t stop_word_count;
    struct buffer stop_texts;
    /* For each first byte, a bit for each size that a stop word has. Most words need no search. */
    uint16_t stop_sizes[256];
};

static const char default_stop_words[] = "a an and are as at be but by for if in into is it no not "
                                         "of on or such that the their then there these they this "
                                         "to was will with";
#define DEFAULT_STOP_WORD_COUNT 33

/* ---- Lower case ---- */

static char ascii_lower(char byte)
{
    return byte >= 'A' && byte <= 'Z' ? (char)(byte + ('a' - 'A')) : byte;
}

/* Appends the first character of a text that begins above ASCII, and returns its size there. */
static size_t append_wide_lower(struct bytes text, struct buffer *into)
{
    utf8proc_int32_t point;
    utf8proc_ssize_t size =
        utf8proc_iterate((const uint8_t *)text.data, (utf8proc_ssize_t)text.size, &point);
    if (size <= 0) {
        buffer_append_byte(into, text.data[0]);
        return 1;
    }
    /* The capital I with a dot is the only letter whose lower case is two code points. */
    if (point == 0x130) {
        buffer_append_text(into, "i\xcc\x87");
        return (size_t)size;
    }
    uint8_t *room = (uint8_t *)buffer_reserve(into, 4);
    into->size += (size_t)utf8proc_encode_char(utf8proc_tolower(point), room);
    return (size_t)size;
}

void words_append_lower(struct bytes text, struct buffer *into)
{
    size_t at = 0;
    while (at < text.size) {
        char *room = buffer_reserve(into, text.size - at);
        size_t start = at;
        for (; at < text.size && (uint8_t)text.data[at] < 0x80; at++)
            *room++ = ascii_lower(text.data[at]);
        into->size += at - start;
        if (at < text.size) at += append_wide_lower(bytes_from(text, at), into);
    }
}

void words_append_upper(struct bytes text, struct buffer *into)
{
    while (text.size > 0) {
        utf8proc_int32_t point;
        utf8proc_ssize_t size =
            utf8proc_iterate((const uint8_t *)text.data, (utf8proc_ssize_t)text.size, &point);
        uint8_t *room = (uint8_t *)buffer_reserve(into, 4);
        *room = (uint8_t)text.data[0];
        into->size += size > 0 ? (size_t)utf8proc_encode_char(utf8proc_toupper(point), room) : 1;
        text = bytes_from(text, size > 0 ? (size_t)size : 1);
    }
}

/* ---- Languages ---- */

static bool is_space(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

static enum byte_class class_of(char byte, struct bytes punctuation)
{
    if ((uint8_t)byte >= 0x80) return BYTE_WIDE;
    if (byte == '\\') return BYTE_ESCAPE;
    if (is_space(byte)) return BYTE_SEPARATOR;
    if (punctuation.size > 0 && bytes_index_of(punctuation, byte) >= 0) return BYTE_SEPARATOR;
    if (byte < ' ' || byte == 0x7f) return BYTE_CONTROL;
    if (byte != ascii_lower(byte)) return BYTE_UPPER;

    bool is_plain = (byte >= 'a' && byte <= 'z') || (byte >= '0' && byte <= '9') || byte == '_';
    return is_plain || punctuation.size > 0 ? BYTE_PLAIN : BYTE_SEPARATOR;
}

static uint16_t size_bit(struct bytes word)
{
    return (uint16_t)(1u << (word.size % 16));
}

static int compare_words(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static void set_stop_words(struct search_language *language, const struct bytes *words,
                           size_t count)
{
    struct bytes *kept = memory_alloc((count + 1) * sizeof(*kept));
    size_t kept_count = 0;
    for (size_t i = 0; i < count; i++) {
        size_t before = language->stop_texts.size;
        words_append_lower(words[i], &language->stop_texts);
        if (words[i].size > 0) kept[kept_count++].size = language->stop_texts.size - before;
    }
    /* The texts may move while their buffer grows, so the pointers are set afterwards. */
    const char *text = language->stop_texts.data;
    for (size_t i = 0; i < kept_count; i++) {
        kept[i].data = text;
        language->stop_sizes[(uint8_t)text[0]] |= size_bit(kept[i]);
        text += kept[i].size;
    }
    qsort(kept, kept_count, sizeof(*kept), compare_words);
    language->stop_words = kept;
    language->stop_word_count = kept_count;
}

static void set_default_stop_words(struct search_language *language)
{
    struct bytes words[DEFAULT_STOP_WORD_COUNT];
    struct bytes rest = bytes_text(default_stop_words);
    size_t count = 0;
    while (count < DEFAULT_STOP_WORD_COUNT && bytes_next_part(&rest, ' ', &words[count])) count++;
    ensure(rest.size == 0);
    set_stop_words(language, words, count);
}

const char *words_find_language(struct bytes name)
{
    for (const char **known = sb_stemmer_list(); *known != NULL; known++) {
        if (bytes_is_word(name, *known)) return *known;
    }
    return NULL;
}

struct search_language *words_language_create(const struct language_options *options)
{
    struct search_language *language = memory_alloc_zero(sizeof(*language));
    language->name = options->name;
    language->stemmed_size_min = options->stemmed_size_min;
    for (unsigned byte = 0; byte < 256; byte++)
        language->classes[byte] = (uint8_t)class_of((char)byte, options->punctuation);

    if (options->has_stop_words)
        set_stop_words(language, options->stop_words, options->stop_word_count);
    else
        set_default_stop_words(language);
    return language;
}

void words_language_destroy(struct search_language *language)
{
    if (language == NULL) return;
    words_language_destroy(language->next);
    sb_stemmer_delete(language->stemmer);
    memory_free(language->stop_words);
    buffer_fini(&language->stop_texts);
    memory_free(language);
}

struct search_language *words_language_for_stems(struct search_language *language, const char *name)
{
    for (; name != NULL && strcmp(language->name, name) != 0; language = language->next) {
        if (language->next != NULL) continue;
        language->next = words_language_create(&(struct language_options){
            .name = name, .has_stop_words = true, .stemmed_size_min = language->stemmed_size_min });
    }
    return language;
}

bool words_is_separator(const struct search_language *language, char byte)
{
    return language->classes[(uint8_t)byte] == BYTE_SEPARATOR;
}

bool words_is_stop_word(const struct search_language *language, struct bytes word)
{
    if (word.size == 0 || !(language->stop_sizes[(uint8_t)word.data[0]] & size_bit(word)))
        return false;
    return bsearch(&word, language->stop_words, language->stop_word_count, sizeof(word),
                   compare_words) != NULL;
}

struct bytes words_stem(struct search_language *language, struct bytes word)
{
    if (word.size == 0 || word.size > STEMMED_SIZE_MAX) return word;
    if (language->stemmer == NULL) language->stemmer = sb_stemmer_new(language->name, "UTF_8");
    if (language->stemmer == NULL) return word;
    const sb_symbol *stem =
        sb_stemmer_stem(language->stemmer, (const sb_symbol *)word.data, (int)word.size);
    /* An algorithm may fail on a word, as the Greek one of libstemmer 2.2 does. It fails for the
     * query as for the document, so the word is found as it is written. */
    if (stem == NULL) return word;
    size_t size = (size_t)sb_stemmer_length(language->stemmer);
    return size > 0 ? bytes_of(stem, size) : word;
}

struct bytes words_indexed_stem(struct search_language *language, struct bytes word)
{
    if (word.size < language->stemmed_size_min) return BYTES_EMPTY;
    struct bytes stem = words_stem(language, word);
    return bytes_equal(stem, word) ? BYTES_EMPTY : stem;
}

/* ---- Cutting ---- */

/* Appends the word that begins at `at`, and returns the place of the separator that ends it. */
static size_t append_word(const struct search_language *language, struct bytes text, size_t at,
                          struct buffer *word)
{
    const uint8_t *data = (const uint8_t *)text.data;
    while (at < text.size) {
        size_t start = at;
        while (at < text.size && language->classes[data[at]] == BYTE_PLAIN) at++;
        if (at > start) buffer_append(word, bytes_of(data + start, at - start));
        if (at == text.size || language->classes[data[at]] == BYTE_SEPARATOR) break;

        if (language->classes[data[at]] == BYTE_ESCAPE && ++at == text.size) break;
        enum byte_class class = language->classes[data[at]];
        if (class == BYTE_WIDE)
            at += append_wide_lower(bytes_from(text, at), word);
        else if (class == BYTE_CONTROL)
            at++;
        else
            buffer_append_byte(word, ascii_lower(text.data[at++]));
    }
    return at;
}

bool words_next(const struct search_language *language, struct bytes *rest, struct buffer *word)
{
    while (rest->size > 0) {
        size_t at = 0;
        while (at < rest->size && words_is_separator(language, rest->data[at])) at++;
        word->size = 0;
        *rest = bytes_from(*rest, append_word(language, *rest, at, word));
        if (word->size > 0 && !words_is_stop_word(language, buffer_bytes(word))) return true;
    }
    return false;
}

bool words_next_tag(char separator, bool keeps_case, struct bytes *rest, struct buffer *tag)
{
    struct bytes part = *rest;
    if (rest->data == NULL) return false;
    if (separator == 0) {
        *rest = (struct bytes){ 0 };
    } else {
        if (!bytes_next_part(rest, separator, &part)) return false;
        while (part.size > 0 && is_space(part.data[0])) part = bytes_from(part, 1);
        while (part.size > 0 && is_space(part.data[part.size - 1])) part.size--;
    }
    tag->size = 0;
    if (keeps_case)
        buffer_append(tag, part);
    else
        words_append_lower(part, tag);
    return true;
}
