/* Valkey without the module cannot hold a module's type. As a replica it skips such writes while
 * its offset advances, so it would be elected as if it had all data.
 *
 * Therefore a shard has either values of a type or a replica that is unfit for it, whichever came
 * first. A primary refuses to create its first value while its shard has such a node, even a
 * disconnected one. And such a node that comes later never syncs, so it has no position with which
 * to be elected.
 *
 * Valkey's handshake does not tell which modules it has. Only the operator can. A replica with
 * valkey-json must not get a write that the module may read differently, so it gets a full sync
 * instead.
 *
 * Each `unsigned` here is a set of types, made of MODULE_BIT. */
#include "node/repl/module_types.h"

#include "base/error_text.h"
#include "cluster/view.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "repl/primary.h"

/* The shortest time between log messages about refusing a replica. Without it, each retry would be
 * logged, once a second. */
#define REFUSAL_LOG_PERIOD_MS 60000

#define MODULES_JSON MODULE_BIT(MODULE_JSON)

/* ---- What others lack ---- */

static unsigned types_of(bool has_json, bool has_bloom)
{
    return (has_json ? MODULES_JSON : 0) | (has_bloom ? MODULES_BLOOM : 0);
}

/* The types that the operator says all programs but Eir have. */
static unsigned types_of_peers(const struct node *node)
{
    int module = node->config->bloom.peers_have_module;
    return types_of(node->config->json.peers_have_module, false) |
           (module == CONFIG_BLOOM_REDIS ? MODULE_BIT(MODULE_REDIS_BLOOM) : 0) |
           (module == CONFIG_BLOOM_VALKEY ? MODULE_BIT(MODULE_VALKEY_BLOOM) : 0);
}

static unsigned lacked_by_member(const struct node *node, size_t index)
{
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, index, &peer);
    return peer.has_answered && !peer.is_eir ? types_of(true, true) & ~types_of_peers(node) : 0;
}

static unsigned lacked_by_follower(const struct node *node, const struct follower_view *view)
{
    return view->may_lack_types ? types_of(true, true) & ~types_of_peers(node) : 0;
}

struct lack_search {
    const struct node *node;
    unsigned types;
};

static void add_lacked(void *context, const struct follower_view *view)
{
    struct lack_search *search = context;
    search->types |= lacked_by_follower(search->node, view);
}

bool module_types_has_unfit_replica(const struct node *node, enum module_type type)
{
    if (type == MODULE_NONE) return false;
    struct lack_search search = { .node = node };
    primary_each(node->primary, node->clock.now_ms, add_lacked, &search);
    size_t count = node->cluster == NULL ? 0 : cluster_peer_count(node->cluster);
    for (size_t i = 1; i < count; i++)
        if (cluster_peer_primary(node->cluster, i) == 0) search.types |= lacked_by_member(node, i);
    return search.types & MODULE_BIT(type);
}

/* The writes of a slot import can be refused too. Writes from this node's own primary or AOF are
 * never refused. */
bool module_types_is_refused(const struct call *call, enum module_type type)
{
    const struct node *node = node_of(call);
    if (module_totals_read(type).count > 0) return false;
    if (call->session == node->follow->stream_session || call->session->kind == SESSION_LOADING)
        return false;
    return module_types_has_unfit_replica(node, type);
}

/* ---- What this node has ---- */

struct review {
    struct node *node;
    unsigned held;   /* there are values of these now */
    unsigned ever;   /* there have been some since the process began */
    unsigned recent; /* there have been some since the last review */
    bool has_new_unportable_write;
};

static uint64_t unportable_writes(const struct node *node)
{
    return engine_counters(node->engine)->unportable_json_writes;
}

/* What it returns counts as reviewed. */
static struct review review_begin(struct node *node)
{
    struct follow *follow = node->follow;
    struct review review = { .node = node };
    for (enum module_type type = MODULE_NONE + 1; type < MODULE_TYPE_COUNT; type++) {
        struct module_totals totals = module_totals_read(type);
        if (totals.count > 0) review.held |= MODULE_BIT(type);
        if (totals.created > 0) review.ever |= MODULE_BIT(type);
        if (totals.created != follow->created_reviewed[type]) review.recent |= MODULE_BIT(type);
        follow->created_reviewed[type] = totals.created;
    }
    review.recent |= review.held;
    review.has_new_unportable_write = unportable_writes(node) != follow->unportable_writes_reviewed;
    follow->unportable_writes_reviewed = unportable_writes(node);
    return review;
}

bool replica_refusal_may_be_logged(struct node *node)
{
    if (node->clock.now_ms < node->follow->log_unfit_ms) return false;
    node->follow->log_unfit_ms = node->clock.now_ms + REFUSAL_LOG_PERIOD_MS;
    return true;
}

/* `lacked` is empty if the replica is only dropped for a write of JSON that it may misread. */
static void tell_refusal(struct node *node, const struct follower_view *view, unsigned lacked)
{
    if (!replica_refusal_may_be_logged(node)) return;
    struct event_node replica = { .host = view->ip, .port = view->port };
    if (lacked & MODULES_JSON)
        node_emit(node, EVENT_JSON_REPLICA_REFUSED, .node = replica);
    else if (lacked != 0)
        node_emit(node, EVENT_BLOOM_REPLICA_REFUSED, .node = replica);
    else
        node_emit(node, EVENT_JSON_REPLICA_RESYNCS, .node = replica);
}

bool module_types_admit_replica(struct call *call, struct follower *follower)
{
    struct node *node = node_of(call);
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    if (!view.may_lack_types) return true;
    module_types_review_replicas(node);
    struct review review = review_begin(node);
    unsigned lacked = lacked_by_follower(node, &view);
    node->follow->may_have_unfit_replica = true;
    if (unportable_writes(node) > 0)
        follower_deny_partial_sync(follower, "it may misread JSON writes in the backlog");
    /* Even after all values of a type are deleted, the backlog can still have writes to them. */
    if (lacked & review.ever)
        follower_deny_partial_sync(follower, lacked & review.ever & MODULES_JSON
                                                 ? "it may be unable to hold JSON"
                                                 : "it may be unable to hold Bloom filters");
    lacked &= review.held;
    if (lacked == 0) return true;
    tell_refusal(node, &view, lacked);
    reply_error(call,
                lacked & MODULES_JSON ? error_json_replica_refused : error_bloom_replica_refused);
    return false;
}

static void drop_if_unfit(void *context, const struct follower_view *view)
{
    const struct review *review = context;
    struct node *node = review->node;
    node->follow->may_have_unfit_replica |= view->may_lack_types;
    unsigned lacked = lacked_by_follower(node, view) & review->recent;
    if (lacked == 0 && !(view->may_lack_types && review->has_new_unportable_write)) return;
    struct link *link = node_link_find(node, view->link);
    if (link != NULL) session_close(node->engine, link->session, SESSION_CLOSES_NOW);
    tell_refusal(node, view, lacked);
}

void module_types_review_replicas(struct node *node)
{
    if (!node->follow->may_have_unfit_replica) return;
    struct review review = review_begin(node);
    if (review.recent == 0 && !review.has_new_unportable_write) return;
    node->follow->may_have_unfit_replica = false;
    primary_each(node->primary, node->clock.now_ms, drop_if_unfit, &review);
}
