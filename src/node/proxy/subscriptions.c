/* Subscription links: keyspace notifications and shard channels of the whole cluster, for this
 * node's clients.
 *
 * The bus carries PUBLISH to all nodes, but not these messages. So while a client subscribes to
 * any, this node keeps one connection to each member that can hold data, and repeats the
 * subscriptions on it. A member passes on only what arises there. Replicas and spares have a
 * subscription link too, so that no event is missed when they get slots.
 *
 * Other channels and patterns are repeated only so that PUBLISH can count their subscribers,
 * wherever it runs. Nothing fails or closes if a link for these is missing. */
#include "node/proxy/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "base/table.h"
#include "node/publish/proxy_reports.h"

#define RETRY_MS 100
/* The longer pause after a member has refused a subscription link, as it is likely to again. */
#define RETRY_REFUSED_MS 1000
/* How long the proxy stays subscribed to a channel or pattern that none of its clients has. A
 * client may still be waiting for its subscription to complete. */
#define KEPT_MS 1000
/* Each repeated name takes memory at every member. A mere count is worth 400 KB for each node. */
#define COUNTED_NAMES_MAX     1000
#define COUNTED_NAME_SIZE_MAX 256

struct subscribed_name {
    struct list_link link;
    /* The proxy numbers its subscriptions in order. This one is in effect at another node once that
     * node has confirmed subscriptions up to this number. */
    uint64_t number;
    time_ms kept_until_ms;
    int32_t slot;    /* the slot whose owner has all messages of this subscription; -1: none */
    uint64_t source; /* the number of the member that sent this subscription's last message */
    /* The number of the HOP_SYNC request (a round trip to a member) made when this subscription's
     * messages last began to come from a different member. It serves to detect late messages from
     * the previous member. */
    uint64_t source_number;
    size_t key_size;
    char key[]; /* the lookup key: the enum pubsub_kind, then the channel or pattern */
};

static struct bytes key_of(const void *entry)
{
    const struct subscribed_name *name = entry;
    return bytes_of(name->key, name->key_size);
}

static const struct channel *channel_of(const struct node *node, const struct subscribed_name *name)
{
    return pubsub_channel_find(engine_pubsub(node->engine), (enum pubsub_kind)name->key[0],
                               bytes_from(key_of(name), 1));
}

static struct hop_message message_of(const struct node *node, const struct subscribed_name *name,
                                     enum hop_message_type type)
{
    const struct channel *channel = channel_of(node, name);
    return (struct hop_message){ .type = type,
                                 .kind = (enum pubsub_kind)name->key[0],
                                 .text = bytes_from(key_of(name), 1),
                                 .number = channel != NULL ? channel->proxied_count : 0 };
}

static bool is_open(const struct proxy_hop *hop)
{
    return hop != NULL && hop->phase == HOP_OPEN;
}

/* Sends a HOP_SUBSCRIBE or HOP_UNSUBSCRIBE. A PUBLISH at this node reaches its subscribers
 * directly, and must not count them again for the link to itself. */
static void tell_link(struct node *node, struct proxy_hop *hop, struct hop_message message)
{
    if (hop->peer->is_myself && message.kind != PUBSUB_SHARD) message.number = 0;
    proxy_hop_tell(node, hop, &message);
}

static void tell_links(struct node *node, const struct hop_message *message)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_hop *hop = proxy->peers[i]->subscription.hop;
        if (is_open(hop)) tell_link(node, hop, *message);
    }
}

/* Looks up a channel or pattern among those that the proxy subscribes to on its subscription links;
 * NULL if it is not there. The hash table key built for the lookup stays in `subscriptions.key`. */
static struct subscribed_name *find_name(struct proxy_subscriptions *subscriptions,
                                         enum pubsub_kind kind, struct bytes text)
{
    buffer_clear(&subscriptions->key);
    buffer_append_byte(&subscriptions->key, (char)kind);
    buffer_append(&subscriptions->key, text);
    struct bytes key = buffer_bytes(&subscriptions->key);
    struct table_cell *cell = table_find(subscriptions->names, &subscriptions->rules,
                                         hash_bytes(&subscriptions->rules.hash_key, key), key);
    return cell != NULL ? table_cell_entry(cell) : NULL;
}

