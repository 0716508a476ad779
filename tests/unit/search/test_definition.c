/* Reading FT.CREATE and FT.ALTER, and the form in which a definition is stored. */
#include "base/prng.h"
#include "spoken.h"

#define FLAT "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"

static struct search_definition *define(const char *line)
{
    struct search_error error = { "" };
    struct search_definition *definition = spoken_define(bytes_text(line), &error);
    ck_assert_msg(definition != NULL, "%s: %s", line, error.text);
    return definition;
}

static struct search_definition *alter(const struct search_definition *definition, const char *line,
                                       struct search_error *error)
{
    struct spoken spoken = { 0 };
    spoken_add(&spoken, bytes_text(line));
    return search_definition_alter(definition, spoken.argv, spoken.argc, error);
}

static void expect_stored(const struct search_definition *definition, const char *expected)
{
    size_t count;
    const struct bytes *words = search_definition_arguments(definition, &count);
    struct buffer line = { 0 };
    for (size_t i = 0; i < count; i++)
        buffer_printf(&line, "%s%.*s", i > 0 ? " " : "", (int)words[i].size, words[i].data);
    buffer_append_byte(&line, 0);
    ck_assert_str_eq(line.data, expected);
    buffer_fini(&line);
}

/* The second column is a stored format: later releases must read each of these lines. */
static const char *const stored[][2] = {
    { "i schema t text", "i ON HASH SCHEMA t TEXT" },
    { "i filter @n>5&&@__key!=@x PREFIX 1 k SCHEMA n NUMERIC",
      "i ON HASH PREFIX 1 k FILTER @n>5&&@__key!=@x SCHEMA n NUMERIC" },
    { "i language_field l SCHEMA p geo indexmissing sortable",
      "i ON HASH LANGUAGE_FIELD l SCHEMA p GEO INDEXMISSING SORTABLE" },
    { "i PREFIX 0 LANGUAGE English SCORE 1.0 WITHOFFSETS SCHEMA t TEXT WEIGHT 1.0 NOSUFFIXTRIE g "
      "TAG SEPARATOR ,",
      "i ON HASH SCHEMA t TEXT g TAG" },
    { "i SKIPINITIALSCAN NOFREQS NOOFFSETS NOFIELDS MAXTEXTFIELDS MINSTEMSIZE 2 PUNCTUATION ., "
      "STOPWORDS 2 Oak ash SCORE_FIELD r SCORE 0.5 LANGUAGE French PREFIX 2 a: b: SCHEMA t TEXT",
      "i ON HASH PREFIX 2 a: b: LANGUAGE french SCORE 0.5 SCORE_FIELD r STOPWORDS 2 Oak ash "
      "PUNCTUATION ., MINSTEMSIZE 2 NOOFFSETS NOFIELDS NOFREQS MAXTEXTFIELDS SKIPINITIALSCAN "
      "SCHEMA t TEXT" },
    { "i NOSTOPWORDS NOHL SCHEMA t AS u TEXT INDEXMISSING INDEXEMPTY WITHSUFFIXTRIE NOSTEM WEIGHT "
      "2.5 NOINDEX SORTABLE UNF",
      "i ON HASH STOPWORDS 0 NOHL SCHEMA t AS u TEXT WEIGHT 2.5 NOSTEM WITHSUFFIXTRIE INDEXEMPTY "
      "INDEXMISSING SORTABLE UNF NOINDEX" },
    { "i ON JSON SCHEMA $.a[*] AS a TAG $.b AS b TAG CASESENSITIVE SEPARATOR , SORTABLE UNF $.n "
      "NUMERIC SORTABLE",
      "i ON JSON SCHEMA $.a[*] AS a TAG $.b AS b TAG SEPARATOR , CASESENSITIVE SORTABLE $.n "
      "NUMERIC "
      "SORTABLE" },
    { "i SCHEMA v VECTOR HNSW 16 EPSILON 0.5 EF_RUNTIME 7 M 4 EF_CONSTRUCTION 9 INITIAL_CAP 3 DIM "
      "8 "
      "DISTANCE_METRIC cosine TYPE bfloat16",
      "i ON HASH SCHEMA v VECTOR HNSW 16 TYPE BFLOAT16 DIM 8 DISTANCE_METRIC COSINE INITIAL_CAP 3 "
      "M "
      "4 EF_CONSTRUCTION 9 EF_RUNTIME 7 EPSILON 0.5" },
    { "i SCHEMA v VECTOR FLAT 8 BLOCK_SIZE 5 TYPE FLOAT64 DIM 1 DISTANCE_METRIC IP",
      "i ON HASH SCHEMA v VECTOR FLAT 8 TYPE FLOAT64 DIM 1 DISTANCE_METRIC IP BLOCK_SIZE 5" },
    { "i SCHEMA t TEXT weight NUMERIC SORTABLE tag TAG",
      "i ON HASH SCHEMA t TEXT weight AS weight NUMERIC SORTABLE tag TAG" },
};

