/* Cutting texts into words and tags; stop words and stems.
 *
 * A word that has only ASCII is cut with one table, and mostly not even copied. Any other goes
 * through characters.h, one combining sequence at a time. Both ways give the same words. */
#include "search/words.h"

#include "base/crc32c.h"
#include "base/ensure.h"
#include "base/memory.h"
#include <libstemmer.h>
#include <stdlib.h>

/* Raise this whenever some text gets other words, here or in characters.c. */
#define RULES_VERSION 2
/* No language has a longer word. Such a run of letters is its own stem, which bounds the memory
 * that the stemmer keeps. */
#define STEMMED_SIZE_MAX 256

enum byte_class {
    BYTE_PLAIN, /* part of a word, and its own lower case */
    BYTE_UPPER,
    BYTE_WIDE,   /* above ASCII, or a letter whose lower case is */
    BYTE_ESCAPE, /* the backslash, if the punctuation of an index lacks it */
    BYTE_SPACE,
    BYTE_PUNCTUATION,
};

struct search_language {
    const char *name;
    struct sb_stemmer *stemmer;   /* owned; NULL until the first stem is needed */
    struct search_language *next; /* owned; those that words_language_for_stems has made */
    struct buffer stem;           /* the latest, if it has lost accents */
    uint32_t stemmed_size_min;
    bool keeps_accents, has_names, is_turkish;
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

/* ---- Languages ---- */

static bool is_space(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

static bool is_lower_or_digit(int32_t point)
{
    return (point >= 'a' && point <= 'z') || (point >= '0' && point <= '9');
}

static enum byte_class class_of(char byte, struct bytes punctuation)
{
    if ((uint8_t)byte >= 0x80) return BYTE_WIDE;
    if (byte <= ' ' || byte == 0x7f) return BYTE_SPACE;
    if (punctuation.size > 0 && bytes_index_of(punctuation, byte) >= 0) return BYTE_PUNCTUATION;
    if (byte >= 'A' && byte <= 'Z') return BYTE_UPPER;
    if (is_lower_or_digit(byte) || byte == '_') return BYTE_PLAIN;
    if (punctuation.size == 0) return BYTE_PUNCTUATION;
    return byte == '\\' ? BYTE_ESCAPE : BYTE_PLAIN;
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
        characters_append_folded(words[i], language->is_turkish, &language->stop_texts);
        size_t size = language->stop_texts.size - before;
        if (size > 0) kept[kept_count++].size = size;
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
    for (unsigned byte = 0; byte < 256; byte++) {
        enum byte_class class = class_of((char)byte, options->punctuation);
        language->classes[byte] = options->has_names && class < BYTE_SPACE ? BYTE_PLAIN : class;
    }
    language->keeps_accents = options->keeps_accents;
    language->has_names = options->has_names;
    language->is_turkish = strcmp(options->name, "turkish") == 0;
    if (language->is_turkish && language->classes['I'] == BYTE_UPPER)
        language->classes['I'] = BYTE_WIDE;

    if (options->has_names) return language;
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
    buffer_fini(&language->stem);
    memory_free(language);
}

struct search_language *words_language_for_stems(struct search_language *language, const char *name)
{
    for (; name != NULL && strcmp(language->name, name) != 0; language = language->next) {
        if (language->next != NULL) continue;
        language->next = words_language_create(
            &(struct language_options){ .name = name,
                                        .has_stop_words = true,
                                        .stemmed_size_min = language->stemmed_size_min,
                                        .keeps_accents = language->keeps_accents,
                                        .has_names = language->has_names });
    }
    return language;
}

bool words_is_separator(const struct search_language *language, char byte)
{
    return language->classes[(uint8_t)byte] >= BYTE_SPACE;
}

bool words_are_names(const struct search_language *language)
{
    return language->has_names;
}

bool words_is_stop_word(const struct search_language *language, struct bytes word)
{
    if (word.size == 0 || !(language->stop_sizes[(uint8_t)word.data[0]] & size_bit(word)))
        return false;
    return bsearch(&word, language->stop_words, language->stop_word_count, sizeof(word),
                   compare_words) != NULL;
}

/* ---- Stems ---- */

static struct bytes stem_of(struct search_language *language, struct bytes word)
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

struct bytes words_stem(struct search_language *language, struct bytes word)
{
    if (language->has_names) return word;
    struct bytes stem = stem_of(language, word);
    size_t at = 0;
    while (at < stem.size && (uint8_t)stem.data[at] < 0x80) at++;
    if (at == stem.size || language->keeps_accents) return stem;
    buffer_trim(&language->stem, STEMMED_SIZE_MAX);
    buffer_append(&language->stem, stem);
    characters_strip_accents(&language->stem, 0);
    return buffer_bytes(&language->stem);
}

struct bytes words_accented_stem(struct search_language *language, const struct word *word)
{
    size_t size = word->accented.size;
    if (word->kind != WORD_SPACED || word->is_stop_word || size < language->stemmed_size_min ||
        size > STEMMED_SIZE_MAX)
        return BYTES_EMPTY;
    struct bytes stem = words_stem(language, word->accented);
    return bytes_equal(stem, word->text) ? BYTES_EMPTY : stem;
}

struct bytes words_indexed_stem(struct search_language *language, struct bytes word)
{
    bool is_stop_word = words_is_stop_word(language, word);
    return words_accented_stem(
        language, &(struct word){ .text = word, .accented = word, .is_stop_word = is_stop_word });
}

/* ---- Versions ---- */

/* Words that releases of Snowball stem differently, and common endings of its other scripts. */
static const char probe_words[] =
    "added adding universities pasted evening emergency organization geologist skis generously "
    "schülerinnen häuser mueller systeme ergebnisse l'installation jaloux ambiguë balais épouse "
    "informacion información revolucion divano dell'anno informações lichamelijke opgegeven "
    "naţiune națiune kattens öppenhet huset hestene taloissa házakban kitapları "
    "книгами ёлками ανθρώπους καλύτερος الكتابات लड़कियों புத்தகங்கள்";

struct words_versions words_versions(void)
{
    uint32_t digest = 0;
    for (const char **name = sb_stemmer_list(); *name != NULL; name++) {
        struct search_language *language = words_language_create(
            &(struct language_options){ .name = *name, .has_stop_words = true });
        digest = crc32c(digest, bytes_text(*name));
        struct bytes rest = bytes_text(probe_words), word;
        while (bytes_next_part(&rest, ' ', &word)) digest = crc32c(digest, stem_of(language, word));
        words_language_destroy(language);
    }
    return (struct words_versions){ RULES_VERSION, characters_library_version(),
                                    characters_unicode_version(), digest };
}

/* ---- Cutting ASCII ---- */

void word_cutter_init(struct word_cutter *cutter, const struct search_language *language,
                      struct bytes text)
{
    /* The arrays at the end are large, and most texts never need them. */
    memset(cutter, 0, offsetof(struct word_cutter, room));
    cutter->language = language;
    cutter->source = text;
    cutter->sequence_start = cutter->point_at = cutter->sequence.count = 0;
}

void word_cutter_fini(struct word_cutter *cutter)
{
    if (cutter->accented.data == NULL) return;
    buffer_fini(&cutter->text);
    buffer_fini(&cutter->accented);
}

/* Passes over ASCII's separators, and takes the word behind them if it has only ASCII. */
static bool take_ascii_word(struct word_cutter *cutter, struct word *word)
{
    const uint8_t *classes = cutter->language->classes;
    const uint8_t *data = (const uint8_t *)cutter->source.data;
    size_t at = cutter->at, size = cutter->source.size;
    for (; at < size && classes[data[at]] >= BYTE_SPACE; at++) {
        cutter->is_joined &= classes[data[at]] != BYTE_SPACE;
        cutter->run_point = 0;
    }
    size_t start = cutter->at = at;
    while (at < size && classes[data[at]] == BYTE_PLAIN) at++;
    bool has_upper = at < size && classes[data[at]] == BYTE_UPPER;
    while (has_upper && at < size && classes[data[at]] <= BYTE_UPPER) at++;
    if (at == start || (at < size && classes[data[at]] < BYTE_SPACE)) return false;

    struct bytes text = bytes_of(data + start, at - start);
    if (has_upper) {
        if (text.size > sizeof(cutter->room)) return false;
        for (size_t i = 0; i < text.size; i++) {
            uint8_t byte = data[start + i];
            cutter->room[i] = (char)(classes[byte] == BYTE_UPPER ? byte + ('a' - 'A') : byte);
        }
        text.data = cutter->room;
    }
    cutter->at = at;
    cutter->run_point = 0;
    *word = (struct word){ .text = text, .accented = text, .start = start, .end = at };
    return true;
}

/* ---- Cutting any text ---- */

/* A backslash is punctuation, so that the parts of a path are words. But libraries put one before
 * all punctuation, also before that which an index keeps inside its words. */
static enum character_class class_of_backslash(const struct word_cutter *cutter)
{
    if (cutter->at == cutter->source.size) return CHARACTER_PUNCTUATION;
    uint8_t next = (uint8_t)cutter->source.data[cutter->at];
    bool is_escape =
        cutter->language->classes[next] == BYTE_PLAIN && !is_lower_or_digit(next) && next != '_';
    return is_escape ? CHARACTER_IGNORED : CHARACTER_PUNCTUATION;
}

static enum character_class class_of_point(const struct word_cutter *cutter, int32_t point)
{
    if (point >= 0x80) return characters_class_of(point);
    /* A letter that the index has among its punctuation goes by its original case. */
    uint8_t original = (uint8_t)cutter->source.data[cutter->sequence_start];
    switch (
        cutter->language->classes[cutter->point_at == 0 && original < 0x80 ? original : point]) {
    case BYTE_SPACE: return CHARACTER_SPACE;
    case BYTE_PUNCTUATION: return CHARACTER_PUNCTUATION;
    case BYTE_ESCAPE: return class_of_backslash(cutter);
    default: return CHARACTER_LETTER;
    }
}

/* Tells the class of the next point, and does not take it. The end of the text is a space. */
static enum character_class peek(struct word_cutter *cutter)
{
    while (cutter->point_at == cutter->sequence.count) {
        if (cutter->at == cutter->source.size) return CHARACTER_SPACE;
        cutter->sequence_start = cutter->at;
        cutter->point_at = 0;
        cutter->at += characters_take_sequence(bytes_from(cutter->source, cutter->at),
                                               cutter->language->is_turkish, &cutter->sequence);
    }
    return class_of_point(cutter, cutter->sequence.points[cutter->point_at]);
}

static int32_t take_point(struct word_cutter *cutter)
{
    ensure(cutter->point_at < cutter->sequence.count);
    return cutter->sequence.points[cutter->point_at++];
}

static void take_letters(struct word_cutter *cutter, struct word *word)
{
    for (;;) {
        enum character_class class = peek(cutter);
        if (class == CHARACTER_IGNORED) {
            take_point(cutter);
            continue;
        }
        if (class != CHARACTER_LETTER && class != CHARACTER_MARK) break;
        characters_append_point(take_point(cutter), &cutter->accented);
        word->end = cutter->at;
    }
    cutter->run_point = 0;
    word->text = word->accented = buffer_bytes(&cutter->accented);
    if (cutter->language->keeps_accents) return;
    cutter->text.size = 0;
    buffer_append(&cutter->text, word->accented);
    characters_strip_accents(&cutter->text, 0);
    word->text = buffer_bytes(&cutter->text);
}

/* Thai and Khmer texts often have spaces of no width between their words, which nobody types. */
static bool continues_run(enum character_class class)
{
    return class == CHARACTER_IGNORED || class == CHARACTER_BREAK || class == CHARACTER_MARK;
}

static void take_character(struct word_cutter *cutter, bool is_unspaced, struct word *word)
{
    int32_t point = take_point(cutter);
    size_t start = word->start;
    word->end = cutter->at;
    word->kind = WORD_CHARACTER;
    if (is_unspaced && cutter->run_point != 0) {
        word->kind = WORD_BIGRAM;
        word->start = cutter->run_start;
        characters_append_point(cutter->run_point, &cutter->accented);
    } else if (is_unspaced) {
        while (continues_run(peek(cutter))) take_point(cutter);
        if (peek(cutter) == CHARACTER_UNSPACED) word->kind = WORD_RUN_START;
    }
    size_t first_size = cutter->accented.size;
    characters_append_point(point, &cutter->accented);
    if (characters_is_half_of_flag(point) && peek(cutter) == CHARACTER_EMOJI &&
        characters_is_half_of_flag(cutter->sequence.points[cutter->point_at])) {
        characters_append_point(take_point(cutter), &cutter->accented);
        word->end = cutter->at;
    }
    word->text = word->accented = buffer_bytes(&cutter->accented);
    word->character = bytes_from(word->text, first_size);
    cutter->run_point = is_unspaced ? point : 0;
    cutter->run_start = start;
}

/* Takes the word that the next point begins. False: it begins none, and is passed over. */
static bool take_any_word(struct word_cutter *cutter, struct word *word)
{
    enum character_class class = peek(cutter);
    cutter->accented.size = 0;
    *word = (struct word){ .start = cutter->sequence_start };
    if (class == CHARACTER_LETTER) {
        take_letters(cutter, word);
    } else if (class == CHARACTER_UNSPACED || class == CHARACTER_EMOJI) {
        take_character(cutter, class == CHARACTER_UNSPACED, word);
    } else {
        if (cutter->point_at < cutter->sequence.count) take_point(cutter);
        cutter->is_joined &=
            class != CHARACTER_SPACE &&
            !characters_begin_with_pause(bytes_from(cutter->source, cutter->sequence_start));
        if (!continues_run(class)) cutter->run_point = 0;
    }
    return word->text.size > 0;
}

/* A stop word is known by its accents, or the French for tea would be an English article. */
bool word_cutter_next(struct word_cutter *cutter, struct word *word)
{
    for (;;) {
        if (cutter->point_at == cutter->sequence.count) {
            if (take_ascii_word(cutter, word)) break;
            if (cutter->at == cutter->source.size) return false;
        }
        if (take_any_word(cutter, word)) break;
    }
    word->is_stop_word =
        word->kind <= WORD_CHARACTER && words_is_stop_word(cutter->language, word->accented);
    word->is_joined = cutter->is_joined;
    cutter->is_joined = true;
    return true;
}

void words_append_folded(const struct search_language *language, struct bytes text,
                         struct buffer *into)
{
    if (language->has_names) {
        buffer_append(into, text);
        return;
    }
    size_t start = into->size;
    characters_append_folded(text, language->is_turkish, into);
    if (!language->keeps_accents) characters_strip_accents(into, start);
}

/* ---- Tags ---- */

struct bytes words_trim_tag(struct bytes tag)
{
    while (tag.size > 0 && is_space(tag.data[0])) tag = bytes_from(tag, 1);
    while (tag.size > 0 && is_space(tag.data[tag.size - 1])) tag.size--;
    return tag;
}

bool words_next_tag(char separator, bool keeps_case, struct bytes *rest, struct buffer *tag)
{
    struct bytes part = *rest;
    if (rest->data == NULL) return false;
    if (separator == 0) {
        *rest = (struct bytes){ 0 };
    } else {
        if (!bytes_next_part(rest, separator, &part)) return false;
        part = words_trim_tag(part);
    }
    tag->size = 0;
    if (keeps_case)
        buffer_append(tag, part);
    else
        characters_append_tag(part, tag);
    return true;
}
