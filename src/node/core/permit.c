/* What the engine may run: roles, refusals and a verdict for each slot, read off the cluster view,
 * the replication cores and the configuration.
 *
 * The slots are looked at again only when something changed, the state of the cluster and the lease
 * after each step of the core, the count of good replicas, which changes by time alone, in every
 * turn. */
#include "node/core/permit.h"

#include "base/error_text.h"
#include "base/memory.h"
#include "cluster/view.h"
#include "engine/builtin/slot_counts.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include <stdio.h>

void permit_init(struct node *node)
{
    node->permit_is_stale = true;
}

/* The engine only borrows the permit's tables and texts, so they are const there. */
static void endpoints_free(struct permit *permit)
{
    for (size_t i = 0; i < permit->endpoint_count; i++)
        for (int kind = 0; kind < ENDPOINT_KIND_COUNT; kind++)
            memory_free((char *)permit->endpoints[i].texts[kind]);
    memory_free((struct endpoint *)permit->endpoints);
}

void permit_fini(struct node *node)
{
    struct permit *permit = engine_permit(node->engine);
    endpoints_free(permit);
    memory_free((struct slot_route *)permit->routes);
    memory_free((char *)permit->not_serving);
}

/* ---- endpoints --------------------------------------------------------------------------- */

const char *permit_endpoint_host(const struct node *node, const struct cluster_peer_view *peer,
                                 bool is_ip6)
{
    switch (node->config->cluster_preferred_endpoint_type) {
    case CONFIG_ENDPOINT_HOSTNAME: return peer->hostname[0] ? peer->hostname : "?";
    case CONFIG_ENDPOINT_UNKNOWN: return "";
    case CONFIG_ENDPOINT_IP: break;
    }
    const char *announced = is_ip6 ? peer->client_ipv6 : peer->client_ipv4;
    return announced[0] ? announced : peer->address.ip;
}

uint16_t permit_endpoint_port(const struct cluster_peer_view *peer, bool is_tls)
{
    uint16_t announced = is_tls ? peer->client_tls_port : peer->client_port;
    if (announced != 0) return announced;
    return is_tls ? peer->address.port_other : peer->address.port;
}

void permit_print_endpoint(const struct node *node, const struct cluster_peer_view *peer, int kind,
                           char text[ENDPOINT_TEXT_MAX])
{
    bool is_ip6 = kind == ENDPOINT_TCP6 || kind == ENDPOINT_TLS6;
    bool is_tls = kind == ENDPOINT_TLS4 || kind == ENDPOINT_TLS6;
    snprintf(text, ENDPOINT_TEXT_MAX, "%s:%u", permit_endpoint_host(node, peer, is_ip6),
             permit_endpoint_port(peer, is_tls));
}

static void endpoints_refresh(struct node *node, struct permit *permit)
{
    endpoints_free(permit);
    size_t count = cluster_peer_count(node->cluster);
    struct endpoint *endpoints = memory_alloc_zero(count * sizeof(*endpoints));
    permit->endpoints = endpoints;
    permit->endpoint_count = (uint32_t)count;
    for (size_t i = 0; i < count; i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        for (int kind = 0; kind < ENDPOINT_KIND_COUNT; kind++) {
            char text[ENDPOINT_TEXT_MAX];
            permit_print_endpoint(node, &peer, kind, text);
            endpoints[i].texts[kind] = memory_copy_text(text);
        }
    }
}

/* ---- slots ------------------------------------------------------------------------------- */

static uint8_t slot_verdict(const struct slot_view *view, ptrdiff_t my_primary)
{
    if (view->owner == 0) return view->state == SLOT_MIGRATING ? SLOT_MIGRATING_AWAY : SLOT_SERVED;
    if (view->state == SLOT_IMPORTING) return SLOT_ARRIVING;
    if (view->owner < 0) return SLOT_UNASSIGNED;
    if (view->owner != my_primary) return SLOT_ELSEWHERE;
    return view->state == SLOT_MIGRATING ? SLOT_SHARD_MIGRATING : SLOT_SHARD;
}

