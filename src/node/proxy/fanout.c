/* Proxied requests that go to several members, and tracking of the shards that a client has written
 * to, for WAIT.
 *
 * WAIT cannot rely on the connection that carried a write to its primary, which may have closed. So
 * it waits for the present offset of the shard's present primary, and tells that primary in which
 * tenure the write ran. If a crash has ended that tenure, the write may be lost, and WAIT counts no
 * replica. */
#include "node/proxy/internal.h"

#include "cluster/view.h"
#include "node/publish/proxy_reports.h"

/* Where and when a client has written in one shard, which the proxy remembers for WAIT. */
struct written_shard {
    /* The primary's tenure (its period as primary) in which the client first wrote to the shard.
     * Its version is 0 once the loss of those writes has been reported to the client. */
    struct shard_tenure tenure;
    /* The range that contains all slots of this shard that the client has written to. */
    int32_t first_slot, last_slot;
    /* The primary that took the client's writes has ended its tenure, and the client has had a
     * reply to WAIT since. */
    bool is_judged;
};

static struct written_shard *written_of(const struct proxy_client *client, size_t *count)
{
    *count = client->written.size / sizeof(struct written_shard);
    return (void *)client->written.data;
}

static struct written_shard *find_written(const struct proxy_client *client,
                                          const struct node_id *shard)
{
    size_t count;
    struct written_shard *written = written_of(client, &count);
    for (size_t i = 0; i < count; i++)
        if (node_id_equal(&written[i].tenure.shard, shard)) return &written[i];
    return NULL;
}

/* The proxy tracks a client's writes in order to answer WAIT. This forgets the writes that the last
 * WAIT has confirmed, and any possible loss of writes that it has reported. It runs only at the
 * client's next write, because until then a repeated WAIT must give the same answer, as on a node's
 * own port. */
static void forget_reported(struct proxy_client *client)
{
    size_t count;
    struct written_shard *written = written_of(client, &count);
    for (size_t i = 0; i < count; i++) {
        if (written[i].is_judged) written[i].tenure.version = 0;
        written[i].is_judged = false;
    }
    if (client->wait_outcome == WAIT_CONFIRMED) buffer_clear(&client->written);
    client->wait_outcome = WAIT_NOT_ASKED;
}

void fanout_note_write(struct node *node, struct proxy_hop *hop, const struct request_part *part)
{
    struct proxy_client *client = hop->client;
    bool is_anywhere = part->request->reach != REACH_SLOTS;
    int32_t first = is_anywhere ? 0 : part->slot, last = is_anywhere ? SLOT_COUNT - 1 : part->slot;
    if (hop->is_write_noted && first >= hop->first_noted && last <= hop->last_noted) return;
    if (client->wait_outcome != WAIT_NOT_ASKED) forget_reported(client);
    if (client->written.size == 0) client->written_moves = node->proxy->move_count;
    if (find_written(client, &hop->tenure.shard) == NULL) {
        struct written_shard added = { hop->tenure, first, last, false };
        buffer_append(&client->written, bytes_of(&added, sizeof(added)));
    }
    struct written_shard *known = find_written(client, &hop->tenure.shard);
    if (known->tenure.version == 0) known->tenure.version = hop->tenure.version;
    hop->first_noted = known->first_slot = MIN(known->first_slot, first);
    hop->last_noted = known->last_slot = MAX(known->last_slot, last);
    hop->is_write_noted = true;
}

/* For WAIT, the proxy records which primaries each client has written to. After a planned failover,
 * this function moves those records to the new primary. That cannot be left until the next WAIT: a
 * primary knows only of the failover that promoted it, and a rolling restart makes two failovers in
 * a row. */
void fanout_follow_failovers(struct node *node)
{
    const struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        if (peer->slot_count == 0 || peer->planned_version == peer->tenure.version) continue;
        ptrdiff_t index = cluster_peer_find(node->cluster, &peer->id);
        if (index < 0) continue;
        struct planned_failover failover = proxy_reports_failover(node, (size_t)index);
        if (failover.from == 0 || failover.to != peer->tenure.version) continue;
        peer->planned_version = failover.to;
        LIST_EACH(&proxy->clients, struct proxy_client, client, in_proxy)
        {
            struct written_shard *written = find_written(client, &peer->tenure.shard);
            if (written == NULL || written->tenure.version != failover.from) continue;
            written->tenure.version = failover.to;
            written->is_judged = false;
        }
    }
}

