/* What the engine counts for INFO and the log. Counters of keys are the keyspace's. */
#ifndef EIR_ENGINE_COUNTERS_H
#define EIR_ENGINE_COUNTERS_H

#include <stdint.h>

/* Counts of what RESTORE had to drop from Redis's DUMP payloads, since the node last logged these
 * losses. */
struct engine_losses {
    uint64_t key_metadata, idempotency_records, released_entries;
    uint64_t later_version; /* of the last payload that was refused as too new; 0: none was */
};

struct engine_counters {
    uint64_t commands;
    uint64_t command_ns; /* the total time of all commands */
    /* The number of commands that no ordinary client sent: those from a replayed stream, a replica
     * or a script. */
    uint64_t internal_commands;
    uint64_t longest_ns; /* duration of the slowest command since the node last read this */
    const char *longest_name;
    uint64_t error_replies;
    uint64_t bytes_in;
    uint64_t connections;
    uint64_t rejected_calls;
    uint64_t clients_blocked;
    uint64_t clients_timed;    /* blocked clients that have a timeout */
    uint64_t clients_watching; /* clients that WATCH keys, whether or not those keys changed */
    uint64_t clients_pubsub;
    uint64_t clients_tracking;
    uint64_t keys_tracked;
    uint64_t items_tracked; /* (key, client) pairs recorded for CLIENT TRACKING */
    uint64_t prefixes_tracked;
    uint64_t keys_awaited; /* the number of keys on which clients are blocked */
    /* The number of keys whose deletion must also wake a client that is blocked on them. */
    uint64_t keys_awaited_gone;
    uint64_t channels;
    uint64_t patterns;
    uint64_t shard_channels;
    uint64_t freed_aside;      /* keys and large values given to background freeing */
    uint64_t flushed_sync;     /* keys removed by a flush with SYNC; not counted as lazily freed */
    uint64_t expire_ns;        /* time spent in the cycles that remove expired keys */
    uint64_t expire_cut;       /* expiry cycles that ended with expired keys left */
    uint64_t own_keys;         /* keys with a TTL that clients wrote to this replica */
    uint64_t payloads_checked; /* DUMP payloads that RESTORE has validated */
    uint64_t redis_writes;     /* replayed writes that Valkey 9.1 could not run; never reset */
    /* JSON writes in the replication stream that valkey-json may read differently; never reset. */
    uint64_t unportable_json_writes;
    bool has_flushed_all; /* all databases were flushed since the node last read this flag */
    /* Set once Eir has dropped a stream's idempotency record that came from Redis; never reset. */
    bool has_dropped_idempotency;
    bool replays_redis; /* the commands being replayed may have been written by a Redis server */
    /* The AOF being replayed is Eir's own, so Eir has applied its commands before. */
    bool replays_own_aof;
    struct engine_losses losses;
    uint64_t read_errors;
    uint64_t queries_over_limit; /* clients closed for the size of their query buffer */
    uint64_t over_memory_ms;     /* total time above maxmemory while evicting */
    uint64_t over_memory_now_ms; /* how long memory use has now exceeded maxmemory; 0: it has not */
};

#endif
