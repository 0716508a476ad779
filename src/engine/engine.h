/* The engine: parses what arrived, finds rows, checks permits, runs commands, collects replies
 * and what must be replicated. No I/O, no clock, no cluster.
 *
 * A turn takes the bytes of many connections at once. It parses every complete command (up to a
 * limit for each connection), hashes keys and prefetches buckets, entries and values in stages,
 * and only then executes, in the order of arrival. Replies stand in the sessions' outputs and
 * writes in the propagation list when it returns:
 *
 *   engine_turn(...)                       one batch
 *   engine_propagation / _clear            append log first, then replicas
 *   engine_take_ready, again and again     sessions to send to, or to close
 */
#ifndef EIR_ENGINE_ENGINE_H
#define EIR_ENGINE_ENGINE_H

#include "base/err.h"
#include "engine/builtin/commandlog.h"
#include "engine/command.h"
#include "engine/counters.h"
#include "engine/permit.h"
#include "engine/session.h"
#include "engine/wait/waits.h"
#include "keyspace/evict.h"
#include "resp/run.h"

struct key;
struct engine;
struct keyspace;
struct scripts;

/* Values of the configuration that the engine lives by; the node keeps them up to date. Texts
 * are borrowed until they are replaced. */
struct engine_settings {
    int64_t bulk_size_max; /* proto-max-bulk-len */
    size_t query_buffer_max;
    uint32_t database_count;
    size_t tracked_keys_max; /* tracking-table-max-keys; 0: no limit */
    bool is_importing;       /* import-mode: expired keys are kept, and shown to import sources */
    bool lazy_expire;        /* lazyfree-lazy-expire: UNLINK instead of DEL in the stream */
    bool lazy_eviction;
    bool lazy_server_del;
    bool dump_is_plain;     /* rdbcompression no */
    bool lazy_flush;        /* lazyfree-lazy-user-flush: only counted */
    bool dump_is_unchecked; /* DEBUG SET-SKIP-CHECKSUM-VALIDATION */
    bool output_is_list;    /* DEBUG CLIENT-ENFORCE-REPLY-LIST: no block of replies is the first */
    bool scripts_may_debug; /* DEBUG SET-DISABLE-DENY-SCRIPTS */
    bool dump_is_relaxed;   /* rdb-version-check relaxed */
    bool skips_unsupported; /* skip-unsupported-keys */
    bool is_lfu;            /* an LFU policy: OBJECT FREQ instead of IDLETIME */
    struct commandlog_limits logs[COMMANDLOG_KINDS];
    int64_t latency_threshold_ms;  /* latency-monitor-threshold; 0: nothing is recorded */
    bool tracks_latency;           /* a histogram for every command */
    size_t memory_max;             /* maxmemory; 0: no limit */
    bool is_container_limit;       /* `memory_max` comes from the container instead */
    bool may_evict;                /* false: noeviction */
    struct evict_policy evict;     /* which keys go */
    uint64_t evict_budget_ns;      /* of one round; UINT64_MAX: until there is room */
    bool replica_ignores_memory;   /* replica-ignore-maxmemory */
    time_ms busy_threshold_ms;     /* busy-reply-threshold; 0: others wait for ever */
    time_ms script_read_timeout_ms;
    bool acl_opens_channels;       /* acl-pubsub-default allchannels */
    size_t acl_log_max;            /* acllog-max-len */
    const char *availability_zone; /* HELLO; empty: not shown */
    bool peers_have_json_module;   /* json.peers-have-module */
    bool is_proxy_announced;       /* proxy-announce is set */
};

/* Who logs in by this name, which no user can have, may only replicate or import slots. */
#define ENGINE_MEMBER "cluster member"
enum member_proof {
    MEMBER_NOT,
    MEMBER_BY_SECRET,   /* has no user */
    MEMBER_BY_PASSWORD, /* has the default user, whose permissions apply too */
};

struct call;

/* Whether an element would reach the client that waits for it. */
enum taker {
    TAKER_PRESENT,
    TAKER_ASKED,  /* the host will soon know: those behind it keep their places */
    TAKER_ABSENT, /* the element goes to the next one */
};

struct engine_options {
    struct keyspace *keyspace; /* borrowed */
    struct engine_settings settings;
    uint64_t seed;
    uint64_t (*ticks)(void); /* nanoseconds from anywhere; only measures */
    void *host;              /* what call_host hands to the rows of the folders above; borrowed */
    uint32_t host_magic;     /* first word of *host */
    /* Whether anybody will read what is written now; NULL: always. What nobody reads is not put
     * together: then `offset` is where the stream stands still, for those who wrote. */
    bool (*is_heard)(void *host, uint64_t *offset);
    /* Whether AUTH as ENGINE_MEMBER with this password comes from a node; NULL: never. */
    enum member_proof (*is_member)(void *host, struct bytes ticket);
    /* A call of a primary's stream or of the AOF has failed with this error; may be NULL. */
    void (*on_stream_error)(const struct call *call, struct bytes error);
    /* See call_note_unsupported; may be NULL. */
    void (*on_unsupported)(const struct call *call, const char *type, const struct key *key);
    /* A primary's stream or the AOF has a record of a search index; may be NULL. */
    void (*on_index_record)(const struct call *call, struct bytes text);
    /* See engine_run_flush; may be NULL. It must call `flush` once. */
    void (*run_flush)(struct call *call, void (*flush)(struct call *call));
    /* See call_may_create; may be NULL. */
    bool (*refuses_type)(const struct call *call, enum module_type type);
    /* See call_output_room; may be NULL. */
    size_t (*output_room)(const struct call *call);
    /* Whether a request that may write has to wait while WAIT_INDEXING is set; may be NULL. */
    bool (*waits_for_indexing)(const struct call *call);
    /* Asked before a blocked session with `is_relayed` takes an element; may be NULL. After any
     * answer but TAKER_PRESENT the host owes a call of engine_retry_waiters. */
    enum taker (*find_taker)(void *host, const struct session *session);
};

