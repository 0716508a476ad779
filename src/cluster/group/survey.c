/* The consensus leader's review of all nodes. It decides which nodes become members, which should
 * be voters, and whether consensus mode begins or ends. */
#include "cluster/group/leader.h"

/* The time that all nodes have to agree to a switch to consensus mode, before the leader cancels
 * it. It doubles with each of the first three cancellations, in case a disk is slow. */
#define PREPARING_MS 1000

static const struct metadata *draft_read(const struct draft *draft)
{
    return draft->metadata != NULL ? draft->metadata : draft->base;
}

/* --- members --- */

static bool is_in_other_group(const struct cluster *cluster, const struct peer *peer)
{
    enum group_standing standing = peer->group.status.standing;
    return (standing == STANDING_PREPARED || standing == STANDING_IN) &&
           peer->group.status_number != cluster->group->number;
}

/* Returns the shard that a joining peer belongs to, or NULL. A forgotten primary rejoins its vacant
 * shard as the primary, since the metadata still name it as that shard's last primary. */
static struct metadata_shard *find_shard_to_join(const struct metadata *metadata,
                                                 const struct peer *peer)
{
    for (size_t i = 0; i < metadata->shard_count; i++)
        if (node_id_equal(&metadata->shards[i].primary.node, &peer->id))
            return &metadata->shards[i];
    bool is_replica = (peer->group.status.flags & GROUP_IS_REPLICA) != 0;
    return is_replica ? metadata_find_shard(metadata, &peer->shard_id) : NULL;
}

static void place(struct cluster *cluster, struct draft *draft, struct metadata_member *member,
                  const struct peer *peer, struct metadata_shard *inherited)
{
    struct metadata *metadata = draft->metadata;
    struct metadata_shard *shard =
        inherited != NULL ? inherited : find_shard_to_join(metadata, peer);
    if (shard != NULL) {
        member->shard = (uint16_t)(shard - metadata->shards);
        shard->revision = draft->context.version;
    } else if (peer->group.status.flags & GROUP_IS_WITNESS) {
        member->is_witness = true;
    } else {
        struct node_id id = peer->shard_id;
        if (metadata_find_shard(metadata, &id) != NULL)
            prng_hex(&cluster->prng, id.hex, NODE_ID_SIZE);
        metadata_add_shard(metadata, &id, member,
                           &(struct tenure){ peer->id, peer->incarnation, draft->context.version });
    }
}

static void admit(struct cluster *cluster, struct draft *draft, struct peer *peer)
{
    const struct group_status *status = &peer->group.status;
    bool is_back = status->standing == STANDING_IN && peer->group.version >= group_version(cluster);
    if (!is_back && !(status->flags & GROUP_IS_APPLICANT)) return;
    if (peer->group.is_removed && tombstone_exists(cluster, &peer->id)) return;
    /* A replica is not admitted as a member until its primary is one. */
    const struct metadata *metadata = draft_read(draft);
    if (!is_back && (status->flags & GROUP_IS_REPLICA) && !find_shard_to_join(metadata, peer))
        return;
    if (metadata->member_count == METADATA_MEMBERS_MAX) return;
    if (!succession_allows(cluster, metadata, peer)) return;
    struct metadata_shard *inherited = succession_begin(cluster, draft_edit(draft), peer);
    struct voter_identity identity = { peer->id, status->store_id };
    struct metadata_member *member = metadata_add_member(draft_edit(draft), &identity);
    names_give(draft->metadata, member, group_peer_name(cluster, peer));
    place(cluster, draft, member, peer, inherited);
    draft->metadata->members_revision = draft->context.version;
    draft->has_changed = true;
    cluster_emit(cluster, EVENT_MEMBER_ADMITTED, .node = event_peer(peer));
}

/* Records the id of a member's new metadata file (its store id). A member that has lost that file
 * keeps its role, but counts as a different voter from now on. A member that was reset and met
 * again is treated as a new node, unless its shard needs it as the last primary. */
