/* The TLS of one connection, between the loop and the node, which sees plain bytes only. */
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
    struct worker_queues *queues; /* owned; the shell's own jobs, which the node never sees */
    bool is_used;                 /* now or earlier; until then no turn spends anything on TLS */
    struct list shaking;          /* handshakes, the oldest first */
    struct list spent;            /* owned: finished ones, from which this turn's inputs borrow */
    struct buffer plain;          /* all that was decrypted for this turn */
    struct number_list ending;    /* connections to close when the node has had their last bytes */
    struct buffer insisting;      /* bus_gate.c: peers that have refused a plain link */
    time_ms plain_ended_ms;       /* bus_gate.c: when plain links were last closed */
    time_ms next_watch_ms;
    time_ms failures_since_ms; /* failed handshakes are logged, but not a storm of them */
    unsigned failure_count;
};

/* The connection will speak through `link`, which is adopted; it is not up until that is ready. */
void secure_attach(struct server *server, struct connection *connection, struct tls_link *link);
/* Its socket is there, between these ends: the handshake begins. */
void secure_begin(struct server *server, struct connection *connection,
                  const struct endpoint_names *names);
/* Whether the node hears NODE_CONNECTED only after the handshake. */
bool secure_delays_connected(const struct connection *connection);
/* From secure_begin until the handshake has succeeded. */
bool secure_is_in_handshake(const struct connection *connection);
void secure_received(struct server *server, struct connection *connection, struct bytes bytes);
/* A job of a handshake is back, and adopted. Its connection, if that may have bytes to send. */
connection_number secure_shaken(struct server *server, struct node_job *job);
/* Encrypts and sends what the node has for it; true when all is gone. */
bool secure_send(struct server *server, struct connection *connection);
void secure_sent(struct secure *secure, size_t count);
/* The peer has closed. True: a thread still has its last bytes, and it ends behind those. */
bool secure_lingers(struct connection *connection);
/* Before its socket is closed: an alert or a goodbye, if that goes at once. */
void secure_say_last(struct server *server, struct connection *connection);
/* Of a connection that is up and has sent everything. */
struct tls_link *secure_take_link(struct secure *secure);
void secure_destroy(struct secure *secure); /* NULL is allowed */

/* Before the node's turn: its inputs get the bytes that were decrypted; and after it. */
void secure_lend(struct server *server);
void secure_take_back(struct encryption *encryption);
/* Puts connections whose handshake takes too long among the ending ones. */
void secure_end_overdue(struct server *server);

#endif
