/* Ping extensions: announced texts and ports, shard ids, and the black list that FORGET spreads.
 *
 * A text that a node does not send any more is a text that it cleared; so every message with
 * extensions is the whole truth. Most of them change nothing. */
#include "cluster/gossip/rules.h"

/* --- the black list --- */

void ban_expire(struct cluster *cluster)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < cluster->banned_count; i++)
        if (cluster->banned[i].until_ms > cluster->now_ms)
            cluster->banned[kept++] = cluster->banned[i];
    ensure(kept <= cluster->banned_count);
    cluster->banned_count = kept;
}

static struct banned *ban_find(struct cluster *cluster, const struct node_id *id)
{
    ban_expire(cluster);
    for (uint32_t i = 0; i < cluster->banned_count; i++)
        if (node_id_equal(&cluster->banned[i].id, id)) return &cluster->banned[i];
    return NULL;
}

bool ban_has(const struct cluster *cluster, const struct node_id *id)
{
    ensure(!node_id_is_none(id));
    for (uint32_t i = 0; i < cluster->banned_count; i++)
        if (node_id_equal(&cluster->banned[i].id, id))
            return cluster->banned[i].until_ms > cluster->now_ms;
    return false;
}

void ban_add(struct cluster *cluster, const struct node_id *id, time_ms ttl_ms)
{
    if (ttl_ms <= 0) return;
    struct banned *banned = ban_find(cluster, id);
    if (banned == NULL) {
        if (cluster->banned_count == cluster->banned_capacity) {
            cluster->banned_capacity =
                cluster->banned_capacity == 0 ? 8 : cluster->banned_capacity * 2;
            cluster->banned =
                memory_realloc(cluster->banned, cluster->banned_capacity * sizeof(*banned));
        }
        banned = &cluster->banned[cluster->banned_count++];
        banned->id = *id;
        banned->until_ms = 0;
    }
    ensure(node_id_equal(&banned->id, id));
    banned->until_ms = MAX(banned->until_ms, cluster->now_ms + ttl_ms);
}

void ban_remove(struct cluster *cluster, const struct node_id *id)
{
    struct banned *banned = ban_find(cluster, id);
    if (banned != NULL) *banned = cluster->banned[--cluster->banned_count];
}

/* --- sending --- */

/* The time left is rounded down: rounded up, two nodes would keep each other's bans alive for
 * ever, each telling a little more than it has left. */
static void build_forgotten(const struct cluster *cluster, struct extensions *extensions)
{
    if (cluster->banned_count == 0) return;
    extensions->forgotten = memory_alloc(cluster->banned_count * sizeof(*extensions->forgotten));
    for (uint32_t i = 0; i < cluster->banned_count; i++) {
        time_ms left_s = (cluster->banned[i].until_ms - cluster->now_ms) / 1000;
        if (left_s <= 0) continue;
        ensure(extensions->forgotten_count < cluster->banned_count);
        extensions->forgotten[extensions->forgotten_count++] =
            (struct forgotten){ .id = cluster->banned[i].id, .ttl_s = (uint64_t)left_s };
    }
}

static struct extensions *build(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    struct extensions *extensions = memory_alloc_zero(sizeof(*extensions));
    ensure(!node_id_is_none(&cluster->me->shard_id));
    memcpy(extensions->hostname, options->hostname, sizeof(extensions->hostname));
    memcpy(extensions->nodename, options->nodename, sizeof(extensions->nodename));
    memcpy(extensions->client_ipv4, options->client_ipv4, sizeof(extensions->client_ipv4));
    memcpy(extensions->client_ipv6, options->client_ipv6, sizeof(extensions->client_ipv6));
    memcpy(extensions->zone, options->zone, sizeof(extensions->zone));
    extensions->client_port = options->client_port;
    extensions->client_tls_port = options->client_tls_port;
    extensions->shard_id = cluster->me->shard_id;
    extensions->standalone = options->standalone;
    extensions->pinned = options->pinned;
    build_forgotten(cluster, extensions);
    return extensions;
}

bool extensions_are_read(const struct cluster *cluster, const struct peer *receiver)
{
    const struct cluster_options *options = &cluster->options;
    /* Valkey logs a warning for each extension that it does not know. */
    bool is_valkey = receiver != NULL && !receiver->is_eir && receiver->answered_ms != 0;
    bool has_own = options->standalone.is_present || !database_set_is_empty(&options->pinned);
    return !is_valkey || !has_own;
}

/* nodes.conf does not say which server a peer runs. But members of the group run Eir, and only Eir
 * and Valkey announce addresses for clients. */
bool extensions_fit_greeting(const struct cluster *cluster, const struct peer *receiver)
{
    if (!cluster->announcement.concerns_clients || receiver == NULL) return false;
    if (!receiver->is_restored || receiver->data_received_ms != 0) return false;
    return receiver->is_member ||
           (receiver->texts != NULL && peer_texts_have_client_address(receiver->texts));
}

struct extensions *extensions_for_any(const struct cluster *cluster)
{
    struct extensions *extensions = build(cluster);
    extensions->standalone = (struct standalone_info){ 0 };
    extensions->pinned = (struct database_set){ 0 };
    return extensions;
}

bool extensions_harm_redis(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    return options->client_ipv4[0] || options->client_ipv6[0] || options->zone[0] ||
           options->client_port != 0 || options->client_tls_port != 0;
}

/* The families agree on the types 0 to 3. Redis 8 takes type 4, the client's IPv4 address, for the
 * secret that its nodes share, and may give the later types meanings of its own as well. */
struct extensions *extensions_for_redis(const struct cluster *cluster)
{
    struct extensions *extensions = extensions_for_any(cluster);
    extensions->client_ipv4[0] = extensions->client_ipv6[0] = extensions->zone[0] = 0;
    extensions->client_port = extensions->client_tls_port = 0;
    return extensions;
}

