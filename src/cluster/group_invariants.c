/* The invariants of a node's consensus state, which hold between any two steps. The simulators call
 * this after each step, so nothing here walks over members or slots; metadata_read checks those
 * once for each version of the metadata. */
#include "cluster/group/internal.h"
#include "cluster/group_view.h"

/* A node without a consensus core keeps no state of a former group. */
static void check_without_core(const struct group *group)
{
    ensure(group->committed.value == NULL);
    ensure(group->accepted.value == NULL);
    ensure(group->lease.token == 0);
    ensure(group->rescue.ballot == 0);
    ensure(group->kept_count == 0);
}

/* Checks that the node's decoded metadata match its stored consensus state. Every node decodes the
 * committed metadata; only a voter also decodes those that it has accepted. */
static void check_values(const struct cluster *cluster, const struct consensus_store *store)
{
    const struct group *group = cluster->group;
    ensure(store->me.store_id == group->store_id);
    ensure(group->committed.value == store->committed);
    bool is_voter =
        store->accepted != NULL && voter_config_find(&store->accepted->config, &store->me) >= 0;
    ensure(group->accepted.value == (is_voter ? store->accepted : NULL));
    if (store->committed == NULL) return;
    ensure(stamp_compare(store->committed->stamp, consensus_value_stamp(store->accepted)) <= 0);
    ensure(group->committed.metadata->group.number == group->number);
    ensure(!group_has_ended(&group->committed.metadata->group));
    if (group->committed.metadata->group.phase == GROUP_ON)
        ensure(group->applied_version >= store->committed->stamp.version);
}

/* Checks two invariants of leases. Only a primary whose tenure has started holds one. A voter
 * grants none once it was shut out by a rescue (the members' agreement to go on without most
 * voters). */
static void check_lease(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->lease.token != 0) {
        ensure(group_is_started(cluster));
        ensure(peer_is_primary(cluster->me));
    }
    if (cluster->me->lease.tenure_token != 0) {
        ensure(group->accepted.value != NULL);
        ensure(!group_is_closed(cluster));
    }
    ensure(cluster->terms.tenure_token == 0 || cluster->terms.tenure_token == group->lease.token);
}

void cluster_check_group(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    ensure(group->saves_unwanted <= group->saves_running);
    if (group->core == NULL) {
        check_without_core(group);
        return;
    }
    ensure(group_is_active(group));
    ensure(!group->is_applicant);
    ensure(group->rescue.ballot == 0 || group->rescue.ballot == group->rescue.promised);
    check_values(cluster, consensus_view(group->core).store);
    check_lease(cluster);
}
