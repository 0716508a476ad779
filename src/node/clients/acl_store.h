/* Where a node's users come from and are kept: requirepass, `user` lines, the ACL file. */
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
/* CONFIG REWRITE, which keeps the users too unless they have a file of their own. */
NODISCARD enum err users_rewrite_config(struct node *node, bool writes_all);
/* Says in the log when the server has become open to all. */
void users_check_exposure(struct node *node);
/* NODE_SECURED; the session may be NULL. */
void users_certified(struct node *node, struct session *session, struct bytes names);

extern const struct service acl_store_service;

#endif
