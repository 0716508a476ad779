/* CLIENT TRACKING through the proxy. The client's session on this node holds the tracking mode, and
 * each of its hops to a primary tracks in that mode. So an invalidation follows the reply that it
 * is about, on the same connection.
 *
 * When a hop ends, the member forgets which keys were read on it. If the hop tracked a part of the
 * client's cache, the client is told that its whole cache is stale. In broadcast mode other
 * connections may fill that cache, so the client needs a hop to every primary, and its whole cache
 * is also declared stale when a hop opens late. */
#include "node/proxy/internal.h"

#include "base/memory.h"
#include "engine/pubsub/tracking.h"

static uint64_t flags_of(const struct session *session)
{
    uint32_t flags = session->flags;
    return TRACK_ON | (flags & SESSION_BROADCAST ? TRACK_BROADCAST : 0) |
           (flags & SESSION_OPT_IN ? TRACK_OPT_IN : 0) |
           (flags & SESSION_OPT_OUT ? TRACK_OPT_OUT : 0) |
           (flags & SESSION_NO_LOOP ? TRACK_NO_LOOP : 0);
}

/* Passes the client's CLIENT TRACKING mode on to a member, in one HOP_TRACK for each key prefix.
 * Without a prefix, a single message stands for all keys. */
static void tell_mode(struct node *node, struct proxy_hop *hop, const struct bytes *prefixes,
                      size_t count, bool is_late)
{
    for (size_t i = 0; i < MAX(count, (size_t)1); i++) {
        struct hop_message message = { .type = HOP_TRACK,
                                       .text = count > 0 ? prefixes[i] : BYTES_EMPTY,
                                       .number = flags_of(hop->client->session) };
        if (is_late && i + 1 >= count) message.number |= TRACK_LATE;
        proxy_hop_tell(node, hop, &message);
    }
}

void proxy_tracking_begin(struct node *node, struct proxy_hop *hop)
{
    const struct session *session = hop->client->session;
    if (hop->is_tracking || !(session->flags & SESSION_TRACKING)) return;
    /* Start no key tracking at a member without slots, which gets no request for keys. */
    if (hop->peer->slot_count == 0) return;
    const struct request_part *first = LIST_FIRST(&hop->sent, struct request_part, link);
    bool is_awaited = first != NULL && first->request->flags & FORWARD_CONFIRMS;
    hop->is_tracking = true;
    hop->guards_cache = session->flags & SESSION_BROADCAST;
    struct bytes *prefixes;
    size_t count = broadcast_prefixes(session, &prefixes);
    tell_mode(node, hop, prefixes, count, hop->guards_cache && !is_awaited);
    memory_free(prefixes);
}

void proxy_tracking_change(struct node *node, struct proxy_client *client,
                           const struct tracking_mode *mode)
{
    client->is_tracking = true;
    if (mode->flags & SESSION_BROADCAST && !list_link_is_in(&client->in_broadcasts))
        list_append(&node->proxy->broadcasts, &client->in_broadcasts);
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->is_tracking) tell_mode(node, hop, mode->prefixes, mode->prefix_count, false);
    }
}

void proxy_tracking_end(struct node *node, struct proxy_client *client)
{
    client->is_tracking = false;
    list_remove(&client->in_broadcasts);
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->is_tracking) proxy_hop_tell(node, hop, &(struct hop_message){ .type = HOP_TRACK });
        hop->is_tracking = hop->guards_cache = false;
    }
}

void proxy_tracking_void_cache(struct node *node, struct proxy_client *client)
{
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_KEEPS_CACHE)) return;
    replies_invalidate(node, client, &(struct hop_frame){ .type = FRAME_ALL_STALE });
}
