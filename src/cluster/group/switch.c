/* Entering and leaving consensus mode, and acting on newly accepted or committed metadata. */
#include "cluster/consensus/delta.h"
#include "cluster/group/leader.h"
#include "cluster/group/recovery.h"
#include "cluster/liveness/rules.h"

/* The initial pause between attempts to switch the cluster to consensus mode. It doubles with each
 * cancelled attempt. */
#define FOUNDING_PAUSE_MIN_MS 50

/* --- modes --- */

static void name_voters(struct cluster *cluster)
{
    const struct voter_config *config = group_config(cluster);
    struct node_id ids[VOTERS_MAX] = { 0 };
    unsigned count = config != NULL ? config->count : 0;
    for (unsigned i = 0; i < count; i++) {
        bool is_lost = node_id_equal(&config->voters[i].node, &cluster->me->id) &&
                       config->voters[i].store_id != cluster->group->store_id;
        if (!is_lost) ids[i] = config->voters[i].node;
    }
    voters_name(cluster, ids, count);
    cluster->terms.silence_ms = group_silence_ms(cluster);
}

void switch_set_mode(struct cluster *cluster)
{
    enum group_standing standing = cluster->group->standing;
    enum cluster_mode kind = standing == STANDING_PREPARED ? MODE_PREPARING : MODE_CLASSIC;
    cluster->mode = mode_row(standing == STANDING_IN ? MODE_CONSENSUS : kind);
    cluster->terms = (struct group_terms){ 0 };
    if (standing == STANDING_IN)
        name_voters(cluster);
    else
        voters_by_slots(cluster);
    cluster->lease.is_dirty = true;
    cluster_changed(cluster);
}

static void change_standing(struct cluster *cluster, enum group_standing standing)
{
    struct group *group = cluster->group;
    group->standing = standing;
    group->is_applicant = group->has_said_yes = group->knows_incapable = false;
    group->agreed_ms = 0;
    if (standing == STANDING_IN || standing == STANDING_OFF) group->awaited_until_ms = 0;
    switch_set_mode(cluster);
    election_hold_back(cluster);
    cluster_deadline_set(cluster, DEADLINE_ORDER, cluster->now_ms);
    group_review_at(cluster, cluster->now_ms);
}

/* Makes this node enter the consensus group `number`. While a group is being founded, nodes.conf
 * names it only after the metadata file is saved (group.c). Otherwise a power loss between the two
 * saves would leave voters in the group without metadata files, unable to decide whether consensus
 * mode begins. */
void switch_enter(struct cluster *cluster, uint64_t number, enum group_standing standing)
{
    struct group *group = cluster->group;
    ensure(!group_is_active(group) && group->core == NULL);
    consensus_value_assign(&group->last_value, NULL);
    group->number = number;
    group->answered = MAX(group->answered, number);
    group->applied_version = group->rescue.promised = 0;
    group->is_named = standing == STANDING_IN;
    core_create_empty(cluster);
    change_standing(cluster, standing);
    if (group->is_named) cluster_save_first(cluster);
}

static void forget_group(struct cluster *cluster)
{
    struct group *group = cluster->group;
    requests_clear(cluster);
    core_destroy(cluster);
    rescue_clear(cluster);
    group->rescue.promised = 0;
    durability_forget(cluster);
    tenure_watch_forget(cluster);
    group->load_mark = LOAD_MARK_NONE;
    group->in_sync = (struct in_sync_state){ 0 };
    member_reports_clear(cluster);
    group->lease = (struct tenure_lease){ 0 };
    group->pause_revision = group->promotion_revision = 0;
    group->pause_offer.from = (struct node_id){ { 0 } };
    group->is_named = true;
    group->is_forked = group->is_quorum_loss_logged = group->is_kept_logged = false;
    /* Draw a new id for the metadata file, so that no such id is ever used in two consensus
     * groups. */
    group->store_id = prng_next(&cluster->prng) | 1;
    group->is_store_saved = true;
    PEERS_EACH(cluster, peer)
    {
        peer->is_member = false;
        peer->has_in_sync_set = false;
        peer->in_sync_incarnation = 0;
        peer->lease.tenure_token = 0;
        peer->lease.granted_until_ms = peer->group.silent_ms = peer->crashed_load_ms = 0;
    }
}

