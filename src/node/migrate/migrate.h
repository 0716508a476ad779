/* Keys and slots that change their server: the one door through which a node's turn reaches them.
 */
#ifndef EIR_NODE_MIGRATE_MIGRATE_H
#define EIR_NODE_MIGRATE_MIGRATE_H

#include "engine/wait/migration_locks.h"
#include "node/core/shell.h"
#include "node/migrate/ask_barrier.h"
#include "node/migrate/jobs.h"
#include "node/migrate/keys.h"
#include "node/migrate/quiesce.h"

struct moves {
    struct holds holds;
    struct key_migrations keys;
    struct ask_barrier ask_barrier;
    struct slot_jobs jobs;
    struct quiesce quiesce;
    struct list grants;                  /* of handover.c */
    struct buffer import_aux, state_aux; /* of aux_write.c */
    struct buffer synced_states;         /* of a full sync, for aux_read.c */
    bool has_synced_states;
    struct slot_set slots_in_doubt; /* of undecided.c */
    bool has_doubt;
    struct slot_set orphans; /* of replica.c */
    bool has_orphans;
    uint32_t orphans_generation; /* of the permit, by which those that are left have no owner */
    struct request request;      /* for whoever parses one, and is done with it at once */
};

void moves_create(struct node *node);
void moves_destroy(struct node *node);
/* Events of a CONNECTION_TARGET. They change no data: that is left to moves_turn. */
void moves_connected(struct node *node, struct link *link);
void moves_received(struct node *node, struct link *link, struct bytes bytes);
void moves_closed(struct node *node, struct link *link);
/* When the clients of a turn are served, and all they wrote is in the stream. */
void moves_turn(struct node *node);
time_ms moves_deadline(const struct node *node);
/* Answers OK to a call that is propagated once the replicas have it, or the time is up. */
void moves_confirm(struct call *call, time_ms timeout_ms);

#endif
