/* A client connection as the engine sees it: everything about it but the socket.
 *
 * The folders above create a session for each connection, hand its bytes to engine_turn and send
 * what waits in `output`. Replicas of ours, the stream of our primary, and the append log while
 * it is loaded are sessions of other kinds. The struct is open, because CLIENT, MULTI, pub/sub,
 * the node's rows and the turn all live on its fields; what only the engine may change is said
 * beside it. */
#ifndef EIR_ENGINE_SESSION_H
#define EIR_ENGINE_SESSION_H

#include "base/buffer.h"
#include "base/heap.h"
#include "base/list.h"
#include "base/memory.h"
#include "base/output.h"
#include "engine/interception.h"
#include "engine/wait/statistics.h"
#include "keyspace/watch.h"
#include "resp/reply.h"
#include "resp/request.h"

struct acl_user;
struct engine;
struct session;
struct command_entry;
struct deferred_reply;
struct queued_command;
struct subscriptions;
struct tracking_client;
struct waiter;

#define SESSION_MAGIC 0x5e5510a1u

enum session_kind {
    SESSION_CLIENT,
    SESSION_REPLICA, /* a client that became a replica of ours (PSYNC) */
    SESSION_PRIMARY, /* our primary's stream: no replies, no permits, no expiry on access */
    SESSION_LOADING, /* commands of an append log */
    SESSION_SCRIPT,  /* a script's calls */
};

enum session_flag {
    SESSION_MULTI = 1 << 0,      /* commands are queued */
    SESSION_DIRTY_EXEC = 1 << 1, /* a queued command was refused: EXECABORT */
    SESSION_SYNC = 1 << 2,       /* its commands are synchronous: wait/synchronous.h */
    SESSION_READONLY = 1 << 3,
    SESSION_ASKING = 1 << 4, /* for the next command only */
    SESSION_REPLY_OFF = 1 << 5,
    SESSION_REPLY_SKIP = 1 << 6, /* the next command's reply is dropped */
    SESSION_SYNC_CHOSEN = 1 << 7, /* CLIENT SYNC has overridden cluster-sync-default */
    SESSION_NO_EVICT = 1 << 8,
    SESSION_NO_TOUCH = 1 << 9,
    SESSION_MONITOR = 1 << 10,
    SESSION_UNBLOCKED = 1 << 11, /* was just unblocked: shown by CLIENT LIST */
    SESSION_CAPA_REDIRECT = 1 << 12,
    SESSION_UNIX = 1 << 13,
    SESSION_TLS = 1 << 14,
    SESSION_EXECUTING = 1 << 15, /* inside EXEC: nothing blocks */
    SESSION_IMPORT_SOURCE = 1 << 16,
    SESSION_KNOWS_MULTI = 1 << 17, /* has used MULTI or WATCH: shown by CLIENT LIST */
    /* CLIENT TRACKING */
    SESSION_TRACKING = 1 << 18,
    SESSION_BROADCAST = 1 << 19,
    SESSION_OPT_IN = 1 << 20,
    SESSION_OPT_OUT = 1 << 21,
    SESSION_NO_LOOP = 1 << 22,
    SESSION_CACHING = 1 << 23, /* CLIENT CACHING: the next command is the exception */
    SESSION_BROKEN_REDIRECT = 1 << 24,
    /* Let in past protected mode, for it comes from a machine of another node: rows that are
     * CMD_REPLICATES, and no others. Nothing but the connection's end takes it away. */
    SESSION_REPLICATES = 1 << 25,
    SESSION_IMPORTS = 1 << 26, /* connections of slot migrations: their bytes are the node's */
    SESSION_EXPORTS = 1 << 27,
    SESSION_INTERCEPTED = 1 << 28, /* no request takes the fast path: intercept.h */
    SESSION_MEMBER = 1 << 29,     /* logged in as ENGINE_MEMBER: may also run CMD_IMPORTS */
    SESSION_RESTRICTED = 1 << 30, /* its user may not do everything: engine/acl/acl.h */
};

/* What a client from outside is told while the default user has no password. */
#define SESSION_DENIED                                                                             \
    "DENIED Eir is running in protected mode because protected mode is enabled and no password "   \
    "is set for the default user. In this mode connections are only accepted from the loopback "   \
    "interface. To connect from elsewhere, set requirepass, or disable protected mode with "       \
    "'CONFIG SET protected-mode no' from the loopback interface or in the configuration file."

/* What becomes of the connection after this turn. */
enum session_close { SESSION_STAYS, SESSION_CLOSES_FLUSHED, SESSION_CLOSES_NOW };

/* Why the engine closed it at once, where an operator may want to know. */
enum session_fault {
    FAULT_NONE,
    FAULT_BROWSER, /* it sent the words of HTTP */
    FAULT_LENGTH,  /* its requests passed client-query-buffer-limit */
};

