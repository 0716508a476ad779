/* The two sites of sites.h: who has which role, and whether both have healed. */
#include "sites.h"

#include "cluster/group_view.h"
#include "cluster/loss_view.h"
#include "cluster/plan_view.h"
#include "cluster/recovery_view.h"
#include "cluster/view.h"
#include "harm.h"
#include "look.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "operator.h"
#include "trace.h"

/* A link to a host without power lasts for repl-timeout, and then both sites may move slots. */
#define HEAL_MS 180000
/* The operator may leave a stop alone for this long, so that each shard decides by itself. */
#define DECIDE_MS 8000

unsigned sites_which(const struct sites *sites, unsigned who)
{
    return (sites->nodes[1] & NODE_BIT(who)) != 0;
}

const char *sites_address(unsigned site)
{
    return site == 0 ? "10.0.2.1" : "10.0.2.2";
}

node_set sites_live(const struct sites *sites, unsigned site)
{
    node_set live = 0;
    NODES_EACH(sites->nodes[site], who)
    live |= sites->deep->nodes[who].has_loaded ? NODE_BIT(who) : 0;
    return live;
}

unsigned sites_route(struct sites *sites, const char *ip)
{
    for (unsigned site = 0; site < 2; site++)
        if (strcmp(ip, sites_address(site)) == 0)
            return harm_draw_node(sites->deep, sites_live(sites, site));
    return node_by_ip(sites->deep, ip);
}

static const struct cluster *cluster_of(const struct sites *sites, unsigned who)
{
    return sites->deep->nodes[who].node->cluster;
}

node_set sites_claimants(const struct sites *sites, unsigned site, unsigned group)
{
    node_set claimants = 0;
    NODES_EACH(sites_live(sites, site), who)
    {
        if (cluster_slot_owners(cluster_of(sites, who))[sites->groups[group].slot] == 0)
            claimants |= NODE_BIT(who);
    }
    return claimants;
}

unsigned sites_primary(const struct sites *sites, unsigned site, unsigned group)
{
    NODES_EACH(sites_claimants(sites, site, group), who)
    {
        if (sites_serves(sites, who)) return who;
    }
    return DEEP_NOBODY;
}

bool sites_serves(const struct sites *sites, unsigned who)
{
    struct cluster_status status;
    struct transfer_view transfer;
    cluster_status(cluster_of(sites, who), &status);
    return status.serves && lease_allows_writes(status.lease_until_ms, sites->deep->now_ms) &&
           !status.manual_failover_runs &&
           !cluster_transfer_view(cluster_of(sites, who), &transfer);
}

struct standby_view sites_view(const struct sites *sites, unsigned who)
{
    struct standby_view view;
    standby_look(sites->deep->nodes[who].node, &view);
    return view;
}

bool sites_has_role(const struct sites *sites, unsigned who, const char *role)
{
    return strcmp(sites_view(sites, who).role, role) == 0;
}

unsigned sites_stopped_primary(const struct sites *sites, unsigned group)
{
    unsigned who = sites_primary(sites, 1 - sites->active, group);
    bool has_stopped = who != DEEP_NOBODY && sites_has_role(sites, who, "standby") &&
                       sites_view(sites, who).state == STANDBY_STOPPED;
    return has_stopped ? who : DEEP_NOBODY;
}

/* ---- healing ---- */

static const char *why_not_in_cluster(struct sites *sites, unsigned who)
{
    const struct deep_node *shell = &sites->deep->nodes[who];
    if (!node_shell_runs(shell) || !shell->has_loaded || shell->node->is_stopping)
        return "does not run";
    struct group_view view;
    struct cluster_status status;
    cluster_group_view(shell->node->cluster, &view);
    cluster_status(shell->node->cluster, &status);
    if (!view.is_member || !view.has_quorum || !status.is_ok) return "is in no working cluster";
    if (view.voters_reachable < MAX(view.voter_count, 3)) return "misses voters";
    if (slot_jobs_run(&shell->node->migrations->jobs)) return "moves slots";
    if (!look_is_primary(sites->deep, who) && !look_is_attached(sites->deep, who))
        return "has no stream from its primary";
    if (!node_id_equal(&view.leader, &shell->id)) return NULL;
    struct plan *plan = cluster_plan(shell->node->cluster);
    bool has_work = plan != NULL && plan->state == SHAPE_CHANGING;
    plan_destroy(plan);
    return has_work ? "does not come to the end of its plan" : NULL;
}

