/* Feeds: keyspace notifications and shard channels of the whole cluster, for this node's clients.
 *
 * The bus carries PUBLISH to all nodes, but not these messages. So while a client subscribes to
 * any, this node keeps one connection to each member that can hold data, and repeats the
 * subscriptions on it. A member passes on only what arises there. Replicas and spares have a feed
 * too, so that no event is missed when they get slots. */
#include "node/proxy/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "base/table.h"
#include "node/bus/proxy_reports.h"

#define RETRY_MS         100
#define RETRY_REFUSED_MS 1000 /* an earlier release will refuse again */
/* How long a channel or pattern without subscribers is kept, for a client that still waits to
 * subscribe. */
#define KEPT_MS 1000

struct fed_name {
    struct list_link link;
    uint64_t number; /* a feed that is synced up to this number has the name */
    time_ms kept_until_ms;
    int32_t slot;           /* see gaps_slot_of_name */
    uint64_t source;        /* the number of the member that has sent the name's last message */
    uint64_t source_number; /* of the sync that was asked for when `source` changed */
    size_t key_size;
    char key[]; /* the enum pubsub_kind, then the name */
};

static struct bytes key_of(const void *entry)
{
    const struct fed_name *name = entry;
    return bytes_of(name->key, name->key_size);
}

static const struct channel *channel_of(const struct node *node, const struct fed_name *name)
{
    return pubsub_channel_find(engine_pubsub(node->engine), (enum pubsub_kind)name->key[0],
                               bytes_from(key_of(name), 1));
}

static struct hop_message message_of(const struct node *node, const struct fed_name *name,
                                     enum hop_message_type type)
{
    const struct channel *channel = channel_of(node, name);
    return (struct hop_message){ .type = type,
                                 .kind = (enum pubsub_kind)name->key[0],
                                 .text = bytes_from(key_of(name), 1),
                                 .number = channel != NULL ? channel->proxied_count : 0 };
}

static bool is_open(const struct proxy_hop *feed)
{
    return feed != NULL && feed->phase == HOP_OPEN;
}

static void tell_feeds(struct node *node, const struct hop_message *message)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_hop *feed = proxy->peers[i]->feed;
        if (is_open(feed)) proxy_hop_tell(node, feed, message);
    }
}

/* SPUBLISH answers with the number of subscribers, so the members are told each change. A shard
 * channel is on the feeds while it has subscribers. */
static void tell_count(void *host, const struct channel *channel)
{
    struct node *node = host;
    if (channel->kind != PUBSUB_SHARD || node->effects == NULL) return;
    tell_feeds(node, &(struct hop_message){ .type = HOP_SUBSCRIBE,
                                            .kind = PUBSUB_SHARD,
                                            .text = channel_name(channel),
                                            .number = channel->proxied_count });
}

/* Returns NULL if the feeds do not carry this name. The lookup key stays in `feeds.key`. */
static struct fed_name *find_name(struct feeds *feeds, enum pubsub_kind kind, struct bytes text)
{
    buffer_clear(&feeds->key);
    buffer_append_byte(&feeds->key, (char)kind);
    buffer_append(&feeds->key, text);
    struct bytes key = buffer_bytes(&feeds->key);
    struct table_cell *cell =
        table_find(feeds->names, &feeds->rules, hash_bytes(&feeds->rules.hash_key, key), key);
    return cell != NULL ? table_cell_entry(cell) : NULL;
}

void feeds_init(struct node *node)
{
    struct feeds *feeds = &node->proxy->feeds;
    feeds->rules =
        (struct table_rules){ key_of, engine_pubsub(node->engine)->channel_rules.hash_key };
    list_init(&feeds->order);
    list_init(&feeds->subscribing);
    pubsub_watch_proxied(node->engine, tell_count);
}

static void release_name(void *context, void *entry)
{
    memory_free(entry);
}

void feeds_fini(struct feeds *feeds)
{
    table_destroy(feeds->names, release_name, NULL);
    buffer_fini(&feeds->key);
}

