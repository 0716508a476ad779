/* The status message of consensus mode. It holds the ids of the sender's metadata store and
 * consensus group, and the facts that others need to switch modes, admit members and choose voters.
 *
 * A node with a status to report sends it after each PING, so a node with outdated metadata is
 * noticed by its next PING. A cluster that was built by hand and never asked for consensus mode
 * sends no status. */
#include "cluster/group/recovery.h"

/* The status flags whose change a node reports to all other nodes immediately. */
#define FLAGS_FOR_ALL                                                                              \
    (GROUP_SAYS_YES | GROUP_SAYS_NO | GROUP_IS_WITNESS | GROUP_IS_SELF_FORMED |                    \
     GROUP_IS_STOPPING | GROUP_IS_APPLICANT | GROUP_IS_FRESH | GROUP_HAS_CRASHED_LOAD)
/* The status flags whose changes a node reports to the voters. */
#define FLAGS_FOR_VOTERS                                                                           \
    (GROUP_IS_READY | GROUP_KNOWS_INCAPABLE | GROUP_IS_RESETTING | GROUP_IS_IN_MINORITY)

/* --- digests: nodes that switch on must have the same view --- */

bool status_is_excused(const struct peer *peer)
{
    if (peer->flags & NODE_HANDSHAKE) return true;
    if (peer->slot_count > 0) return false;
    return (peer->flags & (NODE_FAIL | NODE_NOADDR)) != 0;
}

static uint64_t hash_id(const struct node_id *id)
{
    return hash_bytes(&(struct hash_key){ { 0 } }, bytes_of(id->hex, NODE_ID_SIZE));
}

/* Hashes one node's role. Such hashes are added up to the digest by which nodes compare their views
 * of the cluster, so the order of the nodes does not matter. */
static uint64_t hash_role(const struct node_id *node, const struct node_id *primary, uint64_t epoch)
{
    return hash_integer(hash_id(node) + 3 * hash_id(primary) + hash_integer(epoch));
}

static uint64_t hash_run(unsigned end, const struct node_id *owner)
{
    return hash_integer(hash_id(owner) ^ hash_integer(end));
}

/* Returns a hash of this node's view of the cluster, for comparison with other nodes. The config
 * epoch of a primary without slots is left out: it decides no slot's owner, so nodes may differ on
 * it. */
uint64_t status_digest_of_view(const struct cluster *cluster)
{
    uint64_t digest = 0;
    PEERS_EACH(cluster, peer)
    {
        if (status_is_excused(peer)) continue;
        if (peer_is_replica(peer) && (peer->primary == NULL || status_is_excused(peer->primary)))
            return 0;
        const struct peer *primary = peer_shard_primary(peer);
        digest += hash_role(&peer->id, &primary->id, peer_has_slots(peer) ? peer->config_epoch : 0);
    }
    for (unsigned first = 0, end; first < SLOT_COUNT; first = end) {
        end = slot_owner_run_end(cluster, first, SLOT_COUNT);
        if (slot_owner(cluster, first) == NULL) return 0;
        digest += hash_run(end, &slot_owner(cluster, first)->id);
    }
    return digest | 1;
}

uint64_t status_digest_of_metadata(const struct metadata *metadata)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        const struct node_id *node = &member->identity.node;
        const struct metadata_shard *shard =
            member->is_witness ? NULL : &metadata->shards[member->shard];
        bool is_primary = shard != NULL && node_id_equal(&shard->primary.node, node);
        digest += hash_role(node, shard != NULL ? &shard->primary.node : node,
                            is_primary ? shard->config_epoch : 0);
    }
    const uint16_t *owners = metadata->owners;
    for (unsigned end = 1; end <= SLOT_COUNT; end++) {
        if (end < SLOT_COUNT && owners[end] == owners[end - 1]) continue;
        if (owners[end - 1] == NO_SHARD) return 0;
        digest += hash_run(end, &metadata->shards[owners[end - 1]].primary.node);
    }
    return digest | 1;
}

/* Returns the digest of this node's view of the cluster. In a large cluster it is needed too often
 * to compute each time, so it is cached. A stale digest only delays the switch to consensus
 * mode. */
static uint64_t own_digest(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (group_is_active(group)) return 0;
    if (cluster->peer_count <= CROWD || cluster->now_ms - group->digest_ms >= TICK_MS) {
        group->digest = status_digest_of_view(cluster);
        group->digest_ms = cluster->now_ms;
    }
    return group->digest;
}

/* --- this node's status --- */

/* Whether this node has nothing in progress, such as an election or a slot move, that could change
 * a slot's owner by the rules of classic mode. */
