/* Where a node's users come from and are kept: requirepass, `user` lines, the ACL file. */
#ifndef EIR_NODE_CLIENTS_ACL_STORE_H
#define EIR_NODE_CLIENTS_ACL_STORE_H

#include "base/buffer.h"
#include "base/err.h"

struct node;
struct session;

struct users {
    uint64_t requirepass_sets; /* how many of them the default user has followed */
    bool is_open_to_all;       /* and the log has said so */
};

/* At start, once the commands have their names. On false `why` (256 bytes) says what is wrong. */
bool users_open(struct node *node, char *why);
/* ACL LOAD: all or nothing. */
bool users_load(struct node *node, struct buffer *errors);
/* ACL SAVE. */
NODISCARD enum err users_save(struct node *node);
/* CONFIG REWRITE, which keeps the users too unless they have a file of their own. */
NODISCARD enum err users_rewrite_config(struct node *node, bool writes_all);
/* CONFIG SET is over, and will not be taken back. */
void users_follow_config(struct node *node);
/* Says in the log when the server has become open to all. */
void users_check_exposure(struct node *node);
/* NODE_SECURED; the session may be NULL. */
void users_certified(struct node *node, struct session *session, struct bytes names);

#endif
