/* Closes the connections of clients when this node is promoted, demoted or given another primary.
 *
 * Sentinel does so to each server that it reconfigures, and libraries rely on it: many look for the
 * primary again only when their connection ends, and a subscriber has no other way to notice. */
#include "node/clients/role_change.h"

#include "base/log.h"
#include "cluster/view.h"
#include "engine/table.h"
#include "node/core/state.h"

struct role {
    bool is_known;
    bool is_replica;
    struct node_id primary_id; /* none: this node is no member's replica */
};

/* Tools that watch a failover stay, and so do members that are about to replicate. */
static bool is_application(const struct node *node, const struct session *session)
{
    if (session->kind != SESSION_CLIENT || session->has_cluster_view) return false;
    if (session->flags & SESSION_REPLICATES) return false;
    /* The operator who has ordered this change may still be waiting for the reply. */
    const struct command_entry *last = session->last_command;
    if (last != NULL && last->flags & CMD_ADMIN && last->command->group == GROUP_CLUSTER)
        return false;
    const struct link *link = node_link_find(node, session->connection);
    return link != NULL && link->follower == NULL;
}

/* Replies that are due are still sent. Requests that have not begun never run. */
static void close_applications(struct node *node)
{
    struct session *session = NULL;
    int64_t count = 0;
    while ((session = engine_session_next(node->engine, session)) != NULL) {
        if (!is_application(node, session)) continue;
        session_close(node->engine, session, SESSION_CLOSES_FLUSHED);
        count++;
    }
    if (count > 0) log_notice("The role has changed: closed %lld clients", (long long)count);
}

static struct role role_now(const struct node *node)
{
    struct cluster_peer_view myself;
    cluster_peer_view(node->cluster, 0, &myself);
    return (struct role){ .is_known = true,
                          .is_replica = node_is_replica(node),
                          .primary_id = myself.primary_id };
}

/* A replica that resumes its role after loading has not changed it. */
static void role_change_begin(struct node *node)
{
    struct role *role = service_state(node, &role_change_service);
    if (config_hides_cluster(node->config)) *role = role_now(node);
}

static void role_change_check(struct node *node)
{
    struct role *role = service_state(node, &role_change_service);
    if (!role->is_known) return;
    struct role now = role_now(node);
    if (role->is_replica != now.is_replica || !node_id_equal(&role->primary_id, &now.primary_id))
        close_applications(node);
    *role = now;
}

const struct service role_change_service = {
    .name = "role_change",
    .size = sizeof(struct role),
    .begin = role_change_begin,
    .role_changed = role_change_check,
};
