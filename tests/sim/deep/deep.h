/* The deep simulation: whole nodes, bytes on virtual wires, virtual disks, writing clients.
 *
 * The nodes are what production runs, `struct node`, behind a shell of virtual time. One seed
 * gives one run, byte for byte. What the wide simulation (../sim.h) models, the data, is real
 * here: snapshots, the stream, full and partial syncs, files that a crash tears. */
#ifndef EIR_TESTS_DEEP_H
#define EIR_TESTS_DEEP_H

#include "base/buffer.h"
#include "base/heap.h"
#include "base/prng.h"
#include "node/node.h"

#include "lib/memory_disk.h"

#define DEEP_NODES_MAX 32
#define DEEP_CLIENTS   6
#define DEEP_NOBODY    UINT32_MAX

/* A set of nodes, one bit each. */
typedef uint32_t node_set;
#define NODE_BIT(who) ((node_set)1 << (who))
#define ALL_NODES     UINT32_MAX

struct deep;
struct wire;

enum deep_trace {
    TRACE_NOTHING,
    TRACE_NODES,   /* faults, the operator's commands, the logs of the nodes */
    TRACE_CLIENTS, /* and every request of a client */
};

struct deep_options {
    uint64_t seed;
    unsigned shards;
    unsigned replicas; /* of each */
    time_ms node_timeout_ms;
    time_ms silence_timeout_ms;
    bool has_seeds;       /* the cluster forms by itself; otherwise the operator builds it */
    bool saves;           /* nodes have a save point, and save at their end */
    bool has_aof;         /* appendonly yes, with a rewrite every few seconds */
    bool reads_when_down; /* cluster-allow-reads-when-down: reads may be stale */
    bool snapshot_iterators_miss; /* a planted bug: the snapshots of migrations miss changes */
    bool keeps_id; /* a planted bug: a restarted primary continues its replication id */
    enum deep_trace trace;
};

/* ---- the world (world.c) ---- */

/* It has no nodes yet, and its clients are paused. */
struct deep *deep_create(const struct deep_options *options);
void deep_destroy(struct deep *deep);
/* These return early once there is a violation. */
void deep_run(struct deep *deep, time_ms duration_ms);
/* Until it holds; false when it does not within the time. */
bool deep_run_until(struct deep *deep, bool (*holds)(struct deep *deep), time_ms duration_ms);
/* The same for a condition on one node or slot. */
bool deep_await(struct deep *deep, bool (*holds)(struct deep *deep, unsigned which), unsigned which,
                time_ms duration_ms);
/* NULL: every promise was kept. */
const char *deep_violation(const struct deep *deep);

/* ---- nodes and their faults (node.c, wire.c) ---- */

/* Starts a new node with these lines added to its configuration; returns its number. */
unsigned deep_add_node(struct deep *deep, const char *config);
bool deep_is_up(const struct deep *deep, unsigned who);
void deep_kill(struct deep *deep, unsigned who); /* kill -9: the host closes its sockets */
/* The same within its last turn: what that saved is on the disk, what it sent never arrives. */
void deep_crash(struct deep *deep, unsigned who);
void deep_power_off(struct deep *deep, unsigned who); /* and the disk loses what was not synced */
void deep_terminate(struct deep *deep, unsigned who); /* SIGTERM */
void deep_start(struct deep *deep, unsigned who);
void deep_start_later(struct deep *deep, unsigned who, time_ms in_ms);
void deep_stop(struct deep *deep, unsigned who, time_ms duration_ms); /* SIGSTOP, SIGCONT */
void deep_slow(struct deep *deep, unsigned who, time_ms duration_ms); /* a turn takes so long */
struct memory_disk *deep_disk(struct deep *deep, unsigned who);

/* What a cut from one node to another stops. Clients reach every node, on both sides of it. */
enum deep_cut {
    CUT_BUS = 1,   /* bytes in this direction on the cluster bus */
    CUT_DATA = 2,  /* bytes in this direction on the client port: replication, migration */
    CUT_DIALS = 4, /* bus links that the first node opens or has opened, in both directions */
};
void deep_cut(struct deep *deep, node_set from, node_set to, unsigned what);
void deep_heal(struct deep *deep);

#endif
