/* What the files of the relay share. Each calls only those below it:
 *
 *   relay.c       the service: who waits, who is served here, and what a new primary changes
 *   elements.c    on the primary: no element for a blocked client of a silent node
 *   stalled.c     peers that do not take what is queued for them
 *   arrival.c     on the primary: connections from other nodes' relays, until they end
 *   hop.c         on the other nodes: connections to the primary
 *   silence.c     on the other nodes: since when the primary has been silent
 *   connection.c  one client's state, and the flow of its bytes
 *   protocol.c    what is said before those bytes (pure)
 *   verdict.c     what follows from a silence, for the proxy too (pure) */
#ifndef EIR_NODE_RELAY_INTERNAL_H
#define EIR_NODE_RELAY_INTERNAL_H

#include "node/auth/login.h"
#include "node/core/shard_primary.h"
#include "node/core/state.h"
#include "node/relay/protocol.h"
#include "node/relay/relay.h"

/* How long a relayed client waits for a primary. It is enough for a failover: a frozen primary is
 * replaced in a little over two seconds. */
#define RELAY_WAIT_MS 5000

enum relayed_state {
    /* The states of a connection to primary-port: */
    RELAYED_SILENT,     /* the client's use of TLS and its certificate are not known yet */
    RELAYED_WAITING,    /* the client waits for a primary, or for the next attempt to reach it */
    RELAYED_CONNECTING, /* the relay connects to the primary, and awaits its challenge */
    RELAYED_INTRODUCED, /* the relay has described the client to the primary, and awaits a reply */
    RELAYED_OPEN,       /* bytes are relayed both ways between the client and the primary */
    RELAYED_DRAINING,   /* only replies are relayed, until the primary closes the connection */
    /* The states of a connection from another node's relay: */
    RELAYED_ARRIVING, /* this node waits for the relaying node's opening message (hello) */
    /* This node has sent a challenge, and awaits the relay's answer, which describes the client. */
    RELAYED_CHALLENGED,
    RELAYED_ADMITTED, /* the relayed client is admitted, and waits until this node can serve it */
    /* This node serves the relayed client, and closes the connection when the relaying node is
     * gone. */
    RELAYED_WATCHED,
    /* The states that both a client of primary-port and a connection from another node's relay can
     * have: */
    /* This node now serves the connection as its own client. The engine still borrows the input
     * that the relay had buffered. */
    RELAYED_SERVED,
    /* Only one of the relay's two connections (client, primary) is left. It closes once its output
     * is sent. */
    RELAYED_CLOSING,
    RELAYED_STATE_COUNT
};

/* A ping to a blocked client's relay or proxy, which checks that the client is still connected
 * before it gets a popped element (elements.c). */
struct client_ping {
    time_ms due_ms;
    time_ms prompt_until_ms; /* if the ping is answered after this, a second one is sent */
    uint64_t end_turn;       /* the node's turn in which the ping ended; 0 until then */
    bool is_sent, is_second;
    /* The node that forwards this blocked client has not answered a ping in time. The client may be
     * unreachable, so other blocked clients get new elements first. */
    bool is_late;
};

/* The state of one client connection that is relayed to the primary. */
struct relayed {
    enum relayed_state state;
    struct list_link in_state;
    struct list_link in_held;
    struct list_link in_asked;
    /* The last ping to check that this blocked client is alive; pending while in `in_asked`. */
    struct client_ping ping;
    struct link *client; /* borrowed; the client's connection, or NULL once the client is gone */
    struct link *hop;    /* the connection to the primary, or NULL; borrowed */
    /* Borrowed; an extra connection that asks the primary whether it still serves this client. It
     * is used only while the relay has stopped reading from the client or the primary because the
     * other is slow (the list `held`); otherwise NULL. */
    struct link *probe;
    connection_number served; /* the client's connection, once this node serves the client itself */
    struct node_id primary;   /* the primary to which this client is relayed */
    /* The challenge from the primary's handshake, which also identifies this hop to the primary. */
    char challenge[RELAY_CHALLENGE_SIZE];
    struct node_id member;        /* the other node that relays this client, if any */
    uint64_t member_incarnation;  /* the relaying process's incarnation; 0: not known yet */
    struct node_id member_run_id; /* the relaying process's run id, in standalone client mode */
    /* In the state RELAYED_ADMITTED: which credential the relaying node has proved that it
     * knows. */
    enum hop_trust trust;
    struct login_origin origin; /* where `member` has proved that */

    bool is_of_proxy; /* the connection comes from another node's proxy, not from its relay */
    unsigned slot;    /* for a standby's link: the slot whose primary it wants */

    struct buffer early; /* bytes that the client sent before the relay had a primary for it */
    struct buffer users; /* the user names in the client's certificate, each NUL-terminated */
    /* The field of the client's TLS certificate from which the names in `users` were taken. */
    enum config_tls_user user_field;
    bool has_ended; /* the client has closed its sending side of the connection */
    /* In the state RELAYED_ADMITTED: the relaying node has connected by neither loopback nor a Unix
     * socket. */
    bool has_remote_hop;

    /* When the relayed client's current wait began. In RELAYED_DRAINING: when the primary last sent
     * bytes, or could not because this node was not reading from it. */
    time_ms since_ms;
    /* When the size of the client's unsent output last changed. Once the client has gone, this
     * tracks the unsent output to the primary instead. */
    time_ms progress_ms;
    size_t unsent; /* the size of the unsent output at the last check for a stalled connection */
    time_ms probed_ms;
    time_ms retry_ms;
    unsigned attempts;
    char why[128]; /* why the last attempt to reach the primary failed; empty: no failure */
};

