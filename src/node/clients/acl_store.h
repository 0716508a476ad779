/* The ACL store: where a node's users are read and saved (requirepass, `user` lines, ACL file). */
#ifndef EIR_NODE_CLIENTS_ACL_STORE_H
#define EIR_NODE_CLIENTS_ACL_STORE_H

#include "base/buffer.h"
#include "base/err.h"

struct acl_users;
struct node;
struct session;

/* Reads the ACL file into `users`, without applying it. The caller must call acl_users_fini, even
 * after a failure. */
bool acl_store_read(const struct node *node, struct acl_users *users, struct buffer *errors);
/* Runs ACL LOAD, which replaces all users or none. */
bool acl_store_load(struct node *node, struct buffer *errors);
/* Runs ACL SAVE. */
NODISCARD enum err acl_store_save(struct node *node);
/* CONFIG REWRITE. It also writes the users, unless there is an ACL file. */
NODISCARD enum err acl_store_rewrite_config(struct node *node, bool writes_all);
/* Logs a warning when the server has become reachable without a password. */
void acl_store_check_exposure(struct node *node);
/* Logs a client in on NODE_SECURED, by the names in the client's certificate. The session may be
 * NULL. */
void acl_store_on_certificate(struct node *node, struct session *session, struct bytes names);

extern const struct service acl_store_service;

#endif
