/* The feeding half of replication in its shell: connections that asked for our stream. */
#include "node/repl/feed.h"

#include "base/memory.h"
#include "cluster/admission_view.h"
#include "cluster/view.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "node/repl/module_types.h"
#include "node/repl/pinned.h"
#include "repl/primary.h"
#include "repl/replica.h"

struct follower *feed_follower(struct node *node, struct session *session)
{
    struct link *link = node_link_find(node, session->connection);
    ensure(link != NULL);
    if (link->follower != NULL) return link->follower;
    link->follower = primary_follower_create(node->primary, link->number, &session->output,
                                             link->names.remote_ip);
    node_add_effect(node, NODE_PREFER)->connection = link->number;
    return link->follower;
}

void feed_closed(struct node *node, struct link *link)
{
    primary_follower_destroy(node->primary, link->follower, node->clock.now_ms, node->repl_effects);
    link->follower = NULL;
}

static const char *why_refused(const struct node *node, const struct follower_view *view)
{
    struct node_id id;
    if (node->cluster == NULL || !node_id_parse(bytes_text(view->node_id), &id)) return NULL;
    if (cluster_is_forgotten(node->cluster, &id))
        return "NOMASTERLINK Can't SYNC: the replica was removed from the cluster by CLUSTER "
               "FORGET. Stop it, or add it again with CLUSTER MEET";
    if (cluster_refuses_process(node->cluster, &id, view->incarnation))
        return "NOMASTERLINK Can't SYNC: the replica was removed from the cluster, or another "
               "process has taken its place";
    return NULL;
}

const char *feed_why_refused(const struct node *node, const struct follower *follower)
{
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    return why_refused(node, &view);
}

static void drop_if_refused(void *context, const struct follower_view *view)
{
    struct node *node = context;
    struct link *link = why_refused(node, view) != NULL ? node_link_find(node, view->link) : NULL;
    if (link != NULL) session_close(node->engine, link->session, SESSION_CLOSES_NOW);
}

void feed_drop_refused(struct node *node)
{
    primary_each(node->primary, node->clock.now_ms, drop_if_refused, node);
}

/* A replica of a cluster says who it is. Who leads at the address of its primary under another id,
 * because its disk was wiped, has nothing for it: an empty full sync would be the end of the data.
 * Such a one has no slots, and does not know the replica, or knows it as one of somebody else. Nor
 * has another shard's primary anything for it. Replicas of this release check that themselves. */
bool feed_may_serve(const struct node *node, const struct follower *follower)
{
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    struct node_id id;
    if (node->cluster == NULL || node_is_replica(node)) return true;
    if (!node_id_parse(bytes_text(view.node_id), &id)) return true; /* it did not say */
    ptrdiff_t index = cluster_peer_find(node->cluster, &id);
    ptrdiff_t its_primary = index >= 0 ? cluster_peer_primary(node->cluster, (size_t)index) : -1;
    if (its_primary == 0) return true;
    if (cluster_peer_slot_count(node->cluster, 0) == 0) return false;
    return its_primary < 0 || cluster_peer_slot_count(node->cluster, (size_t)its_primary) == 0;
}

/* Replicas that the cluster view assigns to us: a full sync need not wait for more than these. */
static unsigned replicas_assigned(const struct node *node)
{
    if (node->cluster == NULL) return 0;
    unsigned count = 0;
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        uint16_t flags = cluster_peer_flags(node->cluster, i);
        bool is_alive = (flags & (NODE_FAIL | NODE_PFAIL | NODE_HANDSHAKE)) == 0;
        if (is_alive && cluster_peer_primary(node->cluster, i) == 0) count++;
    }
    return count;
}

/* A replica acknowledges once a second, also when nothing is written. */
#define ACK_OVERDUE_MS 2500

struct successor_search {
    const struct node *node;
    struct cluster_facts *facts;
};

/* The voters' reports against a replica that has just come back are withdrawn only by gossip. */
static bool has_just_returned(const struct node *node, const struct follower_view *view)
{
    const struct link *link = node_link_find(node, view->link);
    return link != NULL &&
           node->clock.wall_ms - link->created_wall_ms < node->config->cluster_node_timeout_ms;
}

static void consider_successor(void *context, const struct follower_view *view)
{
    struct successor_search *search = context;
    if (view->state != FOLLOWER_ONLINE || view->lag_ms < 0 || view->lag_ms > ACK_OVERDUE_MS) return;
    /* One that does not say who it is counts: the voters look at the replica themselves. */
    struct node_id id;
    if (node_id_parse(bytes_text(view->node_id), &id)) {
        ptrdiff_t index = cluster_peer_find(search->node->cluster, &id);
        if (index < 0) return;
        struct cluster_peer_view replica;
        cluster_peer_view(search->node->cluster, (size_t)index, &replica);
        if (!replica.may_succeed) return;
        if (replica.lacks_votes && !has_just_returned(search->node, view)) return;
    }
    struct cluster_facts *facts = search->facts;
    facts->has_successor = true;
    facts->successor_offset = MAX(facts->successor_offset, (uint64_t)MAX(view->offset, 0));
}

void feed_find_successor(const struct node *node, struct cluster_facts *facts)
{
    struct successor_search search = { node, facts };
    primary_each(node->primary, node->clock.now_ms, consider_successor, &search);
}

void feed_facts(struct node *node)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    struct primary_facts facts = {
        .is_replica = view.state != REPLICA_IDLE,
        .link_is_up = view.state == REPLICA_CONNECTED,
        .follows_source = node->follow->is_from_source,
        .is_paused = engine_stream_is_paused(node->engine),
        .is_fresh = node->cluster != NULL && !node_has_keys(node),
        .has_keys = node_has_keys(node),
        .replicas_assigned = replicas_assigned(node),
    };
    if (node->cluster != NULL) {
        struct cluster_status status;
        cluster_status(node->cluster, &status);
        if (!status.serves && status.is_primary) facts.refusal = status.why_not;
    }
    primary_set_facts(node->primary, &facts);
}

static void feed_step(struct node *node, enum primary_event_type type)
{
    struct primary_event event = { .type = type,
                                   .now_ms = node->clock.now_ms,
                                   .pauses = &node->pauses };
    primary_step(node->primary, &event, node->repl_effects);
}

void feed_flush(struct node *node)
{
    module_types_review_replicas(node);
    pinned_review_replicas(node);
    feed_step(node, PRIMARY_FLUSH);
}

void feed_timer(struct node *node)
{
    if (primary_deadline(node->primary) > node->clock.now_ms) return;
    node->feed_is_due = true; /* at the end of the turn: it may take a snapshot's view */
}

void feed_turn(struct node *node)
{
    if (node->feed_is_due) {
        node->feed_is_due = false;
        feed_facts(node);
        feed_step(node, PRIMARY_TIMEOUT);
    }
    feed_flush(node);
}

void feed_data_replaced(struct node *node)
{
    if (node_is_replica(node) || !backlog_is_started(node->backlog)) return;
    backlog_fork_id(node->backlog);
    struct lineage forked = *backlog_lineage(node->backlog);
    backlog_restart(node->backlog, forked.id, forked.offset, forked.db);
}
