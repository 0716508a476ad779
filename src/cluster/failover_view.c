/* Read-only queries that explain why a primary is or is not being replaced, including the progress
 * of the voters. */
#include "cluster/failover_view.h"

#include "cluster/liveness/rules.h"

struct failover_verdict cluster_failover_verdict(const struct cluster *cluster, size_t index)
{
    ensure(index < cluster->peer_count);
    const struct peer *primary = cluster->peers[index];
    struct failover_facts facts = failover_facts_of(cluster, primary);
    bool is_missed = failure_is_down(cluster, primary) || facts.is_silent;
    facts.is_suspected = peer_is_suspect(primary) || (is_missed && !peer_is_voter(cluster->me));
    facts.is_failed = peer_is_failed(primary);
    return failover_decide(&facts);
}
