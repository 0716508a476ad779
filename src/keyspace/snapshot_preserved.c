/* Data that a snapshot iterator preserves: large collections that are queued for encoding, and
 * garbage that it still has to read.
 *
 * A large collection is not encoded with its bucket, because a write to a small neighbouring key
 * would pay for that. The iterator copies only the entry, and identifies the object by its address
 * from then on. The key can then be renamed, moved, deleted or given another TTL at no cost. It
 * can be edited too, because the iterator opens a reader of it (types/value_reader.h). A long
 * string is treated like a collection. */
#include "base/ensure.h"
#include "base/memory.h"
#include "keyspace/snapshot_iterator_internal.h"
#include "types/string_reader.h"

#define PARTS_SAMPLED 3

struct shared_garbage {
    struct garbage *garbage; /* owned; deleted data that snapshots may still read, or NULL */
    size_t references;
};

struct pin {
    struct pin *next;
    /* Holds a reference to deleted data that the snapshot may still read. */
    struct shared_garbage *shared_garbage;
};

struct large_value {
    struct list_link link;
    struct snapshot_iterator_key key;
    const void *value;   /* borrowed; the collection that `key.reader`, which is owned, reads */
    struct entry *shell; /* an owned copy of the key's entry, with the reader's value */
    /* A counted reference that keeps the value alive for the snapshot after its key is gone. NULL
     * while a key still owns the value. */
    struct shared_garbage *shared_garbage;
    size_t own_size;      /* the bytes of this record, the shell and the reader when it opened */
    size_t replaced_size; /* what was unread of a string when its key went; otherwise 0 */
};

/* ---- Garbage that is still read ---- */

struct shared_garbage *shared_garbage_create(struct garbage *garbage)
{
    struct shared_garbage *shared_garbage = memory_alloc(sizeof(*shared_garbage));
    *shared_garbage = (struct shared_garbage){ .garbage = garbage, .references = 1 };
    return shared_garbage;
}

void shared_garbage_release(struct shared_garbage *shared_garbage, struct keyspace *keyspace)
{
    if (shared_garbage == NULL || --shared_garbage->references > 0) return;
    keyspace->garbage = garbage_join(keyspace->garbage, shared_garbage->garbage);
    memory_free(shared_garbage);
}

static void pins_release(struct pin **first, struct keyspace *keyspace)
{
    while (*first != NULL) {
        struct pin *pin = *first;
        *first = pin->next;
        shared_garbage_release(pin->shared_garbage, keyspace);
        memory_free(pin);
    }
}

void preserved_pin_tables(struct preserved *preserved, struct shared_garbage *shared_garbage,
                          bool is_unread)
{
    /* Dropped hash tables are kept alive if the snapshot has yet to read them. While large
     * collections wait to be encoded, tables already read are kept too, because RENAME or MOVE may
     * have put such a collection into any table. */
    if (!is_unread && list_is_empty(&preserved->large)) return;
    struct pin **first = is_unread ? &preserved->for_tables : &preserved->for_large;
    struct pin *pin = memory_alloc(sizeof(*pin));
    *pin = (struct pin){ .next = *first, .shared_garbage = shared_garbage };
    *first = pin;
    shared_garbage->references++;
}

/* ---- Large collections ---- */

void preserved_init(struct preserved *preserved, struct keyspace *keyspace,
                    struct snapshot_iterator_encoder *encoder)
{
    *preserved = (struct preserved){ .keyspace = keyspace, .encoder = encoder };
    list_init(&preserved->large);
}

static struct large_value *large_first(const struct preserved *preserved)
{
    return LIST_FIRST(&preserved->large, struct large_value, link);
}

static struct large_value *large_find(const struct preserved *preserved, const void *value)
{
    return number_map_find(&preserved->large_by_value, (uintptr_t)value);
}

