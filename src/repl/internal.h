/* What only the files of repl share: helpers of effects, and the two structs that primary.c,
 * follower.c, replconf.c and snapshot.c work on together. */
#ifndef EIR_REPL_INTERNAL_H
#define EIR_REPL_INTERNAL_H

#include "base/event.h"
#include "base/list.h"
#include "base/prng.h"
#include "base/sink.h"
#include "repl/effects.h"
#include "repl/primary.h"
#include "repl/resync.h"
#include "repl/transfer.h"

/* ---- effects.c ---- */

/* Borrowed until the next effect is added. */
struct repl_effect *repl_effect_add(struct repl_effects *effects, enum repl_effect_type type);
void repl_effect_link(struct repl_effects *effects, enum repl_effect_type type, uint64_t link);
/* repl_emit(effects, EVENT_KIND, .field = value, ...): see base/event_table.def. */
#define repl_emit(effects, ...) repl_emit_event((effects), &(struct event){ .kind = __VA_ARGS__ })
void repl_emit_event(struct repl_effects *effects, const struct event *event);

/* ---- Eir's own words in REPLCONF, at places where other primaries ignore unknown ones ---- */

#define CAPABILITY_RELEASE "eir-release:" /* and the number of base/release.h, in decimal */
#define CAPABILITY_PROCESS "eir-process:" /* and the replica's incarnation, in decimal */
#define CAPABILITY_REDIS     "eir-redis"     /* releases from 0.3 to 0.6 are known by it */
#define CAPABILITY_FUNCTIONS "eir-functions" /* and 0.2 by this, in a cluster */
/* Only for 0.6: it is known by this word, which it says in place of a number. */
#define CAPABILITY_REDIS_8_10 "eir-redis-8.10"
#define CAPABILITY_NO_SLOTS "eir-no-slots" /* it keeps no slots, and can read pinned databases */
#define CAPABILITY_STANDBY "eir-standby"  /* it is a primary of the standby cluster */
#define ACK_FSYNC          "EIR-FSYNC"    /* the last pair of an ACK: only its FACK is safe */

/* ---- the feeding half ---- */

#define FOLLOWER_MAGIC    0x466f6c6c
#define FOLLOWER_IP_MAX   255
#define NODE_ID_TEXT_SIZE 40

#define VERSION_9_0_0 0x090000u
#define VERSION_9_1_0 0x090100u

enum follower_capability {
    CAPABILITY_EOF = 1 << 0,
    CAPABILITY_PSYNC2 = 1 << 1,
    CAPABILITY_DUAL_CHANNEL = 1 << 2, /* noted, never used: see primary.h */
    CAPABILITY_SKIP_CHECKSUM = 1 << 3,
    CAPABILITY_LZ4 = 1 << 4,
    CAPABILITY_IS_EIR = 1 << 5,       /* it has said a word that only Eir says */
    CAPABILITY_RDB_CHANNEL = 1 << 6,  /* never used, but only Redis 8 says it */
    CAPABILITY_SLOTLESS = 1 << 7,     /* CAPABILITY_NO_SLOTS */
    CAPABILITY_HEARTBEATS = 1 << 8,   /* PAIR_HEARTBEAT_WORD */
    CAPABILITY_IS_STANDBY = 1 << 9,   /* CAPABILITY_STANDBY */
};

/* Followed by the number of databases: the replica has cluster-client-mode standalone. */
#define CAPABILITY_STANDALONE "eir-standalone-"

struct snapshot_job {
    uint64_t number; /* 0: none */
    bool is_started;
    bool is_sized;
    char marker[REPL_ID_SIZE];
    uint64_t size; /* announced; sized ones */
    uint64_t given;
    bool is_size_known;
};

/* See catch_up.c. All zero for a follower that is not in a full sync. */
struct catch_up {
    bool may_spill;
    bool has_spilled;          /* it has had a queue, and has not caught up since */
    struct spill_queue *queue; /* borrowed; the bytes before the cursor that it has yet to get */
    int64_t drained_offset;    /* where the stream ended when the queue was closed */
};

struct follower {
    uint32_t magic;
    uint64_t link;
    struct output *output;         /* borrowed from the session */
    struct list_link in_followers; /* of the primary, from FOLLOWER_WAITING to ONLINE */
    enum follower_state state;

