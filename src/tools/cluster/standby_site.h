/* One site of a pair, reached at one address, and the CLUSTER STANDBY commands. */
#ifndef EIR_TOOLS_CLUSTER_STANDBY_SITE_H
#define EIR_TOOLS_CLUSTER_STANDBY_SITE_H

#include "tools/cluster/view.h"

#define SITE_PAIR_SIZE 40
#define SITE_POLL_US   50000
#define SITE_CHECK_MS  5000 /* a node answers CLUSTER STANDBY CHECK within this time */

enum site_role { SITE_UNKNOWN, SITE_NONE, SITE_ACTIVE, SITE_YIELDING, SITE_STANDBY };

struct site_status {
    enum site_role role;           /* SITE_UNKNOWN: the node has not told it */
    char pair[SITE_PAIR_SIZE + 1]; /* a secret between the sites, which is never printed */
    int64_t generation;
    time_ms wall_ms;            /* the node's clock */
    char host[MEMBER_HOST_MAX]; /* where this site reaches the other */
    uint16_t port;
    uint64_t received_bytes; /* by a standby's primary whose link is up; otherwise 0 */
    bool is_stopped;         /* the node's shard has stopped at the standby */
};

struct remote_site {
    struct console *console; /* borrowed */
    struct console muted;    /* for the connection, whose loss is no error once it was open */
    struct cli_options options;
    struct remote_node *server; /* owned */
    struct members members;     /* owned */
    struct site_status status;  /* as of site_open */
    bool is_outcome_watched;    /* a change without an answer is no error yet */
};

/* Connects with `site->options`, and reads the members and the status. On failure, prints an error.
 * Call site_close in any case. */
bool site_open(struct remote_site *site, const char *host, uint16_t port);
void site_close(struct remote_site *site);
bool site_has_member(const struct remote_site *site, const char *id);

const char *site_role_text(enum site_role role);
struct site_status site_status_of(struct remote_node *server);
/* Asks for the present status, on a new connection if need be. Prints nothing. */
struct site_status site_poll(struct remote_site *site);

/* What a node has found at an address of the other site. */
struct site_probe {
    enum site_role role; /* SITE_UNKNOWN: see `error` */
    char id[MEMBER_ID_SIZE + 1];
    char error[512];
};
/* Sends CLUSTER STANDBY CHECK, and waits for the node's timeout plus `work_ms`. */
struct site_probe site_probe(struct remote_node *from, struct node_address address,
                             time_ms work_ms);
/* Whether `from` can log in at the address, and finds a node of `to`. If not, prints an error. */
bool site_is_reached(const struct remote_site *to, struct node_address address,
                     struct remote_node *from);

enum site_outcome { SITE_CHANGED, SITE_REFUSED, SITE_UNCERTAIN };
/* Sends CLUSTER STANDBY with up to five more words, and repeats it for --cluster-timeout while the
 * cluster cannot commit. Prints why it did not succeed. */
enum site_outcome site_change(struct remote_site *site, ...) __attribute__((sentinel));

/* A wait of at most --cluster-timeout. */
struct site_wait {
    struct console *console;
    time_ms until_ms, report_ms;
};
struct site_wait site_wait_begin(const struct remote_site *site);
/* Pauses before the next poll, and now and then says why. Returns false when the time is up. */
bool site_wait_more(struct site_wait *wait, const char *address, const char *why);
/* Waits until the nodes of the view that still answer have learnt of a committed role. */
void site_await_role(const struct remote_site *site, struct view *view, enum site_role role);

#endif
