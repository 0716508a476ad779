/* Tracks each node's cluster-member-name, to find the members that are gone for good.
 *
 * The operator promises to run at most one process under each name. So a fresh node with an
 * existing member's name shows that the member will not return. But a mistake in a configuration
 * file can break that promise, so a member that is still heard never counts as gone. */
#include "cluster/group/internal.h"

/* How long a member must be unheard to count as gone. In this time it is asked for its status
 * several times, and may reconnect. */
#define UNHEARD_MS 500

const char *group_peer_name(const struct cluster *cluster, const struct peer *peer)
{
    if (peer == cluster->me) return cluster->options.member_name;
    return peer->group.name != NULL ? peer->group.name->text : "";
}

struct metadata_member *names_find_holder(const struct metadata *metadata, const char *name)
{
    for (size_t i = 0; name[0] != 0 && i < metadata->member_count; i++) {
        struct metadata_member *member = &metadata->members[i];
        if (!member->is_succeeded && strcmp(member->name, name) == 0) return member;
    }
    return NULL;
}

bool names_give(struct metadata *metadata, struct metadata_member *member, const char *name)
{
    if (member->is_succeeded || strcmp(member->name, name) == 0) return false;
    if (names_find_holder(metadata, name) != NULL) name = "";
    if (member->name[0] == 0 && name[0] == 0) return false;
    memset(member->name, 0, sizeof(member->name));
    bool is_whole = bytes_to_text(bytes_text(name), member->name, sizeof(member->name));
    ensure(is_whole);
    return true;
}

static bool is_fresh_with_name(const struct cluster *cluster, const struct peer *peer,
                               const char *name)
{
    const struct peer_name *its = peer->group.name;
    if (its == NULL || peer->is_member || !its->has_my_cluster_name) return false;
    return group_peer_says(cluster, peer, GROUP_IS_FRESH) && strcmp(its->text, name) == 0 &&
           !group_peer_is_silent(cluster, peer);
}

/* Returns a node that has this member name, is not a member yet and has no data to lose; NULL if
 * there is none. Of several, it picks the last to appear, since an earlier node's process may have
 * ended unnoticed. */
static struct peer *find_fresh_with_name(const struct cluster *cluster, const char *name)
{
    struct peer *found = NULL;
    PEERS_EACH(cluster, peer)
    {
        if (!is_fresh_with_name(cluster, peer, name)) continue;
        if (found == NULL || peer->group.name->heard_ms > found->group.name->heard_ms) found = peer;
    }
    return found;
}

/* Whether a member has crashed, or has been silent long enough for a new node with the same
 * cluster-member-name to replace it. The timeout is longer if the two were seen running at the same
 * time. The name is then not unique, so a short silence more likely means that the member is paused
 * than that it is gone. */
static bool is_unheard(const struct cluster *cluster, const struct peer *peer, time_ms since_ms)
{
    if (peer == NULL) return true;
    if (!group_peer_is_silent(cluster, peer) || group_peer_is_incapable(cluster, peer))
        return false;
    if (peer->heartbeat.is_busy && peer_is_connected(peer)) return false;
    bool ran_together = since_ms != 0 && peer->data_received_ms - since_ms >= UNHEARD_MS;
    time_ms patience_ms = ran_together ? LOSS_PATIENCE_MS : UNHEARD_MS;
    since_ms = MAX(MAX(since_ms, peer->data_received_ms), cluster->heartbeats.awake_ms);
    return peer->evidence.has_crashed || cluster->now_ms - since_ms >= patience_ms;
}

static bool has_another_store(const struct cluster *cluster, const struct peer *peer,
                              const struct metadata_member *member)
{
    if (peer == NULL || group_find_voter(cluster, &member->identity) != NULL) return false;
    return peer == cluster->me || peer->group.status_number == cluster->group->number;
}

struct peer *group_find_successor(const struct cluster *cluster,
                                  const struct metadata_member *member)
{
    struct peer *peer = peers_find(cluster, &member->identity.node);
    if (member->is_succeeded) {
        const struct metadata *metadata = cluster->group->committed.metadata;
        const struct metadata_member *holder =
            metadata != NULL ? names_find_holder(metadata, member->name) : NULL;
        return holder != NULL && !node_id_equal(&holder->identity.node, &member->identity.node)
                   ? peers_find(cluster, &holder->identity.node)
                   : NULL;
    }
    /* Look for a fresh node that has this member's name, but only if the member is silent. The
     * search visits all nodes, and a healthy cluster should not pay for that. */
    if (member->name[0] != 0 && is_unheard(cluster, peer, 0)) {
        struct peer *fresh = find_fresh_with_name(cluster, member->name);
        if (fresh != NULL && fresh != peer &&
            is_unheard(cluster, peer, fresh->group.name->heard_ms))
            return fresh;
    }
    return has_another_store(cluster, peer, member) ? peer : NULL;
}

bool names_has_predecessor(const struct cluster *cluster)
{
    const struct metadata *metadata = cluster->group->committed.metadata;
    if (metadata == NULL || cluster->options.member_name[0] == 0) return false;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (member->is_succeeded && group_find_successor(cluster, member) == cluster->me)
            return true;
    }
    return false;
}

/* When a new node claims a member's name, asks that member for its status, to learn whether it
 * still runs. An idle member would otherwise send nothing for seconds. */
void names_review(struct cluster *cluster)
{
    const struct metadata *metadata = cluster->group->committed.metadata;
    if (metadata == NULL) return;
    PEERS_EACH(cluster, peer)
    {
        if (peer->is_member || peer->group.name == NULL) continue;
        const struct metadata_member *holder = names_find_holder(metadata, peer->group.name->text);
        if (holder == NULL || !is_fresh_with_name(cluster, peer, holder->name)) continue;
        status_ask(cluster, peers_find(cluster, &holder->identity.node), TICK_MS);
        group_review_at(cluster, cluster->now_ms + TICK_MS);
    }
}

bool names_member_has_vanished(const struct cluster *cluster, const struct metadata_member *member)
{
    if (member->is_succeeded) return true;
    const struct peer *successor = group_find_successor(cluster, member);
    return successor != NULL && !node_id_equal(&successor->id, &member->identity.node);
}
