/* Queries on the state of simulated nodes (look.h). */
#include "look.h"

#include "cluster/group_view.h"
#include "cluster/plan_view.h"
#include "cluster/view.h"
#include "commits.h"
#include "copies.h"
#include "keyspace/keyspace.h"
#include "ledger.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "repl/replica.h"
#include "types/quicklist.h"

static const struct cluster *cluster_of(const struct deep *deep, unsigned who)
{
    return deep->nodes[who].node->cluster;
}

static bool is_running_member(const struct deep *deep, unsigned who)
{
    return deep_is_up(deep, who) && deep->nodes[who].membership != FOREIGNER;
}

void look_refresh(struct deep *deep, unsigned who)
{
    if (!deep_is_up(deep, who) || cluster_of(deep, who) == NULL) return;
    struct cluster_peer_view myself;
    cluster_peer_view(cluster_of(deep, who), 0, &myself);
    deep->nodes[who].id = myself.id;
    deep->nodes[who].shard = myself.shard_id;
}

struct author look_author(struct deep *deep, unsigned who)
{
    struct cluster_status status;
    cluster_status(cluster_of(deep, who), &status);
    /* Decide whether the checker may rely on one writer per slot. In consensus mode it may, with
     * any number of shards and replicas, even if the node does not report GUARANTEE_LEASE. */
    bool is_guaranteed = status.guarantee == GUARANTEE_LEASE || commits_are_on(deep);
    if (deep->ledger->has_void_leases) is_guaranteed = false;
    return (struct author){ .who = who,
                            .config_epoch = status.config_epoch,
                            .has_lease_guarantee = is_guaranteed };
}

/* ---- roles ---- */

bool look_is_primary(struct deep *deep, unsigned who)
{
    return deep_is_up(deep, who) && cluster_peer_flags(cluster_of(deep, who), 0) & NODE_PRIMARY;
}

unsigned look_primary_of(struct deep *deep, unsigned who)
{
    ptrdiff_t index = deep_is_up(deep, who) ? cluster_peer_primary(cluster_of(deep, who), 0) : -1;
    if (index < 0) return DEEP_NOBODY;
    const struct node_id *id = cluster_peer_id(cluster_of(deep, who), (size_t)index);
    for (unsigned other = 0; other < deep->node_count; other++)
        if (node_id_equal(id, &deep->nodes[other].id)) return other;
    return DEEP_NOBODY;
}

node_set look_shard(struct deep *deep, unsigned who)
{
    node_set shard = 0;
    look_refresh(deep, who);
    for (unsigned other = 0; other < deep->node_count; other++) {
        look_refresh(deep, other);
        if (deep->nodes[other].membership == RETIRED) continue;
        if (node_id_equal(&deep->nodes[other].shard, &deep->nodes[who].shard))
            shard |= NODE_BIT(other);
    }
    return shard;
}

node_set look_replicas(struct deep *deep, unsigned who)
{
    node_set replicas = 0;
    for (unsigned other = 0; other < deep->node_count; other++)
        if (look_primary_of(deep, other) == who) replicas |= NODE_BIT(other);
    return replicas;
}

bool look_is_attached(struct deep *deep, unsigned who)
{
    if (!deep_is_up(deep, who)) return false;
    struct replica_view view;
    replica_look(deep->nodes[who].node->replica, &view);
    return view.state == REPLICA_CONNECTED;
}

bool look_has_in_sync_set(struct deep *deep, unsigned who)
{
    struct group_view view;
    cluster_group_view(cluster_of(deep, who), &view);
    if (view.metadata == NULL) return false;
    const struct metadata_shard *shard = metadata_shard_of(view.metadata, &deep->nodes[who].id);
    return shard != NULL && shard->has_in_sync_set;
}

node_set look_members(const struct deep *deep)
{
    node_set members = 0;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (deep->nodes[who].membership == MEMBER) members |= NODE_BIT(who);
    return members;
}

node_set look_owners(struct deep *deep)
{
    node_set owners = 0;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (is_running_member(deep, who) && cluster_peer_slot_count(cluster_of(deep, who), 0) > 0)
            owners |= NODE_BIT(who);
    return owners;
}

static bool claims(const struct deep *deep, unsigned who, unsigned slot)
{
    return is_running_member(deep, who) && cluster_slot_owners(cluster_of(deep, who))[slot] == 0;
}

unsigned look_owner(struct deep *deep, unsigned slot)
{
    struct author best = { .who = DEEP_NOBODY };
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!claims(deep, who, slot)) continue;
        struct author author = look_author(deep, who);
        if (best.who == DEEP_NOBODY || author.config_epoch > best.config_epoch) best = author;
    }
    return best.who;
}