struct silence {
    time_ms since_ms; /* when the wait for the primary's answer began; 0: none is awaited */
    time_ms gone_ms;  /* when a client last gave up on the silent primary; 0: none has */
};

struct relay {
    struct list states[RELAYED_STATE_COUNT];
    size_t counts[RELAYED_STATE_COUNT];
    /* Relayed connections on which reading from one end is suspended, because the other end is slow
     * to take the data. */
    struct list held;
    size_t probe_count;
    /* Blocked clients that may pop an element only once their relay or proxy answers a ping. */
    struct list asked;

    bool is_due;            /* the relay must check whether the primary has changed */
    struct node_id primary; /* the shard's primary at the relay's last check */
    struct node_id run_id;  /* the run id of the primary's process; none: not heard yet */
    /* Since when this node has had a reason not to send clients to the primary; 0: it has none. */
    time_ms doubted_ms;
    /* When the relay last asked for the key with which it signs its connections to the primary. It
     * limits the rate of these requests. */
    time_ms asked_ms;
    time_ms warned_ms;
    struct silence silence;
    /* The key that signs this node's relay connections to itself. It is made when first needed. */
    struct auth own_key;
};

/* ---- connection.c ---- */

struct relayed *relayed_create(struct node *node, struct link *client, enum relayed_state state);
void relayed_destroy(struct node *node, struct relayed *relayed);
void relayed_move(struct node *node, struct relayed *relayed, enum relayed_state state);
/* Queues bytes for one side of a relayed connection, the client or the primary. Stops reading from
 * the other side while too many are queued. */
void relayed_pass(struct node *node, struct relayed *relayed, struct link *to, struct bytes bytes);
/* Keeps bytes of a client that has no primary yet, and stops reading when too many are kept. */
void relayed_keep(struct node *node, struct relayed *relayed, struct bytes bytes);
void relayed_read_again(struct node *node, struct link *link);
/* Whether reading can resume on any relayed connection that was paused because the other side had
 * too much output queued. relayed_resume_drained resumes the reading. */
bool relayed_any_drained(const struct node *node);
void relayed_resume_drained(struct node *node);
void relayed_drop_hop(struct node *node, struct relayed *relayed);
void relayed_drop_probe(struct node *node, struct relayed *relayed);
/* Closes the connections to the client and to the primary immediately, and destroys `relayed`. */
void relayed_abort(struct node *node, struct relayed *relayed);
/* Closes the connections to the client and to the primary, each once its output is sent. May
 * destroy `relayed`. */
void relayed_close(struct node *node, struct relayed *relayed);
/* Sends a relayed client an error made of `code`, such as "ERR ", and `reason`. Then closes the
 * connections to the client and to the primary. */
void relayed_refuse(struct node *node, struct relayed *relayed, const char *code,
                    struct bytes reason);
/* Handles the loss of `link`, one side of a relayed connection. The other side is sent its queued
 * output, and is then closed. */
void relayed_lose(struct node *node, struct link *link);
/* Whether a warning may be logged now. True at most once in ten seconds, because a failure of the
 * relay repeats for each client. */
bool relay_may_warn(struct node *node);

/* ---- silence.c ---- */

/* The relay times the primary's silence while clients wait for it. Starts that timer if a client
 * waits (`is_awaited`). Otherwise clears it, unless the primary was just judged to be gone. */
void silence_review(struct node *node, bool is_awaited);
/* Whether the primary has been silent for so long that a relayed client must stop waiting for it.
 * `accepts` says that the primary accepts connections, and so may only be busy. */
bool silence_ends_wait(struct node *node, const struct relayed *relayed, bool accepts);

static inline void silence_end(struct relay *relay)
{
    relay->silence = (struct silence){ 0 };
}

/* ---- hop.c ---- */

/* Starts an attempt to reach the primary. If that fails, the client is WAITING again. */
void hop_open(struct node *node, struct relayed *relayed, const struct cluster_peer_view *primary);
/* Ends an attempt to open a hop that the primary has not accepted yet, and schedules a retry. */
void hop_try_later(struct node *node, struct relayed *relayed, struct bytes why);
/* Asks the primary whether it still serves the connection that carries the client `relayed`, and
 * aborts that client if it does not. */
void hop_probe(struct node *node, struct relayed *relayed, const struct cluster_peer_view *primary);

/* ---- arrival.c ---- */

/* Takes bytes from another node's relay. At the first call, link->relayed is NULL. */
void arrival_received(struct node *node, struct link *link, struct bytes bytes);
/* Why the member that relays the client counts as gone, as a clause in lower case; NULL: it does
 * not. */
const char *arrival_why_orphaned(const struct node *node, struct relayed *relayed);
/* Closes the clients served here whose relaying member is gone, and forgets the clients that have
 * ended. */
void arrival_close_orphans(struct node *node);

/* ---- elements.c ---- */

/* Sends the due PINGs to the relays and proxies of blocked clients. When such a node has answered
 * or is late, tries again to serve the blocked clients. */
void elements_turn(struct node *node);
time_ms elements_deadline(const struct node *node);

/* ---- stalled.c ---- */

void relay_check_stalled(struct node *node);

#endif