static void replace_store(struct cluster *cluster, struct draft *draft, const struct peer *peer)
{
    struct metadata *metadata = draft_edit(draft);
    struct metadata_member *member = metadata_find_member(metadata, &peer->id);
    struct metadata_shard *shard = metadata_shard_of(metadata, &peer->id);
    member->identity.store_id = peer->group.status.store_id;
    metadata->members_revision = draft->context.version;
    draft->has_changed = true;
    bool is_reset =
        (peer->group.status.flags & (GROUP_IS_APPLICANT | GROUP_IS_REPLICA)) == GROUP_IS_APPLICANT;
    if (!is_reset || shard == NULL || node_id_equal(&shard->primary.node, &peer->id)) return;
    /* Remove the member from the in-sync set, because its reset has discarded its data. */
    member->in_sync_incarnation = 0;
    struct metadata_request request = { .type = REQUEST_NEW_SHARD,
                                        .group_number = metadata->group.number,
                                        .shard = request_name(shard),
                                        .node = peer->id,
                                        .incarnation = peer->incarnation };
    prng_hex(&cluster->prng, request.new_shard.hex, NODE_ID_SIZE);
    (void)request_apply(metadata, &request, &draft->context);
}

/* Updates a member's name in the proposed metadata: it may have been restarted with another name,
 * or with none. */
static void update_name(const struct cluster *cluster, struct draft *draft, const struct peer *peer)
{
    const struct metadata_member *member = metadata_find_member(draft_read(draft), &peer->id);
    const char *name = group_peer_name(cluster, peer);
    if (member == NULL || strcmp(member->name, name) == 0) return;
    if (member->name[0] == 0 && names_find_holder(draft_read(draft), name) != NULL) return;
    struct metadata *metadata = draft_edit(draft);
    draft->has_changed |= names_give(metadata, metadata_find_member(metadata, &peer->id), name);
}

/* Raises a shard's config epoch if a replica that is not a member yet has taken the shard's slots
 * by CLUSTER FAILOVER TAKEOVER. No member follows that node, and it gives the slots back only to a
 * higher config epoch. */
static void outbid(struct draft *draft, const struct peer *peer)
{
    const struct metadata_shard *shard = metadata_find_shard(draft_read(draft), &peer->shard_id);
    if (shard == NULL || shard->state != SHARD_SERVING || !peer_is_primary(peer)) return;
    uint64_t epoch = peer->claimed_epoch;
    if (epoch < shard->config_epoch || node_id_equal(&shard->primary.node, &peer->id)) return;
    bool can_exceed = epoch <= MIN(draft->context.current_epoch, STAMP_NUMBER_MAX - 2);
    if (!can_exceed || !metadata_shard_has_slots(draft_read(draft), shard)) return;
    COVERAGE_MARK("outsider-is-outbid", true);
    struct metadata *metadata = draft_edit(draft);
    metadata_raise_epoch(metadata, metadata_find_shard(metadata, &peer->shard_id), &draft->context);
    draft->has_changed = true;
}

void survey_members(struct cluster *cluster, struct draft *draft)
{
    update_name(cluster, draft, cluster->me);
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || (peer->flags & NODE_HANDSHAKE)) continue;
        if (group_peer_is_silent(cluster, peer)) continue;
        const struct metadata_member *member = metadata_find_member(draft_read(draft), &peer->id);
        if (peer->group.status_ms == 0 || member == NULL) status_ask(cluster, peer, 5 * TICK_MS);
        if (peer->group.status_ms == 0 || is_in_other_group(cluster, peer)) continue;
        if (peer->group.status_number == cluster->group->number &&
            peer->group.status.standing != STANDING_IN)
            continue;
        if (member == NULL && !group_peer_says(cluster, peer, GROUP_IS_APPLICANT))
            outbid(draft, peer);
        if (member == NULL)
            admit(cluster, draft, peer);
        else if (member->identity.store_id != peer->group.status.store_id)
            replace_store(cluster, draft, peer);
        update_name(cluster, draft, peer);
    }
    succession_survey(cluster, draft);
}

/* --- the phase --- */

static bool has_said_yes(struct cluster *cluster, const struct metadata_member *member)
{
    struct peer *peer = group_find_voter(cluster, &member->identity);
    if (peer == cluster->me) return cluster->group->has_said_yes;
    if (peer == NULL) return false;
    bool has_yes = peer->group.status_number == cluster->group->number &&
                   group_peer_says(cluster, peer, GROUP_IS_READY);
    if (!has_yes) status_ask(cluster, peer, TICK_MS);
    return has_yes;
}

