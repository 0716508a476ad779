/* Switching to consensus mode: a two-phase commit that needs a yes from every node.
 *
 * The slot owner with the smallest id founds a group when all nodes have the same view, and no
 * failover, slot move or restart is under way. That view is the group's first value. Each node
 * checks it, and then either prepares or refuses for good. A prepared node changes no slot's owner
 * by the rules of classic mode. The new voters commit the outcome (survey.c). Only that commit, or
 * a refusal, releases a prepared node; never a timeout. */
#include "cluster/group/leader.h"

#define UNCHANGED_MS 1000
#define ASK_MS       10

/* --- the founder --- */

static bool is_wanted(const struct cluster *cluster)
{
    /* Use consensus mode if the cluster has fewer than three primaries with slots, because classic
     * mode cannot fail over with so few. */
    if (cluster->cluster_id != 0 && cluster->size < 3) return true;
    return group_find_saying(cluster, GROUP_SAYS_YES | GROUP_IS_WITNESS | GROUP_IS_SELF_FORMED);
}

static bool is_founder(const struct cluster *cluster)
{
    if (!peer_has_slots(cluster->me)) return false;
    VOTERS_EACH(cluster, peer) if (node_id_compare(&peer->id, &cluster->me->id) < 0) return false;
    return true;
}

static const char says_no[] = "a node has cluster-consensus no";
static const char is_incapable[] = "a node runs Valkey";

static const char *objection_of(const struct cluster *cluster, const struct peer *peer)
{
    if (group_peer_says(cluster, peer, GROUP_SAYS_NO)) return says_no;
    bool has_spoken = peer != cluster->me && peer->answered_ms != 0;
    return has_spoken && !peer->is_eir ? is_incapable : NULL;
}

/* Returns why no consensus group can be founded, or NULL. It considers only obstacles that every
 * node can see. */
static const char *why_not(struct cluster *cluster)
{
    const char *reason = NULL;
    unsigned count = 0;
    PEERS_EACH(cluster, peer)
    {
        if (peer->flags & NODE_HANDSHAKE) continue;
        const char *objection = objection_of(cluster, peer);
        bool is_excused = status_is_excused(peer);
        if (is_excused && objection != NULL && peer_is_failed(peer))
            is_excused = cluster->now_ms - peer->failed_ms >= DEAD_MS;
        if (is_excused) continue;
        if (objection != NULL) return objection;
        count++;
        if (peer != cluster->me && !peer_is_reachable(peer)) reason = "a node cannot be reached";
    }
    if (count < 2) return "the cluster has only one node";
    if (!is_wanted(cluster)) return "no node has cluster-consensus yes";
    return cluster->slots_assigned < SLOT_COUNT ? "not all slots are assigned" : reason;
}

/* Returns why this node cannot found the consensus group yet, judging by the status that it asks of
 * the other nodes, or NULL. */
static const char *why_not_yet(struct cluster *cluster, uint64_t digest, time_ms pause_ms)
{
    const char *const is_busy = "a failover, a slot move or a restart is under way";
    const char *reason = status_is_quiet(cluster) ? NULL : is_busy;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || status_is_excused(peer)) continue;
        const struct group_status *status = &peer->group.status;
        bool agrees = peer->group.status_ms != 0 && status->digest == digest && digest != 0;
        if (agrees && (status->flags & GROUP_IS_QUIET)) continue;
        status_ask(cluster, peer, pause_ms);
        if (reason == NULL) reason = agrees ? is_busy : "the nodes do not have the same view yet";
    }
    return reason;
}

/* Returns the number for a new group (one period of consensus mode). It is above all known group
 * numbers, and has a random part so that two nodes that found a group at once get different
 * numbers. */
static uint64_t next_number(struct cluster *cluster)
{
    uint64_t highest = cluster->group->answered;
    PEERS_EACH(cluster, peer) highest = MAX(highest, peer->group.status.answered);
    return ((highest >> 32) + 1) << 32 | (prng_next(&cluster->prng) >> 32);
}

