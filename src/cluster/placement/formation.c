/* Formation: fresh nodes find each other by seeds, agree on one set (agreement.c holds the rules
 * and the argument), and carry out the plan that follows from it (plan.c).
 *
 *   fresh -> seeds are resolved and met; who is heard tells whom it has heard
 *         -> the set is settled for 500 ms: proposed, locked (durable), formed (durable)
 *         -> the plan: slots, roles, config epochs 1..N, current epoch N, cluster id
 *
 * Nobody serves before. formation_send.c says who is told what, and when.
 *
 * Seeds that lead to a cluster mean: join it. A node that comes later hears from members that a set
 * of its name and shape is formed, and adopts the cluster id. Any other cluster that has no other
 * name (built by hand, of another shape, Valkey) it joins at the first answer of a member. Then it
 * takes a place where a replica is missing; without such a place it stays a spare and looks again
 * now and then (spare.c). While a seed or a known node may still turn out to be a member, no set is
 * proposed: the plan's epochs would compete with those of the real owners, and keys would go.
 *
 * A cluster of one shard may begin with the data of one node (`brings_data` in the facts). That
 * node becomes the primary. It never joins a cluster that has formed without it.
 *
 * A witness sends no formation message, so it is in no set. It knows the forming nodes, which may
 * find each other through its gossip, and joins at the first answer of a member. */
#include "cluster/state/rules.h"

#include "cluster/group/group.h"
#include "cluster/placement/formation_send.h"
#include "cluster/placement/rules.h"

#define TICK_FORMATION_MS 50
#define SETTLED_MS        1000 /* a late comer looks round for so long before it takes a place */
#define SPARE_LOOK_MS     1000
#define ANSWERS_MS        100 /* a spare that has asked a question looks again sooner */
/* A member that finds a stranger at another's address tries its seeds within three seconds. */
#define OWNER_AWAITED_MS 5000

static struct plan_shape shape_of_options(const struct cluster_options *options)
{
    struct plan_shape shape = { .shards = options->shards,
                                .replicas_per_shard = options->replicas_per_shard };
    bool is_whole = bytes_to_text(bytes_text(options->name), shape.name, sizeof(shape.name));
    ensure(is_whole);
    if (options->is_witness) shape.shards = shape.replicas_per_shard = 0;
    return shape;
}

/* Whether the options say which cluster this node belongs to. Otherwise an operator will. */
static bool seeks_cluster(const struct cluster_options *options)
{
    if (options->is_witness && (options->seed_count > 0 || options->name[0] != 0)) return true;
    return options->shards > 0;
}

static void tick_in(struct cluster *cluster, time_ms delay_ms)
{
    ensure(delay_ms > 0);
    cluster_deadline_set(cluster, DEADLINE_FORMATION, cluster->now_ms + delay_ms);
}

/* What members said of their roles and slots did not count while I was not one of them. Unasked,
 * they may not say it again for half a node timeout. */
static void ask_again(struct cluster *cluster)
{
    ensure(cluster->shown.is_formation_done);
    PEERS_EACH(cluster, peer) if (peer->was_set_aside) peer_ping_soon(cluster, peer);
}

/* --- carrying out the plan --- */

struct formed {
    const struct agreement_set *set;
    struct plan_place *places; /* owned */
    struct peer **peers;       /* owned list; the members, in order */
    struct peer **primaries;   /* owned list; by shard */
};

static void formed_init(struct cluster *cluster, struct formed *formed)
{
    const struct agreement *agreement = &cluster->formation.agreement;
    const struct agreement_set *set = agreement_find(agreement, agreement->set);
    ensure(set != NULL && agreement_set_is_complete(set));
    formed->set = set;
    formed->places = memory_alloc_zero(set->count * sizeof(*formed->places));
    formed->peers = memory_alloc_zero(set->count * sizeof(*formed->peers));
    formed->primaries = memory_alloc_zero(agreement->shape.shards * sizeof(*formed->primaries));
    plan_make(&agreement->shape, set->members, formed->places);
    for (uint32_t i = 0; i < set->count; i++) {
        struct peer *peer = peers_find(cluster, &set->members[i].id);
        /* A member that I never met: gossip will bring its address. */
        if (peer == NULL) {
            peer = peers_add(cluster, &set->members[i].id, NODE_PRIMARY | NODE_NOADDR);
            prng_hex(&cluster->prng, peer->shard_id.hex, NODE_ID_SIZE);
        }
        formed->peers[i] = peer;
        if (formed->places[i].is_primary) formed->primaries[formed->places[i].shard] = peer;
    }
}

