/* The state of the proxy: members, hops and clients. internal.h has the functions on it. */
#ifndef EIR_NODE_PROXY_STATE_H
#define EIR_NODE_PROXY_STATE_H

#include "base/heap.h"
#include "base/test_hooks.h"
#include "cluster/codec/types.h"
#include "node/core/read_counts.h"
#include "node/core/shell.h"
#include "node/proxy/pipeline.h"
#include "node/proxy/plant.h"
#include "node/proxy/route.h"
#include "node/relay/verdict.h"
#include "repl/read_index.h"
#include "resp/read.h"

/* The buffer size for a text that says why a hop or a request has failed: a clause in lower case,
 * or a member's error. */
#define PROXY_WHY_SIZE 160
#define EMPTIED_MAX    64

struct link;
struct node;

struct shard_tenure {
    struct node_id shard;
    uint64_t version;
};

/* A period in which a member has refused every request that the proxy forwarded to it. */
struct refusals {
    /* When the member first and last refused a forwarded request. `first_ms` is 0 if it has refused
     * none. */
    time_ms first_ms, last_ms;
};

/* Slots that have changed owner, and for which a member may have published keyspace events. The
 * proxy has yet to confirm that its subscription link to that member delivered those events. */
struct slot_doubt {
    struct slot_set slots;
    uint64_t version; /* the metadata's version before the slots changed their owner */
    /* The sequence number of a HOP_SYNC request on the subscription link; 0: not sent yet. Its
     * answer proves that no keyspace event of the moved slots was missed. */
    uint64_t sync;
    bool is_only_losing; /* in this change of owners the member lost slots, and gained none */
};

/* The connection to a member on which this node subscribes for all its clients. */
struct subscription_link {
    struct proxy_hop *hop; /* the connection to the member; NULL: none */
    /* The member has confirmed the proxy's subscriptions up to this sequence number; 0: no
     * confirmation yet. */
    uint64_t synced;
    /* The version of the member's metadata when this subscription link began; 0: unknown. */
    uint64_t version;
    time_ms asked_ms; /* since when the proxy has waited for the member's answer; 0: not waiting */
    time_ms retry_ms;
    /* When the member shut down cleanly; 0: never. For the length of proxy-timeout after that, the
     * proxy assumes that it misses no keyspace events of that member. */
    time_ms stopped_ms;
};

/* The hops to one member that carry the parts of gathers (pool.c). NULL: not opened. */
struct hop_pool {
    struct proxy_hop *shared;
    size_t shared_size;  /* of the commands on `shared` that have no answer yet */
    size_t own_count;    /* of the other hops, each of which carries one part at a time */
    size_t own_max;      /* how many there may be, if that is more than at first */
    time_ms progress_ms; /* when one has last answered, or that number has risen */
    struct list idle;    /* those that carry none, by their `in_client`; the last used first */
    struct list queue;   /* the parts that wait for one */
};

/* The proxy's state for one node of the cluster, which may be the proxy's own node. */
struct proxy_peer {
    struct node_id id;
    uint64_t number;
    struct list hops;
    struct list parked; /* idle connections to this node, kept for reuse; the newest first */
    bool is_myself, is_witness, is_voter, is_failed;
    const char *why_not; /* static; why the proxy sends this member nothing; NULL: it is usable */
    /* The same for the parts of gathers, which need no consensus mode. */
    const char *why_no_part;
    bool lacks_search;
    struct hop_pool pool;
    uint64_t incarnation;
    bool has_hop_without_incarnation; /* one was opened while the bus link was down */
    time_ms suspected_ms;             /* since when the node is flagged PFAIL; 0: it is not */
    /* When authentication with the node was last started, to get the key that opening a hop needs;
     * limits the rate of attempts. */
    time_ms asked_ms;