static void add_members(struct cluster *cluster, struct metadata *metadata)
{
    PEERS_EACH(cluster, peer)
    {
        if (status_is_excused(peer)) continue;
        struct voter_identity identity = { peer->id, peer->group.status.store_id };
        if (peer == cluster->me) identity = group_identity(cluster);
        struct metadata_member *member = metadata_add_member(metadata, &identity);
        member->is_witness = peer->is_witness && !peer_is_replica(peer) &&
                             peer->slot_count + peer->replica_count == 0;
        names_give(metadata, member, group_peer_name(cluster, peer));
    }
}

/* Adds a shard to the metadata for each primary with slots, or for each without. Those with slots
 * must be added first, so that they keep their shard ids: a node that was reset still has the id of
 * its former shard. */
static void add_shards(struct cluster *cluster, struct metadata *metadata, bool with_slots)
{
    PEERS_EACH(cluster, peer)
    {
        struct metadata_member *member = metadata_find_member(metadata, &peer->id);
        if (member == NULL || member->is_witness || !peer_is_primary(peer)) continue;
        if (peer_has_slots(peer) != with_slots) continue;
        struct node_id id = peer->shard_id;
        if (metadata_find_shard(metadata, &id) != NULL)
            prng_hex(&cluster->prng, id.hex, NODE_ID_SIZE);
        struct tenure tenure = { peer->id,
                                 peer == cluster->me ? cluster->incarnation : peer->incarnation,
                                 1 };
        metadata_add_shard(metadata, &id, member, &tenure)->config_epoch =
            with_slots ? peer->config_epoch : 0;
    }
}

static struct metadata *metadata_of_view(struct cluster *cluster, uint64_t number)
{
    struct metadata_group group = { .number = number,
                                    .founder = cluster->me->id,
                                    .phase = GROUP_PREPARING };
    group.is_self_formed = group_find_saying(cluster, GROUP_IS_SELF_FORMED) != NULL;
    struct metadata *metadata = metadata_create(&group);
    metadata->highest_epoch = epochs_highest(cluster);
    metadata->shape.spent_options = group_size_of_options(cluster);
    shared_items_put(
        &metadata->shared.items, SHARED_OPTION, BYTES(SHARED_VOTER_PREFERENCE),
        bytes_text(cluster->options.prefers_replica_voters ? "replicas" : "primaries"));
    add_members(cluster, metadata);
    add_shards(cluster, metadata, true);
    add_shards(cluster, metadata, false);
    PEERS_EACH(cluster, peer)
    {
        struct metadata_member *member = metadata_find_member(metadata, &peer->id);
        if (member != NULL && peer_is_replica(peer))
            member->shard = metadata_find_member(metadata, &peer->primary->id)->shard;
    }
    for (unsigned first = 0, end; first < SLOT_COUNT; first = end) {
        end = slot_owner_run_end(cluster, first, SLOT_COUNT);
        uint16_t shard = metadata_find_member(metadata, &slot_owner(cluster, first)->id)->shard;
        for (unsigned slot = first; slot < end; slot++) metadata->owners[slot] = shard;
    }
    declarations_inherit(cluster, metadata);
    return metadata;
}

static void found(struct cluster *cluster)
{
    uint64_t number = next_number(cluster);
    if (number >= STAMP_NUMBER_MAX || epochs_highest(cluster) >= STAMP_NUMBER_MAX) return;
    struct metadata *metadata = metadata_of_view(cluster, number);
    struct voter_config config = survey_first_voters(cluster, metadata);
    struct buffer data = { 0 };
    metadata_write(metadata, &data);
    metadata_destroy(metadata);
    cluster_emit(cluster, EVENT_CONSENSUS_PREPARED, .node = event_peer(cluster->me));
    switch_enter(cluster, number, STANDING_PREPARED);
    struct consensus_effects effects = { 0 };
    consensus_found(cluster->group->core, &config, buffer_bytes(&data), cluster->now_ms, &effects);
    core_perform(cluster, &effects);
    buffer_fini(&data);
    switch_absorb(cluster);
}

/* Broadcasts this node's config epoch after an epoch collision has raised it. The nodes' views
 * would otherwise differ until the next PING, seconds later. A large cluster skips the broadcast,
 * which would cost too much. */