static bool has_events(const struct proxy_peer *peer)
{
    return peer->slot_count > 0 || peer->doubt != NULL;
}

static void end_doubt(struct proxy_peer *peer)
{
    memory_free(peer->doubt);
    peer->doubt = NULL;
}

/* ---- one feed ------------------------------------------------------------------------------ */

static void send_sync(struct node *node, struct proxy_hop *feed)
{
    proxy_hop_tell(
        node, feed,
        &(struct hop_message){ .type = HOP_SYNC, .number = node->proxy->feeds.last_number });
    if (feed->peer->feed_asked_ms == 0) feed->peer->feed_asked_ms = node->clock.now_ms;
    proxy_peer_note_question(feed->peer, node->clock.now_ms);
}

static void sync_feeds(struct node *node)
{
    node->proxy->feeds.last_number++;
    for (size_t i = 0; i < node->proxy->peer_count; i++)
        if (is_open(node->proxy->peers[i]->feed)) send_sync(node, node->proxy->peers[i]->feed);
}

static void feed_opened(struct node *node, struct proxy_hop *feed)
{
    LIST_EACH(&node->proxy->feeds.order, struct fed_name, name, link)
    {
        struct hop_message message = message_of(node, name, HOP_SUBSCRIBE);
        proxy_hop_tell(node, feed, &message);
    }
    feed->peer->feed_asked_ms = 0;
    send_sync(node, feed);
}

/* After a slot move, the messages of the new owner can overtake the last messages of the old owner,
 * and this node may not know of the move yet. So a change of the sender asks all members for a
 * sync: what a member sends before its answer may be older. */
static void take_message(struct node *node, struct proxy_peer *peer,
                         const struct fed_message *message)
{
    struct feeds *feeds = &node->proxy->feeds;
    struct fed_name *name = find_name(feeds, message->kind, message->subscribed);
    if (name == NULL) return;
    if (name->slot >= 0 && name->source != peer->number) {
        if (peer->feed_synced < name->source_number)
            gaps_close_subscribers(node, (struct gap){ .peer = peer },
                                   "a message has come too late");
        name->source = peer->number;
        name->source_number = feeds->last_number + 1;
        sync_feeds(node);
    }
    pubsub_deliver_fed(node->engine, message->kind, message->subscribed, message->channel,
                       message->payload);
}

/* Subscriptions were confirmed without this feed. The member may have had slots that this node has
 * yet to hear of, up to the version that it names. A member of release 0.4 names no version. */
static void note_first_sync(struct node *node, struct proxy_peer *peer, struct bytes version)
{
    if (!number_parse_unsigned(version, &peer->feed_version)) peer->feed_version = 0;
    if (has_events(peer))
        gaps_close_subscribers(node, (struct gap){ .peer = peer }, "a primary had no feed");
}

static bool feed_take(struct node *node, struct proxy_hop *feed, struct bytes reply)
{
    struct proxy_peer *peer = feed->peer;
    struct fed_message message;
    if (fed_message_read(reply, &message)) {
        take_message(node, peer, &message);
        return true;
    }
    struct hop_frame frame;
    uint64_t number;
    if (!frame_read(reply, &frame) || frame.type != FRAME_SYNCED) return false;
    if (!number_parse_unsigned(frame.text, &number) || number == 0) return false;
    if (peer->feed_synced == 0) note_first_sync(node, peer, frame.request);
    if (peer->doubt != NULL && peer->doubt->sync != 0 && number >= peer->doubt->sync)
        end_doubt(peer);
    peer->feed_synced = number;
    peer->feed_asked_ms = 0;
    node->proxy->feeds.has_news = true;
    return true;
}