    enum verdict verdict;
    /* Since when the proxy has been waiting for an answer from this node; 0: it is not waiting. */
    time_ms silent_ms;
    time_ms heard_ms; /* when the proxy last got a byte on any connection to the node */
    time_ms looked_ms, probed_ms;
    bool accepts, is_silent_on_bus, wants_ping;
    time_ms away_ms; /* since when this primary cannot serve, or 0; a restart does not reset it */
    bool has_outage; /* this primary is unavailable, so requests for it fail, or soon will */
    /* An outage of this primary has just begun, and the subscribed clients in its pinned databases
     * have yet to be disconnected. */
    bool is_outage_new;
    struct proxy_hop *probe; /* a hop that only tests whether the node answers; or NULL */
    struct refusals refusals;

    /* For copies.c. The pointers are borrowed, and renewed with each review of the members. */
    struct proxy_peer *first_replica, *next_replica; /* those that may be asked for reads */
    struct proxy_peer *primary;                      /* of such a replica; else NULL */
    bool is_in_zone;                                 /* of this node */
    size_t outstanding_count; /* the requests from here that it has, unless they block */
    time_ms busy_ms;          /* since when it has had any */
    time_ms skipped_until_ms; /* it has sent a read back */

    unsigned slot_count, first_slot;
    uint64_t digest;            /* a hash of the set of slots that the node owns */
    struct shard_tenure tenure; /* the node's last period as a primary with slots (its tenure) */
    time_ms emptied_ms;         /* when the node lost its last slot */
    /* Identifies the node's last period as primary (tenure) that began by a planned failover. For
     * WAIT, the clients' earlier writes are reassigned to that tenure. This version is set
     * afterwards, so that they are reassigned only once. */
    uint64_t planned_version;
    bool is_asked; /* the proxy will forward the WAIT that it is preparing to this node */

    /* While the proxy's attempts to connect to this node fail, it makes one attempt at a time for
     * all its clients. */
    time_ms retry_ms; /* when to try again to open a hop to the node; 0: the last try succeeded */
    char failure[PROXY_WHY_SIZE];

    struct subscription_link subscription;
    /* Owned; moved slots whose keyspace events from this node may still be missing, or NULL. */
    struct slot_doubt *doubt;
};

enum hop_end {
    HOP_NOT_RUN, /* the unanswered requests on this connection are known not to have run */
    HOP_IN_DOUBT,
};

/* The callbacks for one use of a proxy's connection to a member (a hop): serving a client, carrying
 * subscriptions or the parts of gathers, probing the member, or waiting for the next client. */
struct hop_user {
    void (*opened)(struct node *node, struct proxy_hop *hop);
    /* Called with each complete RESP value that the proxy receives on this connection; `reply` is
     * borrowed. Returns false if the value is unexpected, which ends the connection. */
    bool (*take)(struct node *node, struct proxy_hop *hop, struct bytes reply);
    /* Called when the buffer of an incomplete reply has changed its size. May be NULL. */
    void (*buffered)(struct node *node, struct proxy_hop *hop);
    /* Called when a hop (the proxy's connection to a node) ends, before the hop is destroyed. */
    void (*ended)(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why);
};

enum hop_phase { HOP_CONNECTING, HOP_INTRODUCED, HOP_OPEN };

struct proxy_hop {
    const struct hop_user *user;
    struct link *link; /* owned; the connection to the member, whose number identifies this hop */
    struct proxy_peer *peer;
    enum hop_phase phase;
    struct list_link in_peer;
    /* Links this connection to a member into one of the proxy's two lists: connections being
     * opened, or open ones. */
    struct list_link in_proxy;
    uint64_t incarnation; /* identifies the member's process, to detect a restart; 0: unknown */
    time_ms active_ms;    /* when this connection was created, or last sent or received bytes */
    struct resp_progress progress;