/* Tells the members each change in the number of subscribers at this proxy, because PUBLISH and
 * SPUBLISH reply with that number. */
static void tell_count(void *host, const struct channel *channel)
{
    struct node *node = host;
    if (node->effects == NULL) return;
    const struct subscribed_name *name =
        find_name(&node->proxy->subscriptions, channel->kind, channel_name(channel));
    if (name == NULL) return;
    struct hop_message message = message_of(node, name, HOP_SUBSCRIBE);
    tell_links(node, &message);
}

void proxy_subscriptions_init(struct node *node)
{
    struct proxy_subscriptions *subscriptions = &node->proxy->subscriptions;
    subscriptions->rules =
        (struct table_rules){ key_of, engine_pubsub(node->engine)->channel_rules.hash_key };
    list_init(&subscriptions->order);
    list_init(&subscriptions->subscribing);
    pubsub_watch_proxied(node->engine, tell_count);
}

static void release_name(void *context, void *entry)
{
    memory_free(entry);
}

void proxy_subscriptions_fini(struct proxy_subscriptions *subscriptions)
{
    table_destroy(subscriptions->names, release_name, NULL);
    buffer_fini(&subscriptions->key);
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

/* ---- one subscription link ------------------------------------------------------------------- */

static void send_sync(struct node *node, struct proxy_hop *hop)
{
    proxy_hop_tell(node, hop,
                   &(struct hop_message){ .type = HOP_SYNC,
                                          .number = node->proxy->subscriptions.last_number });
    if (hop->peer->subscription.asked_ms == 0)
        hop->peer->subscription.asked_ms = node->clock.now_ms;
    proxy_peer_note_question(hop->peer, node->clock.now_ms);
}

static void sync_links(struct node *node)
{
    node->proxy->subscriptions.last_number++;
    for (size_t i = 0; i < node->proxy->peer_count; i++)
        if (is_open(node->proxy->peers[i]->subscription.hop))
            send_sync(node, node->proxy->peers[i]->subscription.hop);
}

static void link_opened(struct node *node, struct proxy_hop *hop)
{
    LIST_EACH(&node->proxy->subscriptions.order, struct subscribed_name, name, link)
    {
        tell_link(node, hop, message_of(node, name, HOP_SUBSCRIBE));
    }
    hop->peer->subscription.asked_ms = 0;
    send_sync(node, hop);
}

/* Handles a published message from a member. After a slot move, the messages of the new owner can
 * overtake the last messages of the old owner, and this node may not know of the move yet. So when
 * a channel's sender changes, this node sends HOP_SYNC to all members: what a member sends before
 * its answer may be older than this message. */
static void take_message(struct node *node, struct proxy_peer *peer,
                         const struct published_message *message)
{
    struct proxy_subscriptions *subscriptions = &node->proxy->subscriptions;
    struct subscribed_name *name = find_name(subscriptions, message->kind, message->subscribed);
    if (name == NULL) return;
    if (name->slot >= 0 && name->source != peer->number) {
        if (peer->subscription.synced < name->source_number)
            gaps_close_subscribers(node, (struct gap){ .peer = peer },
                                   "a message has come too late");
        name->source = peer->number;
        name->source_number = subscriptions->last_number + 1;
        sync_links(node);
    }
    pubsub_deliver_fed(node->engine, message->kind, message->subscribed, message->channel,
                       message->payload);
}

/* Handles a member's first confirmation of the proxy's subscriptions on a new link. Clients that
 * subscribed earlier may have missed that member's keyspace events. `version` is the member's
 * metadata version. Up to that version, the member may even have owned
 * slots without this node knowing it yet. */
static void note_first_sync(struct node *node, struct proxy_peer *peer, struct bytes version)
{
    if (!number_parse_unsigned(version, &peer->subscription.version))
        peer->subscription.version = 0;
    if (has_events(peer))
        gaps_close_subscribers(node, (struct gap){ .peer = peer }, "a primary had no feed");
}

static bool link_take(struct node *node, struct proxy_hop *hop, struct bytes reply)
{
    struct proxy_peer *peer = hop->peer;
    struct published_message message;
    if (published_message_read(reply, &message)) {
        take_message(node, peer, &message);
        return true;
    }
    struct hop_frame frame;
    uint64_t number;
    if (!frame_read(reply, &frame) || frame.type != FRAME_SYNCED) return false;
    if (!number_parse_unsigned(frame.text, &number) || number == 0) return false;
    if (peer->subscription.synced == 0) note_first_sync(node, peer, frame.request);
    if (peer->doubt != NULL && peer->doubt->sync != 0 && number >= peer->doubt->sync)
        end_doubt(peer);
    peer->subscription.synced = number;
    peer->subscription.asked_ms = 0;
    node->proxy->subscriptions.has_news = true;
    return true;
}

static void link_ended(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why)
{
    struct proxy_peer *peer = hop->peer;
    bool was_open = hop->phase == HOP_OPEN;
    /* Note whether the member has shut down cleanly. If so, this node will soon hear of its
     * successor. */
    bool has_stopped = end == HOP_NOT_RUN && was_open;
    if (has_stopped) peer->subscription.stopped_ms = node->clock.now_ms;
    bool is_doubted = peer->doubt != NULL && !peer->doubt->is_only_losing;
    if ((end == HOP_IN_DOUBT && has_events(peer)) || (was_open && is_doubted))
        gaps_close_subscribers(node, (struct gap){ .peer = peer }, why);
    if (was_open) end_doubt(peer);
    bool is_urgent = was_open || peer->slot_count > 0 || !hop->link->is_up;
    peer->subscription.retry_ms = node->clock.now_ms + (is_urgent ? RETRY_MS : RETRY_REFUSED_MS);
    peer->subscription.hop = NULL;
    peer->subscription.synced = 0;
}

static const struct hop_user subscription_hops = { link_opened, link_take, NULL, link_ended };

/* ---- all subscription links ------------------------------------------------------------------ */

static void open_links(struct node *node)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        const char *why;
        if (peer->subscription.hop != NULL || peer->is_witness || peer->is_failed) continue;
        if (node->clock.now_ms < peer->subscription.retry_ms || contact_why_no_hop(peer) != NULL)
            continue;
        peer->subscription.hop = proxy_hop_create(node, peer, NULL, &why);
        if (peer->subscription.hop != NULL) peer->subscription.hop->user = &subscription_hops;
    }
}