static void formed_fini(struct formed *formed)
{
    ensure(formed->set != NULL);
    memory_free(formed->places);
    memory_free(formed->peers);
    memory_free(formed->primaries);
}

/* The slots of one shard go to its planned primary, but not where a member that was quicker has
 * told of a later owner already. */
static void place_primary(struct cluster *cluster, struct peer *primary, uint32_t shard)
{
    unsigned first;
    unsigned last;
    uint64_t epoch = (uint64_t)shard + 1;
    plan_slots(cluster->formation.agreement.shape.shards, shard, &first, &last);
    ensure(last < SLOT_COUNT);
    if (peer_is_replica(primary)) return; /* has been replaced since */
    if (primary->config_epoch < epoch) primary->config_epoch = epoch;
    for (unsigned slot = first; slot <= last; slot++) {
        const struct peer *owner = slot_owner(cluster, slot);
        if (owner == primary) continue;
        if (owner == NULL || owner->config_epoch < epoch) slot_bind(cluster, slot, primary);
    }
}

static void place_replica(struct cluster *cluster, struct peer *replica, struct peer *primary)
{
    ensure(replica != primary);
    if (replica == cluster->me || replica->slot_count > 0) return;
    if (replica->primary == primary || peer_is_replica(primary)) return;
    peer_set_primary(cluster, replica, primary);
}

/* My own part comes last: it is saved first and shows everything else. */
static void place_me(struct cluster *cluster, const struct formed *formed)
{
    struct peer *me = cluster->me;
    for (uint32_t i = 0; i < formed->set->count; i++) {
        if (formed->peers[i] != me) continue;
        struct peer *primary = formed->primaries[formed->places[i].shard];
        unsigned first;
        unsigned last;
        plan_slots(cluster->formation.agreement.shape.shards, formed->places[i].shard, &first,
                   &last);
        struct peer *owner = slot_owner(cluster, first);
        if (owner != NULL && owner != me) primary = owner; /* mine was taken over meanwhile */
        while (primary->primary != NULL && primary->primary != me) primary = primary->primary;
        if (primary != me && me->slot_count == 0)
            role_follow(cluster, primary, EVENT_FOLLOWS_BY_FORMATION);
        if (me->slot_count > 0)
            cluster_emit(cluster, EVENT_LEADS_BY_FORMATION,
                         .slots = event_slot_set(peer_slots(cluster, me)));
        return;
    }
    ensure_unreachable(); /* a set without me is never formed here */
}

static void carry_out(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    const struct plan_shape *shape = &formation->agreement.shape;
    struct formed formed;
    formed_init(cluster, &formed);
    cluster->shown.is_formation_done = true;
    formation->is_fresh = true;
    cluster->cluster_id = formation->agreement.set;
    if (cluster->current_epoch < shape->shards) cluster->current_epoch = shape->shards;
    for (uint32_t shard = 0; shard < shape->shards; shard++) {
        place_primary(cluster, formed.primaries[shard], shard);
    }
    for (uint32_t i = 0; i < formed.set->count; i++) {
        if (formed.places[i].is_primary) continue;
        place_replica(cluster, formed.peers[i], formed.primaries[formed.places[i].shard]);
    }
    cluster_emit(cluster, EVENT_FORMED, .cluster_id = cluster->cluster_id, .count = shape->shards,
                 .total = shape->replicas_per_shard);
    cluster_save_first(cluster);
    place_me(cluster, &formed);
    formed_fini(&formed);
    cluster_notice(cluster, NOTICE_FORMED, NULL);
    ensure(cluster->cluster_id != 0);
    ask_again(cluster);
    cluster->pong_to_all = true;
    cluster->state_is_due = true;
    cluster_changed(cluster);
}

/* --- deciding --- */

/* A node with a past of its own takes no part; unless it has locked a set, then it was fresh. A
 * snapshot without keys is no past if this node has run here before: it saves one when it stops. */
static enum exclusion find_exclusion(const struct cluster *cluster)
{
    const struct cluster_facts *facts = &cluster->facts;
    const struct peer *me = cluster->me;
    ensure(cluster->formation.has_agreement);
    if (cluster->formation.agreement.phase >= FORMATION_LOCKED) return EXCLUSION_NONE;
    if (facts->brings_data) return EXCLUSION_DATA;
    if (facts->has_keys || (facts->has_data_files && !cluster->formation.has_run_before)) {
        return EXCLUSION_DATA;
    }
    bool is_empty = me->slot_count == 0 && peer_is_primary(me) && me->config_epoch == 0;
    return is_empty ? EXCLUSION_NONE : EXCLUSION_PAST;
}

