/* The monitor: turns a series of views of the cluster into Sentinel's events.
 *
 * Most event messages end with the primary's address. So while this node is unsure who the primary
 * is, it publishes only events about the primary itself. Once it is sure again, it publishes the
 * other events, as the difference from the last view in which it was sure. */
#include "node/sentinel/monitor.h"

#include "base/ensure.h"
#include "base/memory.h"

void monitor_fini(struct monitor *monitor)
{
    memory_free(monitor->view.nodes);
    memory_free(monitor->trusted.nodes);
    memory_free(monitor->before.nodes);
    memory_free(monitor->events);
    *monitor = (struct monitor){ 0 };
}

static const struct sentinel_node *primary_of(const struct sentinel_view *view)
{
    if (view->count == 0 || view->primary < 0) return NULL;
    ensure(view->nodes != NULL);
    return &view->nodes[view->primary];
}

const struct sentinel_node *monitor_primary(const struct monitor *monitor)
{
    return monitor->is_in_doubt ? NULL : primary_of(&monitor->view);
}

const struct sentinel_node *monitor_last_primary(const struct monitor *monitor)
{
    return primary_of(&monitor->trusted);
}

static const struct sentinel_node *find(const struct sentinel_view *view, const struct node_id *id)
{
    for (size_t i = 0; i < view->count; i++)
        if (node_id_equal(&view->nodes[i].id, id)) return &view->nodes[i];
    return NULL;
}

static struct sentinel_event *tell(struct monitor *monitor, enum sentinel_channel channel,
                                   enum sentinel_role role, const struct sentinel_node *subject)
{
    if (monitor->event_count == monitor->event_capacity) {
        monitor->event_capacity = MAX(16, 2 * monitor->event_capacity);
        monitor->events =
            memory_realloc(monitor->events, monitor->event_capacity * sizeof(*monitor->events));
    }
    struct sentinel_event *event = &monitor->events[monitor->event_count++];
    *event =
        (struct sentinel_event){ channel, role, subject, monitor_last_primary(monitor), false };
    ensure(event->subject != NULL && event->primary != NULL);
    return event;
}

static void tell_primary_down(struct monitor *monitor, const struct sentinel_node *primary,
                              bool is_agreed)
{
    if (!monitor->has_told_sdown) tell(monitor, CHANNEL_SDOWN, ROLE_PRIMARY, primary);
    monitor->has_told_sdown = true;
    if (!is_agreed || monitor->has_told_odown) return;
    tell(monitor, CHANNEL_ODOWN, ROLE_PRIMARY, primary);
    monitor->has_told_odown = true;
}

/* Publishes Sentinel's events for a change of primary. The client library node-redis 5 misses
 * +switch-master, and reacts only to +slave. So +slave is published for the former primary even if
 * it has left the cluster. */
static void tell_switch(struct monitor *monitor, const struct sentinel_node *former)
{
    const struct sentinel_view *view = &monitor->trusted;
    const struct sentinel_node *primary = primary_of(view);
    const struct sentinel_node *now = find(view, &former->id);
    /* If the former primary is down, tell the Sentinel clients so before +switch-master. They may
     * not have been told yet: this node can learn of a failover before it learns of the failure. */
    if (now != NULL && now != primary && now->is_down) tell_primary_down(monitor, former, true);
    if (view->epoch != monitor->before.epoch)
        tell(monitor, CHANNEL_NEW_EPOCH, ROLE_PRIMARY, primary);
    tell(monitor, CHANNEL_SWITCH, ROLE_PRIMARY, former);
    for (size_t i = 0; i < view->count; i++)
        if (sentinel_lists_replica(&view->nodes[i]) && &view->nodes[i] != now)
            tell(monitor, CHANNEL_REPLICA, ROLE_REPLICA, &view->nodes[i]);
    tell(monitor, CHANNEL_REPLICA, ROLE_REPLICA, now != NULL && now != primary ? now : former);
}

static void tell_health(struct monitor *monitor, enum sentinel_role role,
                        const struct sentinel_node *node, bool was_down, bool is_down)
{
    if (was_down != is_down)
        tell(monitor, is_down ? CHANNEL_SDOWN : CHANNEL_SDOWN_ENDS, role, node);
}

static bool has_restarted(const struct sentinel_node *node, const struct sentinel_node *old)
{
    return old != NULL && !node_id_is_none(&old->run_id) && !node_id_is_none(&node->run_id) &&
           !node_id_equal(&old->run_id, &node->run_id);
}

