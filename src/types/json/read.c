/* Finds the children of a JSON array or object. A small container has them in its own text, and a
 * large one in separate pieces of text (runs). */
#include "base/ensure.h"
#include "types/json/internal.h"
#include <stdlib.h>

#define CACHE_LINE 64

struct json_value json_value_of(struct bytes text)
{
    return (struct json_value){ .text = text.data, .size = (uint32_t)text.size };
}

static int by_offset(const void *left, const void *right)
{
    const struct json_value *a = left, *b = right;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

void json_values_sort(struct json_value *values, size_t count)
{
    if (count > 1) qsort(values, count, sizeof(*values), by_offset);
}

void json_value_print_part(const struct json_value *value, size_t start, size_t size,
                           struct buffer *into)
{
    ensure(start + size <= value->size);
    (void)buffer_reserve(into, size);
    if (value->node != NULL)
        json_node_print(value->node, start, size, into);
    else
        buffer_append(into, bytes_of(value->text + start, size));
}

void json_value_print(const struct json_value *value, struct buffer *into)
{
    json_value_print_part(value, 0, value->size, into);
}

size_t json_stored_string_length(const struct json_value *string)
{
    ensure(json_value_type(string) == JSON_STRING);
    if (!json_block_is_long(string->size)) return json_string_length(json_value_text(string));
    struct bytes name = bytes_of(string->text - string->name_size, string->name_size);
    size_t escapes_size =
        (size_t)json_block_escapes(string->text + string->size).size - json_escapes_in(name).size;
    return string->size - 2 - escapes_size;
}

/* A long string is stored with a flag, `has_zero`, that tells whether it contains a NUL character.
 * A NUL in its object key sets the flag too, so the string must still be searched if the flag is
 * set. */
bool json_stored_string_has_zero(const struct json_value *string)
{
    bool may_have = !json_block_is_long(string->size) ||
                    json_block_escapes(string->text + string->size).has_zero;
    return may_have && json_text_has_zero(json_value_text(string));
}

/* Prefetches a run, one piece of a large JSON document's text. It is rarely in the CPU's cache, so
 * a scan would otherwise wait for each cache line in turn. */
static inline __attribute__((always_inline)) void prefetch_run(const struct json_run *run)
{
    for (size_t at = 0; at < MIN(run->text_size, RUN_SIZE); at += CACHE_LINE)
        __builtin_prefetch(run->text + at);
}

/* Starts a cursor over the children of a JSON array or object. A large container is stored in
 * pieces (runs), and the cursor starts at the piece `place`. */
static void cursor_begin(struct json_cursor *cursor, const struct json_value *container,
                         struct json_place place)
{
    ensure(json_is_container(container));
    *cursor = (struct json_cursor){
        .node = container->node,
        .at = container->text + 1,
        .end = container->text + (container->node != NULL ? 1 : container->size - 1),
        .next_run = place.id,
        .offset = container->offset + 1 + place.before.size,
        .depth = container->depth + 1,
        .is_object = *container->text == '{',
    };
}

void json_cursor_init(struct json_cursor *cursor, const struct json_value *container, size_t index)
{
    struct json_place place = { 0 };
    struct json_value skipped;
    if (container->node != NULL) {
        place = json_tree_find_index(&container->node->tree, index);
        prefetch_run(&container->node->tree.runs[place.id]);
    }
    cursor_begin(cursor, container, place);
    index -= place.before.count;
    while (index-- > 0 && json_cursor_next(cursor, &skipped)) continue;
}

bool json_cursor_next(struct json_cursor *cursor, struct json_value *child)
{
    /* `alone` is set if the next run (piece of the container's text) holds a single child. That
     * child may be huge, and need not be scanned to find its end. */
    const struct json_run *alone = NULL;
    if (cursor->at == cursor->end) {
        if (cursor->node == NULL || cursor->next_run == NO_RUN) return false;
        const struct json_run *run = &cursor->node->tree.runs[cursor->next_run];
        cursor->next_run = run->beside[RIGHT];
        cursor->at = run->text;
        cursor->end = run->text + run->text_size;
        if (run->count == 1) alone = run;
    }
    const char *text = cursor->is_object ? json_skip(cursor->at, cursor->end) + 1 : cursor->at;
    const char *after = alone != NULL ? cursor->end : json_skip(text, cursor->end);
    child->text = text;
    child->node = alone != NULL ? alone->child : NULL;
    child->name_size = (uint32_t)(text - cursor->at);
    child->offset = cursor->offset + child->name_size;
    child->size = child->node != NULL ? json_node_size(child->node) : (uint32_t)(after - text);
    child->depth = cursor->depth;
    cursor->at = after + (after < cursor->end);
    cursor->offset = child->offset + child->size + 1;
    return true;
}

size_t json_count(const struct json_value *container)
{
    if (container->node != NULL) return json_node_sums(container->node).count;
    struct json_cursor cursor;
    struct json_value child;
    size_t count = 0;
    for (json_cursor_init(&cursor, container, 0); json_cursor_next(&cursor, &child);) count++;
    return count;
}

bool json_element(const struct json_value *array, size_t index, struct json_value *element)
{
    struct json_cursor cursor;
    json_cursor_init(&cursor, array, index);
    return json_cursor_next(&cursor, element);
}

/* Searches for a member by name, in a small object or in one run of a large object. */
static bool find_member(const struct json_value *object, struct json_place place, struct bytes name,
                        struct json_value *member)
{
    struct json_cursor cursor;
    cursor_begin(&cursor, object, place);
    while (json_cursor_next(&cursor, member)) {
        if (bytes_equal(json_value_name(member), name)) return true;
        if (cursor.at == cursor.end) break;
    }
    return false;
}

bool json_member(const struct json_value *object, struct bytes name, struct json_value *member)
{
    const struct json_node *node = object->node;
    struct json_place place = { 0 };
    ensure(*object->text == '{');
    if (node == NULL) return find_member(object, place, name, member);
    struct json_probe probe = json_index_probe(node->index, name);
    while (json_index_next(node->index, &probe, &place.id)) {
        prefetch_run(&node->tree.runs[place.id]);
        place = json_tree_place(&node->tree, place.id);
        if (find_member(object, place, name, member)) return true;
    }
    return false;
}