/* The reply to WAIT is the count of replicas, or for WAITAOF an array of the local count and the
 * count of replicas. */
static bool reaches_goal(const struct proxy_client *client, struct bytes reply)
{
    int64_t counts[2] = { 0, 0 };
    for (struct resp_head head; resp_head_read(reply, &head) == RESP_READY;) {
        counts[0] = counts[1];
        counts[1] = head.type == RESP_INTEGER ? head.number : 0;
        reply = bytes_from(reply, head.consumed);
    }
    return counts[0] >= client->wait_local && counts[1] >= client->wait_replicas;
}

static bool is_current(const struct proxy *proxy, const struct shard_tenure *tenure)
{
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (peer->slot_count > 0 && node_id_equal(&peer->tenure.shard, &tenure->shard))
            return peer->tenure.version == tenure->version;
    }
    return false;
}

void fanout_note_wait(const struct proxy *proxy, struct proxy_client *client,
                      const struct proxy_request *request)
{
    /* A WAIT for 0 replicas succeeds without proving anything: a replica that lacks the client's
     * writes can still be elected. So it does not mark those writes as confirmed. */
    bool is_confirmed = client->wait_replicas > 0;
    for (uint32_t i = 0; i < request->part_count; i++) {
        struct bytes reply = buffer_bytes(&request->parts[i].reply);
        if (reply.data[0] == RESP_ERROR) return;
        is_confirmed &= reaches_goal(client, reply);
    }
    size_t count;
    struct written_shard *written = written_of(client, &count);
    for (size_t i = 0; i < count; i++)
        written[i].is_judged = !is_current(proxy, &written[i].tenure);
    client->wait_outcome = is_confirmed ? WAIT_CONFIRMED : WAIT_FELL_SHORT;
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client) hop->is_write_noted = false;
}

static bool has_slots(const struct proxy *proxy, const struct node_id *shard)
{
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (peer->slot_count > 0 && node_id_equal(&peer->tenure.shard, shard)) return true;
    }
    return false;
}

/* Whether the writes of the tenure `written` (one process's time as primary) moved to other shards
 * when their shard lost all its slots. The keys moved as the shard's last primary had them, so
 * `written` must be the shard's last tenure. */
static bool was_passed_on(const struct proxy *proxy, const struct shard_tenure *written)
{
    for (size_t i = 1; i <= MIN(proxy->emptied_count, (size_t)EMPTIED_MAX); i++) {
        const struct shard_tenure *last = &proxy->emptied[(proxy->emptied_count - i) % EMPTIED_MAX];
        if (node_id_equal(&last->shard, &written->shard)) return last->version == written->version;
    }
    return false;
}

static bool has_lost_shard(const struct proxy *proxy, const struct proxy_client *client)
{
    size_t count;
    const struct written_shard *written = written_of(client, &count);
    for (size_t i = 0; i < count; i++)
        if (written[i].tenure.version != 0 && !has_slots(proxy, &written[i].tenure.shard) &&
            !was_passed_on(proxy, &written[i].tenure))
            return true;
    return false;
}

/* ---- the parts ----------------------------------------------------------------------------- */

static void ask_owners(struct proxy *proxy, int32_t first_slot, int32_t last_slot)
{
    for (int32_t slot = first_slot; slot <= last_slot; slot++)
        if (proxy->owners[slot] >= 0) proxy->peers[proxy->owners[slot]]->is_asked = true;
}

/* Chooses the primaries to ask for a client's WAIT. After a slot move, the client's writes are with
 * the present owners of their slots. A shard that has given all those slots away is asked only if
 * it may have lost the writes before the move. */
