/* Translates valkey-search's Schema, a message of Protocol Buffers, into the words of FT.CREATE.
 *
 * The shards of a cluster need equal definitions, though one may get an index from a snapshot, one
 * from FT.INTERNAL_UPDATE and one from FT.CREATE. So the fields are sorted by name, as snapshots
 * have them, and the defaults that the module writes out are left out. search/foreign.c brings an
 * FT.CREATE into the same form.
 *
 * A field with an unknown number may change results, so its index is refused. */
#include "index_format/valkey_schema.h"

#include "base/protobuf.h"
#include "base/units.h"
#include "index_format/draft.h"

#include <inttypes.h>
#include <stdlib.h>

/* The words of a definition may take 1 MiB, and their message is at most a few times as large. */
#define MESSAGE_SIZE_MAX (4 * MIB)

enum schema_field {
    SCHEMA_NAME = 1,
    SCHEMA_PREFIX,
    SCHEMA_KEY_TYPE,
    SCHEMA_LANGUAGE,
    SCHEMA_SCORE,
    SCHEMA_ATTRIBUTE,
    SCHEMA_STATISTICS,
    SCHEMA_DATABASE,
    SCHEMA_PUNCTUATION,
    SCHEMA_WITH_OFFSETS,
    SCHEMA_STOP_WORD,
    SCHEMA_STEM_SIZE,
    SCHEMA_SKIPS_SCAN,
    SCHEMA_SCORE_FIELD,
};
enum { ATTRIBUTE_NAME = 1, ATTRIBUTE_IDENTIFIER, ATTRIBUTE_KIND };
enum { KIND_VECTOR = 1, KIND_NUMERIC, KIND_TAG, KIND_TEXT };
enum { TAG_SEPARATOR = 1, TAG_KEEPS_CASE };
enum { TEXT_SUFFIX_TRIE = 1, TEXT_NOSTEM, TEXT_WEIGHT };
enum { VECTOR_DIMENSION = 1, VECTOR_METRIC = 3, VECTOR_TYPE, VECTOR_HNSW = 6, VECTOR_FLAT };
enum { HNSW_M = 1, HNSW_EF_CONSTRUCTION, HNSW_EF_RUNTIME };

static const char default_punctuation[] = ",.<>{}[]\"':;!@#$%^&*()-+=~/\\|?";
static const char *const default_stop_words[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with",
};

/* The last value of each field, by its number. An absent field is all zero. */
struct last_fields {
    struct protobuf_field at[SCHEMA_SCORE_FIELD + 1];
};

static struct last_fields read_message(struct index_draft *draft, struct bytes rest,
                                       uint64_t number_max)
{
    struct last_fields message = { 0 };
    for (struct protobuf_field field; protobuf_next(&rest, &field);) {
        if (field.number <= number_max)
            message.at[field.number] = field;
        else
            draft_refuse(draft, "it has an option of a later release of valkey-search");
    }
    if (rest.size > 0) draft_refuse(draft, "its definition is damaged");
    return message;
}

/* The names of an enumeration begin at 1. */
static void put_choice(struct index_draft *draft, struct buffer *list, const char *keyword,
                       uint64_t value, const char *const *names)
{
    size_t count = 0;
    while (names[count] != NULL) count++;
    if (value >= 1 && value <= count)
        draft_put_text(list, keyword, bytes_text(names[value - 1]));
    else
        draft_refuse(draft, "its %s is unknown: number %" PRIu64, keyword, value);
}

/* ---- Attributes ---- */

