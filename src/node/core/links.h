/* The table of connections, and traffic counters.
 *
 * `struct links` is a dense table whose entries (places) are reused. Code that reports on a node
 * may iterate over it: a link whose number is 0 is a free place. */
#ifndef EIR_NODE_CORE_LINKS_H
#define EIR_NODE_CORE_LINKS_H

#include "base/list.h"
#include "base/number_list.h"
#include "base/output.h"
#include "cluster/cluster.h"
#include "cluster/codec/proxy_report.h"
#include "node/core/read_counts.h"
#include "node/core/shell.h"

struct session;
struct follower;
struct proxy_hop;
struct relayed;

/* The node's state for one network connection of any kind. */
struct link {
    connection_number number; /* the connection's number; 0: this table entry is unused */
    uint32_t uses;            /* how often this entry of the table of links has been used */
    enum connection_kind kind;
    bool is_closing;      /* NODE_CLOSE or NODE_CLOSE_FLUSHED was issued */
    bool wants_send;      /* the link is listed in links.sends */
    bool is_held;         /* reading from the link is suspended (NODE_HOLD) */
    uint8_t deferred_for; /* for a client link: a bit for each condition that its replies await */
    /* For a client link: the client came through a primary-port, of this node or another. */
    bool wants_primary;
    time_ms created_wall_ms;
    bool is_up;      /* for an outbound link to a bus peer or to the primary: it is established */
    bool is_secured; /* the TLS handshake has finished */
    struct endpoint_names names;
    /* While a link to the other site is reported as closed: why its TLS handshake has failed, or
     * empty. Borrowed. */
    struct bytes tls_failure;

    struct session *session; /* the session of a CLIENT link; owned by the engine */
    /* The replica state of a client that has sent REPLCONF or PSYNC; owned by node->primary. */
    struct follower *follower;

    /* CLIENT: the nodes that have answered its last queries (search/paging.c). */
    struct buffer query_copies;

    uint64_t idle_bytes; /* a client's total traffic at the last check for idleness */
    /* CLIENT: since when its output exceeds the soft limit; 0: it does not. */
    time_ms over_soft_since_ms;

    /* CLIENT: in the list of clients that have closed their side of the connection while their last
     * requests wait (clients.c). */
    struct list_link ended_link;
    bool is_gone; /* the shell has closed the connection */

    /* These fields track a client's memory: see client_memory.c. */
    /* Links a client that may be evicted into a list of clients that use a similar amount of
     * memory. */
    struct list_link memory_link;
    size_t memory_counted;
    uint8_t memory_bucket;
    bool memory_is_replica;
    time_ms peak_until_ms; /* the time until which session->output_peak is kept */

    /* These fields track a client's progress: see clients/stalled.c. */
    uint64_t moved_bytes; /* bytes exchanged with the client, as of the last check for a stall */
    time_ms stalled_since_ms;

    struct output output; /* the bytes to send, for a link without a session */
    /* On a bus link, a partly received message. On a client link, the user names in the client's
     * TLS certificate. */
    struct buffer input;
    bool is_for_heartbeats; /* BUS: the peer serves this link on its responder thread */
    link_number bus_link;   /* on a bus link: the number by which the cluster core knows the link */
    bool speaks_eir;        /* on a bus link: a message has shown that the peer runs Eir */
    /* On a bus link: the peer has sent a full header. On a client link: the client has sent any
     * bytes. */
    bool has_spoken;
    bool is_eir;      /* BUS: the peer's last full header was that of Eir */
    bool is_admitted; /* BUS: the peer's messages may reach the cluster core (auth/admission.h) */
    /* BUS: the peer has proved a member key, which is stored once the peer is a known node. */
    bool has_unrecorded_key;
    bool takes_health; /* BUS: this node sends its health reports on this link */
    bool is_of_member; /* on a bus link: the peer is a known member (publish/proxy_reports.c) */
    uint64_t publication_count; /* BUS: PUBLISH messages sent or received on this link */
    uint64_t report_digest; /* BUS: digest of the last proxy report sent on this link; 0: none */
    struct link_secret *secret; /* BUS: owned; the link's authentication state; NULL until needed */
    uint64_t repl_link;         /* for a link to the primary: its number in the replica core */
    /* A relayed client's state. The client's link (RELAYED) owns it, and its hop to the primary
     * (RELAY) borrows it. */
    struct relayed *relayed;
    /* For a CLIENT link that comes through another member's relay or proxy: the state of that
     * relayed connection. */
    struct relayed *watched;
    time_ms received_ms;   /* for a client's link: when bytes were last received */
    struct proxy_hop *hop; /* for a connection from the proxy to a member: the proxy's state */
    uint32_t next_free;    /* while this link is unused: the next entry in the free list */

    /* BUS: the state of admitting the peer to the bus; owned; NULL where there is nothing to
     * decide. */
    struct link_admission *admission;
    /* For a bus link: the peer's status report for this node's proxy, if it came before the cluster
     * core had identified the peer. All zero: there is none. */
    struct proxy_report pending_report;
    /* For a bus link: the cluster core has ignored a PUBLISH because its sender was unknown. */
    bool has_dropped_publication;
};