enum block_reason {
    BLOCK_NONE,
    BLOCK_PAUSED, /* its next command waits, unparsed, for a reason of wait/reasons.h */
    BLOCK_LAST,   /* the same, until the turn ends: CMD_LAST */
    BLOCK_SCRIPT, /* the same, until scripts let it; or its own is suspended (coroutine.h) */
    BLOCK_PROXY,  /* the same, until other nodes have answered: intercept.h */
    BLOCK_READ,   /* the same, until the primary has */
    BLOCK_KEYS,   /* BLPOP and its family */
    BLOCK_WAIT,   /* WAIT, WAITAOF */
    BLOCK_HOST,   /* a row of the folders above answers later */
};

/* While a session is blocked its input is kept and not parsed. */
struct blocked {
    uint8_t reason;            /* enum block_reason */
    bool is_muted;             /* its client wants no reply to what it waits in (keys) */
    bool is_timed;             /* counted by INFO; a pause is not */
    struct heap_node deadline; /* in the engine's heap */
    /* Writes the reply of a time-out; the engine unblocks before it calls. NULL: none. */
    void (*timed_out)(struct engine *engine, struct session *session);
    /* The blocker's own: for WAIT the offset and the replicas wanted. */
    uint64_t offset;
    int64_t wanted;
    int64_t wanted_local;
    void *owner;
    struct list_link link; /* in the blocker's own list */
    struct waiter *waiter; /* owned; of BLOCK_KEYS */
    struct session_wait wait;
};

/* In RESP3, some replies of JSON and search have no form that all client libraries can read. */
enum client_library : uint8_t {
    LIBRARY_OTHER,
    LIBRARY_GLIDE,
    LIBRARY_OF_REDIS, /* node-redis and redis-py */
};

struct session {
    uint32_t magic;
    uint8_t kind;          /* enum session_kind */
    uint8_t close;         /* enum session_close; set by session_close only */
    uint8_t endpoint_kind; /* enum endpoint_kind: how redirects name nodes to it */
    bool is_authenticated;
    uint32_t flags; /* enum session_flag */
    int32_t db;
    uint64_t id;
    uint64_t connection; /* the folders above: their number for it */
    void *host;          /* the folders above: theirs; borrowed */

    struct list_link link;         /* in the engine's list of all sessions, oldest first */
    struct list_link send_link;    /* among those that have something to send, or to be closed */
    struct list_link work_link;    /* among those with unparsed input that can go on */
    struct list_link flow_link;    /* among those of which is_full has changed */
    struct list_link monitor_link; /* among those that MONITOR */

    /* Input: bytes that were received and not yet executed, whole requests or not. */
    struct buffer input;
    size_t input_told;  /* of its capacity, see session_tell_input */
    size_t input_start; /* what stands before it is executed; half a request begins at 0 */
    struct request_parser parser;
    bool has_ended;        /* no more will come: session_end_input */
    bool drops_blocking;   /* the client gave up during a wait, so no blocking pop may run */
    bool is_full;          /* its connection is not to be read for now: engine_take_flow */
    uint64_t fed_turn;     /* the engine's turn that last brought bytes, */
    uint32_t fed_pieces;   /* in so many pieces */
    struct bytes fed_rest; /* what of them is in no buffer; of no meaning after that turn */

    /* Output: replies and pushes. */
    struct output output;
    struct resp_writer writer;     /* into output; its protocol is the connection's */
    struct uncommitted_replies *uncommitted; /* owned; NULL: none, see wait/uncommitted.h */
    uint64_t uncommitted_write;         /* the last write that the running request tells of */
    time_ms reply_expiry_ms;            /* when its reply is out of date; 0: never */
    bool needs_barrier;                 /* that request is synchronous */
    /* Its script is between two slices, and holds marks in the output: nothing is sent, and what
     * was on its way is taken out afterwards. */
    bool is_suspended;
    size_t sent_suspended;

    struct queued_command *queue_first; /* owned; in order */
    struct queued_command *queue_last;
    uint32_t queue_count;
    int32_t queue_db; /* that will be selected behind what is queued: rights depend on it */
    size_t queue_bytes;
    uint32_t queue_flags_any; /* flags that at least one queued row has */
    uint32_t queue_flags_all; /* flags that all of them have */
    struct watcher watcher;   /* WATCH */
    uint32_t watch_count;
    size_t held_bytes; /* of subscriptions and prefixes */
    size_t watch_bytes;
    struct subscriptions *subscriptions; /* owned; NULL: never subscribed */
    uint32_t channel_count;              /* SUBSCRIBE */
    uint32_t pattern_count;              /* PSUBSCRIBE */
    uint32_t shard_channel_count;        /* SSUBSCRIBE */
    struct tracking_client *tracking;    /* owned; NULL: it does not track */
    struct blocked blocked;
    struct interception intercept;
    struct deferred_reply *deferred; /* owned; NULL: none, see wait/deferred.h */

