/* Keys in flight: what MIGRATE has sent to another server and not heard of yet.
 *
 * The loop goes on meanwhile. Only the client that asked waits, and whoever would write to one of
 * these keys (engine/wait/migration_locks.h). A flight ends the same way if its client has gone. */
#ifndef EIR_NODE_MIGRATE_KEYS_H
#define EIR_NODE_MIGRATE_KEYS_H

#include "engine/call.h"

struct link;
struct node;

#define KEY_MIGRATION_HOST_SIZE 256

/* What MIGRATE was told; borrowed from its call. */
struct key_migration_plan {
    char host[KEY_MIGRATION_HOST_SIZE];
    uint16_t port;
    int64_t db;
    time_ms timeout_ms; /* of silence, not of the whole */
    bool copies;
    bool replaces;
    uint32_t auth_first, auth_count; /* arguments: a password, or a user and a password */
    uint32_t key_first, key_count;
};

struct key_migrations {
    struct list flying;
    struct list routes; /* connections that are kept for the next flight, oldest first */
    size_t route_count;
};

void key_migrations_init(struct key_migrations *key_migrations);
void key_migrations_fini(struct key_migrations *key_migrations);
/* Answers the call, or blocks its session until the target has. */
void key_migrations_start(struct call *call, const struct key_migration_plan *plan);
void key_migrations_received(struct node *node, struct link *link);
/* Ends those that are done or overdue, and closes connections that nobody needs. */
void key_migrations_turn(struct node *node);
time_ms key_migrations_deadline(const struct node *node);
size_t key_migrations_link_count(const struct key_migrations *key_migrations);

#endif
