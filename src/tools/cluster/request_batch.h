/* Requests about single keys, sent in batches to the primaries that own those keys, as a cluster
 * client would send them. On failure, each function prints an error and returns false. */
#ifndef EIR_TOOLS_CLUSTER_REQUEST_BATCH_H
#define EIR_TOOLS_CLUSTER_REQUEST_BATCH_H

#include "tools/cluster/targets.h"

/* The memory that keys will take on their node. */
struct key_sizes {
    uint64_t all, unevictable;
};

struct key_request {
    struct buffer name, command; /* owned */
    unsigned slot;
    struct key_sizes sizes; /* the caller's */
};

/* Takes a reply that is no redirect. Returns false for one that is to fail the batch. */
typedef bool (*key_reply_taker)(void *context, const struct key_request *request,
                                const struct resp_value *reply);

struct request_batch;

/* Uses the connections of `targets`, and changes the database that they have selected. */
struct request_batch *request_batch_create(struct restore_targets *targets, key_reply_taker take,
                                           void *context);
void request_batch_destroy(struct request_batch *batch);

/* Adds a request whose key is argv[1]. It may send the requests so far. */
bool request_batch_add(struct request_batch *batch, uint32_t db, size_t argc,
                       const struct bytes *argv, struct key_sizes sizes);
/* Sends the requests so far, and takes their replies. Redirects are followed, for at most
 * --cluster-timeout. A failover fails it, since that may have lost earlier writes. */
bool request_batch_send(struct request_batch *batch);
/* Keeps the nodes' `timeout` from closing the connections. Call it often while no key is added. */
void request_batch_keep_alive(struct request_batch *batch);
/* Waits until the connected replicas have all that was sent. */
bool request_batch_await_replicas(struct request_batch *batch);

/* The slot of the key in the cluster of `targets`. */
unsigned targets_slot_of(const struct restore_targets *targets, uint32_t db, struct bytes key);
bool targets_pin_database(const struct restore_targets *targets, uint32_t db);
/* The primary that owned the slot when it was last asked, or NULL. */
struct remote_node *targets_owner_of(const struct restore_targets *targets, unsigned slot);
bool server_select(struct remote_node *server, uint32_t db);

#endif