    /* told by REPLCONF */
    char ip[FOLLOWER_IP_MAX + 1];
    uint16_t port;
    uint32_t capabilities;
    uint32_t release; /* of Eir, as in base/release.h; 0: not told */
    uint32_t standalone_databases; /* see CAPABILITY_STANDALONE; 0: not said */
    struct database_set pinned;    /* REPLCONF eir-pinned */
    struct database_set disputed;  /* see follower_set_disputed */
    bool needs_field_expiry; /* see follower_offer_field_expiry */
    uint32_t version; /* 9.1.2 is 0x090102; 0: not told */
    const char *no_partial_sync; /* static; see follower_deny_partial_sync */
    bool is_rdb_only;
    bool is_filtered; /* rdb-filter-only was given: only what it names */
    bool wants_functions;
    char node_id[NODE_ID_TEXT_SIZE + 1];
    uint64_t incarnation; /* 0: not told */

    /* where it stands */
    bool is_plain_sync;  /* came by SYNC: told nothing, acknowledges nothing */
    bool is_stream_held; /* by-marker transfer is over, its first ACK has not come */
    char told_id[REPL_ID_SIZE]; /* with CONTINUE or FULLRESYNC; zeros before, and after SYNC */
    struct snapshot_job job;
    struct backlog_cursor cursor;
    struct catch_up catch_up;
    int64_t acked_offset;   /* -1 from the start of a snapshot until the next ACK */
    int64_t durable_offset; /* FACK; -1: not told */
    int64_t safe_offset;    /* see struct follower_view */
    bool has_aof;
    time_ms acked_ms;       /* when it last acknowledged, or came online; -1: never */
    time_ms since_ms;       /* waits since */
    uint64_t read_question; /* the one that awaits its answer (read_index.h); 0: none */

    /* a compressed stream: chosen once, since a connection cannot change its form */
    struct sink *packer; /* owned; NULL: the stream goes out as it is */
    struct sink packed;  /* where that, or a plain stream, writes to: the output */

    /* does it still read? */
    uint64_t given; /* bytes put into its output by us */
    uint64_t taken; /* of them were gone at progress_ms */
    time_ms progress_ms;
    time_ms soft_since_ms; /* over the soft output limit since; -1: it is not */
};

static inline bool follower_is_standby(const struct follower *follower)
{
    return follower->capabilities & CAPABILITY_IS_STANDBY;
}

/* Whether it counts as a replica that has the stream: see catch_up.c. */
static inline bool follower_is_online(const struct follower *follower)
{
    return follower->state == FOLLOWER_ONLINE && !follower->catch_up.has_spilled;
}

static inline bool follower_says_eir(const struct follower *follower)
{
    return follower->capabilities & CAPABILITY_IS_EIR;
}

static inline struct event_node event_follower(const struct follower *follower)
{
    return (struct event_node){ .id = follower->node_id,
                                .host = follower->ip,
                                .port = follower->port };
}

struct primary {
    struct primary_options options;
    struct primary_facts facts;
    struct backlog *backlog; /* borrowed */
    uint64_t generation;     /* of the backlog, when we last looked */
    struct spill_queues *spill_queues; /* borrowed; NULL: nothing is spilled */
    struct prng prng;
    struct list followers; /* replicas only */
    unsigned follower_count;
    unsigned standby_count;  /* how many of those followers are primaries of a standby */
    time_ms standby_wall_ms; /* see struct standby_links */
    uint64_t jobs_so_far;
    int64_t flushed_offset; /* where the stream ended at the last PRIMARY_FLUSH */
    bool wants_acks;
    bool has_read_questions;
    bool owes_epoch; /* a replica has come since the epoch was last written */
    bool knew_old_replica;
    struct resync older_pause; /* see older_replicas.c */
    time_ms ping_due_ms;
    time_ms keep_alive_due_ms;
    time_ms alone_since_ms; /* no replicas since; -1: there are some, or never were */
    struct primary_counts counts;
};

/* A limit below the backlog's size would forbid what the backlog holds anyway. 0: none. */
static inline uint64_t primary_limit(const struct primary *primary, uint64_t limit)
{
    return limit == 0 ? 0 : MAX(limit, backlog_size_max(primary->backlog));
}

/* ---- primary.c ---- */

/* Drops all followers if the backlog was restarted. Others restart it between any two calls of this
 * core, so each entry point that adds a follower or writes to one calls this first. */