/* INITIAL_CAP and BLOCK_SIZE have no effect in Eir, and are left out. */
static void put_vector(struct index_draft *draft, struct bytes content)
{
    static const char *const types[] = { "FLOAT32", NULL };
    static const char *const metrics[] = { "L2", "IP", "COSINE", NULL };
    static const char *const tunings[] = { NULL, "M", "EF_CONSTRUCTION", "EF_RUNTIME" };
    struct last_fields vector = read_message(draft, content, VECTOR_FLAT);
    struct last_fields hnsw = read_message(draft, vector.at[VECTOR_HNSW].text, HNSW_EF_RUNTIME);
    struct buffer pairs = { 0 };
    put_choice(draft, &pairs, "TYPE", vector.at[VECTOR_TYPE].value, types);
    draft_put_count(&pairs, "DIM", vector.at[VECTOR_DIMENSION].value);
    put_choice(draft, &pairs, "DISTANCE_METRIC", vector.at[VECTOR_METRIC].value, metrics);
    for (size_t i = HNSW_M; i <= HNSW_EF_RUNTIME; i++)
        if (hnsw.at[i].value != 0) draft_put_count(&pairs, tunings[i], hnsw.at[i].value);
    draft_put_word(&draft->fields, "VECTOR");
    draft_put_list(&draft->fields, vector.at[VECTOR_HNSW].number != 0 ? "HNSW" : "FLAT", &pairs);
}

static void put_tag(struct index_draft *draft, struct bytes content)
{
    struct last_fields tag = read_message(draft, content, TAG_KEEPS_CASE);
    struct bytes separator = tag.at[TAG_SEPARATOR].text;
    draft_put_word(&draft->fields, "TAG");
    draft_put_text(&draft->fields, "SEPARATOR", separator.size > 0 ? separator : BYTES(","));
    if (tag.at[TAG_KEEPS_CASE].value) draft_put_word(&draft->fields, "CASESENSITIVE");
}

static void put_text(struct index_draft *draft, struct bytes content)
{
    struct last_fields text = read_message(draft, content, TEXT_WEIGHT);
    double weight;
    memcpy(&weight, &text.at[TEXT_WEIGHT].value, sizeof(weight));
    draft_put_word(&draft->fields, "TEXT");
    if (text.at[TEXT_WEIGHT].value != 0) draft_put_double(&draft->fields, "WEIGHT", weight);
    if (text.at[TEXT_NOSTEM].value) draft_put_word(&draft->fields, "NOSTEM");
    if (text.at[TEXT_SUFFIX_TRIE].value) draft_put_word(&draft->fields, "WITHSUFFIXTRIE");
}

struct attribute {
    struct bytes name, identifier, kind;
};

/* Returns whether the attribute is a TEXT. */
static bool put_attribute(struct index_draft *draft, const struct attribute *attribute)
{
    struct last_fields kind = read_message(draft, attribute->kind, KIND_TEXT);
    index_records_add(&draft->fields, attribute->identifier);
    draft_put_text(&draft->fields, "AS", attribute->name);
    if (kind.at[KIND_TEXT].number != 0)
        put_text(draft, kind.at[KIND_TEXT].text);
    else if (kind.at[KIND_VECTOR].number != 0)
        put_vector(draft, kind.at[KIND_VECTOR].text);
    else if (kind.at[KIND_TAG].number != 0)
        put_tag(draft, kind.at[KIND_TAG].text);
    else if (kind.at[KIND_NUMERIC].number != 0)
        draft_put_word(&draft->fields, "NUMERIC");
    else
        draft_refuse(draft, "a field has no type");
    return kind.at[KIND_TEXT].number != 0;
}

static int compare_attributes(const void *first, const void *second)
{
    return bytes_compare(((const struct attribute *)first)->name,
                         ((const struct attribute *)second)->name);
}

/* Returns whether any of them is a TEXT. */
static bool put_attributes(struct index_draft *draft, struct bytes rest)
{
    struct buffer array = { 0 };
    for (struct protobuf_field field; protobuf_next(&rest, &field);) {
        if (field.number != SCHEMA_ATTRIBUTE) continue;
        struct last_fields read = read_message(draft, field.text, ATTRIBUTE_KIND);
        struct attribute attribute = { read.at[ATTRIBUTE_NAME].text,
                                       read.at[ATTRIBUTE_IDENTIFIER].text,
                                       read.at[ATTRIBUTE_KIND].text };
        if (attribute.name.size > 0 && attribute.identifier.size > 0)
            buffer_append(&array, bytes_of(&attribute, sizeof(attribute)));
        else
            draft_refuse(draft, "a field has no name");
    }
    struct attribute *attributes = (void *)array.data;
    size_t count = array.size / sizeof(*attributes);
    if (count > 0) qsort(attributes, count, sizeof(*attributes), compare_attributes);
    bool has_text = false;
    for (size_t i = 0; i < count; i++) has_text |= put_attribute(draft, &attributes[i]);
    buffer_fini(&array);
    return has_text;
}

