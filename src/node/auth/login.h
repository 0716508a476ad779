/* Logins at other nodes, for replication, slot migration and the relay. */
#ifndef EIR_NODE_AUTH_LOGIN_H
#define EIR_NODE_AUTH_LOGIN_H

#include "cluster/codec/auth.h"
#include "engine/engine.h"

struct node;

enum login_purpose { LOGIN_REPLICATES, LOGIN_EXPORTS };

/* The credentials for one connection. All zero before the first login_prepare. */
struct login {
    time_ms since_ms;
    bool has_asked; /* authentication by requirepass was started */
    bool has_ticket;
    bool is_accepted; /* set by the caller: AUTH was answered with OK */
    char ticket[AUTH_TICKET_SIZE];
};

/* Obtains a login ticket for `peer` if one is needed and available. Returns false while that is
 * undecided: call again in a later turn. The wait is bounded. */
bool login_prepare(struct node *node, struct login *login, const struct node_id *peer,
                   enum login_purpose purpose);

/* Whether data may be sent to a peer that has accepted the connection. False if this node demands a
 * password of its clients, and the peer would show the data to anybody. */
bool login_may_send_keys(struct node *node, const struct login *login, const struct node_id *peer);

/* The arguments of AUTH, borrowed from the login or the configuration. An empty password means no
 * AUTH, an empty user the default one. */
struct credentials {
    const char *user;
    struct bytes password;
};
struct credentials login_credentials(const struct node *node, const struct login *login);

/* On the receiving node: which secret a member's login ticket proves. `host` is the node. */
enum member_proof login_take_ticket(void *host, struct bytes ticket);

/* A relay sends the primary the details of each client, signed with the key of its bus link to that
 * primary (auth_sign). Login tickets would not work here, because a connection pool opens hundreds
 * of connections at once, which arrive in any order. */

/* Returns the authentication of the bus link to `peer`: by the secret, else by requirepass, else by
 * primaryauth. NULL while there is none; a round is started then, and `asked_ms` (0 at first)
 * spaces the rounds. */
const struct auth *login_find_key(struct node *node, const struct node_id *peer, time_ms *asked_ms);

enum login_proof {
    LOGIN_UNPROVED,
    /* The signature is a member's, but anybody who reaches the bus can become a member. */
    LOGIN_ON_OPEN_BUS,
    LOGIN_PROVED, /* a member that has proved the secret, a password or a certificate */
};
/* Finds the member that has signed `text`, in which a relaying node describes the client that it
 * passes on. `signer` is set unless the result is LOGIN_UNPROVED. */
enum login_proof login_check_signature(struct node *node, enum auth_kind kind, struct bytes text,
                                       const uint8_t signature[SHA256_SIZE],
                                       struct node_id *signer);

#endif