/* After consensus mode ends, a primary that has not heard of the end may still serve under a lease
 * from that mode. So this node casts no vote in a classic election until such leases have expired,
 * unless the primary to be replaced has crashed or paused. This node's own lease also stays valid
 * until it expires. */
static void carry_leases_over(struct cluster *cluster)
{
    const struct voter_config *config = group_config(cluster);
    time_ms longest_ms = config != NULL ? config->lease_ms : cluster->options.node_timeout_ms;
    if (!IS_PLANTED(cluster, PLANT_NO_WAIT_AFTER_OFF))
        promises_inherit(cluster, longest_ms + longest_ms / 4);
    bool has_lease = tenure_lease_until_ms(cluster) > 0 && cluster->group->pause_revision == 0;
    cluster->lease.carried_until_ms = has_lease ? cluster->group->lease.until_ms : 0;
}

/* Whether the commit that promoted this node's primary is lost: that node never received it and
 * still acts as a replica, and this node has since lost its own metadata file. After a return to
 * classic mode, the shard would stay without a primary. */
static bool is_promotion_lost(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    const struct peer *primary = cluster->me->primary;
    if (primary == NULL || primary->slot_count == 0 || group_metadata(cluster) != NULL)
        return false;
    return primary->group.status_number == group->number &&
           primary->group.version < group->applied_version &&
           group_peer_says(cluster, primary, GROUP_IS_REPLICA);
}

void switch_leave(struct cluster *cluster, enum group_standing standing, const char *cause)
{
    struct group *group = cluster->group;
    ensure(group_is_active(group) && standing >= STANDING_OFF);
    const struct metadata *metadata = group_metadata(cluster);
    bool has_last_word = metadata != NULL && group_has_ended(&metadata->group);
    bool has_begun = standing != STANDING_CANCELLED;
    bool takes_slots = standing == STANDING_ABANDONED && is_promotion_lost(cluster);
    if (has_begun) carry_leases_over(cluster);
    moves_end(cluster, has_last_word);
    consensus_value_assign(&group->last_value, has_begun ? group->committed.value : NULL);
    declarations_keep(cluster, standing);
    forget_group(cluster);
    core_save_last(cluster, group->last_value);
    group->cancellations = has_begun ? 0 : MIN(group->cancellations + 1, 16u);
    time_ms pause_ms =
        MIN((time_ms)FOUNDING_PAUSE_MIN_MS << group->cancellations, (time_ms)FOUNDING_PAUSE_MAX_MS);
    group->founding_ms = cluster->now_ms + (has_begun ? FOUNDING_PAUSE_MAX_MS : pause_ms);
    change_standing(cluster, standing);
    cluster_save_first(cluster);
    if (standing == STANDING_OFF) cluster_emit(cluster, EVENT_CONSENSUS_OFF, .cause = cause);
    if (standing == STANDING_CANCELLED)
        cluster_emit(cluster, EVENT_CONSENSUS_CANCELLED, .cause = cause);
    if (standing == STANDING_ABANDONED)
        cluster_emit(cluster, EVENT_CONSENSUS_ABANDONED, .cause = cause);
    /* After leaving consensus mode, check as after a restart whether this node was replaced: its
     * view may be old, and a successor may have served its slots meanwhile. */
    if (standing == STANDING_OFF && !has_last_word) lineage_check_again(cluster);
    COVERAGE_MARK("lost-promotion-taken-back", takes_slots);
    if (takes_slots) {
        role_promote(cluster, epochs_highest(cluster) + 1,
                     "consensus mode ended during its promotion");
        lineage_on_slots_committed(cluster);
    }
    /* Announce this node's slots to all peers: claims to slots were ignored in consensus mode, and
     * now count again. */
    cluster->pong_to_all = true;
    if (cluster->peer_count <= CROWD || standing == STANDING_ABANDONED)
        PEERS_EACH(cluster, peer) status_send(cluster, peer);
}

bool group_abandon(struct cluster *cluster, const char *cause)
{
    if (!group_is_active(cluster->group)) return false;
    switch_leave(cluster, STANDING_ABANDONED, cause);
    return true;
}

