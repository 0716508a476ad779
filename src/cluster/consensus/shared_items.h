/* Shared items: a sorted set of named values. It holds the settings that all nodes share, or a
 * change of them. What a value means is the matter of node/share/. */
#ifndef EIR_CLUSTER_CONSENSUS_SHARED_ITEMS_H
#define EIR_CLUSTER_CONSENSUS_SHARED_ITEMS_H

#include "cluster/codec/cursor.h"

/* The numbers of these kinds are stored in the metadata. */
enum shared_kind {
    SHARED_OPTION,  /* an option; the value is what CONFIG GET prints */
    SHARED_USER,    /* an ACL user; the value is its line of ACL LIST, with hashed passwords */
    SHARED_LIBRARY, /* a function library; the value is its code */
    SHARED_AGREED,  /* what most members' files say of a setting (shared_files.h) */
    SHARED_NOTE,    /* shared_files.h: what one member's files say */
    SHARED_KIND_COUNT
};

struct shared_item {
    enum shared_kind kind;
    bool is_removed;          /* only in a change; it has no value then */
    struct bytes name, value; /* owned; both are in one allocation, with `name` first */
};

/* All zero is a valid empty set. */
struct shared_items {
    struct shared_item *rows; /* owned; by kind, and then by name */
    size_t count, capacity;
};

/* Iterates over the items of one kind. The set must not change meanwhile. */
#define SHARED_EACH(items, of_kind, item)                                                          \
    for (const struct shared_item *item = shared_items_first(items, of_kind); item != NULL;        \
         item = shared_items_next(items, item))

void shared_items_fini(struct shared_items *items);
struct shared_items shared_items_clone(const struct shared_items *items);

/* These lookups return NULL if there is no such item. The result is borrowed until the set
 * changes. */
const struct shared_item *shared_items_find(const struct shared_items *items, enum shared_kind kind,
                                            struct bytes name);
const struct shared_item *shared_items_first(const struct shared_items *items,
                                             enum shared_kind kind);
const struct shared_item *shared_items_next(const struct shared_items *items,
                                            /* The next item of the same kind. */
                                            const struct shared_item *item);
bool shared_items_have(const struct shared_items *items, enum shared_kind kind, struct bytes name,
                       struct bytes value);
/* The bytes that the items of a kind take in the encoding. */
size_t shared_items_size(const struct shared_items *items, enum shared_kind kind);

/* Copies the name and the value into the set, replacing any item of that kind and name. */
void shared_items_put(struct shared_items *items, enum shared_kind kind, struct bytes name,
                      struct bytes value);
void shared_items_delete(struct shared_items *items, enum shared_kind kind, struct bytes name);

/* shared_change_remove makes a change remove one item. shared_change_clear makes it remove every
 * item that `items` has of one kind. */
void shared_change_remove(struct shared_items *change, enum shared_kind kind, struct bytes name);
void shared_change_clear(struct shared_items *change, const struct shared_items *items,
                         enum shared_kind kind);
/* Drops from a change what would change nothing in `items`. */
void shared_change_reduce(struct shared_items *change, const struct shared_items *items);
/* Returns `items` with the change applied, as a new set. */
struct shared_items shared_change_apply(const struct shared_items *change,
                                        const struct shared_items *items);

void put_shared_items(struct buffer *into, const struct shared_items *items);
/* Decodes shared settings from the cursor into `items`, which must be empty. The caller must call
 * shared_items_fini even if decoding fails. */
void take_shared_items(struct cursor *cursor, bool is_change, struct shared_items *items);

#endif