static void feed_ended(struct node *node, struct proxy_hop *feed, enum hop_end end, const char *why)
{
    struct proxy_peer *peer = feed->peer;
    bool was_open = feed->phase == HOP_OPEN;
    /* The member has stopped in order, and this node will soon hear of its successor. */
    bool has_stopped = end == HOP_NOT_RUN && was_open;
    if (has_stopped) peer->feed_stopped_ms = node->clock.now_ms;
    bool is_doubted = peer->doubt != NULL && !peer->doubt->is_only_losing;
    if ((end == HOP_IN_DOUBT && has_events(peer)) || (was_open && is_doubted))
        gaps_close_subscribers(node, (struct gap){ .peer = peer }, why);
    if (was_open) end_doubt(peer);
    bool is_urgent = was_open || peer->slot_count > 0 || !feed->link->is_up;
    peer->feed_retry_ms = node->clock.now_ms + (is_urgent ? RETRY_MS : RETRY_REFUSED_MS);
    peer->feed = NULL;
    peer->feed_synced = 0;
}

static const struct hop_user feed_hops = { feed_opened, feed_take, NULL, feed_ended };

/* ---- all feeds ----------------------------------------------------------------------------- */

static void open_feeds(struct node *node)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        const char *why;
        if (peer->feed != NULL || peer->is_witness || peer->is_failed) continue;
        if (node->clock.now_ms < peer->feed_retry_ms || contact_why_no_hop(peer) != NULL) continue;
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
        end_doubt(peer);
    }
}

static bool has_just_stopped(const struct node *node, const struct proxy_peer *peer)
{
    return peer->feed_synced == 0 && peer->feed_stopped_ms != 0 &&
           node_waited_ms(node, peer->feed_stopped_ms) < proxy_timeout_ms(node);
}

/* A primary that has failed has no events, and its successor is among the others. */
static bool lacks_feed(const struct node *node, const struct proxy_peer *peer)
{
    return peer->slot_count > 0 && !peer->is_failed && peer->feed_synced == 0 &&
           !has_just_stopped(node, peer);
}

/* Any member may get the name's slot. A member without a feed need not be waited for, since it will
 * be doubted then. */
static const struct proxy_peer *find_lagging(const struct node *node, const struct fed_name *name)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (peer->feed_synced >= name->number) continue;
        if (is_open(peer->feed) ||
            (proxy_peer_owns(proxy, peer, name->slot) && lacks_feed(node, peer)))
            return peer;
    }
    return NULL;
}

/* ---- names --------------------------------------------------------------------------------- */

static struct fed_name *need_name(struct node *node, enum pubsub_kind kind, struct bytes text)
{
    struct feeds *feeds = &node->proxy->feeds;
    struct fed_name *name = find_name(feeds, kind, text);
    if (name != NULL) return name;
    name = memory_alloc(sizeof(*name) + feeds->key.size);
    *name = (struct fed_name){ .number = feeds->last_number + 1,
                               .slot = gaps_slot_of_name(node, kind, text),
                               .key_size = feeds->key.size };
    memcpy(name->key, feeds->key.data, feeds->key.size);
    table_insert(&feeds->names, &feeds->rules, hash_bytes(&feeds->rules.hash_key, key_of(name)),
                 name);
    list_append(&feeds->order, &name->link);
    feeds->count++;
    struct hop_message message = message_of(node, name, HOP_SUBSCRIBE);
    tell_feeds(node, &message);
    return name;
}

const char *feeds_prepare(struct node *node, const struct call *call)
{
    struct feeds *feeds = &node->proxy->feeds;
    bool is_shard = call->entry->key_shape != KEYS_ABSENT;
    bool is_pattern = call->command->channels == CHANNELS_PATTERNS;
    enum pubsub_kind kind = is_shard ? PUBSUB_SHARD : is_pattern ? PUBSUB_PATTERN : PUBSUB_CHANNEL;
    const struct proxy_peer *peer = NULL;
    uint64_t number = 0;
    for (uint32_t i = 1; i < call->argc; i++) {
        if (!gaps_needs_feeds(kind, call->argv[i])) continue;
        struct fed_name *name = need_name(node, kind, call->argv[i]);
        name->kept_until_ms = node->clock.now_ms + KEPT_MS;
        number = MAX(number, name->number);
        if (peer == NULL) peer = find_lagging(node, name);
    }
    if (number == 0) return NULL;
    if (number > feeds->last_number) sync_feeds(node);
    open_feeds(node);
    if (peer == NULL) return NULL;
    return peer->retry_ms != 0 ? peer->failure : "a primary has not confirmed the subscription";
}

