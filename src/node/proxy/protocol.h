/* The control protocol between a proxy and a member. It runs on hops (connections that carry
 * forwarded requests and their replies) and on the proxy's subscription links.
 *
 * After the handshake of relay/protocol.h, the connection is a session at the member, and speaks
 * RESP. The proxy sends *messages*: requests whose first word is no command. They get no reply, and
 * neither do the commands of a transaction, so each forwarded request has one answer. The member
 * sends *frames*: RESP pushes, in RESP2 too. No command or script can produce a push on such a
 * session, so a client's data are never mistaken for a frame. */
#ifndef EIR_NODE_PROXY_PROTOCOL_H
#define EIR_NODE_PROXY_PROTOCOL_H

#include "base/buffer.h"
#include "engine/pubsub/pubsub.h"

enum hop_message_type {
    /* Gives the member the state of the client's session. After refusing a request, a member runs
     * no further requests from that proxy connection until it gets this message. */
    HOP_STATE,
    HOP_MULTI, /* begins a transaction: the receiving node queues the commands that follow */
    HOP_UNWATCH,
    HOP_SCRIPT, /* supplies a script that the receiving node lacked; `text` is its source code */
    /* The proxy cannot supply the script that the next request needs. If the receiving node lacks
     * that script, it replies NOSCRIPT. */
    HOP_NO_SOURCE,
    /* Sets the hop's CLIENT TRACKING mode to `number` (bits of enum track_flag). For BCAST, each
     * such message adds the key prefix in `text`. */
    HOP_TRACK,
    HOP_CACHING, /* passes a client's CLIENT CACHING from the proxy to the serving node */
    /* The proxy's answer to FRAME_PING. The member takes it as a sign of life as soon as it
     * arrives, even if it is queued behind a blocked request. */
    HOP_PONG,
    HOP_CONFIRM,     /* asks for an OK, which shows that earlier messages have arrived */
    HOP_FIND_SCRIPT, /* asks for the script with the SHA1 in `text`; the reply may be an error */
    /* A proxy's connection that sends one of the message types below becomes a subscription link,
     * which carries Pub/Sub messages. */
    /* Subscribes to the channel or pattern `text` on behalf of `number` clients. `kind` is the kind
     * of subscription. */
    HOP_SUBSCRIBE,
    HOP_UNSUBSCRIBE,
    HOP_SYNC, /* a round trip: the receiving node sends `number` back in a FRAME_SYNCED */
    HOP_MESSAGE_TYPE_COUNT
};

enum track_flag {
    TRACK_ON = 1,
    TRACK_BROADCAST = 2,
    TRACK_OPT_IN = 4,
    TRACK_OPT_OUT = 8,
    TRACK_NO_LOOP = 16,
    /* CLIENT TRACKING starts late on this connection from the proxy, so the client may have missed
     * invalidations. The receiving node invalidates the client's whole cache with
     * FRAME_ALL_STALE. */
    TRACK_LATE = 32,
};

enum hop_sync { HOP_SYNC_DEFAULT, HOP_SYNC_ON, HOP_SYNC_OFF };

/* The state of a client's session, as the proxy passes it to a member. It holds no password. */
struct hop_state {
    struct bytes user; /* borrowed; the name of the client's ACL user */
    bool is_user_open; /* the user needs no password on the proxy's node */
    bool answers_ping; /* the proxy answers FRAME_PING */
    uint32_t db;
    bool is_pinned; /* the proxy's node has `db` in its cluster-pinned-databases */
    bool is_resp3;
    bool is_no_touch;
    enum client_library library;
    /* Since release 0.6: the next request is a part of a gather (gather.h). */
    bool is_part;
    bool is_of_node;     /* the part is of no client, so `user` means nothing */
    bool is_shared;      /* other parts may follow on the hop, so this one must not yield */
    bool is_for_replica; /* the requests are reads, and the member is taken for a replica */
    enum hop_sync sync;
    /* The metadata version that a member needs before it runs the forwarded requests, because the
     * metadata hold the settings that all nodes share. */
    uint64_t version;
    /* The next fields apply to a single request, which is the client's only outstanding one. */
    bool has_slot; /* the request has no keys, but may run only on a node that serves `slot` */
    uint16_t slot;
    /* A digest of a set of slots. Unless it is 0, the request runs only if the member serves
     * exactly those slots. */
    uint64_t digest;
    /* For WAIT, identifies the tenure (one process's time as the shard's primary) in which the
     * awaited writes ran; otherwise 0. */
    uint64_t tenure;
    time_ms waited_ms;
    /* If not 0, the port of a new client for which the proxy reuses this connection from now on.
     * The new client has the same IP address as the previous one. */
    uint16_t client_port;
};