static void large_destroy(struct preserved *preserved, struct large_value *large)
{
    preserved->kept_size -= large->own_size;
    preserved->replaced_size -= large->replaced_size;
    memory_waits(MEMORY_SNAPSHOTS, -(int64_t)large->own_size);
    number_map_remove(&preserved->large_by_value, (uintptr_t)large->value);
    list_remove(&large->link);
    /* The reader must be closed before the value can go to another thread to be freed. */
    value_reader_close(entry_type(large->shell), large->key.reader);
    entry_free_shell(large->shell);
    shared_garbage_release(large->shared_garbage, preserved->keyspace);
    memory_free(large);
    if (list_is_empty(&preserved->large)) pins_release(&preserved->for_large, preserved->keyspace);
}

void preserved_fini(struct preserved *preserved)
{
    LIST_EACH(&preserved->large, struct large_value, large, link) large_destroy(preserved, large);
    number_map_fini(&preserved->large_by_value);
    pins_release(&preserved->for_tables, preserved->keyspace);
}

static bool is_large(const struct content *content)
{
    if (content->type == VALUE_STRING)
        return string_bytes(content->pointer).size > STRING_PIECE_SIZE;
    /* Only a collection that consists of several allocations is encoded in pieces. Any other is
     * encoded at once. */
    return value_free_effort(content->type, content->pointer) > 1 &&
           value_memory(content->type, content->pointer, PARTS_SAMPLED) > ITERATOR_PIECE_BYTES;
}

bool preserved_add(struct preserved *preserved, const struct snapshot_iterator_key *key)
{
    const struct entry *entry = key->entry;
    if (preserved->encoder->piece == NULL) return false;
    struct content content = entry_content(entry);
    ensure(content.form == FORM_POINTER);
    if (!is_large(&content)) return false;

    int64_t used_before = memory_used_by_thread();
    struct large_value *large = memory_alloc_zero(sizeof(*large));
    struct value_reader *reader =
        value_reader_open(content.type, content.pointer, &preserved->kept_size);
    large->value = content.pointer;
    content.pointer = reader->value;
    large->shell =
        entry_create(NULL, entry_key(entry), &content, entry_expiry_ms(entry), entry_clock(entry));
    large->key = (struct snapshot_iterator_key){
        .db = key->db, .slot = key->slot, .entry = large->shell, .reader = reader
    };
    list_append(&preserved->large, &large->link);
    number_map_put(&preserved->large_by_value, (uintptr_t)large->value, large);
    /* Thousands of readers, or one of a stream with many consumers, must cause no eviction. */
    int64_t taken = memory_used_by_thread() - used_before;
    large->own_size = (size_t)MAX(taken, (int64_t)0);
    preserved->kept_size += large->own_size;
    memory_waits(MEMORY_SNAPSHOTS, (int64_t)large->own_size);
    return true;
}

bool preserved_has(const struct preserved *preserved, const void *value)
{
    return large_find(preserved, value) != NULL;
}

void preserved_follow(struct preserved *preserved, uintptr_t address, void *value)
{
    struct large_value *large = number_map_find(&preserved->large_by_value, address);
    if (large == NULL) return;
    ensure(large->key.reader->value == value);
    number_map_remove(&preserved->large_by_value, address);
    number_map_put(&preserved->large_by_value, (uintptr_t)value, large);
    large->value = value;
    entry_value_set(large->shell, value);
}

bool preserved_read(struct preserved *preserved)
{
    struct large_value *large = large_first(preserved);
    if (large == NULL) return false;
    preserved->is_first_begun =
        !preserved->encoder->piece(preserved->encoder, &large->key, !preserved->is_first_begun);
    if (preserved->is_first_begun) return true;
    value_reader_end(large->key.reader);
    preserved->large_done++;
    large_destroy(preserved, large);
    return true;
}

void preserved_pin_value(struct preserved *preserved, const void *value,
                         struct shared_garbage *shared_garbage)
{
    struct large_value *large = large_find(preserved, value);
    ensure(large != NULL && large->shared_garbage == NULL);
    large->shared_garbage = shared_garbage;
    shared_garbage->references++;
    if (entry_type(large->shell) == VALUE_STRING) large->replaced_size = large->key.reader->left;
    preserved->replaced_size += large->replaced_size;
}
