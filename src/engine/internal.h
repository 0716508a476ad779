/* What the files of the engine share and nobody else sees. */
#ifndef EIR_ENGINE_INTERNAL_H
#define EIR_ENGINE_INTERNAL_H

#include "base/prng.h"
#include "engine/acl/acl.h"
#include "engine/batch.h"
#include "engine/builtin/commandlog.h"
#include "engine/builtin/latency.h"
#include "engine/builtin/slot_counts.h"
#include "engine/call.h"
#include "engine/coroutine_runner.h"
#include "engine/pubsub/pubsub.h"
#include "engine/pubsub/tracking.h"
#include "engine/refusal.h"
#include "engine/table.h"
#include "engine/wait/blocking.h"
#include "engine/wait/migration_locks.h"
#include "engine/wait/waiters.h"

#define ENGINE_MAGIC 0xe9619e00u

/* A turn ends after so long although commands are left: docs/internals/design.md, 4. */
#define TURN_BUDGET_NS 1000000
/* By then it ends although some sessions had no slice in it: the cluster must be heard. */
#define TURN_LIMIT_NS 3000000

#define ERROR_CODE_MAX  24
/* Scripts can make up codes: theirs get a line while there are fewer than this, as in Valkey. */
#define ERROR_CODES_OPEN 128
#define ERROR_CODES_MAX  256 /* the server has about fifty of its own */

struct error_count {
    char code[ERROR_CODE_MAX];
    uint64_t count;
};

/* Somebody who is told of every command that ran; none of them is the usual state. */
enum observer {
    OBSERVER_MONITOR = 1 << 0,
    OBSERVER_SLOTS = 1 << 1,  /* slot_counts.c */
    OBSERVER_UNCOMMITTED = 1 << 2, /* wait/uncommitted.c */
    OBSERVER_HOT_KEYS = 1 << 3,    /* builtin/hot_keys.c */
};

struct propagation_list {
    bool is_on;
    uint8_t spared;                     /* enum spared: whom a script wants not to be told */
    struct propagation_record *records; /* owned */
    size_t count;
    size_t capacity;
    struct buffer bytes; /* all but the long ones, as RESP */
    size_t own_memory;   /* of the buffers of the long ones */
    /* Inside EXEC or a script: where its elements begin; MULTI and EXEC are put around them when
     * there are two or more. */
    uint32_t group_depth;
    size_t group_start;
    size_t first; /* records before it were handed on, and stay until none is held */
    size_t held;  /* the last so many are of a script that is not done (coroutine.c) */
};

/* What room.c remembers from round to round. */
struct room {
    bool is_lacking;     /* above the limit, and nothing may go: OOM */
    bool is_evicting;    /* still above the limit: the next turn goes on */
    bool is_distant;     /* a container's limit is too far away for this turn to reach it */
    bool has_imported;   /* the running slot imports have written keys */
    size_t used_max;     /* see engine_set_container_room; 0: no bound */
    bool is_exhausted;   /* the container has no room left */
    size_t settled_limit; /* memory was within this limit, and no write has come since; or 0 */
    size_t imported;     /* bytes of slot imports that may yet fail: no key goes for them */
    size_t reserved;     /* see engine_reserve_room */
    size_t unevictable;  /* see engine_set_unevictable */
    size_t least;        /* the least memory that was ever in use, which is the server's own */
    uint64_t over_since; /* ticks; 0: not above it */
    uint64_t over_ticks; /* how long it was so in all, without the present time */
};

/* From here on a call is worth a look at the logs: the least of their thresholds. */
struct notable {
    uint64_t ns;
    uint64_t bytes; /* of request and reply together */
};

struct slot_counts {
    struct slot_count *of; /* owned; NULL: never switched on */
    unsigned replicas;
};

