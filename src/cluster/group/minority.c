/* A primary that hears no majority of the voters has no lease, although some voters may still hear
 * it. So the primary reports in its status that it is in a minority, and a node that does hear a
 * majority counts that primary as silent. */
#include "cluster/group/internal.h"
#include "cluster/liveness/rules.h"

void minority_review(struct cluster *cluster)
{
    bool hears_majority = group_hears_majority(cluster, group_config(cluster));
    PEERS_EACH(cluster, peer)
    {
        bool is_in_minority = hears_majority && peer->says_minority && peer->is_member &&
                              peer_has_slots(peer) && peer->replica_count > 0;
        /* Keep asking a primary in a minority for its status. When it hears a majority again, it
         * announces that only once, and only to the voters. */
        if (is_in_minority) status_ask(cluster, peer, group_silence_ms(cluster) / 2);
        if (is_in_minority == (peer->minority_ms != 0)) continue;
        peer->minority_ms = is_in_minority ? cluster->now_ms : 0;
        /* A primary's answers do not count as signs of life while it is in a minority partition.
         * That state has just changed, so ping it: its answer may count again. */
        peer_ping_soon(cluster, peer);
    }
}
