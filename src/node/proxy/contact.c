/* Tracks since when each cluster member has been silent towards the proxy, and what follows from
 * that (relay/verdict.h).
 *
 * A request may block, so a quiet hop (the proxy's connection to a member) proves nothing. Silence
 * counts from a message that a member should answer at once: the opening of a hop, a subscription
 * link's HOP_SYNC, or a bus PING. It ends with any byte on any hop. While the proxy awaits
 * something from a quiet member, and while a member is silent, the proxy probes it: it opens a hop
 * without a client, and closes it again.
 *
 * Safety does not rest on any of this. A member runs a request only under its lease. */
#include "node/proxy/internal.h"

#include "base/test_hooks.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "node/bus/bus.h"

/* The proxy closes a connection to a member without slots after this long without a reply. Such a
 * member has no slow requests to run, so if it is silent, it is a hung primary that has been
 * replaced. The proxy does not wait for its FAIL flag, which comes long after the voters have
 * noticed the hang. */
#define SILENCE_MS 2000
/* A member must have been silent this long before the proxy opens a connection to probe it: a
 * request that has only just been sent needs no probe. */
#define PROBE_AFTER_MS 100
/* The proxy probes a silent member by connecting to it. An attempt that has not connected after
 * this long is replaced by a new one, because TCP's own retries come at ever longer intervals. */
#define PROBE_PERIOD_MS 1000
#define QUIET_MAX_MS    2500
/* A replica that has owed an answer for so long loses its reads to its primary. */
#define REPLICA_LATE_MS 150

static const char why_silent[] = "the primary does not answer on its client port";

time_ms contact_quiet_ms(const struct node *node)
{
    return MIN(proxy_timeout_ms(node) / 2, (time_ms)QUIET_MAX_MS);
}

void contact_drop_hops(struct node *node, struct proxy_peer *peer, const char *why)
{
    LIST_EACH(&peer->hops, struct proxy_hop, hop, in_peer) proxy_hop_drop(node, hop, why);
}

/* ---- members that answer, but run nothing ---- */

void contact_note_refusal(struct node *node, struct proxy_peer *peer)
{
    struct refusals *refusals = peer != NULL ? &peer->refusals : &node->proxy->unowned;
    time_ms now_ms = node->clock.now_ms;
    if (refusals->first_ms == 0 || now_ms - refusals->last_ms > proxy_timeout_ms(node))
        refusals->first_ms = now_ms;
    refusals->last_ms = now_ms;
}

bool contact_is_lost(const struct node *node, const struct proxy_peer *peer)
{
    const struct refusals *refusals = peer != NULL ? &peer->refusals : &node->proxy->unowned;
    time_ms timeout_ms = proxy_timeout_ms(node);
    if (peer != NULL && peer->silent_ms != 0 && node_waited_ms(node, peer->silent_ms) >= timeout_ms)
        return true;
    return refusals->first_ms != 0 && node->clock.now_ms - refusals->last_ms <= timeout_ms &&
           node_waited_ms(node, refusals->first_ms) >= timeout_ms;
}

/* ---- probes ---- */

static void probe_opened(struct node *node, struct proxy_hop *probe)
{
}

static bool probe_take(struct node *node, struct proxy_hop *probe, struct bytes reply)
{
    return false;
}

static void probe_ended(struct node *node, struct proxy_hop *probe, enum hop_end end,
                        const char *why)
{
    if (!probe->link->is_up) probe->peer->accepts = false;
    probe->peer->probe = NULL;
}

static const struct hop_user probe_hops = { probe_opened, probe_take, NULL, probe_ended };

/* Whether the member's probe can tell nothing more. A probe asks only one question, by opening. An
 * open one must therefore go even if the member owes a new answer, or nothing would ask for it. */
static bool is_probe_spent(const struct proxy_peer *peer, bool is_next_due)
{
    bool has_answer = peer->probe->phase == HOP_OPEN;
    COVERAGE_MARK("question-after-answered-probe", has_answer && peer->silent_ms != 0);
    return has_answer || peer->silent_ms == 0 || (is_next_due && !peer->probe->link->is_up);
}

