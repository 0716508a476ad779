/* The log follows the directory: it is closed in the old one and written anew in the other.
 *
 * Its threads name files relative to the working directory, so that must not change while they have
 * work. The old log stays whole. Until the new one has its base, writers wait as they do behind a
 * failed sync: no write is acknowledged that neither log holds. */
#include "node/aof/move.h"

#include "node/aof/jobs.h"
#include "node/core/options.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

bool aof_move_begin(struct node *node)
{
    struct aof *aof = node->aof;
    if (aof->state == AOF_OFF && aof->rewrite.state == REWRITE_IDLE && aof->jobs == 0) return false;
    aof->move = AOF_MOVE_WAITS;
    return true;
}

static void close_log(struct node *node)
{
    struct aof *aof = node->aof;
    aof_rewrite_cancel(node);
    if (aof->rewrite.state != REWRITE_IDLE || !node_keyspace_is_consistent(node)) return;
    aof_stop_recording(node);
    (void)aof_order_close(node);
    /* The old disk's trouble may be the very reason for the move. */
    aof->rewrite.next_ms = 0;
    aof->rewrite.last_err = ERR_NONE;
    aof->move = AOF_MOVE_CLOSES;
}

void aof_move_turn(struct node *node)
{
    struct aof *aof = node->aof;
    ensure(aof->move != AOF_STAYS);
    if (aof->move == AOF_MOVE_ASKED) {
        aof->move = AOF_STAYS; /* effects are done between two turns */
    } else if (aof_is_stalled(node)) {
        /* Or no other CONFIG SET would be taken, not even the one that switches the log off. */
        aof->move = AOF_STAYS;
        options_applied(node, CONFIG_AREA_APPENDLOG);
    } else if (aof->move == AOF_MOVE_WAITS) {
        close_log(node);
    } else if (aof->jobs == 0) {
        aof->move = AOF_MOVE_ASKED;
        snapshots_leave_directory(node);
        options_tell_shell(node);
    }
}