bool status_is_quiet(const struct cluster *cluster)
{
    const struct cluster_facts *facts = &cluster->facts;
    if (cluster->election.state != ELECTION_IDLE || manual_is_running(cluster)) return false;
    if (cluster->voting.cast_count > 0 || cluster->move_count > 0) return false;
    if (cluster->transfer.role != TRANSFER_NONE || cluster->transfer.wants_epoch) return false;
    if (facts->imports_slots || facts->gives_slots || facts->is_stopping) return false;
    if (!cluster->shown.is_data_checked || cluster->shown.is_data_lost) return false;
    return cluster->positions.has_facts && !formation_is_open(cluster) && !cluster->save_failed;
}

bool status_is_unsynced(const struct cluster *cluster, const struct cluster_facts *facts)
{
    bool lacks_age = facts->link_active_ms == 0 && cluster->options.replica_validity_factor > 0;
    return peer_is_replica(cluster->me) && (lacks_age || facts->is_in_full_sync);
}

/* Whether this node may agree that consensus mode begins. A primary agrees only when it has a
 * lease, so that it can go on serving. */
static bool may_say_yes(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->standing != STANDING_PREPARED || !group->is_named) return false;
    if (group->committed.value == NULL) return false;
    return !peer_has_slots(cluster->me) || cluster->now_ms < group->lease.until_ms;
}

static bool has_leader(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->accepted.value == NULL || !group_has_quorum(cluster)) return false;
    const struct voter_identity *leader = consensus_view(group->core).leader;
    const struct peer *peer = leader != NULL ? group_find_voter(cluster, leader) : NULL;
    COVERAGE_MARK("leader-was-downgraded", peer != NULL && group_peer_is_incapable(cluster, peer));
    COVERAGE_MARK("leader-has-lost-address", peer != NULL && (peer->flags & NODE_NOADDR));
    /* The consensus core remembers a leader until another is elected, even a leader that is gone
     * for good. Nodes that were told of that leader would wait for it, and begin no rescue. */
    return !group_peer_is_silent(cluster, peer);
}

/* Whether this node has a cluster-member-name, but is not a member and holds no data. A node that
 * was removed from the cluster needs no check for keys: it set its data aside before it accepted
 * its removal (core.c). */
static bool is_fresh(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (cluster->options.member_name[0] == 0) return false;
    if (group->is_applicant) return cluster->positions.has_facts && !cluster->facts.has_keys;
    return group->standing == STANDING_IN && group_metadata(cluster) != NULL &&
           !cluster->me->is_member;
}

static uint32_t own_flags(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    unsigned flags = group->knows_incapable ? GROUP_KNOWS_INCAPABLE : 0;
    if (cluster->options.consensus == CONSENSUS_YES) flags |= GROUP_SAYS_YES;
    if (cluster->options.consensus == CONSENSUS_NO) flags |= GROUP_SAYS_NO;
    if (cluster->options.is_witness) flags |= GROUP_IS_WITNESS;
    if (group->is_self_formed) flags |= GROUP_IS_SELF_FORMED;
    if (cluster->facts.is_stopping) flags |= GROUP_IS_STOPPING;
    if (!group_is_active(group) && status_is_quiet(cluster)) flags |= GROUP_IS_QUIET;
    if (group->has_said_yes) flags |= GROUP_IS_READY;
    if (cluster->now_ms < group->resetting_until_ms) flags |= GROUP_IS_RESETTING;
    if (status_is_unsynced(cluster, &cluster->facts)) flags |= GROUP_IS_UNSYNCED;
    if (group->is_applicant) flags |= GROUP_IS_APPLICANT;
    if (peer_is_replica(cluster->me)) flags |= GROUP_IS_REPLICA;
    if (is_fresh(cluster)) flags |= GROUP_IS_FRESH;
    if (crashed_load_is_mine(cluster)) flags |= GROUP_HAS_CRASHED_LOAD;
    if (has_leader(cluster)) flags |= GROUP_HAS_LEADER;
    if (group->standing == STANDING_IN && peer_has_slots(cluster->me) &&
        !group_hears_majority(cluster, group_config(cluster)))
        flags |= GROUP_IS_IN_MINORITY;
    /* Do not announce GROUP_HEARS_ALL while the removal of a voter is proposed. This status message
     * could arrive before the proposal, which a voter that is shutting down must wait for. */
    if (group->standing == STANDING_IN && peer_is_voter(cluster->me) && group_hears_all(cluster) &&
        group_electing_config(cluster)->count >= group_config(cluster)->count)
        flags |= GROUP_HEARS_ALL;
    return flags;
}

static uint64_t own_cluster_name_hash(const struct cluster *cluster)
{
    return hash_bytes(&(struct hash_key){ { 0 } }, bytes_text(cluster->options.name));
}

static void send(struct cluster *cluster, struct peer *peer, bool wants_reply)
{
    const struct group *group = cluster->group;
    struct group_message message = { .type = GROUP_STATUS, .wants_reply = wants_reply };
    message.status = (struct group_status){ .store_id = group->store_id,
                                            .answered = group->answered,
                                            .digest = own_digest(cluster),
                                            .flags = own_flags(cluster),
                                            .standing = (uint8_t)group->standing };
    if (!cluster->me->is_member) message.shard.id = peer_shard_primary(cluster->me)->shard_id;
    static_assert(sizeof(message.name) == sizeof(cluster->options.member_name), "one limit");
    memcpy(message.name, cluster->options.member_name, sizeof(message.name));
    if (message.name[0] != 0) message.cluster_name_hash = own_cluster_name_hash(cluster);
    group_send(cluster, peer, &message);
}

