/* Slots with an undecided owner: blocks their clients. Reads wait too, since the other node may be
 * confirmed and writing before this one learns of it.
 *
 * The wait lasts until the end of the turn in which the cluster core decides (migrate.c), so that
 * an import has unhidden its keys and told its replicas before the first client runs. */
#include "node/migrate/undecided.h"

#include "cluster/view.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

void slot_doubt_apply(struct node *node, struct permit *permit)
{
    struct moves *moves = node->moves;
    struct transfer_view transfer;
    bool is_open = cluster_transfer_view(node->cluster, &transfer);
    if (is_open) {
        moves->slots_in_doubt = *transfer.slots;
        moves->has_doubt = true;
    }
    /* A target is about to claim the keys that it has, so they must not be flushed. */
    bool has_waiting = is_open && !transfer.is_source;
    for (unsigned slot = 0; moves->has_doubt && slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&moves->slots_in_doubt, slot)) continue;
        if (permit->verdicts[slot] != SLOT_SERVED) continue;
        permit->verdicts[slot] = SLOT_WAIT;
        has_waiting = true;
    }
    wait_switch(node->engine, WAIT_SLOT_UNDECIDED, has_waiting);
}
