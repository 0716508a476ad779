/* The classes of characters and the foldings of a text, on utf8proc.
 *
 * A text is normalized one combining sequence at a time. So the memory is fixed, the time is
 * linear, a fault in the UTF-8 spoils nothing around it, and each result has its place in the
 * original, which a highlight needs. */
#include "search/characters.h"

#include "base/ensure.h"
#include <utf8proc.h>

/* A byte that is no UTF-8 stands for itself plus this, which is beyond Unicode. */
#define POINT_OF_BYTE 0x110000

#define DOTLESS_I        0x131
#define CAPITAL_DOTTED_I 0x130
#define DOT_ABOVE        0x307
#define TURNED_COMMA     0x2bb
#define APOSTROPHE       0x2bc
#define TATWEEL          0x640
#define FINAL_SIGMA      0x3c2
#define SIGMA            0x3c3
#define ZERO_WIDTH_SPACE 0x200b

/* ---- Code points ---- */

static bool is_between(int32_t point, int32_t first, int32_t last)
{
    return point >= first && point <= last;
}

static char ascii_lower(char byte)
{
    return byte >= 'A' && byte <= 'Z' ? (char)(byte + ('a' - 'A')) : byte;
}

/* Returns the size of the first character of a text that is not empty. */
static size_t read_point(struct bytes text, int32_t *point)
{
    *point = (uint8_t)text.data[0];
    if (*point < 0x80) return 1;
    utf8proc_ssize_t size =
        utf8proc_iterate((const uint8_t *)text.data, (utf8proc_ssize_t)text.size, point);
    if (size > 0) return (size_t)size;
    *point = POINT_OF_BYTE + (uint8_t)text.data[0];
    return 1;
}

static size_t write_point(int32_t point, char *room)
{
    if (point >= 0x80 && point < POINT_OF_BYTE)
        return (size_t)utf8proc_encode_char(point, (uint8_t *)room);
    *room = (char)(point & 0xff);
    return 1;
}

void characters_append_point(int32_t point, struct buffer *into)
{
    size_t size = write_point(point, buffer_reserve(into, 4));
    into->size += size;
}

/* ---- Classes ---- */

/* utf8proc knows no scripts, so these are Unicode's blocks. Korean has spaces, but its particles
 * cling to their nouns and it has no stemmer, so it is treated as Lucene's CJK analyzer does. */
static bool is_unspaced(int32_t point)
{
    static const int32_t blocks[][2] = {
        { 0x0e00, 0x0eff },   /* Thai, Lao */
        { 0x1000, 0x109f },   /* Myanmar */
        { 0x1100, 0x11ff },   /* Hangul's letters */
        { 0x1780, 0x17ff },   /* Khmer */
        { 0x1950, 0x19df },   /* Tai Le, New Tai Lue */
        { 0x1a20, 0x1aaf },   /* Tai Tham */
        { 0x2e80, 0xa4cf },   /* kana, Bopomofo, Han, Yi */
        { 0xa960, 0xa97f },   /* Hangul */
        { 0xa980, 0xa9ff },   /* Javanese, Myanmar */
        { 0xaa60, 0xaadf },   /* Myanmar, Tai Viet */
        { 0xac00, 0xd7ff },   /* Hangul's syllables */
        { 0xf900, 0xfaff },   /* Han */
        { 0x1aff0, 0x1b16f }, /* kana */
        { 0x20000, 0x3ffff }, /* Han */
    };
    for (size_t i = 0; i < COUNT_OF(blocks) && point >= blocks[i][0]; i++)
        if (point <= blocks[i][1]) return true;
    return false;
}

/* The pictographs below U+2300 are signs such as those for copyright, which cling to names. The
 * blocks from U+1F000 on have room for emoji that this Unicode does not know yet. */