static void choose_written(struct node *node, const struct proxy_client *client)
{
    struct proxy *proxy = node->proxy;
    uint32_t db = (uint32_t)client->session->db;
    size_t count;
    const struct written_shard *all = written_of(client, &count);
    bool has_moved = client->written_moves != proxy->move_count;
    bool is_pinned = keyspace_is_pinned(node->keyspace, db);
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        const struct written_shard *written = find_written(client, &peer->tenure.shard);
        bool is_sure =
            written != NULL && peer->why_not == NULL &&
            (written->tenure.version == 0 || written->tenure.version == peer->tenure.version);
        peer->is_asked = count == 0 ? !is_pinned : written != NULL && !(has_moved && is_sure);
    }
    if (count == 0 && is_pinned)
        ask_owners(proxy, (int32_t)pinned_slot(db), (int32_t)pinned_slot(db));
    for (size_t i = 0; has_moved && i < count; i++)
        ask_owners(proxy, all[i].first_slot, all[i].last_slot);
}

static void add_written(struct node *node, const struct proxy_client *client, size_t size)
{
    struct proxy *proxy = node->proxy;
    choose_written(node, client);
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (peer->slot_count == 0 || !peer->is_asked) continue;
        const struct written_shard *written = find_written(client, &peer->tenure.shard);
        uint64_t tenure = written != NULL ? written->tenure.version : 0;
        draft_add_part(&proxy->draft, (struct draft_part){ .size = size,
                                                           .slot = (int32_t)peer->first_slot,
                                                           .detail = tenure });
    }
}

void fanout_add_primaries(struct proxy *proxy, size_t size)
{
    unsigned slot_count = 0;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        slot_count += peer->slot_count;
        if (peer->slot_count > 0)
            draft_add_part(&proxy->draft, (struct draft_part){ .size = size,
                                                               .slot = (int32_t)peer->first_slot,
                                                               .detail = peer->digest });
    }
    /* A request to all primaries must cover all slots, or the client would take an incomplete reply
     * for a complete one. So if a slot has no owner, add a part to the request that waits until it
     * has one. */
    for (int32_t slot = 0; slot_count < SLOT_COUNT && slot < SLOT_COUNT; slot++) {
        if (proxy->owners[slot] >= 0) continue;
        draft_add_part(&proxy->draft, (struct draft_part){ .size = size, .slot = slot });
        break;
    }
}

static void add_members(struct proxy *proxy, enum reach reach, size_t size)
{
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (reach == REACH_MEMBERS || peer->slot_count > 0)
            draft_add_part(
                &proxy->draft,
                (struct draft_part){ .size = size, .slot = PART_NO_SLOT, .detail = peer->number });
    }
}

struct proxy_request *fanout_create(struct node *node, struct proxy_client *client,
                                    enum reach reach)
{
    struct proxy *proxy = node->proxy;
    struct request_draft *draft = &proxy->draft;
    size_t size = draft->text.size;
    ensure(reach != REACH_SLOTS);
    if (reach == REACH_PRIMARIES) fanout_add_primaries(proxy, size);
    if (reach == REACH_WRITTEN) add_written(node, client, size);
    if (reach >= REACH_MEMBERS) add_members(proxy, reach, size);
    /* If there is no node to forward the request to, add one sub-request anyway, because a request
     * needs at least one. A sub-request with neither a slot nor a member fails at once. */
    if (draft_part_count(draft) == 0) {
        int32_t slot = reach >= REACH_MEMBERS ? PART_NO_SLOT : proxy_any_slot(proxy);
        draft_add_part(draft, (struct draft_part){ .size = size, .slot = slot });
    }

    struct proxy_request *request = proxy_request_create(draft);
    request->reach = (uint8_t)reach;
    if (reach == REACH_WRITTEN && has_lost_shard(proxy, client)) request->flags = FORWARD_VOID;
    return request;
}

struct proxy_request *fanout_repeat(struct node *node, struct proxy_client *client,
                                    const struct proxy_request *old)
{
    struct request_draft *draft = &node->proxy->draft;
    buffer_append(&draft->text, old->text);
    struct proxy_request *request = fanout_create(node, client, old->reach);
    request->flags |= old->flags;
    if (old->open_count < old->part_count) request->flags |= FORWARD_RAN_BEFORE;
    request->merge = old->merge;
    request->since_ms = old->since_ms;
    return request;
}
