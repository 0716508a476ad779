/* Key migration: the keys that MIGRATE has sent to another server, until that server replies.
 *
 * The event loop continues meanwhile. Only the calling client waits, and clients that write to one
 * of these keys (engine/wait/migration_locks.h). A migration finishes even if its client
 * disconnects. */
#ifndef EIR_NODE_MIGRATE_KEYS_H
#define EIR_NODE_MIGRATE_KEYS_H

#include "engine/call.h"

struct link;
struct node;

#define KEY_MIGRATION_HOST_SIZE 256

/* The arguments of MIGRATE; borrowed from its call. */
struct key_migration_plan {
    char host[KEY_MIGRATION_HOST_SIZE];
    uint16_t port;
    int64_t db;
    time_ms timeout_ms; /* the longest time without progress; the total time is not limited */
    bool copies;
    bool replaces;
    /* The index and number of MIGRATE's login arguments: a password, or a user and a password. */
    uint32_t auth_first, auth_count;
    uint32_t key_first, key_count;
};

struct key_migrations {
    struct list running;
    struct list routes; /* MIGRATE's cached connections to target servers, oldest first */
    size_t route_count;
};

void key_migrations_init(struct key_migrations *key_migrations);
void key_migrations_fini(struct key_migrations *key_migrations);
/* Starts a MIGRATE. Either replies at once, or blocks the client until the target has replied. */
void key_migrations_start(struct call *call, const struct key_migration_plan *plan);
void key_migrations_received(struct node *node, struct link *link);
/* Finishes migrations that are complete or timed out, and closes unused connections. */
void key_migrations_turn(struct node *node);
time_ms key_migrations_deadline(const struct node *node);
size_t key_migrations_link_count(const struct key_migrations *key_migrations);

#endif
