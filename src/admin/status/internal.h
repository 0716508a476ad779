/* The data of the status page: capture.c collects them, health.c and impact.c evaluate them, and
 * print.c writes them as JSON. */
#ifndef EIR_ADMIN_STATUS_INTERNAL_H
#define EIR_ADMIN_STATUS_INTERNAL_H

#include "admin/status/status.h"
#include "base/event_record.h"
#include "cluster/codec/stats.h"
#include "cluster/health.h"
#include "cluster/planner/plan.h"
#include "node/bus/peer_events.h"
#include "node/bus/survival.h"
#include "node/standby/standby.h"

#define STATUS_EVENTS_MAX 30

enum node_role { ROLE_PRIMARY, ROLE_REPLICA, ROLE_WITNESS };

enum node_condition {
    CONDITION_UP,
    CONDITION_UNKNOWN, /* the node is this stand-alone replica's primary, and the link is down */
    CONDITION_UNREACHABLE, /* the node has no link or is silent, but has not timed out yet */
    CONDITION_SUSPECTED,   /* the node is marked PFAIL */
    CONDITION_DOWN,        /* the node is marked FAIL, or its host refuses connections */
};

/* The offset of a zero-terminated string in the status's `texts` buffer. 0 is the empty string. */
typedef uint32_t status_text;

struct status_node {
    struct node_id id, shard_id; /* both ids are unset if cluster mode is off */
    status_text name, host, zone;
    uint16_t port;
    enum node_role role;
    enum node_condition condition;
    ptrdiff_t primary; /* the index of a replica's primary; -1: none or unknown */
    unsigned slot_count;
    bool is_eir, is_voter, is_leader, is_draining;
    /* The node has not finished its bus handshake, so only its address is known. It keeps its
     * index, but the status page does not show it. */
    bool is_handshake;
    size_t place; /* its index among the nodes that are shown */
    /* Whether, according to the cluster's health check, requests for this node's slots are refused;
     * and whether the node refuses writes. */
    bool refuses_slots, refuses_writes;
    bool is_nearly_full;      /* of what it cannot evict; known of this node and of primaries */
    time_ms refusing_wall_ms; /* since when the node refuses writes; 0: unknown */
    /* The Unix time at which the node stopped answering; 0 if it answers or the time is unknown. */
    time_ms missing_wall_ms;
    bool has_lag;
    struct replica_stats lag;
    bool has_stats;
    time_ms stats_age_ms;
    struct node_stats stats;    /* without its indexes */
    struct buffer index_shares; /* a list, as in index_format/share.h */
    bool lacks_search;
};

/* The health verdict (cluster/health.h), with its worst problem. */
struct status_verdict {
    enum health_state state;
    bool is_ok;
    unsigned slots_refused;
    bool is_forming; /* there is no cluster yet, but it can form without an operator */
    status_text summary, remedy;
    /* The Unix times at which the reported health problem began and will end; 0: unknown. */
    time_ms since_wall_ms, until_wall_ms;
};

/* This cluster's place in a pair of an active cluster and its standby. */
struct status_pair {
    status_text role; /* empty: the cluster is in no pair */
    status_text peer;
    uint64_t generation;
    bool is_standby, is_yielding;
};

struct status_cluster {
    const char *mode; /* the name of the cluster's mode; a static string */
    bool hides_cluster, reads_when_down;
    status_text name;
    struct status_verdict verdict;
    uint64_t epoch;
    struct survival survival;
    bool has_plan; /* the wanted numbers of shards and replicas have been declared */
    enum shape_state plan_state;
    status_text plan_reason;
    struct shape_size wanted;
    unsigned slots_to_move;
    struct peer_events events;
    int16_t owners[SLOT_COUNT]; /* for each slot, the index of the node that owns it; -1: none */
};

#define STATUS_HOT_KEYS_MAX 10

struct status_hot_key {
    status_text name; /* the hot key's name, quoted */
    uint32_t db;
    uint64_t per_s;
};

struct status_indexes {
    /* The visitor may learn all names, or else those in this list of shares. */
    bool are_all_named;
    struct buffer named;
    time_ms changed_wall_ms; /* when this node's definitions last changed */
    /* status_sum_indexes fills in the rest. */
    struct buffer shares; /* of all primaries: a sorted array */
    size_t split_count;   /* the indexes that some shard lacks, or defines differently */
    size_t building_count;
};

struct status_usage {
    struct usage_report sum; /* the rows of all reports, not merged until they are printed */
    size_t shard_count, report_count;
    bool is_named; /* the visitor may learn hash tags and prefixes */
};

struct status {
    time_ms wall_ms;
    struct buffer texts;
    struct status_node *nodes; /* owned; the nodes on the status page, this node first */
    size_t node_count;
    struct status_cluster *cluster; /* owned; the cluster's status; NULL on a stand-alone server */
    status_text loading;            /* the progress of loading; empty: the node is not loading */
    struct event_record *events[STATUS_EVENTS_MAX]; /* owned; recent events, oldest first */
    size_t event_count;
    struct status_indexes indexes;
    struct status_usage usage;
    bool shows_hot_keys;
    struct status_hot_key hot_keys[STATUS_HOT_KEYS_MAX];
    size_t hot_key_count;
    struct status_pair pair;
};

static inline const char *status_text_at(const struct status *status, status_text text)
{
    return status->texts.data + text;
}

enum health_level { LEVEL_OK, LEVEL_CHANGING, LEVEL_WARNING, LEVEL_CRITICAL };

struct judgement {
    enum health_level level;
    /* Borrowed from the status: what the operator should do about the problem. Empty if nothing is
     * to be done. */
    const char *remedy;
    time_ms since_wall_ms; /* when the reported problem began; 0: unknown */
};

/* status_judge prints the worst finding, and status_print_impact what clients experience. Each
 * prints one sentence without its full stop. */
struct judgement status_judge(const struct status *status, struct buffer *summary);
/* Prints how the cluster's problems affect clients. Returns the time at which that began, 0 if the
 * time is unknown, or `otherwise_ms` if clients are not affected. */
time_ms status_print_impact(const struct status *status, time_ms otherwise_ms, struct buffer *into);
/* Whether the node is nearly out of memory that it could free. */
bool status_is_full(const struct status_node *node);
void status_print_address(const struct status *status, const struct status_node *node,
                          struct buffer *into);

struct json;
/* Must be called once, before the status is judged or printed. */
void status_sum_indexes(struct status *status);
/* Adds the field "indexes". */
void status_print_indexes(struct json *json, const struct status *status);
/* Adds the field "usage". */
void status_print_usage(struct json *json, struct status *status);

#endif
