/* What the proxy needs to know of the other nodes, and the cluster core does not keep: whether all
 * their PUBLISH messages have arrived, and whether a failover was planned. */
#ifndef EIR_NODE_PUBLISH_PROXY_REPORTS_H
#define EIR_NODE_PUBLISH_PROXY_REPORTS_H

#include "cluster/codec/message.h"
#include "cluster/codec/proxy_report.h"
#include "node/core/service.h"

/* Returns why this node may have missed a Pub/Sub message since the last call, as a static string,
 * or NULL if it has missed none. */
const char *proxy_reports_take_gap(struct node *node);
/* Returns the planned failover that made the known node at `index` a primary, as far as that node
 * has reported it. */
struct planned_failover proxy_reports_failover(const struct node *node, size_t index);

/* Asks the other nodes for idle leases, on behalf of a client that is about to subscribe. Returns
 * true while this node awaits the first answers, which it does for at most `patience_ms`. */
bool proxy_reports_await_leases(struct node *node, time_ms patience_ms);
/* Whether a node has answered a request for an idle lease since the last call. */
bool proxy_reports_take_answer(struct node *node);

/* Counts a message that this node publishes. The caller, bus.c, itself counts the PUBLISH messages
 * sent on each link, in the link's `publication_count`. */
void proxy_reports_count_publication(struct node *node);
/* Counts a received PUBLISH, and checks a bus message for signs that the proxy's subscribers have
 * missed messages. Call this after the cluster core has handled the message. */
void proxy_reports_on_message(struct node *node, struct link *link,
                              const struct cluster_message *message);
/* Takes a bus message of a type that the cluster core does not know. */
void proxy_reports_receive(struct node *node, struct link *link, struct bytes message);
void proxy_reports_on_released(struct node *node, const struct link *link);

extern const struct service proxy_reports_service;

#endif
