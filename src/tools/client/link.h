/* The cli's connection to one server, and what is known about it. */
#ifndef EIR_TOOLS_CLIENT_LINK_H
#define EIR_TOOLS_CLIENT_LINK_H

#include "resp/read.h"
#include "tools/client/context.h"
#include "tools/client/members.h"
#include "tools/client/options.h"

struct cli_link {
    const struct cli_options *options;
    struct channel channel;
    struct resp_reader *reader; /* owned while connected */
    char *host;                 /* owned; differs from the options after a redirect */
    uint16_t port;
    const char *socket_path; /* borrowed; NULL: host and port count */
    /* What every new connection is set up with: the options, until commands change it. */
    struct buffer login; /* the AUTH request; empty: none */
    int database;
    int protocol;
    time_ms timeout_ms;  /* of connecting; 0: none */
    time_ms patience_ms; /* of a new connection, see struct channel */
    bool is_refused;     /* the last cli_link_open failed because the server refused that setup */
    bool is_in_transaction;
    bool is_watching;
    struct cli_queue queue;
    int database_after_exec;
    bool has_lost_transaction; /* a connection ended with MULTI or WATCH in force */
    bool has_lost_command;     /* one could not be sent, or its reply never came */
    bool must_stop;            /* further input would not run where or as whom it was meant to */
    struct members peers;      /* owned: the nodes of the cluster, see peers.h */
    bool is_at_prompt;      /* a person can press Ctrl-C and go on */
    uint64_t subscribed[3]; /* see listen.h */
    bool is_debugging;      /* a script stands still on the other side, see debug.h */
    bool has_asked_for_view; /* on this connection */
    bool has_answered;      /* this server, at least once */
    bool is_quiet;          /* says nothing about connections that fail: somebody tries again */
    char reason[100];       /* see cli_link_reason */
};

void cli_link_init(struct cli_link *link, const struct cli_options *options);
void cli_link_fini(struct cli_link *link);

/* Connects, and does what the options ask for: AUTH, HELLO, SELECT. Says on standard error what
 * failed. A refused AUTH or SELECT leaves it closed. */
NODISCARD enum err cli_link_open(struct cli_link *link);
/* Whom later connections log in as; NULL: whom the options name. */
void cli_link_set_login(struct cli_link *link, const struct cli_login *login);
/* A SELECT inside MULTI fails only at EXEC, and the commands after it run all the same. So this
 * asks on a second connection. True, and said: the server has no such database. */
bool cli_link_lacks_database(const struct cli_link *link, int64_t database);
/* Before a request: connects if there is no connection, or if the server has ended it meanwhile.
 * What fails later may have been done by the server, so it is never sent again. */
NODISCARD enum err cli_link_refresh(struct cli_link *link);
/* What the failure of a function below means to a person: a few words, borrowed. */
const char *cli_link_reason(struct cli_link *link, enum err err);
void cli_link_close(struct cli_link *link);
/* From now on another server, not connected yet. */
void cli_link_move(struct cli_link *link, const char *host, uint16_t port);

NODISCARD enum err cli_link_send(struct cli_link *link, size_t argc, const struct bytes *argv);
/* The next value that has come already, owned by the caller, for who feeds the reader himself. */
enum resp_result cli_link_take(struct cli_link *link, struct resp_value **value);
/* The next reply or push, owned by the caller. */
NODISCARD enum err cli_link_read(struct cli_link *link, struct resp_value **value);
/* The next reply; pushes before it are dropped. */
NODISCARD enum err cli_link_read_reply(struct cli_link *link, struct resp_value **value);
/* One request and its reply. */
NODISCARD enum err cli_link_ask(struct cli_link *link, size_t argc, const struct bytes *argv,
                                struct resp_value **value);
/* True if the reply denies that there is a cluster, and the server has then been asked for the
 * cluster's view: in standalone client mode, the request gets its answer when it is sent again. */
bool cli_link_asks_for_view(struct cli_link *link, const struct resp_value *reply);
/* cli_link_ask for work that goes on as long as somebody looks: a server that answered before and
 * is gone is waited for, with a line that says so. */
NODISCARD enum err cli_link_ask_patiently(struct cli_link *link, size_t argc,
                                          const struct bytes *argv, struct resp_value **value);

#endif
