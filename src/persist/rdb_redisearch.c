/* Translates the definitions in RediSearch's record ft_index0 into the words of FT.CREATE.
 *
 * The record is a row of items without any framing. So an index that Eir will refuse is still read
 * to its end, and after one that cannot be read, no further index can be found. */
#include "persist/rdb_search.h"

#include "index_format/draft.h"

#include <inttypes.h>

/* RediSearch 2.10 writes encoding 23, Redis 8.0 writes 24, and Redis 8.10 writes 27. */
enum { ENCODING_FIRST = 23, ENCODING_8_0, ENCODING_8_2, ENCODING_8_10 = 27 };

enum { TYPE_TEXT = 1, TYPE_NUMERIC = 2, TYPE_GEO = 4, TYPE_TAG = 8, TYPE_VECTOR = 16 };
enum { TYPE_GEOSHAPE = 32 };
enum { ALGORITHM_FLAT, ALGORITHM_HNSW, ALGORITHM_TIERED, ALGORITHM_SVS };
enum { HAS_STOP_WORDS = 0x8, HAS_SYNONYMS = 0x100, IS_TEMPORARY = 0x200 };
enum { OPTION_SORTABLE = 0x1, OPTION_NOINDEX = 0x4, OPTION_PHONETIC = 0x8, OPTION_UNF = 0x20 };
enum { TAG_KEEPS_CASE = 1 };

struct numbered {
    uint64_t number;
    const char *word;
};

/* clang-format off */
static const struct numbered flags_when_absent[] = {
    { 0x1, "NOOFFSETS" }, { 0x2, "NOFIELDS" }, { 0x10, "NOFREQS" }, { 0x40, "NOHL" }, { 0 } };
static const struct numbered flags_when_present[] = {
    { 0x80, "MAXTEXTFIELDS" }, { 0x1000, "SKIPINITIALSCAN" }, { 0 } };
static const struct numbered text_options[] = {
    { 0x2, "NOSTEM" }, { 0x40, "WITHSUFFIXTRIE" }, { 0x100, "INDEXEMPTY" }, { 0 } };
static const struct numbered tag_options[] = {
    { 0x40, "WITHSUFFIXTRIE" }, { 0x100, "INDEXEMPTY" }, { 0 } };
static const struct numbered field_options[] = {
    { 0x200, "INDEXMISSING" }, { OPTION_NOINDEX, "NOINDEX" }, { OPTION_SORTABLE, "SORTABLE" },
    { 0 } };
static const struct numbered elements[] = {
    { 0, "FLOAT32" }, { 1, "FLOAT64" }, { 2, "BFLOAT16" }, { 3, "FLOAT16" }, { 4, "INT8" },
    { 5, "UINT8" }, { 0 } };
static const struct numbered metrics[] = { { 0, "L2" }, { 1, "IP" }, { 2, "COSINE" }, { 0 } };
static const struct numbered languages[] = {
    { 0, "english" }, { 8, "french" }, { 9, "german" }, { 22, "spanish" }, { 0 } };
/* clang-format on */

/* Once it is lost, every item reads as zero or empty, so only loops need to test for that. */
struct item_reader {
    struct rdb_cursor cursor;
    unsigned encoding;
    bool is_lost;
    struct buffer room;
    struct index_draft draft;
};

/* ---- Items ---- */

static uint64_t take_number(struct item_reader *reader)
{
    uint64_t number = 0;
    reader->is_lost = reader->is_lost || rdb_take_unsigned(&reader->cursor, &number) != RDB_OK;
    return reader->is_lost ? 0 : number;
}

static void skip_numbers(struct item_reader *reader, unsigned count)
{
    while (count-- > 0) take_number(reader);
}

static double take_double(struct item_reader *reader)
{
    double number = 0;
    reader->is_lost = reader->is_lost || rdb_take_double(&reader->cursor, &number) != RDB_OK;
    return reader->is_lost ? 0 : number;
}

/* The string is borrowed until the next one is taken. */
static struct bytes take_string(struct item_reader *reader)
{
    struct bytes text = BYTES_EMPTY;
    reader->is_lost = reader->is_lost || rdb_take_tag(&reader->cursor, RDB_ITEM_STRING) != RDB_OK ||
                      rdb_take_string(&reader->cursor, &reader->room, &text) != RDB_OK;
    return reader->is_lost ? BYTES_EMPTY : text;
}

