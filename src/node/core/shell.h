/* The plain values that pass between a node and its shell: options, inputs and effects.
 *
 * The shell gets them through node/node.h, which declares the calls that take them. */
#ifndef EIR_NODE_CORE_SHELL_H
#define EIR_NODE_CORE_SHELL_H

#include "base/certificates.h"
#include "base/close_cause.h"
#include "base/disk.h"
#include "base/output.h"
#include "base/test_hooks.h"
#include "config/config.h"
#include "node/core/job.h"

struct command;
struct node;
struct lease_grant;

/* The node assigns the numbers of connections. The low CONNECTION_PLACE_BITS are an index into
 * dense tables, in both the node and the shell. The other bits count how often that index has been
 * used. 0 means no connection. */
typedef uint64_t connection_number;
#define CONNECTION_PLACE_BITS 20
#define CONNECTION_PLACE_MASK ((1u << CONNECTION_PLACE_BITS) - 1)

enum connection_kind {
    CONNECTION_CLIENT,  /* accepted on a client port, from a client or from a replica */
    CONNECTION_BUS,     /* a connection accepted on the bus port, or made to a peer's bus port */
    CONNECTION_PRIMARY, /* made by this replica to its primary's client port */
    /* A connection to the outside server that the cluster replicates, made when the cluster takes
     * over from that server (CLUSTER CUTOVER). */
    CONNECTION_SOURCE,
    CONNECTION_SITE,   /* made to ask the other cluster of a pair for its role: node/standby/ */
    CONNECTION_TARGET, /* a connection to the client port of a server that keys migrate to */
    /* A client to be relayed to the primary (node/relay/). This node does not serve it, or not
     * yet. */
    CONNECTION_RELAYED,
    CONNECTION_RELAY,    /* made to the primary's client port, to relay one client's traffic */
    CONNECTION_SENTINEL, /* a client connection accepted on sentinel-port */
    CONNECTION_PROXIED,  /* accepted on proxy-port, and then treated as a client connection */
    CONNECTION_HOP,      /* the proxy's connection to a member's client port: node/proxy/ */
    CONNECTION_KIND_COUNT
};

/* A hop is a connection made on behalf of a client, whose traffic it carries. */
static inline bool connection_kind_is_hop(enum connection_kind kind)
{
    return kind == CONNECTION_RELAY || kind == CONNECTION_HOP;
}

struct endpoint_names {
    char remote_ip[46];
    char local_ip[46];
    uint16_t remote_port;
    uint16_t local_port;
    bool is_unix; /* a Unix socket; remote_ip and local_ip are then unset */
    bool is_tls;
    bool has_certificate; /* the peer has a valid TLS certificate; known from NODE_SECURED on */
    int fd;               /* the socket's file descriptor; used only for display in CLIENT LIST */
};

struct node_clock {
    time_ms now_ms;  /* monotonic time that also runs during a suspend (CLOCK_BOOTTIME) */
    time_ms wall_ms; /* the wall clock, as Unix time */
    time_us rest_us; /* the wall clock's microseconds beyond the whole milliseconds in wall_ms */
};

enum node_input_type {
    NODE_RECEIVED, /* bytes have arrived on a connection; they are borrowed for this call */
    /* A connection requested by NODE_CONNECT is established, and `names` has its addresses. Output
     * on a bus link waits until the TLS handshake is done. */
    NODE_CONNECTED,
    /* An accepted connection, or a bus link, has finished its TLS handshake. `bytes` holds the user
     * names in the peer's certificate, each zero-terminated. */
    NODE_SECURED,
    /* A client has half-closed its connection: it sends no more, but may still read. Closing the
     * connection is left to the node. */
    NODE_ENDED,
    NODE_CLOSED,   /* the connection is gone, or never came up; `cause` says why */
    NODE_RESOLVED, /* DNS lookup `token` has found `addresses`; has_failed: DNS gave no answer */
    NODE_SIGNAL,   /* the process has got a signal; `count` is an enum node_signal */
    NODE_GAP,      /* the process was stopped, or the machine slept, for `count` milliseconds */
    NODE_LISTENER_LOST, /* a listening socket of the server was closed from outside */
    /* The shell has handled a configuration change (NODE_APPLY). `count` is 0 on success, else the
     * enum config_area that failed. */
    NODE_APPLIED,
    NODE_RAN, /* a background job started by NODE_RUN has finished; the node now owns `work` */
};

