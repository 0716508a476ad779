/* Tracks what has become of nodes, shards and voters in an outage. This file reads each cluster
 * core's roles, committed metadata and the facts from its shell, but none of its recovery state. */
#include "sim/outage/internal.h"

#include "cluster/in_sync_view.h"
#include "cluster/state/lease_grant.h"
#include "cluster/state/rules.h"

/* A primary's heartbeat carries the replication offset that the primary had this long ago. */
#define UP_TO_DATE_MS 2000

struct outage_node *truth_find_node(struct outage *outage, const struct node_id *id)
{
    NODES_EACH(outage, node) if (node_id_equal(&node->id, id)) return node;
    return NULL;
}

bool truth_has_more(const struct outage_copy *a, const struct outage_copy *b)
{
    if (!a->exists || a->writes == 0) return false;
    return !b->exists || (a->writes > b->writes && data_epoch_compare(&a->epoch, &b->epoch) >= 0);
}

bool truth_has_synced_from(const struct outage_node *node, const struct outage_node *winner)
{
    const struct data_epoch *own = &winner->core->facts.epoch;
    return data_epoch_compare(own, &winner->copy.epoch) > 0 &&
           data_epoch_equal(&node->copy.epoch, own);
}

void truth_find_shards(struct outage *outage)
{
    const struct cluster *core = outage->world->look(outage->world->context, 0).core;
    const int16_t *owners = cluster_slot_owners(core);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot = cluster_slot_run_end(core, slot)) {
        bool is_known = false;
        SHARDS_EACH(outage, shard) is_known |= owners[shard->slot] == owners[slot];
        if (!is_known) outage->shards[outage->shard_count++].slot = slot;
    }
}

/* --- looking --- */

static void refresh_role(struct outage *outage, struct outage_node *node, time_ms local_ms)
{
    const struct cluster *core = node->core;
    ptrdiff_t primary = MAX(cluster_peer_primary(core, 0), 0);
    node->is_placed = false;
    SHARDS_EACH(outage, shard)
    {
        int16_t owner = cluster_slot_owners(core)[shard->slot];
        if (owner != primary) continue;
        node->shard = shard;
        node->is_placed = true;
        const struct peer *peer = peer_shard_primary(core->me);
        if (peer->config_epoch >= shard->epoch) {
            shard->epoch = peer->config_epoch;
            shard->primary = peer->id;
        }
        if (owner != 0 || !node->is_heard) continue;
        /* Decide from the node's own status and lease whether it serves. cluster_state cannot tell,
         * because it also depends on whether other shards are down. */
        struct cluster_status status;
        cluster_status(core, &status);
        node->serves = status.serves && lease_allows_writes(status.lease_until_ms, local_ms) &&
                       node_id_equal(&shard->primary, &node->id);
    }
}

static void refresh_copy(struct outage *outage, struct outage_node *node)
{
    const struct cluster_facts *facts = &node->core->facts;
    bool is_new = !node->process.has_loaded, is_replica = peer_is_replica(node->core->me);
    if (is_new || facts->offset != node->copy.offset || facts->is_in_full_sync)
        node->copy.writes = outage->world->count_writes(outage->world->context, node->who);
    node->copy.offset = facts->offset;
    /* Do not update the data epoch recorded for a running primary: the checker judges the winner of
     * a failover by the epoch that its data had before the promotion. */
    if (is_new || is_replica) {
        node->copy.exists = position_exists(node->core);
        node->copy.epoch = facts->epoch;
    }
    node->process.has_loaded = true;
    node->process.was_replica |= is_replica;
    node->process.has_streamed |= facts->link_active_ms > 0;
    if (facts->is_in_full_sync) node->process.tenure = 0;
}

static void find_wiped_members(struct outage *outage, const struct metadata *metadata)
{
    SHARDS_EACH(outage, shard)
    {
        uint16_t index = metadata->owners[shard->slot];
        shard->has_wiped_member = false;
        for (size_t i = 0; i < metadata->member_count && index != NO_SHARD; i++) {
            const struct metadata_member *member = &metadata->members[i];
            const struct node_id *id = &member->identity.node;
            if (member->shard != index || member->is_succeeded) continue;
            if (truth_find_node(outage, id) != NULL) continue;
            shard->has_wiped_member |= member->in_sync_incarnation != 0;
        }
    }
}