bool look_keeps_slot(struct deep *deep, unsigned who, unsigned slot)
{
    const struct cluster *cluster = cluster_of(deep, who);
    struct slot_view view;
    cluster_slot_view(cluster, slot, &view);
    if (view.state == SLOT_IMPORTING) return true;
    if (view.owner < 0) return false;
    struct cluster_peer_view myself, owner;
    cluster_peer_view(cluster, 0, &myself);
    cluster_peer_view(cluster, (size_t)view.owner, &owner);
    return node_id_equal(&myself.shard_id, &owner.shard_id);
}

static bool takes_writes(struct deep *deep, unsigned who)
{
    struct cluster_status status;
    cluster_status(cluster_of(deep, who), &status);
    return node_shell_runs(&deep->nodes[who]) && status.is_ok && status.serves &&
           lease_allows_writes(status.lease_until_ms,
                               node_shell_clock(deep, &deep->nodes[who]).now_ms);
}

bool look_is_served(struct deep *deep, unsigned slot)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (claims(deep, who, slot) && takes_writes(deep, who)) return true;
    return false;
}

static bool knows(const struct deep *deep, unsigned who, unsigned other)
{
    return cluster_peer_find(cluster_of(deep, who), &deep->nodes[other].id) >= 0;
}

bool look_is_known(struct deep *deep, unsigned who)
{
    for (unsigned other = 0; other < deep->node_count; other++) {
        if (deep->nodes[other].membership != MEMBER || !deep_is_up(deep, other)) continue;
        if (!knows(deep, other, who) || (deep_is_up(deep, who) && !knows(deep, who, other)))
            return false;
    }
    return true;
}

/* ---- health ---- */

static bool agree_on_owners(const struct cluster *one, const struct cluster *other)
{
    for (unsigned slot = 0; slot < SLOT_COUNT;) {
        int16_t mine = cluster_slot_owners(one)[slot], theirs = cluster_slot_owners(other)[slot];
        if (mine < 0 || theirs < 0) return false;
        if (!node_id_equal(cluster_peer_id(one, (size_t)mine),
                           cluster_peer_id(other, (size_t)theirs)))
            return false;
        unsigned my_end = cluster_slot_run_end(one, slot);
        unsigned their_end = cluster_slot_run_end(other, slot);
        slot = MIN(my_end, their_end);
    }
    return true;
}

/* Whether the node sees every other member as running, and in its actual role. */
static bool knows_the_members(struct deep *deep, unsigned who)
{
    const struct cluster *cluster = cluster_of(deep, who);
    for (unsigned other = 0; other < deep->node_count; other++) {
        if (deep->nodes[other].membership != MEMBER) continue;
        ptrdiff_t index = cluster_peer_find(cluster, &deep->nodes[other].id);
        if (index < 0) return false;
        struct cluster_peer_view seen, itself;
        cluster_peer_view(cluster, (size_t)index, &seen);
        cluster_peer_view(cluster_of(deep, other), 0, &itself);
        if (seen.flags & (NODE_PFAIL | NODE_FAIL) || !seen.is_connected) return false;
        if (!node_id_equal(&seen.primary_id, &itself.primary_id)) return false;
    }
    return true;
}

static const char *why_not_running(struct deep *deep, unsigned who)
{
    const struct deep_node *shell = &deep->nodes[who];
    if (!node_shell_runs(shell) || shell->node->is_stopping) return "does not run";
    return shell->has_loaded ? NULL : "is loading";
}

bool look_has_foreign_data(struct deep *deep, unsigned who)
{
    const char *shard = backlog_lineage(deep->nodes[who].node->backlog)->epoch.shard_id;
    struct cluster_peer_view myself;
    cluster_peer_view(cluster_of(deep, who), 0, &myself);
    return !(myself.flags & NODE_PRIMARY) && shard[0] != 0 &&
           memcmp(shard, myself.shard_id.hex, NODE_ID_SIZE) != 0;
}

static const char *why_not_serving(struct deep *deep, unsigned who)
{
    struct cluster_status status;
    cluster_status(cluster_of(deep, who), &status);
    if (!status.is_ok) return "says that the cluster is down";
    if (status.manual_failover_runs) return "is in a planned failover";
    if (slot_jobs_run(&deep->nodes[who].node->migrations->jobs))
        return "has a running slot migration";
    struct transfer_view transfer;
    if (cluster_transfer_view(cluster_of(deep, who), &transfer)) return "is in doubt about slots";
    if (look_is_primary(deep, who)) {
        bool is_owner = cluster_peer_slot_count(cluster_of(deep, who), 0) > 0;
        return is_owner && !takes_writes(deep, who) ? "takes no writes" : NULL;
    }
    unsigned primary = look_primary_of(deep, who);
    if (primary == DEEP_NOBODY || !look_is_primary(deep, primary)) return "follows no primary";
    return look_is_attached(deep, who) ? NULL : "has no stream from its primary";
}