static bool may_form_with_data(const struct cluster *cluster)
{
    const struct agreement *agreement = &cluster->formation.agreement;
    return cluster->facts.brings_data && agreement->shape.shards == 1 &&
           agreement->formed_elsewhere == 0;
}

static void leave(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    ensure(formation->agreement.phase < FORMATION_LOCKED);
    agreement_fini(&formation->agreement);
    formation->has_agreement = false;
    cluster->shown.is_formation_wanted = false;
    cluster->shown.is_formation_done = true;
    ask_again(cluster);
    cluster_changed(cluster);
    formation_report_update(cluster);
}

static bool may_cluster_exist(const struct cluster *cluster)
{
    if (cluster->now_ms < cluster->formation.owner_awaited_until_ms) return true;
    PEERS_EACH(cluster, peer)
    {
        const struct formation_peer *known = &peer->formation;
        if (known->may_be_member && !known->introduction.has_other_name) return true;
    }
    return seeds_may_hide_member(cluster);
}

static void show_host(struct cluster *cluster)
{
    struct agreement *agreement = &cluster->formation.agreement;
    const char *ip = cluster->options.announced.ip;
    if (ip[0] == 0) ip = cluster->me->address.ip;
    ensure(sizeof(agreement->host) == ADDRESS_IP_SIZE);
    agreement->brings_data = may_form_with_data(cluster);
    if (agreement->brings_data)
        plan_name_host(agreement->host, PLAN_HOST_WITH_DATA, "");
    else
        plan_name_host(agreement->host, ip, cluster->options.zone);
}

static void emit_phase(struct cluster *cluster)
{
    const struct agreement *agreement = &cluster->formation.agreement;
    static const char *const words[FORMATION_PHASE_COUNT] = {
        [FORMATION_LISTENS] = "listening",
        [FORMATION_PROPOSES] = "proposing set",
        [FORMATION_LOCKED] = "locked set",
        [FORMATION_FORMED] = "member of set",
    };
    ensure(agreement->phase < FORMATION_PHASE_COUNT);
    cluster_emit(cluster, EVENT_FORMATION_PHASE, .cause = words[agreement->phase],
                 .cluster_id = agreement->set);
}

static void adopt(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    uint64_t id = formation->agreement.formed_elsewhere;
    ensure(id != 0);
    agreement_join(&formation->agreement, id);
    cluster->shown.is_formation_done = true;
    formation->joined_ms = cluster->now_ms;
    cluster->cluster_id = id;
    cluster_save_first(cluster);
    cluster_emit(cluster, EVENT_JOINED_LATE, .cluster_id = id);
    formation_send_change(cluster);
    ask_again(cluster);
    cluster_changed(cluster);
}

static void decide(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    struct agreement *agreement = &formation->agreement;
    ensure(formation->has_agreement);
    if (!formation_is_open(cluster) || formation->is_blocked) return;
    /* It is not known yet whether this node has data, and may be a replica. */
    if (agreement->shape.shards == 1 && !cluster->positions.has_facts) return;
    show_host(cluster);
    agreement->TEST_FIELD(trusts_proposals) = IS_PLANTED(cluster, PLANT_FORMATION_WITHOUT_LOCKS);
    agreement->is_held = may_cluster_exist(cluster);
    unsigned news = agreement_step(agreement, cluster->now_ms);
    if (news & AGREEMENT_SAVE) cluster_save_first(cluster);
    if (news & AGREEMENT_SAID) emit_phase(cluster);
    if (news & AGREEMENT_FORMED)
        carry_out(cluster);
    else if (agreement_may_join(agreement)) {
        /* The next tick excludes a node with data. */
        if (agreement->phase < FORMATION_LOCKED && cluster->facts.brings_data) return;
        adopt(cluster);
        return;
    }
    if (news & AGREEMENT_SAID) formation_send_change(cluster);
}

/* --- late comers --- */

