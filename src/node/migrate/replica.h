/* Imports as a stream or a snapshot tells of them: a replica, and a node that loads its files,
 * keep the keys hidden until they hear how the job has ended. */
#ifndef EIR_NODE_MIGRATE_REPLICA_H
#define EIR_NODE_MIGRATE_REPLICA_H

#include "node/migrate/jobs.h"

/* ESTABLISH. Adopts the ranges. */
void slot_follow_begin(struct node *node, const struct node_id *name, struct slot_ranges *ranges);
/* FINISH; false: there is no such job. */
bool slot_follow_finish(struct node *node, const struct node_id *name, enum slot_job_end end,
                        struct bytes message);
/* For the primary's side as well. */
void slot_follow_hide(struct node *node, const struct slot_job *job, bool is_hidden);

/* There may be keys of a slot that is not this shard's. A primary drops them when nodes.conf is
 * written; a replica when it comes to lead, in case its primary has died before it could. */
void slot_follow_note_orphans(struct node *node, unsigned slot);

#endif
