/* The inside of the deep world: events in time, wires between ends, nodes and clients. */
#ifndef EIR_TESTS_DEEP_INTERNAL_H
#define EIR_TESTS_DEEP_INTERNAL_H

#include "base/digest.h"
#include "base/ensure.h"
#include "base/list.h"
#include "base/memory.h"
#include "base/number.h"
#include "cluster/consensus/value.h"
#include "deep.h"
#include "node/bus/heartbeat_links.h"
#include "sim/exemptions.h"

/* Who is at the end of a wire: a node, or a client (behind the nodes in number). */
#define DEEP_CLIENT(i) (DEEP_NODES_MAX + (i))

enum deep_event_type {
    DEEP_BYTES,       /* wire, side: bytes arrive there; author */
    DEEP_OPENED,      /* wire: the connect succeeded; told to side 0 */
    DEEP_CLOSED,      /* wire, side: the other end is gone; cause */
    DEEP_RESOLVED,    /* who; number: token */
    DEEP_JOB,         /* who; number: lane */
    DEEP_RESUME,      /* who: SIGCONT */
    DEEP_START,       /* who: its supervisor starts it */
    DEEP_CLIENT_TURN, /* who */
    DEEP_BACKUP_TURN,
    DEEP_SHARING_TURN, /* who: an administrator */
    DEEP_RESTORING_TURN,
    DEEP_ENDED, /* wire, side: the other end sends no more, but still reads */
};

/* What the node was that sent a reply, at that moment. */
struct author {
    unsigned who;
    uint64_t config_epoch;
    bool has_lease_guarantee;
};

struct deep_event {
    struct heap_node node;
    uint64_t order; /* breaks ties: first made, first done */
    enum deep_event_type type;
    unsigned who;
    uint32_t incarnation; /* of the node; events of an earlier life are void */
    uint64_t wire;
    int side;
    uint64_t number;
    enum close_cause cause;
    struct buffer bytes;
    struct author author;
    char host[32];
};

/* One connection. Side 0 made it. */
struct wire_end {
    unsigned who;
    uint32_t incarnation;
    connection_number connection; /* nodes: 0 until accepted */
    bool is_open;
    bool is_held;
    struct buffer waiting; /* arrived while held, cut off or stopped */
    struct lease_grant *grant; /* owned; the thread for heartbeats has this end. NULL: the loop */
    bool has_ended;        /* the end arrived behind those bytes */
    enum close_cause ended;
    bool has_input_ended; /* DEEP_ENDED arrived behind those bytes */
    time_ms last_ms; /* when the last bytes sent to this end arrive: they never overtake */
    uint64_t lost_from; /* bytes for this end are lost from this event on; 0: none */
};

struct wire {
    struct list_link link;
    uint64_t number;
    bool is_bus;
    bool is_proxied;     /* it leads to proxy-port */
    bool is_established; /* before that, output stays with the node */
    struct wire_end ends[2];
};

enum membership {
    MEMBER,
    APPLICANT, /* it has a member as its seed, and may join or stay out */
    FOREIGNER, /* of another cluster */
    RETIRED,   /* it is never started again */
};

struct deep_node {
    unsigned number;
    enum membership membership;
    char config[400];         /* its own lines */
    struct node_id id, shard; /* as last seen */
    struct voter_identity voter; /* likewise */
    bool has_loaded;          /* this process has read its files */
    time_ms waits_since_ms;   /* in its restart check; 0: it is in none */
    time_ms due_ms;           /* of its next turn without input */
    uint64_t turn_order;      /* of the first event that its last turn made */
    struct buffer wires;      /* uint64_t: the number of the wire, by a connection's place */
    struct node *node; /* NULL: down */
    struct memory_disk *disk;
    uint32_t incarnation;
    char ip[46];
    time_ms wall_offset_ms;
    struct {
        time_ms since_ms, shown_ms; /* the true time of its last change, and its own time then */
        unsigned percent;
    } clock;
    time_ms stopped_since_ms; /* SIGSTOP; 0: runs */
    time_ms slow_ms;          /* its next turn with a client's input takes so long */
    bool is_busy;             /* it stands still because of that: no gap for its shell to see */
    unsigned reboots;
    bool has_no_power;        /* its host does not even refuse */
    bool delays_metadata;     /* no save of nodes.conf or of the metadata file finishes */
    bool wants_exit;
    struct {                    /* of this process; see situations.c */
        int64_t replica_offset; /* the offset that it has loaded as a replica; 0: none */
        time_ms unwritten_ms;   /* when it was last a replica, if at that offset; else 0 */
        time_ms synced_ms;      /* when its AOF last ended with a sync */
    } past;
    struct {                  /* see offloads.c */
        uint32_t incarnation; /* of the process whose old data are on disk alone; 0: none */
        uint64_t digest, generation;
        bool is_empty; /* it has given its data up, and got none since */
        bool keeps_disk, has_bad_disk; /* the fault leaves the files alone; it makes saves fail */
    } offload;
    struct node_effects effects;
    struct list queues[QUEUE_COUNT]; /* owned: jobs that have not run */
};

