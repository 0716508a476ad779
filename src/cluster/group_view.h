/* Consensus mode as this node sees it: read-only, for replies, metrics and checkers. */
#ifndef EIR_CLUSTER_GROUP_VIEW_H
#define EIR_CLUSTER_GROUP_VIEW_H

#include "cluster/consensus/metadata.h"
#include "cluster/consensus/store.h"
#include "cluster/state/status.h"

struct cluster;

/* All pointers in a group view are borrowed until the next step. */
struct group_view {
    enum cluster_mode mode;
    /* Why the node is in classic or consensus mode: a lower-case clause without ':' or a line
     * end. */
    const char *reason;
    bool is_applicant; /* this node waits to be admitted to a cluster in consensus mode */
    /* Whether this node, while it waits to join the consensus group, hears from a voter that has a
     * working leader. */
    bool hears_leader;
    /* The remaining fields are zero in classic mode. */
    uint64_t group_number;
    bool is_member;  /* the metadata list this node, with the id of its current metadata file */
    bool has_quorum; /* the voters have a working leader, as far as this node has heard */
    bool is_started; /* a consensus commit has made this process the primary of its shard */
    /* A replacement is pending: a voter is gone for good, or this node has yet to take the place of
     * a missing member. */
    bool awaits_succession;
    struct node_id leader;  /* the id of the consensus leader; none if it is unknown */
    uint64_t term, version; /* the committed metadata's term and version; 0: this node has none */
    time_ms silence_ms;
    unsigned voter_count, voters_reachable;
    struct {
        struct node_id id;
        bool is_reachable;
    } voters[VOTERS_MAX];
    /* The highest ballot that this node has voted for in a rescue (the recovery from the loss of
     * most voters); 0: none. */
    uint64_t rescue_ballot;
    uint64_t recoveries; /* how often shard recovery has promoted this node since it started */
    /* If this node last asked for promotion in a planned failover: the version that identifies the
     * old primary's tenure, all of whose writes this node had by then. Otherwise 0. */
    uint64_t paused_tenure;
    /* This node's Raft state (term, vote, accepted and committed metadata) as it is in memory. */
    const struct consensus_store *store;
    const struct metadata *metadata; /* the committed metadata; NULL: none */
};

void cluster_group_view(const struct cluster *cluster, struct group_view *view);
/* Aborts if the group's state contradicts itself. The simulators call it between steps. */
void cluster_check_group(const struct cluster *cluster);

#endif