void group_reset(struct cluster *cluster)
{
    struct group *group = cluster->group;
    group->is_self_formed = group->is_applicant = false;
    group->sync_record = (struct sync_record){ 0 };
    group->pair = (struct pair_record){ .role = PAIR_NONE };
    group->awaited_until_ms = group->resetting_until_ms = 0;
    if (group->standing == STANDING_NONE) return;
    moves_end(cluster, true);
    forget_group(cluster);
    consensus_value_assign(&group->last_value, NULL);
    consensus_value_assign(&group->abandoned, NULL);
    core_save_last(cluster, NULL);
    group->number = group->applied_version = 0;
    change_standing(cluster, STANDING_NONE);
    /* Take a new process identity, so that no earlier period as primary (tenure) belongs to this
     * process any more. */
    cluster->incarnation += 2;
}

/* --- new values --- */

static void absorb_accepted(struct cluster *cluster, struct consensus_value *accepted)
{
    struct group *group = cluster->group;
    if (accepted != NULL && stamp_compare(accepted->config.id, group->config_id) != 0) {
        group->config_ms = cluster->now_ms;
        group->config_id = accepted->config.id;
    }
    struct voter_identity me = group_identity(cluster);
    if (accepted != NULL && voter_config_find(&accepted->config, &me) < 0) accepted = NULL;
    if (accepted == group->accepted.value) return;
    known_value_learn(&group->accepted, accepted);
    tenure_on_accepted(cluster);
    group_review_soon(cluster);
}

static void send_commit(struct cluster *cluster, const struct metadata_member *member,
                        struct bytes delta)
{
    struct group *group = cluster->group;
    struct peer *peer = peers_find(cluster, &member->identity.node);
    bool is_voter = voter_config_find(group_config(cluster), &member->identity) >= 0;
    if (peer == NULL || peer == cluster->me) return;
    bool is_in = peer->group.number == group->number && peer->group.version > 0;
    /* Skip voters that are already in consensus mode: the consensus core itself tells them of each
     * commit. */
    if (is_voter && is_in) return;
    if (is_in && delta.size > 0) {
        group_send(cluster, peer, &(struct group_message){ .type = GROUP_DELTA, .body = delta });
        return;
    }
    peer->group.relayed_ms = cluster->now_ms;
    group_send_value(cluster, peer, group->committed.value);
}

/* Sends newly committed metadata to the other members, first to those whose shards have changed.
 * The node that proposed the change does this. */
static void disseminate(struct cluster *cluster)
{
    const struct group *group = cluster->group;
    const struct metadata *metadata = group->committed.metadata;
    uint64_t version = group->committed.value->stamp.version;
    struct buffer delta = { 0 };
    if (group->previous != NULL) delta_write(group->previous, group->committed.value, &delta);
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < metadata->member_count; i++) {
            const struct metadata_member *member = &metadata->members[i];
            bool has_changed =
                !member->is_witness && metadata->shards[member->shard].revision == version;
            if (has_changed == (pass == 0)) send_commit(cluster, member, buffer_bytes(&delta));
        }
    }
    buffer_fini(&delta);
}

static void emit_voters(struct cluster *cluster, bool is_first)
{
    const struct group *group = cluster->group;
    const struct consensus_value *value = group->committed.value, *previous = group->previous;
    const struct metadata *metadata = group->committed.metadata;
    if (is_first)
        cluster_emit(cluster, EVENT_CONSENSUS_ON, .count = value->config.count,
                     .total = (int64_t)metadata->member_count);
    else if (previous != NULL && voter_config_distance(&previous->config, &value->config) > 0)
        cluster_emit(cluster, EVENT_VOTERS_CHANGED, .count = value->config.count,
                     .cause = peer_is_voter(cluster->me) ? "is one of them" : "does not vote");
    if (is_first || previous == NULL || previous->stamp.term != value->stamp.term)
        cluster_emit(cluster, EVENT_LEADER_CHANGED, .count = (int64_t)value->stamp.term,
                     .node = event_peer(peers_find(cluster, &metadata->leader)));
}

static void emit_tenure(struct cluster *cluster, bool was_started, bool was_primary)
{
    const struct metadata_shard *shard = group_my_shard(cluster);
    if (shard == NULL || !peer_is_owner(peer_shard_primary(cluster->me))) return;
    bool is_started = group_is_started(cluster);
    if (was_started && shard->state != SHARD_SERVING) cluster_emit(cluster, EVENT_TENURE_ENDED);
    if (!was_started && is_started && was_primary && shard->primary.version > 1) {
        cluster->group->recoveries += cluster->group->is_recovering;
        cluster_emit(cluster, EVENT_TENURE_RENEWED, .epoch = shard->config_epoch);
    }
    if (peer_is_replica(cluster->me) && group_tenure_is_mine(cluster, &shard->successor) &&
        shard->successor.version == cluster->group->applied_version)
        cluster_emit(cluster, EVENT_FENCE_AWAITED, .node = event_peer(cluster->me->primary));
}

