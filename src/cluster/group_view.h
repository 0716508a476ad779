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
    const char *reason; /* why this mode applies: a clause in lower case, without ':' or line end */
    bool is_applicant;  /* this node waits to be admitted to a group */
    bool hears_leader;  /* this node awaits admission, and hears a voter that trusts a leader */
    /* The remaining fields are zero in classic mode. */
    uint64_t group_number;
    bool is_member;         /* the metadata name this node and its store */
    bool has_quorum;        /* a leader works, as far as this node has heard */
    bool is_started;        /* this process is the started primary of its shard */
    bool awaits_succession; /* a voter is gone, or this node has not yet taken a member's place */
    struct node_id leader;  /* none: unknown */
    uint64_t term, version; /* the stamp of the committed metadata; 0: this node has none */
    time_ms silence_ms;
    unsigned voter_count, voters_reachable;
    struct {
        struct node_id id;
        bool is_reachable;
    } voters[VOTERS_MAX];
    uint64_t rescue_ballot; /* the highest that this node has voted for; 0: none */
    uint64_t recoveries;    /* promotions of this node by recovery, in this run */
    /* The version of the paused primary's tenure, if this node's last request for promotion was a
     * planned failover; otherwise 0. The node then had all writes of that tenure. */
    uint64_t paused_tenure;
    const struct consensus_store *store; /* the consensus store as it is in memory */
    const struct metadata *metadata;     /* the committed metadata; NULL: none */
};

void cluster_group_view(const struct cluster *cluster, struct group_view *view);
/* Aborts if the group's state contradicts itself. The simulators call it between steps. */
void cluster_check_group(const struct cluster *cluster);

#endif
