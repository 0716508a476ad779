/* Client memory: the total of all clients, and eviction of clients over maxmemory-clients. */
#ifndef EIR_NODE_CLIENTS_CLIENT_MEMORY_H
#define EIR_NODE_CLIENTS_CLIENT_MEMORY_H

#include "base/list.h"

struct link;
struct node;

/* Clients are put into buckets by memory use. The first bucket is for those that use less than 2^15
 * bytes. */
#define CLIENT_BUCKET_FIRST 15
/* Clients are put into buckets by memory use: one up to 32 KiB, and then one for each power of two
 * up to 8 GiB. The last also takes larger clients. */
#define CLIENT_BUCKET_COUNT 19
#define CLIENT_RECENT_COUNT 8 /* peak buffer sizes are kept for this many seconds */

/* The sizes of the largest input and output buffers that any client had during one second. */
struct client_peaks {
    time_ms second;
    size_t input;
    size_t output;
};

struct client_memory {
    size_t of[2]; /* total bytes of ordinary clients [0] and of replicas [1] */
    /* The clients' links, grouped by log2 of the memory that each client uses. */
    struct list buckets[CLIENT_BUCKET_COUNT];
    uint32_t place; /* the index in struct links of the link that the cron measured last */
    bool is_exact;  /* client memory has a limit, so every client is measured after each turn */
    struct client_peaks recent[CLIENT_RECENT_COUNT];
    uint64_t evicted;
    time_ms stalled_due_ms; /* the earliest time of the next check for stalled clients */
};

/* maxmemory-clients in bytes; 0: none. */
size_t client_memory_limit(const struct node *node);
/* Updates the totals with the client's current memory. */
void client_memory_measure(struct node *node, struct link *link);
void client_memory_forget(struct node *node, struct link *link);
/* Closes the largest clients until the total is within the limit; returns false if the total was
 * within it already. */
bool client_memory_evict(struct node *node);
struct client_peaks client_memory_peaks(const struct node *node);

extern const struct service client_memory_service;

#endif