TEST_LOOP(a_definition_is_stored_in_one_form, 0, COUNT_OF(stored))
{
    for (size_t column = 0; column < 2; column++) {
        struct search_definition *definition = define(stored[_i][column]);
        expect_stored(definition, stored[_i][1]);
        search_definition_destroy(definition);
    }
}

static const char *const refused[][2] = {
    { "", "a value is missing" },
    { "i ON HASH", "No schema found (argument 3)" },
    { "i OAK SCHEMA t TEXT", "Unknown argument `OAK` (argument 2)" },
    { "i O\r\n\033\xff\xc2\x9b SCHEMA t TEXT", "`O??????`" },
    { "i SCHEMA", "Fields arguments are missing" },
    { "i SCHEMA t", "Field `t` does not have a type (argument 3)" },
    { "i SCHEMA t WORDS", "Invalid field type for field `t` (argument 4)" },
    { "i SCHEMA t TEXT u AS t TAG", "Duplicate field in schema - t (argument 7)" },
    { "i SCHEMA g TAG SEPARATOR ab", "single character" },
    { "i SCHEMA t TEXT WEIGHT -1", "WEIGHT: it is negative" },
    { "i SCORE 1.5 SCHEMA t TEXT", "Invalid score" },
    { "i LANGUAGE elvish SCHEMA t TEXT", "Invalid language `elvish`" },
    { "i PUNCTUATION é SCHEMA t TEXT", "ASCII" },
    { "i PREFIX 9 a SCHEMA t TEXT", "the count is 9, but only 4 follow" },
    { "i PREFIX 1025 a SCHEMA t TEXT", "from 0 to 1024" },
    { "i STOPWORDS 10001 a SCHEMA t TEXT", "from 0 to 10000" },
    { "i ON JSON SCHEMA $.a[ TAG", "Invalid JSONPath `$.a[`" },
    { "i SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 2", "parameter: DISTANCE_METRIC" },
    { "i SCHEMA v VECTOR FLAT 1 TYPE FLOAT32", "TYPE: a value is missing" },
    { "i SCHEMA v VECTOR FLAT 2 DIM 32769", "from 1 to 32768" },
    { "i SCHEMA v VECTOR FLAT 2 M 4", "Unknown argument `M` (argument 7)" },
    { "i SCHEMA v VECTOR FLAT 2 TYPE INT4", "`INT4` is not supported" },
    { "i FILTER @a>@b+ SCHEMA t TEXT", "Syntax error at offset 6" },
    { "i FILTER oak(@t) SCHEMA t TEXT", "Unknown function name 'oak'" },
    { "i LANGUAGE chinese SCHEMA t TEXT", "Invalid language `chinese`" },
    { "i temporary 5 SCHEMA t TEXT", "Unsupported argument `TEMPORARY`" },
    { "i SCHEMA p GEOSHAPE", "Unsupported argument `GEOSHAPE`" },
    { "i SCHEMA t TEXT PHONETIC dm:en", "Unsupported argument `PHONETIC`" },
};

static void expect_refused(struct bytes line, const char *reason)
{
    struct search_error error = { "" };
    ck_assert_ptr_null(spoken_define(line, &error));
    ck_assert_msg(strstr(error.text, reason) != NULL, "'%s' lacks '%s'", error.text, reason);
}

