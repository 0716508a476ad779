/* The prefixes of a database's indexes, sorted by their texts.
 *
 * Whatever sorts between a prefix and a key that has it, begins with that prefix too. So all
 * prefixes of a key are among the ancestors of the last item that does not sort after the key. */
#include "search/prefixes.h"

#include "base/ensure.h"
#include "base/memory.h"

static struct bytes text_of(const struct index_prefix *prefix)
{
    return bytes_of(prefix->text, prefix->size);
}

static size_t count_not_after(const struct prefixes *prefixes, struct bytes text)
{
    size_t low = 0, high = prefixes->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (bytes_compare(text_of(prefixes->items[middle]), text) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the longest prefix of the text among the items before `end`. */
static const struct index_prefix *climb(const struct prefixes *prefixes, size_t end,
                                        struct bytes text)
{
    const struct index_prefix *prefix = end == 0 ? NULL : prefixes->items[end - 1];
    while (prefix != NULL && !bytes_starts_with(text, text_of(prefix))) prefix = prefix->parent;
    return prefix;
}

const struct index_prefix *prefixes_find(const struct prefixes *prefixes, struct bytes key)
{
    return climb(prefixes, count_not_after(prefixes, key), key);
}

/* Of the items behind the one at `at` that begin with it, those with one parent get another. */
static void change_parents(struct prefixes *prefixes, size_t at, const struct index_prefix *before,
                           const struct index_prefix *after)
{
    struct bytes text = text_of(prefixes->items[at]);
    while (++at < prefixes->count && bytes_starts_with(text_of(prefixes->items[at]), text))
        if (prefixes->items[at]->parent == before) prefixes->items[at]->parent = after;
}

static void add(struct prefixes *prefixes, struct bytes text, struct catalog_entry *entry)
{
    if (prefixes->count == prefixes->capacity) {
        prefixes->capacity = MAX(2 * prefixes->capacity, (size_t)4);
        prefixes->items = memory_realloc(prefixes->items, prefixes->capacity * sizeof(void *));
    }
    size_t at = count_not_after(prefixes, text);
    struct index_prefix *prefix = memory_alloc(sizeof(*prefix) + text.size);
    *prefix = (struct index_prefix){ entry, climb(prefixes, at, text), text.size };
    if (text.size > 0) memcpy(prefix->text, text.data, text.size);
    memmove(prefixes->items + at + 1, prefixes->items + at,
            (prefixes->count++ - at) * sizeof(void *));
    prefixes->items[at] = prefix;
    change_parents(prefixes, at, prefix->parent, prefix);
}

static void remove_one(struct prefixes *prefixes, struct bytes text,
                       const struct catalog_entry *entry)
{
    size_t at = count_not_after(prefixes, text);
    do {
        ensure(at > 0);
    } while (prefixes->items[--at]->entry != entry);
    struct index_prefix *prefix = prefixes->items[at];
    ensure(bytes_equal(text_of(prefix), text));
    change_parents(prefixes, at, prefix, prefix->parent);
    memory_free(prefix);
    memmove(prefixes->items + at, prefixes->items + at + 1,
            (--prefixes->count - at) * sizeof(void *));
    if (prefixes->count > 0) return;
    memory_free(prefixes->items);
    *prefixes = (struct prefixes){ 0 };
}

/* Whether a shorter prefix of the same index, or an equal and earlier one, covers all its keys. */
static bool is_needless(const struct bytes *texts, size_t count, size_t at)
{
    for (size_t i = 0; i < count; i++)
        if ((i < at || texts[i].size < texts[at].size) && bytes_starts_with(texts[at], texts[i]))
            return true;
    return false;
}

void prefixes_add(struct prefixes *prefixes, const struct bytes *texts, size_t count,
                  struct catalog_entry *entry)
{
    for (size_t i = 0; i < count; i++)
        if (!is_needless(texts, count, i)) add(prefixes, texts[i], entry);
}

void prefixes_remove(struct prefixes *prefixes, const struct bytes *texts, size_t count,
                     const struct catalog_entry *entry)
{
    for (size_t i = 0; i < count; i++)
        if (!is_needless(texts, count, i)) remove_one(prefixes, texts[i], entry);
}
