/* One cluster node: its connection, its last reported state, and requests to it. */
#ifndef EIR_TOOLS_CLUSTER_SERVER_H
#define EIR_TOOLS_CLUSTER_SERVER_H

#include "base/database_set.h"
#include "tools/client/link.h"
#include "tools/client/members.h"
#include "tools/cluster/console.h"

#define ADDRESS_TEXT_MAX (MEMBER_HOST_MAX + 8)

struct remote_node {
    struct console *console;    /* borrowed; where the tool prints its messages */
    struct cli_options options; /* the options for connecting; their strings are borrowed */
    struct cli_link link;
    bool has_no_password; /* the node has replied to AUTH that it has no password */
    bool is_quiet;        /* error replies are not printed */
    bool is_identified;   /* the node has told its id on this connection */
    bool is_other_node;   /* the node at this address has a different id than `self` records */
    /* Whether CLUSTER ADDRESSES was sent to the node, and whether the node refused it. */
    bool has_asked_inner, hides_inner;
    bool is_witness, has_told_witness;
    int64_t database_count; /* the node's number of databases; 0: it has not been asked yet */
    /* The node's databases that each keep all their keys in one slot; cached by server_pinned. */
    struct database_set pinned;
    bool has_asked_pinned, hides_pinned;
    struct member self;             /* owned; the node's own entry in CLUSTER NODES */
    char address[ADDRESS_TEXT_MAX]; /* the address at which this tool reaches the node */
    uint8_t digest[SHA1_SIZE];      /* a hash of the node's view of slot ownership */
    size_t known_count;             /* nodes that this node knows, itself included */
    size_t replica_count;           /* nodes that report this node as their primary */
};

/* Parses "host:port", where the host may be an IPv6 address. Returns false if it is malformed. */
bool address_read(struct bytes text, char host[MEMBER_HOST_MAX], uint16_t *port);

/* Connects and authenticates. On failure, prints an error and returns NULL. The strings in
 * `options` must outlive the server. */
struct remote_node *server_create(const struct cli_options *options, struct console *console,
                                  const char *host, uint16_t port);
/* server_create in two steps: the first creates the object, the second connects and logs in. */
struct remote_node *server_create_closed(const struct cli_options *options, struct console *console,
                                         const char *host, uint16_t port);
bool server_connect(struct remote_node *server, const struct cli_options *options);
/* Connects and authenticates anew. `options` are those that the server was created with. Fails if
 * another node has taken the address. */
bool server_reconnect(struct remote_node *server, const struct cli_options *options);
/* Sets this server's timeout in place of -t; 0 means the default. */
void server_set_timeout(struct remote_node *server, time_ms timeout_ms);
void server_destroy(struct remote_node *server); /* does nothing if `server` is NULL */
/* Updates the server from its CLUSTER NODES. On failure, prints an error and returns false. If
 * `others` is not NULL, it receives all entries with their inner addresses, and the caller calls
 * members_fini. The first refresh on a connection fails if `self` has another node's id. */
bool server_refresh(struct remote_node *server, struct members *others);

/* server_ask, server_command and server_count send one request, given as a NULL-terminated list of
 * strings. On an error reply or a lost connection they print an error and return NULL, false or -1.
 * The caller owns a returned reply. */
struct resp_value *server_ask(struct remote_node *server, ...) __attribute__((sentinel));
bool server_command(struct remote_node *server, ...) __attribute__((sentinel));
int64_t server_count(struct remote_node *server, ...) __attribute__((sentinel));
/* Like server_ask, but returns an error reply without printing it. NULL: the connection was
 * lost. */
struct resp_value *server_try(struct remote_node *server, size_t argc, const struct bytes *argv);
/* Like server_try, for a read-only command. If the node makes commands synchronous by default and
 * cannot run them that way now, this turns synchronous mode off for the connection. */
struct resp_value *server_try_read(struct remote_node *server, size_t argc,
                                   const struct bytes *argv);
/* Like server_try, for a request that may legitimately take `work_ms` longer. */
struct resp_value *server_try_long(struct remote_node *server, size_t argc,
                                   const struct bytes *argv, time_ms work_ms);
/* Extends the timeout of the link's next request by `work_ms`. */
void server_extend_timeout(struct remote_node *server, time_ms work_ms);
void server_print_error(struct remote_node *server, const struct resp_value *error);

/* These return a field of a map reply, or "" or 0 if the field is missing or has another type. */
const char *field_text(const struct resp_value *map, const char *field);
int64_t field_integer(const struct resp_value *map, const char *field);

/* Returns the address at which other nodes reach this node. This tool's address for it may be
 * "localhost", which means a different machine to them, or one that only clients can use. */
struct node_address server_inner_address(struct remote_node *server);
/* Asks the node at which address other nodes reach it. The host is empty if it does not say. */
struct node_address server_ask_inner_address(struct remote_node *server);

/* Sends CLUSTER SETSLOT slot state [id]. */
bool server_set_slot(struct remote_node *server, size_t slot, const char *state, const char *id);
/* Returns the node's pinned databases, as its INFO lists them. Sets `hides_pinned` if INFO cannot
 * be read, or if the node is in standalone client mode and so keeps no slots. */
const struct database_set *server_pinned(struct remote_node *server);
/* Whether this server has a database that is pinned to `slot`. */
bool server_pins_slot(struct remote_node *server, size_t slot);
/* Was the node migrating or importing the slot when it was last asked? */
bool server_has_open_slot(const struct remote_node *server, size_t slot);
/* Whether the node has a proxy-port; such a node refuses to migrate slots key by key. False also if
 * its INFO does not tell. */
bool server_has_proxy_port(struct remote_node *server);
/* Returns the number of databases that can have keys of any slot. Pinned databases may have higher
 * indexes. */
int64_t server_database_count(struct remote_node *server);
/* Returns the number of keys in database 0. This works even on a node whose commands are
 * synchronous by default, at a time when such commands cannot run. On failure, prints an error and
 * returns -1. */
int64_t server_database_size(struct remote_node *server);
/* Whether the node is a primary and not a witness. A witness looks like any primary without slots,
 * so such a node is asked for its option cluster-voter-only. */
bool server_can_own_slots(struct remote_node *server);
/* Counts the slot's keys in all databases. On failure, prints an error and returns -1. */
int64_t server_count_keys(struct remote_node *server, size_t slot);
/* Adds the keys of each of `slots`, in all databases, to `counts`, which is indexed by slot. On
 * failure, prints an error. */
bool server_count_keys_by_slot(struct remote_node *server, const struct slot_bitmap *slots,
                               size_t *counts);
/* Adds to `found` those `slots` that have keys in any database. On failure, prints an error. */
bool server_find_keys(struct remote_node *server, const struct slot_bitmap *slots,
                      struct slot_bitmap *found);
/* Asks whether the node supports a command, instead of inferring that from its name or version. */
bool server_supports(struct remote_node *server, const char *command);

#endif
