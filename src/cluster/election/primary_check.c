/* The check that a replication connection leads to the node that this replica follows.
 *
 * Addresses are reused: another shard's primary, or an empty node, may listen where my primary did,
 * and a full sync from it would replace the shard's data. The replication protocol names no node
 * id, but the bus does. So the replica says nothing on a new connection until a bus PING, sent to
 * that address after connecting, has been answered with its primary's id. That process held the
 * address after the connection was made, so the connection leads to it or is dead. */
#include "cluster/gossip/rules.h"

void primary_check_review(struct cluster *cluster)
{
    struct primary_check *check = &cluster->primary_check;
    struct peer *primary = cluster->me->primary;
    if (check->connection != cluster->facts.unchecked_connection)
        *check = (struct primary_check){ .connection = cluster->facts.unchecked_connection };
    if (check->connection == 0 || check->has_passed) return;
    if (primary == NULL || !peer_is_connected(primary)) return;
    if (check->link == primary->outbound->number) return;
    /* Wait until no earlier PING is unanswered, because a Valkey node's PONG does not say which
     * PING it answers. */
    if (!primary->is_eir && primary->ping_sent_ms != 0) return;
    gossip_send_ping(cluster, primary);
    check->link = primary->outbound->number;
    check->sequence = cluster->ping_sequence;
    ensure(check->link != 0);
}

void primary_check_on_answer(struct cluster *cluster, const struct peer *sender,
                             const struct cluster_message *message)
{
    struct primary_check *check = &cluster->primary_check;
    ensure(message->type == MESSAGE_PONG);
    if (sender != cluster->me->primary || check->link != sender->outbound->number) return;
    if (message->eir.is_present && (int32_t)(message->eir.echo - check->sequence) < 0) return;
    /* The PONG must show the client port that this replica knows. A primary may keep its bus port
     * while another process takes its client port, so the replica may be connected to the wrong
     * server. The primary's next PING then brings the new port, and the replica reconnects. */
    const struct address *known = &sender->address;
    const struct address *shown = &message->address;
    check->has_passed = address_port(known, false) == address_port(shown, false) ||
                        address_port(known, true) == address_port(shown, true);
}

bool cluster_primary_is_checked(const struct cluster *cluster, uint64_t connection)
{
    ensure(connection != 0);
    if (cluster->terms.may_be_promoted || cluster->terms.may_be_removed) return false;
    /* Do not replicate from a primary whose current process is outside the in-sync set, because it
     * may lack acknowledged writes. Only the process that the voters made primary is known to have
     * them all. A primary that restarted with Valkey would send whatever data it has
     * loaded. */
    const struct peer *primary = cluster->me->primary;
    if (primary != NULL && peer_is_outside_in_sync(cluster, primary)) return false;
    return cluster->primary_check.connection == connection && cluster->primary_check.has_passed;
}
