/* Shared items: a sorted set of named values. It holds the settings that all nodes share, or a
 * change of them. What a value means is the matter of node/share/. */
#ifndef EIR_CLUSTER_CONSENSUS_SHARED_ITEMS_H
#define EIR_CLUSTER_CONSENSUS_SHARED_ITEMS_H

#include "cluster/codec/cursor.h"

/* The kinds of setting that a cluster shares. Their numeric values are stored in the metadata. */
enum shared_kind {
    SHARED_OPTION,  /* a configuration option; its value is what CONFIG GET prints */
    SHARED_USER,    /* an ACL user; the value is its line of ACL LIST, with hashed passwords */
    SHARED_LIBRARY, /* a function library; the value is its code */
    SHARED_AGREED,  /* what most members' configuration files say of a setting (shared_files.h) */
    SHARED_NOTE, /* digests of the settings in one member's configuration files (shared_files.h) */
    SHARED_KIND_COUNT
};

struct shared_item {
    enum shared_kind kind;
    bool is_removed; /* in a change of settings: the item is to be removed, and has no value */
    struct bytes name, value; /* owned; `name` and `value` share one allocation, `name` first */
};

/* A set of items that all nodes share, such as options and users. A zeroed struct is a valid empty
 * set. */
struct shared_items {
    struct shared_item *rows; /* owned; the shared settings, sorted by kind and then by name */
    size_t count, capacity;
};

/* Iterates over the items of one kind. The set must not change meanwhile. */
#define SHARED_EACH(items, of_kind, item)                                                          \
    for (const struct shared_item *item = shared_items_first(items, of_kind); item != NULL;        \
         item = shared_items_next(items, item))

void shared_items_fini(struct shared_items *items);
struct shared_items shared_items_clone(const struct shared_items *items);

/* These lookups return NULL if there is no such shared item. The result is borrowed until `items`
 * changes. */
const struct shared_item *shared_items_find(const struct shared_items *items, enum shared_kind kind,
                                            struct bytes name);
const struct shared_item *shared_items_first(const struct shared_items *items,
                                             enum shared_kind kind);
/* Returns the next shared setting of the same kind as `item`. */
const struct shared_item *shared_items_next(const struct shared_items *items,
                                            const struct shared_item *item);
bool shared_items_have(const struct shared_items *items, enum shared_kind kind, struct bytes name,
                       struct bytes value);
/* Returns the encoded size, in bytes, of all shared settings of this kind. */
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
/* Removes from `change` the entries that would have no effect on the shared settings `items`. */
void shared_change_reduce(struct shared_items *change, const struct shared_items *items);
/* Returns `items` with the change applied, as a new set. */
struct shared_items shared_change_apply(const struct shared_items *change,
                                        const struct shared_items *items);

void put_shared_items(struct buffer *into, const struct shared_items *items);
/* Decodes shared settings from the cursor into `items`, which must be empty. The caller must call
 * shared_items_fini even if decoding fails. */
void take_shared_items(struct cursor *cursor, bool is_change, struct shared_items *items);

#endif
