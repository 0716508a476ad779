/* The cluster as this node sees it: read-only, for replies, redirects and checkers. */
#ifndef EIR_CLUSTER_VIEW_H
#define EIR_CLUSTER_VIEW_H

#include "cluster/cluster.h"
#include "cluster/state/status.h"

/* One known node. Borrowed until the next step; the first one is always this node. */
struct cluster_peer_view {
    struct node_id id;
    struct node_id primary_id; /* none: a primary */
    struct node_id shard_id;
    struct address address;
    uint16_t flags; /* enum node_flag */
    uint64_t config_epoch;
    uint64_t offset;
    uint64_t incarnation; /* of the process that has spoken on the outbound link; 0: none has */
    time_ms ping_sent_wall_ms; /* 0: none pending */
    time_ms pong_received_wall_ms;
    bool is_connected; /* outbound link up (myself: true) */
    bool has_inbound;  /* it has opened a link to this node */
    bool has_answered; /* a PING of this run (myself: true) */
    /* The peer's present process has said whether it has data (myself: true). Until then,
     * `is_unsynced` and `lacks_data` may be unset, or describe a process that has ended. */
    bool has_reported;
    bool is_eir;
    bool is_outdated; /* it is refused, because its release is too old */
    bool is_voter;
    bool is_witness;
    bool lacks_votes; /* so many voters suspect it that the others could not elect it */
    bool may_succeed; /* a replica that says that it could take over */
    bool is_unsynced; /* a replica that has not synced since its start, as far as it has said */
    bool lacks_data; /* a replica that has not got yet what its primary wrote: not to be read */
    unsigned slot_count;
    unsigned failure_reports;
    const char *hostname, *nodename, *client_ipv4, *client_ipv6, *zone;
    uint16_t client_port, client_tls_port;
    struct standalone_info standalone;
};

size_t cluster_peer_count(const struct cluster *cluster);
void cluster_peer_view(const struct cluster *cluster, size_t index, struct cluster_peer_view *view);

/* One fact of a node, for whoever needs no more: these are asked in walks over all nodes. */
const struct node_id *cluster_peer_id(const struct cluster *cluster, size_t index); /* borrowed */
uint16_t cluster_peer_flags(const struct cluster *cluster, size_t index); /* enum node_flag */
unsigned cluster_peer_slot_count(const struct cluster *cluster, size_t index);
/* When its last PONG came; 0: none has. */
time_ms cluster_peer_answered_ms(const struct cluster *cluster, size_t index);
/* Since when it has sent nothing, although it owes an answer; 0: it owes none. */
time_ms cluster_peer_silent_ms(const struct cluster *cluster, size_t index);
/* Whether this node has hard evidence that its process has ended (liveness/evidence.c). */
bool cluster_peer_has_crashed(const struct cluster *cluster, size_t index);
/* Whether it has answered, and is Valkey, Redis or a release before 0.6. */
bool cluster_peer_lacks_search(const struct cluster *cluster, size_t index);
/* Whether it had a search index when it last sent a message (myself: false). */
bool cluster_peer_has_indexes(const struct cluster *cluster, size_t index);
/* Whether any member ran an earlier release of Eir when it last sent a message. */
bool cluster_has_older_member(const struct cluster *cluster);
/* Its cluster-pinned-databases, borrowed until the next step; NULL: it has not answered yet. */
const struct database_set *cluster_peer_pinned(const struct cluster *cluster, size_t index);
/* Index of the primary that it follows; -1: it is a primary, or its primary is unknown. */
ptrdiff_t cluster_peer_primary(const struct cluster *cluster, size_t index);
/* Its slots, borrowed until the next step. Not a part of the view, because this set is drawn slot
 * by slot when somebody first asks for it, and hardly anybody does. */
const struct slot_set *cluster_peer_slots(const struct cluster *cluster, size_t index);

/* CLUSTER FORGET has removed the node, and no MEET has brought it back. */
bool cluster_is_forgotten(const struct cluster *cluster, const struct node_id *id);

/* The other nodes have forgotten this one, or refuse it. Its own view does not change then. */
bool cluster_has_removed_me(const struct cluster *cluster);

/* Index of the node or -1. */
ptrdiff_t cluster_peer_find(const struct cluster *cluster, const struct node_id *id);

/* The node for a field of an event (base/event.h), borrowed until the next step. Of a node that is
 * not known it has only the id. */
struct event_node cluster_event_node(const struct cluster *cluster, const struct node_id *id);

struct slot_view {
    ptrdiff_t owner; /* index of the owner or -1 */
    enum slot_state state;
    struct node_id partner; /* MIGRATING to, IMPORTING from */
};
void cluster_slot_view(const struct cluster *cluster, unsigned slot, struct slot_view *view);
/* The first slot behind this one whose view may differ, or SLOT_COUNT. */
unsigned cluster_slot_run_end(const struct cluster *cluster, unsigned slot);
/* Owner index per slot, SLOT_COUNT entries, -1 where unassigned; borrowed. */
const int16_t *cluster_slot_owners(const struct cluster *cluster);

