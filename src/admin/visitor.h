/* What a visitor of http-port may learn of users' data. */
#ifndef EIR_ADMIN_VISITOR_H
#define EIR_ADMIN_VISITOR_H

#include "base/bytes.h"

struct acl_user;
struct catalog_entry;
struct command_entry;
struct node;

/* It borrows from the node until users change. A zeroed one has no rights. */
struct visitor {
    bool may_name_all;                /* it may learn the name of every index in the cluster */
    bool may_name_keys;               /* it may learn all hash tags and key prefixes */
    const struct acl_user *user;      /* NULL: it has no user's rights */
    const struct command_entry *list; /* FT._LIST */
};

/* `is_local`: the request has passed the status page's test for the node's own machine. `login` is
 * "user:password". An empty or a wrong one gives what a client without a password has. */
struct visitor visitor_of(struct node *node, bool is_local, struct bytes login);
/* Whether the visitor may learn the name of this index. */
bool visitor_may_name(const struct visitor *visitor, const struct catalog_entry *entry);
/* Whether visitors could use the client port without a password or a certificate: all of them, or
 * with `is_local` those on this machine. */
bool visitors_are_default_user(const struct node *node, bool is_local);

#endif