static void close_links(struct node *node)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        if (peer->subscription.hop != NULL) proxy_hop_destroy(node, peer->subscription.hop);
        peer->subscription.hop = NULL;
        peer->subscription.synced = 0;
        end_doubt(peer);
    }
}

static bool has_just_stopped(const struct node *node, const struct proxy_peer *peer)
{
    return peer->subscription.synced == 0 && peer->subscription.stopped_ms != 0 &&
           node_waited_ms(node, peer->subscription.stopped_ms) < proxy_timeout_ms(node);
}

/* Whether a primary that may have keyspace events has no working subscription link. A failed
 * primary has no events, and its successor is checked like any other member. */
static bool lacks_link(const struct node *node, const struct proxy_peer *peer)
{
    return peer->slot_count > 0 && !peer->is_failed && peer->subscription.synced == 0 &&
           !has_just_stopped(node, peer);
}

/* Returns a member that has not yet confirmed the proxy's new subscription, or NULL. All members to
 * which the proxy has a subscription link must confirm, because the channel's slot may move to any
 * of them. A member without such a link must confirm only if it owns the slot now. If it gets the
 * slot later, the proxy checks for missed events. */
static const struct proxy_peer *find_lagging(const struct node *node,
                                             const struct subscribed_name *name)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (peer->subscription.synced >= name->number) continue;
        if (is_open(peer->subscription.hop) ||
            (proxy_peer_owns(proxy, peer, name->slot) && lacks_link(node, peer)))
            return peer;
    }
    return NULL;
}