static void refresh_metadata(struct outage *outage, const struct outage_node *teller)
{
    struct group_view view;
    cluster_group_view(teller->core, &view);
    if (view.metadata == NULL || view.store == NULL) return;
    if (view.group_number < outage->group_number) return;
    bool is_same_group = view.group_number == outage->group_number;
    if (is_same_group && view.version < outage->version) return;
    const struct metadata *metadata = view.metadata;
    /* A member loses its disk without a commit, so known metadata are searched again. */
    if (outage->actions & 1u << OUTAGE_START_WIPED) find_wiped_members(outage, metadata);
    if (is_same_group && view.version == outage->version) return;
    outage->group_number = view.group_number;
    outage->version = view.version;
    outage->voters = view.store->committed->config;
    SHARDS_EACH(outage, shard)
    {
        uint16_t index = metadata->owners[shard->slot];
        if (index == NO_SHARD) continue;
        shard->has_in_sync_set = metadata->shards[index].has_in_sync_set;
        shard->primary = metadata->shards[index].primary.node;
        shard->epoch = metadata->shards[index].config_epoch;
        const struct tenure *tenure = &metadata->shards[index].primary;
        if (tenure->version == shard->last.version) continue;
        memset(&shard->last, 0, sizeof(shard->last));
        shard->last.version = tenure->version;
        shard->last.incarnation = tenure->incarnation;
        /* A primary that already serves when the simulation starts counts as having begun its term
         * long before the outage. */
        shard->last.began_ms = outage->now_ms > 0 ? outage->now_ms : -ORACLE_MINUTE_MS;
    }
    NODES_EACH(outage, node)
    {
        const struct metadata_member *member = metadata_find_member(metadata, &node->id);
        node->in_sync_incarnation = member != NULL ? member->in_sync_incarnation : 0;
    }
}

/* A replica may get a write before its primary has saved it, even with appendfsync always. */
static void look_for_replica_ahead(struct outage *outage, struct outage_shard *shard)
{
    const struct outage_node *primary = truth_find_node(outage, &shard->primary);
    if (primary == NULL || !primary->is_heard) return;
    if (!primary->has_crashed && !primary->has_lost_power) return;
    NODES_EACH(outage, node)
    {
        shard->has_replica_ahead |= node->shard == shard && node->is_heard && node->copy.exists &&
                                    data_epoch_equal(&node->copy.epoch, &primary->copy.epoch) &&
                                    node->copy.offset > primary->copy.offset;
    }
}

void truth_refresh(struct outage *outage)
{
    NODES_EACH(outage, node)
    {
        struct outage_process process = outage->world->look(outage->world->context, node->who);
        node->core = process.core;
        bool is_heard = outage_node_runs(node) && node->core->positions.has_facts;
        if (is_heard != node->is_heard) outage->changed_ms = node->heard_ms = outage->now_ms;
        node->is_heard = is_heard;
        node->serves = false;
        if (node->core == NULL) {
            memset(&node->process, 0, sizeof(node->process));
            SHARDS_EACH(outage, shard) if (shard->server == node) shard->server = NULL;
            continue;
        }
        if (node->process.is_stopping) outage->changed_ms = outage->now_ms;
        if (node->hangs) node->process.hung_link_ms = node->core->facts.link_active_ms;
        node->id = *cluster_peer_id(node->core, 0);
        if (outage->settings->has_consensus) refresh_metadata(outage, node);
        refresh_role(outage, node, process.local_ms);
        if (is_heard) refresh_copy(outage, node);
    }
    SHARDS_EACH(outage, shard) look_for_replica_ahead(outage, shard);
}

