/* Graceful shutdown, as a signal or SHUTDOWN requests it. Its state is in core/lifecycle.h. */
#ifndef EIR_NODE_STOP_H
#define EIR_NODE_STOP_H

#include "node/core/lifecycle.h"

struct node;
struct session;

void stop_begin(struct node *node, enum stop_kind kind, bool is_now, bool is_forced);
void stop_signal(struct node *node, int signal);
/* Shuts down at once. Without its bus listener the node looks dead to the others, so it must not go
 * on serving. Without its client listener it is useless, and a supervisor will restart it. */
void stop_listener_lost(struct node *node);
/* Registers a client that waits in SHUTDOWN. It gets an error if that fails or is aborted. */
void stop_add_session(struct node *node, const struct session *session);
/* Aborts the shutdown. Returns false if none is in progress. */
bool stop_abort(struct node *node);

extern const struct service stop_service;

#endif