static void probe_if_due(struct node *node, struct proxy_peer *peer, bool is_urgent)
{
    bool is_due = is_urgent || (peer->silent_ms != 0 &&
                                node_waited_ms(node, peer->silent_ms) >= PROBE_AFTER_MS &&
                                node_waited_ms(node, peer->probed_ms) >= PROBE_PERIOD_MS);
    if (peer->probe != NULL && is_probe_spent(peer, is_due)) proxy_hop_drop(node, peer->probe, "");
    if (!is_due || peer->probe != NULL || node->clock.now_ms < peer->retry_ms) return;
    const char *why;
    peer->probed_ms = node->clock.now_ms;
    peer->probe = proxy_hop_create(node, peer, NULL, &why);
    if (peer->probe != NULL) peer->probe->user = &probe_hops;
    /* This node may be unable to open the test connection, for lack of a free connection or an
     * authentication key. That says nothing about the member, so do not count it as silent. */
    if (peer->probe == NULL && !peer->is_silent_on_bus) peer->silent_ms = 0;
}

/* Whether the proxy expects anything from the member: a reply, or invalidations for a client's
 * cache, which even an idle hop may bring. */
static bool is_awaited(const struct proxy_peer *peer)
{
    LIST_EACH(&peer->hops, struct proxy_hop, hop, in_peer)
    {
        if (!list_is_empty(&hop->sent) || hop->guards_cache) return true;
    }
    return false;
}

/* Checks on a member that has been quiet. While any member is late in answering, the voters are
 * pinged too, because it may be this node that is cut off. */
static void ask_if_quiet(struct node *node, struct proxy_peer *peer, bool is_voter)
{
    if (peer->silent_ms != 0) return;
    if (node_waited_ms(node, MAX(peer->heard_ms, peer->looked_ms)) < contact_quiet_ms(node)) return;
    bool is_witness_of_cut = is_voter && node->proxy->has_late_member;
    if (is_witness_of_cut || !list_is_empty(&peer->hops)) peer->looked_ms = node->clock.now_ms;
    if (is_witness_of_cut) peer->wants_ping = true;
    if (is_witness_of_cut || is_awaited(peer)) proxy_peer_note_question(peer, node->clock.now_ms);
}

static bool has_reads_for_primary(const struct proxy_hop *hop)
{
    return hop->stands_for != 0 && !list_is_empty(&hop->sent);
}

/* A query may take long, so a quiet replica is asked before its reads are taken away. Returns
 * whether it must be probed now. */
static bool watch_replica(struct node *node, struct proxy_peer *peer)
{
    if (peer->outstanding_count == 0 || peer->slot_count > 0) return false;
    bool is_late = peer->silent_ms != 0 && node_waited_ms(node, peer->silent_ms) >= REPLICA_LATE_MS;
    bool is_awaited = false;
    LIST_EACH(&peer->hops, struct proxy_hop, hop, in_peer)
    {
        if (!has_reads_for_primary(hop)) continue;
        is_awaited = true;
        if (is_late) proxy_hop_drop(node, hop, "the replica does not answer");
    }
    if (!is_awaited || peer->silent_ms != 0 ||
        node_waited_ms(node, MAX(peer->heard_ms, peer->busy_ms)) < PROBE_AFTER_MS)
        return false;
    proxy_peer_note_question(peer, node->clock.now_ms);
    return true;
}

/* When a member has restarted or answers on the bus again, its silence and refused connections are
 * forgotten. So it is tried again at once, and requests wait for it again. */
static void follow_bus(struct node *node, struct proxy_peer *peer, size_t index, bool has_restarted)
{
    time_ms since_ms = cluster_peer_silent_ms(node->cluster, index);
    bool is_silent = since_ms != 0 && node_waited_ms(node, since_ms) >= VERDICT_LATE_MS;
    if (has_restarted || (peer->is_silent_on_bus && !is_silent)) {
        peer->silent_ms = peer->probed_ms = 0;
        peer->refusals = (struct refusals){ 0 };
    }
    peer->is_silent_on_bus = is_silent;
    if (is_silent && peer->heard_ms <= since_ms) proxy_peer_note_question(peer, since_ms);
    /* A node that does not answer on the cluster bus may still answer the proxy's requests. If it
     * has done so, the proxy's timeout for that node starts only now, and its next reply cancels
     * that timeout. */
    if (is_silent) proxy_peer_note_question(peer, node->clock.now_ms);
}

/* ---- the review ---- */

