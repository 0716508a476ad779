/* A client of the Sentinel port: requests in, replies and messages out (pure).
 *
 * It is no session of the engine, and shares no command, user or channel with the client port. So
 * it cannot reach data, and is answered while the node loads or runs a script. */
#ifndef EIR_NODE_SENTINEL_CLIENT_H
#define EIR_NODE_SENTINEL_CLIENT_H

#include "base/digest.h"
#include "node/sentinel/records.h"
#include "resp/request.h"

/* The limits of one client. For scale: a request to a Sentinel has a few dozen bytes, and the
 * description of a node in a reply about 700. */
#define SENTINEL_INPUT_MAX (64 * KIB) /* bytes of requests that have not run */
/* The limit on a Sentinel client's unread replies, in bytes. The last reply may go beyond it. */
#define SENTINEL_OUTPUT_MAX (256 * KIB)
/* A client's limit of subscriptions. It is enough for all of the about 45 channels of Valkey's
 * Sentinel. */
#define SENTINEL_SUBSCRIPTIONS_MAX 64
#define SENTINEL_TEXT_MAX          128 /* longest channel, pattern or client name, in bytes */

struct node_measures;

/* CONFIG RESETSTAT resets these counters. */
struct sentinel_counters {
    uint64_t connections;
    uint64_t rejected; /* connections refused by the connection limit or by protected mode */
    uint64_t dropped;  /* clients closed for exceeding the limit of input or output */
    uint64_t commands;
    uint64_t wrong_passwords;
    uint64_t unanswered; /* requests for the primary while this node could name none */
    uint64_t failovers;  /* how many SENTINEL FAILOVER commands were accepted */
};

/* The state that all clients of sentinel-port share. Its strings are borrowed, and the Sentinel
 * service sets them again before each use. */
struct sentinel {
    struct monitor monitor;
    const char *name;
    struct bytes password; /* the value of sentinel-password; empty if it is not set */
    time_ms now_ms;
    time_ms failover_until_ms; /* the deadline of a SENTINEL FAILOVER under way; 0: none */
    uint64_t failover_epoch;   /* the primary's config epoch when SENTINEL FAILOVER was received */
    uint64_t last_client_id;
    struct sentinel_counters counters;
    /* The following fields serve only for the output of INFO on the Sentinel port. */
    unsigned client_count;
    uint16_t port;
    time_ms started_ms;
    /* Gets the process's memory and CPU use. This callback may be NULL. */
    void (*measure)(struct node_measures *measures);
};

struct sentinel_subscription;

struct sentinel_client {
    uint64_t id;
    struct sentinel_reader reader;
    struct resp_writer writer;
    struct buffer input;
    struct request_parser parser;
    bool is_authenticated;
    bool has_given_password;
    uint8_t password_digest[SHA256_SIZE]; /* the SHA-256 of the password that the client gave */
    char name[SENTINEL_TEXT_MAX + 1];
    struct sentinel_subscription *subscriptions; /* owned; an array of `subscription_count` items */
    unsigned subscription_count;
    bool has_subscribed_in_doubt;
    struct node_id successor; /* the replica to promote; valid in the state CLIENT_WANTS_FAILOVER */
};

/* Why sentinel_client_run has returned. */
enum client_state {
    CLIENT_IDLE, /* all of the client's complete requests have been answered */
    /* The client waits until a primary can be named, or until sentinel_wait_ends_ms. */
    CLIENT_WAITS,
    /* The client has sent SENTINEL FAILOVER. The caller must start the failover, call
     * sentinel_failover_reply, and run the client again. */
    CLIENT_WANTS_FAILOVER,
    CLIENT_CLOSES,     /* the connection closes once its output is sent */
    CLIENT_IS_DROPPED, /* close the client at once */
};

/* Initializes a client of the Sentinel port. `output` is borrowed as long as the client exists. */
void sentinel_client_init(struct sentinel *sentinel, struct sentinel_client *client,
                          const struct sentinel_reader *reader, struct output *output);
void sentinel_client_fini(struct sentinel_client *client);
/* Buffers a client's input for sentinel_client_run. Returns false if there is too much input; the
 * client must then be closed. */
bool sentinel_client_feed(struct sentinel *sentinel, struct sentinel_client *client,
                          struct bytes bytes);
enum client_state sentinel_client_run(struct sentinel *sentinel, struct sentinel_client *client);

static inline time_ms sentinel_wait_ends_ms(const struct sentinel *sentinel)
{
    return sentinel->monitor.doubt_since_ms + SENTINEL_DOUBT_WAIT_MS;
}

/* Answers SENTINEL FAILOVER (commands.c). `error` is why the cluster has refused the order, or
 * NULL. */
void sentinel_failover_reply(struct sentinel *sentinel, struct sentinel_client *client,
                             const char *error);

/* Writes the messages that the client has subscribed to (subscriptions.c). Returns false if the
 * client must be closed. */
bool sentinel_client_publish(struct sentinel *sentinel, struct sentinel_client *client,
                             const struct sentinel_event *events, size_t count);

#endif
