/* cluster-secret: its values (secret.c), and what they mean for links (link_auth.c). */
#ifndef EIR_NODE_AUTH_SECRET_H
#define EIR_NODE_AUTH_SECRET_H

#include "cluster/codec/auth.h"
#include "node/core/links.h"

/* A caller that does not require the secret itself talks at once: two round trips of that. It also
 * bounds the answers to one that asks for round after round, and does not read. */
#define SECRET_EARLY_MAX (256 * KIB)

#define SECRET_ROUND_MS 10000 /* a round that takes longer has failed */

struct secret {
    struct authenticator authenticator;
    struct authenticator password; /* requirepass, as secret_password last saw it */
    uint64_t version;              /* counts changes of the values */
    bool is_reading;               /* the file, beside the loop */
    time_ms read_ms;               /* not again before */
    const char *trouble;           /* with the file, as last logged; static */
    uint64_t file_name;            /* a checksum of the name that the values came from */
    time_ms warned_ms;
};

/* Of a link of the bus, from when the secret first matters to it. */
struct link_secret {
    struct auth proof;
    uint64_t version;    /* of the values that the last round was begun for */
    time_ms due_ms;      /* unproved, unless a round has ended well by then; 0: none is awaited */
    struct buffer early; /* messages that wait for that: from it, */
    struct buffer late;  /* and for it */
    struct auth password;
    uint8_t password_used[SHA256_SIZE]; /* by the last round of that */
};

/* ---- secret.c ---- */

/* Takes the values that the options give, at the start and for CONFIG SET. NULL, or why not
 * (static); nothing has changed then. */
const char *secret_configure(struct node *node);
/* Looks at cluster-secret-file now and then. */
void secret_watch(struct node *node);
/* The prover of the requirepass that is set now; it holds no value if there is none. */
struct authenticator *secret_password(struct node *node);

/* ---- link_auth.c ---- */

/* Nothing but proofs may go over it, either way. */
bool secret_bars(const struct node *node, const struct link *link);
/* Begins a round where one is due. False: the link must go. */
bool secret_tend(struct node *node, struct link *link);
/* A message of cluster/codec/auth.h, and any other one while the link is barred. False: it must go.
 */
bool secret_receive(struct node *node, struct link *link, struct bytes message);
/* A message for a link that is barred. */
void secret_keep(struct node *node, struct link *link, struct bytes message);
/* When it no longer is: those go out, and what came meanwhile is the caller's. */
struct buffer secret_release(struct node *node, struct link *link);
/* Is the sender of a message another node than the one that has proved itself there? */
bool secret_is_other(const struct link *link, const struct node_id *sender);
/* The link is released. */
void secret_forget(struct link *link);
size_t secret_count_unproved(const struct node *node);

/* The link's proof of this kind if it holds for the present values, else NULL. */
struct auth *secret_proved(struct node *node, struct link *link, enum auth_kind kind);
/* Whether a round of either kind is under way or due on a link that we opened. The first
 * release never answers one, so only peers with EIR_CAN_LOGIN count. */
bool secret_is_proving(const struct node *node, const struct link *link);
/* Begins a round for requirepass on such a link, whose peer must have EIR_CAN_LOGIN. */
void secret_prove_password(struct node *node, struct link *link);

extern const struct service secret_service;

#endif
