/* The monitor: compares successive views of the shard, and turns their differences into Sentinel's
 * events. This code is pure. */
#ifndef EIR_NODE_SENTINEL_MONITOR_H
#define EIR_NODE_SENTINEL_MONITOR_H

#include "node/sentinel/view.h"

/* When this node becomes unsure which node is the primary, requests for the primary's address wait
 * this long. That covers the failover after a crash; otherwise clients would get an error, and
 * pause before they retry. After this time, a node that is cut off sends the clients on to the next
 * Sentinel. */
#define SENTINEL_DOUBT_WAIT_MS 500

/* The Pub/Sub channels of sentinel-port. Nothing is published on any other channel. */
enum sentinel_channel {
    CHANNEL_SDOWN,
    CHANNEL_SDOWN_ENDS,
    CHANNEL_ODOWN,
    CHANNEL_ODOWN_ENDS,
    CHANNEL_NEW_EPOCH,
    CHANNEL_TRY_FAILOVER,
    CHANNEL_SWITCH,
    CHANNEL_REPLICA,
    CHANNEL_SENTINEL,
    CHANNEL_REBOOT,
    CHANNEL_COUNT
};

enum sentinel_role { ROLE_PRIMARY, ROLE_REPLICA, ROLE_SENTINEL };

/* An event to publish on sentinel-port. Its node pointers are borrowed until the next
 * monitor_update. */
struct sentinel_event {
    enum sentinel_channel channel;
    enum sentinel_role role;
    /* The node that the event is about. For +switch-master (CHANNEL_SWITCH), it is the former
     * primary. */
    const struct sentinel_node *subject;
    const struct sentinel_node *primary;
    /* Whether this Sentinel event only repeats the current state instead of reporting a change.
     * Such an event goes only to clients that subscribed while this node could name no primary. */
    bool is_repeat;
};

/* The state for turning changes of the cluster into Sentinel's events. A zeroed struct is ready to
 * use. */
struct monitor {
    struct sentinel_view view;    /* the latest view of the cluster */
    struct sentinel_view trusted; /* the last cluster view that named a primary; empty at first */
    /* The previous value of `trusted`, the latest view of the cluster that named a primary. It is
     * kept because Sentinel events point into it. */
    struct sentinel_view before;
    bool is_in_doubt;
    time_ms doubt_since_ms;
    bool is_listening; /* false: the port refuses connections, so that clients ask another node */
    bool has_told_sdown, has_told_odown; /* +sdown or +odown was published for the primary */
    struct sentinel_event *events;       /* owned; the events of the last monitor_update */
    size_t event_count, event_capacity;
};

void monitor_fini(struct monitor *monitor);
/* Adopts a new view of the cluster, and replaces the monitor's events by those that describe the
 * change. */
void monitor_update(struct monitor *monitor, struct sentinel_view view, time_ms now_ms);
/* The primary that clients may be sent to, or NULL. */
const struct sentinel_node *monitor_primary(const struct monitor *monitor);
/* The last primary that clients were sent to, or NULL. */
const struct sentinel_node *monitor_last_primary(const struct monitor *monitor);

#endif
