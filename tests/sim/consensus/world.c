/* The shell of the simulated consensus cores, and the checks of safety after each step. */
#include "world.h"

#include "base/hash.h"
#include "base/memory.h"
#include <stdarg.h>
#include <stdio.h>

void world_trace(const struct world *world, const char *format, ...)
{
    if (!world->is_traced) return;
    va_list arguments;
    va_start(arguments, format);
    printf("[%6lld] ", (long long)world->now_ms);
    vprintf(format, arguments);
    printf("\n");
    va_end(arguments);
}

void world_violate(struct world *world, enum invariant invariant, const char *format, ...)
{
    if (world->violated != INVARIANT_NONE) return;
    world->violated = invariant;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(world->violation, sizeof(world->violation), format, arguments);
    va_end(arguments);
}

const struct proposal *world_proposal(const struct world *world, size_t index)
{
    ensure(index < world_proposal_count(world));
    return (const struct proposal *)world->proposals.data + index;
}

size_t world_proposal_count(const struct world *world)
{
    return world->proposals.size / sizeof(struct proposal);
}

static size_t proposal_of(const struct consensus_value *value)
{
    size_t index;
    ensure(value->size == sizeof(index));
    memcpy(&index, value->data, sizeof(index));
    return index;
}

static unsigned index_of(const struct node_id *node)
{
    return (unsigned)(node->hex[0] - '0');
}

/* --- checks --- */

static bool descends_from(const struct world *world, size_t index, size_t ancestor)
{
    while (index > ancestor) index = world_proposal(world, index)->parent;
    return index == ancestor;
}

static void check_commit(struct world *world, unsigned index, const struct consensus_value *value)
{
    size_t proposal = proposal_of(value), newest = world->newest_committed;
    world_trace(world, "n%u: value %zu is committed", index, proposal);
    if (!descends_from(world, MAX(proposal, newest), MIN(proposal, newest)))
        world_violate(world, INVARIANT_ONE_CHAIN, "n%u commits value %zu beside value %zu", index,
                      proposal, newest);
    world->commits += proposal > newest;
    world->newest_committed = MAX(proposal, newest);
}

static void check_leader(struct world *world, unsigned index, uint64_t term)
{
    const struct voter_identity *me = &world->nodes[index].identity;
    while (world->leaders.size <= term * sizeof(*me))
        buffer_append(&world->leaders, bytes_of(&(struct voter_identity){ 0 }, sizeof(*me)));
    struct voter_identity *leader = (struct voter_identity *)world->leaders.data + term;
    if (leader->store_id == 0) world_trace(world, "n%u leads term %llu", index, (long long)term);
    if (leader->store_id != 0 && !voter_identity_equal(leader, me))
        world_violate(world, INVARIANT_ONE_LEADER_A_TERM, "n%u and n%u lead term %llu",
                      index_of(&leader->node), index, (unsigned long long)term);
    *leader = *me;
}

static void check_saved(struct world *world, unsigned index, const struct consensus_effect *send)
{
    const struct consensus_message *message = &send->message;
    if (message->type == CONSENSUS_RELAY) return;
    struct consensus_store disk;
    (void)!consensus_store_read(buffer_bytes(&world->nodes[index].disk), &disk);
    bool is_saved = disk.term >= message->term;
    if (message->type != CONSENSUS_PROPOSAL && message->type != CONSENSUS_HANDOVER)
        is_saved &= stamp_compare(consensus_value_stamp(disk.accepted), message->accepted) >= 0;
    if (message->type == CONSENSUS_VOTE_GRANT && disk.term == message->term)
        is_saved &= node_id_equal(&disk.vote.node, &send->receiver);
    if (!is_saved)
        world_violate(world, INVARIANT_SAVED_BEFORE_SHOWN, "n%u sends type %d in term %llu", index,
                      message->type, (unsigned long long)message->term);
    consensus_store_fini(&disk);
}

/* --- effects --- */

static void transmit(struct world *world, unsigned sender, const struct consensus_effect *send)
{
    unsigned receiver = index_of(&send->receiver);
    world->activity += send->message.type != CONSENSUS_RELAY;
    if (world->nodes[sender].unreachable >> receiver & 1) return;
    if (prng_chance(&world->prng, world->loss_percent, 100)) return;
    for (int copies = 1 + prng_chance(&world->prng, world->loss_percent, 100); copies > 0;
         copies--) {
        struct packet packet = { .sender = sender, .receiver = receiver };
        bool is_straggler = prng_chance(&world->prng, world->loss_percent, 400);
        time_ms delay_ms = is_straggler ? 5 * SILENCE_MS : world->delay_ms;
        packet.arrives_ms = world->now_ms + prng_between(&world->prng, 1, delay_ms);
        consensus_message_write(&send->message, &packet.bytes);
        buffer_append(&world->packets, bytes_of(&packet, sizeof(packet)));
    }
}

