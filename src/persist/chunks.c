/* Drafts: a chain of sheets, each with bytes from its front and marks from its end.
 *
 *   | head | bytes ... ->            <- ... mark 1 | mark 0 |
 */
#include "persist/chunks.h"

#include "base/ensure.h"

#define SHEET_SIZE (32 * KIB)

struct mark {
    size_t size;
    uint32_t at; /* a part that would begin beyond SHEET_SIZE opens a sheet */
    uint8_t part;
    bool is_reference; /* what stands there is a struct reference */
};

struct reference {
    struct shared *shared; /* counted */
    struct bytes bytes;
};

struct draft_sheet {
    struct draft_sheet *next;
    size_t capacity;
    size_t used;     /* of the last sheet: not before sheet_close */
    size_t referred; /* what references stand for, beyond their own size */
    size_t mark_count;
    char data[];
};

static struct mark *mark_at(struct draft_sheet *sheet, size_t index)
{
    return (struct mark *)(void *)(sheet->data + sheet->capacity) - 1 - index;
}

static void sheet_close(struct draft *draft)
{
    if (draft->write != NULL) draft->last->used = (size_t)(draft->write - draft->last->data);
    draft->write = draft->write_end = NULL;
}

static void sheet_chain(struct draft *draft, struct draft_sheet *sheet)
{
    sheet_close(draft);
    sheet->next = NULL;
    *(draft->last == NULL ? &draft->first : &draft->last->next) = sheet;
    draft->last = sheet;
}

void draft_grow(struct draft *draft, size_t size)
{
    size_t capacity = MAX((size + 7) / 8 * 8, SHEET_SIZE - sizeof(struct draft_sheet));
    struct draft_sheet *sheet = memory_alloc(sizeof(*sheet) + capacity);
    *sheet = (struct draft_sheet){ .capacity = capacity };
    memory_waits(MEMORY_SNAPSHOTS, (int64_t)capacity);
    sheet_chain(draft, sheet);
    draft->write = sheet->data;
    draft->write_end = sheet->data + capacity;
}

static void append_marked(struct draft *draft, struct bytes bytes, struct mark mark)
{
    size_t size = bytes.size + sizeof(mark);
    if ((size_t)(draft->write_end - draft->write) < size) draft_grow(draft, size);
    struct draft_sheet *sheet = draft->last;
    mark.at = (uint32_t)(draft->write - sheet->data);
    mark.size = bytes.size;
    *mark_at(sheet, sheet->mark_count++) = mark;
    draft->write_end -= sizeof(mark);
    draft_append(draft, bytes);
}

void draft_append_string(struct draft *draft, struct bytes text)
{
    append_marked(draft, text, (struct mark){ .part = DRAFT_STRING });
}

void draft_append_shared(struct draft *draft, enum draft_part part, struct shared *shared,
                         struct bytes bytes)
{
    struct reference reference = { shared, bytes };
    ensure(bytes.size >= sizeof(reference));
    shared_hold(shared);
    append_marked(draft, bytes_of(&reference, sizeof(reference)),
                  (struct mark){ .part = (uint8_t)part, .is_reference = true });
    draft->last->referred += bytes.size - sizeof(reference);
    draft->size += bytes.size - sizeof(reference);
    /* Sheets move as wholes: none should stand for much more than it has room for. */
    if (draft->last->referred >= 16 * SHEET_SIZE) sheet_close(draft);
}

static struct draft_sheet *sheet_take(struct draft *draft)
{
    struct draft_sheet *sheet = draft->first;
    if (sheet == draft->last) {
        sheet_close(draft);
        draft->last = NULL;
    }
    draft->first = sheet->next;
    draft->size -= sheet->used + sheet->referred;
    return sheet;
}

void draft_move(struct draft *to, struct draft *from, size_t size)
{
    for (size_t before = to->size; from->first != NULL && to->size - before < size;) {
        struct draft_sheet *sheet = sheet_take(from);
        sheet_chain(to, sheet);
        to->size += sheet->used + sheet->referred;
    }
}

static void sheet_consume(struct draft_sheet *sheet, draft_visit visit, void *context)
{
    size_t at = 0;
    for (size_t i = 0; i < sheet->mark_count; i++) {
        const struct mark *mark = mark_at(sheet, i);
        struct reference part = { .bytes = bytes_of(sheet->data + mark->at, mark->size) };
        if (mark->is_reference) memcpy(&part, sheet->data + mark->at, sizeof(part));
        visit(context, DRAFT_BYTES, bytes_of(sheet->data + at, mark->at - at));
        visit(context, (enum draft_part)mark->part, part.bytes);
        if (part.shared != NULL) shared_drop(part.shared);
        at = mark->at + mark->size;
    }
    visit(context, DRAFT_BYTES, bytes_of(sheet->data + at, sheet->used - at));
    memory_waits(MEMORY_SNAPSHOTS, -(int64_t)sheet->capacity);
    memory_free(sheet);
}

void draft_consume(struct draft *draft, draft_visit visit, void *context)
{
    while (draft->first != NULL) sheet_consume(sheet_take(draft), visit, context);
    ensure(draft->size == 0);
}

static void pass_over(void *context, enum draft_part part, struct bytes bytes)
{
}

void draft_fini(struct draft *draft)
{
    draft_consume(draft, pass_over, NULL);
}
