/* Tests nodes in consensus mode with well-formed but random messages, requests and metadata that
 * seem to come from members. These may make the cluster unusable, but must not break an invariant
 * of any node. Most fields get values close to the true ones, because otherwise the first validity
 * check would refuse nearly every message. */
#include "cluster/consensus/delta.h"
#include "cluster/consensus/group_messages.h"
#include "cluster/consensus/messages.h"
#include "cluster/state/tenure_report.h"
#include "lib/unit.h"
#include "unit/cluster/toy_group.h"

#define NODES 6

static struct toy *toy;
static struct prng prng;
/* The last committed value of the node that gets the forged messages, and the metadata decoded from
 * that value. Both are owned. */
static struct consensus_value *known;
static struct metadata *metadata;
static uint64_t store_ids[NODES];

#define ONE_IN(count) prng_chance(&prng, 1, count)

static unsigned below(size_t limit)
{
    return (unsigned)prng_below(&prng, limit);
}

static uint64_t near(uint64_t number)
{
    if (ONE_IN(200)) return STAMP_NUMBER_MAX - 1 - below(2);
    if (!ONE_IN(4)) return number;
    number += below(5);
    return MIN(MAX(number, 2) - 2, STAMP_NUMBER_MAX - 1);
}

static struct voter_identity identity_of(unsigned node)
{
    return (struct voter_identity){ toy_id(toy, (int)node), store_ids[node] + ONE_IN(20) };
}

static struct voter_identity any_identity(void)
{
    struct voter_identity identity = identity_of(below(NODES));
    if (ONE_IN(10)) prng_hex(&prng, identity.node.hex, NODE_ID_SIZE);
    return identity;
}

static struct shard_revision any_shard(void)
{
    if (metadata->shard_count == 0 || ONE_IN(5)) return (struct shard_revision){ 0 };
    const struct metadata_shard *shard = &metadata->shards[below(metadata->shard_count)];
    return (struct shard_revision){ ONE_IN(20) ? any_identity().node : shard->id,
                                    near(shard->revision) };
}

static void any_slots(struct slot_set *slots)
{
    unsigned first = below(SLOT_COUNT);
    unsigned count = ONE_IN(10) ? below(SLOT_COUNT - first) : below(3);
    for (unsigned slot = first; slot < MIN(first + count, SLOT_COUNT); slot++)
        slot_set_add(slots, slot);
}

static uint64_t incarnation_of(unsigned node)
{
    return ONE_IN(20) ? below(3) : toy->nodes[node].incarnation;
}

static struct metadata_request any_request(unsigned node)
{
    struct metadata_request request = { .group_number = near(metadata->group.number) };
    request.type = (enum metadata_request_type)(REQUEST_CANCEL + below(REQUEST_TYPE_END - 1));
    request.node = ONE_IN(3) ? any_identity().node : toy_id(toy, (int)node);
    request.shard = any_shard();
    const struct metadata_shard *own = metadata_shard_of(metadata, &request.node);
    if (own != NULL && !ONE_IN(3))
        request.shard = (struct shard_revision){ own->id, own->revision };
    request.target = any_shard();
    request.members_revision = near(metadata->members_revision);
    request.incarnation = incarnation_of(node);
    request.promotion = (enum promotion_kind)below(PROMOTION_KIND_COUNT);
    request.position.epoch = near(1);
    request.position.offset = near(1000);
    if (!ONE_IN(3)) prng_hex(&prng, request.new_shard.hex, NODE_ID_SIZE);
    if (ONE_IN(10)) request.node = (struct node_id){ 0 };
    any_slots(&request.slots);
    return request;
}

/* --- values --- */

static void change_shard(struct metadata *changed, struct metadata_shard *shard)
{
    struct tenure tenure = { any_identity().node, incarnation_of(below(NODES)), near(2) };
    unsigned first = below(SLOT_COUNT);
    uint16_t owner = ONE_IN(4) ? NO_SHARD : (uint16_t)(shard - changed->shards);
    switch (below(7)) {
    case 0: shard->state = (enum shard_state)below(SHARD_STATE_COUNT); break;
    case 1: shard->primary = tenure; break;
    case 2: shard->successor = tenure; break;
    case 3: shard->revision = near(shard->revision); break;
    case 4: shard->config_epoch = below(4); break;
    case 5: changed->members[below(changed->member_count)].shard = owner; break;
    default:
        for (unsigned slot = ONE_IN(2) ? 0 : first; slot < SLOT_COUNT; slot++)
            changed->owners[slot] = owner;
    }
}

static void change_member(struct metadata *changed, struct voter_identity identity)
{
    struct metadata_member *member = metadata_find_member(changed, &identity.node);
    if (member == NULL) {
        member = metadata_add_member(changed, &identity);
        member->shard = ONE_IN(2) ? 0 : NO_SHARD;
    } else if (ONE_IN(2)) {
        metadata_remove_member(changed, member);
        return;
    } else {
        member->identity = identity;
        if (ONE_IN(2)) member->shard = NO_SHARD;
    }
    member->is_witness = member->shard == NO_SHARD;
}

