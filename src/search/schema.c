/* The words of a definition: reading them into its struct, and writing them from it.
 *
 * What is written here is stored in snapshots and AOFs, so every later release must read it, and
 * no default may change. An option at its default is left out: valkey-search refuses several even
 * then, and two definitions that mean the same get the same words. */
#include "search/schema.h"

#include "base/digest.h"
#include "base/memory.h"
#include "base/number.h"
#include "types/json/path.h"
#include <math.h>

#define DEFAULT_M               16
#define DEFAULT_EF_CONSTRUCTION 200
#define DEFAULT_EPSILON         0.01

static const char *const type_names[] = { "TEXT", "TAG", "NUMERIC", "VECTOR", "GEO", NULL };
static const char *const element_names[] = { "FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16",
                                             "INT8",    "UINT8",   NULL };
static const char *const metric_names[] = { "L2", "IP", "COSINE", NULL };
/* In the order of the bits of enum search_index_flag. */
static const char *const index_flag_names[] = { "NOOFFSETS", "NOHL",          "NOFIELDS",
                                                "NOFREQS",   "MAXTEXTFIELDS", NULL };

/* Each of these would change results. */
static const char *const refused_options[] = { "TEMPORARY", "PAYLOAD_FIELD", "INDEXALL", NULL };
static const char *const refused_types[] = { "GEOSHAPE", NULL };

#define TYPE_BIT(type) (1u << (type))
#define TEXT_OR_TAG    (TYPE_BIT(FIELD_TEXT) | TYPE_BIT(FIELD_TAG))

/* The options of a field that are one word. SORTABLE, UNF and NOINDEX come after these. */
static const struct field_flag {
    const char *keyword;
    unsigned flag; /* 0: the word says what is the default */
    unsigned types;
} field_flags[] = {
    { "NOSTEM", FIELD_NOSTEM, TYPE_BIT(FIELD_TEXT) },
    { "CASESENSITIVE", FIELD_CASESENSITIVE, TYPE_BIT(FIELD_TAG) },
    { "WITHSUFFIXTRIE", FIELD_SUFFIXTRIE, TEXT_OR_TAG },
    { "NOSUFFIXTRIE", 0, TYPE_BIT(FIELD_TEXT) },
    { "INDEXEMPTY", FIELD_INDEXEMPTY, TEXT_OR_TAG },
    { "INDEXMISSING", FIELD_INDEXMISSING, ~0u },
};
#define FIELD_FLAG_COUNT (sizeof(field_flags) / sizeof(field_flags[0]))
static const char *const other_field_options[] = { "SORTABLE",  "UNF",      "NOINDEX", "WEIGHT",
                                                   "SEPARATOR", "PHONETIC", NULL };

const char *search_field_type_name(enum search_field_type type)
{
    return type_names[type];
}

const char *search_vector_type_name(enum vector_type type)
{
    return element_names[type];
}

const char *search_vector_metric_name(enum vector_metric metric)
{
    return metric_names[metric];
}

static char default_separator(const struct search_definition *definition)
{
    return definition->is_json ? 0 : ',';
}

