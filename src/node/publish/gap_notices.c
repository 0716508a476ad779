/* Sends and forwards notices that a node has missed a PUBLISH. proxy_reports.c receives them. */
#include "node/publish/gap_notices.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "node/auth/admission.h"
#include "node/core/state.h"

/* The most nodes that are asked to forward a notice of a missed PUBLISH. The limit is low because
 * every publishing node sends such notices while any node is down. */
#define FORWARDERS_MAX 8
/* How often a node that publishes many Pub/Sub messages checks for missing bus links. Each check
 * walks over all links. */
#define REVIEW_MS 100

/* Whether a PUBLISH sent on this link reaches the peer. An open connection is not enough: a hung
 * peer's kernel accepts it, but the peer never learns which node connected. */
static bool reaches_peer(const struct node *node, const struct link *link)
{
    return node_link_is_open_bus(link) && node_link_is_outbound(link) && link->has_spoken &&
           !link->is_for_heartbeats && !admission_holds(node, link);
}

bool gap_notices_may_use(const struct node *node, const struct link *link)
{
    return link->is_eir && reaches_peer(node, link);
}

/* Appends the id of each node that a PUBLISH does not reach now. */
static void list_unreached(const struct node *node, struct buffer *into)
{
    size_t count = cluster_peer_count(node->cluster);
    bool *is_reached = memory_alloc_zero(count * sizeof(*is_reached));
    for (uint32_t place = 0; place < node->links.count; place++) {
        const struct link *link = node->links.items[place];
        struct node_id id;
        if (!reaches_peer(node, link) || !cluster_link_peer(node->cluster, link->bus_link, &id))
            continue;
        ptrdiff_t index = cluster_peer_find(node->cluster, &id);
        if (index > 0) is_reached[index] = true;
    }
    for (size_t index = 1; index < count; index++)
        if (!is_reached[index] && !(cluster_peer_flags(node->cluster, index) & NODE_HANDSHAKE))
            buffer_append(into, bytes_of(cluster_peer_id(node->cluster, index)->hex, NODE_ID_SIZE));
    memory_free(is_reached);
}

static bool send_on(struct node *node, struct link *link, const struct gap_notice *notice)
{
    if (link == NULL || !gap_notices_may_use(node, link)) return false;
    struct buffer message = { 0 };
    gap_notice_write(notice, &message);
    output_append(&link->output, buffer_bytes(&message));
    node_link_wants_send(node, link);
    buffer_fini(&message);
    return true;
}

/* Asks a few nodes to tell `receivers` that they have missed a PUBLISH. The nodes are chosen
 * round-robin, because any of them may be cut off from a receiver too. */
static bool send_to_forwarders(struct node *node, struct gap_notices *notices,
                               struct bytes receivers)
{
    struct gap_notice notice = { *cluster_peer_id(node->cluster, 0), node->run_stamp, receivers };
    unsigned sent_count = 0;
    for (uint32_t i = 0; i < node->links.count && sent_count < FORWARDERS_MAX; i++) {
        notices->place = (notices->place + 1) % node->links.count;
        sent_count += send_on(node, node->links.items[notices->place], &notice);
    }
    return sent_count > 0;
}

void gap_notices_send(struct node *node, struct gap_notices *notices, uint64_t publication_count)
{
    ensure(notices->publication_count <= publication_count);
    if (notices->publication_count == publication_count) return;
    if (node->clock.now_ms < notices->next_ms && !node->stop.is_finished) return;
    struct buffer receivers = { 0 };
    list_unreached(node, &receivers);
    bool is_sent =
        receivers.size > 0 && send_to_forwarders(node, notices, buffer_bytes(&receivers));
    if (is_sent || receivers.size == 0) notices->publication_count = publication_count;
    notices->next_ms = node->clock.now_ms + (is_sent ? GAP_NOTICE_MS : REVIEW_MS);
    buffer_fini(&receivers);
}

void gap_notices_forward(struct node *node, const struct gap_notice *notice)
{
    struct gap_notice single = *notice;
    for (size_t at = 0; at < notice->receivers.size; at += NODE_ID_SIZE) {
        single.receivers = bytes_of(notice->receivers.data + at, NODE_ID_SIZE);
        struct node_id id;
        if (!node_id_parse(single.receivers, &id)) return;
        ptrdiff_t index = cluster_peer_find(node->cluster, &id);
        if (index <= 0) continue;
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, (size_t)index, &peer);
        if (peer.is_connected) send_on(node, node_link_to_peer(node, &id), &single);
    }
}