static void any_metadata(uint64_t version, struct buffer *into)
{
    struct metadata *changed;
    ck_assert_int_eq(metadata_read(consensus_value_bytes(known), &changed), ERR_NONE);
    struct request_context context = { .version = version };
    for (unsigned count = below(8); count > 0; count--) {
        struct metadata_request request = any_request(below(NODES));
        (void)request_apply(changed, &request, &context);
    }
    if (ONE_IN(3) && changed->shard_count > 0)
        change_shard(changed, &changed->shards[below(changed->shard_count)]);
    if (ONE_IN(6)) change_member(changed, any_identity());
    if (ONE_IN(20)) changed->group.phase = (enum group_phase)below(GROUP_PHASE_COUNT);
    if (ONE_IN(20)) changed->group.number = near(changed->group.number + 1);
    if (ONE_IN(5)) changed->leader = any_identity().node;
    changed->highest_epoch = near(changed->highest_epoch);
    metadata_write(changed, into);
    if (ONE_IN(30)) into->data[below(into->size)]++;
    metadata_destroy(changed);
}

static struct consensus_value *any_value(void)
{
    struct stamp stamp = { near(known->stamp.term), 0 };
    stamp.version = near(MIN(known->stamp.version + 1, STAMP_NUMBER_MAX - 1));
    stamp = (struct stamp){ MAX(stamp.term, 1), MAX(stamp.version, 1) };
    struct voter_config config = known->config;
    if (ONE_IN(4) || stamp_compare(config.id, stamp) > 0) {
        config.id = stamp;
        while (config.count > 1 && ONE_IN(2)) voter_config_remove(&config, below(config.count));
        struct voter_identity added = any_identity();
        if (ONE_IN(2)) (void)voter_config_add(&config, &added);
        if (ONE_IN(5)) config.lease_ms = ONE_IN(2) ? UINT32_MAX : 1 + below(100);
        config.silence_ms = ONE_IN(5) ? config.lease_ms : MIN(config.silence_ms, config.lease_ms);
    }
    struct buffer data = { 0 };
    any_metadata(stamp.version, &data);
    struct consensus_value *value = consensus_value_create(stamp, &config, buffer_bytes(&data));
    buffer_fini(&data);
    return value;
}

static void any_consensus_message(unsigned node, struct buffer *into)
{
    struct consensus_message message = { .sender = identity_of(node), .value = any_value() };
    message.type = (enum consensus_message_type)(1 + below(CONSENSUS_MESSAGE_END - 1));
    if (ONE_IN(2)) message.sender = any_identity();
    bool is_proposal = message.type == CONSENSUS_PROPOSAL;
    if (message.type != CONSENSUS_RELAY) {
        message.accepted = message.value->stamp;
        uint64_t term = is_proposal ? 0 : near(known->stamp.term);
        message.term = MAX(message.accepted.term, term);
        if (ONE_IN(2)) message.committed = message.accepted;
        if (!is_proposal || ONE_IN(4)) consensus_value_assign(&message.value, NULL);
    }
    message.asked_term = near(known->stamp.term);
    message.is_handover = ONE_IN(2);
    message.acknowledged_store_id = ONE_IN(10) ? any_identity().store_id : 0;
    message.acknowledged = message.accepted;
    consensus_message_write(&message, into);
    consensus_message_fini(&message);
}

/* --- messages --- */

static void any_tenure_answer(struct buffer *into)
{
    put_number(into, below(TENURE_STATE_COUNT + 1), 1);
    put_number(into, near((uint64_t)toy->now_ms), 8);
    for (unsigned count = below(3); count > 0; count--) {
        struct node_id id = any_identity().node;
        put_id(into, &id);
        put_number(into, ONE_IN(2) ? UINT32_MAX : below(1000), 4);
    }
    if (ONE_IN(10)) into->size = below(into->size);
}

/* Builds a random group message. Without `has_values`, messages with consensus values are left out,
 * so the cluster stays intact for longer. */
