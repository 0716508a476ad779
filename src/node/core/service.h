/* Services: the parts of a node that plug into its core, each described by one row.
 *
 * A row (`struct service`) stands at the end of the service's source file, and node.c lists all
 * rows in order. Every function of a row is optional. Where several services have the same one,
 * they are called in the order of that list. This is also how the core and the lower
 * sub-directories reach the ones above them without naming them.
 *
 * The functions are called a few times a turn, or once for each input, and never once a request.
 * Those of the turn begin with the test of a flag, so that an idle service costs no more. */
#ifndef EIR_NODE_CORE_SERVICE_H
#define EIR_NODE_CORE_SERVICE_H

#include "node/core/shell.h"

struct cluster_effect;
struct cluster_facts;
struct link;
struct node_stats;
struct permit;
struct publication;
struct snapshot_options;
struct snapshot_result;

/* The phases of a turn, in their order. node_turn shows what happens between them. */
enum phase {
    PHASE_START,  /* the start of a turn, before any input is handled */
    PHASE_TIMERS, /* the phase after all input except client requests has been handled */
    PHASE_CRON,   /* periodic work: runs every 100 ms, or every 350 ms while clients are idle */
    PHASE_APPLY,  /* a replica applies the stream of its primary */
    PHASE_BEFORE_CLIENTS, /* the last phase that can change which requests may run this turn */
    PHASE_CLIENTS,        /* the phase that executes the clients' requests */
    PHASE_KEYSPACE,       /* background work on keys; skipped while a script is suspended */
    /* The usual phase for a service. All writes of the turn are in the replication stream by
     * now. */
    PHASE_AFTER_CLIENTS,
    PHASE_REPLIES, /* decides which replies may be sent; the data no longer change in this turn */
    PHASE_COUNT
};

/* How far a CONFIG SET has come. */
enum config_stage {
    CONFIG_STAGE_APPLY,  /* apply node->config: the new values, or the old ones in a rollback */
    CONFIG_STAGE_UNDONE, /* CONFIG SET has failed, and the old values have been applied again */
    CONFIG_STAGE_FINAL,  /* CONFIG SET has finished, and node->config keeps its current values */
};

/* The callbacks for the connections of one kind. `received` and `closed` are required, unless
 * `accepted` gives the link another kind. */
struct connection_handler {
    enum connection_kind kind;
    /* `accepted` is called between turns, so it must not add effects. It is required if the shell
     * listens for connections of this kind. */
    void (*accepted)(struct node *node, struct link *link);
    /* Handles NODE_CONNECTED. Required if the service opens connections of this kind. */
    void (*connected)(struct node *node, struct link *link);
    /* Handles NODE_SECURED, with the user names of the peer's certificate. */
    void (*secured)(struct node *node, struct link *link, struct bytes names);
    void (*received)(struct node *node, struct link *link, struct bytes bytes);
    /* Handles NODE_ENDED: the other end sends no more, but may still read. Only client connections
     * get this input. */
    void (*ended)(struct node *node, struct link *link);
    /* The connection is gone: the service releases the link, now or later. */
    void (*closed)(struct node *node, struct link *link, enum close_cause cause);
    /* Frees what the service keeps for the link. Every call of node_link_release runs this
     * callback, whoever makes that call. */
    void (*released)(struct node *node, struct link *link);
};

typedef void (*service_step)(struct node *node);

struct service {
    const char *name;

    /* ---- State and lifetime ---- */
    /* The size of the service's struct, which the node allocates zeroed and frees: see
     * service_state. */
    size_t size;
    size_t field; /* offset of the state's pointer in struct node (SERVICE_FIELD); else 0 */
    /* When `create` runs, the engine, the keyspace and the replication cores exist; the cluster
     * core does not yet. */
    service_step create;
    /* Runs after all services have been created, and does the setup that may fail, such as opening
     * files. `why` has 256 bytes for an error message. */
    enum err (*open)(struct node *node, char *why);
    /* Runs once, in the turn in which the data have been loaded, before any client is served. */
    service_step begin;
    /* Frees the service's state; it also runs after a failed `open`. By then the clients are gone,
     * and no effects can be added. */
    service_step destroy;
    /* Called at each stage of a CONFIG SET. `areas` is a mask of enum config_area: what changed. */
    void (*configure)(struct node *node, enum config_stage stage, uint32_t areas);

    /* ---- The turn ---- */
    service_step turn[PHASE_COUNT];
    /* Returns when the service needs a turn at the latest; TIME_NEVER: no need. */
    time_ms (*deadline)(const struct node *node);
    /* True while the service has work left: the loop does not wait. */
    bool (*is_busy)(const struct node *node);

    /* Handles one kind of connection; each kind belongs to one service. */
    const struct connection_handler *connections;