    /* For WAIT_INDEXING (node/search/writers.h): the index that it has last written to, or 0, and
     * when its request began to wait. */
    uint64_t written_index, held_since;

    /* For WAIT: where the stream stood after its last write; set by whoever streams. */
    uint64_t write_offset;
    /* The engine's turn in which it last executed a write: replies of that turn may have to be
     * taken back. */
    uint64_t write_turn;
    struct output_mark turn_mark; /* where its output stood when that turn began */

    const struct acl_user *user; /* borrowed; NULL: it is no client, and nothing is checked */
    bool has_cluster_view;       /* CLIENT CAPA cluster-view: see call_sees_cluster */
    bool has_logged_in;          /* else it is authenticated only while the default user is open */
    bool was_authenticated;      /* before a RESET */
    bool was_refused_by_standby; /* it was answered READONLY while the cluster was a standby */
    enum client_library library; /* by its name in CLIENT SETINFO */
    bool has_published;          /* set by PUBLISH; the node clears it when the reply is due */

    /* What CLIENT LIST shows. Texts are owned and never NULL. */
    char *name;
    char *library_name;
    char *library_version;
    char address[64];
    char local_address[64];
    bool is_relayed;     /* by another node: the addresses are those that it has seen */
    bool has_remote_hop; /* that node is on another host */
    bool is_priority;    /* from priority-subnets */
    int fd;
    uint8_t fault;      /* enum session_fault */
    time_ms created_ms; /* monotonic */
    time_ms active_ms;
    struct command_entry *last_command;
    uint64_t bytes_in;
    uint64_t bytes_out; /* counted by whoever sends */
    uint64_t command_count;
    size_t output_peak; /* of the last seconds; kept by whoever sends */
};

struct session_options {
    enum session_kind kind;
    uint64_t connection;
    void *host;
    const char *address; /* "ip:port", or "path:0" */
    const char *local_address;
    int fd;
    uint8_t endpoint_kind;
    bool is_unix;
    bool is_tls;
};

/* The engine owns it until session_destroy; ids are never reused. */
struct session *session_create(struct engine *engine, const struct session_options *options,
                               time_ms now_ms);
/* The connection is gone. Unblocks, unwatches, unsubscribes. */
void session_destroy(struct engine *engine, struct session *session);

/* The session of our primary's stream outlives its connections, since what came is run after the
 * link is lost. It is listed, with a new id, from attach to detach. */
void session_attach(struct engine *engine, struct session *session,
                    const struct session_options *options, time_ms now_ms);
void session_detach(struct engine *engine, struct session *session);

/* Asks for the connection's end; the node learns of it from engine_take_ready. */
void session_close(struct engine *engine, struct session *session, enum session_close close);
/* Its client has closed its side. It is served no more in a command that blocks: nobody may be
 * there to take what is popped. */
void session_end_input(struct engine *engine, struct session *session);
/* A client's request runs or waits for the server: for a lease, a pause, a script, a slot, its
 * share of a turn. One that waits for other clients (BLPOP, WAIT) does not count. */
bool session_has_requests(const struct session *session);
/* Output was written outside of the session's own command: it will be offered for sending. */
void session_has_output(struct engine *engine, struct session *session);
/* Stops parsing its input until engine_unblock; TIME_NEVER: no time-out. */
void session_block(struct engine *engine, struct session *session, enum block_reason reason,
                   time_ms deadline_ms,
                   void (*timed_out)(struct engine *engine, struct session *session));
/* Takes the block away (harmless without one); its input goes on in the next turn. */
void session_unblock(struct engine *engine, struct session *session);
/* Its commands were accepted once before: by our primary, or by who wrote the append log. */
static inline bool session_is_stream(const struct session *session)
{
    return session->kind == SESSION_PRIMARY || session->kind == SESSION_LOADING;
}
/* Bytes that were received and not executed yet. */
static inline size_t session_unread(const struct session *session)
{
    return session->input.size - session->input_start;
}

/* After its input changed: what waits there does not count for maxmemory (base/memory.h). */
static inline void session_tell_input(struct session *session)
{
    memory_waits_now(MEMORY_QUERIES, &session->input_told, session->input.capacity);
}

/* It comes from this host, and through no other. */
bool session_is_local(const struct session *session);
/* "(superuser)" where it has no user. */
const char *session_user_name(const struct session *session);
/* Bytes that the session takes, its buffers and whatever belongs to it included. */
size_t session_memory(const struct session *session);

static inline bool session_is_subscriber(const struct session *session)
{
    return session->channel_count + session->pattern_count + session->shard_channel_count > 0;
}

#endif
