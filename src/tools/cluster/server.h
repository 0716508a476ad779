/* One node of a cluster: an open connection, what it last said about itself, and requests to it. */
#ifndef EIR_TOOLS_CLUSTER_SERVER_H
#define EIR_TOOLS_CLUSTER_SERVER_H

#include "tools/client/link.h"
#include "tools/client/members.h"
#include "tools/cluster/console.h"

#define ADDRESS_TEXT_MAX (MEMBER_HOST_MAX + 8)

struct server {
    struct console *console;    /* borrowed */
    struct cli_options options; /* for the link; its texts are borrowed */
    struct cli_link link;
    bool has_no_password;           /* it has said so to our AUTH */
    int64_t database_count;         /* 0: not asked yet */
    struct member self;             /* owned */
    char address[ADDRESS_TEXT_MAX]; /* as we reach it */
    uint8_t digest[SHA1_SIZE];      /* of what it says about everybody's slots */
    size_t known_count;             /* nodes that it knows, itself included */
    size_t replica_count;           /* that others say they are */
};

/* "host:port", where the host may be an IPv6 address; false: it is something else. */
bool address_read(struct bytes text, char host[MEMBER_HOST_MAX], uint16_t *port);

/* Connects and logs in; NULL: it does not answer or let us in, which was said. The texts of
 * `options` must outlive it. */
struct server *server_create(const struct cli_options *options, struct console *console,
                             const char *host, uint16_t port);
void server_destroy(struct server *server); /* NULL is allowed */
/* Asks what it knows of the cluster; false: nothing, and that was said. `others` may be NULL; else
 * the caller ends it with members_fini. */
bool server_look(struct server *server, struct members *others);

/* One request of words, with NULL behind the last. An error reply and a lost connection are said,
 * and give NULL, false or -1. A reply is owned by the caller. */
struct resp_value *server_ask(struct server *server, ...) __attribute__((sentinel));
bool server_order(struct server *server, ...) __attribute__((sentinel));
int64_t server_count(struct server *server, ...) __attribute__((sentinel));
/* The same without a word about an error reply: the caller looks. NULL: the connection is lost. */
struct resp_value *server_try(struct server *server, size_t argc, const struct bytes *argv);
/* The same for a request that may rightly take `work_ms` more than others. */
struct resp_value *server_try_long(struct server *server, size_t argc, const struct bytes *argv,
                                   time_ms work_ms);
/* Lets the link's next request take `work_ms` more than the node is given to show that it lives. */
void server_allow(struct server *server, time_ms work_ms);
void server_say_error(struct server *server, const struct resp_value *error);

/* Where other nodes reach it: "localhost" of whoever runs this tool is another machine to them. */
struct place {
    const char *host; /* borrowed */
    uint16_t port;
};
struct place server_place(const struct server *server);

/* CLUSTER SETSLOT slot state [id] */
bool server_set_slot(struct server *server, size_t slot, const char *state, const char *id);
/* How many databases a slot has keys in. */
int64_t server_database_count(struct server *server);
/* Keys of the slot in all databases; -1: unknown, and that was said. */
int64_t server_count_keys(struct server *server, size_t slot);
/* Adds to `found` those of the slots that have keys here, in any database. False as above. */
bool server_find_keys(struct server *server, const struct slot_set *slots, struct slot_set *found);
/* What it can do is asked, not concluded from its name or version. */
bool server_knows(struct server *server, const char *command);

#endif
