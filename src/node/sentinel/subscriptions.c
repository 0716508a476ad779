/* Subscriptions on the Sentinel port, and the delivery of its events.
 *
 * The channels are a fixed set, so a pattern is matched once, when it is subscribed to. */
#include "base/ensure.h"
#include "base/glob.h"
#include "base/memory.h"
#include "node/sentinel/internal.h"

struct sentinel_subscription {
    uint16_t channels; /* a bit for each enum sentinel_channel that the subscription matches */
    bool is_pattern;
    uint8_t size;
    char text[SENTINEL_TEXT_MAX];
};

static_assert(CHANNEL_COUNT <= 16 && SENTINEL_TEXT_MAX <= UINT8_MAX, "the fields are wide enough");

static struct bytes text_of(const struct sentinel_subscription *subscription)
{
    return bytes_of(subscription->text, subscription->size);
}

static struct sentinel_subscription *find(struct sentinel_client *client, struct bytes text,
                                          bool is_pattern)
{
    for (unsigned i = 0; i < client->subscription_count; i++) {
        struct sentinel_subscription *subscription = &client->subscriptions[i];
        if (subscription->is_pattern == is_pattern && bytes_equal(text_of(subscription), text))
            return subscription;
    }
    return NULL;
}

static void add(struct sentinel_client *client, struct bytes text, bool is_pattern)
{
    ensure(text.size <= SENTINEL_TEXT_MAX);
    ensure(client->subscription_count < SENTINEL_SUBSCRIPTIONS_MAX);
    client->subscriptions =
        memory_realloc(client->subscriptions,
                       (client->subscription_count + 1) * sizeof(struct sentinel_subscription));
    struct sentinel_subscription *added = &client->subscriptions[client->subscription_count++];
    *added = (struct sentinel_subscription){ .is_pattern = is_pattern, .size = (uint8_t)text.size };
    if (text.size > 0) memcpy(added->text, text.data, text.size);
    for (enum sentinel_channel channel = 0; channel < CHANNEL_COUNT; channel++) {
        struct bytes name = bytes_text(records_channel_name(channel));
        if (is_pattern ? glob_matches(text, name) : bytes_equal(text, name))
            added->channels |= (uint16_t)(1u << channel);
    }
}

/* Removes a subscription and keeps the others in order, since messages follow that order. */
static void drop(struct sentinel_client *client, struct sentinel_subscription *subscription)
{
    struct sentinel_subscription *end = client->subscriptions + --client->subscription_count;
    ensure(subscription <= end);
    memmove(subscription, subscription + 1, (size_t)(end - subscription) * sizeof(*end));
}

/* Confirms a change of a subscription to the client. `text` may be NULL. */
static void confirm(struct sentinel_call *call, const char *kind, const struct bytes *text)
{
    resp_push(call->writer, 3);
    resp_bulk_text(call->writer, kind);
    if (text != NULL)
        resp_bulk(call->writer, *text);
    else
        resp_null(call->writer);
    resp_integer(call->writer, call->client->subscription_count);
}

static void subscribe(struct sentinel_call *call, const char *kind, bool is_pattern)
{
    struct sentinel_client *client = call->client;
    unsigned total = client->subscription_count;
    bool fits = true;
    for (uint32_t i = 1; i < call->argc && fits; i++) {
        total += find(client, call->argv[i], is_pattern) == NULL;
        fits = call->argv[i].size <= SENTINEL_TEXT_MAX && total <= SENTINEL_SUBSCRIPTIONS_MAX;
    }
    if (!fits) {
        resp_error_format(call->writer,
                          "ERR A client of the Sentinel port may have %d subscriptions of %d bytes",
                          SENTINEL_SUBSCRIPTIONS_MAX, SENTINEL_TEXT_MAX);
        return;
    }
    for (uint32_t i = 1; i < call->argc && !client_is_over_output(client); i++) {
        if (find(client, call->argv[i], is_pattern) == NULL) add(client, call->argv[i], is_pattern);
        confirm(call, kind, &call->argv[i]);
    }
    client->has_subscribed_in_doubt |= call->sentinel->monitor.is_in_doubt;
}

static void unsubscribe_all(struct sentinel_call *call, const char *kind, bool is_pattern)
{
    struct sentinel_client *client = call->client;
    unsigned count_before = client->subscription_count;
    for (unsigned i = count_before; i-- > 0;) {
        struct sentinel_subscription gone = client->subscriptions[i];
        if (gone.is_pattern != is_pattern) continue;
        struct bytes text = text_of(&gone);
        drop(client, &client->subscriptions[i]);
        confirm(call, kind, &text);
    }
    if (client->subscription_count == count_before) confirm(call, kind, NULL);
}

static void unsubscribe(struct sentinel_call *call, const char *kind, bool is_pattern)
{
    if (call->argc == 1) unsubscribe_all(call, kind, is_pattern);
    for (uint32_t i = 1; i < call->argc && !client_is_over_output(call->client); i++) {
        struct sentinel_subscription *subscription = find(call->client, call->argv[i], is_pattern);
        if (subscription != NULL) drop(call->client, subscription);
        confirm(call, kind, &call->argv[i]);
    }
}

void sentinel_run_subscribe(struct sentinel_call *call)
{
    subscribe(call, "subscribe", false);
}

void sentinel_run_psubscribe(struct sentinel_call *call)
{
    subscribe(call, "psubscribe", true);
}

void sentinel_run_unsubscribe(struct sentinel_call *call)
{
    unsubscribe(call, "unsubscribe", false);
}

void sentinel_run_punsubscribe(struct sentinel_call *call)
{
    unsubscribe(call, "punsubscribe", true);
}

static void publish(const struct sentinel *sentinel, struct sentinel_client *client,
                    const struct sentinel_event *event)
{
    struct record_context context = sentinel_context(sentinel, client);
    struct resp_writer *writer = &client->writer;
    struct buffer message = { 0 };
    for (unsigned i = 0; i < client->subscription_count && !client_is_over_output(client); i++) {
        const struct sentinel_subscription *subscription = &client->subscriptions[i];
        if (!(subscription->channels & 1u << event->channel)) continue;
        if (message.size == 0) records_print_event(&context, event, &message);
        resp_push(writer, subscription->is_pattern ? 4 : 3);
        resp_bulk_text(writer, subscription->is_pattern ? "pmessage" : "message");
        if (subscription->is_pattern) resp_bulk(writer, text_of(subscription));
        resp_bulk_text(writer, records_channel_name(event->channel));
        resp_bulk(writer, buffer_bytes(&message));
    }
    buffer_fini(&message);
}

bool sentinel_client_publish(struct sentinel *sentinel, struct sentinel_client *client,
                             const struct sentinel_event *events, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!events[i].is_repeat || client->has_subscribed_in_doubt)
            publish(sentinel, client, &events[i]);
        if (events[i].channel == CHANNEL_SWITCH) client->has_subscribed_in_doubt = false;
    }
    if (!client_is_over_output(client)) return true;
    sentinel->counters.dropped++;
    return false;
}
