/* Logins at other nodes, for replication and for slot migration. */
#ifndef EIR_NODE_AUTH_LOGIN_H
#define EIR_NODE_AUTH_LOGIN_H

#include "cluster/codec/auth.h"
#include "engine/engine.h"

struct node;

enum login_purpose { LOGIN_REPLICATES, LOGIN_EXPORTS };

/* The credentials for one connection. All zero before the first login_prepare. */
struct login {
    time_ms since_ms;
    bool has_asked; /* a round for requirepass was started */
    bool has_ticket;
    char ticket[AUTH_TICKET_SIZE];
};

/* Obtains a ticket for `peer` if one is needed and available. Returns false while that is
 * undecided: call again in a later turn. The wait is bounded. */
bool login_prepare(struct node *node, struct login *login, const struct node_id *peer,
                   enum login_purpose purpose);

/* The arguments of AUTH, borrowed from the login or the configuration. An empty password means no
 * AUTH, an empty user the default one. */
struct credentials {
    const char *user;
    struct bytes password;
};
struct credentials login_credentials(const struct node *node, const struct login *login);

/* On the receiving node: which secret a ticket proves. `host` is the node. */
enum member_proof login_take_ticket(void *host, struct bytes ticket);

#endif