/* A replica has asked for a planned failover, which waits for writes that have begun. */
bool cluster_failover_is_deferred(const struct cluster *cluster);

/* The end of a slot migration, while voters decide it (transfer.c). */
struct transfer_view {
    const struct slot_set *slots; /* borrowed; their keys are neither served nor deleted */
    bool is_source;
    bool is_saved;
};
bool cluster_transfer_view(const struct cluster *cluster, struct transfer_view *view); /* or none */
bool cluster_slot_is_in_transfer(const struct cluster *cluster, unsigned slot);
/* That node and a majority of voters take part in such a transfer. */
bool cluster_can_transfer(const struct cluster *cluster, size_t index);
/* It is a replica, or a successor has all its slots. */
bool cluster_peer_is_replaced(const struct cluster *cluster, size_t index);

struct cluster_status {
    bool is_ok; /* cluster_state */
    bool is_primary;
    bool serves;            /* false: formation is not done, or data of the lineage is missing */
    const char *why_not;    /* when it does not; borrowed until the next step */
    bool needs_operator;    /* ... and starting more nodes will not change that */
    bool looks_for_place;   /* it has no slots and no primary yet, and may get one at any moment */
    bool is_owner;          /* a primary with slots, or one that imports its first */
    time_ms lease_until_ms; /* primary, monotonic: what lease_allows_writes wants to know */
    enum cluster_guarantee guarantee;
    bool reads_need_lease; /* a successor may write once the lease has ended */
    uint64_t current_epoch, config_epoch, last_vote_epoch;
    bool has_classic_voters; /* the primaries with slots vote */
    bool may_move_slots;  /* false while the nodes switch to consensus mode */
    unsigned slots_assigned;
    unsigned size;       /* primaries with slots */
    uint64_t cluster_id; /* 0: unset */
    bool manual_failover_runs;
    bool import_or_migration_open;
};
void cluster_status(const struct cluster *cluster, struct cluster_status *status);
/* Apart from the status, which is read after every step: this walks all peers. */
struct cluster_failures {
    unsigned slots_ok; /* with an owner that is neither suspected nor failed */
    unsigned nodes_pfail, nodes_fail, voters_pfail, voters_fail;
};
struct cluster_failures cluster_count_failures(const struct cluster *cluster);
/* The one rule of the lease: writes run strictly before its end. 0: there is none; TIME_NEVER: none
 * is needed, because nobody could elect a successor without this node. */
static inline bool lease_allows_writes(time_ms lease_until_ms, time_ms now_ms)
{
    return now_ms < lease_until_ms;
}

/* Whether nodes.conf has a record of this node's data. Valkey drops that record when it saves. */
bool cluster_has_data_record(const struct cluster *cluster);
/* Updates `epoch`, that of my data, to what it is for a primary that writes now, or for a replica
 * whose stream flows now. False: it stays as it is. */
bool cluster_data_epoch(const struct cluster *cluster, struct data_epoch *epoch);
/* My heartbeats say that no replica could take over. */
bool cluster_lacks_successor(const struct cluster *cluster);
/* Whether writes must wait, because a majority of the voters is late in answering this primary's
 * heartbeats, and may be about to replace it. It is cheap enough for every turn. */
bool cluster_awaits_voters(const struct cluster *cluster, time_ms now_ms);
/* The facts' `unchecked_connection` leads to my primary. */
bool cluster_primary_is_checked(const struct cluster *cluster, uint64_t connection);

/* What the lease rests on. */
struct lease_view {
    time_ms silence_ms;      /* the timeout in force; 0: none */
    time_ms longest_wait_ms; /* for the answer to a heartbeat, in this run */
    unsigned needed;         /* promises of other voters */
    unsigned by_heartbeat;   /* those that hold now, */
    unsigned by_ping;        /* by how they are renewed */
    unsigned busy;           /* of all those voters */
};
void cluster_lease_view(const struct cluster *cluster, struct lease_view *view);

void cluster_counters(const struct cluster *cluster, struct cluster_counters *counters);

/* Who reads a line of CLUSTER NODES: it shows the address that this client can use. */
enum cluster_reader {
    READER_PLAIN = 0, /* IPv4, without TLS */
    READER_IPV6 = 1,
    READER_TLS = 2, /* the client speaks TLS */
};
/* One line of CLUSTER NODES without its line end. */
void cluster_print_node(const struct cluster *cluster, size_t index, struct buffer *into);
void cluster_print_node_for(const struct cluster *cluster, size_t index, enum cluster_reader reader,
                            struct buffer *into);

/* The node at the other end of a link; false while it is not known. */
bool cluster_link_peer(const struct cluster *cluster, link_number link, struct node_id *id);

/* A PUBLISH to every other node, or to this shard's only. */
void cluster_publish(struct cluster *cluster, bool is_sharded, struct bytes channel,
                     struct bytes payload, struct cluster_effects *effects);

/* Whether the run before this one required the cluster's secret. */
bool cluster_required_secret(const struct cluster *cluster);

#endif