/* Becomes a member without a lock: the cluster has no set of this node's shape. */
static void join(struct cluster *cluster, struct peer *member,
                 const struct cluster_message *message)
{
    struct formation *formation = &cluster->formation;
    const struct introduction *said = &member->formation.introduction;
    ensure(!formation_is_open(cluster));
    formation->membership = MEMBERSHIP_JOINED;
    formation->joined_ms = cluster->now_ms;
    identity_adopt(cluster, message);
    epochs_on_header(cluster, member, message);
    cluster_save_first(cluster);
    cluster_emit(cluster, EVENT_JOINED_BY_MEMBER, .node = event_peer(member));
    const struct cluster_options *mine = &cluster->options;
    bool has_shapes = said->shards > 0 && mine->shards > 0;
    if (has_shapes && said->shards != mine->shards)
        cluster_emit(cluster, EVENT_SHAPE_DIFFERS, .node = event_peer(member),
                     .name = BYTES("cluster-shards"), .count = said->shards, .total = mine->shards);
    if (has_shapes && said->replicas_per_shard != mine->replicas_per_shard)
        cluster_emit(cluster, EVENT_SHAPE_DIFFERS, .node = event_peer(member),
                     .name = BYTES("cluster-replicas-per-shard"), .count = said->replicas_per_shard,
                     .total = mine->replicas_per_shard);
    /* Its gossip will lead the cluster to the fresh nodes that it knows: they must not form now. */
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !(peer->formation.introduction.flags & INTRODUCTION_FORMING)) {
            continue;
        }
        if (formation_reaches(cluster, peer)) introduction_announce(cluster, peer);
    }
    tick_in(cluster, 1);
}

static bool takes_places(const struct cluster *cluster)
{
    const struct formation *formation = &cluster->formation;
    if (formation_is_open(cluster) || cluster->options.is_witness) return false;
    if (group_has_shape(cluster)) return false;
    if (formation->membership == MEMBERSHIP_JOINED) return true;
    return formation->has_agreement && cluster->cluster_id != 0;
}

static void look_for_place(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    if (cluster->now_ms < formation->place_due_ms) return;
    formation->place_due_ms = cluster->now_ms + SPARE_LOOK_MS;
    if (!spare_is_me(cluster) || cluster->facts.has_keys) return;
    spare_watch_slots(cluster);
    if (spare_ask_round(cluster) || !cluster->is_ok || cluster->facts.is_stopping) return;
    struct peer *primary = spare_find_place(cluster);
    formation->found_no_place = primary == NULL && !spare_may_place_open(cluster);
    if (primary == NULL) return;
    if (spare_ask_about_imports(cluster, primary)) {
        formation->place_due_ms = cluster->now_ms + ANSWERS_MS;
        return;
    }
    if (spare_must_wait(cluster, primary)) return;
    ensure(primary != cluster->me);
    formation->is_fresh = true;
    formation->place_open_ms = 0;
    cluster->mode->follow(cluster, primary, EVENT_FOLLOWS_AS_SPARE);
}

/* --- hooks --- */

static bool has_past(const struct cluster *cluster)
{
    ensure(cluster->me != NULL);
    return cluster->cluster_id != 0 || cluster->current_epoch > 0 || cluster->me->slot_count > 0 ||
           peer_is_replica(cluster->me);
}

static void begin(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    struct plan_shape shape = shape_of_options(&cluster->options);
    struct agreement *agreement = &formation->agreement;
    bool has_lock = formation->has_agreement && agreement->phase >= FORMATION_LOCKED;
    bool is_witness = cluster->options.is_witness && seeks_cluster(&cluster->options);
    bool is_asked = (plan_size(&shape) > 0 || is_witness) && !IS_CLASSIC(cluster);
    formation->started_ms = cluster->now_ms;
    cluster->shown.is_formation_wanted = is_asked || has_lock;
    if (has_lock) {
        formation->membership = MEMBERSHIP_NONE; /* only an edited file has both */
        cluster->shown.is_formation_done = agreement->phase == FORMATION_FORMED;
        formation->is_blocked =
            !cluster->shown.is_formation_done && !plan_shape_equal(&shape, &agreement->shape);
    } else if (!is_asked || has_past(cluster) || formation->membership != MEMBERSHIP_NONE) {
        bool is_stranded = formation->membership == MEMBERSHIP_NONE && cluster->slots_assigned == 0;
        if (is_asked && is_stranded) formation->exclusion = EXCLUSION_PAST;
        cluster->shown.is_formation_wanted = false;
        cluster->shown.is_formation_done = true;
        formation->has_agreement = false; /* a list of refusals has lost its meaning */
    } else {
        uint64_t refused[FORMATION_REFUSED_MAX];
        uint32_t count = formation->has_agreement ? agreement->refused_count : 0;
        memcpy(refused, agreement->refused, sizeof(refused));
        agreement_init(agreement, &shape, &cluster->me->id);
        memcpy(agreement->refused, refused, sizeof(refused));
        agreement->refused_count = count;
        formation->has_agreement = true;
    }
    ensure(!cluster->shown.is_formation_wanted || formation->has_agreement);
    formation_report_update(cluster);
    if (cluster->shown.is_formation_wanted || is_asked || cluster->options.seed_count > 0)
        tick_in(cluster, 1);
}