/* Whether a member that answers has yet to confirm the subscriptions up to `number`. */
static bool is_any_behind(const struct node *node, uint64_t number)
{
    for (size_t i = 0; i < node->proxy->peer_count; i++) {
        const struct proxy_peer *peer = node->proxy->peers[i];
        if (peer->subscription.synced >= number || peer->is_silent_on_bus) continue;
        /* The first link to a member has to wait for the key of the two nodes. */
        bool has_link = peer->subscription.hop != NULL;
        time_ms since_ms = has_link ? peer->silent_ms : peer->asked_ms;
        if (since_ms == 0 ? has_link : node_waited_ms(node, since_ms) < OPTIONAL_ANSWERS_MS)
            return true;
    }
    return false;
}

/* ---- names --------------------------------------------------------------------------------- */

static struct subscribed_name *need_name(struct node *node, enum pubsub_kind kind,
                                         struct bytes text)
{
    struct proxy_subscriptions *subscriptions = &node->proxy->subscriptions;
    struct subscribed_name *name = find_name(subscriptions, kind, text);
    if (name != NULL) return name;
    name = memory_alloc(sizeof(*name) + subscriptions->key.size);
    *name = (struct subscribed_name){ .number = subscriptions->last_number + 1,
                                      .slot = gaps_slot_of_name(node, kind, text),
                                      .key_size = subscriptions->key.size };
    memcpy(name->key, subscriptions->key.data, subscriptions->key.size);
    table_insert(&subscriptions->names, &subscriptions->rules,
                 hash_bytes(&subscriptions->rules.hash_key, key_of(name)), name);
    list_append(&subscriptions->order, &name->link);
    subscriptions->count++;
    struct hop_message message = message_of(node, name, HOP_SUBSCRIBE);
    tell_links(node, &message);
    return name;
}

static bool may_count(struct proxy_subscriptions *subscriptions, enum pubsub_kind kind,
                      struct bytes text)
{
    if (text.size > COUNTED_NAME_SIZE_MAX) return false;
    return subscriptions->count < COUNTED_NAMES_MAX || find_name(subscriptions, kind, text) != NULL;
}

const char *proxy_subscriptions_prepare(struct node *node, const struct call *call, bool *is_early)
{
    struct proxy_subscriptions *subscriptions = &node->proxy->subscriptions;
    bool is_shard = call->entry->key_shape != KEYS_ABSENT;
    bool is_pattern = call->command->channels == CHANNELS_PATTERNS;
    enum pubsub_kind kind = is_shard ? PUBSUB_SHARD : is_pattern ? PUBSUB_PATTERN : PUBSUB_CHANNEL;
    const struct proxy_peer *peer = NULL;
    uint64_t number = 0;
    for (uint32_t i = 1; i < call->argc; i++) {
        bool is_needed = gaps_needs_subscription_links(kind, call->argv[i]);
        if (!is_needed && !may_count(subscriptions, kind, call->argv[i])) continue;
        struct subscribed_name *name = need_name(node, kind, call->argv[i]);
        name->kept_until_ms = node->clock.now_ms + KEPT_MS;
        number = MAX(number, name->number);
        if (peer == NULL && is_needed) peer = find_lagging(node, name);
    }
    if (number == 0) return NULL;
    if (number > subscriptions->last_number) sync_links(node);
    open_links(node);
    *is_early |= is_any_behind(node, number);
    if (peer == NULL) return NULL;
    return peer->retry_ms != 0 ? peer->failure : "a primary has not confirmed the subscription";
}

static bool is_wanted(const struct node *node, const struct subscribed_name *name)
{
    const struct channel *channel = channel_of(node, name);
    return node->clock.now_ms < name->kept_until_ms ||
           (channel != NULL && channel->proxied_count > 0);
}

/* Unsubscribes from channels and patterns that no client needs any more. Each call checks a tenth
 * of them, so each is checked about once a second. */
