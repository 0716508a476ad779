/* The prefixes of all indexes, sorted by database and text.
 *
 * Whatever sorts between a prefix and a key that has it, begins with that prefix too. So all
 * prefixes of a key are among the ancestors of the last item that does not sort after the key. */
#include "search/prefixes.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <stdlib.h>

void prefixes_fini(struct prefixes *prefixes)
{
    memory_free(prefixes->items);
    *prefixes = (struct prefixes){ 0 };
}

void prefixes_add(struct prefixes *prefixes, uint32_t db, struct bytes text,
                  struct catalog_entry *entry)
{
    if (prefixes->count == prefixes->capacity) {
        prefixes->capacity = MAX(2 * prefixes->capacity, (size_t)4);
        prefixes->items =
            memory_realloc(prefixes->items, prefixes->capacity * sizeof(*prefixes->items));
    }
    prefixes->items[prefixes->count++] =
        (struct index_prefix){ .db = db, .text = text, .entry = entry };
    prefixes->is_sorted = false;
}

static int compare_with(const struct index_prefix *prefix, uint32_t db, struct bytes text)
{
    if (prefix->db != db) return prefix->db < db ? -1 : 1;
    return bytes_compare(prefix->text, text);
}

static int compare(const void *first, const void *second)
{
    const struct index_prefix *other = second;
    return compare_with(first, other->db, other->text);
}

static const struct index_prefix *climb(const struct index_prefix *prefix, uint32_t db,
                                        struct bytes text)
{
    while (prefix != NULL && (prefix->db != db || !bytes_starts_with(text, prefix->text)))
        prefix = prefix->parent;
    return prefix;
}

void prefixes_sort(struct prefixes *prefixes)
{
    struct index_prefix *items = prefixes->items;
    if (prefixes->count > 1) qsort(items, prefixes->count, sizeof(*items), compare);
    for (size_t i = 0; i < prefixes->count; i++)
        items[i].parent = i == 0 ? NULL : climb(&items[i - 1], items[i].db, items[i].text);
    prefixes->is_sorted = true;
}

const struct index_prefix *prefixes_find(const struct prefixes *prefixes, uint32_t db,
                                         struct bytes key)
{
    ensure(prefixes->is_sorted);
    size_t low = 0, high = prefixes->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare_with(&prefixes->items[middle], db, key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low == 0 ? NULL : climb(&prefixes->items[low - 1], db, key);
}
