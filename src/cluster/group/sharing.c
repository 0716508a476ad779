/* Orders that change the cluster's shared settings, or the metadata's record of what this node's
 * configuration files say about them. */
#include "base/error_text.h"
#include "cluster/consensus/shared_files.h"
#include "cluster/group/planning.h"

/* The interval at which a member is asked whether it has a committed change of the shared settings.
 * The question is repeated because it may reach the member before the change does. */
#define ASK_MS 5

/* Whether the members know the committed change of the shared settings. The client's reply waits
 * for this, because the client may go to any node next, and expects the change (a new password,
 * say) there. */
static bool do_members_know(struct cluster *cluster, struct group_order *pending)
{
    const struct metadata *metadata = group_metadata(cluster);
    if (pending->committed_version == 0) {
        pending->committed_version = group_version(cluster);
        pending->committed_ms = cluster->now_ms;
    }
    bool do_all_know = true;
    for (size_t i = 0; i < metadata->member_count; i++) {
        struct peer *peer = peers_find(cluster, &metadata->members[i].identity.node);
        if (peer == cluster->me || group_peer_is_silent(cluster, peer)) continue;
        if (peer->group.number != cluster->group->number) continue;
        if (peer->group.version >= pending->committed_version) continue;
        do_all_know = false;
        status_ask(cluster, peer, ASK_MS * (1 + (time_ms)cluster->peer_count / CROWD));
    }
    return do_all_know || cluster->now_ms - pending->committed_ms >= MEMBERS_MS;
}

static bool begins_copies(const struct metadata *metadata, struct bytes change)
{
    struct cursor cursor = { .left = change };
    struct shared_items items = { 0 };
    take_shared_items(&cursor, true, &items);
    bool has_copies = shared_sync_copies(&items) > 0;
    shared_items_fini(&items);
    return has_copies && metadata_sync_copies(metadata) == 0;
}

/* Returns true if cluster-sync-copies may be switched on, for which no slot may be migrating or
 * importing. Only a primary knows that of its slots, so all members are asked. If such a slot is
 * missed here, its shard gets no in-sync set until the migration ends. */
static bool are_slots_closed(struct cluster *cluster, const struct group_order *pending,
                             struct cluster_answer *answer)
{
    const struct metadata *metadata = group_metadata(cluster);
    bool is_late = cluster->now_ms - pending->began_ms >= MEMBERS_MS;
    if (member_reports_ask_anew(cluster, pending->began_ms) && !is_late) return false;
    for (size_t i = 0; i < metadata->member_count && !answer->is_error; i++) {
        const struct member_state *state = member_reports_find_state(cluster, i);
        if (state != NULL && (state->flags & REPORT_HAS_OPEN_SLOT))
            order_refuse(answer,
                         "ERR cluster-sync-copies cannot be set while node " ID_FORMAT
                         " has a slot that is migrating or importing",
                         ID_TEXT(metadata->members[i].identity.node));
    }
    return !answer->is_error;
}

static enum order_progress change(struct cluster *cluster, struct group_order *pending,
                                  struct cluster_answer *answer)
{
    const struct cluster_order *order = &pending->order;
    enum shared_outcome outcome =
        shared_outcome(&group_metadata(cluster)->shared, order->revision, order->change_id);
    if (order->group_number != cluster->group->number) outcome = SHARED_UNKNOWN;
    if (outcome == SHARED_OPEN && !pending->has_acted &&
        begins_copies(group_metadata(cluster), order->change) &&
        !are_slots_closed(cluster, pending, answer))
        return answer->is_error ? ORDER_IS_DONE : ORDER_WAITS;
    if (outcome == SHARED_OPEN)
        return request_for_order(cluster, pending,
                                 &(struct metadata_request){ .type = REQUEST_SHARE,
                                                             .change = order->change,
                                                             .shared_base = order->revision,
                                                             .change_id = order->change_id });
    if (outcome == SHARED_APPLIED || pending->committed_version != 0)
        return do_members_know(cluster, pending) ? ORDER_IS_DONE : ORDER_WAITS;
    if (outcome == SHARED_OVERTAKEN || !pending->has_acted)
        order_confirm(answer, ORDER_OVERTAKEN);
    else
        order_refuse(answer, error_outcome_unknown);
    return ORDER_IS_DONE;
}

static enum order_progress note(struct cluster *cluster, struct group_order *pending)
{
    const struct metadata *metadata = group_metadata(cluster);
    struct bytes noted = shared_note_of(metadata, &cluster->me->id);
    if (metadata_find_member(metadata, &cluster->me->id) == NULL) return ORDER_IS_DONE;
    if (shared_digest(noted) == shared_digest(pending->order.change)) return ORDER_IS_DONE;
    return request_for_order(cluster, pending,
                             &(struct metadata_request){ .type = REQUEST_NOTE_FILES,
                                                         .change = pending->order.change,
                                                         .node = cluster->me->id,
                                                         .shared_base = shared_digest(noted) });
}

enum order_progress sharing_order_step(struct cluster *cluster, struct group_order *pending,
                                       struct cluster_answer *answer)
{
    ensure(pending->order.change.size <= SHARED_CHANGE_MAX);
    return pending->order.type == ORDER_SHARE ? change(cluster, pending, answer)
                                              : note(cluster, pending);
}
