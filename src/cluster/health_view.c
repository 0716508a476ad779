/* Reads from the cluster core the facts by which the cluster's health is judged. Changes
 * nothing. */
#include "cluster/health_view.h"

#include "base/error_text.h"
#include "cluster/failover_view.h"
#include "cluster/group_view.h"
#include "cluster/liveness/rules.h"
#include "cluster/loss_view.h"
#include "cluster/recovery_view.h"
#include <stdio.h>

/* The cluster's health is not reported as "ok" while a voter has yet to be heard. This wait ends
 * after this many node timeouts, so that a voter that keeps restarting cannot prolong it for
 * ever. */
#define UNHEARD_TIMEOUTS_MAX 3

/* Whether the cluster lacks a quorum. A node that waits to be admitted knows no voters, so it
 * relies on what the members report. */
static bool lacks_quorum(const struct cluster *cluster)
{
    struct group_view group;
    cluster_group_view(cluster, &group);
    if (group.is_applicant && !group.hears_leader) return true;
    return cluster->is_in_minority || (group.mode == MODE_CONSENSUS && !group.has_quorum);
}

static enum problem_kind exclusion_of(const struct cluster_status *status)
{
    if (status->serves) return PROBLEM_NONE;
    if (strcmp(status->why_not, why_duplicate_id) == 0) return PROBLEM_DUPLICATE;
    if (strcmp(status->why_not, why_removed) == 0) return PROBLEM_REMOVED;
    return strcmp(status->why_not, why_not_admitted) == 0 ? PROBLEM_NOT_ADMITTED : PROBLEM_NONE;
}

static bool is_new(const struct cluster *cluster, const struct link *link, time_ms grace_ms)
{
    return link != NULL && link->state == LINK_READY &&
           cluster->now_ms - link->created_ms <= cluster->options.node_timeout_ms + grace_ms;
}

/* Whether a voter has only just started. Such a voter needs a node timeout to suspect a missing
 * node, and a moment to report it. Until then, the lack of a FAIL mark does not mean that others
 * hear the missing node. */
static bool has_new_voter(const struct cluster *cluster, time_ms timeout_ms)
{
    VOTERS_EACH(cluster, peer) if (is_new(cluster, peer->inbound, timeout_ms)) return true;
    return false;
}

/* Whether a peer's health report may still be on its way. The report arrives before the first PONG
 * on this node's outbound link, but the peer may be heard on other links earlier. The report is
 * then expected only while those links are new, since the outbound link may never work. */
static bool is_report_due(const struct cluster *cluster, const struct peer *peer, bool is_voter_new)
{
    if (peer->outbound != NULL && peer->outbound->has_pong) return false;
    time_ms unheard_max_ms = UNHEARD_TIMEOUTS_MAX * cluster->options.node_timeout_ms;
    bool is_unheard = peer->answered_ms == 0;
    if (is_unheard && is_voter_new && cluster->now_ms - peer->created_ms <= unheard_max_ms)
        return true;
    return is_new(cluster, peer->inbound, 0) || is_new(cluster, peer->heartbeat.link, 0);
}

static bool shares_address(const struct cluster *cluster, const struct peer *probe)
{
    PEERS_EACH(cluster, peer)
    {
        if (peer != probe && peer->address.bus_port == probe->address.bus_port &&
            strcmp(peer->address.ip, probe->address.ip) == 0)
            return true;
    }
    return false;
}

static struct health_node describe(const struct cluster *cluster, const struct peer *peer,
                                   time_ms timeout_ms, bool is_voter_new)
{
    struct health_node node = { .name = event_peer(peer),
                                .primary = peer->primary != NULL ? peer->primary->index : -1,
                                .slot_count = peer->slot_count,
                                .is_eir = peer->is_eir,
                                .is_outdated = peer_is_outdated(cluster, peer),
                                .is_connected = peer_is_connected(peer),
                                .has_replica = peer->replica_count > 0 };
    node.name.id = peer->id.hex;
    if (peer->flags & NODE_HANDSHAKE) {
        /* The probe of a seed is no further node if a member has that address. */
        if (node.is_outdated) node.is_outdated = !shares_address(cluster, peer);
        node.contact_ms = peer->created_ms;
    }
    if (peer == cluster->me || (peer->flags & NODE_HANDSHAKE)) return node;
    bool is_silent = peer->ping_sent_ms != 0 && cluster->now_ms - peer->ping_sent_ms > timeout_ms;
    node.contact = peer_is_failed(peer)             ? CONTACT_FAILED
                   : failure_is_down(cluster, peer) ? CONTACT_CRASHED
                   : peer_is_suspect(peer)          ? CONTACT_SUSPECTED
                   : peer->answered_ms == 0         ? CONTACT_UNHEARD
                   : is_silent                      ? CONTACT_SILENT
                                                    : CONTACT_HEARD;
    node.is_report_due = is_report_due(cluster, peer, is_voter_new);
    node.contact_ms = peer->evidence.closed_ms != 0 ? peer->evidence.closed_ms
                      : peer->ping_sent_ms != 0     ? peer->ping_sent_ms
                                                    : MAX(peer->failed_ms, peer->created_ms);
    node.failed_ms = MAX(peer->failed_ms, peer->created_ms);
    return node;
}