/* Takes a string to which a zero byte was added. */
static struct bytes take_text(struct item_reader *reader)
{
    struct bytes text = take_string(reader);
    reader->is_lost |= text.size == 0 || text.data[text.size - 1] != '\0';
    return reader->is_lost ? BYTES_EMPTY : bytes_of(text.data, text.size - 1);
}

static void take_list(struct item_reader *reader, struct bytes (*take)(struct item_reader *reader),
                      struct buffer *list)
{
    for (uint64_t left = take_number(reader); left > 0 && !reader->is_lost; left--)
        index_records_add(list, take(reader));
}

/* ---- Words ---- */

static void put_flags(struct buffer *list, const struct numbered *rows, uint64_t flags)
{
    for (; rows->word != NULL; rows++)
        if (flags & rows->number) draft_put_word(list, rows->word);
}

static void take_choice(struct item_reader *reader, struct buffer *list, const char *keyword,
                        const struct numbered *rows)
{
    uint64_t number = take_number(reader);
    while (rows->word != NULL && rows->number != number) rows++;
    if (rows->word != NULL)
        draft_put_text(list, keyword, bytes_text(rows->word));
    else
        draft_refuse(&reader->draft, "its %s is unknown: number %" PRIu64, keyword, number);
}

/* ---- Fields ---- */

/* INITIAL_CAP and BLOCK_SIZE have no effect in Eir, and are left out. */
static void take_vector(struct item_reader *reader)
{
    struct buffer pairs = { 0 };
    bool has_capacity = reader->encoding < ENCODING_8_2;
    skip_numbers(reader, 1); /* the bytes of a vector */
    uint64_t algorithm = take_number(reader);
    if (algorithm == ALGORITHM_TIERED) {
        algorithm = take_number(reader);
        reader->is_lost |= algorithm != ALGORITHM_HNSW && algorithm != ALGORITHM_SVS;
        skip_numbers(reader, 1); /* a threshold */
    } else {
        reader->is_lost |= algorithm != ALGORITHM_FLAT;
    }
    take_choice(reader, &pairs, "TYPE", elements);
    draft_put_count(&pairs, "DIM", take_number(reader));
    take_choice(reader, &pairs, "DISTANCE_METRIC", metrics);
    skip_numbers(reader, 1); /* whether a key may have several vectors */
    if (algorithm == ALGORITHM_FLAT) {
        skip_numbers(reader, has_capacity ? 2 : 0);
    } else if (algorithm == ALGORITHM_HNSW) {
        skip_numbers(reader, has_capacity ? 1 : 0);
        draft_put_count(&pairs, "M", take_number(reader));
        draft_put_count(&pairs, "EF_CONSTRUCTION", take_number(reader));
        draft_put_count(&pairs, "EF_RUNTIME", take_number(reader));
        if (!has_capacity) draft_put_double(&pairs, "EPSILON", take_double(reader));
        skip_numbers(reader, reader->encoding >= ENCODING_8_10 ? 1 : 0);
    } else {
        skip_numbers(reader, 5);
        take_double(reader);
        draft_refuse(&reader->draft, "the vector algorithm SVS is not supported");
    }
    draft_put_word(&reader->draft.fields, "VECTOR");
    draft_put_list(&reader->draft.fields, algorithm == ALGORITHM_FLAT ? "FLAT" : "HNSW", &pairs);
}

static void take_type(struct item_reader *reader, uint64_t type, uint64_t options)
{
    struct buffer *words = &reader->draft.fields;
    switch (type) {
    case TYPE_TEXT:
        draft_put_word(words, "TEXT");
        skip_numbers(reader, 1); /* its place among the TEXT fields */
        draft_put_double(words, "WEIGHT", take_double(reader));
        if (options & OPTION_PHONETIC) draft_put_text(words, "PHONETIC", BYTES("dm:en"));
        put_flags(words, text_options, options);
        break;
    case TYPE_TAG:
        draft_put_word(words, "TAG");
        if (take_number(reader) & TAG_KEEPS_CASE) draft_put_word(words, "CASESENSITIVE");
        draft_put_text(words, "SEPARATOR", take_string(reader));
        put_flags(words, tag_options, options);
        break;
    case TYPE_NUMERIC: draft_put_word(words, "NUMERIC"); break;
    case TYPE_VECTOR: take_vector(reader); break;
    case TYPE_GEO: draft_put_word(words, "GEO"); break;
    case TYPE_GEOSHAPE:
        draft_put_word(words, "GEOSHAPE");
        skip_numbers(reader, 1);
        break;
    default: reader->is_lost = true;
    }
}

