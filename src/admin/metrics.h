/* A node's metrics for Prometheus, as a page that any thread may print. */
#ifndef EIR_ADMIN_METRICS_H
#define EIR_ADMIN_METRICS_H

#include "admin/metric_text.h"

struct node;
struct visitor;

struct metric_page *metrics_take(struct node *node, const struct visitor *visitor);
/* The page for a node whose event loop has been unresponsive for `silent_ms`. Needs no node. */
struct metric_page *metrics_while_blocked(time_ms silent_ms);

#endif