TEST_LOOP(a_wrong_definition_is_refused_with_its_place, 0, COUNT_OF(refused))
{
    expect_refused(bytes_text(refused[_i][0]), refused[_i][1]);
}

static void expect_field_limit(const char *type, size_t max, const char *reason)
{
    struct buffer line = { 0 };
    struct search_error error;
    buffer_append_text(&line, "i SCHEMA");
    for (size_t i = 0; i < max; i++) buffer_printf(&line, " f%zu %s", i, type);
    struct search_definition *full = spoken_define(buffer_bytes(&line), &error);
    ck_assert_ptr_nonnull(full);
    for (size_t i = 0; i < max; i++)
        ck_assert_int_eq(search_definition_find_field(full, full->fields[i].name), (int)i);
    ck_assert_int_eq(search_definition_find_field(full, BYTES("f")), -1);
    ck_assert_ptr_null(alter(full, "SCHEMA ADD more TEXT", &error));
    search_definition_destroy(full);

    buffer_printf(&line, " more %s", type);
    expect_refused(buffer_bytes(&line), reason);
    buffer_fini(&line);
}

TEST(fields_and_bytes_are_limited)
{
    expect_field_limit("TAG", SEARCH_FIELDS_MAX, "limited to 1024 fields");
    expect_field_limit("TEXT", SEARCH_TEXT_FIELDS_MAX, "limited to 128 TEXT fields");

    /* The stored form is longer than this one, and must keep to the limit too. */
    struct buffer line = { 0 };
    spoken_repeat(&line, "i", SEARCH_DEFINITION_SIZE_MAX - strlen("SCHEMAgTAG"));
    buffer_append_text(&line, " SCHEMA g TAG");
    expect_refused(buffer_bytes(&line), "Definition is limited");
    buffer_fini(&line);
}

TEST(alter_appends_fields_to_a_copy)
{
    struct search_error error;
    struct search_definition *old = define("i PREFIX 2 a: b SKIPINITIALSCAN SCHEMA t TEXT");
    struct search_definition *new = alter(old, "SCHEMA ADD sortable TAG u TEXT", &error);
    ck_assert_ptr_null(alter(old, "SCHEMA ADD t TAG", &error));
    ck_assert_str_eq(error.text, "Duplicate field in schema - t (argument 4)");
    ck_assert_ptr_null(alter(old, "SCHEMA DROP t", &error));
    ck_assert_ptr_null(alter(old, "SKIPINITIALSCAN SCHEMA ADD g TAG", &error));
    ck_assert_uint_eq(old->field_count, 1);
    search_definition_destroy(old);

    expect_stored(new, "i ON HASH PREFIX 2 a: b SCHEMA t TEXT sortable AS sortable TAG u TEXT");
    ck_assert_uint_eq(new->fields[2].text_index, 1);
    ck_assert(search_definition_covers(new, BYTES("b")));
    ck_assert(search_definition_covers(new, BYTES("a:1")));
    ck_assert(!search_definition_covers(new, BYTES("a")));
    search_definition_destroy(new);
}

/* ---- Random definitions ---- */

#define PICK(prng, words) ((words)[prng_below(prng, COUNT_OF(words))])

/* Names are drawn from the keywords, since those could be misread in the stored form. */
static const char *const names[] = { "a",   "b",      "",       "as",  "TAG",     "text",
                                     "unf", "weight", "nostem", "geo", "noindex", "SORTABLE" };
static const char *const index_options[] = {
    "ON JSON",        "PREFIX 2 a SCHEMA", "PREFIX 1 ",
    "LANGUAGE dutch", "SCORE 0.1",         "SCORE_FIELD s",
    "NOHL",           "STOPWORDS 1 Oak",   "NOFREQS",
    "NOOFFSETS",      "WITHOFFSETS",       "NOSTOPWORDS",
    "MINSTEMSIZE 9",  "PUNCTUATION -",     "SKIPINITIALSCAN",
};
static const char *const types[] = {
    "TEXT",
    "TEXT WEIGHT 1e-7 NOSTEM",
    "TEXT INDEXEMPTY",
    "TAG",
    "TAG SEPARATOR ,",
    "TAG SEPARATOR ; CASESENSITIVE",
    "NUMERIC",
    "NUMERIC INDEXMISSING",
    FLAT,
    "VECTOR HNSW 10 M 3 EPSILON 0.3 TYPE FLOAT16 DIM 9 DISTANCE_METRIC IP",
};
static const char *const endings[] = { "", "", " SORTABLE", " SORTABLE UNF", " NOINDEX" };

