/* The heap of rows, and their order. */
#include "search/index/top_rows.h"

#include "base/ensure.h"
#include "base/heap_array.h"
#include "base/memory.h"
#include <math.h>

void ranked_row_fini(struct ranked_row *row)
{
    if (row->text != NULL) memory_free(row->text);
    if (row->distances != NULL) memory_free(row->distances);
}

static int compare_values(const struct ranked_row *a, const struct ranked_row *b, int64_t *work)
{
    if (a->text == NULL || b->text == NULL) {
        if (a->number < b->number) return -1;
        return a->number > b->number ? 1 : a->remainder - b->remainder;
    }
    *work -= 2 + (int64_t)MIN(a->text->size, b->text->size) / 256;
    return bytes_compare(bytes_of(a->text->data, a->text->size),
                         bytes_of(b->text->data, b->text->size));
}

static inline bool comes_before(const struct top_rows *top, const struct ranked_row *a,
                                const struct ranked_row *b, int64_t *work)
{
    *work -= 1;
    if (!isnan(a->number) != !isnan(b->number)) return !isnan(a->number);
    int order = compare_values(a, b, work);
    if (order != 0) return (order < 0) != top->is_descending;
    struct bytes key = doc_key(a->doc);
    *work -= 1 + (int64_t)key.size / 256;
    return bytes_compare(key, doc_key(b->doc)) < 0;
}

struct row_comparison {
    const struct top_rows *top; /* borrowed */
    int64_t *work;              /* borrowed */
};

static inline bool comes_after(const void *a, const void *b, void *context)
{
    const struct row_comparison *comparison = context;
    return comes_before(comparison->top, b, a, comparison->work);
}

/* Puts the row into the gap at the top of a heap of `count` rows. */
static void sink(struct top_rows *top, struct ranked_row row, size_t count, int64_t *work)
{
    struct row_comparison comparison = { top, work };
    const struct heap_array heap = { top->rows, sizeof(row), count, comes_after, &comparison };
    heap_sink(heap, 0, &row);
}

/* Takes the row at `at` into the heap before it. */
static void lift(struct top_rows *top, size_t at, int64_t *work)
{
    struct ranked_row row = top->rows[at];
    struct row_comparison comparison = { top, work };
    const struct heap_array heap = { top->rows, sizeof(row), at + 1, comes_after, &comparison };
    heap_lift(heap, at, &row);
}

void top_rows_clear(struct top_rows *top)
{
    for (size_t i = top->first; i < top->count; i++) ranked_row_fini(&top->rows[i]);
    memory_free(top->rows);
    *top = (struct top_rows){ .count_max = top->count_max, .is_descending = top->is_descending };
}

void top_rows_reserve(struct top_rows *top, size_t count)
{
    count = MIN(count, top->count_max);
    if (count <= top->capacity) return;
    top->rows = memory_realloc(top->rows, count * sizeof(*top->rows));
    top->capacity = count;
}

void top_rows_offer(struct top_rows *top, struct ranked_row row, int64_t *work)
{
    ensure(top->sorted_count == 0);
    if (top->count < top->count_max) {
        if (top->count == top->capacity) top_rows_reserve(top, 2 * top->count + 16);
        top->rows[top->count++] = row;
        lift(top, top->count - 1, work);
    } else if (top->count > 0 && comes_before(top, &row, &top->rows[0], work)) {
        ranked_row_fini(&top->rows[0]);
        sink(top, row, top->count, work);
    } else {
        ranked_row_fini(&row);
    }
}

bool top_rows_sort(struct top_rows *top, int64_t *work)
{
    while (top->sorted_count + 1 < top->count) {
        size_t end = top->count - ++top->sorted_count;
        struct ranked_row row = top->rows[end];
        top->rows[end] = top->rows[0];
        sink(top, row, end, work);
        if (--*work <= 0) return false;
    }
    return true;
}
