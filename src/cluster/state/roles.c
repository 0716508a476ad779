/* Who is a primary and who is whose replica: the changes of that, for this node and for others. */
#include "cluster/state/rules.h"

static void leave_primary(struct peer *peer)
{
    if (peer->primary == NULL) return;
    ensure(peer->primary->replica_count > 0);
    peer->primary->replica_count--;
    peer->primary = NULL;
}

static void join_primary(struct peer *peer, struct peer *primary)
{
    ensure(peer->primary == NULL);
    ensure(primary != peer);
    peer->primary = primary;
    primary->replica_count++;
    primary->flags |= NODE_MIGRATE_TO;
}

void peer_set_primary(struct cluster *cluster, struct peer *peer, struct peer *primary)
{
    ensure(peer != cluster->me);
    leave_primary(peer);
    if (primary == NULL) {
        peer_set_role(cluster, peer, NODE_PRIMARY);
        peer->flags &= (uint16_t)~NODE_PRIMARY_FAILED;
    } else {
        slots_unbind_all(cluster, peer);
        peer_set_role(cluster, peer, NODE_REPLICA);
        peer->flags &= (uint16_t)~NODE_MIGRATE_TO;
        join_primary(peer, primary);
        if (!peer->sends_extensions) peer->shard_id = primary->shard_id;
    }
    cluster->state_is_due = true;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

/* A replica of a primary that we do not know (yet). */
void peer_set_replica_of_unknown(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    leave_primary(peer);
    slots_unbind_all(cluster, peer);
    peer_set_role(cluster, peer, NODE_REPLICA);
    cluster->state_is_due = true;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

void moves_clear(struct cluster *cluster)
{
    ensure(cluster->move_count <= cluster->move_capacity);
    cluster->move_count = 0;
}

void role_restore(struct cluster *cluster, struct peer *peer, struct peer *primary)
{
    ensure(cluster->effects == NULL); /* nothing is decided here: nodes.conf says so */
    peer_set_role(cluster, peer, NODE_REPLICA);
    join_primary(peer, primary);
}

static void role_changed(struct cluster *cluster)
{
    cluster->state_is_due = true;
    cluster->pong_to_all = true;
    cluster_changed(cluster);
    cluster_notice(cluster, NOTICE_ROLE_CHANGED, NULL);
}

void role_follow(struct cluster *cluster, struct peer *primary, enum event_kind why)
{
    struct peer *me = cluster->me;
    ensure(primary != me);
    bool hands_over =
        cluster->shown.is_paused && !cluster->shown.is_data_lost && peers_share_shard(primary, me);
    cluster->positions.handed_over_ms = hands_over ? cluster->now_ms : 0;
    if (primary != me->primary) cluster->positions.has_caught_up = false;
    leave_primary(me);
    slots_unbind_all(cluster, me);
    if (!peers_share_shard(primary, me)) moves_clear(cluster); /* else the heir goes on with them */
    peer_set_role(cluster, me, NODE_REPLICA);
    me->flags &= (uint16_t) ~(NODE_MIGRATE_TO | NODE_PRIMARY_FAILED);
    if (peer_is_failed(primary)) me->flags |= NODE_PRIMARY_FAILED;
    join_primary(me, primary);
    me->shard_id = primary->shard_id;
    me->eir_flags = 0;
    cluster->positions.attachment = ATTACHMENT_NONE;
    cluster->primary_check.link = 0;
    cluster->primary_check.has_passed = false;

    /* A demotion is durable before data is dropped. So is the new primary before its writes are
     * acknowledged: after a restart this node must not sync from the former one. */
    if (!IS_PLANTED(cluster, PLANT_SYNC_FROM_LOWER_EPOCH)) cluster_save_first(cluster);
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_FOLLOW);
    effect->node = primary->id;
    effect->address = primary->address;
    cluster_emit(cluster, why, .node = event_peer(primary));
    role_changed(cluster);
}

void role_lead(struct cluster *cluster)
{
    struct peer *me = cluster->me;
    leave_primary(me);
    peer_set_role(cluster, me, NODE_PRIMARY);
    me->flags &= (uint16_t)~NODE_PRIMARY_FAILED;
    cluster_save_first(cluster);
    effects_add(cluster, CLUSTER_LEAD);
    role_changed(cluster);
    ensure(peer_is_primary(me));
}

const char *role_takeover_cause(enum takeover_reason reason)
{
    static const char *const causes[TAKEOVER_REASON_COUNT] = {
        [TAKEOVER_CRASH] = "the old primary crashed (connection refused)",
        [TAKEOVER_SILENCE] = "the old primary did not answer the voters in time",
        [TAKEOVER_STOP] = "the old primary asked for it, to shut down or because of a fault",
        [TAKEOVER_ORDER] = "it was ordered, by a command or by the planner",
        [TAKEOVER_LOST_DATA] = "the old primary restarted or was replaced, without its latest data",
    };
    ensure(reason < TAKEOVER_REASON_COUNT);
    return causes[reason];
}

void role_note_takeover(struct cluster *cluster, bool is_failure)
{
    const struct peer *primary = cluster->me->primary;
    cluster->takeover_began_ms = cluster->now_ms;
    cluster->primary_heard_ms = 0;
    if (!is_failure) return;
    ensure(primary != NULL);
    if (primary->failed_ms != 0) cluster->takeover_began_ms = primary->failed_ms;
    time_ms heard_ms = MAX(primary->data_received_ms, cluster->facts.link_active_ms);
    cluster->primary_heard_ms = MIN(heard_ms, cluster->takeover_began_ms);
}

static void emit_failover(struct cluster *cluster, const struct peer *old, const char *cause)
{
    struct peer *me = cluster->me;
    time_ms began_ms = cluster->takeover_began_ms, heard_ms = cluster->primary_heard_ms;
    cluster_emit(cluster, EVENT_FAILOVER, .node = event_peer(me), .other = event_peer(old),
                 .slots = event_slot_set(peer_slots(cluster, me)), .epoch = me->config_epoch,
                 .cause = cause, .duration_ms = began_ms != 0 ? cluster->now_ms - began_ms : 0,
                 .silence_ms = heard_ms != 0 ? began_ms - heard_ms : -1);
    cluster->takeover_began_ms = cluster->primary_heard_ms = 0;
}

void role_promote(struct cluster *cluster, uint64_t config_epoch, const char *cause)
{
    struct peer *me = cluster->me;
    struct peer *old = me->primary;
    ensure(peer_is_replica(me) && old != NULL);
    ensure(config_epoch >= me->config_epoch);

    leave_primary(me);
    peer_set_role(cluster, me, NODE_PRIMARY);
    me->flags &= (uint16_t)~NODE_PRIMARY_FAILED;
    for (unsigned slot = 0; old->slot_count > 0; slot++)
        if (slot_owner(cluster, slot) == old) slot_bind(cluster, slot, me);
    me->config_epoch = config_epoch;
    cluster->facts.imports_slots = false; /* a failover ends such a job: no header may show it */
    /* A majority has just spoken: there is no older news to wait for (ok_from_ms). */
    cluster->had_slots_at_start = false;
    cluster->minority_ms = 0;
    if (cluster->current_epoch < config_epoch) cluster->current_epoch = config_epoch;

    cluster_save_first(cluster); /* the epoch and its slots, before the first packet or write */
    effects_add(cluster, CLUSTER_LEAD);
    emit_failover(cluster, old, cause);
    role_changed(cluster);
}