void truth_note_service(struct outage *outage, struct outage_node *server)
{
    struct outage_shard *shard = server->shard;
    if (shard->server != server) {
        shard->tenure++;
        shard->began_ms = outage->now_ms;
        memset(shard->earlier, 0, sizeof(shard->earlier));
    }
    server->copy.exists = position_exists(server->core);
    server->copy.epoch = server->core->facts.epoch;
    server->process.was_replica = false;
    shard->server = server;
    shard->server_id = server->id;
    shard->served = server->copy;
    shard->has_replica_ahead = false;
    /* Sample the primary's replication position, to judge later whether a replica may count as up
     * to date. The time between samples includes a node timeout, because the voters' knowledge can
     * be that old: without heartbeats, they learn the primary's offset only from a PING. */
    if (outage->now_ms - shard->earlier_ms > UP_TO_DATE_MS + outage->settings->node_timeout_ms) {
        shard->earlier[1] = shard->earlier[0];
        shard->earlier[0] = shard->served;
        shard->earlier_ms = outage->now_ms;
    }
    NODES_EACH(outage, node)
    {
        if (node->shard != shard || !node->is_heard) continue;
        bool follows = node->core->facts.link_is_up &&
                       data_epoch_equal(&node->copy.epoch, &server->copy.epoch);
        if (node != server && !follows) continue;
        node->has_lost_power = node->has_lost_files = node->has_crashed = false;
        node->process.has_streamed = true;
        /* A replica that has just resumed after a hang shows its replication link as up, but has
         * received nothing on it yet. So its data do not count as fresh. */
        bool is_stale = node != server && node->process.hung_link_ms != 0 &&
                        node->process.hung_link_ms == node->core->facts.link_active_ms;
        COVERAGE_MARK("resumed-replica-has-no-stream-yet",
                      is_stale && outage->now_ms - node->process.streamed_ms > ORACLE_MINUTE_MS);
        if (!exempt_if(EXEMPT_RESUMED_WITHOUT_STREAM, is_stale))
            node->process.streamed_ms = outage->now_ms;
        node->process.tenure = node != server ? shard->tenure : 0;
    }
}

/* --- voters --- */

static bool has_majority(struct outage *outage, const struct voter_config *config)
{
    unsigned count = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct outage_node *node = truth_find_node(outage, &config->voters[i].node);
        count += node != NULL && outage_node_runs(node);
    }
    return count > config->count / 2;
}

bool truth_has_quorum(struct outage *outage)
{
    if (!outage->settings->has_consensus || outage->actions & 1u << OUTAGE_ABANDON) {
        unsigned count = 0;
        SHARDS_EACH(outage, shard)
        {
            const struct outage_node *primary = truth_find_node(outage, &shard->primary);
            count += primary != NULL && outage_node_runs(primary);
        }
        return count > outage->shard_count / 2;
    }
    /* For a quorum, the checker also requires a majority of the voters named in the newest proposal
     * that a running node has accepted. That proposal matters because it cannot be withdrawn, and a
     * sole voter may have committed it without any other node learning so. */
    const struct consensus_value *newest = NULL;
    NODES_EACH(outage, node)
    {
        struct group_view view = { 0 };
        if (outage_node_runs(node)) cluster_group_view(node->core, &view);
        const struct consensus_value *value = view.store != NULL ? view.store->accepted : NULL;
        if (value != NULL && stamp_compare(value->stamp, consensus_value_stamp(newest)) > 0)
            newest = value;
    }
    return newest != NULL && has_majority(outage, &newest->config) &&
           has_majority(outage, &outage->voters);
}

bool truth_allows_rescue(struct outage *outage)
{
    NODES_EACH(outage, node) if (!outage_node_runs(node)) return false;
    return outage->settings->has_names;
}

static bool knows_primary(const struct outage_node *node, const struct outage_shard *shard)
{
    int16_t owner = cluster_slot_owners(node->core)[shard->slot];
    return owner >= 0 && node_id_equal(cluster_peer_id(node->core, (size_t)owner), &shard->primary);
}

bool truth_has_unknown_winner(struct outage *outage, const struct outage_shard *shard)
{
    const struct outage_node *winner = truth_find_node(outage, &shard->primary);
    if (winner == NULL || outage_node_runs(winner)) return false;
    bool has_votes = false;
    NODES_EACH(outage, voter)
    {
        if (!outage_node_runs(voter)) continue;
        if (knows_primary(voter, shard)) return false;
        for (uint32_t i = 0; i < voter->core->voting.cast_count; i++)
            has_votes |= node_id_equal(&voter->core->voting.casts[i].candidate, &winner->id);
    }
    return has_votes;
}