static void add_losses(struct health_facts *facts, const struct cluster *cluster)
{
    facts->loss_count = cluster_loss_count(cluster);
    if (facts->loss_count == 0) return;
    facts->losses = memory_alloc_zero(facts->loss_count * sizeof(*facts->losses));
    for (size_t i = 0; i < facts->loss_count; i++) {
        const struct loss_record *record = cluster_loss_at(cluster, i);
        struct health_loss *loss = &facts->losses[i];
        loss->slots = &record->slots;
        loss->since_ms = cluster->now_ms - MAX(cluster->wall_ms - record->wall_ms, 0);
        if (record->given_up_count > 0)
            loss->given_up = cluster_event_node(cluster, record->given_up);
    }
}

void health_facts_init(struct health_facts *facts, const struct cluster *cluster)
{
    struct cluster_status status;
    cluster_status(cluster, &status);
    time_ms silence_ms = cluster->terms.silence_ms > 0 ? cluster->terms.silence_ms
                                                       : cluster->options.silence_timeout_ms;
    time_ms node_timeout_ms = cluster->options.node_timeout_ms;
    *facts = (struct health_facts){
        .timeout_ms = silence_ms > 0 ? MIN(silence_ms, node_timeout_ms) : node_timeout_ms,
        .nodes = memory_alloc(cluster->peer_count * sizeof(*facts->nodes)),
        .node_count = cluster->peer_count,
        .requires_full_coverage = cluster->options.require_full_coverage,
        .is_refusing = !status.is_ok || !status.serves,
        .exclusion = exclusion_of(&status),
        .lacks_quorum = lacks_quorum(cluster),
    };
    bool is_voter_new = has_new_voter(cluster, facts->timeout_ms);
    PEERS_EACH(cluster, peer)
    facts->nodes[peer->index] = describe(cluster, peer, facts->timeout_ms, is_voter_new);
    add_losses(facts, cluster);
}

void health_facts_fini(struct health_facts *facts)
{
    memory_free(facts->nodes);
    memory_free(facts->losses);
}

void cluster_health_report(const struct cluster *cluster, struct health_report *report)
{
    static const enum problem_kind kinds[RECOVERY_REASON_COUNT] = {
        [RECOVERY_NEEDS_QUORUM] = PROBLEM_CUT_OFF,
        [RECOVERY_AWAITS_LOADING] = PROBLEM_AWAITS_LOADING,
        [RECOVERY_AWAITS_NODE] = PROBLEM_AWAITS_NODE,
        [RECOVERY_DATA_LOST] = PROBLEM_DATA_LOST,
        [RECOVERY_NO_FAILOVER] = PROBLEM_NO_FAILOVER,
        [RECOVERY_PROMOTES] = PROBLEM_PROMOTES,
    };
    struct cluster_status status;
    cluster_status(cluster, &status);
    struct recovery_wait wait = cluster_recovery_wait(cluster);
    const struct peer *primary = cluster->me->primary;
    *report = (struct health_report){ .until_ms = TIME_NEVER };
    if (wait.reason != RECOVERY_NONE && !cluster->is_duplicate_id) {
        report->kind = kinds[wait.reason];
        report->awaited = wait.node;
        report->until_ms = wait.until_ms;
    } else if (!status.serves) {
        report->kind = PROBLEM_NOT_SERVING;
        (void)snprintf(report->text, sizeof(report->text), "%s", status.why_not);
    } else if (primary != NULL && (peer_is_failed(primary) || failure_is_down(cluster, primary))) {
        struct failover_verdict verdict = cluster_failover_verdict(cluster, primary->index);
        report->kind = PROBLEM_NOT_REPLACED;
        report->until_ms = verdict.until_ms;
        (void)snprintf(report->text, sizeof(report->text), "%s", verdict.text);
    } else if (!status.is_ok) {
        report->kind = cluster->is_in_minority ? PROBLEM_CUT_OFF : PROBLEM_SEES_DOWN;
    }
}