static void begin_save(struct world *world, struct world_node *node, struct bytes file)
{
    ensure(node->saved_ms == TIME_NEVER);
    world->activity++;
    buffer_clear(&node->saving);
    buffer_append(&node->saving, file);
    node->saved_ms = world->now_ms + prng_between(&world->prng, 1, node->save_takes_ms);
}

/* Performs the effects, and takes ownership of them. */
static void perform(struct world *world, unsigned index, struct consensus_effects *effects)
{
    struct world_node *node = &world->nodes[index];
    for (size_t i = 0; i < effects->count; i++) {
        const struct consensus_effect *effect = &effects->items[i];
        world->digest =
            hash_integer(world->digest * 31 + (uint64_t)world->now_ms * 8 + effect->type);
        switch (effect->type) {
        case CONSENSUS_SAVE: begin_save(world, node, buffer_bytes(&effect->file)); break;
        case CONSENSUS_SEND:
            check_saved(world, index, effect);
            transmit(world, index, effect);
            break;
        case CONSENSUS_COMMITTED: check_commit(world, index, effect->value); break;
        case CONSENSUS_STORE_IS_STALE:
        case CONSENSUS_FORKED:
            /* A consensus core that stops itself normally counts as a false alarm. The exception is
             * a run with the deliberate bug that keeps a node's identity after its metadata file is
             * lost. There the core is right to stop, and reporting a false alarm would hide that
             * bug. */
            if (!world->keeps_lost_identity)
                world_violate(world, INVARIANT_NO_FALSE_ALARM, "n%u has stopped", index);
            break;
        }
    }
    consensus_effects_fini(effects);
    struct consensus_view view = consensus_view(node->core);
    if (view.is_leader) check_leader(world, index, view.store->term);
}

static void step(struct world *world, unsigned index, struct consensus_event event)
{
    struct consensus_effects effects = { 0 };
    event.now_ms = world->now_ms;
    consensus_step(world->nodes[index].core, &event, &effects);
    perform(world, index, &effects);
    /* A due proposal is sometimes delayed, so that a leader can also fail before its first
     * proposal. */
    bool is_prompt = !prng_chance(&world->prng, world->loss_percent, 50);
    if (is_prompt && consensus_view(world->nodes[index].core).must_propose)
        world_propose(world, index);
}

/* --- what the caller of a core does --- */

void world_detect_failures(struct world *world, unsigned index)
{
    const struct world_node *node = &world->nodes[index];
    if (node->core == NULL) return;
    const struct consensus_value *accepted = consensus_view(node->core).store->accepted;
    struct voter_identity suspects[VOTERS_MAX];
    size_t count = 0;
    for (unsigned i = 0; accepted != NULL && i < accepted->config.count; i++) {
        const struct voter_identity *voter = &accepted->config.voters[i];
        unsigned other = index_of(&voter->node);
        const struct world_node *peer = &world->nodes[other];
        bool is_cut = (node->unreachable >> other | peer->unreachable >> index) & 1;
        if (peer->core == NULL || is_cut || node->slandered >> other & 1 ||
            !voter_identity_equal(&peer->identity, voter))
            suspects[count++] = *voter;
    }
    step(world, index,
         (struct consensus_event){
             .type = CONSENSUS_SUSPECTS, .suspects = suspects, .suspect_count = count });
}

/* Draws any change of the voters, safe or not: it is the core's task to refuse unsafe changes. */
static struct voter_config draw_config(struct world *world, struct voter_config config)
{
    int64_t changes = prng_chance(&world->prng, 1, 2) ? 1 : prng_between(&world->prng, 2, 5);
    while (changes-- > 0) {
        const struct world_node *node = &world->nodes[prng_below(&world->prng, world->node_count)];
        unsigned at = 0;
        while (at < config.count && !node_id_equal(&config.voters[at].node, &node->identity.node))
            at++;
        if (at == config.count)
            (void)voter_config_add(&config, &node->identity);
        else if (config.count > 1)
            voter_config_remove(&config, at);
    }
    return config;
}

