/* A known node and the links to it: the data that all rules of this folder read and write. */
#ifndef EIR_CLUSTER_STATE_PEER_H
#define EIR_CLUSTER_STATE_PEER_H

#include "base/heap.h"
#include "cluster/state/inputs.h"
#include "cluster/election/election.h"
#include "cluster/election/transfer.h"
#include "cluster/gossip/duplicate_id.h"
#include "cluster/group/peer_state.h"
#include "cluster/liveness/heartbeat.h"
#include "cluster/liveness/lease.h"
#include "cluster/placement/formation.h"
#include "cluster/state/peer_links.h"

/* --- deadlines: everything that wants to be called later, in one heap --- */

enum deadline_kind {
    DEADLINE_PEER, /* in struct peer */
    DEADLINE_SECOND,
    DEADLINE_STATE,
    DEADLINE_SAVE,
    DEADLINE_ELECTION,
    DEADLINE_VOTE,
    DEADLINE_MANUAL,
    DEADLINE_MIGRATION,
    DEADLINE_TRANSFER,
    DEADLINE_LEASE,
    DEADLINE_HEARTBEAT,
    DEADLINE_FORMATION,
    DEADLINE_LINEAGE,
    DEADLINE_GROUP,
    DEADLINE_ORDER,
    DEADLINE_ANNOUNCE,
    DEADLINE_COUNT
};

struct deadline {
    struct heap_node node;
    uint8_t kind;
};

/* --- links --- */

struct ping_record {
    uint32_t sequence; /* 0: none */
    time_ms sent_ms;
};

enum link_state { LINK_CONNECTING, LINK_READY };

struct link {
    link_number number;
    struct peer *peer; /* borrowed; NULL: accepted, and nobody known spoke on it yet */
    enum link_state state;
    bool is_inbound;
    bool is_for_heartbeats; /* one of peer->beat: no evidence, and none of the peer's two links */
    bool is_port_check; /* to a seed's client port: it has no peer, and is closed once it is up */
    uint32_t greet_after_ms; /* outbound: its first PING is due so long after created_ms; 0: sent */
    bool has_extensions; /* a message with MESSAGE_HAS_EXTENSIONS arrived on it */
    bool is_of_valkey;   /* ... and one with NODE_LIGHT_PUBLISH, which Redis does not have */
    bool has_pong;       /* outbound: the peer has answered a PING on it */
    time_ms created_ms;
    time_ms received_ms; /* last message on it */
    struct ping_record asked; /* accepted ones: my unanswered PING on it, see lease_ask */
    uint64_t incarnation; /* of the process that spoke on it; 0: none that is Eir */
    uint32_t losses_version; /* of my records, as confirmed on it: gossip/losses.c */
    struct cluster_message *held_ping; /* owned: its answer depends on a save; or NULL */
    struct node_id *stranger; /* owned; accepted: who spoke on it before being known, or NULL */
    char remote_ip[]; /* accepted ones: as the socket says, else empty; behind it the local one */
};

static inline const char *link_local_ip(const struct link *link)
{
    return link->remote_ip + strlen(link->remote_ip) + 1;
}

/* --- nodes --- */

/* Who told us that a node is failing. Only voters count. */
struct failure_report {
    struct peer *reporter; /* borrowed */
    time_ms heard_ms;
};

/* What speaks for a node being dead (docs/internals/design.md, 8). */
struct evidence {
    uint64_t incarnation;      /* the one whose links were up in this run; 0: none was */
    time_ms closed_ms;         /* when the peer closed a link of it, and was silent since; 0 */
    time_ms refused_first_ms;  /* first refused connect, silent since; 0: none */
    bool has_crashed;          /* all of it holds */
    bool is_hard;              /* and it can be replaced: it is suspected on hard evidence */
};

/* Announced texts: most nodes have none, so they are kept apart. */
struct peer_texts {
    char hostname[CLUSTER_TEXT_MAX];
    char nodename[CLUSTER_TEXT_MAX];
    char client_ipv4[ADDRESS_IP_SIZE];
    char client_ipv6[ADDRESS_IP_SIZE];
    char zone[CLUSTER_TEXT_MAX];
    uint16_t client_port;
    uint16_t client_tls_port;
    struct standalone_info standalone; /* not kept in nodes.conf */
    struct database_set pinned;        /* nor is this */
};