    /* The client whose requests this connection forwards. NULL if the connection carries
     * subscriptions, only tests whether the member answers, or is kept idle for reuse. */
    struct proxy_client *client;
    /* This connection's entry in its client's list `hops`, or, while it is kept for reuse, in the
     * member's list `parked`. */
    struct list_link in_client;
    /* Owned. While this connection to a member is idle and kept for reuse, the addresses of its
     * last client; otherwise NULL. */
    struct endpoint_names *parked_for;
    struct list sent; /* the request parts sent on this connection and unanswered, in order */
    /* The version of the client's session state that the node at the other end has. 0: the state
     * must be sent (HOP_STATE). */
    uint64_t state_version;
    /* The tenure (period as primary) that the receiving node was in when the requests were sent. */
    struct shard_tenure tenure;
    /* The buffered bytes of a partly received reply. They count as the client's output. */
    size_t buffered_size;
    size_t arriving_size; /* of a pooled hop: its part of the gathers' `reply_bytes` */
    bool is_pooled;       /* the parts in `sent` are those of pool.h */
    bool is_watching;
    /* The number of the primary in whose place the member was sent the last request; 0: none. */
    uint64_t stands_for;
    time_ms chosen_ms;        /* since when a client has had this hop for a replica */
    size_t outstanding_count; /* of a client's hop: its part of the member's */
    /* The proxy has closed the hop's sending side, so the member ends any blocking command. */
    bool is_ending;
    /* This connection was reused for a new client, and the member at its other end has not been
     * told yet. */
    bool is_taken_over;
    bool is_tracking;
    /* The client may have cached keys (CLIENT TRACKING) whose invalidations arrive only on this
     * connection between the proxy and a member. */
    bool guards_cache;
    /* Writes to the slots `first_noted` to `last_noted` are already recorded for a later WAIT. */
    bool is_write_noted;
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
    /* The FORWARD_* flags of the request that waits because the client's pipeline is full. */
    uint32_t awaited_flags;
    /* A counter that rises whenever the state of the client's session may have changed, so that the
     * proxy sends that state to the members again. */
    uint64_t state_version;
    /* The `state_version` at which the client's ACL user was last found to exist on all members. */
    uint64_t checked_version;
    /* How many of the proxy's connections to members were lost with unanswered requests of this
     * client, since the client's last reply. */
    unsigned loss_count;
    bool has_changed_settings;
    bool has_used_replica;
    /* The client has CLIENT TRACKING on, as far as the proxy's connections to the members know. */
    bool is_tracking;
    bool is_sent_away; /* the client is closed after it has been sent the replies that are due */
    /* The client has half-closed its connection after waiting long for a reply. Its requests no
     * longer wait for the proxy to connect to a member. */
    bool has_given_up;
    bool knows_ready; /* a reply or INFO has shown the client that its server is not loading */
    /* The proxy has fetched something from the members, such as a script, into `found`. */
    bool has_found;
    struct buffer found;
    /* What all members have answered to commands of the transaction whose EXEC is under way, and
     * the command that they are being asked, which is borrowed from the session's queue. */
    struct buffer queued_replies;
    const struct queued_command *asked;
    /* Until its next reply, this client skips the queue for new connections to members. */
    bool has_turn;
    char why[PROXY_WHY_SIZE]; /* why a request of the client last failed to run */
    time_ms subscribing_ms;   /* since when the client waits to subscribe; 0: it does not */

    /* The connection to a member on which the client's WATCH ran; 0: none. */
    connection_number watch_hop;
    int32_t watch_slot;

    /* The shards that the client has written to, for WAIT; an array of struct written_shard. */
    struct buffer written;
    /* The proxy's count of slot moves at the first of the client's writes that WAIT must cover. A
     * different count later means that the written keys may be on another shard now. */
    uint64_t written_moves;
    /* Whether a WAIT since the client's last write has confirmed its writes, or has fallen
     * short. */
    enum wait_outcome wait_outcome;
    int64_t wait_local, wait_replicas; /* numlocal and numreplicas of the last WAIT or WAITAOF */
};