/* ---- Options ---- */

static void put_repeated(struct index_draft *draft, const char *keyword, struct bytes rest,
                         uint64_t number)
{
    struct buffer words = { 0 };
    for (struct protobuf_field field; protobuf_next(&rest, &field);)
        if (field.number == number) index_records_add(&words, field.text);
    draft_put_list(&draft->options, keyword, &words);
}

static bool has_default_stop_words(struct bytes rest)
{
    uint64_t seen = 0;
    for (struct protobuf_field field; protobuf_next(&rest, &field);) {
        if (field.number != SCHEMA_STOP_WORD) continue;
        size_t i = 0;
        while (i < COUNT_OF(default_stop_words) &&
               !bytes_equal(field.text, bytes_text(default_stop_words[i])))
            i++;
        seen |= UINT64_C(1) << i;
    }
    return seen == (UINT64_C(1) << COUNT_OF(default_stop_words)) - 1;
}

static void put_word_options(struct index_draft *draft, const struct last_fields *schema,
                             struct bytes message)
{
    static const char *const languages[] = { "english", NULL };
    struct buffer *options = &draft->options;
    struct bytes punctuation = schema->at[SCHEMA_PUNCTUATION].text;
    if (schema->at[SCHEMA_LANGUAGE].value != 0)
        put_choice(draft, options, "LANGUAGE", schema->at[SCHEMA_LANGUAGE].value, languages);
    if (!has_default_stop_words(message))
        put_repeated(draft, "STOPWORDS", message, SCHEMA_STOP_WORD);
    if (punctuation.size > 0 && !bytes_equal(punctuation, bytes_text(default_punctuation)))
        draft_put_text(options, "PUNCTUATION", punctuation);
    if (schema->at[SCHEMA_STEM_SIZE].value != 0)
        draft_put_count(options, "MINSTEMSIZE", schema->at[SCHEMA_STEM_SIZE].value);
    if (!schema->at[SCHEMA_WITH_OFFSETS].value) draft_put_word(options, "NOOFFSETS");
}

static void put_options(struct index_draft *draft, const struct last_fields *schema,
                        struct bytes message)
{
    static const char *const key_types[] = { "HASH", "JSON", NULL };
    struct buffer *options = &draft->options;
    put_choice(draft, options, "ON", schema->at[SCHEMA_KEY_TYPE].value, key_types);
    put_repeated(draft, "PREFIX", message, SCHEMA_PREFIX);
    uint32_t score_bits = (uint32_t)schema->at[SCHEMA_SCORE].value;
    float score;
    memcpy(&score, &score_bits, sizeof(score));
    if (score_bits != 0) draft_put_double(options, "SCORE", (double)score);
    if (schema->at[SCHEMA_SCORE_FIELD].text.size > 0)
        draft_put_text(options, "SCORE_FIELD", schema->at[SCHEMA_SCORE_FIELD].text);
    if (schema->at[SCHEMA_SKIPS_SCAN].value) draft_put_word(options, "SKIPINITIALSCAN");
}

void valkey_schema_translate(struct bytes message, enum index_verb verb, struct buffer *into)
{
    struct index_draft draft = { 0 };
    struct last_fields schema = read_message(&draft, message, SCHEMA_SCORE_FIELD);
    buffer_append(&draft.name, schema.at[SCHEMA_NAME].text);
    draft.db = (uint32_t)MIN(schema.at[SCHEMA_DATABASE].value, (uint64_t)INT32_MAX);
    if (draft.name.size == 0) draft_refuse(&draft, "it has no name");
    if (message.size > MESSAGE_SIZE_MAX) draft_refuse(&draft, "it is too large");
    if (draft.obstacle[0] == '\0') {
        put_options(&draft, &schema, message);
        /* Release 1.0 has neither TEXT nor options for words, so their absence says nothing. */
        bool has_text = put_attributes(&draft, message);
        if (has_text || schema.at[SCHEMA_PUNCTUATION].number != 0)
            put_word_options(&draft, &schema, message);
    }
    draft_finish(&draft, verb, into);
}
