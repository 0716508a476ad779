/* The state of a node: its cores, its services' structs, and a few common predicates.
 *
 * The files of node/ work on it, and admin/ reads it for its reports; the shell uses only node.h. A
 * part's struct is defined in that part's header: others may read it, and change it through the
 * functions there. Most parts are pointers, so that only their users need their headers; what every
 * request touches is embedded. */
#ifndef EIR_NODE_CORE_STATE_H
#define EIR_NODE_CORE_STATE_H

#include "base/pauses.h"
#include "base/prng.h"
#include "engine/call.h"
#include "node/clients/clients.h"
#include "node/core/container.h"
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
    uint64_t lapses;  /* how often the lease has ended while this node needed it */
    bool is_refusing; /* requests fail for lack of a lease, and that has been logged */
    time_ms refusing_since_ms;
};

struct node {
    uint32_t magic; /* must be the first field: call_host checks the struct's type by it */
    struct node_clock clock;
    struct node_effects *effects; /* the current turn's effects; NULL between turns */
    uint64_t turn;                /* the number of the current turn */
    struct node_options options;  /* the options that were given to node_create */
    struct config *config;        /* owned; the node's current configuration */
    struct prng prng;
    char run_id[40];
    uint64_t run_stamp;      /* a digest of `run_id`; never 0 */
    uint64_t epoch_at_start; /* the config epoch that was read from nodes.conf at startup */
    /* This node's id in the cluster; empty if there is no cluster. */
    char node_id[NODE_ID_SIZE + 1];
    struct node_clock started;
    size_t memory_at_start;
    struct container_sample container;

    /* These fields help to decide whether the node reports itself ready (readiness.c). */
    time_ms healthy_ms; /* when the cluster was last healthy; 0: never */
    time_ms quorum_ms;  /* when this node last had a quorum (bus/voters.c); 0: never */
    /* When this node was last waiting for an answer from a connected peer on the bus. */
    time_ms answer_awaited_ms;
    /* Storage for the text "the sync with the primary failed: ...", which says why a replica is not
     * ready. */
    char why_not_synced[256];

    /* The main components of the node, which owns them. */
    struct engine *engine;
    struct scripts *scripts;
    struct keyspace *keyspace; /* the databases that the node serves */
    /* The search indexes on those databases; search_service owns them. */
    struct search_catalog *catalog;
    struct backlog *backlog;
    struct primary *primary;
    struct replica *replica;
    struct cluster *cluster; /* the cluster core; NULL on a stand-alone node */

    /* The following fields of the node are used for every client request. */
    struct links links;
    struct clients clients;
    struct traffic traffic;
    struct turns turns;
    struct pauses pauses;

    /* The other parts of the node. Where no header is named, the header has the part's name. */
    struct aof *aof;
    struct aof_reload *aof_reload;
    struct bus *bus;
    struct client_memory *client_memory;
    struct commit *commit;             /* owned; the state of commit tracking */
    struct config_change *change;      /* a CONFIG SET that waits to be applied: options.h */
    struct conf_writing *conf_writing; /* the state of saving nodes.conf (nodes_conf.h) */
    struct data *data;
    struct debug_switches *debug; /* the switches that DEBUG sets (switches.h) */
    struct defrag *defrag;
    struct downloads *downloads; /* snapshots that clients download (backup/download.c) */
    struct failover *failover;
    struct follow *follow;
    struct health_watch *health; /* this node's and its peers' health reports: bus/health_watch.c */
    struct in_sync *in_sync;
    struct index_fetch *index_fetch; /* search/fetch.c */
    struct limits *limits;
    struct load *load;
    struct load_report *load_report;
    struct migrations *migrations;
    struct long_script *long_script;
    /* The other nodes' statistics, for the status page (bus/peer_stats.c). */
    struct peer_table *peer_table;
    struct proxy_reports *proxy_reports; /* state for detecting lost Pub/Sub messages */
    struct proxy *proxy;
    struct relay *relay;
    struct node_restore *restore;
    struct search_work *search; /* the time and the waits of indexing: search/search.c */
    struct graph_cache_file *graph_cache_file; /* search/graph_cache_file.c */
    struct secret *secret;
    struct sentinel_port *sentinel; /* the state of sentinel-port: sentinel/sentinel.c */
    struct share *share;
    struct snapshots *snapshots;
    struct standby *standby;
    struct syncs *syncs; /* the state of full syncs (full_sync.h) */
    struct usage_meter *usage_meter;
    struct events *events;

    /* These fields hold the node's timers, how far its start has come, and its pending work. */
    time_ms cron_ms;         /* when the cron last ran */
    time_ms next_cron_ms;    /* when the cron must run again at the latest */
    time_ms client_heard_ms; /* when a client other than a replica last sent data */
    bool has_begun;          /* the data is loaded and the services have begun */
    enum load_stage load_stage;
    time_ms load_resumes_ms; /* until when a test delay pauses loading (snapshot/test_delays.c) */
    bool is_stopping;
    struct stop stop;
    /* The data have a replication position, because the node has loaded one, has synced, or has
     * been a primary. */
    bool has_lineage;
    bool has_data_files; /* a snapshot or a nodes.conf existed at startup */
    bool permit_is_stale;
    /* The cluster is a standby, or yields to one: not even a primary changes keys by itself. */
    bool is_standby;
    service_step before_records; /* runs before writes enter the stream; see slot_marks.h */
    struct lease_history lease;
    bool feed_is_due;
    /* The effects of the primary and replica cores that have yet to be performed. */
    struct repl_effects *repl_effects;
    bool is_performing_repl;

    struct command *rows_alone; /* owned; the command rows for a node without a cluster */
    struct services services;
};

static inline struct node *node_of(const struct call *call)
{
    struct node *node = call_host(call);
    ensure(node->magic == NODE_MAGIC);
    return node;
}

struct engine_clock node_engine_clock(const struct node *node);
/* Returns how long this process has run since `since_ms`, without its pauses. Timeouts that blame a
 * peer, a client or the disk count this time. Leases, ages of data and timeouts that a client has
 * asked for count real time. */
time_ms node_waited_ms(const struct node *node, time_ms since_ms);
/* Returns when a timeout that began at `since_ms` ends. Pauses of the process do not count, so
 * another pause postpones that time. */
time_ms node_wait_ends_ms(const struct node *node, time_ms since_ms, time_ms timeout_ms);
bool node_is_replica(const struct node *node);
/* Whether the node lacks its data in memory: at its start, or while it is offloaded. */
bool node_is_loading(const struct node *node);
/* Whether a replica has freed its data for a full sync, and has none yet (repl/offload.h). */
bool node_is_offloaded(const struct node *node);
bool node_is_starting(const struct node *node); /* it loads, and is not offloaded */
/* Whether the current shutdown ends with a snapshot. */
bool stop_wants_save(const struct node *node);
bool node_has_keys(const struct node *node);
/* False while the keyspace may hold only some of a script's writes: while the script is suspended,
 * and from when it is aborted until a full sync has undone its writes. Also false while the node is
 * offloaded. Nothing may read, change, save or migrate keys then. */
bool node_keyspace_is_consistent(const struct node *node);

#endif