static void decide_preparation(struct cluster *cluster, struct draft *draft)
{
    const struct group *group = cluster->group;
    bool is_unanimous = true;
    for (size_t i = 0; i < draft->base->member_count; i++)
        is_unanimous &= has_said_yes(cluster, &draft->base->members[i]);
    time_ms limit_ms = ((time_ms)PREPARING_MS << MIN(group->cancellations, 3u)) +
                       (time_ms)draft->base->member_count * 2;
    if (!is_unanimous && cluster->now_ms - group->began_ms < limit_ms) return;
    draft_edit(draft)->group.phase = is_unanimous ? GROUP_ON : GROUP_CANCELLED;
    draft->has_changed = true;
}

static const struct peer *find_objector(const struct cluster *cluster, const char **cause)
{
    const struct peer *witness = NULL;
    PEERS_EACH(cluster, peer)
    {
        *cause = "runs Valkey";
        if (group_peer_is_incapable(cluster, peer)) return peer;
        if (!peer->is_member || group_peer_is_silent(cluster, peer)) continue;
        *cause = "has cluster-consensus no";
        if (group_peer_says(cluster, peer, GROUP_SAYS_NO)) return peer;
        if (group_peer_says(cluster, peer, GROUP_KNOWS_INCAPABLE)) witness = peer;
    }
    *cause = "knows a node that runs Valkey";
    return witness;
}

static void decide_end(struct cluster *cluster, struct draft *draft)
{
    struct group *group = cluster->group;
    const char *cause;
    const struct peer *objector = find_objector(cluster, &cause);
    bool has_copies = metadata_sync_copies(draft_read(draft)) > 0;
    bool is_required = objector != NULL && (has_copies || group_is_required(cluster));
    if (is_required && !group->is_kept_logged)
        cluster_emit(cluster, has_copies ? EVENT_CONSENSUS_KEPT_FOR_COPIES : EVENT_CONSENSUS_KEPT,
                     .node = event_peer(objector), .cause = cause);
    group->is_kept_logged = is_required;
    if (objector == NULL || is_required) return;
    cluster_emit(cluster, EVENT_CONSENSUS_ENDING, .node = event_peer(objector), .cause = cause);
    struct metadata *metadata = draft_edit(draft);
    metadata->group.phase = GROUP_OFF;
    draft->has_changed = true;
    /* When consensus mode ends, the source of an unfinished slot move serves the slots again. So
     * the target must not go on to take them by the rules of classic mode. Its request would name
     * the source's old config epoch (election/transfer.c), so raising the epochs makes it fail. */
    for (size_t i = 0; i < metadata->shard_count; i++)
        if (metadata_shard_has_slots(metadata, &metadata->shards[i]))
            metadata_raise_epoch(metadata, &metadata->shards[i], &draft->context);
}

void survey_phase(struct cluster *cluster, struct draft *draft)
{
    if (draft->base->group.phase == GROUP_PREPARING) decide_preparation(cluster, draft);
    if (draft->base->group.phase == GROUP_ON) decide_end(cluster, draft);
}

/* --- voters --- */

#define STOPPING_TOGETHER_MS 100

/* Whether a member that is being drained holds no more data, so that it can stop being a voter.
 * While it holds data, the cluster depends on it anyway, so it keeps its vote. */
static bool is_drained(const struct cluster *cluster, const struct node_id *node)
{
    const struct metadata *metadata = group_metadata(cluster);
    const struct metadata_member *member =
        metadata != NULL ? metadata_find_member(metadata, node) : NULL;
    if (member == NULL || !member->is_draining) return false;
    return member->is_witness ||
           !metadata_shard_has_slots(metadata, &metadata->shards[member->shard]);
}

static bool is_being_removed(const struct cluster *cluster, const struct node_id *node)
{
    const struct group *group = cluster->group;
    const struct peer *peer = peers_find(cluster, node);
    if (peer != NULL && group_peer_says(cluster, peer, GROUP_IS_RESETTING)) return true;
    if (is_drained(cluster, node)) return true;
    for (size_t i = 0; i < group->kept_count; i++) {
        const struct metadata_request *request = &group->kept[i].request;
        if (request->type == REQUEST_REMOVE_MEMBER && node_id_equal(&request->node, node))
            return true;
    }
    return false;
}

