/* What two nodes say on a hop or a subscription link, beside a client's requests and their replies.
 *
 * After the relay's introduction (relay/protocol.h) the connection is a session at the member, and
 * speaks RESP. The proxy sends *messages*: requests whose first word is no command. They get no
 * reply, and neither do the commands of a transaction, so each forwarded request has one answer.
 * The member sends *frames*: pushes, in RESP2 too. No command or script can produce a push on such
 * a session, so a client's data are never mistaken for one. */
#ifndef EIR_NODE_PROXY_PROTOCOL_H
#define EIR_NODE_PROXY_PROTOCOL_H

#include "base/buffer.h"
#include "engine/pubsub/pubsub.h"

enum hop_message_type {
    /* Gives the member the state of the client's session. A member that stopped running the hop's
     * requests, after refusing one, then runs them again. */
    HOP_STATE,
    HOP_MULTI, /* the following commands are queued */
    HOP_UNWATCH,
    HOP_SCRIPT, /* `text` is the source of a script that the member lacked */
    /* The proxy cannot supply a missing script for the next request, so the member replies
     * NOSCRIPT. */
    HOP_NO_SOURCE,
    /* HOP_TRACK to HOP_FIND_SCRIPT exist since release 0.5. An earlier release closes the hop when
     * it gets one of them, so key tracking never fails unnoticed. */
    /* Sets the hop's CLIENT TRACKING mode to `number` (bits of enum track_flag). For BCAST, each
     * such message adds the key prefix in `text`. */
    HOP_TRACK,
    HOP_CACHING, /* passes the client's CLIENT CACHING on to the member */
    /* Answers FRAME_PING. It counts as soon as it arrives, even if it is queued behind a blocked
     * request. */
    HOP_PONG,
    HOP_CONFIRM,     /* asks for an OK, which shows that earlier messages have arrived */
    HOP_FIND_SCRIPT, /* asks for the script whose digest is `text`; may get an error */
    /* The remaining messages make the connection a subscription link. */
    HOP_SUBSCRIBE, /* subscribes to `text` of `kind`, for `number` clients */
    HOP_UNSUBSCRIBE,
    HOP_SYNC, /* asks the member to echo `number` in a FRAME_SYNCED */
    HOP_MESSAGE_TYPE_COUNT
};

enum track_flag {
    TRACK_ON = 1,
    TRACK_BROADCAST = 2,
    TRACK_OPT_IN = 4,
    TRACK_OPT_OUT = 8,
    TRACK_NO_LOOP = 16,
    /* Tracking starts late on this hop, so invalidations may have been missed. The member
     * invalidates the client's whole cache with FRAME_ALL_STALE. */
    TRACK_LATE = 32,
};

enum hop_sync { HOP_SYNC_DEFAULT, HOP_SYNC_ON, HOP_SYNC_OFF };

/* The state of a client's session, as the proxy passes it to a member. It holds no password. */
struct hop_state {
    struct bytes user; /* borrowed */
    bool is_user_open; /* the user needs no password on the proxy's node */
    bool answers_ping; /* the proxy answers FRAME_PING; since release 0.5 */
    uint32_t db;
    bool is_pinned; /* the database is pinned at the proxy */
    bool is_resp3;
    bool is_no_touch;
    enum hop_sync sync;
    /* The metadata version that the member must have, because the metadata hold the shared
     * settings. */
    uint64_t version;
    /* The next fields apply to a single request, which is the client's only outstanding one. */
    bool has_slot; /* the keyless request runs only where `slot` is served */
    uint16_t slot;
    uint64_t digest; /* not 0: the member must serve exactly the slots of this digest */
    uint64_t tenure; /* for WAIT: the shard's tenure in which the awaited writes ran; otherwise 0 */
    time_ms waited_ms;
    /* If not 0, the proxy reuses this hop for another client from now on. That client has this
     * port, and the same IP address as the previous client. */
    uint16_t client_port;
};

struct hop_message {
    enum hop_message_type type;
    struct hop_state state;
    enum pubsub_kind kind;
    struct bytes text; /* borrowed */
    uint64_t number;
};

void hop_message_write(const struct hop_message *message, struct buffer *into);
/* Whether a request that is not a command is meant as a message of the proxy protocol. */
bool hop_message_is(const struct bytes *argv);
/* Returns false if the message is malformed. */
bool hop_message_read(const struct bytes *argv, uint32_t argc, struct hop_message *message);

/* The first three frame types stand in place of a reply: the request has not run, and no later
 * request runs until the next HOP_STATE. */
enum frame_type {
    /* The request has not run; in the first of consecutive such frames, `text` says why. */
    FRAME_NOT_RUN,
    /* The member has stopped waiting for a blocked request, and returns it to the proxy. If
     * `request` is not empty, the proxy retries with that instead of the original. */
    FRAME_UNBLOCKED,
    FRAME_NO_SCRIPT, /* `text` is the digest of the script that the request needs */
    /* The hop closes: no unanswered request has run or will run, and no message was lost. */
    FRAME_CLOSING,
    /* Answers the proxy's HOP_SYNC message. `text` echoes the number in that message, and `request`
     * holds the member's version of the metadata. */
    FRAME_SYNCED,
    /* Invalidates the key in `text`, which the client tracks and which has changed. This frame may
     * arrive between any two replies. */
    FRAME_STALE,
    FRAME_ALL_STALE,
    FRAME_PING, /* before the reply to a blocked request: does the proxy still read this hop? */
    FRAME_TYPE_COUNT
};

/* The text of FRAME_UNBLOCKED when a blocked request is sent back to free its connection for other
 * clients. */
#define FRAME_WHY_EVICTED                                                                          \
    BYTES("the nodes are short of connections: raise maxclients, or add nodes")

struct hop_frame {
    enum frame_type type;
    struct bytes text, request; /* borrowed */
};

static inline bool frame_is(struct bytes reply)
{
    return reply.data[0] == '>';
}

void frame_write(const struct hop_frame *frame, struct output *into);
void frame_append(const struct hop_frame *frame, struct buffer *into);
/* `reply` is one whole RESP value. Returns false if the frame is malformed. */
bool frame_read(struct bytes reply, struct hop_frame *frame);

/* A message that a subscription link brings. All of it is borrowed. */
struct published_message {
    enum pubsub_kind kind;
    struct bytes subscribed; /* the channel or pattern */
    struct bytes channel, payload;
};
bool published_message_read(struct bytes reply, struct published_message *message);

/* Adds the slots from `first` to before `end` to the digest of a set of slots. Start with the
 * digest 0, and give the longest ranges, in order. The result is never 0. */
uint64_t slots_digest_add(uint64_t digest, unsigned first, unsigned end);

#endif