bool truth_awaits_candidate(struct outage *outage, const struct outage_shard *shard)
{
    NODES_EACH(outage, voter)
    {
        for (uint32_t i = 0; outage_node_runs(voter) && i < voter->core->voting.cast_count; i++) {
            const struct vote_cast *cast = &voter->core->voting.casts[i];
            const struct outage_node *candidate = truth_find_node(outage, &cast->candidate);
            if (candidate != NULL && !outage_node_runs(candidate) &&
                node_id_equal(&cast->primary, &shard->primary))
                return true;
        }
    }
    return false;
}

/* --- shards --- */

static void add_primary(const struct outage *outage, const struct outage_node *node, bool at_best,
                        struct oracle_shard *facts)
{
    const struct outage_settings *settings = outage->settings;
    const struct outage_shard *shard = node->shard;
    bool has_files = node->copy.exists && !node->has_lost_files;
    bool has_all = has_files && node->copy.offset >= shard->served.offset &&
                   data_epoch_equal(&node->copy.epoch, &shard->served.epoch);
    bool is_synced = !node->has_lost_power || settings->syncs_every_write;
    facts->has_same_primary = shard->server == node;
    /* It is uncertain whether the primary counts as having all its data. Its AOF may lack
     * unacknowledged writes, and it may have crashed before it recorded which data it has. */
    /* The node counts as having all of the shard's data only if it was the last to serve the shard.
     * Being promoted is not enough: if its process ended just then, its files still record it as a
     * replica. */
    has_all &= node_id_equal(&node->id, &shard->server_id);
    if (at_best)
        has_all = (settings->has_aof && has_files) || !truth_has_more(&shard->served, &node->copy);
    else
        has_all &= settings->has_aof || !node->has_crashed;
    /* "A replica that is ahead of its primary disproves row 3" (docs/internals/elections.md). */
    bool is_disproved = has_all && is_synced && !at_best && shard->has_replica_ahead;
    COVERAGE_MARK("replica-disproves-complete-primary", is_disproved);
    facts->is_primary_complete =
        has_all && is_synced && !exempt_if(EXEMPT_REPLICA_DISPROVES_PRIMARY, is_disproved);
}

static void add_replica(struct outage *outage, const struct outage_node *node, bool at_best,
                        struct oracle_shard *facts)
{
    const struct outage_shard *shard = node->shard;
    if (!node->copy.exists || !node->process.has_streamed) return;
    if (at_best) {
        facts->has_eligible = facts->is_best_eligible = true;
        /* Without heartbeats the voters do not know the primary's offset, so after its crash every
         * replica counts as up to date. */
        const struct outage_node *primary = truth_find_node(outage, &shard->primary);
        bool has_ended = primary != NULL && primary->core == NULL && !primary->is_powered_off;
        facts->has_up_to_date |= !truth_has_more(&shard->earlier[1], &node->copy) ||
                                 (has_ended && outage->settings->silence_timeout_ms == 0);
        return;
    }
    /* Test whether the replica's data may be too old for a failover. Unlike the server's limit,
     * this one does not add repl-ping-replica-period, because the replication stream may already
     * have been silent for that long. */
    time_ms age_ms = outage->now_ms - node->process.streamed_ms;
    if (age_ms > VALIDITY_FACTOR * outage->settings->node_timeout_ms &&
        !knowledge_is_recent(outage, node, false))
        return;
    if (node->process.tenure != shard->tenure) return;
    if (!node_id_equal(&shard->primary, &shard->server_id)) return;
    facts->has_eligible = true;
    bool is_best = true;
    NODES_EACH(outage, other)
    {
        if (other->shard == shard && other->is_heard && !other->process.has_streamed)
            is_best &= truth_has_more(&node->copy, &other->copy);
    }
    facts->is_best_eligible |= is_best;
    /* To tell that a replica is up to date, the voters need its primary's replication offset. A
     * voter forgets that offset when it restarts. */
    bool is_offset_known = !node->was_struck;
    NODES_EACH(outage, other) is_offset_known &= other->shard == shard || !other->was_struck;
    /* The voters do not know the replication offset of a primary that failed right after its
     * promotion, because it has not reported one yet. */
    is_offset_known &=
        shard->tenure == 1 || node->process.streamed_ms - shard->began_ms >= UP_TO_DATE_MS;
    /* Without an AOF, a lagging replica may count as up to date for a failover. The minimum offset
     * that the primary announces in its heartbeats is then one that every healthy replica has
     * reached. */
    bool may_lag = outage->settings->silence_timeout_ms > 0 && !outage->settings->has_aof &&
                   shard->tenure == 1;
    facts->has_up_to_date |=
        is_offset_known && (may_lag || node->copy.offset >= shard->served.offset);
}

