/* A JSON document as the value of a key. It holds either one block of text, or a pointer to the
 * root of a tree. */
#include "types/json/document.h"

#include "base/ensure.h"
#include "base/slabs.h"
#include "types/json/internal.h"
#include "types/json/reader.h"
#include "types/vacate.h"
#include "types/value_kind.h"

struct json_document {
    /* The size of the JSON in `text`. If it is 0, `text` instead holds a pointer to the root node
     * of a large document. */
    uint32_t text_size;
    char text[];
};

/* The count and memory totals are atomic: documents are created on one thread, but freed on any. */
static struct json_totals totals;

struct json_totals json_totals_read(void)
{
    return (struct json_totals){ __atomic_load_n(&totals.count, __ATOMIC_RELAXED),
                                 __atomic_load_n(&totals.memory, __ATOMIC_RELAXED),
                                 totals.created };
}

static struct json_node *node_of(const struct json_document *document)
{
    void *node = NULL;
    if (document->text_size == 0) memcpy(&node, document->text, sizeof(node));
    return node;
}

/* A document with a root node or a long string may have readers. */
static bool is_large(size_t text_size)
{
    return text_size == 0 || json_block_is_long(text_size);
}

/* A large document ends with the aligned pointer to its first reader. */
static size_t block_size(size_t text_size)
{
    if (!is_large(text_size)) return sizeof(struct json_document) + text_size;
    if (text_size == 0) return 3 * sizeof(void *);
    return json_block_size(sizeof(struct json_document) + sizeof(void *), text_size);
}

static struct value_reader **readers_place(struct json_document *document)
{
    return (struct value_reader **)(void *)((char *)document + block_size(document->text_size)) - 1;
}

static struct value_reader *readers_of(struct json_document *document)
{
    return is_large(document->text_size) ? *readers_place(document) : NULL;
}

static size_t document_memory(const void *value, size_t samples)
{
    const struct json_document *document = value;
    const struct json_node *node = node_of(document);
    return slabs_class(block_size(document->text_size)) + (node ? json_node_memory(node) : 0);
}

/* Creates a document from `text`. If `node` is not NULL, that is the root instead, and the document
 * takes ownership of it. */
static struct json_document *document_create(struct bytes text, void *node)
{
    struct json_document *document = slabs_alloc(block_size(text.size));
    document->text_size = (uint32_t)text.size;
    if (node != NULL) text = bytes_of(&node, sizeof(node));
    json_block_fill(document->text, text);
    if (is_large(document->text_size)) *readers_place(document) = NULL;
    totals.created++;
    __atomic_fetch_add(&totals.count, 1, __ATOMIC_RELAXED);
    __atomic_fetch_add(&totals.memory, document_memory(document, 0), __ATOMIC_RELAXED);
    return document;
}

struct json_document *json_document_create(struct bytes text, const struct hash_key *key)
{
    ensure(text.size > 0);
    ensure(text.size <= JSON_SIZE_MAX);
    if (text.size <= BLOCK_SIZE_MAX || !json_is_opener(text.data[0]))
        return document_create(text, NULL);
    return document_create(BYTES_EMPTY, json_node_create(text.data, text.data + text.size, key));
}

void json_document_destroy(struct json_document *document)
{
    struct json_node *node = node_of(document);
    ensure(readers_of(document) == NULL);
    __atomic_fetch_sub(&totals.count, 1, __ATOMIC_RELAXED);
    __atomic_fetch_sub(&totals.memory, document_memory(document, 0), __ATOMIC_RELAXED);
    if (node != NULL) json_node_destroy(node);
    slabs_free(document, block_size(document->text_size));
}

size_t json_document_size(const struct json_document *document)
{
    return document->text_size != 0 ? document->text_size : json_node_size(node_of(document));
}

struct json_value json_root(const struct json_document *document)
{
    const struct json_node *node = node_of(document);
    if (node == NULL) return json_value_of(bytes_of(document->text, document->text_size));
    return (struct json_value){ .text = node->index ? "{" : "[",
                                .node = node,
                                .size = json_node_size(node) };
}

/* Frees a document that an edit has replaced, or leaves that to its last reader. */
static void document_retire(struct json_document *document)
{
    struct value_reader *readers = readers_of(document);
    if (HAS_READERS(readers))
        json_readers_adopt(readers, document_memory(document, 0));
    else
        json_document_destroy(document);
}

