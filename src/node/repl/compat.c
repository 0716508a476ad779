/* Function libraries in a shard with release 0.1, which does not support them.
 *
 * Release 0.1 refuses a snapshot that holds a library, and silently skips FUNCTION LOAD in the
 * replication stream. So such a replica gets snapshots without libraries, and the primary logs a
 * warning. Once upgraded, the replica has the right offset and still no library. Therefore a node
 * that starts without libraries says so in its first handshake, and a primary that has some gives
 * it a full sync.
 *
 * The handshake of 0.1 is the same as Valkey's, and Valkey must get the libraries. Only the bus
 * tells the two apart. Without a cluster 0.1 gets them too, and its own log says why it cannot
 * sync. */
#include "node/repl/compat.h"

#include "base/log.h"
#include "cluster/view.h"
#include "node/core/state.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include "script/scripts.h"

static bool has_libraries(const struct node *node)
{
    return scripts_look(node->scripts).library_count > 0;
}

static bool is_old(const struct node *node, const struct follower_view *view)
{
    struct node_id id;
    if (node->cluster == NULL || view->knows_functions) return false;
    if (!node_id_parse(bytes_text(view->node_id), &id)) return false;
    ptrdiff_t index = cluster_peer_find(node->cluster, &id);
    if (index < 0) return false;
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, (size_t)index, &peer);
    return peer.is_eir;
}

static void warn_if_old(void *node, const struct follower_view *view)
{
    if (!is_old(node, view)) return;
    log_warning("Replica %s:%u runs a release without functions: it receives all keys but no "
                "libraries. Upgrade it: if it takes over before that, the libraries are lost.",
                view->ip, view->port);
}

static void compat_begin(struct node *node)
{
    node->has_had_libraries = has_libraries(node);
    replica_doubt_libraries(node->replica, node->has_lineage && !node->has_had_libraries);
}

static void compat_turn(struct node *node)
{
    if (node->has_had_libraries || !node->has_begun || !has_libraries(node)) return;
    node->has_had_libraries = true;
    replica_doubt_libraries(node->replica, false);
    log_warning(
        "Functions are in use from now on. Eir 0.1 cannot load files that hold them, and as a "
        "replica receives none: upgrade replicas first. To go back, keep FUNCTION DUMP, then run "
        "FUNCTION FLUSH on each primary and SAVE on each node.");
    primary_each(node->primary, node->clock.now_ms, warn_if_old, node);
}

void compat_admit_replica(struct node *node, struct follower *follower)
{
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    follower_set_first_release(follower, is_old(node, &view));
    if (!has_libraries(node)) return;
    warn_if_old(node, &view);
    follower_offer_libraries(follower, !is_old(node, &view));
}

const struct service compat_service = {
    .name = "compat",
    .begin = compat_begin,
    .turn[PHASE_AFTER_CLIENTS] = compat_turn,
};
