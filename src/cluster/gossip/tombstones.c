/* Tombstones: a node removed by CLUSTER FORGET stays out until an operator runs CLUSTER MEET.
 *
 * Valkey's blacklist expires after a minute, and the removed node, which is not told, rejoins
 * through its own PINGs. Here every member keeps a counter for it that only grows: odd after
 * FORGET, even after MEET. The greater counter is the later command regardless of clocks, so
 * members that were down, or hear of both in the wrong order, converge. Tombstones are sent to each
 * Eir peer with the next PING after a change, and are stored in nodes.conf.
 *
 * Valkey has no tombstones and accepts the node again after the minute.
 * Disagreement about membership would be worse than a node that returns, so their gossip about it
 * counts as a MEET (gossip.c). */
#include "cluster/gossip/rules.h"

#include "base/error_text.h"
#include "base/number.h"

static bool is_away(const struct eir_tombstone *tombstone)
{
    return tombstone->count % 2 == 1;
}

static struct eir_tombstone *find(const struct cluster *cluster, const struct node_id *id)
{
    const struct tombstones *tombstones = &cluster->tombstones;
    ensure(tombstones->count <= EIR_TOMBSTONES_MAX);
    for (uint32_t i = 0; i < tombstones->count; i++)
        if (node_id_equal(&tombstones->items[i].id, id)) return &tombstones->items[i];
    return NULL;
}

bool tombstone_exists(const struct cluster *cluster, const struct node_id *id)
{
    const struct eir_tombstone *tombstone = find(cluster, id);
    return tombstone != NULL && is_away(tombstone);
}

static void take_out(struct tombstones *tombstones, uint32_t at)
{
    ensure(at < tombstones->count);
    memmove(&tombstones->items[at], &tombstones->items[at + 1],
            (tombstones->count - at - 1) * sizeof(*tombstones->items));
    tombstones->count--;
}

/* Frees an entry if the table of tombstones is full. A tombstone records a node's CLUSTER FORGET,
 * or a later MEET that cancels it. The oldest FORGET is evicted first, since its node is unlikely
 * to be still connecting. Evicting a MEET is riskier: another member may still hold the cancelled
 * FORGET, which would then remove a live node. */
static void make_room(struct tombstones *tombstones)
{
    if (tombstones->count < EIR_TOMBSTONES_MAX) return;
    uint32_t at = 0;
    while (at < tombstones->count && !is_away(&tombstones->items[at])) at++;
    take_out(tombstones, at < tombstones->count ? at : 0);
}

static void put(struct cluster *cluster, const struct eir_tombstone *tombstone)
{
    struct tombstones *tombstones = &cluster->tombstones;
    struct eir_tombstone *old = find(cluster, &tombstone->id);
    ensure(old == NULL || old->count < tombstone->count);
    if (old != NULL) take_out(tombstones, (uint32_t)(old - tombstones->items));
    make_room(tombstones);
    if (tombstones->items == NULL)
        tombstones->items = memory_alloc(EIR_TOMBSTONES_MAX * sizeof(*tombstones->items));
    tombstones->items[tombstones->count++] = *tombstone;
}

/* --- among Eir peers --- */

void tombstones_send(struct cluster *cluster, struct peer *peer)
{
    const struct tombstones *tombstones = &cluster->tombstones;
    if (peer->knows_tombstones || tombstones->count == 0 || !peer->is_eir) return;
    struct buffer payload;
    buffer_init(&payload);
    eir_tombstones_write(tombstones->items, tombstones->count, &payload);
    peer->knows_tombstones = send_eir(cluster, peer, EIR_TOMBSTONE, buffer_bytes(&payload));
    buffer_fini(&payload);
}

/* Sends the changed tombstones, the records of removed nodes, to the peers. It skips `teller`, the
 * peer that reported the change, which is NULL if a local command made the change. */
static void spread(struct cluster *cluster, const struct peer *teller)
{
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || peer == teller) continue;
        peer->knows_tombstones = false;
        if (peer_is_placed(peer)) tombstones_send(cluster, peer);
    }
    cluster_save_later(cluster);
}

static void say(struct cluster *cluster, const struct node_id *id, uint64_t count)
{
    ensure(count > 0);
    put(cluster, &(struct eir_tombstone){ .id = *id, .count = count });
    spread(cluster, NULL);
}

void tombstone_put(struct cluster *cluster, const struct node_id *id)
{
    if (IS_CLASSIC(cluster)) return;
    const struct eir_tombstone *last = find(cluster, id);
    if (last == NULL || !is_away(last)) say(cluster, id, last == NULL ? 1 : last->count + 1);
}

void tombstone_remove(struct cluster *cluster, const struct node_id *id)
{
    const struct eir_tombstone *last = find(cluster, id);
    if (last == NULL || !is_away(last)) return;
    struct event_node node = event_peer(peers_find(cluster, id));
    node.id = id->hex;
    cluster_emit(cluster, EVENT_NODE_READMITTED, .node = node);
    say(cluster, id, last->count + 1);
}

