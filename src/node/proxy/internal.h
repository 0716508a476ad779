/* What the files of the proxy share. Each calls only those below it:
 *
 *   proxy.c     the service: accepts clients, and gives the others their turns
 *   served.c    at a member: runs what comes on a hop, or says that it has not
 *   intake.c    decides what becomes of a client's request
 *   feeds.c     brings keyspace notifications and shard channels from all members
 *   forward.c   sends a client's parts, and passes the replies on
 *   fanout.c    requests for several members; what WAIT is about
 *   peers.c     the members and the slot map, and when a member counts as gone
 *   hop.c       one connection to a member, up to whole replies
 *
 * and the pure ones: pipeline, route, split, merge, request and protocol. */
#ifndef EIR_NODE_PROXY_INTERNAL_H
#define EIR_NODE_PROXY_INTERNAL_H

#include "base/heap.h"
#include "base/test_hooks.h"
#include "engine/intercept.h"
#include "node/core/state.h"
#include "node/proxy/pipeline.h"
#include "node/proxy/plant.h"
#include "node/proxy/protocol.h"
#include "node/proxy/route.h"
#include "node/relay/relay.h"
#include "resp/read.h"

#define PROXY_WHY_SIZE 160 /* of a reason: a clause in lower case, or a member's error */
#define EMPTIED_MAX    64

struct shard_tenure {
    struct node_id shard;
    uint64_t version;
    bool is_judged; /* of a write: a WAIT has been answered since that tenure ended */
};

/* A node of the cluster, this one included. */
struct proxy_peer {
    struct node_id id;
    uint64_t number;
    struct list hops;
    bool is_myself, is_witness, is_failed;
    const char *why_not; /* nothing is sent to it now; static. NULL: no reason */
    uint64_t incarnation;
    time_ms suspected_ms; /* 0: it is not */
    time_ms asked_ms;     /* for login_find_key */

    unsigned slot_count, first_slot;
    uint64_t digest;            /* of its slots */
    struct shard_tenure tenure; /* the last in which it had slots */
    time_ms emptied_ms;         /* when it lost its last one */

    /* While attempts to open a hop fail, all clients together make one at a time. */
    time_ms retry_ms; /* 0: the last one has succeeded */
    char failure[PROXY_WHY_SIZE];

    struct proxy_hop *feed; /* NULL: none */
    uint64_t feed_synced;   /* it has the subscriptions up to this number; 0: not yet */
    time_ms feed_retry_ms;
    time_ms feed_stopped_ms; /* for proxy-timeout from then it has no events; 0: never */
};

enum hop_end {
    HOP_NOT_RUN, /* what it has not answered has not run */
    HOP_IN_DOUBT,
};

/* The client or the feed that a hop is for. */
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

    struct proxy_client *client; /* NULL: a feed */
    struct list_link in_client;
    struct list sent;           /* parts without an answer, in order */
    uint64_t state_version;     /* that the member has; 0: it needs HOP_STATE */
    struct shard_tenure tenure; /* of the member, when they were sent */
    size_t buffered_size;       /* as counted for the client */
    bool is_watching;
    bool is_ending;      /* its output has ended, so that the member blocks no longer */
    bool is_write_noted; /* see fanout_note_write */
};

enum wait_outcome { WAIT_NOT_ASKED, WAIT_FELL_SHORT, WAIT_CONFIRMED };

struct proxy_client {
    struct session *session;
    struct list_link in_proxy;
    struct list_link in_due;
    struct list_link in_subscribing;
    struct list_link in_queue;
    struct heap_node timer;
    struct pipeline pipeline;
    struct list hops;
    uint32_t awaited_flags;   /* of the request that waits for room in the pipeline */
    uint64_t state_version;   /* rises when the session may have changed */
    uint64_t checked_version; /* at which its user was last found to be known everywhere */
    unsigned loss_count;      /* of hops with outstanding parts, since its last reply */
    bool has_changed_settings;
    bool has_turn;            /* it may open hops, until its next reply */
    char why[PROXY_WHY_SIZE]; /* a part has last come back */
    time_ms subscribing_ms;   /* since when it waits for the feeds; 0: it does not */