/* These slots are elsewhere now: which of them were our primary's? */
static void note_orphans(struct node *node, const struct permit *permit, unsigned first,
                         unsigned end)
{
    /* There are hardly ever any, which memchr finds out much sooner. */
    if (memchr(permit->verdicts + first, SLOT_SHARD, end - first) == NULL &&
        memchr(permit->verdicts + first, SLOT_SHARD_MIGRATING, end - first) == NULL)
        return;
    for (unsigned slot = first; slot < end; slot++)
        if (permit->verdicts[slot] == SLOT_SHARD || permit->verdicts[slot] == SLOT_SHARD_MIGRATING)
            services_slot_lost(node, slot);
}

static void slots_refresh(struct node *node, struct permit *permit)
{
    struct cluster_peer_view myself;
    cluster_peer_view(node->cluster, 0, &myself);
    ptrdiff_t my_primary = node_id_is_none(&myself.primary_id)
                               ? -1
                               : cluster_peer_find(node->cluster, &myself.primary_id);
    struct slot_route *routes = (struct slot_route *)permit->routes;
    if (routes == NULL) routes = memory_alloc(SLOT_COUNT * sizeof(*routes));
    permit->routes = routes;
    /* Run by run: a reshard comes here several times for each slot, on every node. */
    for (unsigned first = 0, end; first < SLOT_COUNT; first = end) {
        end = cluster_slot_run_end(node->cluster, first);
        struct slot_view view;
        cluster_slot_view(node->cluster, first, &view);
        uint8_t verdict = slot_verdict(&view, my_primary);
        if (verdict == SLOT_ELSEWHERE) note_orphans(node, permit, first, end);
        memset(permit->verdicts + first, verdict, end - first);
        ptrdiff_t partner =
            view.state == SLOT_STABLE ? -1 : cluster_peer_find(node->cluster, &view.partner);
        struct slot_route route = { (uint16_t)MAX(view.owner, 0), (uint16_t)MAX(partner, 0) };
        for (unsigned slot = first; slot < end; slot++) routes[slot] = route;
    }
}

static void set_not_serving(struct permit *permit, const char *why_not)
{
    const char *old = permit->not_serving;
    if (old != NULL && why_not != NULL && strcmp(old + strlen("CLUSTERDOWN "), why_not) == 0)
        return;
    memory_free((char *)old);
    permit->not_serving = NULL;
    if (why_not != NULL) {
        char text[512];
        snprintf(text, sizeof(text), "CLUSTERDOWN %s", why_not);
        permit->not_serving = memory_copy_text(text);
    }
}

static bool are_slots_alike(const struct permit *permit)
{
    return memcmp(permit->verdicts, permit->verdicts + 1, SLOT_COUNT - 1) == 0;
}

static bool is_sharded(const struct permit *permit)
{
    uint8_t verdict = permit->verdicts[0];
    if (verdict != SLOT_SERVED && verdict != SLOT_SHARD && verdict != SLOT_UNASSIGNED) return true;
    return !are_slots_alike(permit);
}

/* Standalone client mode checks no key's slot, so a node must have all of them or serve nothing. */
static const char *why_no_whole_shard(const struct node *node, const struct permit *permit)
{
    uint8_t verdict = permit->verdicts[0];
    if (!are_slots_alike(permit)) return why_not_one_shard;
    if (verdict == SLOT_SERVED || node_is_replica(node)) return NULL;
    return why_no_role;
}

static void cluster_refresh(struct node *node, struct permit *permit)
{
    endpoints_refresh(node, permit);
    permit->reads_while_down = node->config->cluster_allow_reads_when_down;
    permit->shard_pubsub_while_down = node->config->cluster_allow_pubsubshard_when_down;
    permit->spreads_queries = node->config->standalone.replica_reads != CONFIG_READS_NO;
    slots_refresh(node, permit);
    services_slots_changed(node, permit);
    permit->is_sharded = permit->is_cluster && is_sharded(permit);
    if (permit->hides_cluster) permit->lacks_slots = why_no_whole_shard(node, permit);
    engine_slots_changed(node->engine);
}

