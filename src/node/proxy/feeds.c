/* Feeds: keyspace notifications and shard channels of the whole cluster, for this node's clients.
 *
 * The bus carries PUBLISH to all nodes, but not these. So while a client subscribes to any, this
 * node keeps one connection to each member that can hold data, and repeats the subscriptions on it.
 * A member passes on only what arises there. Replicas and spares have a feed too, so that no event
 * is missed when they get slots.
 *
 * A subscriber of a stand-alone server learns of a gap by losing its connection. So it does here:
 * when the feed of a primary breaks, or has opened too late. */
#include "node/proxy/internal.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/number.h"
#include "base/table.h"

#define RETRY_MS         100
#define RETRY_REFUSED_MS 1000 /* an earlier release will refuse again */
/* A name that no client has is kept for a client that still waits to get it. */
#define KEPT_MS 1000

struct fed_name {
    struct list_link link;
    uint64_t number; /* a feed that is synced up to it has the name */
    time_ms kept_until_ms;
    size_t key_size;
    char key[]; /* the enum pubsub_kind, then the name */
};

static struct bytes key_of(const void *entry)
{
    const struct fed_name *name = entry;
    return bytes_of(name->key, name->key_size);
}

static struct hop_message message_of(const struct fed_name *name, enum hop_message_type type)
{
    return (struct hop_message){ .type = type,
                                 .kind = (enum pubsub_kind)name->key[0],
                                 .text = bytes_from(key_of(name), 1) };
}

static const struct channel *channel_of(const struct node *node, const struct fed_name *name)
{
    return pubsub_channel_find(engine_pubsub(node->engine), (enum pubsub_kind)name->key[0],
                               bytes_from(key_of(name), 1));
}

void feeds_init(struct node *node)
{
    struct feeds *feeds = &node->proxy->feeds;
    feeds->rules =
        (struct table_rules){ key_of, engine_pubsub(node->engine)->channel_rules.hash_key };
    list_init(&feeds->order);
    list_init(&feeds->subscribing);
}

static void release_name(void *context, void *entry)
{
    memory_free(entry);
}

void feeds_fini(struct feeds *feeds)
{
    table_destroy(feeds->names, release_name, NULL);
}

/* ---- one feed ------------------------------------------------------------------------------ */

static void close_subscribers(struct node *node, const char *why)
{
    uint64_t count = 0;
    LIST_EACH(&node->proxy->feeds.order, struct fed_name, name, link)
    {
        const struct channel *channel = channel_of(node, name);
        if (channel == NULL) continue;
        LIST_EACH(&channel->subscribers, struct subscription, subscription, in_channel)
        {
            struct session *session = subscription->session;
            if (session->intercept.origin != ORIGIN_PROXY_PORT) continue;
            count += session->close == SESSION_STAYS;
            session_close(node->engine, session, SESSION_CLOSES_FLUSHED);
        }
    }
    node->traffic.proxy_feed_gaps += count;
    if (count > 0 && proxy_may_warn(node))
        log_warning("Closing %llu subscribers of proxy-port that may have missed messages: %s",
                    (unsigned long long)count, why);
}

static void send_sync(struct node *node, struct proxy_hop *feed)
{
    proxy_hop_tell(
        node, feed,
        &(struct hop_message){ .type = HOP_SYNC, .number = node->proxy->feeds.last_number });
}

static void feed_opened(struct node *node, struct proxy_hop *feed)
{
    LIST_EACH(&node->proxy->feeds.order, struct fed_name, name, link)
    {
        struct hop_message message = message_of(name, HOP_SUBSCRIBE);
        proxy_hop_tell(node, feed, &message);
    }
    send_sync(node, feed);
}

