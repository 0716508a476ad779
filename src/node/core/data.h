/* The data in the node's hands: flushed, dropped, swapped, rid of what expired. */
#ifndef EIR_NODE_CORE_DATA_H
#define EIR_NODE_CORE_DATA_H

#include "cluster/codec/types.h"
#include "keyspace/keyspace.h"

struct node;
struct snapshot_result;

struct data {
    struct hash_key hash_key;
    bool is_behind_expiry;    /* the last cycle left keys that are due */
    time_ms own_keys_due_ms;  /* the next look at what clients of this replica wrote */
    bool has_returned_memory; /* of another thread, more than one turn takes in */
    time_ms region_until_ms;  /* one that was made ready is kept; 0: none is */
    uint64_t loaded_keys;     /* by the last load of a snapshot, */
    uint64_t expired_keys;    /* and those that it left out */
};

struct keyspace *data_create_keyspace(struct node *node);
void data_flush(struct node *node);
/* Deletes the keys of slots that are not ours any more. They live on elsewhere, so there are no
 * keyspace events. */
void data_drop_slots(struct node *node, const struct slot_set *slots);
void data_drop_slot(struct node *node, unsigned slot, bool propagates);
/* CLUSTER FLUSHSLOT. */
void data_flush_slot(struct node *node, unsigned slot, bool propagates);
/* Hands what waits to be freed to the background. */
void data_sweep(struct node *node);
void data_adopt(struct node *node, struct keyspace *keyspace);
void data_tell_skipped(struct node *node, const struct snapshot_result *result);
/* For INFO, after every load: at start, in a full sync, by DEBUG RELOAD. */
void data_note_load(struct node *node, const struct snapshot_result *result);
/* A primary has loaded a snapshot at its start: what has expired goes, through the stream. */
void data_expire_loaded(struct node *node);

extern const struct service data_service;

#endif