struct engine {
    uint32_t magic;
    uint32_t host_magic;
    bool (*is_heard)(void *host, uint64_t *offset); /* may be NULL */
    enum member_proof (*is_member)(void *host, struct bytes ticket); /* may be NULL */
    void (*on_stream_error)(const struct call *call, struct bytes error); /* may be NULL */
    void (*on_unsupported)(const struct call *call, const char *type, const struct key *key);
    void (*on_index_record)(const struct call *call, struct bytes text); /* may be NULL */
    size_t (*output_room)(const struct call *call);
    bool (*waits_for_indexing)(const struct call *call);
    void (*run_flush)(struct call *call, void (*flush)(struct call *call)); /* may be NULL */
    bool (*refuses_type)(const struct call *call, enum module_type type);
    enum taker (*find_taker)(void *host, const struct session *session);
    void *host;                                     /* borrowed */
    struct keyspace *keyspace;                      /* borrowed */
    struct scripts *scripts;                        /* borrowed; NULL: none */
    struct engine_settings settings;
    uint64_t (*ticks)(void);
    uint64_t ticks_last; /* read after the last command: where the next one starts */
    struct prng prng;
    uint64_t fingerprint;
    struct engine_clock clock;
    uint64_t turn;
    uint64_t begin_ticks;   /* when the clock was read: engine_begin */
    uint64_t request_ticks; /* when the request began that runs, a transaction as a whole */
    uint64_t stall_ns;      /* of the request that runs: see struct call */
    struct plain plain;
    struct access access;    /* of the command that runs */
    struct changes changes;  /* of the same */
    size_t changes_notified; /* how many of them were published */
    size_t changes_tracked;  /* how many of them those who cache were told of */
    size_t changes_awaited;  /* how many of them made ready who waits for keys */
    uint32_t notified;       /* enum notify_class; 0: nothing is published */
    struct buffer notify_channel;
    struct command_table table;
    struct command_table replayed_table; /* engine_register_replayed */
    struct key_places places; /* reused by every search for keys */
    struct set *own_keys;     /* owned; see own_keys.c; NULL: none */
    struct batch batch;
    struct propagation_list propagation;
    struct pubsub pubsub;
    struct tracking tracking;
    struct waiting waiting;
    struct engine_counters counters;
    struct error_count errors[ERROR_CODES_MAX];
    uint32_t error_count;

    uint64_t session_id_last;
    size_t session_count;
    struct list sessions;
    struct table *sessions_by_id; /* those in `sessions` */
    struct table_rules session_rules;
    struct list detached; /* streams of a primary that have no connection now: not listed */
    struct list ready;    /* output to send, or to be closed */
    struct list work;     /* unparsed input that can go on; whose turn it is comes first */
    struct list flow;     /* became full, or no longer are: engine_take_flow */
    struct list paused;   /* BLOCK_PAUSED */
    struct list last;     /* BLOCK_LAST */
    bool runs_last;       /* engine_run_last is at work */
    struct list monitors; /* MONITOR */
    uint32_t observers;   /* enum observer: who wants to know of every call */
    struct heap deadlines;
    uint32_t permit_generation; /* that of the last look at `paused` */
    struct waits waits;

    struct output nowhere; /* replies that nobody shall read */
    struct resp_writer nowhere_writer;
    struct session *running; /* whose request runs; NULL between requests */
    struct output after;     /* what its command told itself: pushes behind the reply */
    struct resp_writer after_writer;

    struct acl acl;
    struct room room;
    struct coroutine_runner runner;
    struct uncommitted *uncommitted; /* owned */
    struct slot_counts slot_counts;
    struct notable notable;
    size_t request_bytes; /* of the request that runs; 0: it came from nowhere */
    struct commandlog commandlogs[COMMANDLOG_KINDS];
    struct latency_track *latencies[LATENCY_EVENTS]; /* owned; NULL: never recorded */
    struct permit permit;
    struct wait_statistics wait_statistics;
    struct migration_locks migration_locks;
    struct hot_keys *hot_keys; /* owned; NULL: off */
};