static bool feed_take(struct node *node, struct proxy_hop *feed, struct bytes reply)
{
    struct proxy_peer *peer = feed->peer;
    struct fed_message message;
    if (fed_message_read(reply, &message)) {
        pubsub_deliver_fed(node->engine, message.kind, message.subscribed, message.channel,
                           message.payload);
        return true;
    }
    struct frame frame;
    uint64_t number;
    if (!frame_read(reply, &frame) || frame.type != FRAME_SYNCED) return false;
    if (!number_parse_unsigned(frame.text, &number) || number == 0) return false;
    if (peer->feed_synced == 0 && peer->slot_count > 0)
        close_subscribers(node, "a primary had no feed");
    peer->feed_synced = number;
    node->proxy->feeds.has_news = true;
    return true;
}

static void feed_ended(struct node *node, struct proxy_hop *feed, enum hop_end end, const char *why)
{
    struct proxy_peer *peer = feed->peer;
    bool was_open = feed->phase == HOP_OPEN;
    if (end == HOP_IN_DOUBT && peer->slot_count > 0) close_subscribers(node, why);
    /* It has stopped in order, and this node will soon hear of its successor. */
    if (end == HOP_NOT_RUN && was_open) peer->feed_stopped_ms = node->clock.now_ms;
    bool is_urgent = was_open || peer->slot_count > 0 || !feed->link->is_up;
    peer->feed_retry_ms = node->clock.now_ms + (is_urgent ? RETRY_MS : RETRY_REFUSED_MS);
    peer->feed = NULL;
    peer->feed_synced = 0;
}

static const struct hop_user feed_hops = { feed_opened, feed_take, NULL, feed_ended };

/* ---- all feeds ----------------------------------------------------------------------------- */

static void tell_feeds(struct node *node, const struct hop_message *message)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_hop *feed = proxy->peers[i]->feed;
        if (feed != NULL && feed->phase == HOP_OPEN) proxy_hop_tell(node, feed, message);
    }
}

static void open_feeds(struct node *node)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        const char *why;
        if (peer->feed != NULL || peer->is_witness || peer->is_failed) continue;
        if (node->clock.now_ms < peer->feed_retry_ms) continue;
        peer->feed = proxy_hop_create(node, peer, NULL, &why);
        if (peer->feed != NULL) peer->feed->user = &feed_hops;
    }
}

static void close_feeds(struct node *node)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        if (peer->feed != NULL) proxy_hop_destroy(node, peer->feed);
        peer->feed = NULL;
        peer->feed_synced = 0;
    }
}

/* A primary whose feed lacks a name up to this number; NULL: none. One that has failed has no
 * events, and its successor is among the others. */
static const struct proxy_peer *find_lagging(const struct node *node, uint64_t number)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (peer->slot_count == 0 || peer->is_failed || peer->feed_synced >= number) continue;
        if (peer->feed_synced > 0 || peer->feed_stopped_ms == 0) return peer;
        if (node_waited_ms(node, peer->feed_stopped_ms) >= proxy_timeout_ms(node)) return peer;
    }
    return NULL;
}

/* ---- names --------------------------------------------------------------------------------- */

static bool may_begin_with(struct bytes name, bool is_pattern, struct bytes prefix)
{
    for (size_t i = 0; i < prefix.size; i++) {
        if (i == name.size) return false;
        if (is_pattern && bytes_index_of(BYTES("*?[\\"), name.data[i]) >= 0) return true;
        if (name.data[i] != prefix.data[i]) return false;
    }
    return true;
}

static bool needs_feeds(enum pubsub_kind kind, struct bytes name)
{
    bool is_pattern = kind == PUBSUB_PATTERN;
    return kind == PUBSUB_SHARD ||
           may_begin_with(name, is_pattern, BYTES(NOTIFY_KEYSPACE_PREFIX)) ||
           may_begin_with(name, is_pattern, BYTES(NOTIFY_KEYEVENT_PREFIX));
}

