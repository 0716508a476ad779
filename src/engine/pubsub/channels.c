/* Channels and who listens to them, and how a message gets there; the rows are in pubsub.c.
 *
 * Subscriptions are found by session and name together, so that subscribing costs the same
 * however many others listen to the channel and however many channels the session has. */
#include "base/ensure.h"
#include "base/glob.h"
#include "base/memory.h"
#include "engine/internal.h"

/* --- tables ------------------------------------------------------------------------------ */

static struct bytes channel_key_of(const void *entry)
{
    return channel_name(entry);
}

static struct bytes subscription_key_of(const void *entry)
{
    const struct subscription *subscription = entry;
    return bytes_of(subscription->key, subscription->key_size);
}

void pubsub_init(struct pubsub *pubsub, struct hash_key hash_key)
{
    *pubsub = (struct pubsub){ 0 };
    pubsub->channel_rules = (struct table_rules){ channel_key_of, hash_key };
    pubsub->subscription_rules = (struct table_rules){ subscription_key_of, hash_key };
    for (size_t i = 0; i < PUBSUB_KIND_COUNT; i++) list_init(&pubsub->spaces[i].order);
}

void pubsub_fini(struct pubsub *pubsub)
{
    for (size_t i = 0; i < PUBSUB_KIND_COUNT; i++) {
        ensure(pubsub->spaces[i].count == 0); /* the sessions took theirs along */
        table_destroy(pubsub->spaces[i].channels, NULL, NULL);
        table_destroy(pubsub->spaces[i].subscriptions, NULL, NULL);
    }
    memory_free(pubsub->publications);
    buffer_fini(&pubsub->publication_bytes);
}

struct channel *pubsub_channel_find(const struct pubsub *pubsub, enum pubsub_kind kind,
                                    struct bytes name)
{
    const struct table_rules *rules = &pubsub->channel_rules;
    struct table_cell *cell =
        table_find(pubsub->spaces[kind].channels, rules, hash_bytes(&rules->hash_key, name), name);
    return cell == NULL ? NULL : table_cell_entry(cell);
}

static struct channel *channel_need(struct pubsub *pubsub, enum pubsub_kind kind, struct bytes name)
{
    struct channel *channel = pubsub_channel_find(pubsub, kind, name);
    if (channel != NULL) return channel;
    channel = memory_alloc(sizeof(*channel) + name.size);
    *channel = (struct channel){ .kind = kind, .name_size = name.size };
    if (name.size > 0) memcpy(channel->name, name.data, name.size);
    list_init(&channel->subscribers);
    list_append(&pubsub->spaces[kind].order, &channel->order);
    pubsub->spaces[kind].count++;
    table_insert(&pubsub->spaces[kind].channels, &pubsub->channel_rules,
                 hash_bytes(&pubsub->channel_rules.hash_key, name), channel);
    return channel;
}

static void channel_drop(struct pubsub *pubsub, enum pubsub_kind kind, struct channel *channel)
{
    struct pubsub_space *space = &pubsub->spaces[kind];
    uint64_t hash = hash_bytes(&pubsub->channel_rules.hash_key, channel_name(channel));
    struct table_cell *cell =
        table_find(space->channels, &pubsub->channel_rules, hash, channel_name(channel));
    ensure(cell != NULL);
    table_remove(&space->channels, &pubsub->channel_rules, hash, cell);
    list_remove(&channel->order);
    space->count--;
    memory_free(channel);
}

static void subscription_key(struct buffer *key, const struct session *session, struct bytes name)
{
    buffer_append(key, bytes_of(&session->id, sizeof(session->id)));
    buffer_append(key, name);
}

struct subscription *pubsub_find(const struct pubsub *pubsub, enum pubsub_kind kind,
                                 const struct session *session, struct bytes name)
{
    struct buffer key = { 0 };
    subscription_key(&key, session, name);
    const struct table_rules *rules = &pubsub->subscription_rules;
    struct table_cell *cell =
        table_find(pubsub->spaces[kind].subscriptions, rules,
                   hash_bytes(&rules->hash_key, buffer_bytes(&key)), buffer_bytes(&key));
    buffer_fini(&key);
    return cell == NULL ? NULL : table_cell_entry(cell);
}

