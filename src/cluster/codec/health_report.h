/* What a node tells the others of its own trouble, and the bus message that carries it.
 *
 * A report is only shown. The cluster core never sees the message (node/bus/health_watch.c), so it
 * is no sign of life, and no failover depends on it. */
#ifndef EIR_CLUSTER_CODEC_HEALTH_REPORT_H
#define EIR_CLUSTER_CODEC_HEALTH_REPORT_H

#include "base/buffer.h"
#include "base/err.h"
#include "base/units.h"
#include "cluster/codec/types.h"

#define HEALTH_TEXT_MAX 480 /* bytes in a health report's text, with the terminating zero */
#define UNACKED_MAX     64  /* the most replicas whose acknowledgements a primary watches */

/* The kinds of problems in a health report. cluster/health.c has a row for each. */
enum problem_kind {
    /* A node reports the following problems to its peers. Their numbers are on the wire. */
    PROBLEM_NONE,
    PROBLEM_NOT_SERVING, /* the node is not serving; the health report's text says why */
    PROBLEM_LOADING,
    PROBLEM_CUT_OFF, /* the node cannot reach enough voters */
    PROBLEM_NO_LEASE,
    PROBLEM_SEES_DOWN, /* the node refuses requests because it sees the cluster as down */
    PROBLEM_AWAITS_LOADING,
    PROBLEM_AWAITS_NODE,
    PROBLEM_DATA_LOST,
    PROBLEM_NO_FAILOVER,
    PROBLEM_PROMOTES,
    PROBLEM_NOT_REPLACED, /* a primary is not being failed over; its replica's report says why */
    PROBLEM_REFUSES_WRITES,
    PROBLEM_CANNOT_SAVE,
    PROBLEM_REPORTED_COUNT,
    /* The following problems are not sent: each node derives them from its own view. */
    PROBLEM_NO_CLUSTER = PROBLEM_REPORTED_COUNT,
    PROBLEM_REMOVED,
    PROBLEM_NOT_ADMITTED,
    PROBLEM_DUPLICATE,
    PROBLEM_NO_QUORUM,
    PROBLEM_UNASSIGNED,
    PROBLEM_PRIMARY_DOWN,
    PROBLEM_PRIMARY_UNHEARD,
    PROBLEM_LOSS,
    PROBLEM_GIVEN_UP,
    PROBLEM_OUTDATED,
    PROBLEM_NODE_DOWN,
    PROBLEM_NODE_SUSPECTED,
    /* The next two problems are those of a replica whose primary reports that it acknowledges
     * nothing. */
    PROBLEM_NOT_REPLICATING,
    PROBLEM_SYNCING,
    PROBLEM_NO_REPLICA,
    PROBLEM_ANALYZERS_DIFFER,
    /* This problem is sent as PROBLEM_CANNOT_SAVE with a text, because a receiver drops a report
     * of a kind that it does not expect. */
    PROBLEM_AOF_BEHIND,
    PROBLEM_STANDBY_STOPPED, /* likewise, as PROBLEM_REFUSES_WRITES with a fixed text */
    PROBLEM_LACKS_MEMORY,    /* likewise: a replica's maxmemory cannot hold its shard */
    PROBLEM_NEARLY_FULL,     /* likewise: a primary is nearly full of what it cannot evict */
    PROBLEM_KIND_COUNT
};

/* A replica that has acknowledged nothing to its primary for a node timeout. */
struct unacked_replica {
    struct node_id id;
    bool is_syncing;
    time_ms since_ms;
};

struct unacked_replicas {
    unsigned count;
    struct unacked_replica items[UNACKED_MAX];
};

/* Times are on the monotonic clock of the node that holds the struct. */
struct health_report {
    enum problem_kind kind;
    struct node_id awaited; /* the node that the report's sender waits for; unset if none */
    time_ms since_ms;
    time_ms until_ms; /* when the problem will end at the latest; TIME_NEVER: unknown */
    char text[HEALTH_TEXT_MAX];
    /* The sender cannot save its cluster state. This flag can accompany any other problem, because
     * it may explain why that problem has not ended. */
    bool cannot_save;
    /* The sender's replicas that do not acknowledge its replication stream. A health report of any
     * kind may list them. */
    struct unacked_replicas unacked;
};

/* Returns the replica with this id, or NULL if the list lacks it. */
const struct unacked_replica *unacked_replicas_find(const struct unacked_replicas *replicas,
                                                    const char id[NODE_ID_SIZE]);

/* Health reports are written and read as whole messages, including the bus header. */
void health_report_write(const struct health_report *report, time_ms now_ms, struct buffer *into);
NODISCARD enum err health_report_read(struct bytes message, time_ms now_ms,
                                      struct health_report *report);

#endif
