/* Whether a node is ready, as supervisors of containers mean it: they start the next node, or stop
 * it for an upgrade, only when this one is.
 *
 * So two things must not be mixed up. A node that cannot serve yet though the others are there is
 * not ready: stopping another one now could lose data. One that waits for nodes that do not run is
 * ready: they would never be started.
 *
 * At first both look the same, and the supervisor may ask at any moment: a node that comes back
 * without its files does not know its cluster, and has found it a tenth of a second later. So no
 * node says that others are missing before it has looked round. One that had them and lost them
 * says for a while that the cluster is down; but if the supervisor has taken them away, it starts
 * them only when this one is ready. */
#include "cluster/view.h"
#include "node/core/state.h"
#include "node/load.h"
#include "node/node.h"
#include "node/snapshot/snapshots.h"
#include "repl/replica.h"
#include <stdio.h>

/* Seeds are tried four times by then, and a replica takes over from a primary without its data. */
#define LOOK_ROUND_MS 3000
/* Longer than a process takes to come back by itself. */
#define LOST_MS 60000

static const char why_no_data[] = "the data of the primary are on their way";
static const char why_no_stream[] = "the primary is there, but its stream does not flow";

static time_ms look_began_ms(const struct node *node)
{
    return MAX(node->started.now_ms, node->load->ended_ms);
}

static bool has_looked_round(const struct node *node)
{
    time_ms since_ms = MAX(look_began_ms(node), node->awaited_ms);
    time_ms well_ms = node->well_ms;
    if (well_ms != 0) return node->clock.now_ms - well_ms >= LOST_MS;
    return node->clock.now_ms - since_ms >= LOOK_ROUND_MS;
}

/* Who has taken the connection runs, and its first answer may bring all that is missing: the look
 * round counts from there. Not for ever, since a proxy takes connections for nobody; and a look
 * that is over stays over, or each node that starts later would make this one unready. */
static void await_answers(struct node *node)
{
    if (has_looked_round(node) || node->clock.now_ms - look_began_ms(node) >= LOST_MS) return;
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        if (peer.flags & (NODE_PFAIL | NODE_FAIL)) continue;
        if (peer.is_connected && !peer.has_answered) node->awaited_ms = node->clock.now_ms;
    }
}

/* Whether every known node is heard, or every one that has slots. What the cluster says of them is
 * no help at the start: there it takes them for well until the node timeout has passed. */
static bool hears_all(const struct node *node, bool is_about_owners)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        if (is_about_owners && cluster_peer_slot_count(node->cluster, i) == 0) continue;
        cluster_peer_view(node->cluster, i, &peer);
        if (!peer.is_connected) return false;
    }
    return true;
}

/* Somebody has the data that this primary lacks: that copy must not be stopped now. */
static bool has_possible_successor(const struct node *node)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        if (cluster_peer_primary(node->cluster, i) != 0) continue;
        struct cluster_peer_view replica;
        cluster_peer_view(node->cluster, i, &replica);
        if (replica.is_connected && replica.offset > 0 && !replica.lacks_data) return true;
    }
    return false;
}

/* Of a cluster that nobody has formed yet, or of all nodes after an outage. */
static bool waits_for_others(const struct node *node, const struct cluster_status *status)
{
    if (!has_looked_round(node) || status->needs_operator) return false;
    if (status->size == 0) return true;
    return !hears_all(node, false) && (status->serves || !has_possible_successor(node));
}

/* A replica that its primary refuses waits for an operator, not for data. */
static const char *why_not_synced(struct node *node, const struct replica_view *replica)
{
    if (replica->error[0] == '\0' || replica->state == REPLICA_TRANSFER)
        return replica->has_synced ? why_no_stream : why_no_data;
    (void)snprintf(node->why_not_synced, sizeof(node->why_not_synced),
                   "the sync with the primary failed: %s", replica->error);
    return node->why_not_synced;
}

/* A primary that does not run is none of its business. */
static const char *why_not_alone(struct node *node, const struct replica_view *replica)
{
    if (replica->state == REPLICA_IDLE || replica->has_synced) return NULL;
    return replica->last_io_ms != 0 || !has_looked_round(node) ? why_not_synced(node, replica)
                                                               : NULL;
}

static const char *why_not_following(struct node *node, const struct replica_view *replica)
{
    ptrdiff_t primary = cluster_peer_primary(node->cluster, 0);
    if (primary < 0 || replica->state == REPLICA_CONNECTED) return NULL;
    uint16_t flags = cluster_peer_flags(node->cluster, (size_t)primary);
    if (flags & (NODE_PFAIL | NODE_FAIL)) return NULL;
    return why_not_synced(node, replica);
}

static const char *why_not_in_cluster(struct node *node, const struct replica_view *replica)
{
    if (replica->state == REPLICA_TRANSFER) return why_no_data;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    bool is_well = status.is_ok && status.serves;
    if (is_well && (node->well_ms != 0 || hears_all(node, true))) {
        node->well_ms = node->clock.now_ms;
        if (status.looks_for_place) return "it has no part in the cluster yet";
        return why_not_following(node, replica);
    }
    await_answers(node);
    if (waits_for_others(node, &status)) return NULL;
    if (is_well) return "it has not heard the others yet";
    return status.serves ? "the cluster is down" : status.why_not;
}

const char *node_why_not_ready(struct node *node)
{
    if (node_is_loading(node)) return "the data are being loaded";
    if (node->is_stopping) return "the server is stopping";
    struct replica_view replica;
    replica_look(node->replica, &replica);
    return node->cluster == NULL ? why_not_alone(node, &replica)
                                 : why_not_in_cluster(node, &replica);
}

const char *node_why_not_serving(const struct node *node)
{
    if (node->cluster == NULL) return NULL;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.serves ? NULL : status.why_not;
}
