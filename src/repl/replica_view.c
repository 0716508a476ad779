/* Read-only queries of the replica core. */
#include "repl/replica_state.h"

bool replica_is_idle(const struct replica *replica)
{
    return replica->state == REPLICA_IDLE;
}

bool replica_follows_redis(const struct replica *replica)
{
    return replica->is_version_refused || backlog_lineage(replica->backlog)->is_of_redis;
}

void replica_look(const struct replica *replica, struct replica_view *view)
{
    *view = (struct replica_view){
        .state = replica->state,
        .host = replica->host == NULL ? "" : replica->host,
        .port = replica->port,
        .error = replica->error,
        .is_draining = replica->is_draining,
        .is_drained = replica->is_drained,
        .has_synced = replica->has_synced,
        .is_unchecked = replica->is_unchecked,
        .refuses_snapshot = replica->reload.delay_ms != 0,
        .last_io_ms = replica->last_io_ms,
        .link_down_ms = replica->link_down_ms,
        .offset_received =
            backlog_lineage(replica->backlog)->offset + (int64_t)stream_pending(&replica->stream),
    };
    if (replica->state != REPLICA_TRANSFER) return;
    view->transfer_size = replica->transfer.size;
    view->transfer_read = replica->transfer.read;
    view->transfer_last_ms = replica->transfer_last_ms;
}