static bool is_emoji(int32_t point, const utf8proc_property_t *property)
{
    return is_between(point, 0x1f000, 0x1faff) ||
           (point >= 0x2300 && property->boundclass == UTF8PROC_BOUNDCLASS_EXTENDED_PICTOGRAPHIC);
}

static bool is_punctuation(const utf8proc_property_t *property)
{
    return is_between(property->category, UTF8PROC_CATEGORY_PC, UTF8PROC_CATEGORY_SO);
}

enum character_class characters_class_of(int32_t point)
{
    if (point >= POINT_OF_BYTE) return CHARACTER_LETTER;
    if (point == ZERO_WIDTH_SPACE) return CHARACTER_BREAK;
    if (is_between(point, 0x1f3fb, 0x1f3ff)) return CHARACTER_IGNORED; /* an emoji's skin tone */
    if (point == TATWEEL) return CHARACTER_IGNORED; /* it only stretches an Arabic word */
    /* Unicode counts these as letters, but people type them as ASCII's apostrophe. */
    if (point == APOSTROPHE || point == TURNED_COMMA) return CHARACTER_PUNCTUATION;
    const utf8proc_property_t *property = utf8proc_get_property(point);
    if (is_emoji(point, property)) return CHARACTER_EMOJI;
    if (is_punctuation(property)) return CHARACTER_PUNCTUATION;
    switch (property->category) {
    case UTF8PROC_CATEGORY_ZS:
    case UTF8PROC_CATEGORY_ZL:
    case UTF8PROC_CATEGORY_ZP:
    case UTF8PROC_CATEGORY_CC: return CHARACTER_SPACE;
    case UTF8PROC_CATEGORY_CF:
    case UTF8PROC_CATEGORY_ME: return CHARACTER_IGNORED;
    case UTF8PROC_CATEGORY_ND: return CHARACTER_LETTER;
    case UTF8PROC_CATEGORY_MN:
    case UTF8PROC_CATEGORY_MC: return is_unspaced(point) ? CHARACTER_UNSPACED : CHARACTER_MARK;
    default: return is_unspaced(point) ? CHARACTER_UNSPACED : CHARACTER_LETTER;
    }
}

bool characters_begin_with_pause(struct bytes text)
{
    int32_t point;
    read_point(text, &point);
    switch (point) {
    case U'、':
    case U'。':
    case U'，':
    case U'；':
    case U'！':
    case U'？':
    case U'､':
    case U'｡': return true;
    default: return false;
    }
}

bool characters_is_half_of_flag(int32_t point)
{
    return is_between(point, 0x1f1e6, 0x1f1ff);
}

bool characters_begin_unspaced(struct bytes text)
{
    int32_t point = 0;
    if (text.size > 0) read_point(text, &point);
    enum character_class class = characters_class_of(point);
    return class == CHARACTER_UNSPACED || class == CHARACTER_EMOJI;
}

/* ---- Combining sequences ---- */

/* Besides marks, the vowels and finals of Hangul and the half-width voicing signs of kana compose
 * with what stands before them. An invisible character must not keep a mark from its letter. */
static bool extends_sequence(int32_t point)
{
    if (point < 0x80 || point >= POINT_OF_BYTE || point == ZERO_WIDTH_SPACE) return false;
    if (is_between(point, 0x1160, 0x11ff) || is_between(point, 0xff9e, 0xff9f)) return true;
    const utf8proc_property_t *property = utf8proc_get_property(point);
    return property->ignorable ||
           is_between(property->category, UTF8PROC_CATEGORY_MN, UTF8PROC_CATEGORY_ME);
}

/* Returns the size of the sequence whose first character has this size. */
static size_t sequence_size(struct bytes text, size_t size)
{
    for (size_t count = 1; count < SEQUENCE_CHARACTERS_MAX && size < text.size; count++) {
        int32_t point;
        size_t more = read_point(bytes_from(text, size), &point);
        if (!extends_sequence(point)) break;
        size += more;
    }
    return size;
}

