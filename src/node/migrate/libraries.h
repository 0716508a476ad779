/* The function libraries that go with a slot migration. */
#ifndef EIR_NODE_MIGRATE_LIBRARIES_H
#define EIR_NODE_MIGRATE_LIBRARIES_H

#include "node/migrate/jobs.h"
#include "resp/request.h"

struct session;

/* On a migration's source: queues all function libraries for the target, unless they are unchanged
 * since the last call. `sent_digest` holds their digest, and starts as 0. */
void slot_libraries_send(struct node *node, struct slot_stream *stream, uint64_t *sent_digest);
/* On a migration's target: loads and replicates the function library in a SYNCSLOTS message, unless
 * the node has a library of that name. Returns false if the message holds no library. */
bool slot_libraries_take(struct node *node, const struct slot_job *job, struct session *source,
                         const struct session *applier, const struct request *message);

#endif
