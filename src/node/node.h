/* One whole node without I/O: engine, replication and cluster joined.
 *
 * The shell (server/, or the deep simulator) reads bytes, calls node_turn with everything that is
 * ready, and performs the effects in order. The node speaks in bytes: "these came from connection
 * 7" in, "send what waits there, connect here, run this job" out. Only the disk is used
 * directly, through `struct disk`, so that what must be durable before an effect is durable when
 * the effect is handed out. */
#ifndef EIR_NODE_NODE_H
#define EIR_NODE_NODE_H

#include "base/pauses.h"
#include "node/core/shell.h"

/* Opens nodes.conf (locks it) and prepares loading; the data are loaded in slices by the turns
 * that follow. On an error `why` (256 bytes) says which file, where, and why. */
NODISCARD enum err node_create(const struct node_options *options, struct node_clock clock,
                               struct node **node, char *why);
/* Opens the files that a start opens, also those that it needs only after loading, but loads no
 * data. The disk must be that of a dry run. Adopts the configuration, as node_create does. */
NODISCARD enum err node_check(const struct node_options *options, struct node_clock clock,
                              char *why);
void node_destroy(struct node *node);

/* A connection was accepted: its number. Over maxclients it gets an error and is closed by the
 * effects of the next turn. */
connection_number node_accept(struct node *node, enum connection_kind kind,
                              const struct endpoint_names *names, struct node_clock clock);

/* Bus input is handled before client input, whatever their order here. Call it with no inputs
 * when node_deadline has passed. */
void node_turn(struct node *node, struct node_clock clock, const struct node_input *inputs,
               size_t count, struct node_effects *effects);
/* Between the turn and the sends, with a fresh clock: keeps back the replies of writes whose lease
 * ran out meanwhile, until there is a new one. */
void node_before_send(struct node *node, struct node_clock clock, struct node_effects *effects);
time_ms node_deadline(const struct node *node);
/* For the shell's own timeouts; borrowed. */
const struct pauses *node_pauses(const struct node *node);
/* True while it has work of its own left (loading, expiry, a long batch): do not wait. */
bool node_is_busy(const struct node *node);
/* For a file or for replicas: long work beside the clients. */
bool node_makes_snapshots(const struct node *node);

/* What waits to be sent, NULL when there is no such connection or nothing may go now. The shell
 * takes slices from it, tells what went by node_sent, and never changes it itself. */
const struct output *node_output(const struct node *node, connection_number connection);
/* No more of it than so many bytes may go: replies behind them wait for the disk. */
size_t node_sendable(const struct node *node, connection_number connection);
void node_sent(struct node *node, connection_number connection, size_t count);

const struct config *node_config(const struct node *node);
/* The bus port in the nodes.conf of the start, where tls-cluster may have moved it; else 0. */
uint16_t node_saved_bus_port(const struct node *node);
/* False: sentinel-port is to refuse connections for now. It may change in every turn. */
bool node_listens_as_sentinel(const struct node *node);
/* False while proxy-port is to refuse connections. The answer may change in every turn. */
bool node_listens_as_proxy(const struct node *node);
/* The role letter of log lines: M, S or X (starting). */
char node_role_letter(const struct node *node);
/* Loading is over and commands are served: time to say that we are ready. */
bool node_is_ready(const struct node *node);
/* NULL: it is ready as supervisors of containers mean it, see readiness.c. The text is borrowed
 * until the next turn. */
const char *node_why_not_ready(struct node *node);
/* Why it refuses keys or writes, ready or not; NULL: it serves. Borrowed likewise. */
const char *node_why_not_serving(const struct node *node);
/* Loading, or about to end: whoever waits for that needs patience. */
bool node_needs_patience(const struct node *node);
/* How far loading is, in a line for people; false: nothing is being loaded. */
bool node_describe_loading(const struct node *node, char *text, size_t capacity);

#endif
