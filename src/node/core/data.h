/* The node's keyspace: creation, flushing, replacement, dropping slots, and active expiry. */
#ifndef EIR_NODE_CORE_DATA_H
#define EIR_NODE_CORE_DATA_H

#include "cluster/codec/types.h"
#include "keyspace/keyspace.h"

struct node;
struct snapshot_result;

struct data {
    struct hash_key hash_key;
    bool is_behind_expiry; /* the last expiry cycle did not delete all expired keys */
    /* When a writable replica next expires the keys that its own clients wrote. */
    time_ms own_keys_due_ms;
    /* Freed slab memory still waits to be collected, because it was too much for one turn. */
    bool has_returned_memory;
    /* When to free unused memory that was faulted in ahead for the slab allocator; 0: there is
     * none. */
    time_ms region_until_ms;
    uint64_t loaded_keys;  /* keys loaded by the last snapshot load */
    uint64_t expired_keys; /* expired keys that the last load skipped */
    bool has_reported_idempotency;
    bool has_losses;       /* RESTORE has dropped data, and that has not been logged yet */
    time_ms log_losses_ms; /* when to log that RESTORE has dropped data */
};

struct keyspace *data_create_keyspace(struct node *node);
void data_flush(struct node *node);
/* Counts a slot's keys in all databases, with hidden and expired keys. */
size_t data_slot_key_count(const struct node *node, unsigned slot);
/* Deletes the keys of slots that this node no longer owns. The keys still exist on the new owner,
 * so there are no keyspace notifications. */
void data_drop_slots(struct node *node, const struct slot_set *slots);
void data_drop_slot(struct node *node, unsigned slot, bool propagates);
/* Deletes a slot's keys for CLUSTER FLUSHSLOT. */
void data_flush_slot(struct node *node, unsigned slot, bool propagates);
/* Passes deleted values to the background thread that frees them. */
void data_sweep(struct node *node);
void data_adopt(struct node *node, struct keyspace *keyspace);
/* Records the numbers of keys for INFO, after every load: at start, in a full sync, by DEBUG
 * RELOAD. */
void data_note_load(struct node *node, const struct snapshot_result *result);
/* After a primary has loaded a snapshot at startup: deletes the expired keys, and propagates the
 * deletions. */
void data_expire_loaded(struct node *node);

extern const struct service data_service;

#endif