/* --- subscribing ------------------------------------------------------------------------- */

static bool is_feed(const struct session *session)
{
    return session->intercept.origin == ORIGIN_FEED;
}

static void count_proxied(struct pubsub *pubsub, const struct session *session,
                          struct channel *channel, int change)
{
    if (session->intercept.origin != ORIGIN_PROXY_PORT) return;
    channel->proxied_count += (size_t)change;
    pubsub->proxied_count += (size_t)change;
    if (pubsub->on_proxied_count != NULL) pubsub->on_proxied_count(pubsub->host, channel);
}

void pubsub_watch_proxied(struct engine *engine,
                          void (*on_count)(void *host, const struct channel *channel))
{
    engine->pubsub.on_proxied_count = on_count;
    engine->pubsub.host = engine->host;
}

const struct pubsub *engine_pubsub(const struct engine *engine)
{
    return &engine->pubsub;
}

uint32_t *pubsub_count_of(struct session *session, enum pubsub_kind kind)
{
    if (kind == PUBSUB_CHANNEL) return &session->channel_count;
    return kind == PUBSUB_PATTERN ? &session->pattern_count : &session->shard_channel_count;
}

struct subscription *pubsub_subscribe(struct engine *engine, struct session *session,
                                      enum pubsub_kind kind, struct bytes name)
{
    struct pubsub *pubsub = &engine->pubsub;
    struct subscription *found = pubsub_find(pubsub, kind, session, name);
    if (found != NULL) return found;
    if (session->subscriptions == NULL) {
        session->subscriptions = memory_alloc(sizeof(*session->subscriptions));
        for (size_t i = 0; i < PUBSUB_KIND_COUNT; i++) list_init(&session->subscriptions->lists[i]);
    }
    if (!session_is_subscriber(session)) pubsub->client_count++;
    struct channel *channel = channel_need(pubsub, kind, name);
    size_t key_size = sizeof(session->id) + name.size;
    struct subscription *subscription = memory_alloc(sizeof(*subscription) + key_size);
    session->held_bytes += sizeof(*subscription) + key_size;
    *subscription = (struct subscription){
        .session = session, .channel = channel, .client_count = 1, .key_size = key_size
    };
    memcpy(subscription->key, &session->id, sizeof(session->id));
    if (name.size > 0) memcpy(subscription->key + sizeof(session->id), name.data, name.size);
    list_append(&channel->subscribers, &subscription->in_channel);
    list_append(&session->subscriptions->lists[kind], &subscription->in_session);
    channel->subscriber_count++;
    channel->feed_count += is_feed(session);
    count_proxied(pubsub, session, channel, 1);
    pubsub->fed_count += is_feed(session);
    (*pubsub_count_of(session, kind))++;
    uint64_t hash =
        hash_bytes(&pubsub->subscription_rules.hash_key, subscription_key_of(subscription));
    table_insert(&pubsub->spaces[kind].subscriptions, &pubsub->subscription_rules, hash,
                 subscription);
    return subscription;
}

void pubsub_unsubscribe(struct pubsub *pubsub, enum pubsub_kind kind,
                        struct subscription *subscription)
{
    struct session *session = subscription->session;
    struct channel *channel = subscription->channel;
    struct bytes key = subscription_key_of(subscription);
    struct table **table = &pubsub->spaces[kind].subscriptions;
    uint64_t hash = hash_bytes(&pubsub->subscription_rules.hash_key, key);
    struct table_cell *cell = table_find(*table, &pubsub->subscription_rules, hash, key);
    ensure(cell != NULL);
    table_remove(table, &pubsub->subscription_rules, hash, cell);
    list_remove(&subscription->in_channel);
    list_remove(&subscription->in_session);
    session->held_bytes -= sizeof(*subscription) + subscription->key_size;
    memory_free(subscription);
    ensure(*pubsub_count_of(session, kind) > 0);
    (*pubsub_count_of(session, kind))--;
    channel->feed_count -= is_feed(session);
    count_proxied(pubsub, session, channel, -1);
    pubsub->fed_count -= is_feed(session);
    if (--channel->subscriber_count == 0) channel_drop(pubsub, kind, channel);
    if (!session_is_subscriber(session)) pubsub->client_count--;
}

