/* The state of the proxy: members, hops and clients. internal.h has the functions on it. */
#ifndef EIR_NODE_PROXY_STATE_H
#define EIR_NODE_PROXY_STATE_H

#include "base/heap.h"
#include "base/test_hooks.h"
#include "cluster/codec/types.h"
#include "node/core/shell.h"
#include "node/proxy/pipeline.h"
#include "node/proxy/plant.h"
#include "node/proxy/route.h"
#include "node/relay/verdict.h"
#include "resp/read.h"

#define PROXY_WHY_SIZE 160 /* of a reason: a clause in lower case, or a member's error */
#define EMPTIED_MAX    64

struct link;
struct node;

struct shard_tenure {
    struct node_id shard;
    uint64_t version;
};

/* An unbroken series of requests that a member has not run. */
struct refusals {
    time_ms first_ms, last_ms; /* first 0: there is none */
};

/* Slots that have changed hands, and of which a member may have had events. Its feed has yet to
 * show that it has brought those. */
struct slot_doubt {
    struct slot_set slots;
    uint64_t version;    /* of the metadata before the change */
    uint64_t sync;       /* whose answer ends the doubt; 0: it has not been asked for */
    bool is_only_losing; /* the member had these slots before, and has not got any */
};

/* A node of the cluster, this one included. */
struct proxy_peer {
    struct node_id id;
    uint64_t number;
    struct list hops;
    struct list parked; /* hops whose clients have left, the newest first */
    bool is_myself, is_witness, is_voter, is_failed;
    bool lacks_additions; /* it is of a release before 0.5 */
    const char *why_not;  /* nothing is sent to it now; static. NULL: no reason */
    uint64_t incarnation;
    time_ms suspected_ms; /* 0: it is not */
    time_ms asked_ms;     /* for login_find_key */

    enum verdict verdict;
    time_ms silent_ms; /* since when it has owed an answer; 0: it owes none */
    time_ms heard_ms;  /* on any hop */
    time_ms looked_ms, probed_ms;
    bool accepts, is_silent_on_bus, wants_ping;
    struct proxy_hop *probe; /* NULL: none */
    struct refusals refusals;

    unsigned slot_count, first_slot;
    uint64_t digest;            /* of its slots */
    struct shard_tenure tenure; /* the last in which it had slots */
    time_ms emptied_ms;         /* when it lost its last one */
    uint64_t planned_version;   /* of its tenure that the clients know to lack no earlier write */
    bool is_asked;              /* while the parts of a WAIT are chosen */

    /* While attempts to open a hop fail, all clients together make one at a time. */
    time_ms retry_ms; /* 0: the last one has succeeded */
    char failure[PROXY_WHY_SIZE];

    struct proxy_hop *feed;   /* NULL: none */
    uint64_t feed_synced;     /* it has the subscriptions up to this number; 0: not yet */
    uint64_t feed_version;    /* of the metadata there, when the feed began; 0: unknown */
    struct slot_doubt *doubt; /* owned; NULL: none */
    time_ms feed_asked_ms;    /* since when its feed has owed an answer; 0: it owes none */
    time_ms feed_retry_ms;
    time_ms feed_stopped_ms; /* for proxy-timeout from then it has no events; 0: never */
};

enum hop_end {
    HOP_NOT_RUN, /* what it has not answered has not run */
    HOP_IN_DOUBT,
};

/* What a hop is for: a client, a feed, a probe, or the next client. */
struct hop_user {
    void (*opened)(struct node *node, struct proxy_hop *hop);
    /* One whole value, borrowed. False: it makes no sense, and the hop ends. */
    bool (*take)(struct node *node, struct proxy_hop *hop, struct bytes reply);
    /* The start of a reply that is kept has changed its size. May be NULL. */
    void (*buffered)(struct node *node, struct proxy_hop *hop);
    /* The hop is destroyed afterwards. */
    void (*ended)(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why);
};

enum hop_phase { HOP_CONNECTING, HOP_INTRODUCED, HOP_OPEN };

struct proxy_hop {
    const struct hop_user *user;
    struct link *link; /* owned; its number names the hop */
    struct proxy_peer *peer;
    enum hop_phase phase;
    struct list_link in_peer;
    struct list_link in_proxy; /* `opening` or `open` */
    uint64_t incarnation;      /* of the member's process; 0: unknown */
    time_ms active_ms;         /* when it was created, or something was last sent or received */
    struct resp_progress progress;