    connection_number watch_hop; /* that has run its WATCH; 0: none */
    int32_t watch_slot;

    struct buffer written;             /* of struct shard_tenure: its first write in each shard */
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
    struct list served;
    size_t served_count;

    time_ms doubted_ms;     /* since when this node has not known the cluster's state; 0: it does */
    const char *why_closed; /* clients must go elsewhere; static. NULL: they are served */
    time_ms warned_ms;
    enum proxy_plant TEST_FIELD(plant);
};

static inline time_ms proxy_timeout_ms(const struct node *node)
{
    return node->config->standalone.proxy_timeout_ms;
}

/* ---- hop.c ---- */

bool proxy_hops_have_room(const struct node *node);
/* NULL, with a reason in `why`, if no attempt can be made now. */
struct proxy_hop *proxy_hop_create(struct node *node, struct proxy_peer *peer,
                                   struct proxy_client *client, const char **why);
/* Without telling its user. */
void proxy_hop_destroy(struct node *node, struct proxy_hop *hop);
/* Tells its user, and destroys it. */
void proxy_hop_drop(struct node *node, struct proxy_hop *hop, const char *why);
void proxy_hop_send(struct node *node, struct proxy_hop *hop, struct bytes bytes);
void proxy_hop_tell(struct node *node, struct proxy_hop *hop, const struct hop_message *message);
void proxy_hops_drop_overdue(struct node *node);
/* Looks at so many open hops in turn, and closes one that has been idle for so long. */
bool proxy_hops_close_idle(struct node *node, size_t look_count, time_ms idle_ms);
/* True at most once in ten seconds: a failure repeats for each client. */
bool proxy_may_warn(struct node *node);

/* ---- peers.c ---- */

/* Follows the cluster view. It may drop hops. */
void proxy_peers_refresh(struct node *node);
void proxy_peers_review(struct node *node);
void proxy_peers_fini(struct proxy *proxy);
/* The member that a part is for, or NULL. */
struct proxy_peer *proxy_peer_of(const struct proxy *proxy, const struct part *part);
/* A slot whose owner is likely to answer. */
int32_t proxy_any_slot(const struct proxy *proxy);

/* ---- fanout.c ---- */

/* Makes a request of the text in the draft. */
struct proxy_request *fanout_create(struct node *node, struct proxy_client *client,
                                    enum reach reach);
/* The same request for the present slot map. */
struct proxy_request *fanout_repeat(struct node *node, struct proxy_client *client,
                                    const struct proxy_request *old);
void fanout_note_write(struct node *node, struct proxy_hop *hop);
void fanout_note_wait(const struct proxy *proxy, struct proxy_client *client,
                      const struct proxy_request *request);

/* ---- forward.c ---- */

void forward_add(struct node *node, struct proxy_client *client, struct proxy_request *request);
void forward_make_due(struct node *node, struct proxy_client *client);
/* Sends what may be sent, passes on what is answered, and lets the session go on. */
void forward_settle(struct node *node, struct proxy_client *client);
/* The same for the first of the queue, which may now open hops. */
void forward_give_turn(struct node *node, struct proxy_client *client);
void forward_unwatch(struct node *node, struct proxy_client *client);
void forward_fini(struct node *node, struct proxy_client *client);

/* ---- feeds.c ---- */

void feeds_init(struct node *node);
void feeds_fini(struct feeds *feeds);
/* For a call that subscribes. NULL if it may run; else why it has to wait. */
const char *feeds_prepare(struct node *node, const struct call *call);
void feeds_turn(struct node *node);
void feeds_cron(struct node *node);

/* ---- intake.c ---- */

enum offer intake_offer(struct call *call, bool is_valid, struct refusal *refusal);

/* ---- served.c ---- */

void served_adopt(struct node *node, struct session *session, enum hop_trust trust);
/* Looks at so many hops in turn, and sends one away that is idle. */
bool served_close_idle(struct node *node, size_t look_count);
void served_close_all(struct node *node);
void served_on_role_changed(struct node *node);

#endif
