/* Joining: which nodes a group lets in, how a new node applies to it, and how a member moves to
 * another shard. */
#include "cluster/group/internal.h"

#define REFUSAL_LOG_MS 10000
#define APPLY_MS       200
#define PLACE_MS       2000

/* Whether the sender may join the cluster. Admitting a node that does not support consensus mode
 * puts the whole cluster back into classic mode. An unsolicited MEET must not cause that if the
 * cluster is too small to fail over in classic mode, or if the sender does not know the cluster's
 * password. */
bool joining_admits(struct cluster *cluster, const struct cluster_message *message, bool is_ordered)
{
    struct group *group = cluster->group;
    if (message->eir.is_present) return true;
    const struct cluster_options *options = &cluster->options;
    bool is_harmless = cluster->size >= 3 && !options->has_password && !options->has_secret;
    bool is_required = group_is_required(cluster);
    if (!is_required && (is_ordered || is_harmless || options->requires_secret)) return true;
    /* A node that sends a PONG is not asking to join: another member has already accepted its MEET.
     * So admit it. */
    if (!is_required && message->type == MESSAGE_PONG) return true;
    if (group->refusal_logged_ms == 0 ||
        cluster->now_ms - group->refusal_logged_ms >= REFUSAL_LOG_MS) {
        group->refusal_logged_ms = cluster->now_ms;
        const char *remedy =
            "run CLUSTER MEET for it on a member, which switches consensus mode off";
        if (is_required) remedy = "set cluster-consensus to auto on every member";
        if (in_sync_copies(cluster) > 0) remedy = "set cluster-sync-copies to 0";
        cluster_emit(cluster, EVENT_JOIN_REFUSED, .node = { .id = message->sender.hex },
                     .cause = remedy);
    }
    return false;
}

/* --- a node outside the group --- */

static bool shows_other_group(const struct cluster *cluster, const struct peer *peer)
{
    return peer != cluster->me && peer->group.status.standing == STANDING_IN &&
           peer->group.status_number != cluster->group->number &&
           !group_peer_is_silent(cluster, peer);
}

/* Whether a joining node with a cluster-member-name must wait, because no member answers. It may be
 * meant to replace the member of that name, which requires it to have no keys. So it must not
 * become a replica by itself, and get keys by a sync. */
static bool waits_for_members(const struct cluster *cluster)
{
    if (!cluster->group->is_applicant || cluster->options.member_name[0] == 0) return false;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || group_peer_says(cluster, peer, GROUP_IS_APPLICANT)) continue;
        if (!group_peer_is_silent(cluster, peer) || group_peer_is_incapable(cluster, peer))
            return false;
    }
    return true;
}

static bool sees_group(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) if (shows_other_group(cluster, peer)) return true;
    return waits_for_members(cluster);
}

bool joining_is_awaited(const struct cluster *cluster)
{
    if (group_is_active(cluster->group)) return false;
    return cluster->me->slot_count == 0 && !formation_is_open(cluster) && sees_group(cluster);
}

/* Decides whether this node applies to join a group. The leader admits a node with the role that
 * the node announces, so the node keeps that role while it waits for admission. */
static void review_application(struct cluster *cluster)
{
    struct group *group = cluster->group;
    COVERAGE_MARK("successor-awaits-silent-members", waits_for_members(cluster));
    bool has_group = sees_group(cluster), was_applicant = group->is_applicant;
    group->is_applicant = joining_is_awaited(cluster);
    if (was_applicant != group->is_applicant) cluster->pong_to_all = true;
    if (!has_group) return;
    group->awaited_until_ms = 0;
    PEERS_EACH(cluster, peer)
    {
        if (shows_other_group(cluster, peer) && group_peer_says(cluster, peer, GROUP_HAS_LEADER))
            status_ask(cluster, peer, APPLY_MS);
    }
    group_review_at(cluster, cluster->now_ms + APPLY_MS);
}

/* --- a member --- */

void joining_follow(struct cluster *cluster, struct peer *primary, enum event_kind why)
{
    struct group *group = cluster->group;
    ensure(primary != cluster->me);
    if (group_has_shape(cluster)) return;
    group->place = primary->id;
    group->place_cause = why;
    group->place_until_ms = cluster->now_ms + PLACE_MS;
    group_review_soon(cluster);
}

/* Repeats this node's request to join a shard for a while, because other nodes' changes of that
 * shard can make the request outdated. A request is never withdrawn, so no slot import may begin on
 * this node while the request can still be committed. */
static void review_place(struct cluster *cluster)
{
    struct group *group = cluster->group;
    const struct metadata_shard *mine = group_my_shard(cluster);
    if (cluster->now_ms >= group->place_until_ms || mine == NULL) return;
    const struct metadata_shard *target = metadata_shard_of(group_metadata(cluster), &group->place);
    bool is_free = cluster->me->slot_count == 0 &&
                   (peer_is_replica(cluster->me) || !shard_is_importing(cluster));
    is_free &= in_sync_set_can_spare(group_metadata(cluster), &cluster->me->id);
    if (target == NULL || target == mine || !is_free) {
        group->place_until_ms = 0;
        return;
    }
    request_join(cluster, target);
}

void joining_review(struct cluster *cluster)
{
    if (cluster->group->standing == STANDING_IN) review_place(cluster);
    if (!group_is_active(cluster->group)) review_application(cluster);
}
