/* Positions: how far the data of a node are in the history of its shard
 * (docs/internals/design.md, 10). */
#ifndef EIR_CLUSTER_STATE_POSITION_H
#define EIR_CLUSTER_STATE_POSITION_H

#include "cluster/codec/eir_messages.h"
#include "cluster/codec/message.h"

struct cluster;
struct cluster_facts;
struct peer;

/* Whether a replica's data are those of its present primary. */
enum attachment {
    ATTACHMENT_AS_LOADED, /* the replica's data are still those that it loaded from its files */
    ATTACHMENT_NONE,      /* not synced: the replica has changed primaries, or is in a full sync */
    ATTACHMENT_SYNCED,    /* a partial or full sync with the present primary has succeeded */
};

/* A report from a node of this shard on its replication position: how recent its data are. */
struct position_report {
    const struct peer *peer; /* borrowed; the node that has reported its position */
    struct position position;
    /* In a report between replicas: the sender is allowed to start an election. In a report to the
     * sender's primary: the sender has not restarted. */
    bool is_eligible;
    bool may_recover; /* the node would stand for election if the recovery chose it */
    bool is_loading;
    uint32_t priority;
};

/* Whether the replication connection leads to this replica's primary (election/primary_check.c). */
struct primary_check {
    /* The replication connection that is being checked for whether it leads to this replica's
     * primary. */
    uint64_t connection;
    link_number link; /* the bus link on which the primary was PINGed; 0: not yet */
    uint32_t sequence;
    bool has_passed;
};

struct positions {
    enum attachment attachment;
    bool has_facts;      /* the node has finished loading its data, so cluster->facts is valid */
    bool is_age_waived;  /* a recovery has chosen this replica, however old its data are */
    bool has_caught_up;  /* this replica has at some time had all of its present primary's data */
    bool is_behind_stop; /* the primary was stopped before this replica had caught up */
    bool is_recent;      /* the voters know of no write that this replica has missed */
    /* Owned; the replication positions that the nodes of this shard have reported. */
    struct position_report *reports;
    uint32_t report_count;
    /* When this former primary handed its slots to its present primary with writes paused; else 0.
     * It had all data then, so it counts like a replica whose link broke at that time. */
    time_ms handed_over_ms;
    /* After its primary has restarted, this replica may still be applying writes that it received
     * before the restart. This is the time until which that may go on. */
    time_ms draining_until_ms;
};

struct position position_of_me(const struct cluster *cluster);
/* Returns the replication position that the peer has reported. Without a report, returns the
 * position that the headers of its bus messages show. */
struct position position_of(const struct cluster *cluster, const struct peer *peer);
/* Describes a node's data for rank_copies. */
struct ranked_copy ranked_copy_of(struct position position, const struct node_id *id);

/* Whether this node's data belong to the history of its shard. This function and the next eight are
 * in shown.c. */
bool position_exists(const struct cluster *cluster);
/* Whether this node refuses to be promoted: cluster-replica-no-failover is yes, or it is if-empty
 * and this node has not synced. */
bool position_refuses_failover(const struct cluster *cluster);
/* Whether this replica's data belong to the history of its present primary. */
bool position_is_attached(const struct cluster *cluster);
/* Returns the replication offset that this node announces in the headers of its bus messages. */
uint64_t position_offset_shown(const struct cluster *cluster);
/* Whether this node's disk would keep it from serving, so that it declines a planned failover. */
bool position_has_failing_disk(const struct cluster *cluster);
/* Returns this node's failover priority among replicas with equal data. That is
 * cluster-replica-priority, or the worst priority if the node's AOF or disk is failing. */
uint32_t position_priority(const struct cluster *cluster);
/* Whether the peer's shard has slots and an in-sync set, so that only a process of the set may take
 * over. */
bool peer_needs_in_sync(const struct peer *peer);
/* Whether the peer's present process is in its shard's in-sync set. */
bool peer_is_in_sync(const struct cluster *cluster, const struct peer *peer);
bool peer_is_outside_in_sync(const struct cluster *cluster,
                             const struct peer *peer); /* if true, the peer may not take over */

void position_send(struct cluster *cluster, struct peer *peer, enum position_purpose purpose,
                   bool is_eligible);

/* Returns the peer's report of its position, or NULL if it has made none. The report is borrowed
 * until the reports change. */
const struct position_report *position_report_find(const struct cluster *cluster,
                                                   const struct peer *peer);
void position_report_put(struct cluster *cluster, struct peer *peer,
                         const struct eir_position *told);
void position_report_remove(struct cluster *cluster, const struct peer *peer);
/* Drops the peer's report if its header shows that it has moved on. A sibling may report after this
 * node has seen their primary return, and that report must not rank it in the next failure. */
void position_report_review(struct cluster *cluster, const struct peer *peer);
void position_reports_clear(struct cluster *cluster);

/* Whether this replica has caught up with its present primary at least once. */
bool position_has_caught_up(const struct cluster *cluster);
void position_on_facts(struct cluster *cluster);

#endif