static void tell_of_member(struct monitor *monitor, const struct sentinel_node *node,
                           bool has_switched)
{
    const struct sentinel_node *old = find(&monitor->before, &node->id);
    if (node == primary_of(&monitor->trusted) && has_restarted(node, old))
        tell(monitor, CHANNEL_REBOOT, ROLE_PRIMARY, node);
    if (sentinel_lists_replica(node)) {
        bool was_listed = old != NULL && sentinel_lists_replica(old) && !has_switched &&
                          sentinel_share_address(old, node);
        if (!was_listed && !has_switched) tell(monitor, CHANNEL_REPLICA, ROLE_REPLICA, node);
        if (was_listed && has_restarted(node, old))
            tell(monitor, CHANNEL_REBOOT, ROLE_REPLICA, node);
        tell_health(monitor, ROLE_REPLICA, node, was_listed && sentinel_replica_is_down(old),
                    sentinel_replica_is_down(node));
    }
    if (sentinel_lists_sentinel(node)) {
        bool was_listed = old != NULL && old->sentinel_port == node->sentinel_port &&
                          sentinel_share_address(old, node);
        if (!was_listed) tell(monitor, CHANNEL_SENTINEL, ROLE_SENTINEL, node);
        tell_health(monitor, ROLE_SENTINEL, node, was_listed && old->is_down, node->is_down);
    }
}

static void trust(struct monitor *monitor, bool was_in_doubt)
{
    const struct sentinel_view *view = &monitor->view;
    memory_free(monitor->before.nodes);
    monitor->before = monitor->trusted;
    monitor->trusted = *view;
    monitor->trusted.nodes = memory_alloc(view->count * sizeof(*view->nodes));
    memcpy(monitor->trusted.nodes, view->nodes, view->count * sizeof(*view->nodes));

    const struct sentinel_node *former = primary_of(&monitor->before);
    const struct sentinel_node *primary = primary_of(&monitor->trusted);
    ensure(primary != NULL);
    bool has_switched = former != NULL && (!node_id_equal(&former->id, &primary->id) ||
                                           !sentinel_share_address(former, primary));
    if (has_switched) {
        tell_switch(monitor, former);
    } else if (was_in_doubt) {
        if (monitor->has_told_sdown) tell(monitor, CHANNEL_SDOWN_ENDS, ROLE_PRIMARY, primary);
        if (monitor->has_told_odown) tell(monitor, CHANNEL_ODOWN_ENDS, ROLE_PRIMARY, primary);
        /* The primary is no longer in doubt: publish +switch-master, although no failover was seen.
         * Some clients ask for the primary only once, when they subscribe, and then rely on this
         * event. One that got no answer may still use a primary that was replaced before this node
         * started. */
        tell(monitor, CHANNEL_SWITCH, ROLE_PRIMARY, primary)->is_repeat = true;
    }
    monitor->has_told_sdown = monitor->has_told_odown = false;
    for (size_t i = 0; i < view->count; i++)
        tell_of_member(monitor, &monitor->trusted.nodes[i], has_switched);
}

static void carry_times(const struct sentinel_view *last, struct sentinel_node *node,
                        time_ms now_ms)
{
    const struct sentinel_node *old = find(last, &node->id);
    bool has_same_role = old != NULL && old->is_replica == node->is_replica;
    bool was_unusable = old != NULL && sentinel_replica_is_down(old);
    node->role_since_ms = has_same_role ? old->role_since_ms : now_ms;
    node->unusable_since_ms = was_unusable ? old->unusable_since_ms : now_ms;
}

/* Whether the Sentinel port may accept connections. Some clients ask only the first Sentinel that
 * accepts their connection, and no reply makes them try another. So when another node may know the
 * primary better, this node stops listening, like a Sentinel that is down. */
static bool may_listen(const struct monitor *monitor, time_ms now_ms)
{
    if (!monitor->is_in_doubt || monitor->view.is_doubt_shared) return true;
    return monitor->is_listening && now_ms < monitor->doubt_since_ms + SENTINEL_DOUBT_WAIT_MS;
}

void monitor_update(struct monitor *monitor, struct sentinel_view view, time_ms now_ms)
{
    ensure(view.primary < (ptrdiff_t)view.count);
    ensure(view.doubt != NULL || view.primary >= 0);
    for (size_t i = 0; i < view.count; i++) carry_times(&monitor->view, &view.nodes[i], now_ms);
    memory_free(monitor->view.nodes);
    monitor->view = view;
    monitor->event_count = 0;

    bool was_in_doubt = monitor->is_in_doubt;
    monitor->is_in_doubt = view.doubt != NULL;
    if (monitor->is_in_doubt && !was_in_doubt) monitor->doubt_since_ms = now_ms;
    monitor->is_listening = may_listen(monitor, now_ms);
    if (!monitor->is_in_doubt) {
        trust(monitor, was_in_doubt);
        return;
    }
    const struct sentinel_node *last = monitor_last_primary(monitor);
    if (last == NULL) return;
    const struct sentinel_node *now = find(&view, &last->id);
    tell_primary_down(monitor, last, now != NULL && now->is_failed);
}