static void decompose(struct bytes text, utf8proc_option_t options,
                      struct combining_sequence *sequence)
{
    utf8proc_ssize_t count =
        utf8proc_decompose((const uint8_t *)text.data, (utf8proc_ssize_t)text.size,
                           sequence->points, COUNT_OF(sequence->points), options);
    /* Only a later Unicode could fail here. The sequence then vanishes from texts and queries. */
    sequence->count = count < 0 || (size_t)count > COUNT_OF(sequence->points) ? 0 : (size_t)count;
}

static void compose(struct combining_sequence *sequence)
{
    if (sequence->count < 2) return;
    /* The lower case of the Turkish capital I with a dot is an i with a second dot. */
    if (sequence->points[0] == 'i' && sequence->points[1] == DOT_ABOVE) {
        sequence->count--;
        memmove(sequence->points + 1, sequence->points + 2,
                (sequence->count - 1) * sizeof(int32_t));
    }
    utf8proc_ssize_t count = utf8proc_normalize_utf32(
        sequence->points, (utf8proc_ssize_t)sequence->count, UTF8PROC_COMPOSE | UTF8PROC_STABLE);
    if (count >= 0) sequence->count = (size_t)count;
}

/* Most signs stay as they are, or the one for a trade mark would add "tm" to its word. The symbols
 * from U+2460 on that decompose are letters in circles and squares, and Han's radicals. */
static bool is_kept_sign(int32_t point)
{
    if (point < 0x80) return false;
    if (point == ZERO_WIDTH_SPACE) return true;
    const utf8proc_property_t *property = utf8proc_get_property(point);
    if (property->category == UTF8PROC_CATEGORY_SO) return point < 0x2460;
    return is_punctuation(property) && property->category != UTF8PROC_CATEGORY_PC;
}

size_t characters_take_sequence(struct bytes text, bool is_turkish,
                                struct combining_sequence *sequence)
{
    ensure(text.size > 0);
    int32_t first;
    size_t size = read_point(text, &first);
    sequence->count = 1;
    sequence->points[0] = first;
    if (first >= POINT_OF_BYTE || is_kept_sign(first)) return size;

    size = sequence_size(text, size);
    if (size == 1) {
        sequence->points[0] = (uint8_t)ascii_lower((char)first);
    } else {
        decompose(bytes_of(text.data, size),
                  UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE,
                  sequence);
    }
    if (is_turkish && first == 'I' && sequence->count == 1) sequence->points[0] = DOTLESS_I;
    compose(sequence);
    return size;
}

static void append_sequence(const struct combining_sequence *sequence, struct buffer *into)
{
    for (size_t i = 0; i < sequence->count; i++) characters_append_point(sequence->points[i], into);
}

/* Appends the ASCII with which a text begins, in lower case, and returns its size. It leaves out
 * the last byte before any other character, which may be a mark. */
static size_t append_ascii_lower(struct bytes text, struct buffer *into)
{
    size_t size = 0;
    while (size < text.size && (uint8_t)text.data[size] < 0x80) size++;
    if (size > 0 && size < text.size) size--;
    if (size == 0) return 0;
    char *room = buffer_reserve(into, size);
    for (size_t i = 0; i < size; i++) room[i] = ascii_lower(text.data[i]);
    into->size += size;
    return size;
}

void characters_append_folded(struct bytes text, bool is_turkish, struct buffer *into)
{
    struct combining_sequence sequence;
    while (text.size > 0) {
        if (!is_turkish) text = bytes_from(text, append_ascii_lower(text, into));
        if (text.size == 0) break;
        text = bytes_from(text, characters_take_sequence(text, is_turkish, &sequence));
        append_sequence(&sequence, into);
    }
}

/* ---- Accents ---- */

static bool is_latin_or_greek(int32_t point)
{
    return is_between(point, 'a', 'z') || is_between(point, 0xdf, 0x2af) ||
           is_between(point, 0x370, 0x3ff) || is_between(point, 0x1e00, 0x1fff);
}

