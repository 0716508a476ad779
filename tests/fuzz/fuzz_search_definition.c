/* Fuzzes FT.CREATE and FT.ALTER: what is accepted must be read back from its stored form. The input
 * is also cut into words and tags by the definition's rules. */
#include "search_lines.h"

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
    struct buffer word = { 0 }, lower = { 0 };
    for (struct bytes rest = text; words_next(definition->language, &rest, &word);) {
        buffer_clear(&lower);
        words_append_lower(buffer_bytes(&word), &lower);
        ensure(words_stem(definition->language, buffer_bytes(&lower)).size > 0);
    }
    size_t count = 0;
    for (struct bytes rest = text;
         words_next_tag(definition->fields[0].separator, false, &rest, &word);)
        ensure(count++ <= text.size);
    buffer_fini(&word);
    buffer_fini(&lower);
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
    lines_fini(&lines);

    if (created != NULL) check_round_trip(created);
    if (created != NULL) check_cutting(created, bytes_of(data, size));
    search_definition_destroy(created);
    if (altered != NULL) check_round_trip(altered);
    search_definition_destroy(altered);
    return 0;
}
