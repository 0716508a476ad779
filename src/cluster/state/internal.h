/* One node's whole cluster state. Nothing outside cluster/ includes it.
 *
 * The sub-directories are layers, and calls point down only. cluster.c is the top: it takes the
 * event and calls the rules. A rule that changes something others care about leaves a notice
 * (cluster_notice), and settle.c hands it to those others before the step ends. So roles.c need
 * not know who listens when a role changes, and there is no circle of calls.
 *
 *   (top)        event, command, nodes.conf -> rules, notices; the view
 *   placement/   formation, spares, replica migration
 *   group/       consensus mode: switching, requests, tenures, the view from the metadata
 *   election/    elections, votes, planned failover, restart check, slot transfers
 *   gossip/      PING and PONG, handshakes, slot claims
 *   liveness/    failure detection, heartbeats, leases
 *   state/       peers, links, roles, epochs, effects
 *   consensus/   a core of its own, which agrees on the metadata
 *   codec/       bytes <-> messages, nodes.conf
 */
#ifndef EIR_CLUSTER_STATE_INTERNAL_H
#define EIR_CLUSTER_STATE_INTERNAL_H

#include "base/ensure.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/number_map.h"
#include "base/prng.h"
#include "cluster/codec/eir_messages.h"
#include "cluster/election/lineage.h"
#include "cluster/election/manual.h"
#include "cluster/election/primary_check.h"
#include "cluster/election/vote.h"
#include "cluster/gossip/announce.h"
#include "cluster/gossip/duplicate_id.h"
#include "cluster/gossip/losses.h"
#include "cluster/gossip/tombstones.h"
#include "cluster/liveness/promise.h"
#include "cluster/liveness/successor.h"
#include "cluster/view.h"
#include "cluster/orders.h"
#include "cluster/state/shown.h"
#include "cluster/placement/formation.h"
#include "cluster/placement/replica_migration.h"
#include "cluster/state/mode.h"
#include "cluster/state/peer.h"
#include "cluster/state/position.h"
#include "cluster/state/voters.h"

#define CLUSTER_MAGIC 0x45697243u
#define PEER_COUNT_MAX 16000 /* an int16_t names a peer; the format itself knows no limit */

/* From so many nodes on, what all would do in the same moment is spread, or left to a few. */
#define CROWD 64u

/* An incarnation is the wall time of the process's start in milliseconds, above so many random
 * bits. */
#define INCARNATION_SHIFT 20

#define TICK_MS 100 /* classic rules that are told "per tick" */

/* For printf: buffer_printf(into, "node " ID_FORMAT, ID_TEXT(peer->id)). */
#define ID_FORMAT "%.40s"
#define ID_TEXT(id) ((id).hex)

/* --- notices: what happened in this step and others must hear before it ends --- */

enum notice_kind {
    NOTICE_ROLE_CHANGED,    /* me: primary or replica now, or another primary */
    NOTICE_PEER_FAILED,     /* was marked FAIL */
    NOTICE_PEER_BACK,       /* lost FAIL */
    NOTICE_PEER_PLACED,     /* known under its real id now, or first seen to be Eir */
    NOTICE_PEER_RESTARTED,  /* the same id shows another incarnation */
    NOTICE_SLOTS_RESTORED,  /* my nodes.conf was too old to know of my slots: others told me */
    NOTICE_PRIMARY_GREW,    /* my primary has claimed further slots */
    NOTICE_FORMED,          /* a formation has just placed this node */
    NOTICE_PEER_REMOVED,    /* forget every pointer to it; it is freed when the step ends */
};

struct notice {
    enum notice_kind kind;
    struct peer *peer; /* borrowed; NULL for what is about me */
};

/* --- the whole --- */

struct cluster {
    uint32_t magic;
    struct cluster_options options; /* its seeds point to `seeds` */
    struct cluster_seed *seeds;     /* owned */
    struct prng prng;
    struct hash_key hash_key;
    time_ms now_ms;
    time_ms wall_ms;
    struct cluster_effects *effects; /* borrowed: of the step that runs */
    struct cluster_facts facts;
    const struct mode *mode;
    struct group *group;        /* owned; group/internal.h */
    struct group_terms terms;
    struct order_queue *orders; /* owned; order_queue.c */
    struct extensions *extensions; /* owned: what the last packet carried; NULL: to be made */

