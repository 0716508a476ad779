/* The end of a node, as SIGTERM or SHUTDOWN ask for it: its state and who may begin, watch and
 * cancel it. */
#ifndef EIR_NODE_STOP_H
#define EIR_NODE_STOP_H

#include "node/core/lifecycle.h"

struct node;
struct session;

void stop_begin(struct node *node, enum stop_kind kind, bool is_now, bool is_forced);
void stop_signal(struct node *node, int signal);
/* Without its bus listener a node looks dead to others: it must be. Without that for clients it is
 * of no use, and whoever watches over the process starts it again. */
void stop_listener_lost(struct node *node);
/* The session waits for the end, and is answered if that does not come. */
void stop_add_session(struct node *node, const struct session *session);
/* False: nothing to call off. */
bool stop_abort(struct node *node);

extern const struct service stop_service;

#endif