static bool is_wanted(const struct node *node, const struct fed_name *name)
{
    const struct channel *channel = channel_of(node, name);
    return node->clock.now_ms < name->kept_until_ms ||
           (channel != NULL && channel->proxied_count > 0);
}

/* Checks a tenth of the names on each call, and so every name about once a second. */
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
        struct hop_message message = message_of(node, name, HOP_UNSUBSCRIBE);
        tell_feeds(node, &message);
        uint64_t hash = hash_bytes(&feeds->rules.hash_key, key_of(name));
        table_remove(&feeds->names, &feeds->rules, hash,
                     table_find(feeds->names, &feeds->rules, hash, key_of(name)));
        feeds->count--;
        memory_free(name);
    }
}

/* ---- turns --------------------------------------------------------------------------------- */

/* A feed that began before slots changed hands has brought all their events once it has answered a
 * sync. A member without a feed may have had events out of this node's reach. */
static void follow_doubts(struct node *node)
{
    for (size_t i = 0; i < node->proxy->peer_count; i++) {
        struct proxy_peer *peer = node->proxy->peers[i];
        struct slot_doubt *doubt = peer->doubt;
        if (doubt == NULL || doubt->sync != 0) continue;
        if (peer->feed_synced > 0 && peer->feed_version <= doubt->version) {
            doubt->sync = ++node->proxy->feeds.last_number;
            send_sync(node, peer->feed);
            continue;
        }
        if (!doubt->is_only_losing || !has_just_stopped(node, peer))
            gaps_close_subscribers(node, (struct gap){ .peer = peer },
                                   "a node without a feed may have had their slots");
        end_doubt(peer);
    }
}

void feeds_turn(struct node *node)
{
    struct feeds *feeds = &node->proxy->feeds;
    const char *why_gap = proxy_reports_take_gap(node);
    if (why_gap != NULL && !TEST_HOOK(node->proxy->plant == PROXY_PLANT_KEEPS_SUBSCRIBERS))
        gaps_close_subscribers(node, (struct gap){ .is_on_bus = true }, why_gap);
    if (feeds->has_gap) gaps_close_subscribers(node, (struct gap){ 0 }, "a primary was removed");
    if (feeds->has_doubts) follow_doubts(node);
    feeds->has_gap = feeds->has_doubts = false;
    if (!feeds->has_news) return;
    feeds->has_news = false;
    LIST_EACH(&feeds->subscribing, struct proxy_client, client, in_subscribing)
    {
        list_remove(&client->in_subscribing);
        forward_make_due(node, client);
    }
}

/* A feed that hangs must not pass for a feed without events, nor hold up new subscriptions. */
static void review_feed(struct node *node, struct proxy_peer *peer)
{
    time_ms quiet_ms = contact_quiet_ms(node);
    if (lacks_feed(node, peer))
        gaps_close_subscribers(node, (struct gap){ .peer = peer }, "a primary has no feed");
    if (!is_open(peer->feed)) return;
    bool is_late =
        peer->feed_asked_ms != 0 && node_waited_ms(node, peer->feed_asked_ms) >= quiet_ms;
    if (is_late && !list_is_empty(&node->proxy->feeds.subscribing))
        proxy_hop_drop(node, peer->feed, "a node has not confirmed a subscription");
    else if (has_events(peer) && node_waited_ms(node, peer->feed->active_ms) >= quiet_ms)
        send_sync(node, peer->feed);
}

void feeds_cron(struct node *node)
{
    struct feeds *feeds = &node->proxy->feeds;
    feeds->has_news = true; /* waiting clients renew their names, and see their timeout */
    if (feeds->count == 0) return;
    drop_unwanted(node);
    if (feeds->count == 0) {
        close_feeds(node);
        return;
    }
    open_feeds(node);
    for (size_t i = 0; i < node->proxy->peer_count; i++) review_feed(node, node->proxy->peers[i]);
}