static void drop_unwanted(struct node *node)
{
    struct proxy_subscriptions *subscriptions = &node->proxy->subscriptions;
    for (size_t left = subscriptions->count / 10 + 1; left > 0; left--) {
        struct subscribed_name *name =
            LIST_FIRST(&subscriptions->order, struct subscribed_name, link);
        list_remove(&name->link);
        if (is_wanted(node, name)) {
            list_append(&subscriptions->order, &name->link);
            continue;
        }
        struct hop_message message = message_of(node, name, HOP_UNSUBSCRIBE);
        tell_links(node, &message);
        uint64_t hash = hash_bytes(&subscriptions->rules.hash_key, key_of(name));
        table_remove(&subscriptions->names, &subscriptions->rules, hash,
                     table_find(subscriptions->names, &subscriptions->rules, hash, key_of(name)));
        subscriptions->count--;
        memory_free(name);
    }
}

/* ---- turns --------------------------------------------------------------------------------- */

/* Checks whether subscribers may have missed events of slots that changed their owner. A
 * subscription link that began before the change has delivered all those events once it has
 * answered a HOP_SYNC. A member without such a link may have had events that never reach this
 * node. */
static void follow_doubts(struct node *node)
{
    for (size_t i = 0; i < node->proxy->peer_count; i++) {
        struct proxy_peer *peer = node->proxy->peers[i];
        struct slot_doubt *doubt = peer->doubt;
        if (doubt == NULL || doubt->sync != 0) continue;
        if (peer->subscription.synced > 0 && peer->subscription.version <= doubt->version) {
            doubt->sync = ++node->proxy->subscriptions.last_number;
            send_sync(node, peer->subscription.hop);
            continue;
        }
        if (!doubt->is_only_losing || !has_just_stopped(node, peer))
            gaps_close_subscribers(node, (struct gap){ .peer = peer },
                                   "a node without a feed may have had their slots");
        end_doubt(peer);
    }
}

void proxy_subscriptions_turn(struct node *node)
{
    struct proxy_subscriptions *subscriptions = &node->proxy->subscriptions;
    const char *why_gap = proxy_reports_take_gap(node);
    if (why_gap != NULL && !TEST_HOOK(node->proxy->plant == PROXY_PLANT_KEEPS_SUBSCRIBERS))
        gaps_close_subscribers(node, (struct gap){ .is_on_bus = true }, why_gap);
    if (subscriptions->has_gap)
        gaps_close_subscribers(node, (struct gap){ 0 }, "a primary was removed");
    if (subscriptions->has_doubts) follow_doubts(node);
    subscriptions->has_gap = subscriptions->has_doubts = false;
    subscriptions->has_news |= proxy_reports_take_answer(node);
    if (!subscriptions->has_news) return;
    subscriptions->has_news = false;
    LIST_EACH(&subscriptions->subscribing, struct proxy_client, client, in_subscribing)
    {
        list_remove(&client->in_subscribing);
        forward_make_due(node, client);
    }
}

/* Checks that the subscription link to `peer` works. A link that hangs must not be mistaken for one
 * without events, nor delay new subscriptions. */
static void review_link(struct node *node, struct proxy_peer *peer)
{
    time_ms quiet_ms = contact_quiet_ms(node);
    if (lacks_link(node, peer))
        gaps_close_subscribers(node, (struct gap){ .peer = peer }, "a primary has no feed");
    if (!is_open(peer->subscription.hop)) return;
    bool is_late = peer->subscription.asked_ms != 0 &&
                   node_waited_ms(node, peer->subscription.asked_ms) >= quiet_ms;
    if (is_late && !list_is_empty(&node->proxy->subscriptions.subscribing))
        proxy_hop_drop(node, peer->subscription.hop, "a node has not confirmed a subscription");
    else if (has_events(peer) &&
             node_waited_ms(node, peer->subscription.hop->active_ms) >= quiet_ms)
        send_sync(node, peer->subscription.hop);
}

void proxy_subscriptions_cron(struct node *node)
{
    struct proxy_subscriptions *subscriptions = &node->proxy->subscriptions;
    /* Wake the clients that wait to subscribe, so that their commands are retried or time out. */
    subscriptions->has_news = true;
    if (subscriptions->count == 0) return;
    drop_unwanted(node);
    if (subscriptions->count == 0) {
        close_links(node);
        return;
    }
    open_links(node);
    for (size_t i = 0; i < node->proxy->peer_count; i++) review_link(node, node->proxy->peers[i]);
}