struct deep {
    struct deep_options options;
    struct prng prng;
    time_ms now_ms;
    uint64_t next_order;
    uint64_t next_wire;
    struct heap events;
    node_set bad_replicas; /* the fault under way must disturb only the clients of these */
    time_ms failover_ms;      /* when an operator has last ordered one; 0: never */
    time_ms slow_metadata_ms; /* when the last slow save of a metadata file ends */
    time_ms metadata_save_ms; /* if a script sets it, each such save takes so long */
    struct list wires;
    struct buffer wires_by_number; /* struct wire *; NULL: it has ended */
    struct deep_node nodes[DEEP_NODES_MAX];
    unsigned node_count;
    unsigned running; /* the node whose code runs, for the trace; or DEEP_NOBODY */
    struct clients_state *clients; /* owned */
    struct ledger *ledger;         /* owned */
    struct commits *commits;       /* owned */
    struct sharing *sharing;       /* owned; NULL unless the options have `shares` */
    struct sync_clients *sync_clients; /* owned, like the next two; NULL without has_sync_clients */
    struct linear *linear;
    struct copies *copies;
    struct proxy_clients *proxy_clients; /* owned; NULL without has_proxy */
    struct listeners *listeners;         /* likewise */
    struct query_clients *query_clients; /* owned; NULL without has_queries */
    struct rollbacks *rollbacks;         /* owned; NULL before the first turn */
    struct buffer runs;                  /* see runs.c */
    struct backup_tool *backup_tool; /* owned; NULL: none */
    struct restoring *restoring;   /* owned; NULL unless the options have `restores` */
    bool wants_consensus;          /* the mode that the operator has configured */
    bool has_switched;             /* ... is no longer, or has not always been, the first one */
    /* Called between any two steps of the world, unless NULL. It must not run the world. */
    void (*watch)(struct deep *deep, void *context);
    void *watch_context;
    /* May change the bytes that one end sends to another, unless NULL. */
    void (*edit_bytes)(unsigned from, unsigned to, struct buffer *bytes);
    uint8_t cut[DEEP_NODES_MAX][DEEP_NODES_MAX]; /* enum deep_cut */
    time_ms lag_ms; /* between nodes, beyond the usual: up to so much */
    struct sites *sites; /* borrowed; NULL unless the world has two sites (sites.h) */
    uint64_t digest;
    char violation[512];
    struct buffer answer;
};

#define DEEP_START_MS 1000000

/* ---- world.c ---- */
struct deep_event *deep_schedule(struct deep *deep, time_ms in_ms, enum deep_event_type type);
void deep_note(struct deep *deep, uint64_t number);
void deep_violate(struct deep *deep, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* ---- wire.c ---- */
struct wire *wire_find(struct deep *deep, uint64_t number);
struct wire *wire_of(struct deep *deep, unsigned who, connection_number connection, int *side);
/* Opens a wire to an address; what comes of it is an event. */
struct wire *wire_open(struct deep *deep, unsigned who, connection_number connection,
                       const char *ip, uint16_t port);
void wire_send(struct deep *deep, struct wire *wire, int from_side, struct bytes bytes);
void wire_end_output(struct deep *deep, struct wire *wire, int side);
/* This side closes: the other hears it behind the bytes that are on their way. */
void wire_close(struct deep *deep, struct wire *wire, int side, enum close_cause cause);
/* Everything of a process that died; hosts that lost power say nothing. What it sent from
 * the event `lost_from` on does not arrive; 0: all does. */
void wires_of_dead(struct deep *deep, unsigned who, bool is_silent, uint64_t lost_from);
/* What a dead process sent, and a cut has held back, does not arrive. */
void wires_drop_held(struct deep *deep, unsigned who);
bool wire_is_cut(const struct deep *deep, const struct wire *wire, int to_side);
/* Hands over what waited at this end. */
void wire_release(struct deep *deep, struct wire *wire, int side);
void wires_destroy(struct deep *deep);
void wire_event(struct deep *deep, struct deep_event *event);

/* ---- node.c ---- */
void node_shell_turn(struct deep *deep, struct deep_node *shell, const struct node_input *inputs,
                     size_t count);
struct node_clock node_shell_clock(const struct deep *deep, const struct deep_node *shell);
void node_shell_event(struct deep *deep, struct deep_event *event);
void node_shell_create(struct deep *deep, unsigned who);
void node_shell_destroy(struct deep *deep, unsigned who);
bool node_shell_runs(const struct deep_node *shell);
unsigned node_by_ip(const struct deep *deep, const char *ip);

#endif
