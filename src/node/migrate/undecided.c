/* Slots with an undecided owner: blocks their clients. Reads wait too, since the other node may be
 * confirmed and writing before this one learns of it.
 *
 * The wait lasts until the end of the turn in which the cluster core decides (migrate.c), so that
 * an import has unhidden its keys and told its replicas before the first client runs. */
#include "node/migrate/undecided.h"

#include "cluster/view.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

void undecided_slots_apply(struct node *node, struct permit *permit)
{
    struct migrations *migrations = node->migrations;
    struct transfer_view transfer;
    bool is_open = cluster_transfer_view(node->cluster, &transfer);
    if (is_open) {
        migrations->undecided_slots = *transfer.slots;
        migrations->has_undecided = true;
    }
    /* On the target of an undecided slot transfer, make FLUSHALL and FLUSHDB wait: they would
     * delete the imported keys of slots that this node is about to claim. */
    bool has_waiting = is_open && !transfer.is_source;
    for (unsigned slot = 0; migrations->has_undecided && slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&migrations->undecided_slots, slot)) continue;
        if (permit->verdicts[slot] != SLOT_SERVED) continue;
        permit->verdicts[slot] = SLOT_WAIT;
        has_waiting = true;
    }
    wait_switch(node->engine, WAIT_SLOT_UNDECIDED, has_waiting);
}