static void take_field(struct item_reader *reader)
{
    struct buffer *words = &reader->draft.fields;
    struct buffer name = { 0 };
    buffer_append(&name, take_text(reader));
    bool has_identifier = take_number(reader) != 0;
    index_records_add(words, has_identifier ? take_text(reader) : buffer_bytes(&name));
    draft_put_text(words, "AS", buffer_bytes(&name));
    buffer_fini(&name);

    uint64_t type = take_number(reader);
    uint64_t options = take_number(reader);
    skip_numbers(reader, 1); /* its place among the sortable fields */
    take_type(reader, type, options);
    put_flags(words, field_options, options);
    if ((options & OPTION_SORTABLE) && (options & OPTION_UNF)) draft_put_word(words, "UNF");
}

/* ---- Indexes ---- */

static void take_key_rules(struct item_reader *reader)
{
    static const char *const optional[] = { "FILTER", "LANGUAGE_FIELD", "SCORE_FIELD",
                                            "PAYLOAD_FIELD" };
    struct buffer *words = &reader->draft.options;
    struct buffer prefixes = { 0 };
    draft_put_text(words, "ON", take_text(reader));
    take_list(reader, take_text, &prefixes);
    draft_put_list(words, "PREFIX", &prefixes);
    for (size_t i = 0; i < COUNT_OF(optional); i++)
        if (take_number(reader) != 0) draft_put_text(words, optional[i], take_text(reader));
    draft_put_double(words, "SCORE", take_double(reader));
    take_choice(reader, words, "LANGUAGE", languages);
    skip_numbers(reader, reader->encoding >= ENCODING_8_0 ? 1 : 0);
}

static void take_synonyms(struct item_reader *reader)
{
    for (uint64_t left = take_number(reader); left > 0 && !reader->is_lost; left--) {
        draft_refuse(&reader->draft, "synonyms are not supported");
        take_text(reader);
        for (uint64_t groups = take_number(reader); groups > 0 && !reader->is_lost; groups--)
            take_text(reader);
    }
}

static void take_index(struct item_reader *reader)
{
    struct index_draft *draft = &reader->draft;
    uint64_t flags = take_number(reader);
    put_flags(&draft->options, flags_when_absent, ~flags);
    put_flags(&draft->options, flags_when_present, flags);
    for (uint64_t left = take_number(reader); left > 0 && !reader->is_lost; left--)
        take_field(reader);
    take_key_rules(reader);
    if (flags & HAS_STOP_WORDS) {
        struct buffer stop_words = { 0 };
        take_list(reader, take_string, &stop_words);
        draft_put_list(&draft->options, "STOPWORDS", &stop_words);
    }
    if (flags & HAS_SYNONYMS) take_synonyms(reader);
    uint64_t idle_ms = take_number(reader);
    if (flags & IS_TEMPORARY) draft_put_count(&draft->options, "TEMPORARY", idle_ms / 1000);
    take_list(reader, take_text, &draft->aliases);
}

void rdb_redisearch_translate(struct bytes items, unsigned encoding, struct buffer *list)
{
    struct item_reader reader = { .cursor.input = items, .encoding = encoding };
    struct buffer text = { 0 };
    for (uint64_t left = take_number(&reader); left > 0 && !reader.is_lost; left--) {
        buffer_append(&reader.draft.name, take_text(&reader));
        reader.is_lost |= encoding < ENCODING_FIRST || encoding > ENCODING_8_10;
        take_index(&reader);
        /* Items that are left over show that some have been misread. */
        reader.is_lost |= left == 1 && reader.cursor.at < items.size;
        if (reader.is_lost) {
            reader.draft.obstacle[0] = '\0';
            draft_refuse(&reader.draft,
                         "it cannot be read (encoding %u), nor can %" PRIu64 " after it", encoding,
                         left - 1);
        }
        buffer_clear(&text);
        draft_finish(&reader.draft, INDEX_LOAD, &text);
        index_records_add(list, buffer_bytes(&text));
    }
    buffer_fini(&text);
    buffer_fini(&reader.room);
}
