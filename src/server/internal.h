/* What the files of the server share. */
#ifndef EIR_SERVER_INTERNAL_H
#define EIR_SERVER_INTERNAL_H

#include "node/node.h"
#include "os/crash.h"
#include "os/host.h"
#include "os/http.h"
#include "os/loop.h"
#include "os/resolve.h"
#include "os/worker.h"
#include "server/descriptors.h"
#include "server/io_threads.h"
#include "server/secure.h"

/* Tags of the loop that are no connection numbers. */
#define TAG_CLIENT_LISTENER UINT64_MAX
#define TAG_BUS_LISTENER    (UINT64_MAX - 1)
#define TAG_TLS_LISTENER    (UINT64_MAX - 3)
#define TAG_PRIMARY_LISTENER  (UINT64_MAX - 4)
#define TAG_PROXY_LISTENER    (UINT64_MAX - 5)
#define TAG_SENTINEL_LISTENER (UINT64_MAX - 6)
#define TAG_LINGERING (UINT64_MAX - 7)
#define TAG_IS_LISTENER(tag) ((tag) >= TAG_SENTINEL_LISTENER)

/* In questions to the resolver: the rest is the token of NODE_RESOLVE, no connection number. */
#define TOKEN_OF_NODE (UINT64_C(1) << 63)

#define EVENTS_A_TURN 256
#define LISTENERS_MAX 100 /* 16 addresses for each of six ports; a unix socket */
#define SLICES_A_SEND 64

/* What NODE_RESPOND has brought, while a send is still on its way: the session tickets of TLS. */
struct handoff {
    struct lease_grant *grant; /* owned */
    struct buffer first;
};

struct connection {
    connection_number number; /* 0: the place is free */
    loop_handle handle;       /* LOOP_HANDLE_NONE: the socket is gone, never was, or see `thread` */
    bool is_up;
    bool is_sending; /* LOOP_SENT is awaited */
    bool closes_when_sent;
    bool closes_at_exit; /* forgetting the connection leaves its socket open */
    bool ends_when_sent; /* NODE_END_OUTPUT is still to be done */
    uint8_t kind;            /* enum connection_kind */
    bool is_ours;            /* we made it */
    bool is_unjudged;        /* its first byte, which tells whether it is TLS, has not come */
    bool has_said_goodbye;   /* the peer, by TLS */
    uint16_t port;           /* ours: the one that was dialled */
    uint32_t peer;           /* ours of the bus: bus_gate_peer */
    struct secure *secure;   /* owned; NULL: it is plain */
    struct handoff *handoff; /* owned; NULL unless it is about to go to the heartbeat thread */
    struct dialing *dialing; /* owned; NULL unless it was opened by a name */

    bool is_held, is_preferred; /* as the node has asked */
    bool needs_watch;           /* NODE_WATCH_PATH is still to be done */
    bool is_checked;            /* by connections_end_cut_hops */
    bool stays_on_main;         /* once it is there: it is preferred, or ends */
    uint8_t thread;             /* the I/O thread that has its socket; 0: none */
    bool is_encrypted_by_thread;
    bool must_return; /* from its thread, as soon as no send is pending */
    bool is_moving;   /* it is leaving the main loop, or IO_RETURN is ordered */
    uint32_t active_in, received_in; /* the last such period and iteration of struct io_threads */
    int checked_fd; /* with is_checked: its socket, on whichever thread that is */
};

enum purpose {
    FOR_CLIENTS,
    FOR_TLS,
    FOR_UNIX,
    FOR_PRIMARY,
    FOR_PROXY,
    FOR_SENTINEL,
    FOR_BUS,
    FOR_FORMER_BUS,
    FOR_PAGES
};

struct listener {
    loop_handle handle; /* LOOP_HANDLE_NONE: see listeners_follow_node */
    enum purpose purpose;
    uint64_t wish; /* a digest of the options that it was opened by */
    struct socket_address address;
    time_ms failed_ms; /* when it could not be opened again; 0: it could */
};

struct server {
    struct loop *loop;         /* owned */
    struct node *node;         /* owned */
    struct disk *disk;         /* owned */
    struct worker *freeing;    /* owned */
    struct worker *touching;   /* owned; memory, before it is needed */
    struct resolver *resolver; /* owned */
    struct worker_queues *queues;       /* owned */
    struct heartbeat_responder *responder; /* owned; NULL until somebody sends heartbeats */

