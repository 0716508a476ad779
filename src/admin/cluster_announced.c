/* CLUSTER SLOTS, SHARDS, NODES, INFO and MYID: of the real cluster, or as proxy-announce shows it,
 * which is one primary at that address, with all slots.
 *
 * The latter replies depend on options alone. A client's connections may reach different nodes, and
 * it would take any difference between their replies for a change of the cluster. */
#include "admin/cluster_announced.h"

#include "admin/cluster_replies.h"
#include "admin/info.h"
#include "base/digest.h"
#include "cluster/view.h"
#include "engine/intercept.h"
#include "node/core/state.h"

/* The epoch that proxy-announce shows for its primary and for the cluster. 0 would be the epoch of
 * a node that has never had slots. */
#define EPOCH 1

static const struct config_address *address_of(const struct call *call)
{
    const struct config_address *address = &node_of(call)->config->standalone.proxy_announce;
    ensure(address->port != 0);
    return address;
}

/* With proxy-announce, clients see the cluster as one node at that address. Returns that node's id.
 * It is a digest of the address, so that all real nodes report the same id. */
static struct node_id announced_id(const struct call *call)
{
    static_assert(2 * SHA1_SIZE == NODE_ID_SIZE, "an id is a SHA-1 in hex");
    const struct config_address *address = address_of(call);
    struct buffer text = { 0 };
    buffer_printf(&text, "%s:%u", address->host, (unsigned)address->port);
    uint8_t digest[SHA1_SIZE];
    sha1(buffer_bytes(&text), digest);
    buffer_fini(&text);
    struct node_id id = { 0 };
    digest_hex(digest, sizeof(digest), id.hex);
    return id;
}

/* Builds the primary that cluster clients are shown for the announced address of proxy-port. If
 * that address is a host name, the name fills the IP field too, since this node does not know the
 * IP. The one announced port is shown as the plain port, the TLS port or both, according to what
 * proxy-port accepts. */
static struct cluster_peer_view announced_primary(const struct call *call)
{
    const struct config *config = node_of(call)->config;
    const struct config_address *address = address_of(call);
    struct node_id id = announced_id(call);
    return (struct cluster_peer_view){
        .id = id,
        .shard_id = id,
        .hostname = address->is_name ? address->host : "",
        .client_ipv4 = address->host,
        .client_ipv6 = address->host,
        .zone = "",
        .client_port = config->port != 0 ? address->port : 0,
        .client_tls_port = config->tls_port != 0 ? address->port : 0,
    };
}

void cluster_run_slots(struct call *call)
{
    if (!call_sees_announced_proxy(call)) {
        cluster_reply_slots(call);
        return;
    }
    struct cluster_peer_view primary = announced_primary(call);
    cluster_reply_slots_of_one(call, &primary);
}

void cluster_run_shards(struct call *call)
{
    if (!call_sees_announced_proxy(call)) {
        cluster_reply_shards(call);
        return;
    }
    struct cluster_peer_view primary = announced_primary(call);
    cluster_reply_shards_of_one(call, &primary);
}

void cluster_run_nodes(struct call *call)
{
    if (!call_sees_announced_proxy(call)) {
        cluster_reply_nodes(call);
        return;
    }
    const struct config_address *address = address_of(call);
    struct node_id id = announced_id(call);
    struct buffer text = { 0 };
    buffer_append(&text, bytes_of(id.hex, NODE_ID_SIZE));
    /* With proxy-announce, CLUSTER NODES lists a single node, at the proxy's address. Its bus port
     * is 0, because that address has no cluster bus. */
    buffer_printf(&text, " %s:%u@0", address->host, (unsigned)address->port);
    if (address->is_name) buffer_printf(&text, ",%s", address->host);
    buffer_printf(&text, " myself,master - 0 0 %d connected 0-%d\n", EPOCH, SLOT_COUNT - 1);
    reply_verbatim(call, buffer_bytes(&text));
    buffer_fini(&text);
}

/* The announced cluster_state is always ok. With any other state, a client that checks it would not
 * even use the shards that work. A request for a shard that is down gets MASTERDOWN. */
static void print_announced_info(struct buffer *into)
{
    buffer_printf(into,
                  "cluster_state:ok\r\n"
                  "cluster_slots_assigned:%d\r\n"
                  "cluster_slots_ok:%d\r\n"
                  "cluster_slots_pfail:0\r\n"
                  "cluster_slots_fail:0\r\n"
                  "cluster_known_nodes:1\r\n"
                  "cluster_size:1\r\n"
                  "cluster_current_epoch:%d\r\n"
                  "cluster_my_epoch:%d\r\n",
                  SLOT_COUNT, SLOT_COUNT, EPOCH, EPOCH);
}

void cluster_run_info(struct call *call)
{
    struct buffer text = { 0 };
    /* Reserve enough for a typical CLUSTER INFO reply, which saves six reallocations. */
    (void)buffer_reserve(&text, 4 * KIB);
    if (call_sees_announced_proxy(call))
        print_announced_info(&text);
    else
        info_cluster_info(node_of(call), &(struct info_sink){ .info = &text });
    reply_verbatim(call, buffer_bytes(&text));
    buffer_fini(&text);
}

void cluster_run_myid(struct call *call)
{
    struct node_id id = call_sees_announced_proxy(call)
                            ? announced_id(call)
                            : *cluster_peer_id(node_of(call)->cluster, 0);
    reply_bytes(call, bytes_of(id.hex, NODE_ID_SIZE));
}