/* execute.c, run.c */
enum executed {
    EXECUTED,  /* or refused with an error: the request is done */
    MUST_WAIT, /* not touched: to be presented again */
};
enum executed engine_run_request(struct engine *engine, struct session *session,
                                 const struct batch_item *item, const struct bytes *argv);
void reply_unknown_command(struct call *call);
/* Turns what the call changed into propagation. */
void call_finish_changes(struct engine *engine, struct call *call, uint64_t dirty_before);
/* Pushes go behind the reply, and the session among those that have something to send. */
void session_finish_output(struct engine *engine, struct session *session);
void session_mark_write(struct engine *engine, struct session *session);
/* A call made ready: its keys are not looked up ahead. */
void call_init(struct call *call, struct engine *engine, struct session *session,
               struct command_entry *entry, const struct bytes *argv, uint32_t argc);
/* The session's buffer, when it holds this request and nothing else. */
static inline struct buffer *batch_item_source(const struct batch_item *item)
{
    const struct feed *feed = item->feed;
    bool is_alone = feed != NULL && !feed->is_direct && feed->executed == 0;
    return is_alone && item->end == feed->view.size ? &feed->session->input : NULL;
}
/* Passes a request of the batch to slot_samples_take. */
void batch_item_sample(struct engine *engine, const struct batch_item *item, uint64_t cost);
/* Counts the time since the running request began, or since it was last counted. So each command of
 * a script or transaction is sampled with its own key, and no time counts twice. */
static inline void engine_count_run(struct engine *engine, const struct session *session,
                                    const struct command_entry *entry, const struct bytes *argv,
                                    uint32_t argc)
{
    struct slot_samples *samples = &engine->batch.samples;
    uint64_t cost = (engine->ticks_last - samples->run_ticks) * COSTS_PER_NS;
    samples->run_ticks = engine->ticks_last;
    if (!slot_samples_count(samples, cost)) return;
    slot_samples_take(
        engine, &(struct sampled_request){ entry, argv, argc, (uint32_t)session->db, cost, true });
}
/* A call that took long, or many bytes: the logs decide what of it concerns them. */
void call_note(const struct call *call, uint64_t taken_ns, size_t replied);
/* Runs the row, with statistics and propagation; everything was checked before. */
void engine_run_call(struct engine *engine, struct call *call);
/* Unix time at a moment that was measured since engine_begin. */
static inline time_us engine_wall_us(const struct engine *engine, uint64_t ticks)
{
    time_us passed_us = (time_us)((ticks - engine->begin_ticks) / 1000);
    return engine->clock.wall_ms * 1000 + engine->clock.rest_us + passed_us;
}
/* The command, or its subcommand; NULL: unknown. */
struct command_entry *engine_find_entry(const struct engine *engine, const struct bytes *argv,
                                        uint32_t argc);
/* The same in the stream of a primary, which knows nothing of what was renamed here. */
struct command_entry *engine_find_streamed(const struct engine *engine, const struct bytes *argv,
                                           uint32_t argc);

/* plain.c: the way of nearly all requests: a session without special wishes, a row with one key,
 * nothing that stands against it. False: it was not touched, and goes the long way.
 *
 * Whatever must look at every request of a session (or of a row, or at all) says so in one place:
 * session_is_plain, row_is_plain (table.c) or stops_of. */
bool engine_run_plain(struct engine *engine, struct session *session, struct batch_item *item,
                      const struct bytes *argv);
/* Counts those of these items that ran plain, and shares the time since the last look at the clock
 * among them: a look costs as much as a good part of a GET. */
void engine_measure_plain(struct engine *engine, struct batch_item *items, uint32_t count);

/* members.c: brings what the look-ups of members in large collections will read into the cache, in
 * stages over the batch; its keys were looked up ahead. */
void members_look_ahead(const struct keyspace *keyspace, const struct batch *batch);

