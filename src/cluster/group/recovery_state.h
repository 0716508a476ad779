/* The state that a node keeps while its shard has no primary that serves (recovery.c). */
#ifndef EIR_CLUSTER_GROUP_RECOVERY_STATE_H
#define EIR_CLUSTER_GROUP_RECOVERY_STATE_H

#include "cluster/codec/eir_messages.h"
#include "cluster/consensus/group_messages.h"
#include "cluster/state/recovery_wait.h"

/* A node's report of which data it has, used to choose a primary for a shard that has none. */
struct copy_report {
    struct process process;
    uint64_t revision;
    time_ms heard_ms;
    struct position position;
    bool is_complete, may_stand;
};

/* A voter's last answer to this replica's question about its absent primary (voter_answers.c). */
struct voter_answer {
    struct node_id voter;
    /* The shard and tenure version about which this node asked the voter. */
    struct shard_revision tenure;
    time_ms heard_ms;
    struct buffer body; /* owned; the body of the voter's answer */
};

/* The state of a shard's recovery. It is cleared when the shard has a serving primary again. */
struct recovery {
    struct node_id primary; /* the id of the shard's primary, whose process is gone */
    struct recovery_wait wait;
    time_ms since_ms; /* when the shard's recovery began; 0: none runs, as it has a primary */
    time_ms decided_ms, told_ms, log_ms;
    time_ms no_quorum_ms; /* when this node last lacked a quorum */
    time_ms waited_ms;
    unsigned heard_count_max;
    time_ms heard_ms; /* when more of the shard's nodes answered than ever in this recovery */

    /* The next fields are used while this node is a restarted primary whose shard has no in-sync
     * set. */
    uint64_t needed_offset; /* the offset that makes a replica up to date; 0: unknown */
    struct process asked;   /* the replica that was asked to take over */
    time_ms first_asked_ms, asked_ms;
    struct node_id passed_over;
    unsigned valkey_asked_count;
    /* A restarted primary may stay silent on the bus so that a Valkey replica takes over. This is
     * the last replica whose return has ended that silence. */
    struct process woken_by;
    time_ms deferred_ms; /* time spent waiting for the node with most data to take over */

    /* The next fields are used on a replica whose shard has no in-sync set. */
    struct voter_answer answers[VOTERS_MAX];
    time_ms voters_asked_ms;

    /* The following fields are used only if the shard has an in-sync set: the nodes that confirm
     * its synchronous writes. */
    struct copy_report *reports; /* owned; the reports of what data the shard's nodes hold */
    size_t report_count;
    bool is_behind;    /* another node has more of the shard's surviving data than this node */
    bool lacks_report; /* a running node has not yet reported its data, and may have the most */
    bool is_wanted;    /* this node should request its own promotion; `kind` says of which type */
    enum promotion_kind kind;

    /* The recovery awaits a node that may have more data; a forced promotion is then a loss. */
    bool is_waiting;
    uint64_t orders_before; /* how often operators have promoted this node so far */
    bool is_loss;
    struct node_id recorded_for; /* the node whose promotion was recorded as a loss of data */
    struct node_id given_up[16];
    size_t given_up_count;
};

#endif
