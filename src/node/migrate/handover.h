/* How the slots of a migration change their owner: with the consent of a majority of voters
 * (cluster/election/transfer.c). Where an end or that majority is Valkey or an older Eir, by
 * Valkey's rule: on the source's word and with a new epoch that nobody votes on. */
#ifndef EIR_NODE_MIGRATE_HANDOVER_H
#define EIR_NODE_MIGRATE_HANDOVER_H

#include "node/migrate/jobs.h"

/* The voters are deciding about the slots of this job. */
bool slot_owner_is_undecided(const struct node *node, const struct slot_job *job);

/* ---- the target ---- */

bool slot_owner_may_ask(const struct node *node, const struct slot_job *job);
/* The source has granted it. `epoch` is its config epoch if the job is voted on, else the highest
 * that it knows (0: not told). Decides the job, or moves it to IMPORT_CLAIMING. */
void slot_owner_take(struct node *node, struct slot_job *job, uint64_t epoch);

/* ---- the source ---- */

bool slot_owner_may_give(const struct node *node);
/* Notes that the target may take the slots from now on, and what to tell it. False: not now. */
bool slot_owner_give(struct node *node, struct slot_job *job, uint64_t *epoch);
/* Decides exports that were granted, and sees that a claim which comes too late loses. */
void slot_owner_turn(struct node *node);
void slot_owner_fini(struct node *node);

#endif
