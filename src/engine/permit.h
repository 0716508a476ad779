/* What may run here and now: plain facts that the node writes and the engine reads.
 *
 * The engine knows no cluster, no replication and no disk. It compares a command's row with these
 * facts (refusal.c) and says OK or the exact refusal. A redirect is such a refusal: the owner's
 * endpoint texts stand here too, so that nothing is called back. */
#ifndef EIR_ENGINE_PERMIT_H
#define EIR_ENGINE_PERMIT_H

#include "base/bytes.h"
#include "base/database_set.h"
#include "base/digest.h"
#include "base/restore_mark.h"

struct engine;

/* What this node does with the keys of a slot. */
enum slot_verdict {
    SLOT_UNASSIGNED,      /* CLUSTERDOWN Hash slot not served */
    SLOT_SERVED,          /* mine */
    SLOT_MIGRATING_AWAY,  /* mine; keys that are not here any more: ASK its target */
    SLOT_ELSEWHERE,       /* MOVED to its owner */
    SLOT_ARRIVING,        /* elsewhere, but served here after ASKING */
    SLOT_SHARD,           /* my primary's: reads of READONLY connections, else MOVED */
    SLOT_SHARD_MIGRATING, /* the same while it migrates away */
    SLOT_WAIT,            /* its owner is undecided: requests wait (WAIT_SLOT_UNDECIDED) */
};

/* How the address of a node is told depends on how the client came: four texts a node. */
enum endpoint_kind {
    ENDPOINT_TCP4,
    ENDPOINT_TCP6,
    ENDPOINT_TLS4,
    ENDPOINT_TLS6,
    ENDPOINT_KIND_COUNT
};
struct endpoint {
    const char *texts[ENDPOINT_KIND_COUNT]; /* "host:port", as MOVED and ASK print it; borrowed */
};

/* Where a slot's clients are sent: indexes in the endpoints. */
struct slot_route {
    uint16_t owner;  /* meaningless where the slot is unassigned */
    uint16_t target; /* while it migrates */
};

/* Why writes are refused with MISCONF. Clients get the error of the first source that is set. */
enum misconf_source { MISCONF_AOF, MISCONF_SHUTDOWN, MISCONF_SNAPSHOT, MISCONF_SOURCE_COUNT };
struct misconf {
    const char *error; /* borrowed; NULL: not set */
    bool allows_deletions;
};

enum loading_source {
    LOADING_FILES,     /* the AOF or the snapshot, at start-up */
    LOADING_FULL_SYNC, /* into a second keyspace, while the old data are served */
};

/* Whether synchronous commands may run here. */
enum sync_verdict {
    SYNC_NO_CONSENSUS,
    SYNC_OFF, /* cluster-sync-copies is 0 */
    SYNC_REPLICA,
    SYNC_NO_SLOTS,     /* a primary without data: its replies need no barrier */
    SYNC_LACKS_COPIES, /* too few of the in-sync set are connected */
    SYNC_SERVED,
};

/* All zero permits everything but synchronous commands on a plain primary without a cluster. */
struct permit {
    uint32_t generation; /* counted up by engine_permit_changed */
    bool is_cluster;    /* keys have slots, and clients are redirected by them */
    bool hides_cluster; /* standalone client mode: no slots, but the cluster's state and lease */
    bool is_replica;
    bool is_replica_read_only; /* READONLY to writes of clients */
    bool follows_source;       /* a cluster's primary that replicates a server outside it */
    bool is_standby;           /* its cluster copies another: even a primary has `is_replica` */
    bool is_stale;             /* replica without link and replica-serve-stale-data no */
    bool lacks_replicas;       /* NOREPLICAS: fewer good replicas than min-replicas-to-write */
    uint8_t sync;              /* enum sync_verdict */
    bool is_sync_default;      /* written by engine_set_synchronous_default */

    /* Written by engine_set_loading and engine_set_misconf. */
    bool is_loading;        /* LOADING */
    bool is_loading_beside; /* the old data are served meanwhile ("async loading") */
    const char *misconf;    /* NULL, or the whole error "MISCONF ..." for writes */
    bool takes_deletions;   /* in spite of it: commands that remove whole keys */
    struct misconf misconf_sources[MISCONF_SOURCE_COUNT];

    /* NULL, or why writes would not reach the AOF; static. This is also set where a first base has
     * failed, which stops no writes. The node then takes no keys over from another one. */
    const char *lacks_aof;

    /* Written by engine_set_restore_mark. While it is closed, commands that use keys get LOADING,
     * except in the session `restorer_id` (0: none). */
    struct restore_mark restore_mark;
    uint64_t restorer_id;

    /* A replica without a cluster: "REDIRECT host:port", what clients that said CLIENT CAPA
     * redirect hear instead of its data; else empty. */
    char redirect[288];

    /* With `hides_cluster`. NULL, or why this node serves no data; static. */
    const char *lacks_slots;

    /* With `is_cluster` or `hides_cluster`. */
    const char *not_admitting; /* NULL, or the whole error for every request of a client; static */
    const char *not_serving; /* NULL, or the whole error that refuses every command with keys:
                                forming, or data of the lineage is missing */
    bool is_sharded; /* another shard has slots, or one is moving there key by key */
    bool spreads_queries; /* replica-reads is not `no` */
    bool is_cluster_down;
    bool reads_while_down;            /* cluster-allow-reads-when-down */
    bool shard_pubsub_while_down;     /* cluster-allow-pubsubshard-when-down */
    bool needs_lease;                 /* to write; false: the classic guarantee, or not asked */
    bool reads_need_lease;            /* without it a successor may have written newer values */
    time_ms writes_until_ms;          /* the lease: monotonic; permit_has_lease */
    uint64_t owner_stamp;             /* changes whenever the process that has a slot does */
    uint8_t verdicts[SLOT_COUNT];     /* enum slot_verdict */
    const struct slot_route *routes;  /* borrowed; one a slot */
    const struct endpoint *endpoints; /* borrowed; replaced as a whole */
    uint32_t endpoint_count;
    /* Databases that take no writes, because nodes differ in whether they are pinned. */
    bool has_closed_databases;
    struct database_set closed_databases;
    /* Pinned here, but not at the owner of their slot, which would redirect clients again. */
    struct database_set unpinned_at_owner;
};

/* Call it after writing to the permit: waiting and blocked clients are checked again at the start
 * of the next turn. The two functions below call it themselves. */
void engine_permit_changed(struct engine *engine);
/* Refuses writes with this error, which is borrowed; NULL ends the refusal of this source. */
void engine_set_misconf(struct engine *engine, enum misconf_source source, const char *error,
                        bool allows_deletions);
void engine_set_loading(struct engine *engine, enum loading_source source, bool is_loading);
/* Also ends the right of the restorer. If the mark closes the node, clients that wait for keys get
 * their error at once. */
void engine_set_restore_mark(struct engine *engine, const struct restore_mark *mark);

/* May a primary write, as far as its lease goes: the one place that says so. */
static inline bool permit_has_lease(const struct permit *permit, time_ms now_ms)
{
    return !permit->needs_lease || now_ms < permit->writes_until_ms;
}

#endif
