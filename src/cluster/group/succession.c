/* Replacing members that are gone for good. A new node with the member name of such a member is its
 * successor, and the leader puts it into that member's shard. The leader also removes members that
 * have a successor or have been dead for long.
 *
 * A successor has no data, so it always enters as a replica. A gone primary stays a member, and the
 * primary of its shard, until a replica has replaced it by an ordinary promotion. A gone voter is
 * replaced by the ordinary choice of voters, which treats a member with a successor as failed
 * (survey.c). */
#include "cluster/gossip/rules.h"
#include "cluster/group/leader.h"

/* How long to wait before refusing a node whose cluster-member-name belongs to another member. That
 * is long enough to notice if the other member is gone, so that the new node can replace it. */
#define REFUSAL_MS 2000

/* --- successors --- */

/* Refuses a node whose member name is taken. The node learns that from the metadata that it is sent
 * (founding.c). */
static void refuse(struct cluster *cluster, struct peer *peer, const struct metadata_member *holder)
{
    struct peer_name *name = peer->group.name;
    if (name->is_refusal_logged || cluster->now_ms - name->heard_ms < REFUSAL_MS) return;
    name->is_refusal_logged = true;
    const char *cause = "that member is still heard";
    if (!name->has_my_cluster_name)
        cause = "it has another cluster-name";
    else if (!group_peer_says(cluster, peer, GROUP_IS_FRESH))
        cause = "it has keys";
    struct event_node member = event_peer(peers_find(cluster, &holder->identity.node));
    member.id = holder->identity.node.hex;
    cluster_emit(cluster, EVENT_NAME_REFUSED, .node = event_peer(peer), .other = member,
                 .name = bytes_text(name->text), .cause = cause);
    group_send_value(cluster, peer, cluster->group->committed.value);
}

bool succession_allows(struct cluster *cluster, const struct metadata *metadata, struct peer *peer)
{
    const struct metadata_member *holder =
        names_find_holder(metadata, group_peer_name(cluster, peer));
    if (holder == NULL || group_find_successor(cluster, holder) == peer) return true;
    refuse(cluster, peer, holder);
    return false;
}

static bool is_spare(const struct metadata *metadata, const struct metadata_member *member)
{
    if (member->is_witness) return false;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *other = &metadata->members[i];
        if (other != member && other->shard == member->shard) return false;
    }
    return !metadata_shard_has_slots(metadata, &metadata->shards[member->shard]);
}

/* Makes `peer` the successor of the member that has its name, if any. Returns the shard that `peer`
 * inherits, or NULL. A successor does not inherit draining, because a machine is drained in order
 * to be replaced, often under the same name. */
struct metadata_shard *succession_begin(struct cluster *cluster, struct metadata *metadata,
                                        const struct peer *peer)
{
    struct metadata_member *gone = names_find_holder(metadata, group_peer_name(cluster, peer));
    if (gone == NULL) return NULL;
    gone->is_succeeded = true;
    struct event_node former = event_peer(peers_find(cluster, &gone->identity.node));
    former.id = gone->identity.node.hex;
    cluster_emit(cluster, EVENT_MEMBER_SUCCEEDED, .node = event_peer(peer), .other = former,
                 .name = bytes_text(gone->name));
    bool has_place = !gone->is_witness && !is_spare(metadata, gone) &&
                     !group_peer_says(cluster, peer, GROUP_IS_WITNESS);
    return has_place ? &metadata->shards[gone->shard] : NULL;
}

/* --- removal --- */

static bool has_started_primary(const struct cluster *cluster, const struct metadata_shard *shard)
{
    const struct peer *primary = peers_find(cluster, &shard->primary.node);
    if (shard->state != SHARD_SERVING || group_peer_is_silent(cluster, primary)) return false;
    if (primary == cluster->me) return group_tenure_is_mine(cluster, &shard->primary);
    return primary->incarnation == shard->primary.incarnation;
}

/* Whether a member has been dead long enough to be removed from the cluster. A dead replica is kept
 * until its primary is serving, because a restarted primary asks its replicas for newer data. */
static bool has_expired(const struct cluster *cluster, const struct metadata *metadata,
                        const struct metadata_member *member)
{
    const struct peer *peer = peers_find(cluster, &member->identity.node);
    if (!metadata->group.is_self_formed || metadata->shape.pause_s != 0 || peer == NULL)
        return false;
    if (!group_peer_is_dead(cluster, peer, group_removal_ms(cluster))) return false;
    /* Remove no dead member until the cluster has been stable for a while. The leader may have been
     * the one that was cut off, and then all members look dead to it. */
    if (cluster->now_ms - cluster->group->stable_ms < group_silence_ms(cluster)) return false;
    return member->is_witness || is_spare(metadata, member) ||
           has_started_primary(cluster, &metadata->shards[member->shard]);
}

static bool is_needed(const struct cluster *cluster, const struct metadata *metadata,
                      const struct metadata_member *member)
{
    if (group_names_voter(&cluster->group->accepted, &member->identity.node)) return true;
    if (member->is_witness || is_spare(metadata, member)) return false;
    return node_id_equal(&metadata->shards[member->shard].primary.node, &member->identity.node);
}

/* Takes back a member that returns after a new node has taken over its cluster-member-name, since
 * it may have the only copy of its shard's data. If the new node was stopped to make way for it,
 * the two change places. If not, two processes run with one name, and the returning member loses
 * the name. */