static const char *why_not_in_pair(struct sites *sites, unsigned who)
{
    if (!sites->is_paired) return NULL;
    if (!sites_has_role(sites, who,
                        sites_which(sites, who) == sites->active ? "active" : "standby"))
        return "has the wrong role";
    struct standby_view view = sites_view(sites, who);
    if (view.generation != sites_view(sites, 0).generation) return "has another generation than n0";
    if (cluster_peer_slot_count(cluster_of(sites, who), 0) == 0) return NULL;
    if (view.state != STANDBY_STREAMING) return "is not streaming";
    return view.age_ms == STANDBY_AGE_UNKNOWN || view.age_ms > 2000 ? "reports an old copy" : NULL;
}

static const char *why_not_equal(struct sites *sites, unsigned who)
{
    struct deep *deep = sites->deep;
    unsigned site = sites_which(sites, who);
    for (unsigned group = 0; group < SITES_GROUPS; group++) {
        unsigned source = sites_primary(sites, sites->active, group);
        unsigned primary = sites_primary(sites, site, group);
        if (source == DEEP_NOBODY || primary == DEEP_NOBODY) return "misses a slot's primary";
        if (who == primary && look_replicas(deep, who) == 0) return "has no replica";
        if (who == source && sites->groups[group].served[site] == 0) return "gets no writes";
        if (!sites->is_paused || (!sites->is_paired && site != sites->active)) continue;
        bool is_copy = who == primary || look_primary_of(deep, who) == primary;
        for (unsigned key = 0; key < SITES_KEY_COUNT; key++) {
            const char *name = sites->groups[group].keys[key];
            struct bytes expected = is_copy ? look_value(deep, source, name) : BYTES_EMPTY;
            if (!bytes_equal(look_value(deep, who, name), expected))
                return is_copy ? "has other data than the active primary" : "keeps foreign keys";
        }
    }
    return NULL;
}

static const char *why_unhealthy(struct sites *sites, unsigned *who)
{
    /* Each check may assume that the earlier ones have passed at all nodes. */
    static const char *(*const checks[])(
        struct sites *, unsigned) = { why_not_in_cluster, why_not_in_pair, why_not_equal };
    for (size_t i = 0; i < COUNT_OF(checks); i++)
        for (*who = 0; *who < sites->deep->node_count; ++*who) {
            const char *why = checks[i](sites, *who);
            if (why != NULL) return why;
        }
    return NULL;
}

static void accept_loss(struct sites *sites, unsigned site)
{
    unsigned who = harm_draw_node(sites->deep, sites_live(sites, site));
    if (who != DEEP_NOBODY &&
        cluster_recovery_wait(cluster_of(sites, who)).reason == RECOVERY_DATA_LOST)
        operator_call(sites->deep, who, "CLUSTER SERVE-EMPTY");
}

void sites_restart(struct sites *sites)
{
    for (unsigned who = 0; who < sites->deep->node_count; who++) deep_start(sites->deep, who);
    for (unsigned site = 0; site < 2; site++)
        if (sites->has_lost_shard[site]) accept_loss(sites, site);
}

/* Whether the active site has recorded a loss, or has restarted a node whose files may lack
 * writes. */
static bool may_have_gone_back(const struct sites *sites)
{
    NODES_EACH(sites->nodes[sites->active], who)
    {
        const struct deep_node *shell = &sites->deep->nodes[who];
        if (shell->has_loaded &&
            cluster_all_losses(shell->node->cluster)->count != sites->audited[who].loss_count)
            return true;
        if (shell->incarnation != sites->audited[who].incarnation && !sites->is_crash_only &&
            (!shell->has_loaded || look_is_primary(sites->deep, who)))
            return true;
    }
    return sites->has_old_disks;
}