void permit_refresh_cluster(struct node *node)
{
    struct permit *permit = engine_permit(node->engine);
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    permit->is_cluster_down = !status.is_ok;
    /* In classic mode a restart keeps the config epoch, which the earlier process has used too. */
    bool is_inherited = status.config_epoch == node->epoch_at_start;
    permit->owner_stamp = is_inherited ? node->run_stamp : status.config_epoch;
    /* A shard has got its first slot, or lost its last: other promises count from now on. */
    if (status.size != node->lease.voters && permit_has_lease(permit, node->clock.now_ms))
        permit_await_lease(node);
    node->lease.voters = status.size;
    /* Who has no keys to serve has nothing that a successor could also write. */
    bool needs_lease = status.is_owner && status.lease_until_ms != TIME_NEVER;
    /* The end of a restart check voids the lease, so that start needs a round trip too. */
    bool begins_serving = status.serves && permit->not_serving != NULL;
    if (needs_lease && (!permit->needs_lease || begins_serving)) permit_await_lease(node);
    permit->needs_lease = needs_lease;
    permit->reads_need_lease =
        status.reads_need_lease && !node->config->cluster_allow_reads_when_down;
    /* Who waits for a lease goes on when there is one. */
    bool had_lease = lease_allows_writes(permit->writes_until_ms, node->clock.now_ms);
    bool has_lease = lease_allows_writes(status.lease_until_ms, node->clock.now_ms);
    if (has_lease && !had_lease) engine_permit_changed(node->engine);
    /* The step that first notices an expiry may also bring the renewal. */
    if (needs_lease && node->lease.was_valid && !(had_lease && has_lease)) node->lease.lapses++;
    /* The events of a change of role explain how this refusal ends. */
    if (!status.is_owner) node->lease.is_refusing = false;
    /* A short lease ends with every long command, and is back after a round trip. */
    if (node->lease.was_valid && !has_lease && node->config->cluster_silence_timeout_ms > 0)
        permit_await_lease(node);
    node->lease.was_valid = has_lease;
    permit->writes_until_ms = status.lease_until_ms;
    set_not_serving(permit, status.serves ? NULL : status.why_not);
}

/* The voters answer within a round trip; a node that is cut off gets its error soon enough. */
#define LEASE_AWAITED_MS 1000

void permit_await_lease(struct node *node)
{
    time_ms patience_ms = MIN(node->config->cluster_node_timeout_ms / 5, LEASE_AWAITED_MS);
    wait_set(node->engine, WAIT_LEASE, node->clock.now_ms + patience_ms);
}

/* Logs when the lack of a lease begins and ends to cost clients errors. A lapse that is over within
 * the grace period only delays them, and follows every long command. While the cluster is down or
 * the node has another reason to refuse, that one is in the log. */
static void note_lease_refusal(struct node *node, const struct permit *permit)
{
    struct lease_history *lease = &node->lease;
    time_ms now_ms = node->clock.now_ms;
    bool lacks_lease = !lease->was_valid && !permit_has_lease(permit, now_ms);
    if (lacks_lease == lease->is_refusing) return;
    if (permit->is_cluster_down || permit->not_serving != NULL) return;
    if (lacks_lease && now_ms < wait_until_ms(node->engine, WAIT_LEASE)) return;
    lease->is_refusing = lacks_lease;
    if (lacks_lease) {
        lease->refusing_since_ms = now_ms;
        node_emit(node, EVENT_LEASE_REFUSAL_BEGAN,
                  .cause = permit->reads_need_lease ? "reads and writes" : "writes");
    } else {
        node_emit(node, EVENT_LEASE_REFUSAL_ENDED,
                  .duration_ms = now_ms - lease->refusing_since_ms);
    }
}