static const char *why_doubted(const struct cluster_peer_view *view)
{
    bool is_doubted = view->flags & (NODE_PFAIL | NODE_FAIL | NODE_HANDSHAKE);
    return is_doubted ? "the primary does not answer" : NULL;
}

static const char *why_not_used(struct proxy_peer *peer, const struct cluster_peer_view *view,
                                const struct metadata *metadata)
{
    if (why_doubted(view) != NULL || peer->slot_count == 0) return why_doubted(view);
    const struct metadata_shard *shard =
        metadata != NULL ? metadata_shard_of(metadata, &peer->id) : NULL;
    if (shard == NULL || !node_id_equal(&shard->primary.node, &peer->id))
        return "the voters have not confirmed the primary";
    /* A new primary has not refused anything yet. */
    bool is_new = peer->tenure.version != shard->primary.version;
    COVERAGE_MARK("new-primary-after-outage", is_new && peer->refusals.first_ms != 0);
    if (is_new) peer->refusals = (struct refusals){ 0 };
    /* The bus tells a process only with its first PONG after the handshake. */
    if (peer->incarnation == 0) peer->incarnation = shard->primary.incarnation;
    peer->tenure = (struct shard_tenure){ shard->id, shard->primary.version };
    return shard->state == SHARD_SERVING ? NULL : "the primary is being replaced";
}

static void drop_stale_hops(struct node *node, struct proxy_peer *peer)
{
    LIST_EACH(&peer->hops, struct proxy_hop, hop, in_peer)
    {
        time_ms since_ms = MAX(hop->active_ms, peer->emptied_ms);
        bool is_idle = list_is_empty(&hop->sent);
        /* A proxy connection (hop) may have been opened before the bus reported which process the
         * member runs (its incarnation). Assume that it leads to the present process. Do not assume
         * that for a quiet hop on which a client's cache depends, since it may lead to an earlier
         * process. */
        bool is_doubted =
            hop->guards_cache && node_waited_ms(node, hop->active_ms) >= PROBE_AFTER_MS;
        if (hop->incarnation == 0 && !is_doubted) hop->incarnation = peer->incarnation;
        /* Drop a hop to an earlier process of the member. A host that reboots quickly is never
         * marked as failed, and has not closed its old connections. */
        if (hop->incarnation != peer->incarnation) {
            proxy_hop_drop(node, hop, "the primary has restarted");
        } else if (peer->slot_count == 0 && is_idle && hop->is_tracking) {
            proxy_hop_drop(node, hop, "the primary has changed");
        } else if (peer->slot_count == 0 && !is_idle && hop->stands_for == 0 &&
                   node_waited_ms(node, since_ms) >= SILENCE_MS) {
            proxy_peer_note_question(peer, MAX(since_ms, peer->heard_ms));
            proxy_hop_drop(node, hop, "the former primary does not answer");
        }
    }
}

static void give_up(struct node *node, struct proxy_peer *peer)
{
    LIST_EACH(&peer->hops, struct proxy_hop, hop, in_peer)
    {
        if (hop == peer->probe) continue;
        proxy_hop_drop(node, hop, peer->why_no_part != NULL ? peer->why_no_part : why_silent);
    }
}

/* Decides whether the proxy treats the peer as failed. A primary that is only PFAIL is first given
 * the proxy's timeout, because other nodes may still reach it. */
static void note_suspicion(struct node *node, struct proxy_peer *peer, uint16_t flags)
{
    bool is_suspected = flags & NODE_PFAIL;
    if (!is_suspected || peer->suspected_ms == 0)
        peer->suspected_ms = is_suspected ? node->clock.now_ms : 0;
    bool is_awaited =
        peer->slot_count > 0 && node_waited_ms(node, peer->suspected_ms) < proxy_timeout_ms(node);
    peer->is_failed = flags & NODE_FAIL || (is_suspected && !is_awaited);
}

/* Whether a primary is known to be unable to serve, from facts that every node has without sending
 * it a request. That includes a restarted primary whose new process is not in the metadata yet: the
 * voters confirm that process only after it has loaded its data. */
static bool is_away(const struct proxy_peer *peer, const struct metadata *metadata)
{
    if (peer->why_not != NULL || peer->is_silent_on_bus) return true;
    const struct metadata_shard *shard = metadata_shard_of(metadata, &peer->id);
    ensure(shard != NULL); /* why_not_used has already checked that the peer has a shard */
    return peer->incarnation != 0 && shard->primary.incarnation != peer->incarnation;
}

