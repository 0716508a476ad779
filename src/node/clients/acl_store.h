/* The ACL store: where a node's users are read and saved (requirepass, `user` lines, ACL file). */
#ifndef EIR_NODE_CLIENTS_ACL_STORE_H
#define EIR_NODE_CLIENTS_ACL_STORE_H

#include "base/buffer.h"
#include "base/err.h"

struct node;
struct session;

/* ACL LOAD: all or nothing. */
bool users_load(struct node *node, struct buffer *errors);
/* ACL SAVE. */
NODISCARD enum err users_save(struct node *node);
/* CONFIG REWRITE. It also writes the users, unless there is an ACL file. */
NODISCARD enum err users_rewrite_config(struct node *node, bool writes_all);
/* Logs a warning when the server has become reachable without a password. */
void users_check_exposure(struct node *node);
/* On NODE_SECURED, with the names in the client's certificate. The session may be NULL. */
void users_certified(struct node *node, struct session *session, struct bytes names);

extern const struct service acl_store_service;

#endif