void status_send(struct cluster *cluster, struct peer *peer)
{
    send(cluster, peer, false);
}

void status_ask(struct cluster *cluster, struct peer *peer, time_ms pause_ms)
{
    if (peer == NULL || peer == cluster->me || !peer->is_eir) return;
    struct group_peer *its = &peer->group;
    if (its->asked_ms != 0 && cluster->now_ms - its->asked_ms < pause_ms) return;
    its->asked_ms = cluster->now_ms;
    if (its->waiting_ms == 0) its->waiting_ms = cluster->now_ms;
    send(cluster, peer, true);
}

void status_ask_voters(struct cluster *cluster, time_ms pause_ms)
{
    const struct voter_config *config = group_config(cluster);
    for (unsigned i = 0; config != NULL && i < config->count; i++)
        status_ask(cluster, peers_find(cluster, &config->voters[i].node), pause_ms);
}

static bool has_something_to_say(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    const unsigned wishes = GROUP_SAYS_YES | GROUP_IS_WITNESS | GROUP_IS_SELF_FORMED;
    return group->standing != STANDING_NONE || group->is_applicant ||
           (group->told_flags & wishes) != 0;
}

void status_after_ping(struct cluster *cluster, struct peer *peer)
{
    if (IS_CLASSIC(cluster) || !has_something_to_say(cluster)) return;
    send(cluster, peer, peer->group.status_ms == 0);
}

void status_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    bool has_spoken = has_something_to_say(cluster) || group->is_store_saved;
    if (!group->has_said_yes && may_say_yes(cluster)) {
        group->has_said_yes = true;
        lease_on_voters_changed(cluster);
    }
    uint32_t flags = own_flags(cluster);
    unsigned changed = flags ^ group->told_flags;
    group->told_flags = flags;
    cluster->me->is_witness = cluster->options.is_witness;
    if (changed & FLAGS_FOR_ALL) group->is_survey_due = true;
    if (!has_spoken && !has_something_to_say(cluster)) return;
    /* A large cluster does not broadcast a change of GROUP_IS_UNSYNCED, but learns it from PINGs,
     * because only operators read that flag. */
    unsigned for_all = FLAGS_FOR_ALL | (cluster->peer_count <= CROWD ? GROUP_IS_UNSYNCED : 0);
    if (changed & for_all) {
        PEERS_EACH(cluster, peer) status_send(cluster, peer);
    } else if (changed & FLAGS_FOR_VOTERS) {
        group->is_survey_due = true;
        status_ask_voters(cluster, 0);
    }
}

/* --- the status of others --- */

/* Records the sender's member name, and whether it has this node's cluster name. Once is enough,
 * because neither name can change while a process runs. */
static void take_name(struct cluster *cluster, struct peer *sender,
                      const struct group_message *message)
{
    if (message->name[0] == 0 || sender->group.name != NULL) return;
    struct peer_name *name = sender->group.name = memory_alloc_zero(sizeof(*name));
    memcpy(name->text, message->name, sizeof(name->text));
    name->has_my_cluster_name = message->cluster_name_hash == own_cluster_name_hash(cluster);
    name->heard_ms = cluster->now_ms;
}

void status_take(struct cluster *cluster, struct peer *sender, const struct group_message *message)
{
    struct group_peer *its = &sender->group;
    const struct group_status *status = &message->status;
    bool is_news = its->status_ms == 0 || its->status.flags != status->flags ||
                   its->status.store_id != status->store_id ||
                   its->status.standing != status->standing ||
                   its->status.answered != status->answered || its->status.digest != status->digest;
    take_name(cluster, sender, message);
    its->status = *status;
    sender->says_minority = (status->flags & GROUP_IS_IN_MINORITY) != 0;
    its->status_number = message->group_number;
    its->status_ms = cluster->now_ms;
    if (!message->wants_reply) its->waiting_ms = 0;
    if (!sender->is_member) {
        sender->is_witness = (status->flags & GROUP_IS_WITNESS) != 0;
        bool has_shard = !node_id_is_none(&message->shard.id);
        if (has_shard) sender->shard_id = message->shard.id;
        if (has_shard && sender == cluster->me->primary) cluster->me->shard_id = sender->shard_id;
    }
    if (message->wants_reply) status_send(cluster, sender);
    if (!is_news) return;
    cluster->group->is_survey_due = true;
    /* In a large cluster, delay the review of the group's state: it walks over all nodes, so one
     * review should cover many status messages. */
    group_review_at(cluster, cluster->now_ms + (cluster->peer_count > CROWD ? REPEAT_MS : 0));
}