void pubsub_forget(struct engine *engine, struct session *session, enum pubsub_kind kind,
                   struct bytes name)
{
    struct subscription *subscription = pubsub_find(&engine->pubsub, kind, session, name);
    if (subscription != NULL) pubsub_unsubscribe(&engine->pubsub, kind, subscription);
}

void pubsub_drop_session(struct engine *engine, struct session *session)
{
    if (session->subscriptions == NULL) return;
    for (int kind = 0; kind < PUBSUB_KIND_COUNT; kind++)
        LIST_EACH(&session->subscriptions->lists[kind], struct subscription, subscription,
                  in_session)
    pubsub_unsubscribe(&engine->pubsub, (enum pubsub_kind)kind, subscription);
    memory_free(session->subscriptions);
    session->subscriptions = NULL;
}

/* --- publishing -------------------------------------------------------------------------- */

/* A large payload is copied once, and sent from there to every subscriber. */
#define PAYLOAD_SHARE_MIN (16 * KIB)

struct shared_payload {
    struct shared shared;
    size_t size;
    char text[];
};

struct message {
    struct bytes name;
    struct bytes payload;
    unsigned audience;
    struct shared_payload *copy; /* one reference; NULL: none yet */
};

static void payload_release(struct shared *shared)
{
    struct shared_payload *copy = CONTAINER_OF(shared, struct shared_payload, shared);
    shared_freed(shared, MEMORY_REPLIES, copy->size);
    memory_free_sized(copy, sizeof(*copy) + copy->size);
}

static struct shared_payload *payload_copy(struct bytes payload)
{
    struct shared_payload *copy = memory_alloc(sizeof(*copy) + payload.size);
    copy->shared = (struct shared){ .references = 1, .release = payload_release };
    copy->size = payload.size;
    memcpy(copy->text, payload.data, payload.size);
    return copy;
}

static void write_message(struct resp_writer *writer, struct message *message)
{
    resp_bulk(writer, message->name);
    if (message->payload.size < PAYLOAD_SHARE_MIN) {
        resp_bulk(writer, message->payload);
        return;
    }
    if (message->copy == NULL) message->copy = payload_copy(message->payload);
    resp_bulk_shared(writer, &message->copy->shared,
                     bytes_of(message->copy->text, message->copy->size));
}

/* Returns how many subscribers have got it. */
static size_t deliver(struct engine *engine, enum pubsub_kind kind, const struct channel *channel,
                      struct message *message)
{
    static const char *const words[] = { "message", "pmessage", "smessage" };
    size_t count = 0;
    LIST_EACH(&channel->subscribers, struct subscription, subscription, in_channel)
    {
        if (message->audience & AUDIENCE_COUNTS_FEEDS && is_feed(subscription->session))
            count += subscription->client_count;
        if (!(message->audience & 1u << subscription->session->intercept.origin)) continue;
        struct resp_writer *writer = session_push_writer(engine, subscription->session);
        resp_push(writer, kind == PUBSUB_PATTERN ? 4 : 3);
        resp_bulk_text(writer, words[kind]);
        if (kind == PUBSUB_PATTERN) resp_bulk(writer, channel_name(channel));
        write_message(writer, message);
        count += subscription->client_count;
    }
    return count;
}

static size_t publish_plain(struct engine *engine, enum pubsub_kind kind, struct message *message)
{
    struct bytes name = message->name;
    struct channel *channel = pubsub_channel_find(&engine->pubsub, kind, name);
    if (channel == NULL) return 0;
    size_t count = deliver(engine, kind, channel, message);
    if (kind == PUBSUB_SHARD && engine->observers & OBSERVER_SLOTS)
        slot_counts_message(engine, name, message->payload, count);
    return count;
}

static size_t publish_to_patterns(struct engine *engine, struct message *message)
{
    size_t count = 0;
    bool needs_feeds = message->audience & (AUDIENCE_FEEDS | AUDIENCE_COUNTS_FEEDS);
    LIST_EACH(&engine->pubsub.spaces[PUBSUB_PATTERN].order, struct channel, pattern, order)
    {
        if (!needs_feeds && pattern->feed_count == pattern->subscriber_count) continue;
        if (glob_matches(channel_name(pattern), message->name))
            count += deliver(engine, PUBSUB_PATTERN, pattern, message);
    }
    return count;
}

