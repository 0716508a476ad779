/* Replicas that cannot run every write of Redis: those that run Valkey.
 *
 * A replica of Redis passes its primary's bytes on unchanged. An older replica skips the commands
 * that it does not know, and its offset still advances. So in a history that Redis has written, its
 * offset says nothing about its data, and it gets a full sync:
 *
 *      Redis writes            | promotion | STREAM_REDIS_END | Eir writes
 *      full sync only ---------------------------------------> partial syncs again
 *
 * It can only get past that mark by a snapshot, which has the effects of all those writes.
 *
 * Redis itself must be continued, since it may be unable to read a snapshot of ours. It is known by
 * sending no REPLCONF version, which Valkey does from 8.0 on, and every release of Eir. */
#include "base/ensure.h"
#include "repl/internal.h"

bool older_replica_may_differ(const struct primary *primary, const struct follower *follower,
                              int64_t offset)
{
    const struct lineage *lineage = backlog_lineage(primary->backlog);
    return follower_is_older(follower) && (lineage->is_of_redis || offset < lineage->redis_offset);
}

static bool follows_redis(const struct primary *primary)
{
    return primary->facts.is_replica && backlog_lineage(primary->backlog)->is_of_redis;
}

bool older_replica_must_wait(const struct primary *primary, const struct follower *follower,
                             time_ms now_ms)
{
    return follower_is_older(follower) && follows_redis(primary) &&
           now_ms < primary->older_pause.due_ms;
}

/* Delays the next full sync of replicas that run Valkey, for longer each time. Each
 * write from Redis that they cannot run costs a full sync, and Redis may send the next such write
 * at once. */
static void begin_pause(struct primary *primary, time_ms now_ms)
{
    struct resync *pause = &primary->older_pause;
    if (now_ms < pause->due_ms) return;
    resync_done(pause, pause->due_ms);
    (void)resync_plan(pause, now_ms);
    ensure(pause->due_ms > now_ms);
}

void older_replicas_review(struct primary *primary, time_ms now_ms, struct repl_effects *effects)
{
    if (backlog_lineage(primary->backlog)->redis_offset == 0) return;
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        if (!follower_is_blocked(primary, follower)) continue;
        repl_emit(effects, EVENT_REPLICA_DROPPED, .node = event_follower(follower),
                  .cause = "it may be unable to run the writes of Redis, and needs a full sync");
        follower_drop(primary, follower, false, effects);
        if (follows_redis(primary)) begin_pause(primary, now_ms);
    }
}
