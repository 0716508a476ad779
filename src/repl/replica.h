/* The following half of replication: finds its primary, loads its data, applies its stream.
 *
 *   IDLE -> WAITING -> CONNECTING -> HANDSHAKE -> SYNC -> TRANSFER -> CONNECTED
 *              ^                                    '--------------------^ (+CONTINUE)
 *              '------- any loss: try again, quickly at first, then once a second
 *
 * Commands are pulled, not pushed: after REPL_APPLY node calls replica_next() as long as its turn
 * allows, runs each, and says replica_applied(). A transaction is handed out when its EXEC is
 * there, never in part. PING, SELECT, MULTI, EXEC and REPLCONF of the stream are handled here.
 *
 * The offset counts completely applied commands and is the backlog's: applied bytes go into the
 * backlog as they are, to feed our own replicas, now or after a promotion.
 *
 * A full sync does not touch what is served: bytes go out as REPL_LOAD for a second keyspace, and
 * ids and offset change with REPLICA_LOADED, together with the swap.
 *
 * We do not offer `capa dual-channel` (see primary.h). */
#ifndef EIR_REPL_REPLICA_H
#define EIR_REPL_REPLICA_H

#include "base/database_set.h"
#include "base/pauses.h"
#include "repl/backlog.h"
#include "repl/effects.h"
#include "repl/read_index.h"
#include "resp/run.h"

/* Set in the numbers of links that this core asks for, so that no number of an accepted connection
 * is ever one of them. */
#define REPLICA_LINK (UINT64_C(1) << 63)

/* Texts are borrowed and must live as long as the replica, or until replica_configure. */
struct replica_options {
    const char *user;         /* primaryuser; empty: AUTH with the password alone */
    struct bytes password;    /* primaryauth; empty: no AUTH */
    bool is_ticket;           /* these two are a member's ticket: the primary may not need it */
    const char *announced_ip; /* replica-announce-ip; empty: not said */
    uint16_t announced_port;  /* replica-announce-port, or the port that clients reach */
    const char *node_id;      /* 40 characters in cluster mode, else empty */
    uint64_t incarnation;     /* of this process in the cluster; 0: not said */
    bool syncs_always;        /* only what is in its append log counts for a barrier */
    int database_count;       /* 0: any number */
    bool hides_cluster;       /* standalone client mode: say that, and `database_count` */
    bool follows_source;      /* the primary is outside this node's cluster */
    bool takes_heartbeats;    /* this node's cluster is in a pair (repl/pair_heartbeat.h) */
    bool is_standby;          /* the primary is in the active cluster of that pair */
    uint64_t slots;           /* see struct stream */
    time_ms timeout_ms;       /* repl-timeout */
    time_ms ack_period_ms;    /* 1000 */
    bool is_link_safe;        /* TLS: checksums of the snapshot may be skipped */
    bool wants_packed;        /* repl-compression: say `capa lz4` */
    bool is_slotless;         /* it keeps no slots, so it can hold any pinned database */
    struct database_set pinned; /* told to the primary, which then sends only keys that fit */
    struct database_set unused; /* numbers below `database_count` that are no database */
    /* What holds if the primary knows no pinned databases, and so checks nothing: */
    enum replica_caution {
        REPLICA_TRUSTS,  /* all its keys fit, since this shard has all slots */
        REPLICA_CHECKS,  /* its writes to the pinned databases are refused */
        REPLICA_REFUSES, /* it is not followed */
    } caution;
};

struct replica;

/* Borrows the backlog. Follows nobody. */
struct replica *replica_create(const struct replica_options *options, struct backlog *backlog,
                               uint64_t seed);
void replica_destroy(struct replica *replica);
void replica_configure(struct replica *replica, const struct replica_options *options);

/* ---- orders ---- */

/* Follow this node; what was followed before is let go. The position in the stream stays: the new
 * primary is asked to continue, with the ids known here. `has_data`: any key, or a history worth
 * continuing; without one, and in cluster mode, a full sync is asked for at once. */
void replica_follow(struct replica *replica, const char *host, uint16_t port, bool has_data,
                    time_ms now_ms, struct repl_effects *effects);
/* The next primary is another node, even if it has the address of this one: the link ends. */
void replica_leave_primary(struct replica *replica, time_ms now_ms, struct repl_effects *effects);
/* Follow a replica of ours, and ask it to lead from now on (FAILOVER). REPL_HAND_OVER_REFUSED says
 * that it will not; its caller has this core stop then. Where the link breaks behind the question
 * it is asked again, because it may lead already. */
void replica_hand_over(struct replica *replica, const char *host, uint16_t port, time_ms now_ms,
                       struct repl_effects *effects);
/* The data hold writes that the stream does not: whoever is followed next is asked for a full sync,
 * and until then they count as never synced. */
void replica_set_diverged(struct replica *replica, bool has_diverged);
/* Follow nobody any more and lead: the id so far becomes the former one. */
void replica_promote(struct replica *replica, time_ms now_ms, struct repl_effects *effects);
/* Follow nobody; ids and offset stay as they are (CLUSTER RESET, shutdown). */
void replica_stop(struct replica *replica, time_ms now_ms, struct repl_effects *effects);
/* The primary is taken for dead: apply what it still sent, do not connect again. REPL_DRAINED
 * says when the stream has ended and all of it is applied; at once if it has. Ends with follow
 * (the same primary too), promote or stop, and by itself after two seconds: an election that was
 * called off must not leave a replica without a primary. */
