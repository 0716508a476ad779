/* Gathers the facts for copy_decide (repl/pair_copy.h), and records that a shard has stopped.
 *
 * A stop is a flag in the heartbeat of the copy. So it goes wherever those data go: to replicas,
 * into snapshots and the AOF, and with slots that move. It needs no commit, and no order ends it.
 * A promotion of either cluster changes the pair's mark, and that overrules the copy. */
#include "node/snapshot/snapshots.h"
#include "node/standby/internal.h"
#include "repl/primary.h"

bool keep_has_stopped(const struct node *node)
{
    const struct pair_record *pair = &node->standby->pair;
    const struct pair_heartbeat *heartbeat = &backlog_lineage(node->backlog)->heartbeat;
    return pair->role == PAIR_STANDBY && heartbeat->is_kept && follow_has_data(node) &&
           !copy_is_overruled(heartbeat, pair->mark, pair->generation);
}

enum copy_verdict keep_review(struct node *node)
{
    const struct standby *standby = node->standby;
    ensure(node->follow->is_from_active);
    bool has_same_history = standby->written.history == backlog_generation(node->backlog);
    struct standby_copy facts = {
        .has_data = follow_has_data(node),
        .accepts_loss = standby->link.accepts_loss || own_cluster_accepts_loss(node),
        .mark = standby->pair.mark,
        .generation = standby->pair.generation,
        .own = backlog_lineage(node->backlog),
        .written_offset = backlog_written_offset(node->backlog),
        .settled_offset = has_same_history ? standby->written.offsets[0] : 0,
        .active = &standby->link.active,
    };
    enum copy_verdict verdict = copy_decide(&facts);
    if (STANDBY_PLANTS(node, PLANT_STANDBY_NEVER_STOPS) && copy_is_kept(verdict))
        return COPY_LOSS_ACCEPTED;
    if (STANDBY_PLANTS(node, PLANT_STANDBY_IGNORES_LOSSES) && copy_is_saved(verdict))
        return COPY_RESHAPED;
    if (!copy_is_kept(verdict) || verdict == COPY_STILL_KEPT) return verdict;

    node_emit(node, EVENT_STANDBY_STOPPED, .cause = copy_why_kept(verdict));
    /* With the pair's present mark, only a later promotion overrules the copy. */
    struct pair_heartbeat heartbeat = facts.own->heartbeat;
    heartbeat.is_kept = true;
    heartbeat.mark = facts.mark;
    heartbeat.generation = facts.generation;
    heartbeat.yield = 0;
    backlog_set_heartbeat(node->backlog, &heartbeat);
    return verdict;
}

/* Replicas note this too, since they may take over before the active shard answers again. */
static void note_written(struct node *node)
{
    struct standby *standby = node->standby;
    int64_t *offsets = standby->written.offsets;
    if (standby->written.history != backlog_generation(node->backlog))
        memset(offsets, 0, sizeof(standby->written.offsets));
    standby->written.history = backlog_generation(node->backlog);
    time_ms wall_ms = backlog_lineage(node->backlog)->heartbeat.wall_ms;
    bool is_new = wall_ms != standby->written.wall_ms;
    standby->written.wall_ms = wall_ms;
    if (!is_new || node->clock.now_ms - standby->written.noted_ms < 1000) return;
    standby->written.noted_ms = node->clock.now_ms;
    memmove(offsets, offsets + 1, LAST_MOMENTS_S * sizeof(*offsets));
    offsets[LAST_MOMENTS_S] = backlog_written_offset(node->backlog);
}

/* The files with which this process started matter only until the standby has accepted them, or
 * the node has got its data elsewhere. A spare gets them by slot moves, under its own offsets. */
static void note_origin(struct node *node)
{
    struct replica_view replica;
    replica_look(node->replica, &replica);
    bool is_spare = cluster_peer_primary(node->cluster, 0) < 0 &&
                    cluster_peer_slot_count(node->cluster, 0) == 0;
    node->standby->has_streamed =
        is_spare || replica.has_synced || primary_standby_links(node->primary).is_streaming;
}

/* The copy may be the last one of those writes, and no save point may ever come. */
static void save_stop(struct node *node)
{
    bool has_stopped = keep_has_stopped(node);
    if (has_stopped && !node->standby->has_saved_stop && !node->config->appendonly)
        snapshots_renew(node);
    node->standby->has_saved_stop = has_stopped;
}

void keep_cron(struct node *node)
{
    if (!node->has_begun) return;
    (void)own_id_wall_ms(node);
    save_stop(node);
    if (!node->standby->has_streamed) note_origin(node);
    if (node->standby->pair.role == PAIR_STANDBY) note_written(node);
}