/* Forgets everything that this run has learnt about forming. */
static void begin_again(struct cluster *cluster, enum membership membership)
{
    formation_fini(cluster);
    cluster->formation.membership = membership;
    cluster->formation.has_run_before = true; /* files that it started with were judged then */
    begin(cluster);
    ensure(cluster->formation.said_ms == 0);
}

void formation_init(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    ensure(formation->said_ms == 0);
    ensure(!cluster->shown.is_formation_done);
    formation->has_run_before = cluster->is_id_saved;
    begin(cluster);
}

void formation_fini(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    ensure(!cluster->shown.is_formation_wanted || formation->has_agreement);
    if (formation->has_agreement) agreement_fini(&formation->agreement);
    seeds_fini(&formation->seeds);
    *formation = (struct formation){ 0 };
    cluster->shown.is_formation_wanted = cluster->shown.is_formation_done = false;
}

/* Everybody shows the cluster id: nobody needs the members' list any more. */
static void forget_members(struct cluster *cluster)
{
    struct agreement *agreement = &cluster->formation.agreement;
    const struct agreement_set *set = agreement_find(agreement, agreement->set);
    if (set == NULL) return;
    ensure(agreement->phase == FORMATION_FORMED);
    for (uint32_t i = 0; i < set->count; i++) {
        const struct peer *peer = peers_find(cluster, &set->members[i].id);
        bool knows = peer == NULL || peer == cluster->me || peer->cluster_id == cluster->cluster_id;
        if (!knows) return;
    }
    agreement_forget(agreement);
    cluster_save_later(cluster);
}

static void on_open_tick(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    struct agreement *agreement = &formation->agreement;
    agreement_lose_silent(agreement, cluster->now_ms - formation_silent_ms(cluster));
    PEERS_EACH(cluster, peer)
    {
        if (peer != cluster->me && !peer_is_connected(peer)) agreement_lose(agreement, &peer->id);
    }
    formation->exclusion = may_form_with_data(cluster) ? EXCLUSION_NONE : find_exclusion(cluster);
    if (formation->exclusion != EXCLUSION_NONE) {
        leave(cluster);
        return;
    }
    if (cluster->facts.is_loading || formation_only_waits(cluster)) return;
    decide(cluster);
    if (formation_is_open(cluster)) formation_send_due(cluster);
}

void formation_on_deadline(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    if (formation_is_open(cluster)) on_open_tick(cluster);
    seeds_try(cluster);
    /* Epochs are what a member is expected to have. */
    if (formation->exclusion == EXCLUSION_PAST && cluster->slots_assigned > 0) {
        formation->exclusion = EXCLUSION_NONE;
    }
    formation_report_update(cluster);
    formation_report_log(cluster);
    if (formation_is_open(cluster)) {
        time_ms due_ms = agreement_due_ms(&formation->agreement);
        time_ms delay_ms = TICK_FORMATION_MS;
        if (due_ms > cluster->now_ms) delay_ms = MIN(delay_ms, due_ms - cluster->now_ms);
        tick_in(cluster, delay_ms);
        return;
    }
    ensure(cluster->shown.is_formation_done);
    if (formation->has_agreement) forget_members(cluster);
    bool is_settled = cluster->now_ms - formation->joined_ms >= SETTLED_MS;
    if (is_settled && takes_places(cluster)) look_for_place(cluster);
    bool is_useful = takes_places(cluster) || formation->has_agreement ||
                     cluster->options.seed_count > 0 || formation->report.text[0] != 0;
    time_ms look_ms = formation->place_due_ms - cluster->now_ms;
    if (is_useful) tick_in(cluster, look_ms > 0 ? look_ms : SPARE_LOOK_MS);
}

