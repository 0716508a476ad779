/* Slot handover: the slots of a migration change their owner with the consent of a majority of
 * voters (cluster/election/transfer.c), or in consensus mode by a commit. If the source, the target
 * or that majority runs Valkey, Valkey's rule applies: the source's grant suffices,
 * and the target takes a new epoch without a vote. */
#ifndef EIR_NODE_MIGRATE_HANDOVER_H
#define EIR_NODE_MIGRATE_HANDOVER_H

#include "node/migrate/jobs.h"

/* Returns whether the voters are still deciding who owns the slots of this migration. */
bool slot_handover_is_undecided(const struct node *node, const struct slot_job *job);
/* Fails a slot migration job if its consensus group has ended. Call it in each turn, except while
 * the voters are deciding about the job's slots. */
void slot_handover_check_group(const struct node *node, struct slot_job *job);

/* ---- the target ---- */

bool slot_handover_may_request(const struct node *node, const struct slot_job *job);
/* Call on a slot migration's target when the source has granted it the slots. `epoch` is the
 * source's config epoch if the migration is voted on, else the highest epoch that the source knows
 * (0: not sent). The imported keys end at `offset` of this node's replication stream. Sets the
 * migration's outcome, or moves it to IMPORT_CLAIMING. */
void slot_handover_take(struct node *node, struct slot_job *job, uint64_t epoch, uint64_t offset);

/* ---- the source ---- */

bool slot_handover_may_give(const struct node *node);
/* Records that the target may take the slots, and sets `epoch` to the epoch to send to the target.
 * Returns false if the slots cannot be handed over now. */
bool slot_handover_give(struct node *node, struct slot_job *job, uint64_t *epoch);
/* Decides the outcome of the exports whose slots were granted to a target, and makes sure that a
 * target which claims the slots too late does not get them. */
void slot_handover_turn(struct node *node);
void slot_handover_fini(struct node *node);

#endif
