/* Puts the record of a search index together, word by word. */
#include "index_format/draft.h"

#include "base/number.h"
#include "base/units.h"

#include <stdarg.h>
#include <stdio.h>

/* No definition that Eir takes is this large. A word needs three bytes or more in a list, so a
 * draft of this size has fewer words than a record may have. */
#define DRAFT_SIZE_MAX (2 * MIB)

void draft_put_word(struct buffer *list, const char *word)
{
    index_records_add(list, bytes_text(word));
}

void draft_put_text(struct buffer *list, const char *keyword, struct bytes text)
{
    draft_put_word(list, keyword);
    index_records_add(list, text);
}

void draft_put_count(struct buffer *list, const char *keyword, uint64_t count)
{
    char text[NUMBER_TEXT_MAX];
    draft_put_text(list, keyword, bytes_of(text, number_print_unsigned(count, text)));
}

void draft_put_double(struct buffer *list, const char *keyword, double value)
{
    char text[NUMBER_DOUBLE_MAX];
    draft_put_text(list, keyword, bytes_of(text, number_print_double(value, text)));
}

/* Appends the list's words to an array of struct bytes, and returns how many they are. */
static size_t split(const struct buffer *list, struct buffer *array)
{
    size_t count = 0;
    for (struct bytes rest = buffer_bytes(list), word; index_records_next(&rest, &word); count++)
        if (array != NULL) buffer_append(array, bytes_of(&word, sizeof(word)));
    return count;
}

void draft_put_list(struct buffer *list, const char *keyword, struct buffer *words)
{
    draft_put_count(list, keyword, split(words, NULL));
    buffer_append(list, buffer_bytes(words));
    buffer_fini(words);
}

void draft_refuse(struct index_draft *draft, const char *format, ...)
{
    if (draft->obstacle[0] != '\0') return;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(draft->obstacle, sizeof(draft->obstacle), format, arguments);
    va_end(arguments);
}

void draft_finish(struct index_draft *draft, enum index_verb verb, struct buffer *into)
{
    if (draft->aliases.size + draft->options.size + draft->fields.size > DRAFT_SIZE_MAX)
        draft_refuse(draft, "it is too large");
    struct index_record record = { .verb = verb, .db = draft->db };
    struct buffer words = { 0 }, array = { 0 };
    index_records_add(&words, buffer_bytes(&draft->name));
    if (draft->obstacle[0] != '\0') {
        record.verb = INDEX_UNFIT;
        draft_put_word(&words, draft->obstacle);
    } else {
        buffer_append(&words, buffer_bytes(&draft->options));
        draft_put_word(&words, "SCHEMA");
        buffer_append(&words, buffer_bytes(&draft->fields));
        record.alias_count = split(&draft->aliases, &array);
    }
    record.argc = split(&words, &array);
    record.aliases = (void *)array.data;
    record.argv = record.aliases + record.alias_count;
    index_record_write(&record, into);

    buffer_fini(&words);
    buffer_fini(&array);
    buffer_fini(&draft->name);
    buffer_fini(&draft->aliases);
    buffer_fini(&draft->options);
    buffer_fini(&draft->fields);
    *draft = (struct index_draft){ 0 };
}