    struct peer *me;     /* peers[0] */
    struct peer **peers; /* owned */
    uint32_t peer_count;
    uint32_t peer_capacity;
    struct peer **removed; /* owned: freed when the step ends */
    uint32_t removed_count;
    uint32_t removed_capacity;
    struct voters *voters;         /* owned; voters.c */
    struct number_map peers_by_id; /* struct peer */
    struct number_map links;       /* struct link by number */
    link_number link_next;         /* odd: outbound links are ours to number */

    int16_t owner[SLOT_COUNT];    /* index of the peer, -1: unassigned */
    struct slot_set unclaimed;    /* bound to an owner that stopped claiming it */
    struct slot_move *moves;      /* owned, sorted by slot */
    uint32_t move_count;
    uint32_t move_capacity;
    struct last_import last_import;
    struct banned *banned; /* owned */
    uint32_t banned_count;
    uint32_t banned_capacity;
    struct tombstones tombstones;
    struct losses losses;
    struct announcement announcement;

    uint64_t current_epoch;   /* the highest epoch seen; never falls */
    uint64_t last_vote_epoch; /* the last epoch in which this node voted; never falls */
    uint64_t incarnation;     /* of this process */
    bool required_secret;     /* said nodes.conf at the start */
    uint64_t cluster_id;      /* 0: unset */
    uint32_t ping_sequence;
    uint32_t gossip_round;

    time_ms foreign_logged_ms;  /* a node of another cluster was last refused */
    time_ms outdated_logged_ms; /* the same for a node whose release is too old */
    bool is_ok;                 /* cluster_state */
    bool state_is_due;          /* look at it again before the step ends */
    time_ms state_started_ms;
    bool had_slots;             /* some slot was mine at some time in this run */
    bool had_slots_at_start;    /* nodes.conf gave this node slots, or made it a replica */
    bool is_in_minority;
    time_ms minority_ms;        /* when this node last left a minority; 0: never was in one */
    time_ms resumed_ms;         /* when a pause of over a heartbeat timeout last ended; or 0 */
    time_ms pause_ms;           /* how long the longest of the recent ones was */
    time_ms deaf_ms;            /* since when it hears no majority of voters; 0: it does */
    unsigned size, slots_assigned; /* primaries with slots, and what they and others own */
    struct peer **suspects;     /* owned; nodes with PFAIL: gossip always names them */
    uint32_t suspect_count;
    uint32_t suspect_capacity;
    uint32_t suspect_next; /* which one a packet names first, when they are too many for one */

    bool is_duplicate_id;         /* another process with my id is the node: I am out */
    bool has_tried_former_address; /* as that of a peer: receive.c */
    bool is_id_saved;     /* this node's id stands in nodes.conf */
    bool is_role_told;    /* the data side knows whom to follow after the start */
    bool save_is_wanted;  /* a SAVE that reveals nothing: at the end of the step */
    bool save_is_urgent;  /* that SAVE does not wait for more changes */
    bool reveals;         /* a SAVE that counts was issued in this step: mark what follows */
    bool save_failed;     /* the last SAVE that counted failed: nothing leaves unsaved */
    bool was_silent;      /* packets were dropped for that: gossip_after_save */
    bool holds_pings;     /* a link may have a held_ping */
    time_ms save_failed_ms;
    time_ms saved_ms;     /* when a SAVE was last asked for; 0: never in this run */
    bool changed;         /* CLUSTER_CHANGED before the step ends */
    bool pong_to_all;     /* broadcast a PONG before the step ends */
    bool pong_to_voters;  /* the same, to the voters and the nodes of my shard */
    bool pong_to_shard;   /* the same, to the nodes of my shard */

    struct heap deadlines;
    struct deadline timers[DEADLINE_COUNT]; /* all but DEADLINE_PEER */
    struct notice *notices;                 /* owned */
    uint32_t notice_count;
    uint32_t notice_capacity;

    struct shown shown;
    struct cluster_counters counters;
    struct election election;
    struct voting voting;
    struct manual_failover manual;
    /* Of this replica's last attempt to take over; only for its event. 0: not known. */
    time_ms takeover_began_ms, primary_heard_ms;
    struct lease lease;
    struct promises promises;
    struct heartbeats heartbeats;
    struct successor successor;
    struct formation formation;
    struct lineage lineage;
    struct positions positions;
    struct primary_check primary_check;
    struct migration migration;
    struct transfer transfer;
};

static inline bool cluster_has_heartbeats(const struct cluster *cluster)
{
    return cluster->options.silence_timeout_ms > 0 || cluster->terms.silence_ms > 0;
}

#endif