enum vote_right { VOTES_WITH_SLOTS, VOTES_BY_METADATA, VOTES_NEVER };

/* A known node, this one included. A simulation holds a million of these: keep it small. */
struct peer {
    /* First line of the cache: to find it. */
    struct deadline deadline; /* DEADLINE_PEER: the next thing to do about it (schedule.c) */
    struct node_id id;

    /* Second line: all that gossip asks about a node that is well. */
    uint16_t flags; /* enum node_flag, as this node sees it */
    uint16_t index; /* in cluster->peers */
    uint16_t slot_count;
    uint16_t replica_count; /* nodes whose primary this is */
    uint32_t gossip_round;  /* the last packet that names it (gossip.c) */
    uint32_t ping_early_ms; /* a little chance, so that pings do not come in bursts */
    time_ms ping_sent_ms;   /* the still unanswered PING; 0: none */
    time_ms respite_ms;     /* its node timeout was last put off to this: gossip/ping.c */
    time_ms pong_received_ms; /* gossip may move it ahead */
    struct failure_report *reports; /* owned; in order of the reporters' addresses */
    uint16_t report_count;
    uint16_t report_capacity;
    struct link *outbound;    /* owned by cluster->links; NULL: none */
    struct link *inbound;

    struct address address;
    bool is_eir; /* its Eir header was seen in this run */
    bool cluster_is_down_there;
    bool sends_extensions;
    bool was_pinged_without_extensions; /* so it may lack this node's address for clients */
    bool has_unclaimed; /* its last claim was not the same as what is bound to it */
    bool failed_hard;   /* FAIL came from hard evidence */
    bool was_set_aside; /* its last word on role and slots did not count (identity_is_apart) */
    bool was_primary;   /* by its own last word, in the process that runs now */
    bool wants_ping;    /* a PING is due at once (peer_ping_soon) */
    bool wants_inbound_ping; /* the same, on the link that it has opened (lease_ask) */
    bool wants_renewal;  /* its promise is due for renewal: liveness/renewal.c */
    bool leaves_telling; /* of its failure, to others; I do if nobody did (failure.c) */
    bool knows_tombstones; /* was told all that I have: gossip/tombstones.c */
    bool is_own_idea;   /* a placeholder of a seed, which no operator asked for */
    bool refuses_me;    /* it knows another process under my id: gossip/duplicate_id.c */
    bool may_wait;      /* nodes.conf names it, and it was not connected to yet: gossip/ping.c */
    bool says_minority; /* its last status had GROUP_IS_IN_MINORITY */
    bool is_restored;   /* nodes.conf named it at the start */
    bool is_removed;    /* forgotten in this step; freed at its end */
    bool is_member;     /* the metadata decide its role, and whether it is known at all */
    bool is_downgraded; /* a member without consensus mode, which stays on: it counts as failed */
    bool is_witness;    /* it only votes, and takes no data */
    bool has_forgotten_me; /* it has said so, and has not called since: gossip/tombstones.c */
    bool denies_admission; /* likewise, it has not admitted a link of this node */
    bool has_in_sync_set; /* its shard has one, by the metadata */
    uint8_t vote_right; /* enum vote_right; voters.c */
    uint8_t eir_flags;
    bool has_heartbeats, has_indexes; /* from its Eir header */
    uint8_t release;                  /* from there too, as in base/release.h; 0: unknown */
    uint64_t incarnation; /* from its Eir header; 0: unknown */
    uint64_t in_sync_incarnation; /* of its process in that set; 0: none is */
    uint64_t cluster_id;

    struct peer *primary; /* borrowed; NULL: is a primary, or its primary is unknown */
    struct node_id shard_id;
    uint64_t config_epoch;
    uint64_t claimed_epoch; /* no member: that of a claim which is ignored; else 0 */
    uint64_t offset; /* replication offset it showed last */
    uint64_t offset_before_restart; /* likewise; 0 once its offset has risen again */
    uint64_t former_offset; /* made a replica up to date before its last restart; 0: unknown */
    time_ms offset_heard_ms;
    time_ms offset_zero_ms; /* when it was last known to be 0 */
    struct slot_map *slots; /* owned, shared; drawn from `owner` when asked for (peer_slots) */
    struct peer_texts *texts; /* owned; NULL while it has none */