struct links {
    struct link **items; /* owned; the table of links, including its free entries */
    uint32_t count;
    uint32_t first_free;
    uint32_t bus_count; /* the number of bus links, inbound and outbound */
    /* The number of the relay's connections (RELAYED, RELAY), plus the proxy's connections to
     * members (HOP). */
    uint32_t relay_count;
    uint32_t sentinel_count;  /* the number of clients of sentinel-port */
    struct number_list sends; /* connections with something to send this turn */
};

/* Counters of client and replication traffic since startup or CONFIG RESETSTAT, which zeroes the
 * whole struct. The bus has its own counters (bus.h). */
struct traffic {
    uint64_t net_in;
    uint64_t net_out;
    uint64_t net_repl_in;  /* bytes received from this node's primary */
    uint64_t net_repl_out; /* the part of net_out that was sent to replicas */
    uint64_t net_slots_in; /* bytes received for slot migrations */
    uint64_t net_slots_out;
    uint64_t reads;               /* completed socket reads, for total_reads_processed in INFO */
    uint64_t writes;              /* completed writes to sockets */
    uint64_t stream_errors;       /* commands from a primary or an AOF that have failed */
    uint64_t unsupported_skipped; /* skipped writes of data types that Eir lacks */
    uint64_t connections_received;
    uint64_t connections_rejected;
    uint64_t clients_over_output; /* clients closed for exceeding client-output-buffer-limit */
    /* Counts the bus links closed for exceeding cluster-link-sendbuf-limit. */
    uint64_t bus_links_over_output;
    uint64_t bus_links_accepted, bus_links_connected;
    /* Connections that this node has relayed and the primary has accepted. */
    uint64_t relay_connections;
    /* Clients of primary-port that got an error instead of being relayed. */
    uint64_t relay_failures;
    uint64_t relay_refusals;   /* connections from other nodes' relays that this node refused */
    uint64_t relay_to_primary; /* bytes relayed to the primary */
    uint64_t relay_to_clients;
    uint64_t proxy_requests; /* requests that the proxy has forwarded */
    uint64_t proxy_retries;  /* request parts that came back to the proxy without having run */
    uint64_t proxy_timeouts; /* counts proxy requests that timed out waiting for a primary */
    uint64_t proxy_hops_opened;
    uint64_t proxy_hop_failures; /* the proxy's failed attempts to connect to a member */
    /* The number of clients that the proxy has closed because the outcome of a forwarded write was
     * unknown. */
    uint64_t proxy_clients_lost;
    uint64_t proxy_feed_gaps;     /* subscribers closed, because they may have missed messages */
    uint64_t clients_stalled;     /* clients closed for making no progress (clients/stalled.c) */
    uint64_t replies_unconfirmed; /* replies replaced by an UNCONFIRMED error (commit.c) */
    struct read_counts replica_reads;
};

/* Whether this node has opened the bus link. Accepted links have even numbers. */
static inline bool node_link_is_outbound(const struct link *link)
{
    return (link->bus_link & 1) != 0;
}

static inline bool node_link_is_open_bus(const struct link *link)
{
    if (link->number == 0 || link->kind != CONNECTION_BUS || link->is_closing) return false;
    return link->is_up || !node_link_is_outbound(link);
}

static inline bool connection_kind_is_relay(enum connection_kind kind)
{
    return kind == CONNECTION_RELAYED || connection_kind_is_hop(kind);
}

void node_links_init(struct node *node);
void node_links_fini(struct node *node);
struct link *node_link_create(struct node *node, enum connection_kind kind);
/* Creates a link and issues NODE_CONNECT. For the bus, a source's cut-over and a migration, the
 * shell ignores `is_tls` and follows the configuration. */
struct link *node_link_connect(struct node *node, enum connection_kind kind, const char *host,
                               uint16_t port, bool is_tls);
struct link *node_link_find(const struct node *node, connection_number number);
/* Returns this node's outbound bus link to a peer that has sent a full header, or NULL. */
struct link *node_link_to_peer(const struct node *node, const struct node_id *peer);
/* Changes a link between CLIENT and RELAYED. The new kind's service gets its inputs from now on. */
void node_link_change_kind(struct node *node, struct link *link, enum connection_kind kind);
/* Frees the link's place in the table. Its session and follower must be gone. */
void node_link_release(struct node *node, struct link *link);
/* Closes (NODE_CLOSE) and frees a link of any kind. No cluster or replication core is told. */
void node_link_close(struct node *node, struct link *link);
void node_link_close_flushed(struct node *node, struct link *link);
/* Schedules the link's output to be sent, by a single NODE_SEND at the end of the turn. */
void node_link_wants_send(struct node *node, struct link *link);
/* "ip:port" of either end, as CLIENT LIST shows it. */
#define LINK_ADDRESS_SIZE 64
void node_link_print_remote(const struct link *link, char text[LINK_ADDRESS_SIZE]);
void node_link_print_local(const struct link *link, char text[LINK_ADDRESS_SIZE]);
void node_links_flush(struct node *node);

#endif
