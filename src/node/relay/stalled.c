/* Closes relayed connections whose other end does not read its remaining output.
 *
 * The primary decides how long a client may leave its replies unread, as on the client port. But
 * while the relay does not read a hop, it cannot see the primary close that hop: the FIN waits
 * behind the replies, in the primary's kernel. So the relay asks the primary on another connection
 * whether the hop is still open (protocol.h). */
#include "node/relay/internal.h"

/* A connection counts as stalled when its peer has read none of the pending output for this
 * long. */
#define STALLED_MS 30000
/* When a relayed connection stalls, the relay opens a probe connection to ask whether the primary
 * still serves it. This is the most probes at once. They do not count against maxclients, so they
 * must fit into the descriptors of NODE_FILES_RESERVED. */
#define PROBES_MAX 8

static bool is_stalled(struct node *node, struct relayed *relayed, const struct link *link)
{
    if (link->output.size != relayed->unsent) relayed->progress_ms = node->clock.now_ms;
    relayed->unsent = link->output.size;
    return node_waited_ms(node, relayed->progress_ms) >= STALLED_MS;
}

static void probe_if_due(struct node *node, struct relayed *relayed)
{
    struct relay *relay = node->relay;
    time_ms waited_ms = node_waited_ms(node, relayed->probed_ms);
    if (waited_ms >= RELAY_WAIT_MS) relayed_drop_probe(node, relayed);
    if (waited_ms < STALLED_MS || relay->probe_count == PROBES_MAX) return;
    ptrdiff_t index = cluster_peer_find(node->cluster, &relayed->primary);
    /* Do not probe a primary that has left the cluster: the relay's connection to it is about to
     * close. */
    if (index < 0) return;
    struct cluster_peer_view primary;
    cluster_peer_view(node->cluster, (size_t)index, &primary);
    relayed->probed_ms = node->clock.now_ms;
    hop_probe(node, relayed, &primary);
    /* Only a limited number of clients may probe their primary at once. Move this client to the end
     * of the list, so that those that had to wait come first next time. */
    list_remove(&relayed->in_held);
    list_append(&relay->held, &relayed->in_held);
}

void relay_check_stalled(struct node *node)
{
    LIST_EACH(&node->relay->held, struct relayed, relayed, in_held)
    {
        if (relayed->hop == NULL || !relayed->hop->is_held) continue;
        if (!is_stalled(node, relayed, relayed->client))
            relayed_drop_probe(node, relayed);
        else if (relayed->state == RELAYED_OPEN)
            probe_if_due(node, relayed);
        else
            /* This stalled connection was only passing on its last data before closing, so abort
             * it. */
            relayed_abort(node, relayed);
    }
    LIST_EACH(&node->relay->states[RELAYED_CLOSING], struct relayed, relayed, in_state)
    {
        if (is_stalled(node, relayed, relayed->client != NULL ? relayed->client : relayed->hop))
            relayed_abort(node, relayed);
    }
}