static void take_effect(struct cluster *cluster, bool was_started)
{
    struct group *group = cluster->group;
    bool is_first = group->standing == STANDING_PREPARED || group->applied_version == 0;
    bool was_primary = peer_is_primary(cluster->me);
    if (group->standing == STANDING_PREPARED) {
        group->is_named = true;
        change_standing(cluster, STANDING_IN);
        /* Saving nodes.conf can wait: after a restart the node would learn again that consensus
         * mode has begun. */
        cluster_save_later(cluster);
    }
    if (group_metadata(cluster) != NULL) apply_metadata(cluster);
    in_sync_on_commit(cluster);
    name_voters(cluster);
    if (group->config_committed_ms == cluster->now_ms) failure_on_new_voters(cluster);
    if (group->committed.metadata->group.phase == GROUP_ON) emit_voters(cluster, is_first);
    emit_tenure(cluster, was_started, was_primary);
    const struct metadata_shard *shard = group_my_shard(cluster);
    if (shard == NULL || shard->revision != group->pause_revision) group->pause_revision = 0;
    /* A primary that learns that it is being replaced tells the voters, so that they need not wait
     * for its lease to expire before its successor starts. */
    if (shard != NULL && shard->state == SHARD_FENCING && peer_is_primary(cluster->me))
        status_ask_voters(cluster, 0);
}

static void absorb_committed(struct cluster *cluster, struct consensus_value *committed)
{
    struct group *group = cluster->group;
    bool was_started = group_is_started(cluster);
    consensus_value_assign(&group->previous, group->committed.value);
    known_value_learn(&group->committed, committed);
    const struct metadata *metadata = group->committed.metadata;
    enum group_phase phase = metadata->group.phase;
    if (group->previous == NULL ||
        stamp_compare(group->previous->config.id, committed->config.id) != 0)
        group->config_committed_ms = cluster->now_ms;
    if (node_id_equal(&metadata->leader, &cluster->me->id)) disseminate(cluster);
    requests_on_commit(cluster);
    member_reports_on_commit(cluster);
    if (phase == GROUP_ON || phase == GROUP_OFF) take_effect(cluster, was_started);
    /* The commit may have changed the voters, and lease grants from former voters no longer count.
     * So recompute this node's own lease first. */
    tenure_on_committed(cluster);
    /* Decide again which primaries get lease grants, because the commit may have added nodes. */
    tenure_on_accepted(cluster);
    group->is_survey_due = true;
    cluster_changed(cluster);
    cluster_deadline_set(cluster, DEADLINE_ORDER, cluster->now_ms);
    group_review_soon(cluster);
    if (phase == GROUP_OFF) switch_leave(cluster, STANDING_OFF, "the voters have switched it off");
    if (phase == GROUP_CANCELLED)
        switch_leave(cluster, STANDING_CANCELLED, "not every node has agreed");
}

/* Replaces this node's saved consensus state with an empty one. The leader remembers an
 * acknowledgement that the saved state lacks, so its file must have been restored from an old
 * copy. */
static void replace_stale_store(struct cluster *cluster)
{
    struct group *group = cluster->group;
    cluster_emit(cluster, EVENT_METADATA_LOST, .cause = "it was restored from an older copy");
    requests_clear(cluster);
    core_destroy(cluster);
    group->store_id = prng_next(&cluster->prng) | 1;
    core_create_empty(cluster);
    /* The metadata file was an outdated copy, and the data files may be one too. So stop claiming
     * that they hold all acknowledged writes. */
    durability_forget(cluster);
    in_sync_on_commit(cluster);
    tenure_on_accepted(cluster);
    tenure_on_committed(cluster);
    switch_set_mode(cluster);
    cluster_save_first(cluster);
}

void switch_absorb(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (group->core != NULL && group->is_stale) replace_stale_store(cluster);
    if (group->core == NULL) return;
    const struct consensus_store *store = consensus_view(group->core).store;
    absorb_accepted(cluster, store->accepted);
    if (store->committed != group->committed.value) absorb_committed(cluster, store->committed);
    if (group->core == NULL) return;
    group_review_at(cluster, MAX(consensus_deadline(group->core), cluster->now_ms));
}
