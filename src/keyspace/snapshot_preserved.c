/* What a picture keeps: large collections until their turn, and garbage that it still reads.
 *
 * A large collection is not encoded with its bucket, for a write to a small neighbour would pay
 * for it. The picture copies the entry alone and knows the object by its address from then on: the
 * key may be renamed, moved, deleted or given another time, at no cost. Only an edit of the object
 * has to wait for it. */
#include "base/ensure.h"
#include "base/memory.h"
#include "keyspace/snapshot_iterator_internal.h"

#define PARTS_SAMPLED 3

struct remains {
    struct garbage *garbage; /* owned; may be NULL */
    size_t references;
};

struct hold {
    struct hold *next;
    struct remains *remains; /* counted */
};

struct large {
    struct list_link link;
    struct snapshot_iterator_key key;
    struct entry *shell;     /* owned, but not its object */
    struct remains *remains; /* counted; NULL while a key holds the object */
};

/* ---- Garbage that is still read ---- */

struct remains *remains_create(struct garbage *garbage)
{
    struct remains *remains = memory_alloc(sizeof(*remains));
    *remains = (struct remains){ .garbage = garbage, .references = 1 };
    return remains;
}

void remains_release(struct remains *remains, struct keyspace *keyspace)
{
    if (remains == NULL || --remains->references > 0) return;
    keyspace->garbage = garbage_join(keyspace->garbage, remains->garbage);
    memory_free(remains);
}

static void holds_release(struct hold **first, struct keyspace *keyspace)
{
    while (*first != NULL) {
        struct hold *hold = *first;
        *first = hold->next;
        remains_release(hold->remains, keyspace);
        memory_free(hold);
    }
}

void kept_hold_tables(struct kept *kept, struct remains *remains, bool is_unread)
{
    /* RENAME and MOVE may have carried a listed object into any table. */
    if (!is_unread && list_is_empty(&kept->large)) return;
    struct hold **first = is_unread ? &kept->for_tables : &kept->for_large;
    struct hold *hold = memory_alloc(sizeof(*hold));
    *hold = (struct hold){ .next = *first, .remains = remains };
    *first = hold;
    remains->references++;
}

/* ---- Large collections ---- */

void kept_init(struct kept *kept, struct keyspace *keyspace,
               struct snapshot_iterator_encoder *encoder)
{
    *kept = (struct kept){ .keyspace = keyspace, .encoder = encoder };
    list_init(&kept->large);
}

static struct large *large_first(const struct kept *kept)
{
    return LIST_FIRST(&kept->large, struct large, link);
}

static struct large *large_find(const struct kept *kept, const void *value)
{
    return number_map_find(&kept->large_by_value, (uintptr_t)value);
}

static void large_destroy(struct kept *kept, struct large *large)
{
    number_map_remove(&kept->large_by_value, (uintptr_t)entry_value(large->shell));
    list_remove(&large->link);
    entry_free_shell(large->shell);
    remains_release(large->remains, kept->keyspace);
    memory_free(large);
    if (list_is_empty(&kept->large)) holds_release(&kept->for_large, kept->keyspace);
}

void kept_fini(struct kept *kept)
{
    LIST_EACH(&kept->large, struct large, large, link) large_destroy(kept, large);
    number_map_fini(&kept->large_by_value);
    holds_release(&kept->for_tables, kept->keyspace);
}

bool kept_list(struct kept *kept, const struct snapshot_iterator_key *key)
{
    const struct entry *entry = key->entry;
    if (kept->encoder->piece == NULL) return false;
    struct content content = entry_content(entry);
    ensure(content.type != VALUE_STRING);
    if (value_free_effort(content.type, content.pointer) <= 1) return false; /* has no parts */
    if (value_memory(content.type, content.pointer, PARTS_SAMPLED) <= ITERATOR_PIECE_BYTES)
        return false;

    struct large *large = memory_alloc_zero(sizeof(*large));
    large->shell =
        entry_create(NULL, entry_key(entry), &content, entry_expiry_ms(entry), entry_clock(entry));
    large->key =
        (struct snapshot_iterator_key){ .db = key->db, .slot = key->slot, .entry = large->shell };
    list_append(&kept->large, &large->link);
    number_map_put(&kept->large_by_value, (uintptr_t)content.pointer, large);
    return true;
}

bool kept_has(const struct kept *kept, const void *value)
{
    return large_find(kept, value) != NULL;
}

bool kept_read(struct kept *kept)
{
    struct large *large = large_first(kept);
    if (large == NULL) return false;
    kept->is_first_begun = !kept->encoder->piece(kept->encoder, &large->key, !kept->is_first_begun);
    if (kept->is_first_begun) return true;
    kept->large_done++;
    large_destroy(kept, large);
    return true;
}

void kept_hurry(struct kept *kept, const void *value)
{
    struct large *large = large_find(kept, value), *first = large_first(kept);
    ensure(large != NULL && first != NULL);
    if (large == first) return;
    list_remove(&large->link);
    list_insert_before(kept->is_first_begun ? first->link.next : &first->link, &large->link);
}

void kept_finish(struct kept *kept, const void *value)
{
    struct large *large = large_find(kept, value);
    ensure(large != NULL);
    if (large == large_first(kept) && kept->is_first_begun) {
        while (kept->is_first_begun) kept_read(kept);
        return;
    }
    kept->encoder->key(kept->encoder, &large->key);
    kept->large_done++;
    large_destroy(kept, large);
}

void kept_hold_value(struct kept *kept, const void *value, struct remains *remains)
{
    struct large *large = large_find(kept, value);
    ensure(large != NULL && large->remains == NULL);
    large->remains = remains;
    remains->references++;
}
