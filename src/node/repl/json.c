/* Valkey without its JSON module, and Eir up to 0.3, cannot hold JSON documents. As replicas, most
 * of them skip JSON writes while their offset advances, so they would be elected as if they had all
 * data.
 *
 * Therefore a shard has either documents or such a replica, whichever came first. A primary refuses
 * to create its first document while its shard has such a node, even a disconnected one. And such a
 * node that comes later never syncs, so it has no position with which to be elected.
 *
 * Valkey's handshake does not tell whether it has the module. Only the operator can. A replica with
 * the module must not get a write that the module may read differently, so it gets a full sync
 * instead. */
#include "node/repl/json.h"

#include "base/error_text.h"
#include "cluster/view.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "repl/primary.h"
#include "types/json/document.h"

/* The shortest time between log messages about refusing a replica. Without it, each retry would be
 * logged, once a second. */
#define REFUSAL_LOG_PERIOD_MS 60000

static bool is_unfit_member(const struct node *node, size_t index)
{
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, index, &peer);
    if (!peer.has_answered || peer.knows_json) return false;
    return peer.is_eir || !node->config->json.peers_have_module;
}

static bool is_unfit(const struct node *node, const struct follower_view *view)
{
    struct node_id id;
    if (!view->may_lack_json) return false;
    if (view->is_eir || !node->config->json.peers_have_module) return true;
    /* In the replication handshake, Eir 0.1 looks like Valkey. So check what the cluster knows of
     * the replica. */
    if (node->cluster == NULL || !node_id_parse(bytes_text(view->node_id), &id)) return false;
    ptrdiff_t index = cluster_peer_find(node->cluster, &id);
    return index >= 0 && is_unfit_member(node, (size_t)index);
}

struct document_search {
    const struct node *node;
    bool has_found;
};

static void look_for_unfit(void *context, const struct follower_view *view)
{
    struct document_search *search = context;
    search->has_found |= is_unfit(search->node, view);
}

bool json_has_unfit_replica(const struct node *node)
{
    struct document_search search = { .node = node };
    primary_each(node->primary, node->clock.now_ms, look_for_unfit, &search);
    size_t count = node->cluster == NULL ? 0 : cluster_peer_count(node->cluster);
    for (size_t i = 1; i < count && !search.has_found; i++)
        search.has_found = cluster_peer_primary(node->cluster, i) == 0 && is_unfit_member(node, i);
    return search.has_found;
}

/* Whether a JSON write is refused because a replica of this node does not support JSON documents.
 * The writes of a slot import can be refused too. Writes from this node's own primary or AOF are
 * never refused. */
bool json_is_refused(const struct call *call)
{
    const struct node *node = node_of(call);
    if (json_totals_read().count > 0) return false;
    if (call->session == node->follow->stream_session || call->session->kind == SESSION_LOADING)
        return false;
    return json_has_unfit_replica(node);
}

static void tell_refusal(struct node *node, const struct follower_view *view)
{
    if (node->clock.now_ms < node->follow->log_json_ms) return;
    node->follow->log_json_ms = node->clock.now_ms + REFUSAL_LOG_PERIOD_MS;
    if (is_unfit(node, view))
        node_emit(node, EVENT_JSON_REPLICA_REFUSED,
                  .node = { .host = view->ip, .port = view->port });
    else
        node_emit(node, EVENT_JSON_REPLICA_RESYNCS,
                  .node = { .host = view->ip, .port = view->port });
}

static uint64_t unportable_writes(const struct node *node)
{
    return engine_counters(node->engine)->unportable_json_writes;
}

static bool has_new_unportable_write(const struct node *node)
{
    return unportable_writes(node) != node->follow->unportable_writes_reviewed;
}

bool json_admit_replica(struct call *call, struct follower *follower)
{
    struct node *node = node_of(call);
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    if (!view.may_lack_json) return true;
    json_review_replicas(node);
    struct json_totals totals = json_totals_read();
    node->follow->may_have_unfit_replica = true;
    node->follow->documents_reviewed = totals.created;
    node->follow->unportable_writes_reviewed = unportable_writes(node);
    if (unportable_writes(node) > 0)
        follower_deny_partial_sync(follower, "it may misread JSON writes in the backlog");
    if (!is_unfit(node, &view)) return true;
    /* This replica may not support JSON. Deny it a partial sync if a JSON document was ever created
     * here: even after all are deleted, the backlog can still have writes to them. */
    if (totals.created > 0) follower_deny_partial_sync(follower, "it may be unable to hold JSON");
    if (totals.count == 0) return true;
    tell_refusal(node, &view);
    reply_error(call, error_json_replica_refused);
    return false;
}

static void drop_if_unfit(void *context, const struct follower_view *view)
{
    struct node *node = context;
    node->follow->may_have_unfit_replica |= view->may_lack_json;
    if (!is_unfit(node, view) && !(view->may_lack_json && has_new_unportable_write(node))) return;
    struct link *link = node_link_find(node, view->link);
    if (link != NULL) session_close(node->engine, link->session, SESSION_CLOSES_NOW);
    tell_refusal(node, view);
}

void json_review_replicas(struct node *node)
{
    struct follow *follow = node->follow;
    if (!follow->may_have_unfit_replica) return;
    struct json_totals totals = json_totals_read();
    if (totals.count == 0 && totals.created == follow->documents_reviewed &&
        !has_new_unportable_write(node))
        return;
    follow->documents_reviewed = totals.created;
    follow->may_have_unfit_replica = false;
    primary_each(node->primary, node->clock.now_ms, drop_if_unfit, node);
    follow->unportable_writes_reviewed = unportable_writes(node);
}
