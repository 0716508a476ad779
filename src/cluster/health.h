/* Does the cluster serve? One pure function answers that for CLUSTER HEALTH, CLUSTER INFO, the
 * metrics, the status page and the log. The answer is a report: no rule of the cluster reads it. */
#ifndef EIR_CLUSTER_HEALTH_H
#define EIR_CLUSTER_HEALTH_H

#include "base/event.h"
#include "cluster/codec/health_report.h"

/* In the text of a remedy, this placeholder stands for the address of any node, so that all nodes
 * give the same text. */
#define HEALTH_ANY_ADDRESS "HOST:PORT"
#define HEALTH_SEE_USAGE                                                                           \
    "To see who uses the memory, run eir-cli --cluster usage " HEALTH_ANY_ADDRESS
#define HEALTH_MAKE_ROOM  "Raise maxmemory, or delete keys. " HEALTH_SEE_USAGE
#define HEALTH_CHECK_DISK "Check the disk and the directory; the log has the error"

enum health_contact {
    CONTACT_HEARD,
    CONTACT_UNHEARD,   /* the peer has not answered since this node started */
    CONTACT_SILENT,    /* the peer was not heard for the heartbeat timeout, but may still serve */
    CONTACT_SUSPECTED, /* the peer does not answer, and is marked PFAIL */
    CONTACT_CRASHED,   /* the node's links have closed, and its host refuses connections */
    CONTACT_FAILED,    /* the node is marked FAIL */
};

struct health_node {
    struct event_node name;
    ptrdiff_t primary; /* the index of a replica's primary; otherwise -1 */
    unsigned slot_count;
    bool is_eir, is_outdated, is_connected, has_replica;
    /* The node's health report, or the news that the voters have marked it FAIL, may still be on
     * the way. */
    bool is_report_due;
    enum health_contact contact;
    time_ms contact_ms; /* the time since which nothing has been heard from the node */
    time_ms failed_ms;  /* since when the node is FAIL */
    time_ms lacking_ms; /* the time since which this primary has lacked a replica */
    const struct health_report *report; /* the node's health report; NULL: it reported no trouble */
    uint32_t analyzer;   /* the digest of how it cuts and stems words; 0: unknown or irrelevant */
    time_ms analyzer_ms; /* since when that is known */
};

/* A loss of data in some slots, which no operator has acknowledged yet. */
struct health_loss {
    const struct slot_set *slots;
    /* The shard has resumed without waiting for this node, the only one that may have the lost
     * writes. Its id is NULL if there is no such node. */
    struct event_node given_up;
    time_ms since_ms;
};

/* The input of the health verdict. Its times are monotonic. */
struct health_facts {
    time_ms now_ms;
    time_ms timeout_ms;        /* the heartbeat timeout, after which a peer counts as silent */
    struct health_node *nodes; /* the known nodes; the first is this node */
    size_t node_count;
    struct health_loss *losses;
    size_t loss_count;
    bool requires_full_coverage;
    bool wants_replicas;
    bool is_refusing; /* this node answers CLUSTERDOWN for any key */
    /* PROBLEM_REMOVED or PROBLEM_NOT_ADMITTED if the others shut this node out; else none. */
    enum problem_kind exclusion;
    bool lacks_quorum;
    time_ms quorum_ms;   /* since when this node lacks a quorum */
    time_ms assigned_ms; /* when all slots last had an owner, or this node started */
    bool was_ok;         /* the last health verdict was "ok" */
    bool has_been_ok; /* the cluster's health has been "ok" at least once since this node started */
};

enum health_state { HEALTH_SERVING, HEALTH_AT_RISK, HEALTH_PARTLY_DOWN, HEALTH_DOWN };

/* A health problem names the affected slots by the index of their owner. These values replace that
 * index where the slots are not those of one owner. */
enum { SLOTS_UNASSIGNED = -1, SLOTS_NONE = -2, SLOTS_ALL = -3 };

struct health_problem {
    enum problem_kind kind;
    bool refuses;
    /* The slots that the problem affects: the index of the node that owns them, or a SLOTS_*
     * constant. */
    ptrdiff_t slots;
    struct event_node node;    /* the node that has the problem; its id may be NULL */
    struct event_node awaited; /* the node that is waited for; its id may be NULL */
    /* If the problem is a loss of data: the slots that lost data. This field then replaces
     * `slots`. */
    const struct slot_set *lost;
    const char *text;
    time_ms since_ms, until_ms; /* when the problem began and will end; TIME_NEVER: no known end */
};

/* A health verdict borrows the names and texts that the facts point to, but not the facts'
 * arrays. */
struct health {
    enum health_state state;
    bool is_ok;             /* CLUSTER INFO shows cluster_state:ok */
    unsigned slots_refused; /* the number of slots that are not served now */
    /* When the number of unserved slots took its current value. If all slots are served, when the
     * worst current problem began. */
    time_ms since_ms;
    /* This node was removed from the cluster or not admitted, so it has no current knowledge of the
     * cluster. */
    bool is_excluded;
    /* The slot counts of CLUSTER INFO. A slot that is not served counts in `slots_fail` after the
     * heartbeat timeout. */
    unsigned slots_assigned, slots_pfail, slots_fail;
    unsigned loss_count;
    /* Owned; the cluster's problems. Those that make it refuse requests come first. */
    struct health_problem *problems;
    size_t problem_count;
};

void health_judge(const struct health_facts *facts, struct health *health);
void health_fini(struct health *health);

/* Returns the entry in which a replica's primary reports that the replica acknowledges nothing, or
 * NULL. Such a replica does not count as a copy of the data. */
const struct unacked_replica *health_find_unacked(const struct health_facts *facts, size_t index);
/* Returns the problem of a replica that acknowledges nothing to its primary. The result is
 * PROBLEM_NONE for other nodes, and for a replica that is silent or down. */
enum problem_kind health_judge_replica(const struct health_facts *facts, size_t index);

/* Whether the node has slots and no replica at all, although the cluster wants replicas. */
bool health_lacks_replica(const struct health_facts *facts, size_t index);

const char *health_state_name(enum health_state state);
const char *problem_kind_name(enum problem_kind kind);
/* Whether a primary with this kind of problem refuses requests for its slots. */
bool problem_kind_refuses(enum problem_kind kind);
/* Whether this kind of health problem, when a replica reports it, concerns the whole shard rather
 * than that replica. */
bool problem_kind_is_of_shard(enum problem_kind kind);

/* Prints slots as ranges, such as "0-99,200". */
void health_print_slots(const struct slot_set *slots, unsigned range_count_max,
                        struct buffer *into);
/* Reasons, remedies and summaries are sentences without the last full stop. They contain no times,
 * so all nodes give the same text. */
void problem_print_reason(const struct health_problem *problem, struct buffer *into);
const char *problem_remedy(const struct health_problem *problem);
/* The remedy for a node that refuses requests with this error. */
const char *refusal_remedy(const char *error);
void health_print_summary(const struct health *health, struct buffer *into);

#endif