/* Whether the cluster stops waiting for this member to return as a voter. If one of three voters is
 * dead and is dropped, another voter becomes a single point of failure. That is worthwhile only if
 * that voter can serve alone, or if the operator wants the dead voter gone. The cluster also gives
 * up a dead replica that is being drained: it cannot leave its shard, so its drain would never
 * finish. */
static bool is_given_up(const struct cluster *cluster, const struct metadata_member *member,
                        const struct peer *peer)
{
    if (member->is_succeeded) return true;
    if (member->is_draining && !peer_has_slots(peer))
        return group_peer_is_dead(cluster, peer, cluster->options.node_timeout_ms);
    return cluster->size <= 1 && group_peer_is_dead(cluster, peer, group_removal_ms(cluster));
}

static uint32_t hash_text(const char *text)
{
    return (uint32_t)hash_bytes(&(struct hash_key){ { 0 } }, bytes_text(text));
}

/* Describes a member for the choice of voters. A voter stays a voter through a restart, but any
 * other member must be answering to become one. */
static struct voter_prospect prospect_of(const struct cluster *cluster,
                                         const struct metadata_member *member,
                                         const struct voter_config *config, bool is_urgent)
{
    const struct peer *peer = peers_find(cluster, &member->identity.node);
    struct voter_prospect prospect = { .identity = member->identity,
                                       .health = MEMBER_FAILED,
                                       .is_witness = member->is_witness };
    prospect.is_silent =
        group_peer_is_silent(cluster, group_find_voter(cluster, &member->identity));
    if (peer == NULL) return prospect;
    prospect.zone = hash_text(peer->texts != NULL ? peer->texts->zone : "");
    prospect.host = hash_text(peer->address.ip);
    prospect.is_primary = peer_has_slots(peer);
    prospect.is_unsynced = group_peer_says(cluster, peer, GROUP_IS_UNSYNCED);
    bool is_voter = voter_config_find(config, &member->identity) >= 0;
    time_ms silent_ms = peer->group.silent_ms != 0 ? cluster->now_ms - peer->group.silent_ms : 0;
    /* Another node at a voter's address has most likely replaced it, as a pod without a disk
     * does. */
    bool may_return = is_voter && !(peer->flags & NODE_NOADDR);
    bool is_excused = may_return && !is_urgent && silent_ms < (time_ms)config->silence_ms * 5 / 2;
    if (is_being_removed(cluster, &peer->id) ||
        (prospect.is_silent && is_given_up(cluster, member, peer)))
        prospect.health = MEMBER_REMOVED;
    else if (!prospect.is_silent || is_excused)
        prospect.health =
            group_peer_says(cluster, peer, GROUP_IS_STOPPING) ? MEMBER_STOPPING : MEMBER_HEALTHY;
    return prospect;
}

static bool is_leaving(const struct cluster *cluster, const struct peer *peer)
{
    return group_peer_says(cluster, peer, GROUP_IS_STOPPING) ||
           is_being_removed(cluster, &peer->id);
}

/* Whether a voter is about to leave, and the other voters that answer would not be a majority.
 * Silent voters must then be removed while the leaving voter can still vote for their removal. */
static bool is_change_urgent(const struct cluster *cluster, const struct voter_config *config)
{
    unsigned staying = 0, leaving = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct peer *peer = group_find_voter(cluster, &config->voters[i]);
        if (group_peer_is_silent(cluster, peer)) continue;
        if (is_leaving(cluster, peer))
            leaving++;
        else
            staying++;
    }
    return leaving > 0 && staying < voter_config_majority(config);
}

static void find_spares(const struct metadata *metadata, struct voter_prospect *members)
{
    if (metadata->shape.wanted.shards == 0) return;
    bool *has_slots = memory_alloc_zero((metadata->shard_count + 1) * sizeof(*has_slots));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (metadata->owners[slot] != NO_SHARD) has_slots[metadata->owners[slot]] = true;
    for (size_t i = 0; i < metadata->member_count; i++)
        members[i].is_spare = !members[i].is_witness && !has_slots[metadata->members[i].shard];
    memory_free(has_slots);
}