    struct proxy_client *client;       /* NULL: it has another use */
    struct list_link in_client;        /* or in its member's `parked` */
    struct endpoint_names *parked_for; /* owned; the client that has left it. NULL: none has */
    struct list sent;                  /* parts without an answer, in order */
    uint64_t state_version;            /* that the member has; 0: it needs HOP_STATE */
    struct shard_tenure tenure;        /* of the member, when they were sent */
    size_t buffered_size;              /* as counted for the client */
    bool is_watching;
    bool is_ending;     /* its output has ended, so that the member blocks no longer */
    bool is_taken_over; /* from another client, which the member does not know yet */
    bool is_tracking;
    bool guards_cache;   /* the client may have copies that only this hop would invalidate */
    bool is_write_noted; /* see fanout_note_write; for these slots: */
    int32_t first_noted, last_noted;
};

enum wait_outcome { WAIT_NOT_ASKED, WAIT_FELL_SHORT, WAIT_CONFIRMED };

struct proxy_client {
    struct session *session;
    struct list_link in_proxy;
    struct list_link in_due;
    struct list_link in_subscribing;
    struct list_link in_queue;
    struct list_link in_broadcasts;
    struct heap_node timer;
    struct pipeline pipeline;
    struct list hops;
    uint32_t awaited_flags;   /* of the request that waits for room in the pipeline */
    uint64_t state_version;   /* rises when the session may have changed */
    uint64_t checked_version; /* at which its user was last found to be known everywhere */
    unsigned loss_count;      /* of hops with outstanding parts, since its last reply */
    bool has_changed_settings;
    bool is_tracking;  /* as far as its hops know */
    bool is_sent_away; /* it is closed behind the replies that are due */
    bool has_given_up; /* its input has ended after a wait: nothing of it waits for a hop again */
    bool knows_ready;  /* a primary's reply or INFO has shown it that its server is not loading */
    bool has_found;    /* `found` is the reply to a FORWARD_LOOKUP */
    struct buffer found;
    bool has_turn;            /* it may open hops, until its next reply */
    char why[PROXY_WHY_SIZE]; /* a part has last come back */
    time_ms subscribing_ms;   /* since when it waits for the feeds; 0: it does not */

    connection_number watch_hop; /* that has run its WATCH; 0: none */
    int32_t watch_slot;

    struct buffer written;             /* of struct written_shard: fanout.c */
    uint64_t written_moves;            /* `move_count` at the first of them */
    enum wait_outcome wait_outcome;    /* since the last write */
    int64_t wait_local, wait_replicas; /* what the last WAIT has asked for */
};

struct feeds {
    struct table *names; /* of struct fed_name; owned */
    struct table_rules rules;
    struct list order;
    size_t count;
    uint64_t last_number;
    struct list subscribing; /* clients */
    bool has_news;           /* for them */
    bool has_doubts;         /* new ones, since the last turn */
    bool has_gap;            /* a primary without a feed has been removed */
    struct buffer key;       /* for looking up a name */
};

struct proxy {
    struct list clients;
    size_t client_count;
    struct list due; /* clients for forward_settle */
    struct heap timers;
    struct routes routes;
    struct draft draft;
    char own_ip[46]; /* that a client has last connected to */

    struct proxy_peer **peers; /* owned; in the order of the cluster view */
    size_t peer_count;
    uint64_t last_peer_number;
    int16_t *owners; /* owned; indexes of `peers`, or -1. NULL: there never was a client */
    bool is_map_stale;
    uint64_t metadata_version; /* at the last refresh */
    bool has_late_member;
    time_ms reviewed_ms;
    struct refusals unowned;      /* of requests for slots without an owner */
    uint64_t generation;          /* rises when a slot gets another owner */
    uint64_t move_count;          /* rises when it goes to another shard */
    struct shard_tenure *emptied; /* owned; the last EMPTIED_MAX shards that lost all slots */
    size_t emptied_count;

    struct list opening; /* hops, oldest first */
    struct list open;
    size_t hop_count;
    struct list queue; /* clients that wait for their turn to open hops */
    int openings_left; /* in this turn of the loop */
    struct feeds feeds;
    struct list broadcasts; /* clients that track in broadcast mode */
    time_ms broadcasts_ms;  /* when their hops are next looked at */
    struct list served;
    size_t served_count;

    time_ms doubted_ms;     /* since when this node has not known the cluster's state; 0: it does */
    bool had_others;        /* it has known another node */
    const char *why_closed; /* clients must go elsewhere; static. NULL: they are served */
    time_ms warned_ms;
    enum proxy_plant TEST_FIELD(plant);
};

#endif
