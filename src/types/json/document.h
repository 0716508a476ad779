/* A JSON document, and the values in it.
 *
 * A document is its canonical text. A small one is one block; in a large one the large containers
 * are nodes that hold their text in pieces (internal.h). Neither shows here: a value is known by
 * the offset and size that it has in the whole text. plan.h changes documents. */
#ifndef EIR_TYPES_JSON_DOCUMENT_H
#define EIR_TYPES_JSON_DOCUMENT_H

#include "base/hash.h"
#include "types/json/text.h"

struct json_document;
struct json_node;

/* Creates a document from canonical JSON text. `key` seeds the hashes that index large objects. */
struct json_document *json_document_create(struct bytes text, const struct hash_key *key);
void json_document_destroy(struct json_document *document);
/* Returns the size of the document's JSON text. */
size_t json_document_size(const struct json_document *document);

/* The totals of all JSON documents in this process. */
struct json_totals {
    size_t count;
    size_t memory;
    /* Documents created since the process started. An edit that rebuilds a document counts too. */
    uint64_t created;
};
struct json_totals json_totals_read(void);

/* A value in a JSON document. It is borrowed, and valid until the document changes. */
struct json_value {
    const char *text; /* the value's JSON text; only its opening bracket if `node` is set */
    /* The value's node in the document tree; NULL unless the value is a large array or object. */
    const struct json_node *node;
    uint32_t offset;
    uint32_t size;
    /* For a member of an object: the size of its name and colon, which are right before `text`. */
    uint32_t name_size;
    uint32_t depth; /* how many containers enclose the value */
};

struct json_value json_root(const struct json_document *document);
/* Makes a value from canonical JSON text that is in no document. */
struct json_value json_value_of(struct bytes text);

static inline enum json_type json_value_type(const struct json_value *value)
{
    return json_type_at(value->text);
}

static inline bool json_is_container(const struct json_value *value)
{
    return json_is_opener(*value->text);
}

/* Returns a JSON value's text. The value's `node` must be NULL, which is true of every scalar. */
static inline struct bytes json_value_text(const struct json_value *value)
{
    return bytes_of(value->text, value->size);
}

/* Returns the name of an object's member as a JSON string, with its quotes. */
static inline struct bytes json_value_name(const struct json_value *value)
{
    return bytes_of(value->text - value->name_size, value->name_size - 1);
}

/* Sorts values by their offset in the document, so a container precedes the values inside it. */
void json_values_sort(struct json_value *values, size_t count);

/* These functions append a value's JSON text: all of it, or `size` bytes from `start` on. */
void json_value_print(const struct json_value *value, struct buffer *into);
void json_value_print_part(const struct json_value *value, size_t start, size_t size,
                           struct buffer *into);

/* Like json_string_length, without reading a long string. The value must come from a document, not
 * from json_value_of. */
size_t json_stored_string_length(const struct json_value *string);
/* Like json_text_has_zero, for a string value that comes from a document. */
bool json_stored_string_has_zero(const struct json_value *string);

/* Counting a container's children, or finding a child, reads a few kilobytes at most. */
size_t json_count(const struct json_value *container);
bool json_element(const struct json_value *array, size_t index, struct json_value *element);
/* Finds an object's member. `name` is a canonical JSON string, with its quotes. */
bool json_member(const struct json_value *object, struct bytes name, struct json_value *member);

struct json_cursor {
    const struct json_node *node;
    const char *at; /* the unread part of the current piece of text */
    const char *end;
    uint32_t next_run;
    uint32_t offset;
    uint32_t depth;
    bool is_object;
};

/* Starts iterating over a container at child `index`, which may be past the last child. */
void json_cursor_init(struct json_cursor *cursor, const struct json_value *container, size_t index);
bool json_cursor_next(struct json_cursor *cursor, struct json_value *child);

#endif
