/* Fuzzes the cutting and stemming of words, in every language of libstemmer. A stem must not depend
 * on the words before it, or a query would miss its document.
 *
 * Random bytes are hardly ever letters of another script. So the input is also read as offsets into
 * the alphabet that its size chooses. */
#include "base/ensure.h"
#include "search/words.h"

#include <libstemmer.h>
#include <utf8proc.h>

#define TEXT_SIZE_MAX 600

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct alphabet {
    int32_t first, count;
} alphabets[] = {
    { 'a', 26 },   /* Latin */
    { 0xe0, 160 }, /* Latin with accents */
    { 0x3ac, 35 }, /* Greek */
    { 0x430, 48 }, /* Cyrillic */
    { 0x561, 39 }, /* Armenian */
    { 0x5d0, 35 }, /* Hebrew */
    { 0x621, 50 }, /* Arabic */
    { 0x901, 77 }, /* Devanagari */
    { 0xb85, 73 }, /* Tamil */
};

static void check_text(struct search_language *language, struct bytes text)
{
    struct buffer word = { 0 }, stem = { 0 };
    for (struct bytes rest = text; words_next(language, &rest, &word);) {
        buffer_clear(&stem);
        buffer_append(&stem, words_stem(language, buffer_bytes(&word)));
        ensure(stem.size > 0);
        (void)words_stem(language, text);
        ensure(bytes_equal(buffer_bytes(&stem), words_stem(language, buffer_bytes(&word))));
    }
    buffer_fini(&word);
    buffer_fini(&stem);
}

static void spell(struct bytes input, struct buffer *into)
{
    const struct alphabet *alphabet = &alphabets[input.size % COUNT_OF(alphabets)];
    for (size_t i = 0; i < input.size; i++) {
        uint8_t byte = (uint8_t)input.data[i];
        int32_t point = byte == ' ' ? ' ' : alphabet->first + byte % alphabet->count;
        uint8_t *room = (uint8_t *)buffer_reserve(into, 4);
        into->size += (size_t)utf8proc_encode_char(point, room);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, MIN(size, (size_t)TEXT_SIZE_MAX));
    struct buffer spelled = { 0 };
    spell(input, &spelled);
    for (const char **name = sb_stemmer_list(); *name != NULL; name++) {
        struct search_language *language =
            words_language_create(&(struct language_options){ .name = *name });
        check_text(language, input);
        check_text(language, buffer_bytes(&spelled));
        words_language_destroy(language);
    }
    buffer_fini(&spelled);
    return 0;
}
