/* Growing and shrinking a paged array. */
#include "search/vector/paged_array.h"

#include "base/ensure.h"
#include "base/memory.h"

/* One of the allocator's size classes. Huge pages would make queries a few percent faster, but in a
 * virtual machine the first touch of one stalls the event loop for milliseconds. */
#define ARRAY_PAGE_SIZE (256 * KIB)

void paged_array_init(struct paged_array *array, size_t item_size)
{
    ensure(item_size > 0 && item_size <= ARRAY_PAGE_SIZE / 2);
    size_t count = ARRAY_PAGE_SIZE / item_size;
    *array = (struct paged_array){ .item_size = item_size,
                                   .page_item_count = count,
                                   .reciprocal = UINT64_MAX / count + 1 };
}

static size_t page_bytes(const struct paged_array *array, size_t item_count)
{
    return item_count == 0 ? 0 : memory_class(item_count * array->item_size);
}

static void resize_page(struct paged_array *array, size_t page, size_t before, size_t after)
{
    size_t old_bytes = page_bytes(array, before), new_bytes = page_bytes(array, after);
    if (before == 0) {
        array->pages = memory_realloc(array->pages, (page + 1) * sizeof(*array->pages));
        array->pages[page] = NULL;
    }
    if (after == 0)
        memory_free(array->pages[page]);
    else if (new_bytes != old_bytes)
        array->pages[page] = memory_realloc(array->pages[page], new_bytes);
    array->bytes = array->bytes - old_bytes + new_bytes;
    array->capacity = array->capacity - before + after;
    if (array->capacity > 0) return;
    memory_free(array->pages);
    array->pages = NULL;
}

void paged_array_fit(struct paged_array *array, size_t count)
{
    size_t whole = array->page_item_count;
    while (array->capacity > whole && count + whole <= array->capacity)
        resize_page(array, array->capacity / whole - 1, whole, 0);
    if (array->capacity <= whole && (count > array->capacity || count < array->capacity / 2 + 1)) {
        size_t wanted = MIN(count + count / 4, whole);
        if (wanted != array->capacity) resize_page(array, 0, array->capacity, wanted);
    }
    while (count > array->capacity) resize_page(array, array->capacity / whole, 0, whole);
}
