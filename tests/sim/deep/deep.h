/* The deep simulator: whole nodes with a virtual network, virtual disks and writing clients.
 *
 * The nodes are the production `struct node`, in a shell with virtual time. A seed determines a run
 * byte for byte. The wide simulator (../sim.h) only models the data; here it is real: snapshots,
 * the replication stream, full and partial syncs, and files torn by a crash. */
#ifndef EIR_TESTS_DEEP_H
#define EIR_TESTS_DEEP_H

#include "base/buffer.h"
#include "base/heap.h"
#include "base/prng.h"
#include "cluster/state/inputs.h"
#include "node/node.h"
#include "node/proxy/plant.h"

#include "lib/memory_disk.h"

#define DEEP_NODES_MAX 32
#define DEEP_CLIENTS   6
#define DEEP_NOBODY    UINT32_MAX

#define DEEP_PROXY_PORT 7001

/* A set of nodes, one bit each. */
typedef uint32_t node_set;
#define NODE_BIT(who) ((node_set)1 << (who))
#define ALL_NODES     UINT32_MAX

struct deep;
struct wire;

enum deep_trace {
    TRACE_NOTHING,
    TRACE_NODES,   /* print the faults, the operator's commands, and the nodes' logs */
    TRACE_CLIENTS, /* as TRACE_NODES, plus every request of a client */
};

struct deep_options {
    uint64_t seed;
    unsigned shards;
    unsigned replicas; /* the number of replicas of each shard */
    time_ms node_timeout_ms;
    time_ms silence_timeout_ms;
    bool has_consensus;
    bool has_witness;
    bool has_seeds; /* the cluster forms by itself; otherwise the operator builds it */
    bool has_names; /* every node has a cluster-member-name */
    bool saves;     /* nodes have a save point, and save at shutdown */
    bool has_aof;   /* appendonly yes, with a rewrite every few seconds */
    bool shares; /* nodes use cluster-share, and simulated administrators change shared settings */
    bool has_documents; /* in each group of test keys, the last is a JSON document of one string */
    /* Whether the nodes have a cluster-secret, configured as optional. A bus link then waits until
     * the peer proves that it has a member's key, as it does with a password. */
    bool has_credential;
    bool hides_cluster; /* the nodes run with `cluster-client-mode standalone` */
    bool pins; /* every second group of test keys is in a database that is pinned to one slot */
    /* Nodes have a proxy-port with clients. Odd-numbered nodes set proxy-split-databases to 0. */
    bool has_proxy;
    bool has_queries;      /* clients write hashes and search them (query_client.h) */
    bool restores;         /* the simulation restores backups, and its clients stay paused */
    bool reads_when_down;  /* cluster-allow-reads-when-down: reads may be stale */
    bool has_sync_clients; /* synchronous clients run, and their replies are checked */
    unsigned sync_copies;  /* the nodes' value of the option cluster-sync-copies */
    bool syncs_always;     /* the nodes run with appendfsync always */
    /* No background job takes longer than 20 ms, so that the events of a scripted scenario happen
     * in the intended order. */
    bool has_quick_disks;
    bool reads_replicas;          /* replica-reads is mostly `all`, and replicas get most reads */
    bool is_tight;                /* no full sync has room beside the old data */
    bool offloaded_stands;        /* a planted bug: a replica that has freed them is eligible */
    bool stays_asynchronous;      /* a planted bug: synchronous clients do not send CLIENT SYNC */
    bool snapshot_iterators_miss; /* a planted bug: the snapshots of migrations miss changes */
    bool keeps_id; /* a planted bug: a restarted primary continues its replication id */
    /* A planted bug: a former primary saves nothing before a full sync. */
    bool discards_silently;
    /* A deliberate bug: a backup counts as consistent although its pause of writes has expired. */
    bool counts_expired_hold;
    /* Planted bugs of search: see debug_switches, search_catalog and keyspace_observer. */
    bool parts_count_all_slots, skips_stale_keys, misses_edits;
    enum loss_policy accept_loss;
    enum cluster_plant cluster_plant;
    enum proxy_plant proxy_plant;
    enum deep_trace trace;
};

/* ---- the world (world.c) ---- */

/* Creates a simulated world. It has no nodes yet, and its clients are paused. */
struct deep *deep_create(const struct deep_options *options);
void deep_destroy(struct deep *deep);
/* deep_run, deep_run_until and deep_await return early once an invariant is violated. */
void deep_run(struct deep *deep, time_ms duration_ms);
/* Runs until the condition holds; returns false on a timeout. */
bool deep_run_until(struct deep *deep, bool (*holds)(struct deep *deep), time_ms duration_ms);
/* Like deep_run_until, for a condition on one node or slot. */
bool deep_await(struct deep *deep, bool (*holds)(struct deep *deep, unsigned which), unsigned which,
                time_ms duration_ms);
/* Returns a description of the violated invariant, or NULL if none was violated. */
const char *deep_violation(const struct deep *deep);

/* ---- nodes and their faults (node.c, wire.c) ---- */

/* Starts a new node with these lines added to its configuration; returns its number. */
unsigned deep_add_node(struct deep *deep, const char *config);
bool deep_is_up(const struct deep *deep, unsigned who);
void deep_kill(struct deep *deep, unsigned who); /* kill -9: the host closes its sockets */
/* Like deep_kill, but during the node's last iteration: that iteration's saves are on disk, but its
 * packets are lost. */
void deep_crash(struct deep *deep, unsigned who);
/* Cuts the node's power: its process ends, and its disk loses what was not synced. */
void deep_power_off(struct deep *deep, unsigned who);
void deep_terminate(struct deep *deep, unsigned who); /* sends SIGTERM to the simulated node */
void deep_start(struct deep *deep, unsigned who);
void deep_start_later(struct deep *deep, unsigned who, time_ms in_ms);
/* Pauses the node for `duration_ms`, like SIGSTOP followed by SIGCONT. */
void deep_stop(struct deep *deep, unsigned who, time_ms duration_ms);
void deep_resume(struct deep *deep, unsigned who); /* ends a deep_stop early */
/* Makes one event loop iteration of the node take `duration_ms`. */
void deep_slow(struct deep *deep, unsigned who, time_ms duration_ms);
/* From now on, the clocks of `nodes` run at `percent` of the true speed; 0 stops them. */
void deep_set_clocks(struct deep *deep, node_set nodes, unsigned percent);
struct memory_disk *deep_disk(struct deep *deep, unsigned who);
/* Erases the disk of node `who`, which must be down. */
void deep_wipe_disk(struct deep *deep, unsigned who);

/* The kinds of traffic that a simulated network cut from one node to another can block. Clients
 * always reach every node. */
enum deep_cut {
    CUT_BUS = 1,  /* blocks the cluster bus in one direction */
    CUT_DATA = 2, /* blocks replication and migration (the client port) in one direction */
    /* Blocks both directions of the bus links that a node in deep_cut's `from` opens or has
     * opened, and of its links to another site. */
    CUT_DIALS = 4,
    CUT_REJECTS = 8, /* added to another CUT_ flag: a connect fails as if nobody listened */
};
void deep_cut(struct deep *deep, node_set from, node_set to, unsigned what);
/* Cuts `nodes` off from the other nodes. The others see their connections to `nodes` reset, and new
 * ones refused. `nodes` themselves get no error. */
void deep_reject(struct deep *deep, node_set nodes, unsigned what);
/* Ends the network cuts that block what these nodes send. */
void deep_mend(struct deep *deep, node_set from);
void deep_heal(struct deep *deep);

#endif