/* The data that a stopped standby has kept must all be there after its promotion. */
static void promote_stopped(struct sites *sites, unsigned who)
{
    unsigned standby = 1 - sites->active;
    for (unsigned i = 0; i < SITES_GROUPS; i++)
        if (sites_stopped_primary(sites, i) != DEEP_NOBODY)
            sites->groups[i].required = sites->groups[i].served[standby];
    sites->is_promoted = true;
    sites->is_switching = false;
    sites->active = standby;
    for (unsigned tries = 0; tries < 20; tries++) {
        if (operator_call(sites->deep, who, "CLUSTER STANDBY PROMOTE")) return;
        deep_run(sites->deep, 1000);
    }
}

static void end_stop(struct sites *sites)
{
    struct deep *deep = sites->deep;
    unsigned stopped = DEEP_NOBODY, group = 0;
    while (group < SITES_GROUPS && (stopped = sites_stopped_primary(sites, group)) == DEEP_NOBODY)
        group++;
    if (stopped == DEEP_NOBODY || sites->stopped_ms == 0) {
        sites->stopped_ms = stopped == DEEP_NOBODY ? 0 : deep->now_ms;
        return;
    }
    unsigned active = sites_primary(sites, sites->active, group);
    if (sites->choice != FOLLOWS_AT_ONCE && deep->now_ms - sites->stopped_ms < DECIDE_MS) return;
    if (active == DEEP_NOBODY) return;
    if (!sites_has_role(sites, active, "active") ||
        sites_view(sites, active).generation != sites_view(sites, stopped).generation)
        return;
    if (!may_have_gone_back(sites))
        deep_violate(deep, "needless stop: n%u keeps its copy, but no shard has gone back",
                     stopped);
    COVERAGE_MARK("stopped-standby-is-promoted", sites->choice == PROMOTES_LATER);
    COVERAGE_MARK("stopped-standby-follows", sites->choice != PROMOTES_LATER);
    sites->stopped_ms = 0;
    if (sites->choice == PROMOTES_LATER) {
        promote_stopped(sites, stopped);
        return;
    }
    sites->is_told_to_follow = true;
    operator_call(deep, active, "CLUSTER STANDBY PROMOTE");
}

static void await_health(struct sites *sites)
{
    struct deep *deep = sites->deep;
    for (time_ms until_ms = deep->now_ms + HEAL_MS; deep_violation(deep) == NULL;) {
        unsigned who;
        sites_restart(sites);
        end_stop(sites);
        deep_run(deep, 200);
        const char *why = why_unhealthy(sites, &who);
        if (why == NULL) return;
        if (deep->now_ms >= until_ms) deep_violate(deep, "no catch-up: n%u %s", who, why);
    }
}

void sites_heal_and_audit(struct sites *sites)
{
    trace_note(sites->deep, "healing");
    deep_heal(sites->deep);
    await_health(sites);
    sites->is_paused = true;
    await_health(sites);
    sites->is_paused = sites->is_switching = sites->is_promoted = false;
    sites->has_lost_shard[0] = sites->has_lost_shard[1] = sites->has_old_disks = false;
    sites->has_moved_slots = sites->is_crash_only = sites->is_told_to_follow = false;
    sites->choice = FOLLOWS_AT_ONCE;
    sites->writes_before_loss = 0;
    NODES_EACH(sites_live(sites, 0) | sites_live(sites, 1), who)
    {
        sites->audited[who].incarnation = sites->deep->nodes[who].incarnation;
        sites->audited[who].loss_count = cluster_all_losses(cluster_of(sites, who))->count;
    }
    for (struct sites_group *group = sites->groups; group < sites->groups + SITES_GROUPS; group++) {
        group->required = group->served[sites->active];
        group->may_be_empty = !sites->is_paired;
        group->must_be_kept = false;
    }
}
