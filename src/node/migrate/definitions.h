/* The definitions of search indexes that go with a slot migration. */
#ifndef EIR_NODE_MIGRATE_DEFINITIONS_H
#define EIR_NODE_MIGRATE_DEFINITIONS_H

#include "node/migrate/jobs.h"
#include "resp/request.h"

/* On the source, when the job begins to listen to writes: queues all definitions. */
void slot_definitions_send(struct node *node, struct slot_job *job);
/* Queues the record that this command of the replication stream carries, for all exports. */
void slot_definitions_forward(struct node *node, const struct request *ping);
/* Whether a target would miss a change of an index, or the deletion of its keys. That lasts from
 * the pause of an export until its end. */
bool slot_definitions_are_frozen(const struct node *node);

/* On the target: takes the record in a SYNCSLOTS message. False: the message has none. */
bool slot_definitions_take(struct node *node, const struct slot_job *job,
                           const struct request *message);

#endif