    /* ---- Propagation (stream.c) ---- */
    /* Lets a service append the engine's new propagation records to the backlog, in place of
     * propagate_to_backlog. Returns false if it has not done so. At most one service has this
     * hook. */
    bool (*append_records)(struct node *node);
    /* Called when the engine's new records (engine_propagation_at) are in the backlog. */
    service_step take_records;
    /* A client has published a message. */
    void (*take_publication)(struct node *node, const struct publication *publication);

    /* ---- Role and slots (permit.c) ---- */
    /* The node's role, or whether its writes are paused, may have changed. */
    service_step role_changed;
    /* Called when the node has recomputed in `permit` which slots it serves and which it redirects.
     * The service may edit `permit` before the engine is told of the change. */
    void (*slots_changed)(struct node *node, struct permit *permit);
    /* Called when a slot has moved to another shard. This node may still hold its keys. */
    void (*slot_lost)(struct node *node, unsigned slot);

    /* ---- The cluster core (bus/bus.c) ---- */
    /* Fills in what this service reports to the cluster core. `told` is the previous report. */
    void (*add_facts)(const struct node *node, struct cluster_facts *facts,
                      const struct cluster_facts *told);
    /* Performs an effect of the cluster core that the bus service leaves to other services. It must
     * not step the cluster core. */
    void (*take_effect)(struct node *node, const struct cluster_effect *effect);
    /* Adds the service's part of what the status page shows of this node (bus/peer_stats.c). */
    void (*add_stats)(const struct node *node, struct node_stats *stats);

    /* ---- Snapshots ---- */
    /* Sets the service's auxiliary fields for a snapshot, which goes to a file or to replicas. */
    void (*write_aux)(const struct node *node, struct snapshot_options *options, bool is_streamed);
    /* Reads the service's auxiliary fields from the snapshot whose keys the node now has: at its
     * start, or by a full sync. */
    void (*read_aux)(struct node *node, const struct snapshot_result *result, bool is_full_sync);
    /* True while the service waits for the snapshot file that is being written, which then gets
     * more of the CPU. */
    bool (*awaits_snapshot_file)(const struct node *node);
};

/* A service's row uses this macro in place of `.size` if `struct node` has a pointer to the
 * service's state; the node then sets that pointer. Use the macro for state that other files read,
 * or that is needed in every turn. */
#define SERVICE_FIELD(member)                                                                      \
    .size = sizeof(*((struct node *)NULL)->member), .field = offsetof(struct node, member)

#define SERVICES_MAX 72

/* The services of a node. Functions that every turn calls are gathered in lists that end with NULL,
 * so that a service without such a function costs nothing. */
struct services {
    const struct service *rows[SERVICES_MAX + 1];
    void *states[SERVICES_MAX]; /* owned; each service's state; NULL if it declares a size of 0 */
    const struct connection_handler *connections[CONNECTION_KIND_COUNT];
    const struct service *appender; /* the one service with an `append_records` hook, or NULL */
    service_step steps[PHASE_COUNT][SERVICES_MAX + 1];
    const struct service *with_deadline[SERVICES_MAX + 1];
    const struct service *with_is_busy[SERVICES_MAX + 1];
    const struct service *with_take_records[SERVICES_MAX + 1];
    const struct service *with_take_publication[SERVICES_MAX + 1];
    const struct service *with_add_facts[SERVICES_MAX + 1];
};

/* Allocates the state of each service in `rows`, without calling any of the services' functions. */
void services_init(struct node *node, const struct service *const *rows, size_t count);
void services_fini(struct node *node);
/* Returns the state struct of a service, whose row must have a `size`. It searches the list of
 * services. */
void *service_state(const struct node *node, const struct service *service);

void services_run_phase(struct node *node, enum phase phase);

/* Each services_NAME function calls the function NAME of every service that has one. */
void services_create(struct node *node);
/* Calls `open` of each service, and stops at the first error. */
NODISCARD enum err services_open(struct node *node, char *why);
void services_begin(struct node *node);
void services_destroy(struct node *node);
void services_configure(struct node *node, enum config_stage stage, uint32_t areas);
time_ms services_deadline(const struct node *node); /* the earliest deadline of any service */
bool services_are_busy(const struct node *node);    /* true if any service is busy */
void services_take_records(struct node *node);
void services_take_publication(struct node *node, const struct publication *publication);
void services_role_changed(struct node *node);
void services_slots_changed(struct node *node, struct permit *permit);
void services_slot_lost(struct node *node, unsigned slot);
void services_add_facts(const struct node *node, struct cluster_facts *facts,
                        const struct cluster_facts *told);
void services_take_effect(struct node *node, const struct cluster_effect *effect);
void services_add_stats(const struct node *node, struct node_stats *stats);
void services_write_aux(const struct node *node, struct snapshot_options *options,
                        bool is_streamed);
void services_read_aux(struct node *node, const struct snapshot_result *result, bool is_full_sync);
/* Whether any service is waiting for a snapshot file. */
bool services_await_snapshot_file(const struct node *node);

#endif
