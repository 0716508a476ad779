/* Finds the proxy's subscribers that may have missed Pub/Sub messages, and closes them.
 *
 * A subscriber of a stand-alone server learns of such a gap by losing its connection, and the proxy
 * behaves the same way. Messages can be lost on the subscription link to a member (subscriptions.c)
 * or on the bus (node/publish/proxy_reports.h). */
#include "node/proxy/internal.h"

#include "base/digest.h"
#include "base/log.h"
#include "base/number.h"

static bool may_begin_with(struct bytes name, bool is_pattern, struct bytes prefix)
{
    for (size_t i = 0; i < prefix.size; i++) {
        if (i == name.size) return false;
        if (is_pattern && bytes_index_of(BYTES("*?[\\"), name.data[i]) >= 0) return true;
        if (name.data[i] != prefix.data[i]) return false;
    }
    return true;
}

bool gaps_needs_subscription_links(enum pubsub_kind kind, struct bytes name)
{
    bool is_pattern = kind == PUBSUB_PATTERN;
    return kind == PUBSUB_SHARD ||
           may_begin_with(name, is_pattern, BYTES(NOTIFY_KEYSPACE_PREFIX)) ||
           may_begin_with(name, is_pattern, BYTES(NOTIFY_KEYEVENT_PREFIX));
}

static bool needs_bus(enum pubsub_kind kind, struct bytes name)
{
    return kind != PUBSUB_SHARD && !bytes_starts_with(name, BYTES(NOTIFY_KEYSPACE_PREFIX)) &&
           !bytes_starts_with(name, BYTES(NOTIFY_KEYEVENT_PREFIX));
}

int32_t gaps_slot_of_name(const struct node *node, enum pubsub_kind kind, struct bytes name)
{
    if (kind == PUBSUB_SHARD) return key_slot(name);
    bool names_key = bytes_starts_with(name, BYTES(NOTIFY_KEYSPACE_PREFIX));
    if (!names_key && !bytes_starts_with(name, BYTES(NOTIFY_KEYEVENT_PREFIX))) return -1;
    struct bytes rest = bytes_from(name, sizeof(NOTIFY_KEYSPACE_PREFIX) - 1), digits;
    uint64_t db;
    if (!bytes_next_part(&rest, '_', &digits) || !number_parse_unsigned(digits, &db) ||
        db >= keyspace_database_count(node->keyspace) || !bytes_starts_with(rest, BYTES("_:")))
        return -1;
    if (keyspace_is_pinned(node->keyspace, (uint32_t)db)) return (int32_t)pinned_slot((uint32_t)db);
    return names_key && kind == PUBSUB_CHANNEL ? key_slot(bytes_from(rest, 2)) : -1;
}

static bool is_doubted(const struct proxy_peer *peer, int32_t slot)
{
    return peer->doubt != NULL && (slot < 0 || slot_set_has(&peer->doubt->slots, (unsigned)slot));
}

static bool is_concerned(const struct node *node, struct gap gap, const struct channel *channel)
{
    struct bytes name = channel_name(channel);
    if (gap.is_on_bus) return needs_bus(channel->kind, name);
    if (!gaps_needs_subscription_links(channel->kind, name)) return false;
    int32_t slot = gaps_slot_of_name(node, channel->kind, name);
    return gap.peer == NULL || proxy_peer_owns(node->proxy, gap.peer, slot) ||
           is_doubted(gap.peer, slot);
}

/* Closes a subscriber that may have missed published messages. It still gets the replies to its
 * requests, but no message that follows the missed ones. */
static void close_subscriber(struct node *node, struct proxy_client *client, const char *why)
{
    pubsub_drop_session(node->engine, client->session);
    if (client->is_sent_away || client->session->close != SESSION_STAYS) return;
    forward_send_away(node, client);
    node->traffic.proxy_feed_gaps++;
    if (proxy_may_warn(node))
        log_warning("Closing subscribers of proxy-port that may have missed messages: %s", why);
}

void gaps_close_subscribers(struct node *node, struct gap gap, const char *why)
{
    if (engine_pubsub(node->engine)->client_count == 0) return;
    LIST_EACH(&node->proxy->clients, struct proxy_client, client, in_proxy)
    {
        const struct subscriptions *subscriptions = client->session->subscriptions;
        bool is_any = false;
        for (enum pubsub_kind kind = 0; subscriptions != NULL && kind < PUBSUB_KIND_COUNT; kind++)
            LIST_EACH(&subscriptions->lists[kind], struct subscription, subscription, in_session)
            {
                is_any = is_any || is_concerned(node, gap, subscription->channel);
            }
        if (is_any) close_subscriber(node, client, why);
    }
}
