/* Readers wait too: the other end may be confirmed and writing before this one hears of it.
 *
 * The wait outlasts the core's doubt until the end of that turn (migrate.c), so that an import has
 * shown its keys and told its replicas before the first client runs. */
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
    /* A target is about to claim the keys that it has, so nobody may flush them. */
    bool has_waiting = is_open && !transfer.is_source;
    for (unsigned slot = 0; moves->has_doubt && slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&moves->slots_in_doubt, slot)) continue;
        if (permit->verdicts[slot] != SLOT_SERVED) continue;
        permit->verdicts[slot] = SLOT_WAIT;
        has_waiting = true;
    }
    wait_switch(node->engine, WAIT_SLOT_UNDECIDED, has_waiting);
}