    time_ms created_ms;  /* became known in this run; for handshakes: their start */
    time_ms answered_ms; /* its last answer to a PING, a heartbeat or a renewal, on any link */
    time_ms data_received_ms;
    time_ms outdated_ms;            /* when it last answered with too old a release; else 0 */
    time_ms reconnect_ms;           /* not before this moment */
    time_ms meet_sent_ms;           /* last repeated MEET */
    time_ms inbound_lost_ms;        /* since when it has no link to us; 0: it has one */
    struct ping_record pings[2];    /* newest first; a PONG's echo names one of them */
    time_ms minority_ms;            /* since when `says_minority` counts; 0: it does not */
    time_ms crashed_load_ms;        /* since when its processes say that; group/crashed_load.c */
    time_ms loading_ms; /* when it last told that it loads; 0: it has told otherwise, or never */
    time_ms failed_ms;              /* when FAIL was set; 0: is not */
    bool failed_before;             /* nodes.conf said so: nobody did in this run */
    time_ms voted_against_until_ms; /* vote.c: I voted for a replica of it, which may still win */
    struct evidence evidence;
    struct contest *contest; /* owned; NULL: nobody else speaks in its name */

    struct formation_peer formation;
    struct election_peer election;
    struct lease_peer lease;
    struct heartbeat_peer heartbeat;
    struct transfer_peer transfer;
    struct group_peer group;
};

static inline bool peer_is_primary(const struct peer *peer)
{
    return (peer->flags & NODE_PRIMARY) != 0;
}

static inline bool peer_is_replica(const struct peer *peer)
{
    return (peer->flags & NODE_REPLICA) != 0;
}

static inline bool peer_has_slots(const struct peer *peer)
{
    return peer_is_primary(peer) && peer->slot_count > 0;
}

static inline bool peer_is_voter(const struct peer *peer)
{
    return peer->vote_right == VOTES_WITH_SLOTS ? peer_has_slots(peer)
                                                : peer->vote_right == VOTES_BY_METADATA;
}

/* It has data that a replica must take over: it has slots, or is importing its first one. */
static inline bool peer_is_owner(const struct peer *peer)
{
    return peer_is_primary(peer) && (peer->slot_count > 0 || (peer->eir_flags & EIR_IMPORTS));
}

/* By its own word (group/minority.c). It has no lease then, and counts as silent. */
static inline bool peer_is_in_minority(const struct peer *peer)
{
    return peer->is_member && peer->minority_ms != 0;
}

struct cluster;
/* Another primary of its shard has a higher config epoch. */
bool peer_is_replaced(const struct cluster *cluster, const struct peer *peer);

static inline bool peer_is_failed(const struct peer *peer)
{
    return (peer->flags & NODE_FAIL) != 0;
}

static inline bool peer_is_suspect(const struct peer *peer)
{
    return (peer->flags & NODE_PFAIL) != 0;
}

static inline bool peer_is_healthy(const struct peer *peer)
{
    return (peer->flags & (NODE_FAIL | NODE_PFAIL)) == 0;
}

/* Known under its real id and with an address: may be gossiped about and voted for. */
static inline bool peer_is_placed(const struct peer *peer)
{
    return (peer->flags & (NODE_HANDSHAKE | NODE_NOADDR)) == 0;
}

static inline bool peer_is_connected(const struct peer *peer)
{
    return peer->outbound != NULL && peer->outbound->state == LINK_READY;
}

static inline bool peer_is_reachable(const struct peer *peer)
{
    return peer_is_connected(peer) && peer_is_healthy(peer);
}

static inline bool peer_is_heard(const struct peer *peer)
{
    return peer_is_reachable(peer) && peer->answered_ms > 0;
}

/* --- slots in motion --- */

struct slot_move {
    uint16_t slot;
    uint8_t state;          /* enum slot_state: MIGRATING or IMPORTING */
    struct peer *partner;   /* borrowed: the target, or the source */
};

/* The import that SETSLOT NODE has completed last in this shard. */
struct last_import {
    unsigned slot;
    struct node_id source, shard; /* whom it came from */
    time_ms taken_ms;             /* 0: none */
};

#endif