/* They are the same in packet after packet; only what was forgotten shows a time that runs. */
struct extensions *extensions_for_packet(struct cluster *cluster)
{
    const struct extensions *last = cluster->extensions;
    bool is_same = last != NULL && last->forgotten_count == 0 && cluster->banned_count == 0 &&
                   node_id_equal(&last->shard_id, &cluster->me->shard_id);
    if (!is_same) {
        extensions_destroy(cluster->extensions);
        cluster->extensions = build(cluster);
    }
    return extensions_share(cluster->extensions);
}

/* --- receiving --- */

static bool has_texts(const struct extensions *extensions)
{
    return extensions->hostname[0] || extensions->nodename[0] || extensions->client_ipv4[0] ||
           extensions->client_ipv6[0] || extensions->zone[0] || extensions->client_port != 0 ||
           extensions->client_tls_port != 0 || extensions->standalone.is_present ||
           !database_set_is_empty(&extensions->pinned);
}

static bool clients_see_change(const struct peer_texts *a, const struct peer_texts *b)
{
    return a->client_port != b->client_port || a->client_tls_port != b->client_tls_port ||
           strcmp(a->client_ipv4, b->client_ipv4) != 0 ||
           strcmp(a->client_ipv6, b->client_ipv6) != 0 || strcmp(a->hostname, b->hostname) != 0;
}

static void take_texts(struct cluster *cluster, struct peer *peer,
                       const struct extensions *extensions)
{
    if (peer->texts == NULL && !has_texts(extensions)) return;
    struct peer_texts texts = { .client_port = extensions->client_port,
                                .client_tls_port = extensions->client_tls_port,
                                .standalone = extensions->standalone,
                                .pinned = extensions->pinned };
    /* Text by text: what stands behind a terminator must not make them differ. */
    bytes_to_text(bytes_text(extensions->hostname), texts.hostname, sizeof(texts.hostname));
    bytes_to_text(bytes_text(extensions->nodename), texts.nodename, sizeof(texts.nodename));
    bytes_to_text(bytes_text(extensions->client_ipv4), texts.client_ipv4,
                  sizeof(texts.client_ipv4));
    bytes_to_text(bytes_text(extensions->client_ipv6), texts.client_ipv6,
                  sizeof(texts.client_ipv6));
    bytes_to_text(bytes_text(extensions->zone), texts.zone, sizeof(texts.zone));
    struct peer_texts *known = peer_texts_for_write(peer);
    ensure(known != NULL);
    if (memcmp(known, &texts, sizeof(texts)) == 0) return;
    /* After a crash this node would send clients to the old address. In a large cluster all nodes
     * may change theirs together, which must not mean as many saves. */
    if (peer != cluster->me && cluster->peer_count <= CROWD && clients_see_change(known, &texts))
        cluster->save_is_urgent = true;
    *known = texts;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

static void take_shard_id(struct cluster *cluster, struct peer *sender,
                          const struct node_id *shard_id)
{
    ensure(sender != cluster->me);
    if (sender->is_member) return;
    if (node_id_is_none(shard_id) || node_id_equal(shard_id, &sender->shard_id)) return;
    sender->shard_id = *shard_id;
    if (cluster->me->primary == sender) cluster->me->shard_id = *shard_id;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

static void take_forgotten(struct cluster *cluster, const struct extensions *extensions)
{
    for (uint32_t i = 0; i < extensions->forgotten_count; i++) {
        const struct forgotten *forgotten = &extensions->forgotten[i];
        if (forgotten->ttl_s == 0 || forgotten->ttl_s > UINT32_MAX) continue;
        struct peer *peer = peers_find(cluster, &forgotten->id);
        if (peer == NULL || peer == cluster->me || peer == cluster->me->primary) continue;
        if (peer->is_member) continue;
        ban_add(cluster, &forgotten->id, (time_ms)forgotten->ttl_s * 1000);
        cluster_emit(cluster, EVENT_NODE_REMOVED, .node = event_peer(peer));
        peer_forget(cluster, peer);
    }
}

void extensions_on_message(struct cluster *cluster, struct peer *sender,
                           const struct cluster_message *message)
{
    ensure(!sender->is_removed);
    if (!(message->message_flags & MESSAGE_HAS_EXTENSIONS)) return;
    sender->sends_extensions = true;
    if (sender->was_pinged_without_extensions && (sender->flags & NODE_EXTENSIONS)) {
        sender->was_pinged_without_extensions = false;
        peer_ping_soon(cluster, sender);
    }
    const struct extensions *extensions = message->extensions;
    /* Not written toward a node that is not known to read them: says nothing then. */
    if (extensions == NULL) return;
    take_texts(cluster, sender, extensions);
    take_shard_id(cluster, sender, &extensions->shard_id);
    /* Who keeps farewells says by them what was forgotten, and what is welcome again. */
    if (!sender->is_eir) take_forgotten(cluster, extensions);
}

void extensions_of_options(struct cluster *cluster)
{
    extensions_destroy(cluster->extensions);
    cluster->extensions = build(cluster);
    take_texts(cluster, cluster->me, cluster->extensions);

    struct address *address = &cluster->me->address;
    const struct address *announced = &cluster->options.announced;
    ensure(cluster->me->index == 0);
    struct address before = *address;
    if (announced->ip[0] != 0) memcpy(address->ip, announced->ip, sizeof(address->ip));
    address->port = announced->port;
    address->port_other = announced->port_other;
    address->bus_port = announced->bus_port;
    if (memcmp(&before, address, sizeof(before)) == 0) return;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}