struct hop_message {
    enum hop_message_type type;
    struct hop_state state;
    enum pubsub_kind kind;
    struct bytes text; /* borrowed; a script, digest, prefix or channel, depending on `type` */
    uint64_t number;
};

void hop_message_write(const struct hop_message *message, struct buffer *into);
/* Whether a request that is not a command is meant as a message of the proxy protocol. */
bool hop_message_is(const struct bytes *argv);
/* Parses a message of the proxy protocol from a request's arguments. False: it is malformed. */
bool hop_message_read(const struct bytes *argv, uint32_t argc, struct hop_message *message);

/* The types of the control frames that a member sends to a proxy. The first three replace a reply:
 * the request has not run, and no later request runs until the proxy sends the session's state
 * again (HOP_STATE). */
enum frame_type {
    /* The request has not run; in the first of consecutive such frames, `text` says why. */
    FRAME_NOT_RUN,
    /* The member has stopped waiting for a blocked request, and returns it to the proxy. If
     * `request` is not empty, the proxy retries with that instead of the original. */
    FRAME_UNBLOCKED,
    FRAME_NO_SCRIPT, /* `text` is the digest of the script that the request needs */
    /* The member is closing its connection from the proxy. No unanswered request has run or will
     * run, and no message was lost. */
    FRAME_CLOSING,
    /* Answers the proxy's HOP_SYNC message. `text` echoes the number in that message, and `request`
     * holds the member's version of the metadata. */
    FRAME_SYNCED,
    /* Invalidates the key in `text`, which the client tracks and which has changed. This frame may
     * arrive between any two replies. */
    FRAME_STALE,
    FRAME_ALL_STALE,
    /* Sent before the reply to a blocked request, to check that the proxy still reads this
     * connection. */
    FRAME_PING,
    FRAME_TYPE_COUNT
};

/* The text of FRAME_UNBLOCKED when a blocked request is sent back to free its connection for other
 * clients. */
#define FRAME_WHY_EVICTED                                                                          \
    BYTES("the nodes are short of connections: raise maxclients, or add nodes")

/* The text of FRAME_NOT_RUN for a part that has not ended in one slice on a shared hop. */
#define FRAME_WHY_SLOW BYTES("slow")

/* The same for a part that a replica leaves to its primary only because of its index. */
#define FRAME_WHY_INDEX BYTES("index")

struct hop_frame {
    enum frame_type type;
    struct bytes text, request; /* borrowed; their meaning depends on the frame's `type` */
};

static inline bool frame_is(struct bytes reply)
{
    return reply.data[0] == '>';
}

static inline bool frame_is_redirect(struct bytes text)
{
    return bytes_starts_with(text, BYTES("MOVED ")) || bytes_starts_with(text, BYTES("ASK "));
}

void frame_write(const struct hop_frame *frame, struct output *into);
void frame_append(const struct hop_frame *frame, struct buffer *into);
/* Parses `reply`, one whole RESP value, into `frame`. Returns false if the reply is malformed. */
bool frame_read(struct bytes reply, struct hop_frame *frame);

/* A message that a subscription link brings. All of it is borrowed. */
struct published_message {
    enum pubsub_kind kind;
    struct bytes subscribed; /* the subscribed channel or pattern that the message matched */
    struct bytes channel, payload;
};
bool published_message_read(struct bytes reply, struct published_message *message);

/* Adds the slots from `first` to before `end` to the digest of a set of slots. Start with the
 * digest 0, and give the longest ranges, in order. The result is never 0. */
uint64_t slots_digest_add(uint64_t digest, unsigned first, unsigned end);

#endif