struct engine *engine_create(const struct engine_options *options);
void engine_destroy(struct engine *engine);
/* Runs the body of FLUSHDB or FLUSHALL. The host may then bring back data that are no keys. */
void engine_run_flush(struct call *call, void (*flush)(struct call *call));
/* Offers each key again for which `find_taker` has had another answer than TAKER_PRESENT. */
void engine_retry_waiters(struct engine *engine);
/* Adds rows: `count` of them, names unique. The rows must outlive the engine. */
void engine_register(struct engine *engine, const struct command *rows, size_t count);
/* The same for commands that Redis replicates and clients do not get. Only a primary's stream and
 * an AOF find them, and only if no ordinary row takes the request. */
void engine_register_replayed(struct engine *engine, const struct command *rows, size_t count);
/* One more such row, for the unknown commands that `takes` accepts. */
void engine_register_fallback(struct engine *engine, const struct command *row,
                              bool (*takes)(const struct bytes *argv, uint32_t argc));
/* Makes the rows whose names begin with `prefix` unknown to a primary's stream and to an AOF. They
 * are for commands that Eir never propagates, and that mean something else from other programs. */
void engine_hide_from_streams(struct engine *engine, struct bytes prefix);

/* rename-command, once all rows are registered; an empty `to` removes the command. ERR_NOT_FOUND:
 * no such command; ERR_EXISTS: there is one of the new name. */
NODISCARD enum err engine_rename(struct engine *engine, struct bytes from, struct bytes to);

/* A number of this engine's own: cursors that carry another one are not ours. */
uint64_t engine_fingerprint(const struct engine *engine);
/* For reports: NULL, or why a primary refuses writes for more than a moment. */
const char *engine_why_no_writes(const struct engine *engine);
/* The caller writes into them between turns. */
struct permit *engine_permit(struct engine *engine);
struct engine_settings *engine_settings(struct engine *engine);
/* To be called when they were changed. */
void engine_settings_changed(struct engine *engine);
/* What engine_options named, its magic checked. */
void *engine_host(const struct engine *engine);

/* What script/ works on, for its rows; borrowed. */
void engine_set_scripts(struct engine *engine, struct scripts *scripts);
struct scripts *engine_scripts(const struct engine *engine);

struct engine_clock {
    time_ms now_ms;  /* monotonic */
    time_ms wall_ms; /* Unix time */
    time_us rest_us; /* what wall_ms leaves out of it; only told (TIME, MONITOR) */
};

struct engine_input {
    struct session *session;
    struct bytes bytes; /* borrowed for the turn */
};

/* Executes what these bytes complete, what earlier turns left over, and what became unblocked.
 * Time-outs of blocked sessions are handled first. */
void engine_turn(struct engine *engine, struct engine_clock clock,
                 const struct engine_input *inputs, size_t count);
/* Deletes keys whose time has come, about so many at most, and propagates that; returns how many.
 * For the primary's background cycle. */
size_t engine_expire_due(struct engine *engine, struct engine_clock clock, size_t count_max);
/* The same on a replica for keys that its own clients wrote: looks at so many of them. */
bool engine_has_own_keys(const struct engine *engine);
void engine_expire_own(struct engine *engine, struct engine_clock clock, size_t count_max);
/* When it wants a turn though nothing arrives (a blocked client's time-out, the end of a pause). */
time_ms engine_deadline(const struct engine *engine);
/* Complete commands may be waiting: do not sleep before the next turn. */
bool engine_is_busy(const struct engine *engine);

/* Runs one of the commands that wait for the end of the turn (CMD_LAST); false: there is none. What
 * the turn wrote must be in the stream by then, and what this one wrote before the next one runs.
 * So a command that changes the role, or asks for an offset, needs not touch the stream, which
 * would tear apart a transaction that it stands in. */
bool engine_run_last(struct engine *engine);

/* The end of a turn, before output is taken: what clients that cache are told together. */
void engine_settle(struct engine *engine);
/* A key, or all of them, went without the engine's doing; somebody may want to know of keys. */
void engine_key_dropped(struct engine *engine, struct bytes key);
bool engine_tracks_keys(const struct engine *engine);
void engine_keys_replaced(struct engine *engine);