static void append_field(struct prng *prng, struct buffer *line)
{
    buffer_printf(line, " %s", PICK(prng, names));
    if (prng_chance(prng, 1, 3)) buffer_printf(line, " AS %s", PICK(prng, names));
    buffer_printf(line, " %s", PICK(prng, types));
    buffer_append_text(line, PICK(prng, endings));
}

static void expect_equal_fields(const struct search_field *a, const struct search_field *b)
{
    ck_assert(bytes_equal(a->name, b->name) && bytes_equal(a->identifier, b->identifier));
    ck_assert(a->type == b->type && a->flags == b->flags && a->text_index == b->text_index);
    ck_assert(a->separator == b->separator && a->weight == b->weight);
    ck_assert(a->vector.type == b->vector.type && a->vector.metric == b->vector.metric);
    ck_assert(a->vector.dimension == b->vector.dimension && a->vector.m == b->vector.m);
    ck_assert(a->vector.is_hnsw == b->vector.is_hnsw && a->vector.epsilon == b->vector.epsilon);
}

static void expect_round_trip(const struct search_definition *definition)
{
    struct search_error error;
    size_t count, count_again;
    const struct bytes *words = search_definition_arguments(definition, &count);
    struct search_definition *again = search_definition_create(words, count, &error);
    ck_assert_ptr_nonnull(again);
    const struct bytes *words_again = search_definition_arguments(again, &count_again);
    ck_assert_uint_eq(count, count_again);
    bool is_equal = true;
    for (size_t i = 0; i < count; i++) is_equal &= bytes_equal(words[i], words_again[i]);
    ck_assert(is_equal);
    search_definition_destroy(again);
}

/* Adds a field by FT.ALTER. It must come out as it does when it is the only one of its index. */
static bool add_random_field(struct prng *prng, struct search_definition **definition)
{
    struct search_error error;
    struct buffer field = { 0 }, line = { 0 };
    append_field(prng, &field);
    buffer_printf(&line, "SCHEMA ADD%.*s%c", (int)field.size, field.data, 0);
    struct search_definition *old = *definition, *new = alter(old, line.data, &error);
    if (new != NULL) {
        buffer_clear(&line);
        buffer_printf(&line, "i ON %s SCHEMA%.*s%c", old->is_json ? "JSON" : "HASH",
                      (int)field.size, field.data, 0);
        struct search_definition *alone = define(line.data);
        ck_assert_uint_eq(new->field_count, old->field_count + 1);
        for (size_t i = 0; i < old->field_count; i++)
            expect_equal_fields(&old->fields[i], &new->fields[i]);
        alone->fields[0].text_index = new->fields[old->field_count].text_index;
        expect_equal_fields(&alone->fields[0], &new->fields[old->field_count]);
        search_definition_destroy(alone);
        search_definition_destroy(old);
        *definition = new;
    }
    buffer_fini(&field);
    buffer_fini(&line);
    return new != NULL;
}

TEST(every_definition_is_read_back_from_its_arguments)
{
    struct prng prng;
    prng_init(&prng, 102);
    size_t altered_count = 0;
    for (int round = 0; round < 1000; round++) {
        struct buffer line = { 0 };
        buffer_append_text(&line, "i");
        while (prng_chance(&prng, 3, 4)) buffer_printf(&line, " %s", PICK(&prng, index_options));
        buffer_append_text(&line, " SCHEMA");
        append_field(&prng, &line);
        struct search_error error;
        struct search_definition *definition = spoken_define(buffer_bytes(&line), &error);
        buffer_fini(&line);
        for (int i = 0; definition != NULL && i < 4; i++) {
            expect_round_trip(definition);
            altered_count += add_random_field(&prng, &definition);
        }
        search_definition_destroy(definition);
    }
    ck_assert_uint_gt(altered_count, 2000);
}
