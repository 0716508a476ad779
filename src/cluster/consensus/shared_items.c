/* The set of shared items, and its encoding.
 *
 *   | n 4 | n x (kind 1, is removed 1, size 4, name, size 4, value) |
 */
#include "cluster/consensus/shared_items.h"

#include "base/memory.h"
#include "cluster/consensus/value.h"

#define ITEM_SIZE_MIN 10

static int compare(const struct shared_item *item, enum shared_kind kind, struct bytes name)
{
    if (item->kind != kind) return item->kind < kind ? -1 : 1;
    return bytes_compare(item->name, name);
}

/* The index of the first item that does not sort before `kind` and `name`. */
static size_t place_of(const struct shared_items *items, enum shared_kind kind, struct bytes name)
{
    size_t low = 0, high = items->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare(&items->rows[middle], kind, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* --- reading --- */

const struct shared_item *shared_items_find(const struct shared_items *items, enum shared_kind kind,
                                            struct bytes name)
{
    size_t at = place_of(items, kind, name);
    return at < items->count && compare(&items->rows[at], kind, name) == 0 ? &items->rows[at]
                                                                           : NULL;
}

const struct shared_item *shared_items_first(const struct shared_items *items,
                                             enum shared_kind kind)
{
    size_t at = place_of(items, kind, BYTES(""));
    return at < items->count && items->rows[at].kind == kind ? &items->rows[at] : NULL;
}

const struct shared_item *shared_items_next(const struct shared_items *items,
                                            const struct shared_item *item)
{
    size_t at = (size_t)(item - items->rows) + 1;
    ensure(at <= items->count);
    return at < items->count && items->rows[at].kind == item->kind ? &items->rows[at] : NULL;
}

bool shared_items_have(const struct shared_items *items, enum shared_kind kind, struct bytes name,
                       struct bytes value)
{
    const struct shared_item *item = shared_items_find(items, kind, name);
    return item != NULL && !item->is_removed && bytes_equal(item->value, value);
}

size_t shared_items_size(const struct shared_items *items, enum shared_kind kind)
{
    size_t size = 0;
    SHARED_EACH(items, kind, item) size += ITEM_SIZE_MIN + item->name.size + item->value.size;
    return size;
}

/* --- changing --- */

static void item_fini(const struct shared_item *item)
{
    memory_free((char *)item->name.data);
}

/* Adds or replaces a shared item with a copy of `model`, whose name and value may point into the
 * item that is replaced. */
static void put_item(struct shared_items *items, struct shared_item model)
{
    char *block = memory_alloc(model.name.size + model.value.size + 1);
    if (model.name.size > 0) memcpy(block, model.name.data, model.name.size);
    if (model.value.size > 0) memcpy(block + model.name.size, model.value.data, model.value.size);
    model.name.data = block;
    model.value.data = block + model.name.size;

    size_t at = place_of(items, model.kind, model.name);
    if (at < items->count && compare(&items->rows[at], model.kind, model.name) == 0) {
        item_fini(&items->rows[at]);
    } else {
        if (items->count == items->capacity) {
            items->capacity = MAX(8, 2 * items->capacity);
            items->rows = memory_realloc(items->rows, items->capacity * sizeof(model));
        }
        memmove(&items->rows[at + 1], &items->rows[at], (items->count++ - at) * sizeof(model));
    }
    items->rows[at] = model;
}

void shared_items_put(struct shared_items *items, enum shared_kind kind, struct bytes name,
                      struct bytes value)
{
    put_item(items, (struct shared_item){ kind, false, name, value });
}

void shared_items_delete(struct shared_items *items, enum shared_kind kind, struct bytes name)
{
    const struct shared_item *item = shared_items_find(items, kind, name);
    if (item == NULL) return;
    size_t at = (size_t)(item - items->rows);
    item_fini(item);
    memmove(&items->rows[at], &items->rows[at + 1], (--items->count - at) * sizeof(*item));
}

void shared_items_fini(struct shared_items *items)
{
    for (size_t i = 0; i < items->count; i++) item_fini(&items->rows[i]);
    memory_free(items->rows);
    *items = (struct shared_items){ 0 };
}

struct shared_items shared_items_clone(const struct shared_items *items)
{
    struct shared_items clone = { 0 };
    for (size_t i = 0; i < items->count; i++) put_item(&clone, items->rows[i]);
    return clone;
}

/* --- changes --- */

void shared_change_remove(struct shared_items *change, enum shared_kind kind, struct bytes name)
{
    put_item(change, (struct shared_item){ .kind = kind, .is_removed = true, .name = name });
}

void shared_change_clear(struct shared_items *change, const struct shared_items *items,
                         enum shared_kind kind)
{
    ensure(change != items);
    SHARED_EACH(items, kind, item) shared_change_remove(change, kind, item->name);
}

void shared_change_reduce(struct shared_items *change, const struct shared_items *items)
{
    size_t kept = 0;
    for (size_t i = 0; i < change->count; i++) {
        const struct shared_item *item = &change->rows[i];
        bool holds = item->is_removed
                         ? shared_items_find(items, item->kind, item->name) == NULL
                         : shared_items_have(items, item->kind, item->name, item->value);
        if (holds)
            item_fini(item);
        else
            change->rows[kept++] = *item;
    }
    change->count = kept;
}

/* `change` and `items` are both sorted, and are merged in one pass. So each item is appended to the
 * result, and none has to be shifted. */
struct shared_items shared_change_apply(const struct shared_items *change,
                                        const struct shared_items *items)
{
    struct shared_items result = { 0 };
    size_t old = 0;
    for (size_t i = 0; i < change->count; i++) {
        const struct shared_item *item = &change->rows[i];
        for (; old < items->count && compare(&items->rows[old], item->kind, item->name) <= 0; old++)
            if (compare(&items->rows[old], item->kind, item->name) < 0)
                put_item(&result, items->rows[old]);
        if (!item->is_removed) put_item(&result, *item);
    }
    while (old < items->count) put_item(&result, items->rows[old++]);
    return result;
}

/* --- encoding --- */

void put_shared_items(struct buffer *into, const struct shared_items *items)
{
    put_number(into, items->count, 4);
    for (size_t i = 0; i < items->count; i++) {
        const struct shared_item *item = &items->rows[i];
        put_number(into, item->kind, 1);
        put_number(into, item->is_removed, 1);
        put_number(into, item->name.size, 4);
        buffer_append(into, item->name);
        put_number(into, item->value.size, 4);
        buffer_append(into, item->value);
    }
}

static struct bytes take_text(struct cursor *cursor)
{
    size_t size = take_count(cursor, CONSENSUS_DATA_MAX, 1);
    return bytes_of(take(cursor, size), size);
}

void take_shared_items(struct cursor *cursor, bool is_change, struct shared_items *items)
{
    ensure(items->count == 0);
    for (uint32_t left = take_count(cursor, CONSENSUS_DATA_MAX, ITEM_SIZE_MIN); left > 0; left--) {
        uint64_t kind = take_number(cursor, 1);
        struct shared_item item = { .is_removed = take_bool(cursor) };
        item.name = take_text(cursor);
        item.value = take_text(cursor);
        if (kind >= SHARED_KIND_COUNT || (item.is_removed && (!is_change || item.value.size > 0)))
            cursor->failed = true;
        if (cursor->failed) return;
        item.kind = (enum shared_kind)kind;
        if (items->count > 0 && compare(&items->rows[items->count - 1], item.kind, item.name) >= 0)
            cursor->failed = true;
        else
            put_item(items, item);
    }
}