static void obey(struct cluster *cluster, const struct eir_tombstone *tombstone)
{
    struct peer *peer = peers_find(cluster, &tombstone->id);
    if (!is_away(tombstone)) {
        ban_remove(cluster, &tombstone->id);
        return;
    }
    if (peer == NULL || peer == cluster->me->primary || peer->is_member) return;
    ensure(peer != cluster->me);
    cluster_emit(cluster, EVENT_NODE_REMOVED, .node = event_peer(peer));
    ban_add(cluster, &peer->id, cluster->options.blacklist_ttl_ms);
    peer_forget(cluster, peer);
}

void tombstone_on_eir(struct cluster *cluster, const struct link *link, struct peer *sender,
                      const struct cluster_message *message)
{
    struct eir_tombstone *heard;
    uint32_t count;
    if (eir_tombstones_read(message->payload, &heard, &count) != ERR_NONE) return;
    bool has_news = false;
    for (uint32_t i = 0; i < count; i++) {
        if (!link->is_inbound && node_id_equal(&heard[i].id, &cluster->me->id)) {
            sender->has_forgotten_me = is_away(&heard[i]);
            cluster_changed(cluster);
        }
        const struct eir_tombstone *known = find(cluster, &heard[i].id);
        if (known != NULL && known->count >= heard[i].count) continue;
        /* Ignore a record that says that this node itself was removed by CLUSTER FORGET. If the
         * node is added again, that MEET corrects the sender's record. */
        if (node_id_equal(&heard[i].id, &cluster->me->id)) continue;
        if (node_id_equal(&heard[i].id, &sender->id)) continue;
        put(cluster, &heard[i]);
        obey(cluster, &heard[i]);
        has_news = true;
    }
    memory_free(heard);
    if (has_news) spread(cluster, sender);
}

void tombstones_clear(struct cluster *cluster)
{
    memory_free(cluster->tombstones.items);
    cluster->tombstones = (struct tombstones){ 0 };
    PEERS_EACH(cluster, peer) peer->knows_tombstones = false;
}

/* --- the removed node --- */

void tombstone_on_stranger(struct cluster *cluster, struct link *link,
                           const struct cluster_message *message)
{
    const struct eir_header *eir = &message->eir;
    if (IS_CLASSIC(cluster) || !eir->is_present) return;
    if (message->type == MESSAGE_MEET && !(eir->flags & EIR_AGAIN)) return;
    if (!tombstone_exists(cluster, &message->sender)) return;
    struct buffer payload = { 0 };
    eir_tombstones_write(find(cluster, &message->sender), 1, &payload);
    send_eir_on_link(cluster, link, EIR_TOMBSTONE, buffer_bytes(&payload));
    buffer_fini(&payload);
}

void tombstone_on_call(struct cluster *cluster, struct peer *caller)
{
    if (!tombstone_serves(cluster, &(const char *){ NULL })) cluster_changed(cluster);
    caller->has_forgotten_me = caller->denies_admission = false;
}

/* A node that was removed from the cluster must not serve, because its keys, users and functions
 * are never updated again. It believes a peer's report of its removal only if no other peer still
 * connects to it, since the reporting peer may have missed a later MEET.
 *
 * After a password change, members no longer report the removal, and only refuse the node's
 * connections. Only a replica takes that as a sign of removal. A primary must not, because an
 * unrelated server at a member's address may refuse it too. */
bool tombstone_serves(const struct cluster *cluster, const char **why_not)
{
    size_t calling = 0, forgetting = 0, refusing = 0;
    PEERS_EACH(cluster, peer)
    {
        if (peer->inbound != NULL)
            calling++;
        else if (peer->has_forgotten_me)
            forgetting++;
        else if (peer->denies_admission && peer_is_placed(peer) && peer_is_replica(cluster->me))
            refusing++;
    }
    if (forgetting + refusing <= calling) return true;
    *why_not = forgetting > 0 ? why_removed : why_not_admitted;
    return false;
}

/* --- nodes.conf --- */

void tombstone_write(const struct cluster *cluster, struct buffer *into)
{
    const struct tombstones *tombstones = &cluster->tombstones;
    ensure(tombstones->count <= EIR_TOMBSTONES_MAX);
    for (uint32_t i = 0; i < tombstones->count; i++)
        buffer_printf(into, "%s" ID_FORMAT ":%llu", i > 0 ? "," : "",
                      ID_TEXT(tombstones->items[i].id),
                      (unsigned long long)tombstones->items[i].count);
}

bool tombstone_read(struct cluster *cluster, struct bytes text)
{
    ensure(cluster->tombstones.count == 0);
    while (text.size > 0) {
        ptrdiff_t comma = bytes_index_of(text, ',');
        struct bytes part = comma < 0 ? text : bytes_of(text.data, (size_t)comma);
        text = comma < 0 ? BYTES_EMPTY : bytes_from(text, (size_t)comma + 1);
        struct eir_tombstone tombstone;
        if (part.size <= NODE_ID_SIZE + 1 || part.data[NODE_ID_SIZE] != ':') return false;
        if (!node_id_parse(bytes_of(part.data, NODE_ID_SIZE), &tombstone.id)) return false;
        if (!number_parse_unsigned(bytes_from(part, NODE_ID_SIZE + 1), &tombstone.count))
            return false;
        if (tombstone.count == 0 || find(cluster, &tombstone.id) != NULL) return false;
        put(cluster, &tombstone);
    }
    return true;
}