static void record_proposal(struct world *world, unsigned index, size_t parent)
{
    const struct consensus_value *value = consensus_view(world->nodes[index].core).store->accepted;
    struct proposal proposal = { parent, value->stamp, value->config };
    char voters[VOTERS_MAX + 1] = { 0 };
    for (unsigned i = 0; i < value->config.count; i++)
        voters[i] = value->config.voters[i].node.hex[0];
    world_trace(world, "n%u proposes value %zu (%llu, %llu) after %zu, voters %s", index,
                proposal_of(value), (unsigned long long)value->stamp.term,
                (unsigned long long)value->stamp.version, parent, voters);
    buffer_append(&world->proposals, bytes_of(&proposal, sizeof(proposal)));
}

enum proposal_verdict world_propose_config(struct world *world, unsigned index,
                                           const struct voter_config *config)
{
    struct consensus *core = world->nodes[index].core;
    size_t parent = proposal_of(consensus_view(core).store->accepted);
    size_t number = world_proposal_count(world);
    struct consensus_effects effects = { 0 };
    enum proposal_verdict verdict =
        consensus_propose(core, bytes_of(&number, sizeof(number)), config, world->now_ms, &effects);
    if (verdict == PROPOSAL_ALLOWED) record_proposal(world, index, parent);
    perform(world, index, &effects);
    return verdict;
}

void world_propose(struct world *world, unsigned index)
{
    struct consensus *core = world->nodes[index].core;
    if (core == NULL || !consensus_view(core).may_propose) return;
    struct voter_config config = consensus_view(core).store->accepted->config;
    if (prng_chance(&world->prng, world->change_percent, 100)) config = draw_config(world, config);
    enum proposal_verdict verdict = world_propose_config(world, index, &config);
    if (verdict != PROPOSAL_ALLOWED) verdict = world_propose_config(world, index, NULL);
    ensure(verdict == PROPOSAL_ALLOWED);
}

void world_relay(struct world *world, unsigned sender, unsigned receiver)
{
    struct consensus *core = world->nodes[sender].core;
    if (core == NULL || sender == receiver) return;
    struct consensus_effects effects = { 0 };
    consensus_relay(core, &world->nodes[receiver].identity.node, world->now_ms, &effects);
    perform(world, sender, &effects);
}

void world_hand_over(struct world *world, unsigned index)
{
    struct consensus *core = world->nodes[index].core;
    if (core == NULL) return;
    struct consensus_effects effects = { 0 };
    if (consensus_hand_over(core, NULL, world->now_ms, &effects))
        world_trace(world, "n%u hands over", index);
    perform(world, index, &effects);
}

/* --- processes --- */

static uint64_t draw_store_id(struct world *world)
{
    return prng_next(&world->prng) | 1;
}

void world_start(struct world *world, unsigned index)
{
    struct world_node *node = &world->nodes[index];
    if (node->core != NULL) return;
    struct consensus_store store;
    enum err err = consensus_store_open(buffer_bytes(&node->disk), &node->identity,
                                        draw_store_id(world), &store);
    if (err && world->keeps_lost_identity) store.me = node->identity;
    world_trace(world, "n%u starts%s", index, err ? " with a new store" : "");
    node->identity = store.me;
    node->saved_ms = TIME_NEVER;
    /* Write a newly created metadata file to the simulated disk at once: a real node creates that
     * file before nodes.conf refers to it. */
    if (err) {
        buffer_clear(&node->disk);
        consensus_store_write(&store, &node->disk);
    }
    struct consensus_options options = { .seed = prng_next(&world->prng), .plant = world->plant };
    node->core = consensus_create(&options, &store, world->now_ms);
}

static void replace_file(struct world_node *node)
{
    buffer_clear(&node->disk);
    buffer_append(&node->disk, buffer_bytes(&node->saving));
}

void world_crash(struct world *world, unsigned index)
{
    struct world_node *node = &world->nodes[index];
    if (node->core == NULL) return;
    world_trace(world, "n%u crashes", index);
    if (node->saved_ms != TIME_NEVER && prng_chance(&world->prng, 1, 2)) replace_file(node);
    node->saved_ms = TIME_NEVER;
    consensus_destroy(node->core);
    node->core = NULL;
}

/* --- time --- */