/* Describes each member as a candidate for voter, in an array that the caller frees. Records when
 * members, their health or their roles last changed. */
static struct voter_prospect *list_prospects(struct cluster *cluster,
                                             const struct metadata *metadata,
                                             const struct voter_config *config)
{
    struct group *group = cluster->group;
    struct voter_prospect *members = memory_alloc(metadata->member_count * sizeof(*members));
    bool is_urgent = is_change_urgent(cluster, config);
    uint64_t digest = group->committed.value != NULL ? group->committed.value->stamp.term : 0;
    for (size_t i = 0; i < metadata->member_count; i++) {
        members[i] = prospect_of(cluster, &metadata->members[i], config, is_urgent);
        digest = hash_integer(digest + members[i].identity.store_id + members[i].health);
    }
    find_spares(metadata, members);
    if (digest != group->survey_digest) group->stable_ms = cluster->now_ms;
    group->survey_digest = digest;
    return members;
}

static struct voter_choice choice_of(const struct cluster *cluster, const struct metadata *metadata,
                                     const struct voter_config *config,
                                     const struct voter_prospect *members)
{
    return (struct voter_choice){
        .config = config,
        .leader = group_identity(cluster),
        .members = members,
        .member_count = metadata->member_count,
        .stable_for_ms = cluster->now_ms - cluster->group->stable_ms,
        .has_one_owner = cluster->size <= 1,
        .prefers_replicas = !shared_items_have(&metadata->shared.items, SHARED_OPTION,
                                               BYTES(SHARED_VOTER_PREFERENCE), BYTES("primaries")),
        .TEST_FIELD(sole_voter_stays) = IS_PLANTED(cluster, PLANT_SOLE_VOTER_STAYS),
    };
}

/* Whether enough of the voters in `next` are reachable to commit the change to `next`. This is
 * checked first because a proposal cannot be withdrawn. */
static bool can_commit(struct cluster *cluster, const struct voter_config *old,
                       const struct voter_config *next)
{
    unsigned heard = 0;
    bool are_new_ones_there = true;
    for (unsigned i = 0; i < next->count; i++) {
        struct peer *peer = group_find_voter(cluster, &next->voters[i]);
        if (group_peer_is_silent(cluster, peer)) continue;
        heard++;
        if (peer == cluster->me || voter_config_find(old, &next->voters[i]) >= 0) continue;
        bool is_there = peer->group.status_number == cluster->group->number &&
                        cluster->now_ms - peer->group.status_ms <= TICK_MS;
        if (!is_there) status_ask(cluster, peer, REPEAT_MS);
        are_new_ones_there &= is_there;
    }
    return are_new_ones_there && heard >= voter_config_majority(next);
}

/* Returns the voter configuration with the wanted heartbeat timeout. The maximum length of a lease
 * follows that timeout. It rises at once, but falls only after the leases of the old length have
 * expired. */
static struct voter_config adjust_timeouts(const struct cluster *cluster,
                                           struct voter_config config)
{
    uint32_t wanted_ms = (uint32_t)group_silence_wanted_ms(cluster);
    if (wanted_ms != config.silence_ms) {
        config.silence_ms = wanted_ms;
        config.lease_ms = MAX(config.lease_ms, wanted_ms);
    } else if (cluster->now_ms - cluster->group->config_committed_ms >
               (time_ms)config.lease_ms * 5 / 4) {
        config.lease_ms = wanted_ms;
    }
    return config;
}

/* Whether to wait briefly before removing a stopping member from the voters, in case the whole
 * cluster is shutting down. Its nodes then stop one by one. If each were removed in turn, only the
 * last ones would remain voters, and the cluster could not restart without them. */
static bool are_more_about_to_stop(struct cluster *cluster, const struct voter_prospect *members,
                                   size_t count)
{
    time_ms due_ms = cluster->group->stable_ms + STOPPING_TOGETHER_MS;
    bool is_any_stopping = false;
    for (size_t i = 0; i < count; i++) is_any_stopping |= members[i].health == MEMBER_STOPPING;
    return is_any_stopping && cluster->now_ms < due_ms;
}