/* Unicode does not decompose these letters, but whoever lacks their keys types them so. */
static const char *plain_spelling(int32_t point)
{
    switch (point) {
    case 0xe6: return "ae";
    case 0xf8: return "o";
    case 0x111: return "d";
    case 0x127: return "h";
    case DOTLESS_I: return "i";
    case 0x142: return "l";
    case 0x153: return "oe";
    case 0x167: return "t";
    default: return NULL;
    }
}

/* Writes a Latin or Greek letter without its accents, which never takes more bytes than it had. */
static size_t write_plain_letter(int32_t point, char *room)
{
    int32_t parts[4];
    utf8proc_ssize_t count =
        utf8proc_decompose_char(point, parts, COUNT_OF(parts), UTF8PROC_DECOMPOSE, NULL);
    if (count > 0 && (size_t)count <= COUNT_OF(parts)) point = parts[0];
    const char *spelling = plain_spelling(point);
    if (spelling == NULL) return write_point(point, room);
    size_t size = 0;
    for (; spelling[size] != '\0'; size++) room[size] = spelling[size];
    return size;
}

void characters_strip_accents(struct buffer *text, size_t start)
{
    size_t kept = start;
    bool loses_marks = false;
    for (size_t at = start; at < text->size;) {
        int32_t point;
        at += read_point(bytes_from(buffer_bytes(text), at), &point);
        if (loses_marks && point >= 0x80 && characters_class_of(point) == CHARACTER_MARK) continue;
        loses_marks = is_latin_or_greek(point);
        kept += loses_marks && point >= 0x80 ? write_plain_letter(point, text->data + kept)
                                             : write_point(point, text->data + kept);
        ensure(kept <= at);
    }
    text->size = kept;
}

void characters_append_sort_key(struct bytes text, struct buffer *into)
{
    text = bytes_from(text, append_ascii_lower(text, into));
    size_t start = into->size;
    characters_append_folded(text, false, into);
    characters_strip_accents(into, start);
}

/* ---- Case ---- */

void characters_append_tag(struct bytes text, struct buffer *into)
{
    struct combining_sequence sequence;
    while ((text = bytes_from(text, append_ascii_lower(text, into))).size > 0) {
        int32_t first;
        size_t size = read_point(text, &first);
        if (first >= POINT_OF_BYTE) {
            characters_append_point(first, into);
        } else {
            size = sequence_size(text, size);
            decompose(bytes_of(text.data, size), UTF8PROC_DECOMPOSE, &sequence);
            /* A capital sigma has two lower cases, by its place. Both are to find it. */
            for (size_t i = 0; i < sequence.count; i++) {
                int32_t point = sequence.points[i];
                sequence.points[i] = point == FINAL_SIGMA ? SIGMA : utf8proc_tolower(point);
            }
            compose(&sequence);
            append_sequence(&sequence, into);
        }
        text = bytes_from(text, size);
    }
}

void characters_append_lower(struct bytes text, struct buffer *into)
{
    while ((text = bytes_from(text, append_ascii_lower(text, into))).size > 0) {
        int32_t point;
        text = bytes_from(text, read_point(text, &point));
        characters_append_point(point < POINT_OF_BYTE ? utf8proc_tolower(point) : point, into);
        /* This is the only letter whose lower case is two code points. */
        if (point == CAPITAL_DOTTED_I) characters_append_point(DOT_ABOVE, into);
    }
}

void characters_append_upper(struct bytes text, struct buffer *into)
{
    while (text.size > 0) {
        int32_t point;
        text = bytes_from(text, read_point(text, &point));
        characters_append_point(point < POINT_OF_BYTE ? utf8proc_toupper(point) : point, into);
    }
}

/* ---- Versions ---- */

const char *characters_library_version(void)
{
    return utf8proc_version();
}

const char *characters_unicode_version(void)
{
    return utf8proc_unicode_version();
}
