/* Fuzzes the cutting and stemming of words, in every language of libstemmer. A stem must not depend
 * on the words before it, or a query would miss its document. For the same reason, a word must not
 * depend on the text around it, nor on whether that text is composed.
 *
 * Random bytes are hardly ever letters of another script. So the input is also read as offsets into
 * the alphabet that its size chooses. */
#include "base/ensure.h"
#include "search/words.h"

#include <libstemmer.h>
#include <stdlib.h>
#include <utf8proc.h>

#define TEXT_SIZE_MAX 600

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct alphabet {
    int32_t first, count;
} alphabets[] = {
    { 'a', 26 },     /* Latin */
    { 0xe0, 160 },   /* Latin with accents */
    { 0x3ac, 35 },   /* Greek */
    { 0x430, 48 },   /* Cyrillic */
    { 0x561, 39 },   /* Armenian */
    { 0x5d0, 35 },   /* Hebrew */
    { 0x621, 50 },   /* Arabic */
    { 0x901, 77 },   /* Devanagari */
    { 0xb85, 73 },   /* Tamil */
    { 0x2c6, 200 },  /* accents that combine */
    { 0xe01, 91 },   /* Thai */
    { 0x1100, 255 }, /* the letters of Hangul */
    { 0x1f00, 255 }, /* ancient Greek */
    { 0x2000, 255 }, /* spaces, punctuation and invisible characters */
    { 0x3000, 255 }, /* kana */
    { 0x3300, 255 }, /* words in squares */
    { 0xfdf0, 255 }, /* ligatures of Arabic, and variation selectors */
    { 0xff00, 240 }, /* wide and narrow forms */
};

static void check_stems(struct search_language *language, struct bytes text)
{
    struct buffer stem = { 0 };
    struct word_cutter cutter;
    word_cutter_init(&cutter, language, text);
    for (struct word word; word_cutter_next(&cutter, &word);) {
        buffer_clear(&stem);
        buffer_append(&stem, words_stem(language, word.accented));
        ensure(stem.size > 0);
        (void)words_stem(language, text);
        ensure(bytes_equal(buffer_bytes(&stem), words_stem(language, word.accented)));
    }
    word_cutter_fini(&cutter);
    buffer_fini(&stem);
}

/* Appends the words, each after a space. */
static void list_words(const struct search_language *language, struct bytes text,
                       struct buffer *into)
{
    struct word_cutter cutter;
    word_cutter_init(&cutter, language, text);
    for (struct word word, last = { 0 }; word_cutter_next(&cutter, &word); last = word) {
        ensure(word.start >= last.start);
        ensure(word.end >= last.end);
        ensure(word.start < word.end);
        ensure(word.end <= text.size);
        ensure(word.text.size > 0);
        /* The index marks its other terms with capitals. */
        ensure(word.text.data[0] < 'A' || word.text.data[0] > 'Z');
        bool is_in_run = last.kind == WORD_RUN_START || last.kind == WORD_BIGRAM;
        ensure(word.kind != WORD_BIGRAM || (is_in_run && word.is_joined));
        ensure(last.kind != WORD_RUN_START || word.kind == WORD_BIGRAM);
        buffer_append_byte(into, ' ');
        buffer_append(into, word.text);
    }
    word_cutter_fini(&cutter);
}

static void expect_same_words(const struct search_language *language, struct bytes text,
                              struct bytes expected)
{
    struct buffer words = { 0 };
    list_words(language, text, &words);
    ensure(bytes_equal(buffer_bytes(&words), expected));
    buffer_fini(&words);
}

/* Beyond SEQUENCE_CHARACTERS_MAX marks in a row, the forms of a text may differ. */
static void check_decomposed(const struct search_language *language, struct bytes text,
                             struct bytes expected)
{
    uint8_t *decomposed = NULL;
    utf8proc_ssize_t size = utf8proc_map((const uint8_t *)text.data, (utf8proc_ssize_t)text.size,
                                         &decomposed, UTF8PROC_DECOMPOSE);
    /* Case folding makes a letter of the Greek subscript iota, which moves the marks behind it. */
    if (size > 0 && size <= SEQUENCE_CHARACTERS_MAX &&
        memmem(decomposed, (size_t)size, "\u0345", 2) == NULL)
        expect_same_words(language, bytes_of(decomposed, (size_t)size), expected);
    free(decomposed);
}

static void check_cutting(struct language_options options, struct bytes text)
{
    struct search_language *language = words_language_create(&options);
    struct buffer words = { 0 }, other = { 0 };
    list_words(language, text, &words);
    /* The Greek question mark always separates, but decomposes into ASCII's semicolon. */
    if (options.punctuation.size == 0) check_decomposed(language, text, buffer_bytes(&words));

    /* A soft hyphen vanishes, but keeps an ASCII word from the short way through the cutter. */
    for (size_t i = 0; i < text.size; i++) {
        buffer_append_byte(&other, text.data[i]);
        bool is_in_ascii = i + 1 < text.size && (uint8_t)(text.data[i] | text.data[i + 1]) < 0x80;
        if (is_in_ascii && text.data[i] != '\\') buffer_append_text(&other, "\u00ad");
    }
    expect_same_words(language, buffer_bytes(&other), buffer_bytes(&words));

    characters_append_tag(text, &other);
    characters_append_sort_key(text, &other);
    words_append_folded(language, text, &other);
    buffer_fini(&words);
    buffer_fini(&other);
    words_language_destroy(language);
}

static void check_options(struct bytes text)
{
    check_cutting((struct language_options){ .name = "english" }, text);
    check_cutting((struct language_options){ .name = "turkish", .keeps_accents = true }, text);
    check_cutting((struct language_options){ .name = "english", .punctuation = BYTES("_,xY") },
                  text);
}

static void spell(struct bytes input, struct buffer *into)
{
    const struct alphabet *alphabet = &alphabets[input.size % COUNT_OF(alphabets)];
    for (size_t i = 0; i < input.size; i++) {
        uint8_t byte = (uint8_t)input.data[i];
        int32_t point =
            byte == ' ' || byte == 'E' ? byte : alphabet->first + byte % alphabet->count;
        uint8_t *room = (uint8_t *)buffer_reserve(into, 4);
        into->size += (size_t)utf8proc_encode_char(point, room);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, MIN(size, (size_t)TEXT_SIZE_MAX));
    struct buffer spelled = { 0 };
    spell(input, &spelled);
    check_options(input);
    check_options(buffer_bytes(&spelled));
    for (const char **name = sb_stemmer_list(); *name != NULL; name++) {
        struct search_language *language =
            words_language_create(&(struct language_options){ .name = *name });
        check_stems(language, input);
        check_stems(language, buffer_bytes(&spelled));
        words_language_destroy(language);
    }
    buffer_fini(&spelled);
    return 0;
}
