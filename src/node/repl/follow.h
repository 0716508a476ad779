/* The replica's side of replication: the connection to the primary, its stream, and full syncs. */
#ifndef EIR_NODE_REPL_FOLLOW_H
#define EIR_NODE_REPL_FOLLOW_H

#include "cluster/codec/types.h"
#include "node/auth/login.h"
#include "node/core/shell.h"
#include "node/repl/discard.h"
#include "node/repl/last_write.h"
#include "node/repl/offload.h"
#include "node/repl/source_record.h"
#include "types/module_type.h"

struct call;
struct link;
struct repl_effect;
struct replica_options;
struct snapshot_lineage;
struct snapshot_result;

/* The option of REPLCONF that node/standby/site.h answers. */
#define STANDBY_QUESTION "eir-standby"

/* What replication asks of node/standby/, which stands above it. */
struct follow_standby {
    /* Takes the place of source_review, unless it returns false. */
    bool (*review)(struct node *node);
    /* These have a new link to the active cluster, until they call follow_begin_handshake or
     * follow_give_up. `open` is called in each turn. */
    void (*open)(struct node *node, struct link *link);
    void (*received)(struct node *node, struct link *link, struct bytes bytes);
    /* Returns why a full sync from the active cluster must be abandoned, or NULL. `result` is NULL
     * until the snapshot is complete. Then `must_wait` may postpone its use to a later turn. */
    const char *(*prepare_load)(struct node *node, const struct snapshot_result *result,
                                bool *must_wait);
    void (*answer)(struct call *call); /* replies to STANDBY_QUESTION */
    /* Returns the error for a standby's PSYNC, or NULL. */
    const char *(*why_not_fed)(const struct node *node);
};

struct follow {
    struct session *stream_session; /* runs the commands of our primary */
    connection_number primary_link;
    struct node_id primary_id; /* in a cluster: the node id that this replica's primary must have */
    bool is_unchecked;         /* the link is up, and idle until the bus confirms primary_id */
    /* This replica's login at its primary. The replication link stays idle until the login is
     * prepared. */
    struct login login;
    bool has_more_stream;      /* commands from the primary remain to be applied in the next turn */
    struct keyspace *incoming; /* owned: a full sync that is being loaded */
    struct snapshot_reader *incoming_reader; /* owned; parses the snapshot of a full sync */
    /* A full sync is completely loaded into `incoming`, but a script or CLIENT PAUSE keeps it from
     * replacing the node's data yet. */
    bool incoming_waits;
    bool incoming_failed;
    /* Bytes of the snapshot that wait for memory. Meanwhile the link is not read. */
    struct buffer incoming_held;
    time_ms incoming_since_ms;
    time_ms last_sync_ms;  /* how long the last successful full sync took; 0: there was none */
    bool has_pending_aux;  /* a service has yet to apply RDB aux fields received in a full sync */
    bool has_been_primary; /* this process has accepted writes as a cluster primary */
    /* The earliest time at which stream_errors.c may log another failure of a replayed command. */
    time_ms log_error_ms;
    time_ms log_skip_ms; /* earliest time of the next log line about skipped writes */
    /* The databases on which the shards disagree: one shard pins all the database's keys to a
     * single slot, and another does not (pinned.c). */
    struct database_set disputed_by_shards;
    /* The earliest time to log again that a replica was refused because its pinned databases differ
     * (pinned.c). */
    time_ms log_misfit_ms;
    bool has_panicked;
    /* Whether this node must fsync writes before it acknowledges them (commit_syncs_always), as of
     * the last turn. */
    bool syncs_always;
    /* Whether this node took a new replication id at startup, and has not been a replica since. */
    bool has_own_id;
    int64_t loaded_offset; /* the offset of the files with which this process started, or 0 */
    struct last_write last_write;
    struct discard discard;
    struct offload offload;

