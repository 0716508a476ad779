/* Closes client connections when this node is promoted, demoted or given another primary. Also
 * closes subscribers and tracking clients when this primary has lost its lease, since it may have
 * been replaced without hearing of it.
 *
 * Sentinel closes the clients of each server that it reconfigures, and libraries rely on that: many
 * look for the primary again only when their connection ends, and a subscriber has no other way to
 * notice. */
#include "node/clients/role_change.h"

#include "base/log.h"
#include "cluster/view.h"
#include "engine/table.h"
#include "node/core/state.h"

/* Subscribers are closed after this long without a lease. A lease that ends with a long command or
 * a hiccup of the network is back well within this time. The relay gives a primary just as long. */
#define LEASE_LOST_MS 5000

struct role {
    bool is_known;
    bool is_replica;
    struct node_id primary_id; /* this node's primary; the empty id if it replicates no member */
};

struct role_change {
    struct role role;
    time_ms lapse_seen_ms; /* when this primary was first seen without its lease; 0: it has one */
    /* How often this primary had lost its lease (lease_history.lapses) when last checked. A
     * different count means that it has lost the lease again. */
    uint64_t lapse;
    bool has_closed; /* this primary has closed its subscribers since it lost its lease */
    bool was_standby;
};

static struct role_change *state_of(const struct node *node)
{
    return service_state(node, &role_change_service);
}

/* Whether the session is an application's, which is closed when this node's role changes. Tools
 * that watch a failover stay connected, and so do members that are about to replicate. */
static bool is_application(const struct node *node, const struct session *session)
{
    if (session->kind != SESSION_CLIENT || session->has_cluster_view) return false;
    if (session->flags & SESSION_REPLICATES) return false;
    /* Keep a client whose last command administers the cluster: the operator who has ordered this
     * role change may still be waiting for the reply. */
    const struct command_entry *last = session->last_command;
    if (last != NULL && last->flags & CMD_ADMIN && last->command->group == GROUP_CLUSTER)
        return false;
    const struct link *link = node_link_find(node, session->connection);
    return link != NULL && link->follower == NULL;
}

/* Closes the applications' connections. Replies that are due are still sent. Requests that have not
 * begun never run. */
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

/* Records the node's initial role after loading, so that a replica that resumes its role does not
 * count as a role change. */
static void role_change_begin(struct node *node)
{
    state_of(node)->was_standby = node->is_standby;
    if (config_hides_cluster(node->config)) state_of(node)->role = role_now(node);
}

static void role_change_check(struct node *node)
{
    struct role *role = &state_of(node)->role;
    if (!role->is_known) return;
    struct role now = role_now(node);
    if (role->is_replica != now.is_replica || !node_id_equal(&role->primary_id, &now.primary_id))
        close_applications(node);
    *role = now;
}

/* ---- a lost lease -------------------------------------------------------------------------- */

/* Closes subscribers and CLIENT TRACKING clients when another node may take the writes. Other
 * clients find out by an error on their next request. These only listen, so they would silently
 * miss the messages and invalidations of a new primary. */
static void close_listeners(struct node *node, const char *why)
{
    struct session *session = NULL;
    int64_t count = 0;
    while ((session = engine_session_next(node->engine, session)) != NULL) {
        if (session->kind != SESSION_CLIENT || session->close != SESSION_STAYS) continue;
        if (!session_is_subscriber(session) && !(session->flags & SESSION_TRACKING)) continue;
        session_close(node->engine, session, SESSION_CLOSES_FLUSHED);
        count++;
    }
    if (count > 0)
        log_notice("%s: closed %lld subscribers and tracking clients", why, (long long)count);
}

static bool may_be_replaced(const struct node *node)
{
    if (node->cluster == NULL) return false;
    if (permit_has_lease(engine_permit(node->engine), node->clock.now_ms)) return false;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.reads_need_lease;
}

/* Disconnects the subscribers of a primary that has long been without a lease. The time counts from
 * when this node notices that the lease has expired, so it excludes a pause of the process. In
 * cluster client mode, a client that subscribes again may stay, since Pub/Sub goes on among the
 * nodes that reach each other. In standalone client mode nobody can publish on this node. */
static void role_change_cron(struct node *node)
{
    struct role_change *state = state_of(node);
    time_ms now_ms = node->clock.now_ms;
    if (node->is_standby && !state->was_standby)
        close_listeners(node, "This cluster is no longer active");
    state->was_standby = node->is_standby;
    if (!may_be_replaced(node)) {
        state->lapse_seen_ms = 0;
    } else if (state->lapse_seen_ms == 0 || state->lapse != node->lease.lapses) {
        state->lapse_seen_ms = now_ms;
        state->lapse = node->lease.lapses;
        state->has_closed = false;
    } else if (now_ms - state->lapse_seen_ms >= LEASE_LOST_MS) {
        if (!state->has_closed || config_hides_cluster(node->config))
            close_listeners(node, "This primary has lost its lease");
        state->lapse_seen_ms = now_ms;
        state->has_closed = true;
    }
}

const struct service role_change_service = {
    .name = "role_change",
    .size = sizeof(struct role_change),
    .begin = role_change_begin,
    .turn[PHASE_CRON] = role_change_cron,
    .role_changed = role_change_check,
};
