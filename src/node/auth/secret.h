/* The cluster secret: its values (secret.c) and the authentication of bus links (link_auth.c). */
#ifndef EIR_NODE_AUTH_SECRET_H
#define EIR_NODE_AUTH_SECRET_H

#include "cluster/codec/auth.h"
#include "node/core/links.h"

/* The most bytes queued for a bus link before it is authenticated. A peer that needs no cluster
 * secret sends messages at once, so there is room for two round trips of them. The limit also
 * bounds the replies to a peer that keeps asking to authenticate and never reads. */
#define SECRET_EARLY_MAX (256 * KIB)

#define SECRET_ROUND_MS 10000 /* an authentication round that takes longer has failed */

struct secret {
    struct authenticator authenticator;
    /* Proves requirepass on bus links; holds the value that the option had at the last use. */
    struct authenticator password;
    /* Proves to peers on the bus that this node knows primaryauth. It is made from the value that
     * primaryauth had when it was last used. */
    struct authenticator primaryauth;
    uint64_t version;    /* counts changes of the cluster secret */
    bool is_reading;     /* a background job is reading cluster-secret-file */
    time_ms read_ms;     /* when cluster-secret-file may be read again */
    const char *trouble; /* the last logged error about cluster-secret-file; static */
    uint64_t file_name;  /* checksum of the path in cluster-secret-file */
    time_ms warned_ms;
};

/* The state of authenticating a bus link with one password, either requirepass or primaryauth. */
struct password_round {
    struct auth proof;
    uint8_t used[SHA256_SIZE]; /* digest of the password in the last authentication */
};

/* The authentication state of a bus link, allocated when it is first needed. */
struct link_secret {
    struct auth proof;
    bool was_asked;      /* the peer has sent a message to authenticate by the secret */
    uint64_t version;    /* the version of the cluster secret when the last authentication began */
    time_ms awaited_ms;  /* since when authentication has been pending; 0: it is not */
    struct buffer early; /* received bus messages, held back until the link is authenticated */
    struct buffer late;  /* messages to send that wait for authentication */
    struct password_round password, primaryauth;
};

/* ---- secret.c ---- */

/* Takes the cluster secrets from the configuration, at startup and for CONFIG SET. Returns NULL, or
 * a static error text, in which case nothing has changed. */
const char *secret_configure(struct node *node);
/* Reads cluster-secret-file again when that is due. */
void secret_watch(struct node *node);
/* Returns the authenticator for the current requirepass or primaryauth. With an empty requirepass
 * it has no secret to prove. An empty primaryauth still counts as a secret, because relay and proxy
 * need a key for the link even where members have no password. */
struct authenticator *secret_password(struct node *node, enum auth_kind kind);

/* ---- link_auth.c ---- */

/* True while only authentication messages may pass over the link, in either direction. */
bool secret_blocks(const struct node *node, const struct link *link);
/* Starts an authentication round if one is due, and checks its deadline. Returns false if the link
 * must close. */
bool secret_check_link(struct node *node, struct link *link);
/* Handles a received message of an authentication by the cluster secret or a password. Returns
 * false if the link must close. */
bool secret_receive(struct node *node, struct link *link, struct bytes message);
/* Sends the authentication messages in `out` on the link, and releases `out`. */
void secret_send(struct node *node, struct link *link, struct buffer *out);

/* The following functions manage the message queues of a bus link that waits for authentication or
 * admission (admission.h). */
bool secret_has_room(const struct link *link, size_t size);
bool secret_has_waiting(const struct link *link);
/* Queues a received message until its bus link is authenticated and admitted. Returns false if the
 * link must close. */
bool secret_defer(struct node *node, struct link *link, struct bytes message);
/* Queues an outgoing message until its bus link is authenticated and admitted. */
void secret_queue(struct node *node, struct link *link, struct bytes message);
/* Releases the messages that waited for the link's authentication: sends the outgoing ones, and
 * returns the received ones. The caller owns the buffer. */
struct buffer secret_unblock(struct node *node, struct link *link);

/* Whether a message's sender differs from the node that authenticated on this link. */
bool secret_is_other_sender(const struct link *link, const struct node_id *sender);
/* Frees the link's authentication state. */
void secret_forget(struct link *link);
size_t secret_count_unproved(const struct node *node);

/* Returns the link's authentication state of `kind` if the link has authenticated with secrets that
 * are still current; else NULL. */
struct auth *secret_proved(struct node *node, struct link *link, enum auth_kind kind);
/* Whether this node is proving, or about to prove, the cluster secret or requirepass on an outbound
 * link. False for Valkey, which would never answer. */
bool secret_is_proving(const struct node *node, const struct link *link);
/* Starts to prove to the peer of an outbound bus link that this node knows a password. The peer
 * must run Eir. */
void secret_prove_password(struct node *node, struct link *link, enum auth_kind kind);

extern const struct service secret_service;

#endif