struct node_input {
    enum node_input_type type;
    connection_number connection;
    struct bytes bytes;
    size_t count;
    enum close_cause cause;
    uint32_t token;
    bool has_failed;
    const struct endpoint_names *names;
    const char (*addresses)[46];
    struct node_job *work;
};

enum node_effect_type {
    NODE_SEND, /* the connection has output: send the bytes that node_output shows */
    /* Connect to `host` and `port`, and report the outcome to the node as NODE_CONNECTED or
     * NODE_CLOSED. */
    NODE_CONNECT,
    NODE_CLOSE,         /* close the connection at once; no NODE_CLOSED follows */
    NODE_CLOSE_FLUSHED, /* close when the output is sent, or fails to be; NODE_CLOSED follows */
    NODE_END_OUTPUT,    /* once all output is sent, the peer is told that no more will come */
    /* Sent before NODE_EXIT: leave this connection open, so that only the end of the process closes
     * it. */
    NODE_CLOSE_AT_EXIT,
    /* Probe this connection from a relaying node often, to notice soon if that node has closed it
     * during a network partition. */
    NODE_WATCH_PATH,
    NODE_HOLD, /* do not read from the connection until NODE_UNHOLD */
    NODE_UNHOLD,
    /* Read this connection, a replica's, before those of other clients, which may be waiting for
     * its acknowledgements. */
    NODE_PREFER,
    /* Hand a link over to the heartbeat thread (bus/heartbeat_links.h). The thread sends the bytes
     * in `first`, and then answers heartbeats with the lease that `grant` allows. The shell owns
     * `first` and `grant`. */
    NODE_RESPOND,
    NODE_RESOLVE, /* look up `host`; answer NODE_RESOLVED with the same `token` */
    NODE_FREE,    /* free the deleted values in `garbage` on another thread */
    NODE_TOUCH,   /* fault in the pages of `region` off-thread, at a lower priority */
    NODE_RUN,     /* run the job `work` (job.h), which the shell owns; answer NODE_RAN */
    /* Apply the changed listeners or directory from node_config, and answer NODE_APPLIED. `count`
     * says what has changed, as a mask of enum config_area. */
    NODE_APPLY,
    NODE_STALL, /* sleep for count milliseconds (DEBUG SLEEP), before node_before_send */
    /* Ends the process; everything that must be saved is already saved. `count` is the exit code,
     * or NODE_RESTARTS if the program is to be run again. */
    NODE_EXIT,
};

#define NODE_RESTARTS 1000
enum node_signal { NODE_TERMINATE, NODE_INTERRUPT };

struct node_effect {
    enum node_effect_type type;
    connection_number connection;
    enum connection_kind kind;
    char host[256]; /* the address or name for NODE_CONNECT, or the name for NODE_RESOLVE */
    uint16_t port;
    /* NODE_CONNECT: use TLS for a connection that forwards a client's requests (a hop). For other
     * kinds of connection, the options decide. */
    bool is_tls;
    uint32_t token;
    int count;
    void *garbage;
    void (*garbage_free)(void *garbage);
    void *region;
    struct lease_grant *grant;
    struct buffer first;
    struct node_job *work;
};

struct node_effects {
    struct node_effect *items; /* owned; the effects that the shell is to perform, in order */
    size_t count;
    size_t capacity;
};

void node_effects_init(struct node_effects *effects);
void node_effects_clear(struct node_effects *effects);
void node_effects_fini(struct node_effects *effects);

/* What the operating system says of this process: only printed, by INFO. */
struct node_measures {
    size_t resident_bytes;
    time_us cpu_user_us, cpu_system_us;
    time_us cpu_user_children_us, cpu_system_children_us;
    time_us cpu_user_main_us, cpu_system_main_us; /* the CPU time of the main thread alone */
};

#define NODE_IO_THREADS_MAX 16 /* the most I/O threads that Eir uses, counting the main thread */

