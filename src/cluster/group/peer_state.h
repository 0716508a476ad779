/* What consensus mode keeps about each known node. A simulation holds a million of these. */
#ifndef EIR_CLUSTER_GROUP_PEER_STATE_H
#define EIR_CLUSTER_GROUP_PEER_STATE_H

#include "cluster/consensus/group_messages.h"
#include "cluster/state/tenure_report.h"

/* A peer's cluster-member-name. */
struct peer_name {
    char text[MEMBER_NAME_MAX + 1];
    bool has_my_cluster_name;
    /* The log has said that this peer is refused because a running member has the same name. */
    bool is_refusal_logged;
    time_ms heard_ms; /* when this node first heard the peer's member name */
};

/* Files and answers give the age of a copy, which is 0 or this. Release 0.6 counted milliseconds
 * without a stream, and any number but 0 is read as missed writes. */
#define AGE_OF_MISSED_WRITES UINT32_MAX

/* Whether a member's copy lacks writes of its shard. Only `has_missed_writes` is saved. */
struct copy_watch {
    uint64_t tenure;               /* the tenure of its primary that the next three are about */
    uint64_t written_offset;       /* where the last known write ends; 0: unknown */
    uint64_t inherited_offset;     /* the same of the tenure before, until this one names one */
    uint64_t streamed_incarnation; /* the member's last process that had the stream; 0: none */
    bool has_missed_writes;
};

/* What this node remembers about another member, even if either of them restarts. See
 * tenure_watch.c. */
struct member_watch {
    /* The version that identifies the member's period as primary (tenure) which `report` describes;
     * 0 if the member is no primary. */
    uint64_t tenure;
    struct tenure_report report;
    /* When last checked, the peer had not restarted since the metadata made it the primary. */
    bool is_tenure_process;
    struct copy_watch copy;
};

/* All fields but `watch` describe the peer's current process. */
struct group_peer {
    struct group_status status;
    struct member_watch watch;
    struct peer_name *name; /* owned; the peer's cluster-member-name; NULL: it has sent none */
    uint64_t status_number; /* the group (period of consensus mode) that `status` is about */
    /* The group number and metadata version in the peer's last group message. */
    uint64_t number, version;
    time_ms status_ms; /* when the peer's last status message arrived; 0: never */
    time_ms asked_ms;  /* when the peer was last asked for its status */
    /* Since when the peer has left a status request unanswered; 0: it has not. */
    time_ms waiting_ms;
    time_ms silent_ms;  /* since when the peer, a voter, is suspected to be down; 0: it is not */
    time_ms relayed_ms; /* when the peer was last sent the full metadata without asking */
    time_ms lease_asked_ms; /* when the unanswered GROUP_LEASE_ASK was sent; 0: none */
    /* The metadata say that a fresh node with the peer's cluster-member-name has replaced the peer.
     * The flag is kept when the peer restarts. */
    bool is_succeeded;
    bool is_being_forgotten; /* this voter has seen a CLUSTER FORGET request for the peer */
    bool is_removed; /* removed from the cluster, but still listed as this replica's primary */
};

#endif
