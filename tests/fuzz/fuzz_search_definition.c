/* Fuzzes FT.CREATE and FT.ALTER: what is accepted must be read back from its stored form. The input
 * is also cut into words and tags by the definition's rules, and read as a key. */
#include "keyspace/keyspace.h"
#include "search/document.h"
#include "search_lines.h"
#include "types/hash.h"
#include "types/json/document.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_round_trip(const struct search_definition *definition)
{
    struct search_error error;
    size_t count, count_again;
    const struct bytes *words = search_definition_arguments(definition, &count);
    struct search_definition *again = search_definition_create(words, count, &error);
    ensure(again != NULL);
    const struct bytes *words_again = search_definition_arguments(again, &count_again);
    ensure(count == count_again);
    for (size_t i = 0; i < count; i++) ensure(bytes_equal(words[i], words_again[i]));
    for (size_t i = 0; i < definition->field_count; i++)
        ensure(search_definition_find_field(again, definition->fields[i].name) == (ptrdiff_t)i);
    search_definition_destroy(again);
}

static void check_cutting(const struct search_definition *definition, struct bytes text)
{
    struct word_cutter cutter;
    word_cutter_init(&cutter, definition->language, text);
    for (struct word word; word_cutter_next(&cutter, &word);)
        ensure(words_stem(definition->language, word.accented).size > 0);
    word_cutter_fini(&cutter);
    struct buffer tag = { 0 };
    size_t count = 0;
    for (struct bytes rest = text;
         words_next_tag(definition->fields[0].separator, false, &rest, &tag);)
        ensure(count++ <= text.size);
    buffer_fini(&tag);
}

/* In the hash, each argument is a field whose value is the next one. */
static void *create_value(bool is_json, const struct lines *lines)
{
    struct bytes json = BYTES("{\"n\":7,\"l\":\"german\",\"p\":[\"1,2\"],\"a\":{\"b\":[true]}}");
    if (is_json) return json_document_create(json, &(struct hash_key){ 0 });
    struct hash *hash = hash_create();
    for (size_t i = 1; i < MIN(lines->argc, (size_t)100); i++)
        hash_put(&hash, &value_rules_preset, lines->argv[i - 1], lines->argv[i], 0,
                 HASH_EXPIRY_NONE);
    return hash;
}

static void check_reading(const struct search_definition *definition, const struct lines *lines)
{
    struct keyspace *keyspace = keyspace_create(
        &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
    struct key key = keyspace_key(keyspace, 0, BYTES("k"));
    const struct entry *entry = keyspace_put_value(
        keyspace, &(struct access){ 0 }, &key, definition->is_json ? VALUE_JSON : VALUE_HASH,
        create_value(definition->is_json, lines), &(struct put){ .expiry_ms = EXPIRY_NONE });
    struct search_document document = { 0 };
    struct search_error error = { "" };
    enum document_result result = search_document_read(&document, definition, entry, 0, &error);
    ensure(result != DOCUMENT_OTHER_TYPE);
    ensure(result != DOCUMENT_FILTERED || definition->filter.text.size > 0);
    if (result == DOCUMENT_BAD) check_error(&error);
    for (size_t i = 0; i < document.misfit_count; i++) {
        check_error(&document.misfits[i].reason);
        for (size_t j = 0; j < document.value_count; j++)
            ensure(document.values[j].field != document.misfits[i].field);
    }
    search_document_fini(&document);
    keyspace_destroy(keyspace);
}

/* A line "ALTER" parts the arguments of FT.CREATE from those of FT.ALTER. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct lines lines;
    lines_init(&lines, bytes_of(data, size), '\n');
    size_t count = 0;
    while (count < lines.argc && !bytes_equal(lines.argv[count], BYTES("ALTER"))) count++;

    struct search_error error = { "" };
    struct search_definition *altered = NULL;
    struct search_definition *created = search_definition_create(lines.argv, count, &error);
    if (created != NULL && count < lines.argc) {
        altered = search_definition_alter(created, lines.argv + count + 1, lines.argc - count - 1,
                                          &error);
    }
    if (created == NULL || (count < lines.argc && altered == NULL)) check_error(&error);
    if (created != NULL) check_reading(altered != NULL ? altered : created, &lines);
    lines_fini(&lines);

    if (created != NULL) check_round_trip(created);
    if (created != NULL) check_cutting(created, bytes_of(data, size));
    search_definition_destroy(created);
    if (altered != NULL) check_round_trip(altered);
    search_definition_destroy(altered);
    return 0;
}