const char *permit_why_not_serving(const struct node *node)
{
    const struct permit *permit = engine_permit(node->engine);
    if (node->cluster == NULL) return NULL;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (!status.serves) return status.why_not;
    if (status.is_owner && permit->lacks_slots != NULL) return permit->lacks_slots;
    if (!node->lease.is_refusing || permit_has_lease(permit, node->clock.now_ms)) return NULL;
    return "This primary has no lease: too few voters have renewed it";
}

void permit_pause(struct node *node, enum wait_reason reason, time_ms until_ms)
{
    ensure(wait_row(reason)->pauses == PAUSES_STREAM);
    wait_set(node->engine, reason, until_ms);
    services_role_changed(node);
}

void permit_resume(struct node *node, enum wait_reason reason)
{
    wait_lift(node->engine, reason);
    services_role_changed(node);
}

/* A link outlasts a pause of this node, but the data have aged in real time. */
static bool has_stale_data(const struct node *node)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    if (view.state != REPLICA_CONNECTED) return view.state != REPLICA_IDLE;
    return node->clock.now_ms - view.last_io_ms >= node->config->repl_timeout_s * 1000;
}

/* A primary that has lost the voters keeps its lease for a while, and its successor would lack
 * what it writes meanwhile. Commands wait rather than replies: they have not run, and so can still
 * be redirected. When the lease ends, its own wait and error take over. */
static bool awaits_voters(const struct node *node, const struct permit *permit)
{
    time_ms now_ms = node->clock.now_ms;
    if (node->cluster == NULL || !permit->needs_lease || permit->is_replica) return false;
    return permit_has_lease(permit, now_ms) && cluster_awaits_voters(node->cluster, now_ms);
}

void permit_refresh_cheap(struct node *node)
{
    struct permit *permit = engine_permit(node->engine);
    permit->lacks_replicas = !primary_may_write(node->primary, node->clock.now_ms);
    permit->is_stale = !node->config->replica_serve_stale_data && has_stale_data(node);
    wait_switch(node->engine, WAIT_VOTERS, awaits_voters(node, permit));
    note_lease_refusal(node, permit);
    if (node->config->cluster_slot_stats_enabled)
        engine_count_slots_for(node->engine, primary_count_online(node->primary));
}

/* A cluster's primary that replicates (node/repl/source.h). */
static bool follows_source(const struct node *node)
{
    return node->cluster != NULL && node_is_replica(node) &&
           cluster_peer_primary(node->cluster, 0) < 0;
}

void permit_refresh(struct node *node)
{
    const struct config *config = node->config;
    struct permit *permit = engine_permit(node->engine);
    struct replica_view view;
    replica_look(node->replica, &view);
    node->permit_is_stale = false;
    engine_permit_changed(node->engine);

    permit->hides_cluster = node->cluster != NULL && config_hides_cluster(config);
    permit->is_cluster = node->cluster != NULL && !permit->hides_cluster;
    permit->is_replica = view.state != REPLICA_IDLE || node->is_standby;
    permit->is_standby = node->is_standby;
    permit->redirect[0] = '\0';
    /* Clients are not sent to the other site, which they may be unable to reach. */
    bool leads_standby = node->is_standby && cluster_peer_primary(node->cluster, 0) < 0;
    if (permit->is_replica && !permit->is_cluster && !leads_standby)
        snprintf(permit->redirect, sizeof(permit->redirect), "REDIRECT %s:%u", view.host,
                 (unsigned)view.port);
    /* A member of an in-sync set vouches for its primary's data. */
    bool is_copy = node->cluster != NULL && config->synchronous.copies > 0;
    permit->is_replica_read_only =
        config->replica_read_only || follows_source(node) || is_copy || node->is_standby;
    permit->follows_source = follows_source(node);
    if (node->cluster != NULL) {
        cluster_refresh(node, permit);
        permit_refresh_cluster(node);
    }
    permit_refresh_cheap(node);
    services_role_changed(node);
}