/* Appends `more` to a JSON document whose whole value is one long string. As with a key's long
 * string, the first write during a snapshot copies it. */
static struct json_document *document_extend(struct json_document *document, struct bytes more)
{
    if (HAS_READERS(readers_of(document))) {
        struct json_document *old = document;
        document = document_create(bytes_of(old->text, old->text_size), NULL);
        document_retire(old);
    }
    size_t before = block_size(document->text_size);
    size_t after = block_size(document->text_size + more.size);
    __atomic_fetch_add(&totals.memory, slabs_class(after) - slabs_class(before), __ATOMIC_RELAXED);
    document = slabs_resize(document, before, after);
    json_block_extend(document->text, document->text_size, more);
    document->text_size += (uint32_t)more.size;
    *readers_place(document) = NULL;
    return document;
}

void json_document_edit(struct json_document **document, struct json_edits *edits)
{
    uint32_t text_size = (*document)->text_size;
    for (struct bytes more; json_edits_take_append(edits, 0, text_size, &more);)
        *document = document_extend(*document, more);
    if (edits->next == edits->end) return;

    struct json_document *old = *document;
    struct json_node *node = node_of(old);
    struct buffer buffer = { 0 };
    struct bytes text = BYTES_EMPTY; /* the text of the document that replaces the old one */
    if (edits->next->offset == 0) {
        text = bytes_of(edits->texts + edits->next->text_start, edits->next->text_size);
        edits->next++;
    } else if (node == NULL) {
        json_text_edit(bytes_of(old->text, old->text_size), 0, edits, &buffer);
    } else {
        size_t before = json_node_memory(node);
        if (HAS_READERS(readers_of(old)))
            json_readers_edit(readers_of(old), node, edits);
        else
            json_node_edit(node, 0, edits);
        __atomic_fetch_add(&totals.memory, json_node_memory(node) - before, __ATOMIC_RELAXED);
        if (json_node_is_small(node)) json_node_print(node, 0, json_node_size(node), &buffer);
    }
    ensure(edits->next == edits->end);
    if (buffer.size > 0) text = buffer_bytes(&buffer);
    if (text.size == 0) return;
    document_retire(old);
    *document = json_document_create(text, edits->key);
    buffer_fini(&buffer);
}

/* ---- The callbacks of the JSON value type ---- */

static void document_destroy(void *value)
{
    json_document_destroy(value);
}

static void *document_copy(const void *value)
{
    const struct json_document *document = value;
    const struct json_node *node = node_of(document);
    return document_create(bytes_of(document->text, document->text_size),
                           node == NULL ? NULL : json_node_copy(node));
}

static size_t document_free_effort(const void *value)
{
    size_t size = json_document_size(value);
    return size <= BLOCK_SIZE_MAX && node_of(value) == NULL ? 1 : size / RUN_SIZE;
}

static const char *document_encoding(const void *value)
{
    return "raw";
}

static struct value_reader *document_reader_open(void *value)
{
    struct json_document *document = value;
    ensure(is_large(document->text_size));
    return json_reader_open(document, readers_place(document), node_of(document),
                            bytes_of(document->text, document->text_size));
}

static void document_reader_close(struct value_reader *reader)
{
    struct json_document *document = reader->value;
    if (json_reader_close(reader)) json_document_destroy(document);
}

/* The loop counts bytes of the document's text, this many at a time. */
#define VACATE_BYTES (32 * RUN_SIZE)

static void *document_vacate(void *value, struct vacate *vacate)
{
    struct json_document *document = value;
    document = vacate_object(vacate, document, block_size(document->text_size));
    void *node = node_of(document);
    if (node == NULL) return document;
    for (size_t last; vacate_next(vacate, 0, json_node_size(node), &last);) {
        size_t start = last / VACATE_BYTES * VACATE_BYTES;
        node = json_node_vacate(node, start, last + 1 - start, vacate);
        vacate_done(vacate, 0, start);
    }
    memcpy(document->text, &node, sizeof(node));
    return document;
}

static enum module_type document_module_type(const void *value)
{
    return MODULE_JSON;
}

const struct value_kind json_kind = {
    .name = "ReJSON-RL",
    .module_type = document_module_type,
    .destroy = document_destroy,
    .copy = document_copy,
    .memory = document_memory,
    .free_effort = document_free_effort,
    .encoding = document_encoding,
    .reader_open = document_reader_open,
    .reader_close = document_reader_close,
    .vacate = document_vacate,
};
