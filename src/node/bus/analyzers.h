/* Which members cut and stem words as this node does. Each builds its own indexes with its own
 * libraries, so those that differ would find different documents for one query. */
#ifndef EIR_NODE_BUS_ANALYZERS_H
#define EIR_NODE_BUS_ANALYZERS_H

#include "search/words.h"

struct health_facts;
struct link;
struct node;

struct words_versions analyzers_own_versions(const struct node *node);
/* Whether a member that may hold keys has told of another analyzer than this node's. */
bool analyzers_differ(const struct node *node);
/* Gives each node of the facts its digest, if any member has an index. */
void analyzers_add_facts(const struct node *node, struct health_facts *facts);

/* Appends the message that this node sends once on each link that a member has opened, if any. */
void analyzers_write_greeting(const struct node *node, struct buffer *into);
/* Takes a bus message of a type that the cluster core does not know. */
void analyzers_receive(struct node *node, const struct link *link, struct bytes message);

extern const struct service analyzers_service;

#endif