/* Whether some primary is suspected but not marked FAIL, and has a replica that could replace it.
 * Changing the voters is risky then. The primary may still hold a lease from voters that this
 * leader cannot reach, and only they know whether the replica is up to date. New voters might end
 * that lease, and mark the primary FAIL on an outdated suspicion. */
static bool is_any_primary_suspected(const struct cluster *cluster)
{
    PEERS_EACH(cluster, replica)
    {
        const struct peer *primary = replica->primary;
        if (primary == NULL || !peer_is_owner(primary) || peer_is_failed(primary)) continue;
        if (peer_is_failed(replica) || replica->evidence.has_crashed) continue;
        if (group_peer_is_silent(cluster, primary) || reports_count(cluster, primary) > 0)
            return true;
    }
    return false;
}

/* Whether another voter still hears the voters that this node cannot hear. If so, they are alive,
 * and only their links to this node are cut. */
static bool is_only_cut_off(struct cluster *cluster, const struct voter_config *config)
{
    if (group_hears_all(cluster)) return false;
    bool is_heard = false;
    for (unsigned i = 0; i < config->count; i++) {
        struct peer *peer = group_find_voter(cluster, &config->voters[i]);
        if (peer == cluster->me || group_peer_is_silent(cluster, peer)) continue;
        /* A voter does not announce changes in whether it hears all voters (GROUP_HEARS_ALL), so
         * the leader asks for its status. */
        status_ask(cluster, peer, group_silence_ms(cluster) / 4);
        is_heard |= group_peer_says(cluster, peer, GROUP_HEARS_ALL);
    }
    return is_heard;
}

/* Whether to postpone changing the set of voters, because a network link is cut or a primary is
 * suspected to have failed. A voter that is leaving overrides both: it cannot wait for the network
 * to heal. */
static bool must_keep_voters(struct cluster *cluster, const struct voter_config *config)
{
    for (unsigned i = 0; i < config->count; i++) {
        const struct peer *peer = peers_find(cluster, &config->voters[i].node);
        if (peer == NULL || is_being_removed(cluster, &peer->id)) return false;
        if (!group_peer_is_silent(cluster, peer) && is_leaving(cluster, peer)) return false;
    }
    return is_only_cut_off(cluster, config) || is_any_primary_suspected(cluster);
}

struct voter_step survey_voters(struct cluster *cluster, const struct metadata *metadata,
                                const struct voter_config *config)
{
    struct group *group = cluster->group;
    struct voter_prospect *members = list_prospects(cluster, metadata, config);
    struct voter_choice choice = choice_of(cluster, metadata, config, members);
    struct voter_step step = voter_choice_next(&choice);
    bool is_early =
        config->count > 2 && are_more_about_to_stop(cluster, members, metadata->member_count);
    memory_free(members);
    if (must_keep_voters(cluster, config)) step.type = VOTERS_STAY;
    if (step.type == VOTERS_CHANGE && (is_early || !can_commit(cluster, config, &step.config))) {
        group->is_survey_due = true;
        group_review_at(cluster, cluster->now_ms + REPEAT_MS);
        step.type = VOTERS_STAY;
    } else if (step.type == VOTERS_STAY) {
        step.config = adjust_timeouts(cluster, *config);
        if (!voter_config_equal(&step.config, config)) step.type = VOTERS_CHANGE;
    }
    return step;
}

/* Chooses the voters of a new group. This node, which founds the group, leads the first term, so it
 * must be among them. */
struct voter_config survey_first_voters(struct cluster *cluster, const struct metadata *metadata)
{
    struct voter_config config = { .silence_ms = (uint32_t)group_silence_wanted_ms(cluster) };
    config.lease_ms = config.silence_ms;
    struct voter_identity me = group_identity(cluster);
    (void)voter_config_add(&config, &me);
    struct voter_prospect *members = list_prospects(cluster, metadata, &config);
    struct voter_choice choice = choice_of(cluster, metadata, &config, members);
    config = voter_choice_first(&choice);
    memory_free(members);
    return config;
}