static void announce_epoch(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (cluster->peer_count > CROWD) return;
    group_review_at(cluster, cluster->now_ms + TICK_MS);
    if (!peer_has_slots(cluster->me) || group->announced_epoch == cluster->me->config_epoch) return;
    group->announced_epoch = cluster->me->config_epoch;
    cluster->pong_to_all = true;
}

void founding_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    group->reason = why_not(cluster);
    if (group->reason == is_incapable)
        group->founding_ms = MAX(group->founding_ms, cluster->now_ms + FOUNDING_PAUSE_MAX_MS);
    bool is_awaited = cluster->now_ms < group->awaited_until_ms && group->reason != says_no &&
                      group->reason != is_incapable && cluster->peer_count > 1;
    if (!is_awaited && group->awaited_until_ms != 0) {
        group->awaited_until_ms = 0;
        cluster_changed(cluster);
    }
    time_ms pause_ms = is_awaited ? ASK_MS * (1 + cluster->peer_count / CROWD) : UNCHANGED_MS / 2;
    if (is_awaited) group_review_at(cluster, cluster->now_ms + pause_ms);
    if (!is_awaited && group->reason == NULL) announce_epoch(cluster);
    bool may_found = group->reason == NULL && is_founder(cluster);
    uint64_t digest = may_found ? status_digest_of_view(cluster) : 0;
    if (may_found) group->reason = why_not_yet(cluster, digest, pause_ms);
    may_found &= group->reason == NULL;
    if (!may_found || digest != group->agreed_digest) group->agreed_ms = 0;
    if (group->reason == NULL) group->reason = "the nodes are about to switch to consensus mode";
    if (!may_found) return;
    if (group->agreed_ms == 0) group->agreed_ms = cluster->now_ms;
    group->agreed_digest = digest;
    time_ms due_ms = MAX(group->agreed_ms + (is_awaited ? 0 : UNCHANGED_MS), group->founding_ms);
    if (cluster->now_ms >= due_ms)
        found(cluster);
    else
        group_review_at(cluster, due_ms);
}

/* --- the nodes other than the founder --- */

static const char *why_not_prepare(const struct cluster *cluster, const struct metadata *metadata,
                                   const struct metadata_member *member)
{
    if (member->identity.store_id != cluster->group->store_id) return "it names another store";
    if (cluster->options.consensus == CONSENSUS_NO) return "cluster-consensus is no";
    if (!status_is_quiet(cluster)) return "a failover, a slot move or a restart is under way";
    if (status_digest_of_metadata(metadata) != status_digest_of_view(cluster))
        return "this node has another view";
    const struct metadata_shard *shard = metadata_shard_of(metadata, &cluster->me->id);
    bool is_primary = shard != NULL && peer_is_primary(cluster->me);
    if (is_primary && !group_tenure_is_mine(cluster, &shard->primary))
        return "this node has restarted";
    if (!is_primary || !peer_has_slots(cluster->me)) return NULL;
    /* Accept a new shard id for this node only if another shard with slots keeps the current id. In
     * classic mode two primaries with slots can share a shard id, and then one of them must change
     * it. */
    const struct metadata_shard *holder = metadata_find_shard(metadata, &cluster->me->shard_id);
    bool is_given = holder != NULL && metadata_shard_has_slots(metadata, holder);
    COVERAGE_MARK("owner-gets-new-shard-id", is_given && holder != shard);
    return is_given ? NULL : "it names another shard id";
}

/* Responds to the metadata of a consensus group that this node is not in yet. Returns true if the
 * node has entered that group. */