/* own_keys.c: a client wrote on this replica; keys of its call that have a time are remembered. */
void own_keys_note(struct engine *engine, const struct call *call);
void own_keys_forget(struct engine *engine);
/* Looks at so many of them, with an access that takes out what has expired. */
void own_keys_expire(struct engine *engine, const struct access *access, size_t count_max);

/* room.c: makes room when there is a limit and it is exceeded, and tells the permit whether there
 * is none. Only called while settings.memory_max is not 0. */
void room_check(struct engine *engine);
void room_turn(struct engine *engine); /* the same at the start of a turn, when no command asks */
static inline bool room_is_checked(const struct engine *engine)
{
    return engine->settings.memory_max > 0 &&
           !(engine->room.is_distant && engine->settings.is_container_limit);
}
void room_forget(struct engine *engine); /* the limit was lifted */

/* monitor.c */
void monitor_tell(struct engine *engine, const struct call *call);
void monitor_forget(struct engine *engine, struct session *session);

/* slot_counts.c: only called while OBSERVER_SLOTS is set. */
struct slot_request {
    uint64_t ticks;
    size_t bytes_in;
    size_t bytes_out;
};
void slot_counts_request(struct engine *engine, const struct call *call,
                         const struct slot_request *request);
/* A request that blocked is counted when its waiting ends, in whatever way. */
void slot_counts_waited(struct engine *engine, const struct waiter *waiter);
/* An element of the stream, of so many bytes. */
void slot_counts_stream(struct engine *engine, int32_t db, uint32_t argc, const struct bytes *argv,
                        size_t size);
/* A message of a shard channel. */
void slot_counts_message(struct engine *engine, struct bytes channel, struct bytes payload,
                         size_t receivers);
void slot_counts_reset(struct slot_counts *counts);
void slot_counts_fini(struct slot_counts *counts);

/* session.c: where to write what no command of the session asked for: behind the reply of the
 * one that runs. The session will be offered for sending. */
struct resp_writer *session_push_writer(struct engine *engine, struct session *session);

/* notify.c: publishes what the keyspace told since the last time. */
void notify_of_changes(struct engine *engine);
/* The keyspace tells what anybody in here wants to know. */
void engine_tell_kinds(struct engine *engine);

/* engine.c, call.c, propagation.c */
void engine_changes_clear(struct engine *engine);
void engine_count_error(struct engine *engine, struct bytes text);
void engine_error(struct engine *engine, struct resp_writer *writer, const char *text);
/* Between these two, elements belong together: two or more are wrapped into MULTI and EXEC. */
void propagation_group_begin(struct engine *engine);
void propagation_group_end(struct engine *engine);
/* The same without MULTI and EXEC around what is in this group alone. */
void propagation_group_leave(struct engine *engine);
void propagation_append_sent(struct engine *engine, const struct call *call, struct bytes request);
void propagation_append(struct engine *engine, struct session *session, int32_t db, uint32_t argc,
                        const struct bytes *argv);
/* Whether anybody reads what is appended; otherwise the offset at which the stream stands. */
bool propagation_is_heard(const struct engine *engine, uint64_t *offset);
/* Turns what the keyspace told into elements: keys that expired or were evicted. */
void propagation_of_changes(struct engine *engine);
size_t propagation_memory(const struct engine *engine);
/* Drops the records from this place on. */
void propagation_truncate(struct engine *engine, size_t count);
void propagation_forget_session(struct engine *engine, const struct session *session);
/* session.c: the index by id. */
void session_index_init(struct engine *engine, struct hash_key hash_key);
void session_index_add(struct engine *engine, struct session *session);
void session_index_remove(struct engine *engine, struct session *session);
void session_reset_state(struct engine *engine, struct session *session);

extern const struct command connection_commands[];
extern const struct command client_rows[];
extern const struct command command_rows[];
extern const struct command commandlog_commands[];
extern const struct command latency_commands[];
extern const struct command monitor_commands[];
extern const struct command multi_commands[];
extern const struct command pubsub_commands[];

#endif
