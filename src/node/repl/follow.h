/* The following half of replication: the stream of our primary. */
#ifndef EIR_NODE_REPL_FOLLOW_H
#define EIR_NODE_REPL_FOLLOW_H

#include "cluster/codec/types.h"
#include "node/auth/login.h"
#include "node/core/shell.h"

struct link;
struct repl_effect;
struct replica_options;
struct snapshot_lineage;

struct follow {
    struct session *stream_session; /* runs the commands of our primary */
    connection_number primary_link;
    struct node_id primary_id; /* in a cluster: whom that link must lead to */
    bool is_unchecked;         /* the link is up, and silent until the bus has confirmed that */
    struct login login;        /* for that link; is_unchecked lasts until it is prepared */
    bool has_more_stream;      /* commands of the primary wait for the next turn */
    bool stream_in_transaction;
    struct keyspace *incoming;               /* owned: a full sync that is being loaded */
    struct snapshot_reader *incoming_reader; /* owned */
    bool incoming_waits; /* it is whole, but a script still reads the old data */
    bool incoming_failed;
    bool has_pending_aux; /* a service has yet to act on the auxiliary fields of the full sync */
    bool has_led;         /* it has taken writes as a cluster's primary in this run */
    time_ms log_error_ms; /* stream_errors.c: not again before */
    bool has_panicked;
    bool has_own_id; /* taken at its start as a primary; it has followed nobody since */
};

void follow_options(const struct node *node, struct replica_options *options);
/* The data that were loaded at the start stand at this place of a stream. */
void follow_take_lineage(struct node *node, const struct snapshot_lineage *lineage);
void follow_start(struct node *node, const char *host, uint16_t port);
/* In a cluster, where a primary is a node and not an address. */
void follow_node(struct node *node, const struct node_id *id, const struct address *address);
/* The connection that waits for the cluster core to confirm where it leads; 0: none. */
uint64_t follow_unchecked_connection(const struct node *node);
void follow_connected(struct node *node, struct link *link);
void follow_received(struct node *node, struct link *link, struct bytes bytes);
void follow_closed(struct node *node, struct link *link, enum close_cause cause);
void follow_cut(struct node *node, struct link *link); /* by CLIENT KILL */
void follow_timer(struct node *node);
bool follow_is_busy(const struct node *node);
/* Runs what waits of the primary's stream, as far as a turn allows. */
void follow_apply(struct node *node);
/* What the configuration says in `replicaof` (stand-alone). */
void follow_begin(struct node *node);
/* The connection to our primary when the replica core means it, or NULL. */
struct link *follow_link(const struct node *node, uint64_t repl_link);
void follow_connect(struct node *node, const struct repl_effect *effect);
/* A full sync on its way into the second keyspace. */
void follow_load_begin(struct node *node);
void follow_load_bytes(struct node *node, struct bytes bytes);
void follow_load_end(struct node *node);
void follow_load_drop(struct node *node);

#endif
