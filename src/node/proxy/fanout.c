/* Requests that go to several members, and the shards that a client's WAIT is about.
 *
 * WAIT cannot rely on the hop that carried a write, which may have closed. It waits for the
 * present offset of the shard's present primary, and tells it the tenure of the write. If a crash
 * has ended that tenure, the write may be lost and no replica counts. */
#include "node/proxy/internal.h"

static struct shard_tenure *written_of(const struct proxy_client *client, size_t *count)
{
    *count = client->written.size / sizeof(struct shard_tenure);
    return (void *)client->written.data;
}

static struct shard_tenure *find_written(const struct proxy_client *client,
                                         const struct node_id *shard)
{
    size_t count;
    struct shard_tenure *written = written_of(client, &count);
    for (size_t i = 0; i < count; i++)
        if (node_id_equal(&written[i].shard, shard)) return &written[i];
    return NULL;
}

/* As on a node's own port, WAIT gives the same answer until the next write. Writes that it has
 * confirmed are of no more interest then, nor is a possible loss that it has reported. */
static void forget_reported(struct proxy_client *client)
{
    size_t count;
    struct shard_tenure *written = written_of(client, &count);
    for (size_t i = 0; i < count; i++)
        if (written[i].is_judged) written[i] = (struct shard_tenure){ .shard = written[i].shard };
    if (client->wait_outcome == WAIT_CONFIRMED) buffer_clear(&client->written);
    client->wait_outcome = WAIT_NOT_ASKED;
}

void fanout_note_write(struct node *node, struct proxy_hop *hop)
{
    struct proxy_client *client = hop->client;
    if (client->wait_outcome != WAIT_NOT_ASKED) forget_reported(client);
    if (client->written.size == 0) client->written_moves = node->proxy->move_count;
    struct shard_tenure *known = find_written(client, &hop->tenure.shard);
    if (known == NULL)
        buffer_append(&client->written, bytes_of(&hop->tenure, sizeof(hop->tenure)));
    else if (known->version == 0)
        known->version = hop->tenure.version;
    hop->is_write_noted = true;
}

/* The reply is the count of replicas, or for WAITAOF an array of the local count and that. */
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
    bool is_confirmed = client->wait_replicas > 0; /* a replica without the write can be elected */
    for (uint32_t i = 0; i < request->part_count; i++) {
        struct bytes reply = buffer_bytes(&request->parts[i].reply);
        if (reply.data[0] == RESP_ERROR) return;
        is_confirmed &= reaches_goal(client, reply);
    }
    size_t count;
    struct shard_tenure *written = written_of(client, &count);
    for (size_t i = 0; i < count; i++) written[i].is_judged = !is_current(proxy, &written[i]);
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

/* A shard that has no slots any more has passed its keys on, as its last primary had them. */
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
    const struct shard_tenure *written = written_of(client, &count);
    for (size_t i = 0; i < count; i++)
        if (written[i].version != 0 && !has_slots(proxy, &written[i].shard) &&
            !was_passed_on(proxy, &written[i]))
            return true;
    return false;
}

/* ---- the parts ----------------------------------------------------------------------------- */

static void add_written(struct proxy *proxy, const struct proxy_client *client, size_t size)
{
    bool may_be_anywhere = client->written.size == 0 || client->written_moves != proxy->move_count;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        const struct shard_tenure *written = find_written(client, &peer->tenure.shard);
        if (peer->slot_count == 0 || (written == NULL && !may_be_anywhere)) continue;
        draft_add_part(&proxy->draft,
                       (struct draft_part){ .size = size,
                                            .slot = (int32_t)peer->first_slot,
                                            .detail = written != NULL ? written->version : 0 });
    }
}

static void add_primaries(struct proxy *proxy, size_t size)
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
    /* Half an answer would pass for a whole one. This part waits until the slot has an owner. */
    for (int32_t slot = 0; slot_count < SLOT_COUNT && slot < SLOT_COUNT; slot++) {
        if (proxy->owners[slot] >= 0) continue;
        draft_add_part(&proxy->draft, (struct draft_part){ .size = size, .slot = slot });
        break;
    }
}

static void add_member(struct proxy *proxy, size_t index, size_t offset, size_t size)
{
    draft_add_part(&proxy->draft, (struct draft_part){ .offset = offset,
                                                       .size = size,
                                                       .slot = PART_NO_SLOT,
                                                       .detail = proxy->peers[index]->number });
}

struct proxy_request *fanout_create(struct node *node, struct proxy_client *client,
                                    enum reach reach)
{
    struct proxy *proxy = node->proxy;
    struct draft *draft = &proxy->draft;
    size_t size = draft->text.size - draft->own_size;
    ensure(reach != REACH_SLOTS);
    if (draft->own_size > 0) add_member(proxy, 0, size, draft->own_size);
    if (reach == REACH_PRIMARIES) add_primaries(proxy, size);
    if (reach == REACH_WRITTEN) add_written(proxy, client, size);
    for (size_t i = 0; reach == REACH_MEMBERS && i < proxy->peer_count; i++)
        add_member(proxy, i, 0, size);
    if (draft_part_count(draft) == 0)
        draft_add_part(draft, (struct draft_part){ .size = size, .slot = proxy_any_slot(proxy) });

    struct proxy_request *request = proxy_request_create(draft);
    request->reach = (uint8_t)reach;
    if (reach == REACH_WRITTEN && has_lost_shard(proxy, client)) request->flags = FORWARD_VOID;
    return request;
}

struct proxy_request *fanout_repeat(struct node *node, struct proxy_client *client,
                                    const struct proxy_request *old)
{
    struct draft *draft = &node->proxy->draft;
    buffer_append(&draft->text, old->text);
    draft->own_size = old->own_size;
    struct proxy_request *request = fanout_create(node, client, old->reach);
    request->flags |= old->flags;
    if (old->open_count < old->part_count) request->flags |= FORWARD_RAN_BEFORE;
    request->merge = old->merge;
    request->since_ms = old->since_ms;
    return request;
}