static void end_save(struct world *world, unsigned index)
{
    struct world_node *node = &world->nodes[index];
    bool has_failed = prng_chance(&world->prng, world->loss_percent, 400);
    if (!has_failed || prng_chance(&world->prng, 1, 2)) replace_file(node);
    node->saved_ms = TIME_NEVER;
    step(world, index,
         (struct consensus_event){ .type = has_failed ? CONSENSUS_SAVE_FAILED : CONSENSUS_SAVED });
}

static void deliver(struct world *world, size_t at)
{
    struct packet *packets = (struct packet *)world->packets.data;
    struct packet packet = packets[at];
    world->packets.size -= sizeof(packet);
    packets[at] = packets[world->packets.size / sizeof(packet)];
    struct consensus_message message;
    enum err err = consensus_message_read(buffer_bytes(&packet.bytes), &message);
    ensure(!err);
    if (world->nodes[packet.receiver].core != NULL)
        step(world, packet.receiver,
             (struct consensus_event){ .type = CONSENSUS_RECEIVED, .message = &message });
    consensus_message_fini(&message);
    buffer_fini(&packet.bytes);
}

/* Runs the earliest simulated event (a packet, a save or a timer) that is due by `end_ms`. Returns
 * false if there is none. */
static bool do_next(struct world *world, time_ms end_ms)
{
    enum { NOTHING, PACKET, SAVE, TIMER } kind = NOTHING;
    time_ms due_ms = end_ms + 1;
    size_t which = 0;
    const struct packet *packets = (const struct packet *)world->packets.data;
    for (size_t i = 0; i < world->packets.size / sizeof(*packets); i++)
        if (packets[i].arrives_ms < due_ms) kind = PACKET, due_ms = packets[which = i].arrives_ms;
    for (size_t i = 0; i < world->node_count; i++) {
        const struct world_node *node = &world->nodes[i];
        if (node->core == NULL) continue;
        if (node->saved_ms < due_ms) kind = SAVE, due_ms = node->saved_ms, which = i;
        time_ms timer_ms = consensus_deadline(node->core);
        if (timer_ms < due_ms) kind = TIMER, due_ms = timer_ms, which = i;
    }
    if (kind == NOTHING) return false;
    world->now_ms = MAX(world->now_ms, due_ms);
    if (kind == PACKET) deliver(world, which);
    if (kind == SAVE) end_save(world, (unsigned)which);
    if (kind == TIMER)
        step(world, (unsigned)which, (struct consensus_event){ .type = CONSENSUS_TIMEOUT });
    return true;
}

void world_run(struct world *world, time_ms for_ms)
{
    time_ms end_ms = world->now_ms + for_ms;
    while (world->violated == INVARIANT_NONE && do_next(world, end_ms)) {}
    world->now_ms = end_ms;
}

struct world *world_create(uint64_t seed, unsigned node_count, unsigned voter_count,
                           enum consensus_plant plant, bool is_traced)
{
    ensure(voter_count <= node_count && node_count <= NODES_MAX);
    struct world *world = memory_alloc(sizeof(*world));
    *world = (struct world){
        .now_ms = 1, .is_traced = is_traced, .plant = plant, .node_count = node_count, .delay_ms = 1
    };
    prng_init(&world->prng, seed);
    struct voter_config config = { .silence_ms = SILENCE_MS, .lease_ms = SILENCE_MS };
    for (unsigned i = 0; i < node_count; i++) {
        memset(world->nodes[i].identity.node.hex, (int)('0' + i), NODE_ID_SIZE);
        world->nodes[i].save_takes_ms = 1;
        world_start(world, i);
        if (i < voter_count) (void)voter_config_add(&config, &world->nodes[i].identity);
    }
    struct consensus_effects effects = { 0 };
    size_t number = 0;
    consensus_found(world->nodes[0].core, &config, bytes_of(&number, sizeof(number)), world->now_ms,
                    &effects);
    record_proposal(world, 0, 0);
    perform(world, 0, &effects);
    /* Let the first node save its state: the consensus group exists only after that. */
    world_run(world, 2);
    return world;
}

void world_destroy(struct world *world)
{
    world->is_traced = false;
    for (unsigned i = 0; i < world->node_count; i++) {
        world_crash(world, i);
        buffer_fini(&world->nodes[i].disk);
        buffer_fini(&world->nodes[i].saving);
    }
    struct packet *packets = (struct packet *)world->packets.data;
    for (size_t i = 0; i < world->packets.size / sizeof(*packets); i++)
        buffer_fini(&packets[i].bytes);
    buffer_fini(&world->packets);
    buffer_fini(&world->proposals);
    buffer_fini(&world->leaders);
    memory_free(world);
}