void primary_drop_outdated(struct primary *primary, struct repl_effects *effects);

/* ---- follower.c ---- */

void follower_move(struct follower *follower, enum follower_state next);
/* Into its output, and counted. */
void follower_write(struct follower *follower, struct bytes bytes);
void follower_write_shared(struct follower *follower, struct shared *shared, struct bytes bytes);
/* Announces the next bytes to a standby in a full sync; does nothing for other followers. */
void follower_write_head(struct follower *follower, enum transfer_part kind, uint64_t size);
/* Into its stream, although the backlog does not have these bytes. */
void follower_write_uncounted(struct follower *follower, struct bytes bytes);
/* Both sides allow compression. */
bool follower_takes_packed(const struct primary *primary, const struct follower *follower);
/* Its stream will be compressed. */
void follower_begin_packing(struct follower *follower);
/* follower_hand_out has left work for the next turn. */
bool follower_can_take_more(const struct primary *primary, const struct follower *follower);
/* What the stream got since; SEND when there was anything. */
void follower_hand_out(struct primary *primary, struct follower *follower,
                       struct repl_effects *effects);
/* Valkey, or an Eir that does not know all writes of Redis: see older_replicas.c. */
bool follower_is_older(const struct follower *follower);
/* It is one of those, and the stream that it has yet to get may hold such a write. */
bool follower_is_blocked(const struct primary *primary, const struct follower *follower);
/* May have the stream now. */
bool follower_is_fed(const struct follower *follower);
/* It has been handed all of the stream, so uncounted bytes may follow. */
bool follower_has_whole_stream(const struct primary *primary, const struct follower *follower);
/* Bytes that we keep because it has not taken them, except those that wait on a working disk. */
uint64_t follower_pending(const struct primary *primary, const struct follower *follower);
/* Nobody wants its snapshot any more, if it has one. */
void follower_stop_job(struct follower *follower, struct repl_effects *effects);
/* No longer a replica: out of the list, its connection closes. */
void follower_drop(struct primary *primary, struct follower *follower, bool is_after_send,
                   struct repl_effects *effects);

/* ---- catch_up.c ---- */

/* Its snapshot begins, and its cursor is set. */
void catch_up_begin(const struct primary *primary, struct follower *follower);
void catch_up_end(struct follower *follower);
/* Whether the bytes behind its cursor must not go straight to its output. */
bool catch_up_holds_stream(const struct primary *primary, const struct follower *follower);
/* Moves those bytes to its queue, if it has one or needs one now. */
void catch_up_fill(struct primary *primary, struct follower *follower);
bool catch_up_can_drain(const struct primary *primary, const struct follower *follower);
/* Moves a turn's share from its queue to the sink that fills its output. It must be fed. */
void catch_up_drain(struct primary *primary, struct follower *follower, struct sink *to);
void catch_up_on_ack(struct follower *follower, struct repl_effects *effects);
/* The bytes of its queue that count against its output limit. */
uint64_t catch_up_pending(const struct follower *follower);
bool catch_up_is_lost(const struct follower *follower);
/* Says why its queue is lost or over its limit. */
void catch_up_report_failure(const struct follower *follower, struct repl_effects *effects);

/* ---- older_replicas.c ---- */

/* Whether it needs a full sync, although the backlog could continue behind its `offset`. */
bool older_replica_may_differ(const struct primary *primary, const struct follower *follower,
                              int64_t offset);
/* Whether its PSYNC is refused for now. */
bool older_replica_must_wait(const struct primary *primary, const struct follower *follower,
                             time_ms now_ms);
/* Drops those that are blocked. */
void older_replicas_review(struct primary *primary, time_ms now_ms, struct repl_effects *effects);

/* ---- snapshot.c ---- */

/* Whether it may be Redis, and the only version that Redis reads cannot hold the data. */
bool snapshot_would_fail(const struct primary *primary, const struct follower *follower);
/* Starts a snapshot if somebody waits and the rules for waiting allow it. */
void snapshot_consider(struct primary *primary, time_ms now_ms, struct repl_effects *effects);
/* When they will; TIME_NEVER if nobody waits. */
time_ms snapshot_due_ms(const struct primary *primary);
void snapshot_event(struct primary *primary, const struct primary_event *event,
                    struct repl_effects *effects);

#endif
