/* A node from inside: its cores, its parts, and small facts that many ask for.
 *
 * The files of this folder work on it, and admin/ reads it to say how things are; the shell knows
 * node.h alone. A part is the struct of one file, and stands in that file's header: others may read
 * it, and change it through the functions there. Parts are pointed to, so that only who asks for
 * one must know it; what every request touches is here as a whole. */
#ifndef EIR_NODE_CORE_STATE_H
#define EIR_NODE_CORE_STATE_H

#include "base/prng.h"
#include "engine/call.h"
#include "node/clients/clients.h"
#include "node/core/lifecycle.h"
#include "node/core/links.h"
#include "node/core/service.h"
#include "node/core/shell.h"
#include "node/core/turns.h"

#define NODE_MAGIC 0x6e6f6465u

/* What permit.c remembers of the lease between two steps of the cluster core. */
struct lease_history {
    unsigned voters;
    bool was_valid;
    uint64_t lapses; /* how often it expired and was renewed */
};

struct node {
    uint32_t magic; /* first: call_host checks it */
    struct node_clock clock;
    struct node_effects *effects; /* of the turn at hand; NULL between turns */
    uint64_t turn;                /* its number */
    struct node_options options;  /* as they came: what the shell is, and can do */
    struct config *config;        /* owned */
    struct prng prng;
    char run_id[40];
    char node_id[NODE_ID_SIZE + 1]; /* in the cluster; empty without one */
    struct node_clock started;
    time_ms well_ms;          /* readiness.c: when the cluster was last ok and heard; 0: not yet */
    time_ms awaited_ms;       /* ... and when a node that runs last owed it a first answer */
    char why_not_synced[256]; /* readiness.c: its last answer that quotes the sync error */
    size_t memory_at_start;

    /* The cores, owned. */
    struct engine *engine;
    struct scripts *scripts;
    struct keyspace *keyspace; /* valid data */
    struct backlog *backlog;
    struct primary *primary;
    struct replica *replica;
    struct cluster *cluster; /* NULL: stand-alone */

    /* What every request touches. */
    struct links links;
    struct clients clients;
    struct traffic traffic;
    struct turns turns;

    /* The other parts; where no header is named, it has the part's name. */
    struct aof *aof;
    struct aof_reload *aof_reload;
    struct bus *bus;
    struct client_memory *client_memory;
    struct commit *commit;             /* owned */
    struct config_change *change;      /* options.h */
    struct conf_writing *conf_writing; /* nodes_conf.h */
    struct data *data;
    struct debug_switches *debug; /* switches.h */
    struct defrag *defrag;
    struct failover *failover;
    struct follow *follow;
    struct limits *limits;
    struct load *load;
    struct migrations *migrations;
    struct long_script *long_script;
    struct secret *secret;
    struct snapshots *snapshots;
    struct stop *stop;
    struct syncs *syncs; /* full_sync.h */
    struct events *events;

    /* How far it is, and what is still to be done. */
    time_ms cron_ms;         /* when it last ran */
    time_ms next_cron_ms;    /* at the latest */
    time_ms client_heard_ms; /* replicas do not count */
    bool has_begun;          /* the data are loaded and the role of nodes.conf is taken up */
    enum load_stage load_stage;
    time_ms load_resumes_ms; /* loading waits until then (snapshot/test_delays.c) */
    bool is_stopping;
    bool has_lineage;       /* the data at hand have a place in a stream: loaded with it, or led */
    bool has_data_files;    /* at start there was a snapshot or a nodes.conf */
    bool has_had_libraries; /* repl/compat.c */
    bool permit_is_stale;
    struct lease_history lease;
    bool feed_is_due;
    struct repl_effects *repl_effects; /* of both replication cores, to be performed */
    bool is_performing_repl;

    struct command *rows_alone; /* owned; see struct node_rows */
    struct services services;
};

static inline struct node *node_of(const struct call *call)
{
    struct node *node = call_host(call);
    ensure(node->magic == NODE_MAGIC);
    return node;
}

struct engine_clock node_engine_clock(const struct node *node);
bool node_is_replica(const struct node *node);
bool node_is_loading(const struct node *node);
/* The shutdown that is under way ends with a snapshot. */
bool stop_wants_save(const struct node *node);
bool node_has_keys(const struct node *node);
/* False while the data may hold a part of a script: between its slices, and from its undoing until
 * the full sync. Then nothing reads, changes, saves or hands over keys. */
bool node_keyspace_is_consistent(const struct node *node);

#endif
