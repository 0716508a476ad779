/* Who listens to which channel. Three spaces of names: channels, patterns, shard channels. */
#ifndef EIR_ENGINE_PUBSUB_PUBSUB_H
#define EIR_ENGINE_PUBSUB_PUBSUB_H

#include "base/list.h"
#include "base/table.h"
#include "engine/session.h"

enum pubsub_kind { PUBSUB_CHANNEL, PUBSUB_PATTERN, PUBSUB_SHARD, PUBSUB_KIND_COUNT };

struct channel;

struct pubsub_space {
    struct table *channels;      /* struct channel by name; owned with its entries */
    struct table *subscriptions; /* struct subscription by session and name; the same */
    struct list order;           /* channels, oldest first: patterns are walked */
    size_t count;                /* channels */
};

struct publication_record {
    bool is_sharded;
    size_t offset;
    size_t channel_size;
    size_t payload_size;
};

struct pubsub {
    struct pubsub_space spaces[PUBSUB_KIND_COUNT];
    struct table_rules channel_rules;
    struct table_rules subscription_rules;
    size_t client_count; /* sessions with at least one subscription */
    size_t fed_count;    /* subscriptions of sessions with ORIGIN_FEED */
    size_t proxied_count; /* and of those with ORIGIN_PROXY_PORT */
    void (*on_proxied_count)(void *host, const struct channel *channel);
    void *host;
    /* What the bus must carry. */
    struct publication_record *publications; /* owned */
    size_t publication_count;
    size_t publication_first; /* as `first` and `held` of struct propagation_list */
    size_t publications_held;
    size_t publication_capacity;
    struct buffer publication_bytes;
};

/* Of one space; gone with its last subscriber. */
struct channel {
    struct list subscribers; /* of struct subscription, in the order they came */
    struct list_link order;
    size_t subscriber_count;
    size_t feed_count; /* of those, the sessions with ORIGIN_FEED */
    size_t proxied_count; /* and those with ORIGIN_PROXY_PORT */
    enum pubsub_kind kind;
    size_t name_size;
    char name[];
};

struct subscription {
    struct list_link in_channel;
    struct list_link in_session;
    struct session *session; /* borrowed */
    struct channel *channel; /* borrowed */
    size_t client_count;     /* that a message reaches by it: 1, unless it is a feed's */
    size_t key_size;
    char key[]; /* the session's id, 8 bytes, and the name */
};

struct subscriptions {
    struct list lists[PUBSUB_KIND_COUNT]; /* of struct subscription */
};

static inline struct bytes channel_name(const struct channel *channel)
{
    return bytes_of(channel->name, channel->name_size);
}

void pubsub_init(struct pubsub *pubsub, struct hash_key hash_key);
void pubsub_fini(struct pubsub *pubsub);

struct channel *pubsub_channel_find(const struct pubsub *pubsub, enum pubsub_kind kind,
                                    struct bytes name);
struct subscription *pubsub_find(const struct pubsub *pubsub, enum pubsub_kind kind,
                                 const struct session *session, struct bytes name);
/* How many of a kind the session has. */
uint32_t *pubsub_count_of(struct session *session, enum pubsub_kind kind);
/* Once only. */
struct subscription *pubsub_subscribe(struct engine *engine, struct session *session,
                                      enum pubsub_kind kind, struct bytes name);
/* Has the host told of each change of a channel's `proxied_count`; NULL: no longer. */
void pubsub_watch_proxied(struct engine *engine,
                          void (*on_count)(void *host, const struct channel *channel));
void pubsub_unsubscribe(struct pubsub *pubsub, enum pubsub_kind kind,
                        struct subscription *subscription);
/* The same by name, if the session has that subscription. */
void pubsub_forget(struct engine *engine, struct session *session, enum pubsub_kind kind,
                   struct bytes name);
/* Silently: the connection is gone, or RESET. */
void pubsub_drop_session(struct engine *engine, struct session *session);
/* Is there anybody whom a message could reach? */
bool pubsub_has_listeners(const struct pubsub *pubsub);

/* Who gets a message. What the bus does not carry to all nodes reaches the clients of proxy-port
 * through a feed from the node where it arises, and in no other way, or they would get it twice. */
enum audience {
    AUDIENCE_DIRECT = 1 << ORIGIN_DIRECT,
    AUDIENCE_PROXY_PORT = 1 << ORIGIN_PROXY_PORT,
    AUDIENCE_FEEDS = 1 << ORIGIN_FEED,
    /* The subscribers behind the feeds are counted, and get the message from the bus. */
    AUDIENCE_COUNTS_FEEDS = AUDIENCE_FEEDS << 1,
};
/* As engine_publish, for a mask of enum audience. */
size_t pubsub_publish(struct engine *engine, bool is_sharded, unsigned audience,
                      struct bytes channel, struct bytes payload);
/* A feed has brought a message for the subscribers of this channel or pattern. */
void pubsub_deliver_fed(struct engine *engine, enum pubsub_kind kind, struct bytes subscribed,
                        struct bytes channel, struct bytes payload);
const struct pubsub *engine_pubsub(const struct engine *engine);

/* The bus must carry this. */
void pubsub_carry(struct engine *engine, bool is_sharded, struct bytes channel,
                  struct bytes payload);

#endif
