/* A replica's side of the slot imports of its primary. The replica deletes no keys by itself: the
 * replication stream has the deletions before SYNCSLOTS FINISH. If an import is still open when the
 * replica is promoted, import.c ends it. */
#include "node/migrate/replica.h"

#include "keyspace/hidden.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

#define MESSAGE_MAX 400

void slot_replica_hide(struct node *node, const struct slot_job *job, bool is_hidden)
{
    /* A replica hides slots from clients while they are imported, but in standalone client mode the
     * keyspace has no slots. An import can exist even then, if it was loaded from a snapshot that
     * this node saved in cluster client mode. */
    if (!keyspace_is_clustered(node->keyspace)) return;
    SLOT_RANGES_EACH(&job->ranges, slot) keyspace_hide_slot(node->keyspace, slot, is_hidden);
}

static void finish(struct node *node, struct slot_job *job, enum slot_job_end end,
                   struct bytes message)
{
    slot_job_decide(job, end, "%.*s", (int)MIN(message.size, MESSAGE_MAX), message.data);
    slot_replica_hide(node, job, false);
    /* Mark the imported slots for a later check that drops their keys if another shard owns them.
     * The primary's claim to the slots may never reach the cluster. */
    SLOT_RANGES_EACH(&job->ranges, slot) slot_replica_note_orphans(node, slot);
    slot_job_end(node, job);
}

void slot_replica_begin_import(struct node *node, const struct node_id *name,
                               struct slot_ranges *ranges)
{
    /* End any earlier import of these slots. It may still be open on this replica, because a new
     * primary that did not know of it has never sent its FINISH. */
    SLOT_RANGES_EACH(ranges, slot)
    {
        struct slot_job *old = slot_jobs_with_slot(&node->migrations->jobs.imports, slot);
        if (old != NULL && old->state == IMPORT_ON_PRIMARY)
            finish(node, old, END_OWNER, BYTES("Another import of its slots has begun"));
    }
    slot_replica_hide(node, slot_job_create(node, IMPORT_ON_PRIMARY, name, NULL, ranges), true);
}

bool slot_replica_finish_import(struct node *node, const struct node_id *name,
                                enum slot_job_end end, struct bytes message)
{
    LIST_EACH(&node->migrations->jobs.imports, struct slot_job, job, running_link)
    {
        if (job->state != IMPORT_ON_PRIMARY || !node_id_equal(&job->name, name)) continue;
        finish(node, job, end, message);
        return true;
    }
    return false;
}

void slot_replica_note_orphans(struct node *node, unsigned slot)
{
    slot_set_add(&node->migrations->orphans, slot);
    node->migrations->has_orphans = true;
}