static bool answer(struct cluster *cluster, const struct metadata *metadata)
{
    struct group *group = cluster->group;
    const struct metadata_member *member = metadata_find_member(metadata, &cluster->me->id);
    uint64_t number = metadata->group.number;
    if (member == NULL || number == 0 || number == group->number) return false;
    if (metadata->group.phase == GROUP_ON) {
        if (member->identity.store_id != group->store_id) return false;
        if (cluster->election.state == ELECTION_STANDING) return false;
        switch_enter(cluster, number, STANDING_IN);
        return true;
    }
    if (metadata->group.phase != GROUP_PREPARING || number <= group->answered) return false;
    const char *cause = why_not_prepare(cluster, metadata, member);
    if (cause != NULL) {
        group->answered = number;
        group->is_store_saved = true;
        cluster_save_first(cluster);
        cluster_emit(cluster, EVENT_CONSENSUS_REFUSED, .cause = cause);
        return false;
    }
    cluster_emit(cluster, EVENT_CONSENSUS_PREPARED,
                 .node = event_peer(peers_find(cluster, &metadata->group.founder)));
    switch_enter(cluster, number, STANDING_PREPARED);
    return true;
}

static void note_name_in_use(struct cluster *cluster, const struct metadata *metadata)
{
    struct group *group = cluster->group;
    const char *name = cluster->options.member_name;
    const struct metadata_member *holder = names_find_holder(metadata, name);
    if (holder == NULL || !group->is_applicant || group->is_name_refused) return;
    if (metadata_find_member(metadata, &cluster->me->id) != NULL) return;
    group->is_name_refused = true;
    struct event_node member = event_peer(peers_find(cluster, &holder->identity.node));
    member.id = holder->identity.node.hex;
    cluster_emit(cluster, EVENT_NAME_IN_USE, .node = member, .name = bytes_text(name));
}

void founding_on_value(struct cluster *cluster, struct peer *sender,
                       const struct consensus_message *message)
{
    ensure(message->value != NULL && !group_is_active(cluster->group));
    struct metadata *metadata;
    if (metadata_read(consensus_value_bytes(message->value), &metadata)) return;
    bool has_entered = answer(cluster, metadata);
    if (!has_entered) note_name_in_use(cluster, metadata);
    metadata_destroy(metadata);
    if (has_entered) {
        core_receive(cluster, message);
        switch_absorb(cluster);
    }
    status_send(cluster, sender);
}

/* --- a prepared node --- */

/* Whether the member has refused to enter the consensus group. Returns false if the id of its
 * metadata file (its store id) has changed: it has then forgotten its answer, which may have been
 * yes. */
static bool has_refused(const struct cluster *cluster, const struct metadata_member *member)
{
    const struct peer *peer = peers_find(cluster, &member->identity.node);
    if (peer == NULL || peer == cluster->me || peer->group.status_ms == 0) return false;
    const struct group_status *status = &peer->group.status;
    if (status->store_id != member->identity.store_id &&
        !IS_PLANTED(cluster, PLANT_REFUSAL_BY_NEW_STORE))
        return false;
    /* A node can be in only one group, so being in another counts as refusing this one. Comparing
     * group numbers is not enough: the other group's number can be lower, if the node that founded
     * it never heard of this group. */
    bool is_taken = status->standing == STANDING_PREPARED || status->standing == STANDING_IN;
    return peer->group.status_number != cluster->group->number &&
           (status->answered >= cluster->group->number || is_taken);
}

void preparing_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    const struct metadata *metadata = group->committed.metadata;
    if (IS_PLANTED(cluster, PLANT_RELEASE_BY_TIMEOUT) &&
        cluster->now_ms - group->began_ms > 2 * UNCHANGED_MS) {
        switch_leave(cluster, STANDING_CANCELLED, "no outcome was heard");
        return;
    }
    /* During the switch to consensus mode there are no heartbeats with the voters yet, so ask them
     * for their status. Any node may know whether the switch has succeeded, or have the first
     * version of the metadata. */
    status_ask_voters(cluster, TICK_MS);
    group_review_at(cluster, cluster->now_ms + REPEAT_MS * (1 + cluster->peer_count / CROWD));
    if (metadata == NULL || (group->accepted.value == NULL && cluster->peer_count > CROWD)) return;
    for (size_t i = 0; i < metadata->member_count; i++) {
        if (!has_refused(cluster, &metadata->members[i])) continue;
        switch_leave(cluster, STANDING_CANCELLED, "a node has refused");
        return;
    }
}