/* Whether the node lacks the replication stream of its shard's primary, where that primary was
 * stopped cleanly and still has its writes on disk. */
static bool is_behind_stop(struct outage *outage, const struct outage_node *node)
{
    const struct outage_shard *shard = node->shard;
    const struct outage_node *primary = truth_find_node(outage, &shard->primary);
    if (primary == NULL || primary->is_heard || !outage->settings->keeps_files) return false;
    if (primary->stopped_incarnation < shard->last.incarnation) return false;
    return node->process.tenure != shard->tenure || !node_id_equal(&primary->id, &shard->server_id);
}

static void add_in_sync(struct outage *outage, const struct outage_node *node, bool at_best,
                        struct oracle_shard *facts)
{
    facts->in_sync.has_unheard |= !node->is_heard;
    if (!node->is_heard || !node->copy.exists) return;
    facts->in_sync.has_process |=
        cluster_process(node->core).incarnation == node->in_sync_incarnation &&
        (at_best || !is_behind_stop(outage, node));
    facts->in_sync.has_complete |=
        outage->settings->syncs_every_write && !(outage->actions & 1u << OUTAGE_START_EMPTY);
}

struct oracle_shard truth_of_shard(struct outage *outage, const struct outage_shard *shard,
                                   bool at_best)
{
    struct oracle_shard facts = { .primary = ORACLE_GONE,
                                  .in_sync.exists = shard->has_in_sync_set,
                                  .has_failed = knowledge_has_failed(outage, shard, at_best),
                                  .is_recent = !at_best };
    NODES_EACH(outage, node)
    {
        /* The cluster learns that a member was wiped only from the fresh node that replaces it. */
        bool hides_loss = shard->has_wiped_member && node->was_wiped && !node->is_heard && !at_best;
        COVERAGE_MARK("successor-of-set-member-is-absent", hides_loss);
        facts.in_sync.has_unheard |= exempt_if(EXEMPT_WIPED_MEMBER_SEEMS_ABSENT, hides_loss);
        if (node->shard != shard) continue;
        /* To check whether a promotion was right, treat the promoted node as the replica that it
         * was. If it counted as the primary, the recovery rules for a returning primary would let
         * it serve, and a wrong promotion would go unnoticed. */
        bool is_primary =
            node_id_equal(&node->id, &shard->primary) && !(at_best && node->process.was_replica);
        if (is_primary) facts.primary = node->is_heard ? ORACLE_HEARD : ORACLE_UNHEARD;
        if (node->in_sync_incarnation != 0) add_in_sync(outage, node, at_best, &facts);
        facts.has_unheard |= !node->is_heard;
        facts.has_loading |= !node->is_heard && outage_node_runs(node) &&
                             !knowledge_has_crashed_load(outage, node, at_best);
        if (!node->is_heard) continue;
        facts.has_heard = true;
        facts.has_copy |= node->copy.exists && (at_best || node->copy.writes > 0);
        /* This checker does not know which node has the best data. So the shard's data count as
         * recent in the best case if any node's data are, and in the worst case only if those of
         * all nodes are. */
        if (node->copy.exists && knowledge_is_recent(outage, node, at_best) == at_best)
            facts.is_recent = at_best;
        if (is_primary) add_primary(outage, node, at_best, &facts);
        if (!is_primary || at_best) add_replica(outage, node, at_best, &facts);
    }
    const struct outage_node *primary = truth_find_node(outage, &shard->primary);
    if (primary != NULL && knowledge_has_crashed_load(outage, primary, at_best) && !at_best)
        facts.has_up_to_date = false;
    /* An ordinary election does not wait for another replica that is still loading its data. */
    if (at_best && facts.has_eligible) facts.has_loading = false;
    return facts;
}