static void reinstate(struct cluster *cluster, struct draft *draft, const struct peer *peer)
{
    struct metadata_member *member = metadata_find_member(draft_edit(draft), &peer->id);
    struct metadata_member *holder = names_find_holder(draft->metadata, member->name);
    const struct peer *successor =
        holder != NULL && holder != member ? peers_find(cluster, &holder->identity.node) : NULL;
    member->is_succeeded = false;
    draft->has_changed = true;
    if (successor != NULL && group_peer_is_silent(cluster, successor) &&
        strcmp(group_peer_name(cluster, peer), member->name) == 0) {
        holder->is_succeeded = true;
        cluster_emit(cluster, EVENT_MEMBER_SUCCEEDED, .node = event_peer(peer),
                     .other = event_peer(successor), .name = bytes_text(member->name));
        return;
    }
    cluster_emit(cluster, EVENT_MEMBER_REINSTATED, .node = event_peer(peer),
                 .name = bytes_text(group_peer_name(cluster, peer)));
    memset(member->name, 0, sizeof(member->name));
}

static bool has_returned(const struct cluster *cluster, const struct peer *peer)
{
    if (peer == NULL || group_peer_is_silent(cluster, peer)) return false;
    return peer == cluster->me || peer->group.status_ms > cluster->now_ms - TICK_MS;
}

/* Proposes to remove one member that was replaced or has expired. A proposal can hold only one
 * removal, because a removal is valid only for the current revision of the member list. */
void succession_survey(struct cluster *cluster, struct draft *draft)
{
    const struct metadata *metadata = draft->base;
    for (size_t i = 0; i < metadata->member_count && !draft->has_changed; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (!member->is_succeeded && !has_expired(cluster, metadata, member)) continue;
        struct peer *peer = peers_find(cluster, &member->identity.node);
        if (has_returned(cluster, peer)) {
            reinstate(cluster, draft, peer);
        } else if (!group_peer_is_silent(cluster, peer)) {
            status_ask(cluster, peer, TICK_MS);
        } else if (!is_needed(cluster, metadata, member)) {
            struct metadata_request request = {
                .type = REQUEST_REMOVE_MEMBER,
                .group_number = metadata->group.number,
                .shard = request_name(metadata_shard_of(metadata, &member->identity.node)),
                .members_revision = metadata->members_revision,
                .node = member->identity.node,
            };
            draft->has_changed =
                request_apply(draft_edit(draft), &request, &draft->context) == REQUEST_APPLIED;
        }
    }
}

/* --- every node --- */

/* Replaces a failed primary without slots, for which no ordinary election starts. A replica that
 * has synced goes first, because it may have keys of a slot import. */
static void replace_empty_primary(struct cluster *cluster, const struct peer *primary)
{
    if (peer_is_owner(primary) || first_slot_is_awaited(cluster)) return;
    if (cluster->election.state != ELECTION_IDLE && cluster->election.kind != ELECTION_FAILURE)
        return;
    if (cluster->terms.may_be_promoted || !group_has_quorum(cluster)) return;
    time_ms waited_ms = cluster->now_ms - primary->failed_ms;
    if (!position_exists(cluster) && waited_ms < cluster->options.node_timeout_ms) return;
    election_start_recovery(cluster, primary->config_epoch);
}

/* Whether the peer is dead and not a member. Such peers exist because gossip may bring an id back
 * after its removal, and a node that asks to join may die before its admission. */
static bool is_dead_stranger(const struct cluster *cluster, const struct peer *peer)
{
    if (peer->is_member || peer == cluster->me->primary || (peer->flags & NODE_HANDSHAKE))
        return false;
    if (cluster->options.member_name[0] != 0)
        return group_peer_is_dead(cluster, peer, cluster->options.node_timeout_ms);
    return cluster->group->is_self_formed &&
           group_peer_is_dead(cluster, peer, group_removal_ms(cluster));
}

/* A replica may have been removed from the cluster while it was down, and must then save a copy of
 * its data (core.c). A sync would overwrite those data. So a restarted replica does not replicate
 * until it has its primary's metadata, which show whether it is still a member. */
static void review_return(struct cluster *cluster)
{
    const struct group *group = cluster->group;
    struct peer *primary = cluster->me->primary;
    bool is_removable = group->is_self_formed || cluster->options.member_name[0] != 0;
    bool has_old_data = cluster->facts.has_keys || !cluster->positions.has_facts;
    cluster->terms.may_be_removed = false;
    if (!is_removable || primary == NULL || !has_old_data || cluster->facts.link_active_ms > 0)
        return;
    if (group_peer_is_incapable(cluster, primary)) return;
    const struct group_peer *its = &primary->group;
    bool is_ahead = its->number == group->number && its->version > group_version(cluster);
    cluster->terms.may_be_removed = its->status_ms == 0 || is_ahead;
    if (!cluster->terms.may_be_removed) return;
    if (peer_is_connected(primary)) status_ask(cluster, primary, TICK_MS);
    group_review_at(cluster, cluster->now_ms + TICK_MS);
}

void succession_review(struct cluster *cluster)
{
    review_return(cluster);
    if (group_metadata(cluster) == NULL) return;
    for (uint32_t i = cluster->peer_count; i-- > 1;) {
        struct peer *peer = cluster->peers[i];
        if (peer->group.is_succeeded && group_peer_is_silent(cluster, peer)) {
            failure_declare(cluster, peer);
            if (peer == cluster->me->primary && cluster->me->is_member)
                replace_empty_primary(cluster, peer);
        }
        if (!is_dead_stranger(cluster, peer) || !group_has_quorum(cluster)) continue;
        cluster_emit(cluster, EVENT_DEAD_NODE_REMOVED, .node = event_peer(peer),
                     .cause = "it is no member, and is not heard");
        ban_add(cluster, &peer->id, cluster->options.blacklist_ttl_ms);
        peer_forget(cluster, peer);
    }
}
