/* What all clients together take, and who goes when that is too much. */
#ifndef EIR_NODE_CLIENTS_CLIENT_MEMORY_H
#define EIR_NODE_CLIENTS_CLIENT_MEMORY_H

#include "base/list.h"

struct link;
struct node;

#define CLIENT_BUCKET_FIRST 15 /* smaller ones are all the same */
#define CLIENT_BUCKET_COUNT 19 /* up to 32 KiB, and then each power of two up to 8 GiB and more */
#define CLIENT_RECENT_COUNT 8  /* seconds */

/* The largest buffers of any client in one second. */
struct client_peaks {
    time_ms second;
    size_t input;
    size_t output;
};

struct client_memory {
    size_t of[2];                             /* clients, replicas */
    struct list buckets[CLIENT_BUCKET_COUNT]; /* links, by the power of two of what they take */
    uint32_t place;                           /* of the link that the cron looked at last */
    bool is_exact; /* every client was measured since there is a bound, and is after each turn */
    struct client_peaks recent[CLIENT_RECENT_COUNT];
    uint64_t evicted;
    time_ms waiting_due_ms; /* not before then does stalled.c look at anybody again */
};

/* maxmemory-clients in bytes; 0: none. */
size_t client_memory_limit(const struct node *node);
/* Counts the client as it is now. */
void client_memory_measure(struct node *node, struct link *link);
void client_memory_forget(struct node *node, struct link *link);
/* Ends the largest clients until all of them are within the limit; false: they were. */
bool client_memory_evict(struct node *node);
struct client_peaks client_memory_peaks(const struct node *node);

extern const struct service client_memory_service;

#endif