void formation_on_ping(struct cluster *cluster, const struct peer *sender,
                       const struct cluster_message *message)
{
    struct formation *formation = &cluster->formation;
    ensure(message->type != MESSAGE_PONG);
    if (!formation_is_open(cluster) || formation->owner_awaited_until_ms != 0) return;
    /* A spare or a witness shows no slots, and may be the last member that knows the cluster. */
    bool is_member =
        message->eir.cluster_id != 0 || !slot_set_is_empty(slot_map_set(message->slots));
    if (sender != NULL || !is_member) return;
    /* It may take this node for the one that lost its files here. It may also be a neighbour whose
     * member once had this address; so it is not joined, and is waited for only once. */
    formation->owner_awaited_until_ms = cluster->now_ms + OWNER_AWAITED_MS;
}

static bool shows_cluster(const struct peer *peer, const struct cluster_message *message)
{
    ensure(message->type == MESSAGE_PONG);
    if (message->eir.cluster_id != 0 || !message->cluster_is_down) return true;
    if (peer->formation.introduction.flags & INTRODUCTION_KNOWS_OWNERS) return true;
    return !slot_set_is_empty(slot_map_set(message->slots));
}

/* A formed cluster admits nodes of its name and shape by its formation message, which also tells a
 * node whether it is in the set. Of one that does not say its name nothing else can be known. */
static bool must_be_admitted(const struct cluster *cluster, const struct peer *member,
                             const struct cluster_message *message)
{
    const struct introduction *said = &member->formation.introduction;
    const struct plan_shape *shape = &cluster->formation.agreement.shape;
    if (message->eir.cluster_id == 0) return false;
    if (!said->is_known || (said->flags & (INTRODUCTION_NAME_UNKNOWN | INTRODUCTION_FORMING))) {
        return true;
    }
    if (formation_only_waits(cluster)) return false;
    return (said->flags & INTRODUCTION_FORMED) && said->shards == shape->shards &&
           said->replicas_per_shard == shape->replicas_per_shard;
}

/* Only an operator's MEET makes a removed node know another. */
static void come_back(struct cluster *cluster, struct peer *peer,
                      const struct cluster_message *message)
{
    ensure(cluster->formation.membership == MEMBERSHIP_REMOVED);
    bool joins = shows_cluster(peer, message) && seeks_cluster(&cluster->options);
    begin_again(cluster, joins ? MEMBERSHIP_JOINED : MEMBERSHIP_NONE);
    if (joins) join(cluster, peer, message);
    else cluster_save_first(cluster);
}

void formation_on_answer(struct cluster *cluster, struct peer *peer,
                         const struct cluster_message *message)
{
    struct formation *formation = &cluster->formation;
    ensure(peer != cluster->me);
    peer->formation.had_replica = (message->flags & NODE_MIGRATE_TO) != 0;
    if (formation->membership == MEMBERSHIP_REMOVED) come_back(cluster, peer, message);
    if (!formation_is_open(cluster) || formation->agreement.phase >= FORMATION_LOCKED) return;
    bool is_member = shows_cluster(peer, message);
    /* A Valkey node without slots cannot say whether others in its cluster have some. */
    peer->formation.may_be_member = is_member || !message->eir.is_present;
    if (!is_member || peer->formation.introduction.has_other_name) return;
    if (must_be_admitted(cluster, peer, message) || cluster->facts.is_loading) return;
    formation->exclusion = find_exclusion(cluster);
    leave(cluster);
    if (formation->exclusion == EXCLUSION_NONE) join(cluster, peer, message);
}

bool formation_is_removed(const struct cluster *cluster)
{
    return cluster->formation.membership == MEMBERSHIP_REMOVED;
}

static void meet_heard(struct cluster *cluster, const struct formation_message *message)
{
    for (uint32_t i = 0; i < message->heard_count; i++) {
        const struct formation_heard *heard = &message->heard[i];
        if (peers_find(cluster, &heard->id) != NULL || ban_has(cluster, &heard->id)) continue;
        if (tombstone_exists(cluster, &heard->id)) continue;
        if (heard->address.ip[0] == 0 || heard->address.bus_port == 0) continue;
        seeds_probe(cluster, &heard->address);
    }
    ensure(message->heard_count <= FORMATION_MEMBERS_MAX);
}