static void any_message(unsigned node, bool has_values, struct buffer *into)
{
    struct group_message message = { .request = any_request(node) };
    message.type = (enum group_message_type)(GROUP_STATUS + below(GROUP_MESSAGE_END - 1));
    if (!has_values && (message.type == GROUP_CONSENSUS || message.type == GROUP_DELTA))
        message.type = GROUP_REQUEST;
    message.incarnation = incarnation_of(node);
    message.group_number = near(metadata->group.number);
    message.version = near(known->stamp.version);
    message.status.store_id = identity_of(node).store_id;
    message.status.answered = near(metadata->group.number);
    message.status.flags = (uint32_t)(ONE_IN(4) ? prng_next(&prng) : GROUP_SAYS_YES);
    message.status.standing =
        (uint8_t)(ONE_IN(has_values ? 4 : 40) ? below(STANDING_COUNT) : STANDING_IN);
    message.wants_reply = ONE_IN(2);
    if (ONE_IN(2)) message.node = any_identity().node;
    message.shard = any_shard();
    message.token = near(0);
    message.offset = near(1000);
    message.asked_ms = (time_ms)near((uint64_t)toy->now_ms);
    message.length_ms = (uint32_t)near(2000);
    any_slots(&message.slots);
    struct buffer body = { 0 };
    if (message.type == GROUP_CONSENSUS) any_consensus_message(node, &body);
    if (message.type == GROUP_DELTA) {
        struct consensus_value *value = any_value();
        delta_write(known, value, &body);
        consensus_value_destroy(value);
    }
    if (message.type == GROUP_TENURE_ANSWER) any_tenure_answer(&body);
    message.body = buffer_bytes(&body);
    group_message_write(&message, into);
    buffer_fini(&body);
}

static void learn_from(int node)
{
    struct group_view view = toy_group(toy, node);
    struct metadata *read;
    if (view.store == NULL || view.store->committed == NULL) return;
    if (view.store->committed == known) return;
    if (metadata_read(consensus_value_bytes(view.store->committed), &read) != ERR_NONE) return;
    if (metadata != NULL) metadata_destroy(metadata);
    metadata = read;
    consensus_value_assign(&known, view.store->committed);
}

/* Delivers a random message on a random link, which may have been closed meanwhile. */
static void send_nonsense(bool has_values)
{
    struct toy_wire wire = toy->wires[below(toy->wire_count)];
    learn_from(wire.to);
    struct buffer payload = { 0 };
    any_message((unsigned)wire.from, has_values, &payload);
    struct cluster_message *message = message_create_group(buffer_bytes(&payload));
    struct cluster_event event = { .type = CLUSTER_RECEIVED, .link = wire.in, .message = message };
    toy_step(toy, wire.to, event);
    message_destroy(message);
    buffer_fini(&payload);
}

static void give_any_order(void)
{
    static const enum cluster_order_type types[] = {
        ORDER_FORGET,   ORDER_REPLICATE, ORDER_ADD_SLOTS,  ORDER_DEL_SLOTS,
        ORDER_SET_SLOT, ORDER_FAILOVER,  ORDER_BUMP_EPOCH,
    };
    struct slot_set slots = { { 0 } };
    struct cluster_order order = { .type = types[below(COUNT_OF(types))], .slots = &slots };
    order.id = any_identity().node;
    order.slot = below(SLOT_COUNT);
    order.set_slot = (enum set_slot_kind)below(SET_SLOT_NODE + 1);
    order.failover = ONE_IN(2) ? FAILOVER_PLAIN : FAILOVER_FORCE;
    slot_set_add(&slots, order.slot);
    toy_order(toy, (int)below(NODES), order);
}

/* Creates a cluster in the middle of switching to consensus mode. One node cannot save its metadata
 * at first, so the others have to wait for it to agree. */
static struct toy *create_preparing(uint64_t seed)
{
    struct toy *created = toy_settled(NODES, 3, seed);
    created->nodes[NODES - 1].metadata_save_fails = true;
    toy_set_consensus(created, 0, CONSENSUS_YES);
    for (int ms = 0; toy_group(created, NODES - 1).mode == MODE_CLASSIC; ms++) {
        ck_assert_int_lt(ms, 5000);
        toy_run(created, 1);
    }
    toy_run(created, 10);
    toy_expect_mode(created, MODE_PREPARING);
    created->nodes[NODES - 1].metadata_save_fails = false;
    return created;
}

TEST_LOOP(nonsense_from_members_breaks_no_invariant, 0, 24)
{
    bool has_values = _i % 2 == 1;
    prng_init(&prng, (uint64_t)_i);
    uint64_t seed = (uint64_t)_i + 1;
    toy = _i % 3 == 2 ? create_preparing(seed) : toy_in_group(NODES, 3, seed);
    for (int i = 0; i < NODES; i++) store_ids[i] = toy_group(toy, i).store->me.store_id;
    learn_from(0);
    for (unsigned step = 0; step < 400; step++) {
        send_nonsense(has_values);
        if (ONE_IN(20)) give_any_order();
        if (ONE_IN(5)) toy_run(toy, below(ONE_IN(10) ? 1000 : 10));
        if (!ONE_IN(200)) continue;
        int node = (int)below(NODES);
        toy_crash(toy, node);
        toy_restart(toy, node);
    }
    /* Restart every node, to check that it can read the files that it has written. */
    for (int i = 0; i < NODES; i++) {
        toy_crash(toy, i);
        toy_restart(toy, i);
    }
    toy_run(toy, 1000);
    for (int i = 0; i < NODES; i++) ck_assert_ptr_nonnull(toy_group(toy, i).reason);
    toy_destroy(toy);
    metadata_destroy(metadata);
    metadata = NULL;
    consensus_value_assign(&known, NULL);
}
