/* The reader of a long string.
 *
 * A string is changed in place and never shrinks. So the reader yields the string's own bytes, up
 * to the size that it had, except for the pages that it has copied before a write. */
#include "types/string_reader.h"

#include "base/memory.h"

#define PAGE_BYTES (4 * KIB)
static_assert(STRING_PIECE_SIZE % PAGE_BYTES == 0, "a piece ends where a page does");

struct string_reader {
    struct value_reader reader;
    const char *data; /* borrowed; the string's present bytes */
    char **pages;     /* owned; the old bytes of each page that has changed. NULL until a write */
    char *piece;      /* owned; room to put such pages together with their neighbours, or NULL */
};

static struct string_reader *reader_of(struct value_reader *reader)
{
    return CONTAINER_OF(reader, struct string_reader, reader);
}

/* The number of pages that begin before `offset`. */
static size_t pages_before(size_t offset)
{
    return (offset + PAGE_BYTES - 1) / PAGE_BYTES;
}

/* The present bytes of a page, as far as the reader has to yield them. */
static struct bytes page_at(struct value_reader *reader, size_t number)
{
    size_t start = number * PAGE_BYTES;
    return bytes_of(reader_of(reader)->data + start, MIN(reader->count - start, PAGE_BYTES));
}

static void *alloc_kept(struct value_reader *reader, size_t size)
{
    value_reader_account(reader, (int64_t)memory_class(size));
    return memory_alloc(size);
}

/* ---- Before a write ---- */

static void keep_page(struct value_reader *base, size_t number)
{
    struct string_reader *reader = reader_of(base);
    if (reader->pages == NULL) {
        size_t size = pages_before(base->count) * sizeof(*reader->pages);
        reader->pages = memset(alloc_kept(base, size), 0, size);
    }
    if (reader->pages[number] != NULL) return;
    struct bytes page = page_at(base, number);
    reader->pages[number] = memcpy(alloc_kept(base, PAGE_BYTES), page.data, page.size);
}

void string_readers_before_write(struct value_reader *first, size_t offset, size_t size)
{
    for (struct value_reader *each = first; each != NULL; each = each->next) {
        size_t start = MAX(offset, each->count - each->left), end = MIN(offset + size, each->count);
        if (start >= end) continue;
        for (size_t number = start / PAGE_BYTES; number < pages_before(end); number++)
            keep_page(each, number);
    }
}

void string_readers_follow(void *string, const char *data, struct value_reader **readers)
{
    for (struct value_reader *each = *readers; each != NULL; each = each->next) {
        each->value = string;
        each->first = readers;
        reader_of(each)->data = data;
    }
}

/* ---- Reading ---- */

struct value_reader *string_reader_open(void *string, struct bytes text,
                                        struct value_reader **readers)
{
    struct string_reader *reader = memory_alloc_zero(sizeof(*reader));
    value_reader_attach(&reader->reader, string, readers, text.size);
    reader->data = text.data;
    return &reader->reader;
}

void string_reader_close(struct value_reader *base)
{
    struct string_reader *reader = reader_of(base);
    value_reader_detach(base);
    for (size_t i = 0; reader->pages != NULL && i < pages_before(base->count); i++)
        memory_free(reader->pages[i]);
    memory_free(reader->pages);
    memory_free(reader->piece);
    memory_free(reader);
}

/* Copies a page as it was when the reader opened, and frees what was kept of it. */
static void restore_page(struct value_reader *base, size_t number, char *into)
{
    char **kept = &reader_of(base)->pages[number];
    struct bytes page = page_at(base, number);
    memcpy(into, *kept != NULL ? *kept : page.data, page.size);
    if (*kept == NULL) return;
    memory_free(*kept);
    *kept = NULL;
    value_reader_account(base, -(int64_t)memory_class(PAGE_BYTES));
}

struct bytes string_reader_next(struct value_reader *base)
{
    struct string_reader *reader = reader_of(base);
    size_t start = base->count - base->left, size = MIN(base->left, STRING_PIECE_SIZE);
    ensure(size > 0);
    value_reader_advance(base, size);
    if (reader->pages == NULL) return bytes_of(reader->data + start, size);
    if (reader->piece == NULL) reader->piece = alloc_kept(base, STRING_PIECE_SIZE);
    for (size_t at = 0; at < size; at += PAGE_BYTES)
        restore_page(base, (start + at) / PAGE_BYTES, reader->piece + at);
    return bytes_of(reader->piece, size);
}
