/* The tally of keys that Eir cannot hold. */
#include "persist/unsupported.h"

#include "base/ensure.h"

#include <inttypes.h>
#include <stdio.h>

static struct unsupported_type *type_find(struct unsupported_keys *keys, const char *name)
{
    ensure(strlen(name) < UNSUPPORTED_TYPE_SIZE);
    for (size_t i = 0; i < keys->type_count; i++)
        if (strcmp(keys->types[i].name, name) == 0) return &keys->types[i];
    if (keys->type_count == UNSUPPORTED_TYPES_MAX) return &keys->types[UNSUPPORTED_TYPES_MAX - 1];
    struct unsupported_type *type = &keys->types[keys->type_count++];
    (void)snprintf(type->name, sizeof(type->name), "%s",
                   keys->type_count == UNSUPPORTED_TYPES_MAX ? "other" : name);
    return type;
}

struct bytes unsupported_name_start(const struct unsupported_name *name)
{
    return bytes_of(name->start, MIN(name->size, sizeof(name->start)));
}

void unsupported_keys_add(struct unsupported_keys *keys, const char *type_name, struct bytes key)
{
    struct unsupported_type *type = type_find(keys, type_name);
    keys->count++;
    type->count++;
    if (type->example_count == UNSUPPORTED_NAMES_MAX) return;
    struct unsupported_name name = { .size = key.size };
    if (key.size > 0) memcpy(name.start, key.data, unsupported_name_start(&name).size);
    for (size_t i = 0; i < type->example_count; i++)
        if (bytes_equal(unsupported_name_start(&type->examples[i]), unsupported_name_start(&name)))
            return;
    type->examples[type->example_count++] = name;
}

static void list_examples(const struct unsupported_type *type, size_t count, struct buffer *into)
{
    for (size_t i = 0; i < count; i++) {
        if (i > 0) buffer_append_text(into, ", ");
        buffer_append_quoted(into, unsupported_name_start(&type->examples[i]));
        if (type->examples[i].size > UNSUPPORTED_NAME_SIZE) buffer_append_text(into, "...");
    }
    if (type->count > count) buffer_append_text(into, ", ...");
}

void unsupported_type_list(const struct unsupported_type *type, struct buffer *into)
{
    list_examples(type, type->example_count, into);
}

static void summarize(const struct unsupported_keys *keys, size_t type_count, size_t example_count,
                      struct buffer *into)
{
    buffer_clear(into);
    /* Put the key names last in the message, because a recorded event's text is redacted from the
     * first key name on. */
    buffer_printf(into,
                  "Eir does not support the type or module of %" PRIu64
                  " key%s, which 'skip-unsupported-keys yes' would drop:",
                  keys->count, keys->count == 1 ? "" : "s");
    for (size_t i = 0; i < type_count; i++) {
        const struct unsupported_type *type = &keys->types[i];
        buffer_printf(into, "%s %" PRIu64 " %s", i > 0 ? "," : "", type->count, type->name);
        if (example_count == 0) continue;
        buffer_append_text(into, " (");
        list_examples(type, MIN(example_count, type->example_count), into);
        buffer_append_byte(into, ')');
    }
    if (type_count < keys->type_count) buffer_append_text(into, " ...");
}

void unsupported_keys_summarize(const struct unsupported_keys *keys, char *text, size_t capacity)
{
    struct buffer line = { 0 };
    size_t type_count = keys->type_count;
    size_t example_count = UNSUPPORTED_NAMES_MAX;
    summarize(keys, type_count, example_count, &line);
    while (line.size >= capacity && type_count > 0) {
        if (example_count > 0)
            example_count--;
        else
            type_count--;
        summarize(keys, type_count, example_count, &line);
    }
    (void)snprintf(text, capacity, "%.*s", (int)line.size, line.data);
    buffer_fini(&line);
}