static void hear(struct cluster *cluster, struct peer *sender,
                 const struct formation_message *message)
{
    struct formation *formation = &cluster->formation;
    struct agreement *agreement = &formation->agreement;
    struct plan_shape shape = { .shards = message->shards,
                                .replicas_per_shard = message->replicas_per_shard };
    memcpy(shape.name, message->name, sizeof(shape.name));
    ensure(formation->has_agreement);
    sender->formation.introduction = (struct introduction){
        .shards = shape.shards,
        .replicas_per_shard = shape.replicas_per_shard,
        .flags = message->phase == FORMATION_FORMED ? INTRODUCTION_FORMED : INTRODUCTION_FORMING,
        .is_known = true,
        .has_other_name = strcmp(shape.name, agreement->shape.name) != 0,
    };
    if (formation_only_waits(cluster)) {
        if (message->phase == FORMATION_FORMED) peer_ping_soon(cluster, sender);
        return;
    }
    if (!plan_shape_equal(&shape, &agreement->shape)) return; /* of another cluster to be */
    if (!formation_is_open(cluster)) {
        formation_send_answer(cluster, sender, message, false);
        return;
    }
    uint32_t voices = agreement->voice_count;
    agreement_hear(agreement, &sender->id, message, cluster->now_ms);
    formation_send_answer(cluster, sender, message, agreement->voice_count > voices);
    meet_heard(cluster, message);
    decide(cluster);
}

/* A node that proposed a set and then joined a cluster will never lock it. Who has locked it
 * meanwhile needs that refusal to be free again (agreement.c, rule 3). It holds for ever, since a
 * node that has joined forms again only under another id. */
static void refuse_set(struct cluster *cluster, struct peer *sender,
                       const struct formation_message *said)
{
    ensure(cluster->formation.membership == MEMBERSHIP_JOINED);
    if (said->phase != FORMATION_LOCKED) return;
    struct formation_message refusal = { .shards = said->shards,
                                         .replicas_per_shard = said->replicas_per_shard,
                                         .refused = { said->set },
                                         .refused_count = 1 };
    memcpy(refusal.name, said->name, sizeof(refusal.name));
    struct buffer payload;
    buffer_init(&payload);
    formation_message_write(&refusal, &payload);
    send_eir(cluster, sender, EIR_FORMATION, buffer_bytes(&payload));
    buffer_fini(&payload);
}

void formation_on_eir(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message)
{
    struct formation_message said;
    ensure(message->type == MESSAGE_EIR);
    if (formation_message_read(message->payload, &said)) return;
    if (cluster->formation.has_agreement) hear(cluster, sender, &said);
    else if (cluster->formation.membership == MEMBERSHIP_JOINED) refuse_set(cluster, sender, &said);
    formation_message_fini(&said);
}

void formation_on_peer(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    if (formation_is_open(cluster)) formation_send_greeting(cluster, peer);
}

void formation_on_peer_removed(struct cluster *cluster, struct peer *peer)
{
    ensure(peer->is_removed);
    if (cluster->formation.awaited_primary == peer) cluster->formation.awaited_primary = NULL;
    if (cluster->formation.has_agreement) {
        agreement_lose(&cluster->formation.agreement, &peer->id);
    }
}

bool formation_is_member(const struct cluster *cluster)
{
    const struct formation *formation = &cluster->formation;
    if (formation_is_open(cluster)) return false;
    if (formation->membership == MEMBERSHIP_JOINED) return true;
    if (formation->has_agreement && plan_size(&formation->agreement.shape) > 1) return true;
    bool is_in_cluster = cluster->slots_assigned > 0 || cluster->cluster_id != 0;
    PEERS_EACH(cluster, peer)
    {
        if (peer != cluster->me && !(peer->flags & NODE_HANDSHAKE)) return is_in_cluster;
    }
    return false;
}

void formation_on_reset(struct cluster *cluster, bool was_member)
{
    ensure(cluster->peer_count == 1);
    /* Without seeds or a shape a node seeks nobody by itself. */
    bool would_return = cluster->options.seed_count > 0 || cluster->options.shards > 0;
    bool is_removed = cluster->formation.membership == MEMBERSHIP_REMOVED ||
                      (was_member && would_return && !IS_CLASSIC(cluster));
    /* Epochs survive a soft reset, so only a hard one makes a node fresh. */
    begin_again(cluster, is_removed ? MEMBERSHIP_REMOVED : MEMBERSHIP_NONE);
}

