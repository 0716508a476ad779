/* The commands of the Sentinel port: their rows, and what the files that hold them share. */
#ifndef EIR_NODE_SENTINEL_INTERNAL_H
#define EIR_NODE_SENTINEL_INTERNAL_H

#include "node/sentinel/client.h"

#define SHOWN_MAX 128 /* the most bytes of a client's argument that an error quotes */
/* Expands to the length and pointer for "%.*s", to quote a client's argument in an error. */
#define SHOWN(word) (int)MIN((word).size, SHOWN_MAX), (word).data

struct sentinel_command;

struct sentinel_call {
    struct sentinel *sentinel;
    struct sentinel_client *client;
    struct resp_writer *writer;
    const struct sentinel_command *command; /* the command table's row for argv[0] */
    const struct bytes *argv;
    uint32_t argc;
    enum client_state state; /* the client's state after the command; CLIENT_IDLE by default */
};

enum sentinel_command_flag {
    BEFORE_AUTH = 1,
    WHILE_SUBSCRIBED = 2, /* the command is allowed to a RESP2 client with subscriptions */
    NEEDS_PRIMARY = 4,    /* the command waits briefly if this node has no primary to report */
};

/* A command of the Sentinel port. An array of these ends with an entry that has no name. */
struct sentinel_command {
    const char *name;
    void (*run)(struct sentinel_call *call); /* the handler; NULL if a subcommand is required */
    int arity; /* the command's number of words; -N means at least N */
    unsigned flags;
    const struct sentinel_command *subcommands;
};

static inline struct record_context sentinel_context(const struct sentinel *sentinel,
                                                     const struct sentinel_client *client)
{
    return (struct record_context){ &sentinel->monitor, sentinel->name, &client->reader,
                                    sentinel->now_ms };
}

static inline bool client_is_over_output(const struct sentinel_client *client)
{
    return client->writer.output->size > SENTINEL_OUTPUT_MAX;
}

/* Whether the client has given the password that is in force now. */
static inline bool client_knows_password(const struct sentinel *sentinel,
                                         const struct sentinel_client *client)
{
    if (sentinel->password.size == 0 || !client->has_given_password) return false;
    uint8_t digest[SHA256_SIZE];
    sha256(sentinel->password, digest);
    return digest_equal(digest, client->password_digest, SHA256_SIZE);
}

/* The subcommands of SENTINEL (commands.c). */
extern const struct sentinel_command sentinel_subcommands[];
void sentinel_run_help(struct sentinel_call *call);
void sentinel_refuse_change(struct sentinel_call *call);

/* The table of the Sentinel port's commands (connection.c). */
extern const struct sentinel_command sentinel_commands[];

/* INFO on the Sentinel port (info.c). */
void sentinel_run_info(struct sentinel_call *call);

/* SUBSCRIBE and UNSUBSCRIBE, and their forms for patterns (subscriptions.c). */
void sentinel_run_subscribe(struct sentinel_call *call);
void sentinel_run_psubscribe(struct sentinel_call *call);
void sentinel_run_unsubscribe(struct sentinel_call *call);
void sentinel_run_punsubscribe(struct sentinel_call *call);

#endif
