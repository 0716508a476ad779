/* A planned failover that an operator asks for at another node than the replica.
 *
 * SENTINEL FAILOVER may reach any node. That node passes it on to a replica, which does what a
 * plain CLUSTER FAILOVER does. The request cannot force anything: the primary must pause, and the
 * replica must catch up. It names the primary, so that a late one does not depose a successor. */
#include "cluster/failover_request.h"

#include "cluster/state/rules.h"

void failover_request_send(struct cluster *cluster, const struct cluster_order *order,
                           struct cluster_answer *answer)
{
    struct peer *replica = peers_find(cluster, &order->id);
    if (order->failover != FAILOVER_PLAIN || replica == cluster->me) {
        order_refuse(answer, "ERR Only a planned failover can be asked of another node");
        return;
    }
    if (replica == NULL || replica->primary == NULL || !replica->is_eir ||
        !peer_is_connected(replica)) {
        order_refuse(answer, "ERR The chosen replica is not connected");
        return;
    }
    struct bytes primary = bytes_of(replica->primary->id.hex, NODE_ID_SIZE);
    send_eir(cluster, replica, EIR_FAILOVER_REQUEST, primary);
}

void failover_request_on_eir(struct cluster *cluster, const struct cluster_message *message)
{
    ensure(message->eir_type == EIR_FAILOVER_REQUEST);
    const struct peer *primary = cluster->me->primary;
    struct node_id named;
    if (!node_id_parse(message->payload, &named)) return;
    if (primary == NULL || !node_id_equal(&primary->id, &named)) return;
    if (manual_is_running(cluster) || !election_is_eligible(cluster)) return;
    struct cluster_order order = { .type = ORDER_FAILOVER, .failover = FAILOVER_PLAIN };
    struct cluster_answer answer = { 0 };
    manual_on_order(cluster, &order, &answer);
}