    struct connection *connections; /* owned; by place of the number */
    size_t connection_capacity;
    time_ms hops_checked_ms; /* when connections_end_cut_hops last went on, and where it stopped */
    size_t hops_checked_place;

    struct io_threads *io; /* owned; NULL: io-threads has always been 1 */
    struct node_io_stats io_stats;

    struct encryption encryption;
    bool may_have_plain_bus;

    struct listener listeners[LISTENERS_MAX];
    size_t listener_count;
    struct descriptors descriptors;
    struct buffer lingering; /* see lingering.c */
    struct pages *pages;     /* owned; NULL: no http-port, and no container's health check */

    enum host_manager manager;
    time_ms patience_asked_ms; /* of the manager */

    /* The inputs of the turn that is being gathered, and what they borrow from. */
    struct node_input *inputs; /* owned */
    size_t input_count;
    size_t input_capacity;
    struct endpoint_names names[EVENTS_A_TURN];
    size_t names_used;
    struct resolved resolved; /* of a seed; owned */

    struct crash_watcher crash_watcher;
    bool watches_delay;
    struct log_file *log_file; /* borrowed: shows the role of the node */
    struct face *face;         /* borrowed */
    char executable[4096];
    char system[256];

    struct node_effects effects;
    struct node_clock clock; /* of the turn */
    bool is_ending; /* a connection whose last bytes are on their way, and then it is closed */
    bool was_ready;
    bool may_change_priority; /* of its threads */
    char unknown_host[256]; /* the last name that had no address, and when that was said */
    time_ms unknown_said_ms;
    struct socket_address silent_addresses[16]; /* of names, oldest first: see dialing.c */
    bool misses_source; /* bind-source-addr did not fit, and that was said */
    bool lacks_responder; /* it could not be started, and that was said */
    bool wants_exit;
    int exit_code;
};

/* ---- inputs.c ---- */

/* Room for one more input of the coming turn. */
struct node_input *server_add_input(struct server *server, enum node_input_type type);

/* ---- worker_queues.c ---- */

/* The loop is woken when a job has run. */
struct worker_queues *worker_queues_create(const struct server *server);
/* Whatever was submitted is run before it returns. NULL is allowed. */
void worker_queues_destroy(struct worker_queues *queues);
void worker_queues_submit(struct worker_queues *queues, struct node_job *job);
/* The oldest one that has run, or NULL. */
struct node_job *worker_queues_take(struct worker_queues *queues);

/* ---- connections.c ---- */

/* NULL when the number is stale. */
static inline struct connection *connection_find(struct server *server, connection_number number)
{
    size_t place = number & CONNECTION_PLACE_MASK;
    if (number == 0 || place >= server->connection_capacity) return NULL;
    struct connection *connection = &server->connections[place];
    return connection->number == number ? connection : NULL;
}

/* Accepted on a port that is open to applications. */
static inline bool connection_is_of_client(const struct connection *connection)
{
    return !connection->is_ours && connection->kind != CONNECTION_BUS;
}

struct connection *connection_put(struct server *server, connection_number number,
                                  loop_handle handle);
/* Sends what waits, as far as the socket takes it. */
void connection_send(struct server *server, connection_number number);
void connection_open(struct server *server, const struct node_effect *effect);
/* The answer to a name, which is adopted. */
void connection_resolved(struct server *server, struct resolved *resolved);
void connection_close(struct server *server, connection_number number);
/* TLS will decrypt nothing more of it. A client that has said goodbye still gets its replies. */
void connection_end_secure(struct server *server, connection_number number);
void connection_close_flushed(struct server *server, connection_number number);
void connection_close_at_exit(struct server *server, connection_number number);
void connection_end_output(struct server *server, connection_number number);
void connection_hold(struct server *server, connection_number number, bool is_held);
void connection_watch_path(struct server *server, connection_number number);
/* After each turn: ends the hops of the proxy on which the member's host no longer answers. */
void connections_end_cut_hops(struct server *server);
void connection_prefer(struct server *server, connection_number number);
/* NODE_RESPOND: it goes to the thread that answers heartbeats. */
void connection_to_responder(struct server *server, const struct node_effect *effect);
/* Events of the loop become inputs of the coming turn. */
void connection_accepted(struct server *server, const struct loop_event *event);
void connection_event(struct server *server, const struct loop_event *event);

