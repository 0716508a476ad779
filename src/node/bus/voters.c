/* The voters service: logs how many node failures the cluster can survive, as survival.c computes
 * from the cluster view.
 *
 * A result is logged only when it has held for a while. Otherwise every restart and every step of
 * forming a cluster would add lines that are out of date when they are read. */
#include "node/bus/voters.h"

#include "base/memory.h"
#include "cluster/health_view.h"
#include "cluster/in_sync_view.h"
#include "cluster/view.h"
#include "node/bus/health_watch.h"
#include "node/core/events.h"
#include "node/core/state.h"

/* The interval between checks of which failures the cluster would survive. They are infrequent
 * because each takes a walk over all nodes. */
#define LOOK_PERIOD_MS 2000
#define STABLE_MS      6000

struct voters_log {
    time_ms next_look_ms;
    time_ms seen_since_ms;
    char seen[EVENT_TEXT_MAX], logged[EVENT_TEXT_MAX];
};

static bool is_up(const struct node *node, size_t index)
{
    return !(cluster_peer_flags(node->cluster, index) & (NODE_PFAIL | NODE_FAIL));
}

enum voter_state voters_state_of(const struct node *node, const struct group_view *group,
                                 size_t index)
{
    if (group->mode != MODE_CONSENSUS) {
        if (cluster_peer_slot_count(node->cluster, index) == 0) return VOTER_NOT;
        return is_up(node, index) ? VOTER_REACHABLE : VOTER_UNREACHABLE;
    }
    for (unsigned i = 0; i < group->voter_count; i++)
        if (node_id_equal(&group->voters[i].id, cluster_peer_id(node->cluster, index)))
            return group->voters[i].is_reachable ? VOTER_REACHABLE : VOTER_UNREACHABLE;
    return VOTER_NOT;
}

static ptrdiff_t find_owner(const struct node *node, size_t index,
                            const struct cluster_peer_view *peer)
{
    if (peer->slot_count > 0) return (ptrdiff_t)index;
    ptrdiff_t primary = cluster_peer_primary(node->cluster, index);
    if (primary < 0 || cluster_peer_slot_count(node->cluster, (size_t)primary) == 0) return -1;
    if (peer->is_unsynced) return -1;
    /* Unlike Eir, a Valkey replica does not announce whether it could stand for election. Assume
     * that it could, unless it is known to lack data. */
    return peer->may_succeed && (peer->is_eir || !peer->lacks_data) ? primary : -1;
}

/* Describes a node for survival_judge, which works out what failures the cluster can survive. The
 * node counts as up while it is in contact. The FAIL flag would be too late: a crashed replica gets
 * it only after the node timeout. */
static struct survival_node describe(const struct node *node, const struct group_view *group,
                                     const struct health_facts *health, size_t index)
{
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, index, &peer);
    enum voter_state state = voters_state_of(node, group, index);
    const struct health_report *report = health->nodes[index].report;
    struct survival_node described = {
        .name = cluster_event_node(node->cluster, cluster_peer_id(node->cluster, index)),
        .zone = peer.zone,
        .is_voter = state != VOTER_NOT,
        .is_up = state != VOTER_UNREACHABLE && health->nodes[index].contact < CONTACT_SILENT,
        .cannot_save = report != NULL && report->cannot_save,
        .has_disk_error = report != NULL && report->kind == PROBLEM_CANNOT_SAVE,
        .owner = health_find_unacked(health, index) != NULL ? -1 : find_owner(node, index, &peer),
    };
    /* A replica that cannot save cannot replace its primary, because a successor serves only when
     * it has saved its new role. */
    if (described.cannot_save && peer.slot_count == 0) described.owner = -1;
    if (described.name.host == NULL) described.name.host = "";
    return described;
}

void voters_judge_survival(const struct node *node, struct survival *survival)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    size_t count = cluster_peer_count(node->cluster);
    struct survival_node *nodes = memory_alloc((count + VOTERS_MAX) * sizeof(*nodes));
    struct health_facts health;
    health_watch_facts_init(node, &health);
    for (size_t i = 0; i < count; i++) nodes[i] = describe(node, &group, &health, i);
    health_facts_fini(&health);
    for (size_t i = 0; i < count; i++) {
        /* A replica also sets the flag when it stops, so ignore replicas that are down. */
        if (!nodes[i].is_up || !(cluster_peer_flags(node->cluster, i) & NODE_NOFAILOVER)) continue;
        ptrdiff_t primary = cluster_peer_primary(node->cluster, i);
        if (primary >= 0) nodes[primary].has_no_failover_replica = true;
    }
    /* The metadata may name voters of which gossip has not told yet. */
    for (unsigned i = 0; group.mode == MODE_CONSENSUS && i < group.voter_count; i++)
        if (cluster_peer_find(node->cluster, &group.voters[i].id) < 0)
            nodes[count++] = (struct survival_node){
                .name = { .id = group.voters[i].id.hex, .host = "" },
                .zone = "",
                .is_voter = true,
                .owner = -1,
            };
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    struct in_sync_view in_sync;
    cluster_in_sync_view(node->cluster, &in_sync);
    struct survival_facts facts = {
        .is_down_for_slots =
            status.slots_assigned < SLOT_COUNT && node->config->cluster_require_full_coverage,
        .nodes = nodes,
        .count = count,
        .sync_copies = in_sync.copies,
        .is_classic = group.mode != MODE_CONSENSUS,
        .advises_consensus =
            group.mode == MODE_CLASSIC && node->config->cluster_consensus != CONFIG_CONSENSUS_YES,
    };
    if (node->config->min_replicas_max_lag_s > 0)
        facts.replicas_min = (unsigned)node->config->min_replicas_to_write;
    survival_judge(&facts, survival);
    memory_free(nodes);
}

unsigned voters_count_successors(const struct node *node, size_t primary)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    struct health_facts health;
    health_watch_facts_init(node, &health);
    unsigned count = 0;
    for (size_t i = 0; i < cluster_peer_count(node->cluster); i++) {
        if (cluster_peer_primary(node->cluster, i) != (ptrdiff_t)primary) continue;
        struct survival_node replica = describe(node, &group, &health, i);
        count += replica.is_up && replica.owner == (ptrdiff_t)primary;
    }
    health_facts_fini(&health);
    return count;
}

static void log_survival(struct node *node)
{
    struct voters_log *log = service_state(node, &voters_service);
    time_ms now_ms = node->clock.now_ms;
    if (now_ms < log->next_look_ms || cluster_peer_count(node->cluster) == 1) return;
    log->next_look_ms = now_ms + LOOK_PERIOD_MS;
    struct survival survival;
    voters_judge_survival(node, &survival);
    if (strcmp(survival.clause, log->seen) != 0) {
        memcpy(log->seen, survival.clause, sizeof(log->seen));
        log->seen_since_ms = now_ms;
    }
    if (now_ms - log->seen_since_ms < STABLE_MS || strcmp(log->seen, log->logged) == 0) return;
    memcpy(log->logged, log->seen, sizeof(log->logged));
    node_emit(node, EVENT_SURVIVAL_CHANGED, .cause = log->logged);
}

static void voters_cron(struct node *node)
{
    if (node->cluster == NULL) return;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    if (group.mode == MODE_CONSENSUS && group.has_quorum) node->quorum_ms = node->clock.now_ms;
    if (node->has_begun && !node->is_stopping) log_survival(node);
}

const struct service voters_service = {
    .name = "voters",
    .size = sizeof(struct voters_log),
    .turn[PHASE_CRON] = voters_cron,
};
