/* The monitor: turns a series of views into Sentinel's events (pure). */
#ifndef EIR_NODE_SENTINEL_MONITOR_H
#define EIR_NODE_SENTINEL_MONITOR_H

#include "node/sentinel/view.h"

/* When this node becomes unsure of the primary, requests for its address wait this long. That
 * covers the failover after a crash, which clients would otherwise see as an error, followed by
 * their own pause. After this time a node that is cut off sends them on to the next Sentinel. */
#define SENTINEL_DOUBT_WAIT_MS 500

/* All that is ever published on the Sentinel port. */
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

/* An event's nodes are borrowed until the next monitor_update. */
struct sentinel_event {
    enum sentinel_channel channel;
    enum sentinel_role role;
    const struct sentinel_node *subject; /* CHANNEL_SWITCH: the former primary */
    const struct sentinel_node *primary;
    /* The event reports no change, and goes only to clients that subscribed while no primary could
     * be named. */
    bool is_repeat;
};

/* A zeroed struct is a valid monitor. */
struct monitor {
    struct sentinel_view view;    /* the latest view of the cluster */
    struct sentinel_view trusted; /* the latest view that named a primary; empty at first */
    /* The last but one view that named a primary. It is kept because the events point into it. */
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