void formation_on_configure(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    struct plan_shape shape = shape_of_options(&cluster->options);
    seeds_fini(&formation->seeds); /* they may be others now */
    if (!formation_is_open(cluster)) {
        if (cluster->options.seed_count > 0) tick_in(cluster, 1);
        return;
    }
    ensure(formation->has_agreement);
    if (formation->agreement.phase >= FORMATION_LOCKED) {
        formation->is_blocked = !plan_shape_equal(&shape, &formation->agreement.shape);
        tick_in(cluster, 1);
        return;
    }
    bool has_run_before = formation->has_run_before;
    formation_fini(cluster);
    formation->has_run_before = has_run_before;
    begin(cluster);
}

const char *formation_on_manual_order(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    if (cluster->options.is_witness)
        return "ERR This node is a witness (cluster-voter-only): it only votes, and holds no data";
    formation->exclusion = EXCLUSION_NONE;
    if (!formation_is_open(cluster)) return NULL;
    if (formation->agreement.phase >= FORMATION_LOCKED) {
        return "ERR This node has agreed to form a cluster: wait until it has formed, or run "
               "CLUSTER RESET";
    }
    ensure(formation->has_agreement);
    cluster_emit(cluster, EVENT_FORMATION_LEFT);
    leave(cluster);
    return NULL;
}

bool formation_needs_new_id(const struct cluster *cluster)
{
    const struct formation *formation = &cluster->formation;
    ensure(!cluster->shown.is_formation_wanted || formation->has_agreement);
    if (!formation->has_agreement) return formation->membership == MEMBERSHIP_JOINED;
    return formation->agreement.phase >= FORMATION_LOCKED || formation->agreement.refused_count > 0;
}

bool formation_serves(const struct cluster *cluster, const char **why_not)
{
    ensure(why_not != NULL);
    const struct formation *formation = &cluster->formation;
    bool is_out = formation->membership == MEMBERSHIP_REMOVED ||
                  formation->exclusion != EXCLUSION_NONE;
    /* Who knows owners of slots can at least redirect clients. */
    if (!formation_is_open(cluster) && (!is_out || cluster->slots_assigned > 0)) return true;
    *why_not = formation->report.text;
    return false;
}

bool formation_looks_for_place(const struct cluster *cluster)
{
    const struct formation *formation = &cluster->formation;
    ensure(!cluster->shown.is_formation_wanted || formation->has_agreement);
    if (!takes_places(cluster) || formation->awaited_primary != NULL) return false;
    return !formation->found_no_place && !cluster->facts.has_keys && spare_is_me(cluster);
}

/* --- nodes.conf --- */

void formation_write_lock(const struct cluster *cluster, struct buffer *into)
{
    const struct formation *formation = &cluster->formation;
    ensure(into->size == 0);
    if (!formation->has_agreement || formation->agreement.phase < FORMATION_LOCKED) return;
    agreement_write_lock(&formation->agreement, into);
}

void formation_write_refused(const struct cluster *cluster, struct buffer *into)
{
    const struct formation *formation = &cluster->formation;
    ensure(into->size == 0);
    if (!formation->has_agreement || formation->agreement.refused_count == 0) return;
    agreement_write_refused(&formation->agreement, into);
}

static const char *const membership_names[] = {
    [MEMBERSHIP_NONE] = "",
    [MEMBERSHIP_JOINED] = "joined",
    [MEMBERSHIP_REMOVED] = "removed",
};

void formation_write_membership(const struct cluster *cluster, struct buffer *into)
{
    ensure(cluster->formation.membership < COUNT_OF(membership_names));
    buffer_append_text(into, membership_names[cluster->formation.membership]);
}

bool formation_read_membership(struct cluster *cluster, struct bytes text)
{
    for (size_t i = MEMBERSHIP_JOINED; i < COUNT_OF(membership_names); i++) {
        if (!bytes_equal(text, bytes_text(membership_names[i]))) continue;
        cluster->formation.membership = (enum membership)i;
        return true;
    }
    return false;
}

/* The options do not matter yet: a lock brings its own shape. */
static struct agreement *agreement_to_read(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    ensure(cluster->me != NULL);
    if (!formation->has_agreement) formation->agreement.self = cluster->me->id;
    formation->has_agreement = true;
    return &formation->agreement;
}

bool formation_read_lock(struct cluster *cluster, struct bytes text)
{
    struct agreement *agreement = agreement_to_read(cluster);
    if (agreement->phase != FORMATION_LISTENS) return false; /* named twice */
    return agreement_read_lock(agreement, text);
}

bool formation_read_refused(struct cluster *cluster, struct bytes text)
{
    struct agreement *agreement = agreement_to_read(cluster);
    if (agreement->refused_count > 0) return false;
    return agreement_read_refused(agreement, text);
}