/* ---- closing.c ---- */

void handoff_destroy(struct handoff *handoff); /* NULL is allowed */
/* Closes it and frees its place. The node is not told. */
void connection_forget(struct server *server, struct connection *connection);
/* The same when it is the shell's idea: the node hears of it. */
void connection_end(struct server *server, connection_number number);
/* Ends those that this node has made to debug-unreachable-ports. */
void connections_end_unreachable(struct server *server);

/* ---- lingering.c ---- */

/* Closes a socket whose output the kernel has, in such a way that the peer gets all of it. */
void lingering_adopt(struct server *server, loop_handle handle);
void lingering_event(struct server *server, const struct loop_event *event);
void lingering_close_overdue(struct server *server);
/* Closes the oldest with a descriptor below `ceiling`. False: there is none. */
bool lingering_close_one(struct server *server, size_t ceiling);

/* ---- encryption.c ---- */

void encryption_init(struct server *server);
void encryption_fini(struct server *server); /* after all connections */
/* Does what the options say; false when it could not (logged), nothing changed then. */
bool encryption_configure(struct server *server);
/* Behind the events of a round, and behind the effects of its turn. */
void encryption_before_turn(struct server *server);
void encryption_after_turn(struct server *server);

/* ---- bus_gate.c ---- */

uint32_t bus_gate_peer(const char *host, uint16_t port);
/* It has just refused a plain link, and we can do better. */
bool bus_gate_requires_tls(struct server *server, uint32_t peer);
enum bus_verdict { BUS_PLAIN, BUS_ENCRYPTED, BUS_REFUSED };
enum bus_verdict bus_gate_judge(struct server *server, struct connection *connection, char first);
/* Links from before tls-cluster was set. */
void bus_gate_end_plain(struct server *server);

/* ---- dialing.c ---- */

/* Starts connecting to a numeric address, from bind-source-addr if that fits. */
NODISCARD enum err dial(struct server *server, const struct socket_address *address,
                        connection_number number, loop_handle *handle);
/* Has the name looked up; the connection has no handle until an address is tried. */
void dialing_begin(struct server *server, struct connection *connection, const char *host,
                   uint16_t port);
/* The answer, which is adopted. True: an address is being tried; else `cause` says why not. */
bool dialing_resolved(struct server *server, struct connection *connection,
                      struct resolved *resolved, enum err *cause);
/* A connection that was not up has ended: true when the next address is being tried. Else `cause`
 * becomes that of all of them. */
bool dialing_goes_on(struct server *server, struct connection *connection, enum err *cause);
/* The address has accepted the connection, or sent bytes on it. */
void dialing_note_answer(struct server *server, struct dialing *dialing);
/* The connection ends, whether it was opened by a name or not. */
void dialing_end(struct server *server, struct connection *connection);
/* In the log: no address was found. */
void resolved_say_unknown(struct server *server, const struct resolved *resolved);

/* ---- listeners.c ---- */

/* Opens what the configuration says; false when it could not (logged). */
bool listeners_open(struct server *server);
/* Whether the options of the ports go together; logs why not. Binds nothing. */
bool listeners_check(const struct config *config);
/* After a turn: closes or reopens sentinel-port and proxy-port, as the node wants. */
void listeners_follow_node(struct server *server);
/* One was closed from outside. */
void listener_lost(struct server *server, const struct loop_event *event);
void listeners_close(struct server *server);

/* The same for http-port. */
bool listeners_open_http(struct server *server, bool is_start);

/* ---- pages.c ---- */

struct pages *pages_create(struct server *server); /* NULL: as http_create */
void pages_destroy(struct pages *pages); /* NULL is allowed */
struct http *pages_http(struct pages *pages);
/* At the end of a turn: tells what changed, and prints what was asked for. */
void pages_turn(struct pages *pages, struct node *node, time_ms now_ms);

/* ---- crash_report.c ---- */

/* From now on a crash leaves a report in the log, if crash-log-enabled says so. */
void crash_report_begin(struct server *server);

/* With watchdog-period: work that takes longer has its stack logged. */
void crash_report_delays(struct server *server, bool is_working);

#endif
