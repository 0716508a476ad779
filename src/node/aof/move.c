/* CONFIG SET dir with the AOF enabled: it is closed in the old directory and rewritten in the new.
 *
 * The workers name files relative to the working directory, so it must not change while they have
 * jobs. The old AOF stays complete. Until the new one has its base, writes wait as they do after a
 * failed sync, so no write is acknowledged that is in neither AOF. */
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

static void close_aof(struct node *node)
{
    struct aof *aof = node->aof;
    aof_rewrite_cancel(node);
    if (aof->rewrite.state != REWRITE_IDLE || !node_keyspace_is_consistent(node)) return;
    aof_stop_recording(node);
    (void)aof_job_submit_close(node);
    /* Forget the last rewrite's error and retry delay: the AOF may be moving to another directory
     * because the old disk has failed. */
    aof->rewrite.next_ms = 0;
    aof->rewrite.last_err = ERR_NONE;
    aof->move = AOF_MOVE_CLOSES;
}

void aof_move_turn(struct node *node)
{
    struct aof *aof = node->aof;
    ensure(aof->move != AOF_STAYS);
    if (aof->move == AOF_MOVE_ASKED) {
        /* The change of the AOF's directory is complete: the shell made it between two turns. */
        aof->move = AOF_STAYS;
    } else if (aof_is_stalled(node)) {
        /* The AOF is stalled, so fail the pending change of its directory. That change would block
         * every other CONFIG SET, even the one that disables the AOF. */
        aof->move = AOF_STAYS;
        options_applied(node, CONFIG_AREA_APPENDLOG);
    } else if (aof->move == AOF_MOVE_WAITS) {
        close_aof(node);
    } else if (aof->jobs == 0) {
        aof->move = AOF_MOVE_ASKED;
        snapshots_leave_directory(node);
        options_send_to_shell(node);
    }
}