static void message_fini(struct message *message)
{
    if (message->copy != NULL)
        shared_leave(&message->copy->shared, MEMORY_REPLIES, message->copy->size);
}

bool pubsub_has_listeners(const struct pubsub *pubsub)
{
    return pubsub->spaces[PUBSUB_CHANNEL].count > 0 || pubsub->spaces[PUBSUB_PATTERN].count > 0;
}

size_t pubsub_publish(struct engine *engine, bool is_sharded, unsigned audience,
                      struct bytes channel, struct bytes payload)
{
    struct message message = { .name = channel, .payload = payload, .audience = audience };
    size_t count = publish_plain(engine, is_sharded ? PUBSUB_SHARD : PUBSUB_CHANNEL, &message);
    if (!is_sharded) count += publish_to_patterns(engine, &message);
    message_fini(&message);
    return count;
}

size_t engine_publish(struct engine *engine, bool is_sharded, struct bytes channel,
                      struct bytes payload)
{
    unsigned audience = AUDIENCE_DIRECT | (is_sharded ? 0 : AUDIENCE_PROXY_PORT);
    return pubsub_publish(engine, is_sharded, audience, channel, payload);
}

void pubsub_deliver_fed(struct engine *engine, enum pubsub_kind kind, struct bytes subscribed,
                        struct bytes channel, struct bytes payload)
{
    const struct channel *found = pubsub_channel_find(&engine->pubsub, kind, subscribed);
    if (found == NULL) return;
    struct message message = { .name = channel,
                               .payload = payload,
                               .audience = AUDIENCE_PROXY_PORT };
    (void)deliver(engine, kind, found, &message);
    message_fini(&message);
}

void pubsub_carry(struct engine *engine, bool is_sharded, struct bytes channel,
                  struct bytes payload)
{
    struct pubsub *pubsub = &engine->pubsub;
    if (pubsub->publication_count == pubsub->publication_capacity) {
        pubsub->publication_capacity = MAX(16, pubsub->publication_capacity * 2);
        pubsub->publications = memory_realloc(
            pubsub->publications, pubsub->publication_capacity * sizeof(*pubsub->publications));
    }
    /* Another client's message goes before those that a script holds back between its slices. */
    bool is_of_script = engine->runner.coroutine.state == COROUTINE_RUNNING;
    size_t later_count = is_of_script ? 0 : pubsub->publications_held;
    struct publication_record *at = &pubsub->publications[pubsub->publication_count - later_count];
    memmove(at + 1, at, later_count * sizeof(*at));
    pubsub->publication_count++;
    *at =
        (struct publication_record){ .is_sharded = is_sharded,
                                     .offset = pubsub->publication_bytes.size,
                                     .channel_size = channel.size,
                                     .payload_size = payload.size };
    buffer_append(&pubsub->publication_bytes, channel);
    buffer_append(&pubsub->publication_bytes, payload);
}

size_t engine_publication_count(const struct engine *engine)
{
    const struct pubsub *pubsub = &engine->pubsub;
    return pubsub->publication_count - pubsub->publication_first - pubsub->publications_held;
}

struct publication engine_publication_at(const struct engine *engine, size_t index)
{
    const struct pubsub *pubsub = &engine->pubsub;
    ensure(index < engine_publication_count(engine));
    index += pubsub->publication_first;
    const struct publication_record *record = &pubsub->publications[index];
    const char *at = pubsub->publication_bytes.data + record->offset;
    return (struct publication){ .is_sharded = record->is_sharded,
                                 .channel = bytes_of(at, record->channel_size),
                                 .payload =
                                     bytes_of(at + record->channel_size, record->payload_size) };
}

void engine_publications_clear(struct engine *engine)
{
    size_t held = engine->pubsub.publications_held;
    engine->pubsub.publication_first = held > 0 ? engine->pubsub.publication_count - held : 0;
    if (held > 0) return;
    engine->pubsub.publication_count = 0;
    buffer_clear(&engine->pubsub.publication_bytes);
    buffer_trim(&engine->pubsub.publication_bytes, MIB);
}
