/* Reading the indexed values of hashes and JSON documents. */
#include "keyspace/keyspace.h"
#include "search/document.h"
#include "types/hash.h"
#include "types/json/document.h"

#define VECTOR_OF(type) "VECTOR FLAT 6 TYPE " type " DIM 2 DISTANCE_METRIC L2"
#define VECTOR          VECTOR_OF("FLOAT32")

static struct keyspace *keyspace;
static struct search_definition *definition;
static struct search_document document;
static struct buffer shown;

static void set_up(void)
{
    keyspace = keyspace_create(
        &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
}

static void tear_down(void)
{
    keyspace_destroy(keyspace);
    search_definition_destroy(definition);
    definition = NULL;
    search_document_fini(&document);
    buffer_fini(&shown);
}

TEST_FIXTURE(set_up, tear_down);

static void define_filtered(const char *type, const char *filter, const char *schema)
{
    struct bytes argv[200] = { BYTES("i"), BYTES("ON"), bytes_text(type) };
    size_t argc = 3;
    if (filter != NULL) {
        argv[argc++] = BYTES("FILTER");
        argv[argc++] = bytes_text(filter);
    }
    argv[argc++] = BYTES("SCHEMA");
    for (struct bytes rest = bytes_text(schema); bytes_next_part(&rest, ' ', &argv[argc]);) argc++;
    struct search_error error;
    search_definition_destroy(definition);
    definition = search_definition_create(argv, argc, &error);
    ck_assert_msg(definition != NULL, "%s", error.text);
}

static void define(const char *type, const char *schema)
{
    define_filtered(type, NULL, schema);
}

static const struct entry *store(enum value_type type, void *value)
{
    struct key key = keyspace_key(keyspace, 0, BYTES("k"));
    return keyspace_put_value(keyspace, &(struct access){ 0 }, &key, type, value,
                              &(struct put){ .expiry_ms = 9000 });
}

static const struct entry *store_json(const char *text)
{
    return store(VALUE_JSON, json_document_create(bytes_text(text), &(struct hash_key){ 0 }));
}

static void set(struct hash **hash, const char *field, struct bytes value, time_ms expiry_ms)
{
    hash_put(hash, &value_rules_preset, bytes_text(field), value, 0, expiry_ms);
}

static void show(const struct search_value *value)
{
    const struct search_field *field = &definition->fields[value->field];
    buffer_printf(&shown, "%u:", value->field);
    char digits[NUMBER_DOUBLE_MAX];
    if (field->type == FIELD_NUMERIC)
        buffer_append(&shown, numeric_print(value->number, 6, digits));
    else if (field->type != FIELD_VECTOR)
        buffer_append(&shown, value->text);
    for (size_t i = value->text.size; field->type == FIELD_VECTOR && i-- > 0;)
        buffer_printf(&shown, "%02x", (unsigned char)value->text.data[i]); /* the last one first */
    buffer_append_byte(&shown, ';');
}

/* Returns the values as text, and then why fields or the key are left out. */
static const char *read_at(const struct entry *entry, time_ms wall_ms)
{
    struct search_error error;
    buffer_clear(&shown);
    enum document_result result =
        search_document_read(&document, definition, entry, wall_ms, &error);
    if (result == DOCUMENT_OTHER_TYPE) return "other type";
    if (result == DOCUMENT_FILTERED) return "filtered";
    if (result == DOCUMENT_BAD) buffer_append_text(&shown, error.text);
    for (size_t i = 0; i < document.value_count; i++) show(&document.values[i]);
    for (size_t i = 0; i < document.misfit_count; i++)
        buffer_append_text(&shown, document.misfits[i].reason.text);
    buffer_append_byte(&shown, '\0');
    return shown.data;
}

#define NOT_NUMBER    "Field 'f' is not a number"
#define NOT_POINT     "Field 'f' is no longitude and latitude on the map"
#define TEXT(literal) { literal, sizeof(literal) - 1 }

static const struct {
    const char *schema;
    struct bytes value;
    const char *expected;
} of_hashes[] = {
    { "g TAG", TEXT("a"), "" },
    { "f TAG", TEXT(""), "0:;" },
    { "f AS a TEXT g TAG f AS b TAG f AS c NUMERIC", TEXT("12"), "0:12;2:12;3:12;" },
    { "f GEO", TEXT("2.5, 48"), "0:2.5, 48;" },
    { "f AS a TAG f GEO", TEXT("2"), "0:2;" NOT_POINT },
    { "f GEO", TEXT("2,86"), NOT_POINT },
    { "f NUMERIC", TEXT("+.5e1"), "0:5;" },
    { "f NUMERIC", TEXT("-0"), "0:0;" },
    { "f NUMERIC", TEXT("-inf"), "0:-inf;" },
    { "f NUMERIC", TEXT(""), NOT_NUMBER },
    { "f NUMERIC", TEXT(" 5"), NOT_NUMBER },
    { "f NUMERIC", TEXT("nan"), NOT_NUMBER },
    { "f NUMERIC", TEXT("1e400"), NOT_NUMBER },
    { "f NUMERIC", TEXT("5\0"), NOT_NUMBER },
    { "f AS a TAG f NUMERIC f AS b TEXT", TEXT("x"), "0:x;2:x;" NOT_NUMBER },
    { "f NUMERIC", TEXT("18446744073709551615"), "0:18446744073709551615;" },
    { "f NUMERIC", TEXT("-9223372036854775807"), "0:-9223372036854775807;" },
    { "f " VECTOR, TEXT("\0\0\x80?\0\0\0\0"), "0:000000003f800000;" },
    { "f " VECTOR, TEXT("12345678"), "0:3837363534333231;" }, /* which the hash keeps as a number */
    { "f " VECTOR, TEXT("[1,2]"), "Field 'f' has 5 bytes, but its vectors have 8" },
    { "f " VECTOR, TEXT("\0\0\0\0\0\0\xc0\xff"), "Field 'f' has a vector with NaN or an infinity" },
};

TEST_LOOP(a_hash_gives_its_values_or_a_reason, 0, COUNT_OF(of_hashes))
{
    define("HASH", of_hashes[_i].schema);
    struct hash *hash = hash_create();
    set(&hash, "f", of_hashes[_i].value, HASH_EXPIRY_NONE);
    ck_assert_str_eq(read_at(store(VALUE_HASH, hash), 0), of_hashes[_i].expected);
    ck_assert_int_eq(document.expiry_ms, 9000);
    ck_assert_int_eq(document.due_ms, TIME_NEVER);
}

TEST(a_document_is_due_when_an_indexed_field_expires_even_a_bad_one)
{
    define("HASH", "a TAG f NUMERIC");
    struct hash *hash = hash_create();
    set(&hash, "other", BYTES("x"), 100);
    set(&hash, "f", BYTES("x"), 200);
    set(&hash, "a", BYTES("x"), 300);
    const struct entry *entry = store(VALUE_HASH, hash);
    ck_assert_str_eq(read_at(entry, 200), "0:x;" NOT_NUMBER);
    ck_assert_int_eq(document.due_ms, 200);
    ck_assert_str_eq(read_at(entry, 201), "0:x;");
    ck_assert_int_eq(document.due_ms, 300);
    ck_assert_str_eq(read_at(entry, 301), "");
    ck_assert_int_eq(document.due_ms, TIME_NEVER);
}

#define MISFIT(value, type) "Field 'f' has " value ", which does not fit a " type " field"

static const struct {
    const char *schema, *json, *expected;
} of_json[] = {
    { "$.a AS f TAG", "{\"a\":\"x,y\"}", "0:x,y;" },
    { "$.a AS f TAG", "{\"a\":false}", "0:false;" },
    { "$.a AS f TAG", "{\"a\":null}", "" },
    { "$.a.b[3] AS f TAG", "{\"a\":7}", "" },
    { "$ AS f TAG", "[]", "" },
    { "$ AS f TEXT", "[\"a\\n\",null,\"\",\"b\",\"\\\"\"]", "0:a\n;0:;0:b;0:\";" },
    { "$..a AS f NUMERIC", "[{\"a\":1.5},{\"a\":null},{\"a\":-2}]", "0:1.5;0:-2;" },
    { "$.a AS f TAG", "{\"a\":7}", MISFIT("a number", "TAG") },
    { "$ AS f TAG", "[\"a\",true]", "Field 'f' has a boolean among several tags" },
    { "$ AS f GEO", "[\"1,2\",null,\"3 4\"]", "0:1,2;0:3 4;" },
    { "$ AS f GEO", "[\"1,2\",\"\"]", NOT_POINT },
    { "$[0] AS a TAG $ AS f GEO $[1] AS b TAG", "[\"\\n\",\"x\\t\"]", "0:\n;2:x\t;" NOT_POINT },
    { "$ AS f NUMERIC", "[18446744073709551615,-9007199254740993]",
      "0:18446744073709551615;0:-9007199254740993;" },
    { "$ AS f GEO", "[1,2]", MISFIT("a number", "GEO") },
    { "$ AS f TEXT", "true", MISFIT("a boolean", "TEXT") },
    { "$ AS f TEXT", "{}", MISFIT("an object", "TEXT") },
    { "$ AS f NUMERIC", "\"7\"", MISFIT("a string", "NUMERIC") },
    { "$ AS f NUMERIC", "[1,[2]]", MISFIT("an array", "NUMERIC") },
    { "$[*] AS f NUMERIC", "[[1],[2]]", MISFIT("an array", "NUMERIC") },
    { "$ AS f " VECTOR, "[1,-2.0]", "0:c00000003f800000;" },
    { "$ AS f " VECTOR, "null", "" },
    { "$ AS f " VECTOR_OF("FLOAT64"), "[0,0.1]", "0:3fb999999999999a0000000000000000;" },
    { "$[*] AS f " VECTOR_OF("BFLOAT16"), "[[1,2],null,[0,1]]", "0:40003f80;0:3f800000;" },
    { "$ AS f " VECTOR_OF("INT8"), "[-128,127.0]", "0:7f80;" },
    { "$ AS f " VECTOR_OF("UINT8"), "[255,1]", "0:01ff;" },
    { "$ AS f " VECTOR_OF("INT8"), "[0,128]",
      "Field 'f' has an element that is no integer from -128 to 127" },
    { "$ AS f " VECTOR_OF("UINT8"), "[0.5,1]",
      "Field 'f' has an element that is no integer from 0 to 255" },
    { "$ AS f " VECTOR_OF("UINT8"), "[-1,1]",
      "Field 'f' has an element that is no integer from 0 to 255" },
    { "$[*] AS f " VECTOR, "[1,2]", MISFIT("a number", "VECTOR") },
    { "$ AS f " VECTOR, "[1,2,3]", "Field 'f' has 3 elements, but its vectors have 2" },
    { "$ AS f " VECTOR, "[1,null]", "Field 'f' has a vector with an element that is not a number" },
    { "$ AS f " VECTOR_OF("FLOAT16"), "[1,70000]",
      "Field 'f' has a vector with a number that is too large for its type" },
};

TEST_LOOP(a_json_document_gives_its_values_or_a_reason, 0, COUNT_OF(of_json))
{
    define("JSON", of_json[_i].schema);
    ck_assert_str_eq(read_at(store_json(of_json[_i].json), 0), of_json[_i].expected);
}

TEST(a_key_of_another_type_is_no_document)
{
    define("HASH", "f TAG");
    ck_assert_str_eq(read_at(store_json("{}"), 0), "other type");
}

static const char *const filters[][2] = {
    { "@a == 9 && @b == 10 && @__key == 'k'", "0:9;1:10;" },
    { "@a < @b", "0:9;1:10;" },
    { "@a > 9", "filtered" },
    { "@kind == 'H\ten'", "0:9;1:10;" },
    { "@kind == 'h\ten'", "filtered" },
    { "@none > 0 || @none <= 0 || exists(@none)", "filtered" },
    { "@kind + 1", "FILTER has failed" },
};

TEST_LOOP(a_filter_reads_hashes_and_json_alike, 0, COUNT_OF(filters))
{
    struct hash *hash = hash_create();
    set(&hash, "x", BYTES("9"), HASH_EXPIRY_NONE);
    set(&hash, "b", BYTES("10"), HASH_EXPIRY_NONE);
    set(&hash, "kind", BYTES("H\ten"), HASH_EXPIRY_NONE);
    struct bytes expected = bytes_text(filters[_i][1]);
    define_filtered("HASH", filters[_i][0], "x AS a NUMERIC b NUMERIC");
    ck_assert(bytes_starts_with(bytes_text(read_at(store(VALUE_HASH, hash), 0)), expected));

    const char *json = "{\"x\":9,\"b\":[10],\"kind\":\"H\\ten\",\"none\":null}";
    define_filtered("JSON", filters[_i][0], "$.x AS a NUMERIC $.b AS b NUMERIC");
    ck_assert(bytes_starts_with(bytes_text(read_at(store_json(json), 0)), expected));
}

TEST(a_filter_takes_a_boolean_as_a_number_and_comes_before_the_fields)
{
    define_filtered("JSON", "@$.on", "$.n AS f NUMERIC");
    ck_assert_str_eq(read_at(store_json("{\"on\":true,\"n\":1}"), 0), "0:1;");
    ck_assert_str_eq(read_at(store_json("{\"on\":false,\"n\":\"x\"}"), 0), "filtered");
}

TEST(a_key_is_due_when_a_field_of_the_filter_expires)
{
    define_filtered("HASH", "!exists(@hidden)", "f TAG");
    struct hash *hash = hash_create();
    set(&hash, "f", BYTES("x"), HASH_EXPIRY_NONE);
    set(&hash, "hidden", BYTES("1"), 50);
    const struct entry *entry = store(VALUE_HASH, hash);
    ck_assert_str_eq(read_at(entry, 50), "filtered");
    ck_assert_int_eq(document.due_ms, 50);
    ck_assert_str_eq(read_at(entry, 51), "0:x;");
}

TEST(one_field_is_read_without_the_others)
{
    define("JSON", "$.a AS a NUMERIC $.b AS b TAG $.a AS c NUMERIC");
    const struct entry *entry = store_json("{\"a\":\"x\",\"b\":\"y\"}");
    ck_assert_int_eq(search_document_read_field(&document, definition, entry, 1, 0), DOCUMENT_READ);
    ck_assert_uint_eq(document.value_count, 1);
    ck_assert(bytes_equal(document.values[0].text, BYTES("y")));
    ck_assert_int_eq(search_document_read_field(&document, definition, entry, 2, 0), DOCUMENT_READ);
    ck_assert_uint_eq(document.value_count, 0);
    ck_assert_uint_eq(document.misfit_count, 1);
}

static const struct entry *store_repeated(const char *start, const char *middle, size_t count,
                                          const char *end)
{
    struct buffer text = { 0 };
    buffer_append_text(&text, start);
    for (size_t i = 0; i < count; i++) buffer_append_text(&text, middle);
    buffer_append(&text, bytes_of(end, strlen(end) + 1));
    const struct entry *entry = store_json(text.data);
    buffer_fini(&text);
    return entry;
}

TEST(decoded_texts_stay_right_while_their_buffer_grows)
{
    define("JSON", "$ AS f TAG");
    read_at(store_repeated("[", "\"a\\tb\",\"c\",", 3000, "null]"), 0);
    ck_assert_uint_eq(document.value_count, 6000);
    for (size_t i = 0; i < 3000; i++)
        if (memcmp(shown.data + 10 * i, "0:a\tb;0:c;", 10) != 0) ck_abort_msg("pair %zu", i);
}

TEST(the_values_of_a_document_have_limits)
{
    const char *reason = "Field 'f' matches too many values, or too large ones";
    define("JSON", "$ AS f NUMERIC");
    ck_assert_str_eq(read_at(store_repeated("[", "1,", SEARCH_VALUES_MAX, "1]"), 0), reason);

    /* The path matches one string of 64 KiB 1,000 times. */
    define("JSON", "$[0,0,0,0,0,0,0,0,0,0][0,0,0,0,0,0,0,0,0,0][0,0,0,0,0,0,0,0,0,0] AS f TEXT");
    ck_assert_str_eq(read_at(store_repeated("[[[\"", "12345678", 8192, "\"]]]"), 0), reason);
}

TEST(the_work_of_a_path_has_a_limit)
{
#define FOUR "[0,0,0,0]"
#define MANY FOUR FOUR FOUR FOUR FOUR FOUR
    define("JSON", "$" MANY MANY ".x AS f TAG");
    ck_assert_str_eq(read_at(store_json("[[[[[[[[[[[[1]]]]]]]]]]]]"), 0),
                     "Field 'f' has a path that takes too much work");
    ck_assert_int_gt(document.work, 100000);
}