static struct fed_name *need_name(struct node *node, enum pubsub_kind kind, struct bytes text)
{
    struct feeds *feeds = &node->proxy->feeds;
    struct fed_name *name = memory_alloc(sizeof(*name) + 1 + text.size);
    *name = (struct fed_name){ .number = feeds->last_number + 1, .key_size = 1 + text.size };
    name->key[0] = (char)kind;
    if (text.size > 0) memcpy(name->key + 1, text.data, text.size);
    uint64_t hash = hash_bytes(&feeds->rules.hash_key, key_of(name));
    struct table_cell *cell = table_find(feeds->names, &feeds->rules, hash, key_of(name));
    if (cell != NULL) {
        memory_free(name);
        return table_cell_entry(cell);
    }
    table_insert(&feeds->names, &feeds->rules, hash, name);
    list_append(&feeds->order, &name->link);
    feeds->count++;
    struct hop_message message = message_of(name, HOP_SUBSCRIBE);
    tell_feeds(node, &message);
    return name;
}

const char *feeds_prepare(struct node *node, const struct call *call)
{
    struct feeds *feeds = &node->proxy->feeds;
    bool is_shard = call->entry->key_shape != KEYS_ABSENT;
    bool is_pattern = call->command->channels == CHANNELS_PATTERNS;
    enum pubsub_kind kind = is_shard ? PUBSUB_SHARD : is_pattern ? PUBSUB_PATTERN : PUBSUB_CHANNEL;
    uint64_t number = 0;
    for (uint32_t i = 1; i < call->argc; i++) {
        if (!needs_feeds(kind, call->argv[i])) continue;
        struct fed_name *name = need_name(node, kind, call->argv[i]);
        name->kept_until_ms = node->clock.now_ms + KEPT_MS;
        number = MAX(number, name->number);
    }
    if (number == 0) return NULL;
    if (number > feeds->last_number) {
        feeds->last_number = number;
        tell_feeds(node, &(struct hop_message){ .type = HOP_SYNC, .number = number });
    }
    open_feeds(node);
    const struct proxy_peer *peer = find_lagging(node, number);
    if (peer == NULL) return NULL;
    return peer->retry_ms != 0 ? peer->failure : "a primary has not confirmed the subscription";
}

static bool is_wanted(const struct node *node, const struct fed_name *name)
{
    const struct channel *channel = channel_of(node, name);
    if (node->clock.now_ms < name->kept_until_ms) return true;
    if (channel == NULL) return false;
    LIST_EACH(&channel->subscribers, struct subscription, subscription, in_channel)
    {
        if (subscription->session->intercept.origin == ORIGIN_PROXY_PORT) return true;
    }
    return false;
}

/* A tenth of the names each time, so all of them about once a second. */
static void drop_unwanted(struct node *node)
{
    struct feeds *feeds = &node->proxy->feeds;
    for (size_t left = feeds->count / 10 + 1; left > 0; left--) {
        struct fed_name *name = LIST_FIRST(&feeds->order, struct fed_name, link);
        list_remove(&name->link);
        if (is_wanted(node, name)) {
            list_append(&feeds->order, &name->link);
            continue;
        }
        struct hop_message message = message_of(name, HOP_UNSUBSCRIBE);
        tell_feeds(node, &message);
        uint64_t hash = hash_bytes(&feeds->rules.hash_key, key_of(name));
        table_remove(&feeds->names, &feeds->rules, hash,
                     table_find(feeds->names, &feeds->rules, hash, key_of(name)));
        feeds->count--;
        memory_free(name);
    }
}

/* ---- turns --------------------------------------------------------------------------------- */

void feeds_turn(struct node *node)
{
    struct feeds *feeds = &node->proxy->feeds;
    if (!feeds->has_news) return;
    feeds->has_news = false;
    LIST_EACH(&feeds->subscribing, struct proxy_client, client, in_subscribing)
    {
        list_remove(&client->in_subscribing);
        forward_make_due(node, client);
    }
}

void feeds_cron(struct node *node)
{
    struct feeds *feeds = &node->proxy->feeds;
    feeds->has_news = true; /* those who wait renew their names, and see their timeout */
    if (feeds->count == 0) return;
    drop_unwanted(node);
    if (feeds->count == 0) {
        close_feeds(node);
        return;
    }
    open_feeds(node);
    if (find_lagging(node, 1) != NULL) close_subscribers(node, "a primary has no feed");
}