void replica_drain(struct replica *replica, time_ms now_ms, struct repl_effects *effects);

/* ---- what happens ---- */

enum replica_event_type {
    REPLICA_TIMEOUT,      /* the deadline that replica_deadline named */
    REPLICA_LINK_UP,      /* link, output: where this core writes to, until LINK_DOWN or CLOSE */
    REPLICA_LINK_REFUSED, /* link: never came up, or the node gave it up; text: why, or NULL */
    REPLICA_LINK_DOWN,    /* link: ended or broken; bytes that came before were RECEIVED before */
    REPLICA_RECEIVED,     /* link, bytes */
    REPLICA_LOADED,       /* the new keyspace is in place; db: repl-stream-db of the snapshot, or
                             BACKLOG_DB_UNKNOWN */
    REPLICA_LOAD_FAILED,  /* text: why; the old keyspace is in place */
};

struct replica_event {
    enum replica_event_type type;
    time_ms now_ms; /* monotonic */
    const struct pauses *pauses; /* TIMEOUT: left out of timeouts; borrowed. NULL: none */
    uint64_t link;
    struct output *output; /* borrowed until the link ends */
    struct bytes bytes;    /* borrowed for this call and its effects */
    int db;
    struct data_epoch epoch; /* LOADED: as the snapshot names it */
    bool is_of_redis;        /* LOADED: the snapshot is of a history that Redis writes */
    const char *text;
};

/* Events of links that were given up meanwhile are ignored. */
void replica_step(struct replica *replica, const struct replica_event *event,
                  struct repl_effects *effects);
time_ms replica_deadline(const struct replica *replica);

/* ---- the stream ---- */

struct replica_command {
    const struct bytes *argv; /* borrowed until replica_applied */
    size_t argc;
    int db;            /* where it runs */
    bool is_continued; /* the next one belongs to the same transaction: do not stop here */
};

/* The next command to run, the same one until replica_applied; false: nothing whole is there. */
bool replica_next(struct replica *replica, struct replica_command *command);
/* Many at once, where the next ones are no transaction; NULL: ask replica_next. */
const struct request_run *replica_next_run(struct replica *replica);
/* So many bytes of them have been run. */
void replica_ran(struct replica *replica, size_t size, time_ms now_ms,
                 struct repl_effects *effects);
/* The command that replica_next handed out has been run, well or not. */
void replica_applied(struct replica *replica, time_ms now_ms, struct repl_effects *effects);

/* While a command of the stream runs: it cannot be applied here; `name` is its argv[0]. The stream
 * goes on, but only the offset before it is acknowledged, until a full sync (resync.h). */
void replica_refuse(struct replica *replica, struct bytes name);

/* What our own append log has on disk, said with each ACK (FACK); -1: no append log. */
void replica_set_durable(struct replica *replica, int64_t offset);

/* Whether the link is up and brings the stream, and the primary is not taken for dead. */
bool replica_has_stream(const struct replica *replica);
/* Needs that, and the answer to the last question. The primary must be Eir, from 0.7 on. */
void replica_ask_read_index(struct replica *replica, struct repl_effects *effects);
const struct read_index *replica_read_index(const struct replica *replica); /* borrowed */

/* ---- what others ask ---- */

enum replica_state {
    REPLICA_IDLE,    /* follows nobody */
    REPLICA_WAITING, /* between two tries */
    REPLICA_CONNECTING,
    REPLICA_HANDSHAKE,
    REPLICA_SYNC,     /* PSYNC was sent */
    REPLICA_TRANSFER, /* a snapshot is coming in */
    REPLICA_CONNECTED,
};

struct replica_view {
    enum replica_state state;
    const char *host; /* borrowed; empty when idle */
    uint16_t port;
    bool is_draining;
    bool is_drained;
    bool has_synced;        /* completed a sync in this run */
    bool is_unchecked;      /* REPLICA_CHECKS applies to this primary, and so to its snapshot */
    bool refuses_snapshot;  /* it could not load this primary's last one, nor sync since */
    time_ms last_io_ms;     /* when the primary last sent anything (monotonic); 0: never */
    time_ms link_down_ms;   /* since when no stream flows (monotonic); 0: it does, or need not */
    uint64_t transfer_size; /* announced size of the snapshot; 0: not announced */
    uint64_t transfer_read; /* bytes of it that came */
    time_ms transfer_last_ms;
    const char *error;       /* borrowed: why the last attempt to sync failed, or empty */
    int64_t offset_received; /* offset plus what waits to be applied */
};
void replica_look(const struct replica *replica, struct replica_view *view);
/* Whether the view's state is REPLICA_IDLE, without the cost of a whole view. */
bool replica_is_idle(const struct replica *replica);
/* Whether Redis writes the history, or the primary refused REPLCONF version, which Valkey knows
 * from 8.0 on. Only that shows a Redis before 7.4. */
bool replica_follows_redis(const struct replica *replica);
/* The word of ROLE: connect, connecting, handshake, sync, connected. */
const char *replica_state_text(enum replica_state state);

#endif