/* The next session of which `is_full` has changed, or NULL: its connection is held as long as that
 * is so. */
struct session *engine_take_flow(struct engine *engine);
/* The next session with output that was not offered yet, or with `close` set, or NULL. */
struct session *engine_take_ready(struct engine *engine);

/* Says what time it is, and that work begins: a command is charged with what has passed since, or
 * since the one before it. A turn does it by itself. */
void engine_begin(struct engine *engine, struct engine_clock clock);
/* Runs one command outside of any turn: an element of the primary's stream, of an append log or
 * of a script. The session's kind decides what is checked. */
void engine_execute(struct engine *engine, struct session *session, const struct bytes *argv,
                    uint32_t argc);
/* The same for many elements of the primary's stream, as a batch: returns how many bytes of them
 * are done, which is not all when somebody closes the session meanwhile. */
size_t engine_execute_run(struct engine *engine, struct session *session,
                          const struct request_run *run);
/* For the report of a crash: all clients, and whose request runs, without their data. */
void engine_report_clients(struct engine *engine, struct buffer *into);
void engine_report_running(struct engine *engine, struct buffer *into);
/* The client whose request is running, or NULL. For a command of a script, that is its caller. */
struct session *engine_running_session(const struct engine *engine);
/* Behind that, and behind the last of those that belong together: runs who waited for their keys.
 * The next turn would do it too. */
void engine_serve_waiting(struct engine *engine);
/* The data will be another primary's: who waits for keys or replicas is told so, and closed. A
 * primary that becomes a replica does it by itself. */
void engine_send_waiting_away(struct engine *engine);

/* --- what must be replicated -------------------------------------------------------------- */

/* One element for the append log and the backlog, already as RESP. A SELECT belongs before it
 * when `db` is not that of the element before; -1 fits behind any. */
struct propagation {
    int32_t db;
    uint32_t argc;
    struct bytes command;    /* an array of bulk strings; borrowed until engine_propagation_clear */
    struct session *session; /* whose command it was, for WAIT; NULL: nobody's */
    uint8_t spared;          /* enum spared: who is not told */
    /* Holds exactly `command` if that is long, so that a reader need not copy it; else NULL. */
    struct shared_buffer *own;
};
enum spared { SPARES_LOG = 1 << 0, SPARES_REPLICAS = 1 << 1, SPARES_ALL = 3 };
/* In the order of execution. Only collected while switched on (somebody listens). */
size_t engine_propagation_count(const struct engine *engine);
struct propagation engine_propagation_at(const struct engine *engine, size_t index);
void engine_propagation_clear(struct engine *engine);
void engine_propagation_switch(struct engine *engine, bool is_on);
/* Puts an element in, outside of any command. */
void engine_propagate(struct engine *engine, int32_t db, uint32_t argc, const struct bytes *argv);

/* --- sessions and statistics -------------------------------------------------------------- */

/* Oldest first: NULL gives the first one; NULL ends. */
struct session *engine_session_next(struct engine *engine, struct session *previous);
struct session *engine_session_find(struct engine *engine, uint64_t id);
struct engine_counters *engine_counters(struct engine *engine);
/* The same for code that runs in every turn. Only what is counted as it happens is up to date, and
 * not the sizes of tables or the time above maxmemory. */
struct engine_counters *engine_counted(struct engine *engine);
/* Clients whose watched keys have not changed, and different keys that they watch. Looks at every
 * session while there are any. */
struct engine_watches {
    size_t clients;
    size_t keys;
};
struct engine_watches engine_watches(struct engine *engine);
void engine_statistics_reset(struct engine *engine); /* CONFIG RESETSTAT */

struct histogram;

struct command_statistics {
    struct histogram *latencies; /* owned by the table; nanoseconds; NULL: none were counted */
    uint64_t calls;
    uint64_t ticks; /* nanoseconds */
    uint64_t rejected;
    uint64_t failed;
};
/* Calls visit for every command and subcommand ("config|get") that was ever called. */
void engine_visit_commands(const struct engine *engine,
                           void (*visit)(void *context, const char *name,
                                         const struct command_statistics *statistics),
                           void *context);
/* Calls visit for every error code that was ever answered ("WRONGTYPE"). */
void engine_visit_errors(const struct engine *engine,
                         void (*visit)(void *context, const char *code, uint64_t count),
                         void *context);

/* A message for the subscribers here (from the bus, or a row); answers how many got it. */
size_t engine_publish(struct engine *engine, bool is_sharded, struct bytes channel,
                      struct bytes payload);
/* PUBLISH and SPUBLISH of this turn that the bus must carry; borrowed until the clear. */
struct publication {
    bool is_sharded;
    struct bytes channel;
    struct bytes payload;
};
size_t engine_publication_count(const struct engine *engine);
struct publication engine_publication_at(const struct engine *engine, size_t index);
void engine_publications_clear(struct engine *engine);
/* The verdicts changed: subscribers of shard channels whose slot left the shard are told and
 * dropped. */
void engine_slots_changed(struct engine *engine);

#endif
