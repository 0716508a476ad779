/* What consensus mode keeps about each known node. A simulation holds a million of these. */
#ifndef EIR_CLUSTER_GROUP_PEER_STATE_H
#define EIR_CLUSTER_GROUP_PEER_STATE_H

#include "cluster/consensus/group_messages.h"
#include "cluster/state/tenure_report.h"

/* Its cluster-member-name. */
struct peer_name {
    char text[MEMBER_NAME_MAX + 1];
    bool has_my_cluster_name;
    bool is_refusal_logged; /* a member that runs has this name */
    time_ms heard_ms;       /* first */
};

/* What this node remembers of a member, across the restarts of both: tenure_watch.c. */
struct member_watch {
    uint64_t tenure; /* a primary: the version of the tenure that `report` is about; else 0 */
    struct tenure_report report;
    bool is_tenure_process; /* at the last look, it was the process that runs now */
    uint32_t
        age_ms; /* this voter has granted its shard leases for so long since it had the stream */
};

/* All of it but `watch` is about the process that runs now. */
struct group_peer {
    struct group_status status;
    struct member_watch watch;
    struct peer_name *name;   /* owned; NULL: it has shown none */
    uint64_t status_number;   /* the group that this status is about */
    uint64_t number, version; /* from its last group message */
    time_ms status_ms;        /* when its last status arrived; 0: none has */
    time_ms asked_ms;         /* when it was last asked for one */
    time_ms waiting_ms;       /* since when such a question is unanswered; 0: none is */
    time_ms silent_ms;        /* a voter: since when it is suspected; 0: it is not */
    time_ms relayed_ms;       /* when it was last sent a whole value unasked */
    time_ms lease_asked_ms;   /* the unanswered GROUP_LEASE_ASK; 0: none */
    bool is_succeeded;        /* as the metadata say; this one outlasts a restart */
    bool is_being_forgotten;  /* this voter has seen the request of a CLUSTER FORGET for it */
    bool is_removed;          /* from the members; it is kept only as the primary of this node */
};

#endif
