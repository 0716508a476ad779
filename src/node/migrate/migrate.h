/* The migration service: the state of all key and slot migrations, and their entry points. */
#ifndef EIR_NODE_MIGRATE_MIGRATE_H
#define EIR_NODE_MIGRATE_MIGRATE_H

#include "engine/command.h"
#include "engine/wait/migration_locks.h"
#include "node/core/shell.h"
#include "node/migrate/ask_barrier.h"
#include "node/migrate/jobs.h"
#include "node/migrate/keys.h"
#include "node/migrate/quiesce.h"
#include "node/migrate/slot_marks.h"

struct migrations {
    struct key_migrations keys;
    struct ask_barrier ask_barrier;
    struct slot_jobs jobs;
    struct planned_export *planned; /* owned; a planned slot migration yet to start, or NULL */
    struct quiesce quiesce;
    struct slot_marks marks;
    /* The permissions to take over slots that this node has given to the targets of its
     * migrations. */
    struct list grants;
    /* The auxiliary RDB fields that describe running slot imports, and the slots in migrating or
     * importing state. */
    struct buffer import_aux, state_aux;
    struct buffer synced_states;     /* slots' MIGRATING and IMPORTING states from a full sync */
    struct slot_set undecided_slots; /* migrating slots whose change of owner is not yet decided */
    bool has_undecided;
    struct slot_set orphans; /* other shards' slots for which this node may hold leftover keys */
    bool has_orphans;
    unsigned arriving_count; /* slots that are imported key by key */
    bool is_started;         /* this node was a serving primary at the last check */
    /* Leftover keys of a moved slot are not deleted while the slot has no owner. This is the
     * permit's change counter at the last such attempt; a new value triggers a retry. */
    uint32_t orphans_generation;
    struct request request; /* scratch space for parsing one request */
};

/* Replies OK to a command that was sent to the replicas, once they have acknowledged it or the
 * timeout has passed. */
void migrations_confirm(struct call *call, time_ms timeout_ms);

extern const struct command node_migrate_row;

extern const struct service migrate_service;

#endif
