/* The reader of a JSON document divides the original text into pages. It copies a page before an
 * edit touches it. Any other page is still in the live text, unchanged, but edits before it have
 * shifted it. A Fenwick tree of the pages' changes in size says by how much. */
#include "types/json/reader.h"

#include "base/memory.h"
#include "types/json/internal.h"

#define PAGE_BYTES (8 * KIB)

struct text_page {
    char *copy;     /* owned; the original text, or NULL */
    uint32_t shift; /* a cell of the Fenwick tree; unsigned numbers wrap, so it may be negative */
};

struct json_reader {
    struct value_reader base;
    const struct json_node *root; /* borrowed; NULL: the text is in `text` */
    struct bytes text;
    size_t adopted_size; /* not 0 in one reader of a document that no key holds any more */
    size_t edited_page;  /* the page that holds all the text that the current edits touch */
    size_t page_count;
    struct text_page pages[];
};

static struct json_reader *reader_of(struct value_reader *base)
{
    return CONTAINER_OF(base, struct json_reader, base);
}

struct value_reader *json_reader_open(void *document, struct value_reader **first,
                                      const struct json_node *root, struct bytes text)
{
    size_t size = root != NULL ? json_node_size(root) : text.size;
    size_t page_count = (size + PAGE_BYTES - 1) / PAGE_BYTES;
    struct json_reader *reader =
        memory_alloc_zero(sizeof(*reader) + page_count * sizeof(struct text_page));
    reader->root = root;
    reader->text = text;
    reader->page_count = page_count;
    value_reader_attach(&reader->base, document, first, size);
    return &reader->base;
}

void json_readers_adopt(struct value_reader *first, size_t memory)
{
    reader_of(first)->adopted_size = memory;
    value_reader_account(first, (int64_t)memory);
}

bool json_reader_close(struct value_reader *base)
{
    struct json_reader *reader = reader_of(base);
    value_reader_detach(base);
    struct value_reader *other = *base->first;
    bool is_owner = reader->adopted_size > 0;
    if (is_owner && other != NULL) json_readers_adopt(other, reader->adopted_size);
    for (size_t i = 0; i < reader->page_count; i++) memory_free(reader->pages[i].copy);
    memory_free(reader);
    return is_owner && other == NULL;
}

/* ---- Pages ---- */

static size_t original_start(const struct json_reader *reader, size_t page)
{
    return MIN(page * PAGE_BYTES, reader->base.count);
}

static size_t original_size(const struct json_reader *reader, size_t page)
{
    return original_start(reader, page + 1) - original_start(reader, page);
}

static uint32_t live_start(const struct json_reader *reader, size_t page)
{
    uint32_t start = (uint32_t)original_start(reader, page);
    for (size_t i = page; i > 0; i &= i - 1) start += reader->pages[i - 1].shift;
    return start;
}

static uint32_t live_size(const struct json_reader *reader, size_t page)
{
    return live_start(reader, page + 1) - live_start(reader, page);
}

static void live_resize(struct json_reader *reader, size_t page, uint32_t change)
{
    for (size_t i = page; i < reader->page_count; i |= i + 1) reader->pages[i].shift += change;
}

/* Returns the page that holds this byte of the live text. */
static size_t page_at(const struct json_reader *reader, uint32_t offset)
{
    size_t low = 0, high = reader->page_count;
    while (high - low > 1) {
        size_t middle = (low + high) / 2;
        if (live_start(reader, middle) <= offset)
            low = middle;
        else
            high = middle;
    }
    return low;
}

/* Appends a part of a page that no edit has touched. */
static void page_print(const struct json_reader *reader, size_t page, size_t start, size_t size,
                       struct buffer *into)
{
    ensure(live_size(reader, page) == original_size(reader, page));
    start += live_start(reader, page);
    if (reader->root != NULL)
        json_node_print(reader->root, start, size, into);
    else
        buffer_append(into, bytes_of(reader->text.data + start, size));
}

static void page_keep(struct json_reader *reader, size_t page)
{
    size_t position = reader->base.count - reader->base.left;
    if (original_start(reader, page + 1) <= position || reader->pages[page].copy != NULL) return;
    size_t size = original_size(reader, page);
    struct buffer text = { 0 };
    page_print(reader, page, 0, size, &text);
    ensure(text.size == size);
    reader->pages[page].copy = memcpy(memory_alloc(size), text.data, size);
    buffer_fini(&text);
    value_reader_account(&reader->base, (int64_t)size);
}

void json_reader_print(struct value_reader *base, size_t size, struct buffer *into)
{
    struct json_reader *reader = reader_of(base);
    (void)buffer_reserve(into, size);
    while (size > 0) {
        size_t position = base->count - base->left;
        size_t page = position / PAGE_BYTES, start = position % PAGE_BYTES;
        ensure(size <= base->left);
        size_t page_size = original_size(reader, page), part = MIN(size, page_size - start);
        char **copy = &reader->pages[page].copy;
        if (*copy == NULL)
            page_print(reader, page, start, part, into);
        else
            buffer_append(into, bytes_of(*copy + start, part));
        value_reader_advance(base, part);
        size -= part;
        if (*copy == NULL || start + part < page_size) continue;
        memory_free(*copy);
        *copy = NULL;
        value_reader_account(base, -(int64_t)page_size);
    }
}

/* ---- Writes ---- */

/* Keeps the pages that hold the live text from `start` to `end`. All their live text is then
 * counted for the first of them, so that it does not matter where in it the size changes. */
static void range_keep(struct json_reader *reader, uint32_t start, uint32_t end)
{
    size_t first = page_at(reader, start);
    page_keep(reader, first);
    for (uint32_t offset; (offset = live_start(reader, first + 1)) < end;) {
        size_t page = page_at(reader, offset);
        page_keep(reader, page);
        uint32_t size = live_size(reader, page);
        ensure(page > first && size > 0);
        live_resize(reader, page, -size);
        live_resize(reader, first, size);
    }
    reader->edited_page = first;
}

/* The size by which an edit changes the text depends on the commas around it. So the edits are
 * applied in groups of close neighbours, and the change is measured after each group. */
void json_readers_edit(struct value_reader *first, struct json_node *root, struct json_edits *edits)
{
    uint32_t size_at_start = json_node_size(root);
    while (edits->next < edits->end) {
        uint32_t size = json_node_size(root), shift = size - size_at_start;
        uint32_t start = edits->next->offset + shift, end = start;
        struct json_edits group = *edits;
        for (; edits->next < edits->end && edits->next->offset + shift <= end + RUN_SIZE;
             edits->next++) {
            edits->next->offset += shift;
            end = MAX(end, edits->next->offset + edits->next->size);
        }
        group.end = edits->next;
        ensure(start > 0 && end < size);
        /* An edit may add or remove the comma on either side. */
        for (struct value_reader *base = first; base != NULL; base = base->next)
            range_keep(reader_of(base), start - 1, end + 1);
        json_node_edit(root, 0, &group);
        ensure(group.next == group.end);
        for (struct value_reader *base = first; base != NULL; base = base->next)
            live_resize(reader_of(base), reader_of(base)->edited_page, json_node_size(root) - size);
    }
}