size_t schema_place_of(const struct search_definition *definition, struct bytes name,
                       bool *is_there)
{
    size_t low = 0, high = definition->field_count;
    *is_there = false;
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = bytes_compare(definition->fields[definition->by_name[middle]].name, name);
        if (order == 0) *is_there = true;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- Reading a vector's options ---- */

static bool read_choice(struct arguments *arguments, const char *keyword, const char *const *names,
                        int *choice)
{
    struct bytes word;
    if (!arguments_text(arguments, keyword, &word)) return false;
    *choice = arguments_find_keyword(word, names);
    if (*choice >= 0) return true;
    return arguments_fail(arguments, "Bad arguments for %s: `%s` is not supported", keyword,
                          search_shown(word).text);
}

static bool read_count(struct arguments *arguments, const char *keyword, uint32_t min, uint32_t max,
                       uint32_t *count)
{
    uint64_t value;
    if (!arguments_integer(arguments, keyword, min, max, &value)) return false;
    *count = (uint32_t)value;
    return true;
}

static bool read_amount(struct arguments *arguments, const char *keyword, double *value)
{
    if (!arguments_double(arguments, keyword, value)) return false;
    if (*value >= 0 && isfinite(*value)) return true;
    return arguments_fail(arguments, "Bad arguments for %s: it is negative or infinite", keyword);
}

/* Reads an option that may be left out. */
static bool read_tuning(struct arguments *arguments, struct vector_options *vector)
{
    if (arguments_accept(arguments, "INITIAL_CAP"))
        return read_count(arguments, "INITIAL_CAP", 0, UINT32_MAX, &vector->initial_capacity);
    if (!vector->is_hnsw) {
        if (!arguments_accept(arguments, "BLOCK_SIZE")) return arguments_fail_unknown(arguments);
        return read_count(arguments, "BLOCK_SIZE", 1, UINT32_MAX, &vector->block_size);
    }
    if (arguments_accept(arguments, "M"))
        return read_count(arguments, "M", 1, UINT32_MAX, &vector->m);
    if (arguments_accept(arguments, "EF_CONSTRUCTION"))
        return read_count(arguments, "EF_CONSTRUCTION", 1, UINT32_MAX, &vector->ef_construction);
    if (arguments_accept(arguments, "EF_RUNTIME"))
        return read_count(arguments, "EF_RUNTIME", 1, UINT32_MAX, &vector->ef_runtime);
    if (arguments_accept(arguments, "EPSILON"))
        return read_amount(arguments, "EPSILON", &vector->epsilon);
    return arguments_fail_unknown(arguments);
}

static bool read_vector_pairs(struct arguments *pairs, struct vector_options *vector)
{
    int type = -1, metric = -1;
    while (arguments_left(pairs) > 0) {
        bool is_read;
        if (arguments_accept(pairs, "TYPE"))
            is_read = read_choice(pairs, "TYPE", element_names, &type);
        else if (arguments_accept(pairs, "DISTANCE_METRIC"))
            is_read = read_choice(pairs, "DISTANCE_METRIC", metric_names, &metric);
        else if (arguments_accept(pairs, "DIM"))
            is_read = read_count(pairs, "DIM", 1, SEARCH_DIMENSION_MAX, &vector->dimension);
        else
            is_read = read_tuning(pairs, vector);
        if (!is_read) return false;
    }
    if (type < 0) return arguments_fail(pairs, "Missing mandatory parameter: TYPE");
    if (vector->dimension == 0) return arguments_fail(pairs, "Missing mandatory parameter: DIM");
    if (metric < 0) return arguments_fail(pairs, "Missing mandatory parameter: DISTANCE_METRIC");
    if (vector->ef_runtime == VECTOR_USUAL_EF_RUNTIME) vector->ef_runtime = 0;
    vector->type = (enum vector_type)type;
    vector->metric = (enum vector_metric)metric;
    return true;
}

static bool read_vector(struct arguments *arguments, struct vector_options *vector)
{
    static const char *const algorithms[] = { "FLAT", "HNSW", NULL };
    int algorithm;
    if (!read_choice(arguments, "VECTOR", algorithms, &algorithm)) return false;
    *vector = (struct vector_options){ .is_hnsw = algorithm == 1,
                                       .m = DEFAULT_M,
                                       .ef_construction = DEFAULT_EF_CONSTRUCTION,
                                       .epsilon = DEFAULT_EPSILON };
    const struct bytes *list;
    size_t count;
    if (!arguments_list(arguments, algorithms[algorithm], 100, &list, &count)) return false;

    struct arguments pairs = *arguments;
    pairs.count = arguments->at;
    pairs.at = arguments->at - count;
    return read_vector_pairs(&pairs, vector);
}

/* ---- Reading fields ---- */

static bool is_type(struct bytes word)
{
    return arguments_find_keyword(word, type_names) >= 0 ||
           arguments_find_keyword(word, refused_types) >= 0;
}

/* A field may be called like an option. It is then told from one by the `AS name type` after it. */
static bool accept_option(struct arguments *arguments, const char *keyword)
{
    if (bytes_is_word(arguments_peek(arguments, 1), "AS") && is_type(arguments_peek(arguments, 3)))
        return false;
    return arguments_accept(arguments, keyword);
}

/* No value of an option is the name of a type, so `weight NUMERIC` is a field too. */
static bool accept_valued_option(struct arguments *arguments, const char *keyword)
{
    return !is_type(arguments_peek(arguments, 1)) && accept_option(arguments, keyword);
}

static bool accept_flag(struct arguments *arguments, struct search_field *field)
{
    for (size_t i = 0; i < FIELD_FLAG_COUNT; i++) {
        const struct field_flag *row = &field_flags[i];
        if (!(row->types & TYPE_BIT(field->type)) || !accept_option(arguments, row->keyword))
            continue;
        field->flags |= row->flag;
        return true;
    }
    return false;
}

static bool read_separator(struct arguments *arguments, struct search_field *field)
{
    struct bytes word;
    if (!arguments_text(arguments, "SEPARATOR", &word)) return false;
    if (word.size != 1) {
        return arguments_fail(arguments, "Tag separator must be a single character. Got `%s`",
                              search_shown(word).text);
    }
    field->separator = word.data[0];
    return true;
}

static bool read_field_options(struct arguments *arguments, struct search_field *field)
{
    bool is_text = field->type == FIELD_TEXT;
    for (;;) {
        if (is_text && accept_valued_option(arguments, "WEIGHT")) {
            if (!read_amount(arguments, "WEIGHT", &field->weight)) return false;
        } else if (is_text && accept_valued_option(arguments, "PHONETIC")) {
            return arguments_refuse(arguments, "PHONETIC");
        } else if (field->type == FIELD_TAG && accept_valued_option(arguments, "SEPARATOR")) {
            if (!read_separator(arguments, field)) return false;
        } else if (!accept_flag(arguments, field)) {
            break;
        }
    }
    for (;;) {
        if (accept_option(arguments, "NOINDEX")) {
            field->flags |= FIELD_NOINDEX;
        } else if (accept_option(arguments, "SORTABLE")) {
            field->flags |= FIELD_SORTABLE;
            if (accept_option(arguments, "UNF")) field->flags |= FIELD_UNF;
        } else {
            return true;
        }
    }
}

/* Whether SORTABLE alone means SORTABLE UNF for this field. */
static bool implies_unf(const struct search_field *field)
{
    return field->type == FIELD_NUMERIC || (field->flags & FIELD_CASESENSITIVE);
}

static bool read_type(struct arguments *arguments, struct search_field *field)
{
    if (arguments_left(arguments) == 0) {
        return arguments_fail(arguments, "Field `%s` does not have a type",
                              search_shown(field->name).text);
    }
    struct bytes word = arguments->argv[arguments->at++];
    int refused = arguments_find_keyword(word, refused_types);
    if (refused >= 0) return arguments_refuse(arguments, refused_types[refused]);
    int type = arguments_find_keyword(word, type_names);
    if (type < 0) {
        return arguments_fail(arguments, "Invalid field type for field `%s`",
                              search_shown(field->name).text);
    }
    field->type = (enum search_field_type)type;
    return true;
}

static bool read_path(struct arguments *arguments, struct search_field *field)
{
    field->path = memory_alloc_zero(sizeof(*field->path));
    if (!json_path_init(field->path, field->identifier, JSON_SYNTAX_CURRENT)) return true;
    return arguments_fail(arguments, "Invalid JSONPath `%s`", search_shown(field->identifier).text);
}

/* Makes room for one more field, which the definition owns from then on. */
static struct search_field *add_field(struct search_definition *definition, struct bytes name,
                                      size_t place)
{
    size_t count = definition->field_count++;
    if ((count & (count - 1)) == 0) {
        size_t capacity = count > 0 ? 2 * count : 1;
        definition->fields =
            memory_realloc(definition->fields, capacity * sizeof(*definition->fields));
        definition->by_name =
            memory_realloc(definition->by_name, capacity * sizeof(*definition->by_name));
    }
    uint16_t *by_name = definition->by_name;
    memmove(by_name + place + 1, by_name + place, (count - place) * sizeof(*by_name));
    by_name[place] = (uint16_t)count;
    definition->fields[count] = (struct search_field){ .name = name, .weight = 1 };
    return &definition->fields[count];
}

static bool number_text_field(struct search_definition *definition, struct arguments *arguments,
                              struct search_field *field)
{
    size_t before = 0;
    for (const struct search_field *other = definition->fields; other < field; other++)
        before += other->type == FIELD_TEXT;
    if (before == SEARCH_TEXT_FIELDS_MAX)
        return arguments_fail(arguments, "Schema is limited to %zu TEXT fields", before);
    field->text_index = (uint8_t)before;
    return true;
}

static bool read_field(struct search_definition *definition, struct arguments *arguments)
{
    struct bytes identifier = arguments->argv[arguments->at++];
    struct bytes name = identifier;
    if (arguments_accept(arguments, "AS") && !arguments_text(arguments, "AS", &name)) return false;
    if (definition->field_count == SEARCH_FIELDS_MAX)
        return arguments_fail(arguments, "Schema is limited to %d fields", SEARCH_FIELDS_MAX);
    bool is_there;
    size_t place = schema_place_of(definition, name, &is_there);
    if (is_there)
        return arguments_fail(arguments, "Duplicate field in schema - %s", search_shown(name).text);

    struct search_field *field = add_field(definition, name, place);
    field->identifier = identifier;
    if (definition->is_json && !read_path(arguments, field)) return false;
    if (!read_type(arguments, field)) return false;
    if (field->type == FIELD_TEXT && !number_text_field(definition, arguments, field)) return false;
    if (field->type == FIELD_TAG) field->separator = default_separator(definition);
    if (field->type == FIELD_VECTOR && !read_vector(arguments, &field->vector)) return false;
    if (!read_field_options(arguments, field)) return false;
    if ((field->flags & FIELD_SORTABLE) && implies_unf(field)) field->flags |= FIELD_UNF;
    return true;
}

bool schema_read_fields(struct search_definition *definition, struct arguments *arguments)
{
    if (arguments_left(arguments) == 0)
        return arguments_fail(arguments, "Fields arguments are missing");
    while (arguments_left(arguments) > 0) {
        if (!read_field(definition, arguments)) return false;
    }
    return true;
}

/* ---- Reading the options of the index ---- */

static bool read_prefixes(struct search_definition *definition, struct arguments *arguments)
{
    const struct bytes *list;
    size_t count;
    if (!arguments_list(arguments, "PREFIX", SEARCH_PREFIXES_MAX, &list, &count)) return false;
    definition->prefix_count = count > 0 ? count : 1;
    definition->prefixes =
        memory_realloc(definition->prefixes, definition->prefix_count * sizeof(*list));
    definition->prefixes[0] = BYTES_EMPTY;
    for (size_t i = 0; i < count; i++) definition->prefixes[i] = list[i];
    return true;
}

static bool read_punctuation(struct arguments *arguments, struct bytes *punctuation)
{
    if (!arguments_text(arguments, "PUNCTUATION", punctuation)) return false;
    bool is_valid = punctuation->size > 0 && punctuation->size <= 128;
    for (size_t i = 0; is_valid && i < punctuation->size; i++)
        is_valid = (uint8_t)punctuation->data[i] < 0x80;
    if (is_valid) return true;
    return arguments_fail(arguments, "Bad arguments for PUNCTUATION: give 1 to 128 bytes of ASCII");
}

static bool read_word_option(struct arguments *arguments, struct language_options *words)
{
    if (arguments_accept(arguments, "LANGUAGE")) return arguments_language(arguments, &words->name);
    if (arguments_accept(arguments, "PUNCTUATION"))
        return read_punctuation(arguments, &words->punctuation);
    if (arguments_accept(arguments, "MINSTEMSIZE"))
        return read_count(arguments, "MINSTEMSIZE", 1, UINT32_MAX, &words->stemmed_size_min);
    if (arguments_accept(arguments, "KEEPACCENTS")) {
        words->keeps_accents = true;
        return true;
    }
    if (arguments_accept(arguments, "NOSTOPWORDS")) {
        words->has_stop_words = true;
        words->stop_word_count = 0;
        return true;
    }
    if (!arguments_accept(arguments, "STOPWORDS")) return arguments_fail_unknown(arguments);
    words->has_stop_words = true;
    return arguments_list(arguments, "STOPWORDS", SEARCH_STOP_WORDS_MAX, &words->stop_words,
                          &words->stop_word_count);
}

static bool read_option(struct search_definition *definition, struct arguments *arguments)
{
    static const char *const key_types[] = { "HASH", "JSON", NULL };
    int choice = arguments_accept_any(arguments, refused_options);
    if (choice >= 0) return arguments_refuse(arguments, refused_options[choice]);

    choice = arguments_accept_any(arguments, index_flag_names);
    if (choice >= 0) {
        definition->flags |= 1u << choice;
    } else if (arguments_accept(arguments, "WITHOFFSETS")) {
        definition->flags &= ~(unsigned)INDEX_NOOFFSETS;
    } else if (arguments_accept(arguments, "SKIPINITIALSCAN")) {
        definition->skips_initial_scan = true;
    } else if (arguments_accept(arguments, "ON")) {
        if (!read_choice(arguments, "ON", key_types, &choice)) return false;
        definition->is_json = choice == 1;
    } else if (arguments_accept(arguments, "SCORE")) {
        if (!read_amount(arguments, "SCORE", &definition->score)) return false;
        if (definition->score > 1) return arguments_fail(arguments, "Invalid score: above 1");
    } else if (arguments_accept(arguments, "SCORE_FIELD")) {
        return arguments_text(arguments, "SCORE_FIELD", &definition->score_field);
    } else if (arguments_accept(arguments, "LANGUAGE_FIELD")) {
        return arguments_text(arguments, "LANGUAGE_FIELD", &definition->language_field);
    } else if (arguments_accept(arguments, "FILTER")) {
        if (!arguments_text(arguments, "FILTER", &definition->filter.text)) return false;
        if (definition->filter.text.size == 0)
            return arguments_fail(arguments, "Syntax error: FILTER is empty");
    } else if (arguments_accept(arguments, "PREFIX")) {
        return read_prefixes(definition, arguments);
    } else {
        return read_word_option(arguments, &definition->words);
    }
    return true;
}

bool schema_read(struct search_definition *definition, struct arguments *arguments)
{
    definition->score = 1;
    definition->score_field = definition->language_field = BYTES_EMPTY;
    definition->words.name = WORDS_DEFAULT_LANGUAGE;
    definition->words.stemmed_size_min = WORDS_STEMMED_SIZE_MIN;
    definition->prefixes = memory_alloc(sizeof(*definition->prefixes));
    definition->prefixes[definition->prefix_count++] = BYTES_EMPTY;

    if (!arguments_text(arguments, "FT.CREATE", &definition->name)) return false;
    while (!arguments_accept(arguments, "SCHEMA")) {
        if (arguments_left(arguments) == 0) return arguments_fail(arguments, "No schema found");
        if (!read_option(definition, arguments)) return false;
    }
    if (definition->flags & INDEX_NOOFFSETS) definition->flags |= INDEX_NOHL;
    return schema_read_fields(definition, arguments);
}

/* ---- Writing ---- */

struct writer {
    struct buffer texts;
    struct buffer words; /* struct bytes, whose data are set at the end */
};

static void put(struct writer *writer, struct bytes text)
{
    struct bytes word = { .size = text.size };
    buffer_append(&writer->texts, text);
    buffer_append(&writer->words, bytes_of(&word, sizeof(word)));
}

static void put_word(struct writer *writer, const char *word)
{
    put(writer, bytes_text(word));
}

static void put_text(struct writer *writer, const char *keyword, struct bytes value)
{
    put_word(writer, keyword);
    put(writer, value);
}

static void put_count(struct writer *writer, const char *keyword, uint64_t value)
{
    char text[NUMBER_TEXT_MAX];
    put_text(writer, keyword, bytes_of(text, number_print_unsigned(value, text)));
}

static void put_double(struct writer *writer, const char *keyword, double value)
{
    char text[NUMBER_DOUBLE_MAX];
    put_text(writer, keyword, bytes_of(text, number_print_double(value, text)));
}

static void put_list(struct writer *writer, const char *keyword, const struct bytes *list,
                     size_t count)
{
    put_count(writer, keyword, count);
    for (size_t i = 0; i < count; i++) put(writer, list[i]);
}

static void put_vector(struct writer *writer, const struct vector_options *vector)
{
    const struct {
        const char *keyword;
        uint32_t value, usual;
    } counts[] = {
        { "INITIAL_CAP", vector->initial_capacity, 0 },
        { "BLOCK_SIZE", vector->block_size, 0 },
        { "M", vector->m, DEFAULT_M },
        { "EF_CONSTRUCTION", vector->ef_construction, DEFAULT_EF_CONSTRUCTION },
        { "EF_RUNTIME", vector->ef_runtime, 0 },
    };
    size_t row_count = sizeof(counts) / sizeof(counts[0]);
    size_t pair_count = vector->epsilon != DEFAULT_EPSILON ? 4 : 3;
    for (size_t i = 0; i < row_count; i++) pair_count += counts[i].value != counts[i].usual;

    put_count(writer, vector->is_hnsw ? "HNSW" : "FLAT", 2 * pair_count);
    put_text(writer, "TYPE", bytes_text(element_names[vector->type]));
    put_count(writer, "DIM", vector->dimension);
    put_text(writer, "DISTANCE_METRIC", bytes_text(metric_names[vector->metric]));
    for (size_t i = 0; i < row_count; i++) {
        if (counts[i].value != counts[i].usual)
            put_count(writer, counts[i].keyword, counts[i].value);
    }
    if (vector->epsilon != DEFAULT_EPSILON) put_double(writer, "EPSILON", vector->epsilon);
}

static bool is_field_option(struct bytes word)
{
    for (size_t i = 0; i < FIELD_FLAG_COUNT; i++) {
        if (bytes_is_word(word, field_flags[i].keyword)) return true;
    }
    return arguments_find_keyword(word, other_field_options) >= 0;
}

static void put_field(struct writer *writer, const struct search_definition *definition,
                      const struct search_field *field)
{
    put(writer, field->identifier);
    if (!bytes_equal(field->name, field->identifier) || is_field_option(field->identifier))
        put_text(writer, "AS", field->name);
    put_word(writer, type_names[field->type]);

    if (field->type == FIELD_VECTOR) put_vector(writer, &field->vector);
    if (field->weight != 1) put_double(writer, "WEIGHT", field->weight);
    if (field->type == FIELD_TAG && field->separator != default_separator(definition))
        put_text(writer, "SEPARATOR", bytes_of(&field->separator, 1));
    for (size_t i = 0; i < FIELD_FLAG_COUNT; i++) {
        if (field->flags & field_flags[i].flag) put_word(writer, field_flags[i].keyword);
    }
    if (field->flags & FIELD_SORTABLE) put_word(writer, "SORTABLE");
    if ((field->flags & FIELD_UNF) && !implies_unf(field)) put_word(writer, "UNF");
    if (field->flags & FIELD_NOINDEX) put_word(writer, "NOINDEX");
}

static void put_options(struct writer *writer, const struct search_definition *definition)
{
    const struct language_options *words = &definition->words;
    put_text(writer, "ON", definition->is_json ? BYTES("JSON") : BYTES("HASH"));
    if (definition->prefix_count > 1 || definition->prefixes[0].size > 0)
        put_list(writer, "PREFIX", definition->prefixes, definition->prefix_count);
    if (definition->filter.text.size > 0) put_text(writer, "FILTER", definition->filter.text);
    if (strcmp(words->name, WORDS_DEFAULT_LANGUAGE) != 0)
        put_text(writer, "LANGUAGE", bytes_text(words->name));
    if (definition->language_field.size > 0)
        put_text(writer, "LANGUAGE_FIELD", definition->language_field);
    if (definition->score != 1) put_double(writer, "SCORE", definition->score);
    if (definition->score_field.size > 0) put_text(writer, "SCORE_FIELD", definition->score_field);
    if (words->has_stop_words)
        put_list(writer, "STOPWORDS", words->stop_words, words->stop_word_count);
    if (words->punctuation.size > 0) put_text(writer, "PUNCTUATION", words->punctuation);
    if (words->stemmed_size_min != WORDS_STEMMED_SIZE_MIN)
        put_count(writer, "MINSTEMSIZE", words->stemmed_size_min);
    if (words->keeps_accents) put_word(writer, "KEEPACCENTS");

    unsigned flags = definition->flags;
    if (flags & INDEX_NOOFFSETS) flags &= ~(unsigned)INDEX_NOHL;
    for (unsigned bit = 0; index_flag_names[bit] != NULL; bit++) {
        if (flags & 1u << bit) put_word(writer, index_flag_names[bit]);
    }
    if (definition->skips_initial_scan) put_word(writer, "SKIPINITIALSCAN");
}

void schema_write(const struct search_definition *from, struct search_definition *into)
{
    struct writer writer = { 0 };
    put(&writer, from->name);
    put_options(&writer, from);
    put_word(&writer, "SCHEMA");
    for (size_t i = 0; i < from->field_count; i++) put_field(&writer, from, &from->fields[i]);

    size_t size;
    into->texts = buffer_take(&writer.texts, &size);
    into->arguments = (void *)buffer_take(&writer.words, &size);
    into->argument_count = size / sizeof(*into->arguments);
    const char *text = into->texts;
    into->digest = 0;
    for (size_t i = 0; i < into->argument_count; i++) {
        into->arguments[i].data = text;
        text += into->arguments[i].size;
        into->digest = crc64(into->digest + into->arguments[i].size, into->arguments[i]);
    }
}