static const char *why_not_in_mode(struct deep *deep, unsigned who)
{
    struct group_view view;
    cluster_group_view(cluster_of(deep, who), &view);
    if (view.mode == MODE_PREPARING) return "stays prepared for consensus mode";
    if (!deep->wants_consensus) return view.mode == MODE_CLASSIC ? NULL : "stays in consensus mode";
    if (view.mode == MODE_CLASSIC) return "stays in classic mode";
    if (!view.is_member) return "is not in the metadata";
    if (!view.has_quorum) return "has no quorum";
    if (view.version != commits_version(deep)) return "lacks the newest metadata";
    if (view.store->accepted->stamp.version > view.version) return "has an open proposal";
    for (size_t i = 0; i < view.metadata->shard_count; i++) {
        const struct metadata_shard *shard = &view.metadata->shards[i];
        if (shard->state != SHARD_SERVING && metadata_shard_has_slots(view.metadata, shard))
            return "knows a shard without a started primary";
    }
    return NULL;
}

static const char *why_not_agreeing(struct deep *deep, unsigned who)
{
    if (!knows_the_members(deep, who)) return "misses a member, or mistakes its role";
    unsigned owner = look_owner(deep, 0);
    if (owner == DEEP_NOBODY || !agree_on_owners(cluster_of(deep, who), cluster_of(deep, owner)))
        return "disagrees on the owners of slots";
    return NULL;
}

static const char *why_not_planned(struct deep *deep, unsigned who)
{
    if (who != commits_leader(deep)) return NULL;
    struct group_view view;
    cluster_group_view(cluster_of(deep, who), &view);
    if (view.metadata == NULL || view.metadata->shape.wanted.shards == 0) return NULL;
    struct plan *plan = cluster_plan(cluster_of(deep, who));
    bool has_work = plan != NULL && (plan->state == SHAPE_CHANGING || plan->state == SHAPE_PAUSED);
    plan_destroy(plan);
    return has_work ? "does not come to the end of its plan" : NULL;
}

static const char *why_not_in_sync(struct deep *deep, unsigned who)
{
    for (unsigned group = 0; deep->options.sync_copies > 0 && group < GROUP_COUNT; group++)
        if (commits_shard(deep, group) & ~copies_living(deep, group) & NODE_BIT(who) &&
            copies_are_enough(deep, who))
            return "is not in the in-sync set";
    return NULL;
}

const char *look_why_unhealthy(struct deep *deep, unsigned *who)
{
    /* Each health check runs on all nodes before the next begins, so it may assume that the earlier
     * checks have passed everywhere. */
    static const char *(*const checks[])(struct deep *, unsigned) = {
        why_not_running,  why_not_in_mode, why_not_serving,
        why_not_agreeing, why_not_planned, why_not_in_sync,
    };
    for (size_t i = 0; i < COUNT_OF(checks); i++)
        for (*who = 0; *who < deep->node_count; ++*who) {
            const char *why = deep->nodes[*who].membership == MEMBER ? checks[i](deep, *who) : NULL;
            if (why != NULL) return why;
        }
    return NULL;
}

bool look_is_healthy(struct deep *deep)
{
    unsigned who;
    return look_why_unhealthy(deep, &who) == NULL;
}

bool look_is_at_rest(struct deep *deep)
{
    if (!look_is_healthy(deep)) return false;
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (deep->nodes[who].membership != MEMBER) continue;
        if (look_is_primary(deep, who) && deep->nodes[who].node->migrations->has_orphans)
            return false;
        if (look_is_primary(deep, who)) continue;
        const struct node *primary = deep->nodes[look_primary_of(deep, who)].node;
        if (backlog_lineage(deep->nodes[who].node->backlog)->offset !=
            backlog_lineage(primary->backlog)->offset)
            return false;
    }
    return true;
}

static const struct entry *peek(struct deep *deep, unsigned who, const char *key)
{
    struct keyspace *keyspace = deep->nodes[who].node->keyspace;
    struct key found = keyspace_key(keyspace, ledger_database(key), bytes_text(key));
    return keyspace_peek(keyspace, &(struct access){ 0 }, &found);
}

size_t look_list_length(struct deep *deep, unsigned who, const char *key)
{
    const struct entry *entry = peek(deep, who, key);
    return entry == NULL ? 0 : quicklist_count(entry_value(entry));
}

struct bytes look_in_document(const struct json_document *document)
{
    struct json_value root = json_root(document);
    ensure(json_value_type(&root) == JSON_STRING);
    return bytes_of(root.text + 1, root.size - 2);
}

struct bytes look_value(struct deep *deep, unsigned who, const char *key)
{
    const struct entry *entry = peek(deep, who, key);
    if (entry == NULL) return BYTES_EMPTY;
    if (entry_type(entry) == VALUE_JSON) return look_in_document(entry_value(entry));
    /* An integer value cannot be returned: its text would point into the local variable
     * `scratch`. */
    ensure(!entry_is_integer(entry));
    struct scratch scratch;
    return entry_string(entry, &scratch);
}