/* Statistics of the I/O threads. The shell fills them in; the node prints them, and resets the
 * counters. */
struct node_io_stats {
    bool is_active; /* at least one connection is served by an I/O thread */
    uint64_t reads, writes;
    unsigned thread_count; /* the number of threads usable for I/O; 0 or 1: only the main thread */
    time_us active_us[NODE_IO_THREADS_MAX]; /* each thread's CPU time, indexed by thread number */
};

/* A table of additional commands, which the code that creates a node passes to it. */
struct node_rows {
    const struct command *rows; /* the commands; an entry without a name ends the array */
    /* Creates the command rows that replace `rows` when cluster mode is off; the node frees them.
     * If this pointer is NULL, `rows` is used in both modes. */
    struct command *(*create_alone)(void);
    bool is_replayed; /* only a primary's stream or an AOF may run these commands */
};

/* Open files other than connections: the log, AOF files, snapshots, listeners and the like. */
#define NODE_FILES_RESERVED 32

struct node_options {
    struct config *config; /* the node takes ownership of the configuration */
    struct disk *disk;     /* borrowed; the file system that the node uses, which outlives it */
    /* Command tables that the caller adds to the node's own (see admin/admin.h). An entry without
     * rows ends the array. NULL: none. */
    const struct node_rows *rows;
    uint64_t seed;             /* the seed for the node's random numbers in this run */
    uint64_t (*entropy)(void); /* returns unpredictable bits, as for ACL GENPASS; may be NULL */
    /* Returns nanoseconds since an arbitrary start. Used only to measure durations and to end
     * turns. */
    uint64_t (*ticks)(void);
    /* Measures the process's resident memory and CPU time. NULL: all figures are zero. */
    void (*measure)(struct node_measures *measures);
    struct node_io_stats *io_stats; /* borrowed; the I/O threads' statistics; NULL: all zero */
    /* Returns the used memory to record in a snapshot or a load report. If this is NULL, the used
     * memory of the whole process is recorded. */
    size_t (*snapshot_memory)(void);
    /* Tries to raise the limit of open files to `wanted`, and returns the limit in force. If this
     * callback is NULL, there is no limit. */
    size_t (*raise_files)(size_t wanted);
    /* Sleeps, for the delays that tests configure. NULL: returns at once. */
    void (*wait_us)(time_us duration_us);
    /* Yields the CPU between the pieces of a snapshot, on any thread. May be NULL. */
    void (*yield)(void);
    /* Called periodically while a long turn makes progress, for a watchdog. May be NULL. */
    void (*on_progress)(void *shell);
    void *shell;
    const char *system;  /* the OS, for display: "Linux 6.1.0 x86_64" */
    const char *loop;    /* the name of the event loop's back end, for display */
    const char *manager; /* the service manager, such as systemd; only for display */
    uint64_t boot_id;    /* identifies the current boot of the machine; 0: unknown */
    long process_id;     /* the pid; only for display, as in INFO */
    /* False if all nodes run in one process: they cannot differ in how they cut and stem words. */
    bool has_own_libraries;
    const struct certificates *certificates; /* TLS certificates, for INFO; borrowed; NULL: none */
    const char *executable;
    const char *config_path; /* the configuration file's absolute path, or empty */
    size_t memory_total;     /* bytes of memory of the machine, or its container's limit */
    bool is_contained;       /* `memory_total` is a container's limit, below the machine's memory */
    bool saves_events;       /* events go to a file; simulated nodes keep them in memory only */

    bool TEST_FIELD(plants_kept_id); /* test bug: a restarted primary keeps its replication id */
    /* A deliberate bug for tests: a backup's cut is accepted after its pause of writes expired. */
    bool TEST_FIELD(plants_expired_hold);
    unsigned TEST_FIELD(cluster_plant); /* a deliberate bug for tests: enum cluster_plant */
};

/* Attributes the time since the previous node_mark call to the named part of the turn. INFO names
 * the longest part of the longest turn. */
void node_mark(struct node *node, const char *part);
/* Tells the node that the shell has performed all effects of the turn. */
void node_turn_done(struct node *node);

#endif