/* Notes whether a primary has been unavailable for so long that requests for it begin to fail, here
 * or at another proxy. Another proxy may have noticed the outage a little earlier, so this node
 * waits less than the whole proxy-timeout. */
static void follow_outage(struct node *node, struct proxy_peer *peer,
                          const struct metadata *metadata)
{
    if (peer->slot_count == 0 || !is_away(peer, metadata))
        peer->away_ms = 0;
    else if (peer->away_ms == 0)
        peer->away_ms = peer->silent_ms != 0 ? peer->silent_ms : node->clock.now_ms;
    bool is_long =
        peer->away_ms != 0 && node_waited_ms(node, peer->away_ms) >= proxy_timeout_ms(node) * 4 / 5;
    bool has_outage = is_long || contact_is_lost(node, peer);
    peer->is_outage_new |= has_outage && !peer->has_outage;
    peer->has_outage = has_outage;
}

static void review_peer(struct node *node, struct proxy_peer *peer, size_t index,
                        const struct group_view *group)
{
    const struct metadata *metadata = group->metadata;
    struct cluster_peer_view view;
    cluster_peer_view(node->cluster, index, &view);
    peer->is_witness = view.is_witness;
    peer->is_voter = view.is_voter;
    peer->why_not = why_not_used(peer, &view, metadata);
    peer->why_no_part = group->mode == MODE_CONSENSUS ? peer->why_not : why_doubted(&view);
    peer->lacks_search = cluster_peer_lacks_search(node->cluster, index);
    note_suspicion(node, peer, view.flags);
    bool has_restarted = view.incarnation != 0 && view.incarnation != peer->incarnation;
    if (has_restarted) peer->incarnation = view.incarnation;
    /* A hop must learn its process now. After a later restart it would pass for the new one's. */
    bool can_label = peer->has_hop_without_incarnation && view.incarnation != 0;
    if (can_label) peer->has_hop_without_incarnation = false;
    if (!peer->is_myself) {
        follow_bus(node, peer, index, has_restarted);
        ask_if_quiet(node, peer, view.is_voter);
        probe_if_due(node, peer, watch_replica(node, peer));
    }
    peer->verdict = verdict_decide(&(struct verdict_facts){
        .silent_ms = peer->silent_ms == 0 ? 0 : node_waited_ms(node, peer->silent_ms),
        .timeout_ms = proxy_timeout_ms(node),
        .accepts = peer->accepts,
        .is_failed = peer->is_failed,
    });
    follow_outage(node, peer, metadata);
    if (peer->verdict == VERDICT_GONE)
        give_up(node, peer);
    else if (has_restarted || can_label || peer->slot_count == 0)
        drop_stale_hops(node, peer);
}

void contact_review(struct node *node)
{
    struct proxy *proxy = node->proxy;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    bool has_late_member = false;
    copies_review(node);
    for (size_t i = 0; i < proxy->peer_count; i++) {
        ptrdiff_t index = cluster_peer_find(node->cluster, &proxy->peers[i]->id);
        if (index >= 0) review_peer(node, proxy->peers[i], (size_t)index, &group);
        has_late_member |= proxy->peers[i]->verdict != VERDICT_ANSWERS;
    }
    proxy->has_late_member = has_late_member;
    proxy->reviewed_ms = node->clock.now_ms;
}

void contact_send_pings(struct node *node)
{
    for (size_t i = 0; i < node->proxy->peer_count; i++) {
        struct proxy_peer *peer = node->proxy->peers[i];
        if (peer->wants_ping && node->has_begun) bus_ping(node, &peer->id);
        peer->wants_ping = false;
    }
}

bool contact_is_cut_off(const struct proxy *proxy)
{
    unsigned voter_count = 0, unreached_count = 0;
    for (size_t i = 0; proxy->has_late_member && i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        voter_count += peer->is_voter;
        unreached_count +=
            peer->is_voter && peer->is_silent_on_bus && peer->verdict == VERDICT_GONE;
    }
    return unreached_count * 2 > voter_count;
}

const char *contact_why_no_hop(const struct proxy_peer *peer)
{
    if (peer->verdict < VERDICT_SILENT || peer->silent_ms == 0) return NULL;
    return peer->retry_ms != 0 ? peer->failure : why_silent;
}