struct proxy_subscriptions {
    struct table *names; /* owned; subscribed channels and patterns (struct subscribed_name) */
    struct table_rules rules;
    struct list order;
    size_t count;
    uint64_t last_number;
    /* The clients that wait to subscribe until the proxy's subscription links to the members are
     * ready. */
    struct list subscribing;
    /* Clients that wait to subscribe should check again whether the subscription links are ready
     * for them. */
    bool has_news;
    bool has_doubts; /* slots have changed their owner since the last turn */
    /* Subscribers may have missed messages, because a primary to which this node had no
     * subscription link was removed from the cluster. */
    bool has_gap;
    struct buffer key; /* scratch space for the table key of a channel or pattern */
};

/* The commands whose refusal this process has logged. */
struct refusal_log {
    struct logged_refusal {
        const struct command_entry *entry;
        int32_t db;
    } logged[16];
    size_t count;
};

struct proxy_gathers {
    struct list waiting; /* all that have not ended */
    struct list due;
    struct heap timers;
    size_t reply_bytes; /* of all parts, also of those that have only begun to arrive */
};

/* A hop's reads at this replica (read_index.c). */
struct read_wait {
    struct list_link link; /* in a list of struct proxy_reads, while its first request waits */
    struct session *session;
    enum read_return refusal; /* why that request has waited in vain */
    /* So much of the hop's input had arrived when the question left. It is confirmed unless the
     * request waits. */
    size_t covered_size;
    struct read_answer answer;
};

struct proxy_reads {
    struct list unasked, asked; /* of struct read_wait; the second has the outstanding question */
    time_ms asked_ms;
};

/* The slots that this node serves in a gather, as of one generation of its permit. */
struct owned_slots {
    struct slot_set slots;
    uint64_t digest;
    uint32_t generation;
    bool is_known;
};

struct proxy {
    struct list clients;
    size_t client_count;
    struct list due; /* clients with requests to send or replies to pass on */
    struct heap timers;
    struct routes routes;
    struct request_draft draft;
    char own_ip[46]; /* the address that a client has last connected to */

    struct proxy_peer **peers; /* owned; the members, in the cluster core's order of nodes */
    size_t peer_count;
    uint64_t last_peer_number;
    /* Each slot's owner, as an index into `peers`, or -1. Owned; NULL until the first use. */
    int16_t *owners;
    bool is_map_stale;
    uint64_t metadata_version; /* the metadata's version when the slot map was last refreshed */
    bool has_late_member;
    time_ms reviewed_ms;
    /* The period in which requests have been refused because their slots have no owner. */
    struct refusals unowned;
    uint64_t generation;          /* a counter that rises whenever a slot gets another owner */
    uint64_t move_count;          /* a counter that rises when a slot moves to another shard */
    struct shard_tenure *emptied; /* owned; the last EMPTIED_MAX shards that lost all slots */
    size_t emptied_count;

    struct list opening; /* the connections to nodes that are being opened, oldest first */
    struct list open;
    size_t hop_count;
    struct list queue; /* clients waiting for the proxy to open their connections to members */
    int openings_left; /* the hops that may still be opened in this turn of the loop */
    struct proxy_subscriptions subscriptions;
    struct list broadcasts; /* clients that track in broadcast mode */
    /* When to next open missing hops for clients with CLIENT TRACKING BCAST. */
    time_ms broadcasts_ms;
    struct list served;
    size_t served_count;
    struct proxy_gathers gathers;
    struct owned_slots owned;
    struct proxy_reads reads;

    time_ms first_quorum_ms; /* when this process first reached a majority of the voters; or 0 */
    bool may_publish;   /* the other nodes know that this process runs, so PUBLISH need not wait */
    time_ms doubted_ms; /* since when this node has not known the cluster's state; 0: it does */
    bool had_others;    /* this node has at some time known another node of the cluster */
    bool was_standby;   /* the cluster was a standby in the last turn */
    const char *why_closed; /* static; why proxy-port is closed, or NULL if it is open */
    time_ms warned_ms;
    struct refusal_log refusal_log;
    enum proxy_plant TEST_FIELD(plant);
    bool TEST_FIELD(
        prefers_replicas); /* the simulator has too few clients to keep a primary busy */
};

#endif