    /* State for keeping values from replicas that cannot hold their type (module_types.c). */
    bool may_have_unfit_replica;
    /* How many values of each type had been created when the replicas were last checked. */
    uint64_t created_reviewed[MODULE_TYPE_COUNT];
    uint64_t unportable_writes_reviewed;
    /* The earliest time to log again that a replica was refused because it lacks a type. */
    time_ms log_unfit_ms;

    /* The state of replicating from a server outside the cluster (source.h). */
    struct source source; /* the outside server that the cluster replicates */
    bool is_from_source;  /* this node is a primary that replicates a server outside the cluster */
    /* This node would replicate from the cluster's source (an outside server), but does not,
     * because it has data from elsewhere. */
    bool keeps_own_data;
    /* A lower bound for `restart_ms` in this node's data epoch (base/data_epoch.h). It applies to
     * the node's own writes after it has stopped replicating a server outside the cluster. */
    uint64_t restart_ms_min;
    /* Handles REPLICAOF while this node replicates a server outside the cluster (is_from_source).
     * It is implemented in node/share/. */
    void (*change_source)(struct call *call);

    const struct follow_standby *standby; /* static */
    bool is_from_active;   /* with is_from_source: the source is the active cluster of a pair */
    uint64_t copied_slots; /* the digest of the slots for which the link to that one was made */
    uint64_t yield;        /* see struct cluster_facts */
    /* Whether this primary's shard is in the state STANDBY_STOPPED, for the health report. */
    bool is_standby_stopped;
};

void follow_options(const struct node *node, struct replica_options *options);
/* Adopts the replication position that was recorded with the data loaded at startup. */
void follow_take_lineage(struct node *node, const struct snapshot_lineage *lineage);
/* Whether a node that is still loading its data will start as a replica, according to nodes.conf or
 * the option replicaof. */
bool follow_starts_as_replica(const struct node *node);
void follow_start(struct node *node, const char *host, uint16_t port);
/* Follows a primary in a cluster, where it is identified by its node id as well as its address. */
void follow_node(struct node *node, const struct node_id *id, const struct address *address);
/* Whether the node has keys, function libraries or search indexes. */
bool follow_has_data(const struct node *node);
/* Whether the node has data that did not come from the outside server that the cluster replicates
 * (CLUSTER SOURCE). */
bool follow_has_own_data(const struct node *node);
/* The connection that waits for the cluster core to confirm which node it reaches; 0: none. */
uint64_t follow_unchecked_connection(const struct node *node);
void follow_connected(struct node *node, struct link *link);
void follow_received(struct node *node, struct link *link, struct bytes bytes);
void follow_closed(struct node *node, struct link *link, enum close_cause cause);
/* Closes the link to this node's primary, for CLIENT KILL. */
void follow_cut(struct node *node, struct link *link);
/* Closes the link to the primary, with a reason for the log and for INFO. */
void follow_give_up(struct node *node, struct link *link, const char *why);
/* Hands a link that has been checked to the replica core. */
void follow_begin_handshake(struct node *node, struct link *link);
void follow_timer(struct node *node);
bool follow_is_busy(const struct node *node);
/* Applies the received part of the primary's stream, up to the limit of one turn. */
void follow_apply(struct node *node);
/* Starts replicating from the primary in the `replicaof` option (without a cluster). */
void follow_begin(struct node *node);
/* Ends the back-off, because a changed option may let this replica load the snapshot that it has
 * refused. */
void follow_retry_refused(struct node *node);
/* The link to the primary if `repl_link` is the replica core's number for it, else NULL. */
struct link *follow_link(const struct node *node, uint64_t repl_link);
void follow_connect(struct node *node, const struct repl_effect *effect);
/* Loading a full sync into a second keyspace. */
void follow_load_begin(struct node *node);
void follow_load_bytes(struct node *node, struct bytes bytes);
void follow_load_end(struct node *node);
void follow_load_drop(struct node *node);

#endif
