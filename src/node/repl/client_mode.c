/* Members that disagree on cluster-client-mode or on the number of databases.
 *
 * They still replicate, because both options are changed by restarting one node after the other. A
 * write that a replica cannot apply is never acknowledged (stream_errors.c), but the first of those
 * may come months later. So the primary warns at each handshake. */
#include "node/repl/client_mode.h"

#include "cluster/view.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "repl/primary.h"

static bool is_one_of_several_shards(const struct node *node)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.size > 1;
}

const char *client_mode_check_replica(struct node *node, const struct follower *follower)
{
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    /* The client mode is not checked for a replica that is not a member of the cluster. */
    if (node->cluster == NULL || view.node_id[0] == '\0') return NULL;
    bool hides = view.standalone_databases > 0;
    /* In a cluster of several shards, refuse a replica that has cluster-client-mode standalone: it
     * could take over, and would then serve nothing. */
    if (hides && is_one_of_several_shards(node))
        return "NOMASTERLINK Can't SYNC: cluster-client-mode standalone allows one shard, and this "
               "cluster has several";

    uint32_t databases = keyspace_database_count(node->keyspace);
    if (hides != config_hides_cluster(node->config))
        node_emit(node, EVENT_CLIENT_MODE_DIFFERS, .node = { .host = view.ip, .port = view.port },
                  .cause = hides ? "standalone" : "cluster");
    if (hides && view.standalone_databases != databases)
        node_emit(node, EVENT_DATABASES_DIFFER, .node = { .host = view.ip, .port = view.port },
                  .count = view.standalone_databases, .total = databases);
    return NULL;
}
