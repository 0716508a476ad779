/* TLS for one connection, between the event loop and the node, which sees only plaintext. */
#ifndef EIR_SERVER_SECURE_H
#define EIR_SERVER_SECURE_H

#include "base/number_list.h"
#include "server/keyring.h"

struct connection;
struct server;
struct secure;

/* What all encrypted connections of a server share. */
struct encryption {
    struct keyring keyring;
    /* Owned; the worker queues for TLS jobs. The shell runs these jobs without involving the
     * node. */
    struct worker_queues *queues;
    bool is_used;           /* TLS is or was enabled; if not, the loop skips all TLS work */
    struct list handshakes; /* the TLS handshakes in progress, oldest first */
    struct list finished;   /* finished TLS handshakes, owned; this turn's inputs point into them */
    struct buffer plain;    /* all TLS input decrypted in this iteration of the event loop */
    /* TLS connections to close once their last received bytes have been passed to the node. */
    struct number_list ending;
    struct buffer tls_only_peers; /* bus_gate.c: peers that have refused a link without TLS */
    time_ms plain_ended_ms;       /* when bus_gate.c last closed bus links that lack TLS */
    time_ms next_watch_ms;
    time_ms failures_since_ms; /* for rate-limiting the log of failed handshakes */
    unsigned failure_count;
    char site_failure[160]; /* why the last handshake with the other site of a pair has failed */
};

/* Makes the connection use `link`, and takes ownership. It is not up until the handshake is
 * done. */
void secure_attach(struct server *server, struct connection *connection, struct tls_link *link);
/* Starts the handshake, once the socket is connected between these endpoints. */
void secure_begin(struct server *server, struct connection *connection,
                  const struct endpoint_names *names);
/* Whether the connection is reported to the node (NODE_CONNECTED) only after its TLS handshake. */
bool secure_delays_connected(const struct connection *connection);
/* Whether the connection is in its TLS handshake: true from secure_begin until the handshake has
 * succeeded. */
bool secure_is_in_handshake(const struct connection *connection);
/* Handles bytes received on a TLS connection. Returns true if OpenSSL has produced an answer of its
 * own, as when it refuses to renegotiate. The peer may be waiting for that answer, so the caller
 * must send it even if the node has no output. */
bool secure_received(struct server *server, struct connection *connection, struct bytes bytes);
/* Handles a TLS handshake job that a worker thread has finished. Returns the job's connection if
 * the connection may now have bytes to send. */
connection_number secure_handshake_done(struct server *server, struct node_job *job);
/* Encrypts and sends the node's output for the connection. Returns true when all is sent. */
bool secure_send(struct server *server, struct connection *connection);
void secure_sent(struct secure *secure, size_t count);
/* Called when the peer has closed a TLS connection. Returns true if a worker thread is still
 * processing the peer's last bytes; the connection then ends after those. */
bool secure_lingers(struct connection *connection);
/* Called before the socket is closed. Sends an alert or close_notify if that does not block. */
void secure_shutdown(struct server *server, struct connection *connection);
/* Detaches the TLS link of a connection that is up and has sent all its output. */
struct tls_link *secure_take_link(struct secure *secure);
/* Gives an established TLS link to a connection that has none. The connection takes ownership. */
void secure_put_link(struct connection *connection, struct tls_link *link);
void secure_destroy(struct secure *secure); /* does nothing if `secure` is NULL */

/* secure_lend points the node's inputs at the decrypted bytes before node_turn; secure_take_back
 * releases them afterwards. */
void secure_lend(struct server *server);
void secure_take_back(struct encryption *encryption);
/* Adds connections whose handshake has timed out to `ending`. */
void secure_end_overdue(struct server *server);

#endif
