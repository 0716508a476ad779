/* The cluster as the Sentinel port shows it: plain values, which gather.c takes from the node. */
#ifndef EIR_NODE_SENTINEL_VIEW_H
#define EIR_NODE_SENTINEL_VIEW_H

#include "cluster/codec/message.h"

/* One member. Each is a Sentinel if it has a Sentinel port; witnesses and spares are shown only as
 * Sentinels. */
struct sentinel_node {
    struct node_id id;
    struct node_id run_id; /* the id of the member's process; unset until the member is heard */
    /* The member's host for IPv4 and for IPv6 clients. Empty if the member is this node, and does
     * not know its own address yet. */
    char hosts[2][CLUSTER_TEXT_MAX];
    uint16_t ports[2];      /* the member's client ports: without TLS, and with TLS */
    uint16_t sentinel_port; /* the member's sentinel-port; 0: it has none */
    bool is_myself;
    bool is_replica; /* the member is a replica or a former primary of the shard */
    /* The member is not listed as a replica, because of `replica-announced no` or
     * `cluster-sync-default yes`. */
    bool is_hidden;
    bool is_down;
    bool is_failed; /* the voters agree that the member is down */
    bool is_connected;
    bool lacks_data;      /* the member is a replica whose data are not fit for clients to read */
    bool refuses_to_lead; /* the member has cluster-replica-no-failover set */
    bool can_take_over;   /* SENTINEL FAILOVER could promote this member now */
    uint64_t offset;
    time_ms ping_age_ms; /* the age of the PING that the member has not answered; 0: none */
    time_ms pong_age_ms;
    /* Since when the node has had its role, and has been unusable; set by monitor_update. */
    time_ms role_since_ms;
    time_ms unusable_since_ms;
};

struct sentinel_view {
    struct sentinel_node *nodes; /* owned; the nodes in this view, starting with this node */
    size_t count;
    ptrdiff_t primary; /* the primary's index in `nodes`; -1: no node has slots */
    /* A constant text that says why this node names no primary to Sentinel clients; NULL if it does
     * name the primary. */
    const char *doubt;
    bool is_doubt_shared; /* the reason in `doubt` keeps all nodes from naming a primary */
    uint64_t epoch;       /* the primary's config epoch */
    unsigned quorum;
    bool can_elect; /* the voters could replace the primary */
    bool is_failing_over;
    time_ms down_after_ms;
    time_ms failover_timeout_ms;
};

/* The properties of a Sentinel client's connection that decide which node addresses the client is
 * given. */
struct sentinel_reader {
    bool is_ip6;
    bool is_tls;
    char local_ip[ADDRESS_IP_SIZE]; /* the IP address at which the client has reached this node */
};

static inline bool sentinel_lists_replica(const struct sentinel_node *node)
{
    return node->is_replica && !node->is_hidden;
}

static inline bool sentinel_lists_sentinel(const struct sentinel_node *node)
{
    return node->sentinel_port != 0 && !node->is_myself;
}

/* A replica without data is shown as down, because Sentinel clients look only at a replica's flags
 * to decide whether to skip it. */
static inline bool sentinel_replica_is_down(const struct sentinel_node *node)
{
    return node->is_down || node->lacks_data;
}

static inline const char *sentinel_host(const struct sentinel_node *node,
                                        const struct sentinel_reader *reader)
{
    const char *host = node->hosts[reader->is_ip6];
    return host[0] != 0 ? host : reader->local_ip;
}

static inline bool sentinel_share_address(const struct sentinel_node *a,
                                          const struct sentinel_node *b)
{
    return strcmp(a->hosts[0], b->hosts[0]) == 0 && strcmp(a->hosts[1], b->hosts[1]) == 0 &&
           a->ports[0] == b->ports[0] && a->ports[1] == b->ports[1];
}

#endif
