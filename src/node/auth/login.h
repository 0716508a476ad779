/* Logins at other nodes, for replication, slot migration and the relay. */
#ifndef EIR_NODE_AUTH_LOGIN_H
#define EIR_NODE_AUTH_LOGIN_H

#include "cluster/codec/auth.h"
#include "engine/engine.h"
#include "node/core/links.h"

struct node;

enum login_purpose { LOGIN_REPLICATES, LOGIN_EXPORTS };

/* The credentials for one connection. All zero before the first login_prepare. */
struct login {
    time_ms since_ms;
    bool has_asked; /* authentication by requirepass was started */
    bool has_ticket;
    bool is_accepted; /* the peer answered AUTH with OK; set by the code that sent AUTH */
    char ticket[AUTH_TICKET_SIZE];
};

/* Obtains a login ticket for `peer` if one is needed and available. Returns false while that is
 * undecided: call again in a later turn. The wait is bounded. */
bool login_prepare(struct node *node, struct login *login, const struct node_id *peer,
                   enum login_purpose purpose);

/* Whether this node may send keys to the peer. It may not if they are protected by a password here,
 * while the peer would let anybody read them. */
bool login_may_send_keys(struct node *node, const struct login *login, const struct node_id *peer);

/* The arguments of AUTH, borrowed from the login or the configuration. An empty password means no
 * AUTH, an empty user the default one. */
struct credentials {
    const char *user;
    struct bytes password;
};
struct credentials login_credentials(const struct node *node, const struct login *login);

/* Checks the ticket with which another cluster member logs in at this node, and returns which
 * secret the ticket proves. `host` is this node. */
enum member_proof login_take_ticket(void *host, struct bytes ticket);

/* A relay sends the primary the details of each client, signed with the key of its bus link to that
 * primary (auth_sign). Login tickets would not work here, because a connection pool opens hundreds
 * of connections at once, which arrive in any order. */

/* Returns the authentication state of the bus link to `peer`, preferring the cluster secret, then
 * requirepass, then primaryauth. If there is none yet, starts an authentication round and returns
 * NULL. `asked_ms`, which must be 0 at first, limits how often rounds start. */
const struct auth *login_find_key(struct node *node, const struct node_id *peer, time_ms *asked_ms);

enum login_proof {
    LOGIN_UNPROVED,
    /* A cluster member has signed the login, but the bus is unprotected: anybody who reaches it can
     * become a member. */
    LOGIN_ON_OPEN_BUS,
    /* The signer is a member that has authenticated with the cluster secret, a password or a
     * certificate. */
    LOGIN_PROVED,
};
/* The bus link whose key has made a signature, and the credential that the key comes from. */
struct login_origin {
    connection_number link;
    enum auth_kind kind;
};
/* Finds the member that has signed `text`, in which a relaying node describes the client that it
 * passes on. `signer` and `origin` are set unless the result is LOGIN_UNPROVED. */
enum login_proof login_check_signature(struct node *node, enum auth_kind kind, struct bytes text,
                                       const uint8_t signature[SHA256_SIZE], struct node_id *signer,
                                       struct login_origin *origin);
/* Whether the link is still open, and still proves a credential that this node accepts. */
bool login_is_current(struct node *node, struct login_origin origin);

#endif
