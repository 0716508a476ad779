/* The core's outside: create and destroy, one event in, effects out. */
#include "cluster/cluster.h"

#include "cluster/receive.h"
#include "cluster/restore.h"
#include "cluster/group/group.h"
#include "cluster/order_queue.h"
#include "cluster/placement/rules.h"
#include "cluster/settle.h"

/* --- options --- */

static void options_adopt(struct cluster *cluster, const struct cluster_options *options)
{
    memory_free(cluster->seeds);
    cluster->seeds = NULL;
    cluster->options = *options;
    ensure(options->node_timeout_ms > 0);
    if (options->seed_count > 0) {
        size_t size = options->seed_count * sizeof(*cluster->seeds);
        cluster->seeds = memory_alloc(size);
        memcpy(cluster->seeds, options->seeds, size);
    }
    cluster->options.seeds = cluster->seeds;
}

static void show_nofailover(struct cluster *cluster)
{
    uint16_t flags = (uint16_t)(cluster->me->flags & ~NODE_NOFAILOVER);
    if (position_refuses_failover(cluster) || cluster->facts.is_stopping)
        flags |= NODE_NOFAILOVER;
    if (flags == cluster->me->flags) return;
    cluster->me->flags = flags;
    ensure(cluster->me->index == 0);
    cluster_changed(cluster);
    cluster_save_later(cluster);
}

/* --- life --- */

static void timers_init(struct cluster *cluster)
{
    heap_init(&cluster->deadlines);
    for (unsigned kind = 0; kind < DEADLINE_COUNT; kind++) {
        heap_node_init(&cluster->timers[kind].node);
        cluster->timers[kind].kind = (uint8_t)kind;
    }
    cluster_deadline_set(cluster, DEADLINE_SECOND,
                         cluster->now_ms + (time_ms)prng_below(&cluster->prng, 1000) + 1);
    ensure(cluster->deadlines.count == 1);
}

static struct cluster *cluster_alloc(const struct cluster_options *options, uint64_t seed,
                                     time_ms now_ms, time_ms wall_ms)
{
    ensure(now_ms > 0); /* 0 means "never" in every time that the core keeps */
    struct cluster *cluster = memory_alloc_zero(sizeof(*cluster));
    cluster->magic = CLUSTER_MAGIC;
    cluster->voters = memory_alloc_zero(sizeof(*cluster->voters));
    cluster->voters->is_stale = true;
    cluster->now_ms = now_ms;
    cluster->wall_ms = wall_ms;
    cluster->state_started_ms = now_ms;
    cluster->link_next = 1;
    prng_init(&cluster->prng, seed);
    cluster->hash_key.words[0] = prng_next(&cluster->prng);
    cluster->hash_key.words[1] = prng_next(&cluster->prng);
    /* Of two processes the one that started later has the greater number; 0 means unknown. */
    cluster->incarnation = (uint64_t)wall_ms << INCARNATION_SHIFT |
                           prng_next(&cluster->prng) >> (64 - INCARNATION_SHIFT) | 1;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) cluster->owner[slot] = -1;
    options_adopt(cluster, options);
    timers_init(cluster);
    group_create(cluster);
    order_queue_create(cluster);
    return cluster;
}

static void rules_init(struct cluster *cluster)
{
    ensure(cluster->me != NULL);
    group_init(cluster);
    first_slot_review(cluster);
    lease_init(cluster);
    promises_init(cluster);
    successor_init(cluster);
    election_init(cluster);
    vote_init(cluster);
    migration_init(cluster);
    transfer_init(cluster);
    lineage_init(cluster);
    const struct lineage *lineage = &cluster->lineage;
    /* After a crash only an AOF shows that the files have every write. */
    bool is_in_doubt = lineage->boot_id != cluster->options.boot_id ||
                       (!lineage->has_stopped_cleanly && !cluster->options.has_aof);
    losses_init(cluster, lineage->record.offset, &lineage->record.epoch, is_in_doubt);
    formation_init(cluster);
}

enum err cluster_create(const struct cluster_options *options, struct bytes conf, uint64_t seed,
                        time_ms now_ms, time_ms wall_ms, struct cluster **cluster, char *why)
{
    struct cluster *made = cluster_alloc(options, seed, now_ms, wall_ms);
    enum err err = restore_conf(made, conf, why);
    if (err) {
        cluster_destroy(made);
        return err;
    }
    ensure(made->me == made->peers[0]);
    announce_on_start(made);
    extensions_of_options(made);
    show_nofailover(made);
    made->had_slots_at_start = peer_shard_primary(made->me)->slot_count > 0;
    made->state_is_due = true;
    cluster_deadline_set(made, DEADLINE_STATE, now_ms);
    rules_init(made);
    *cluster = made;
    return ERR_NONE;
}

void cluster_load_metadata(struct cluster *cluster, struct bytes file)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    ensure(!cluster->is_role_told);
    group_load(cluster, file);
}

void cluster_destroy(struct cluster *cluster)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    ensure(cluster->effects == NULL);
    cluster_revoke_grants(cluster);
    order_queue_destroy(cluster);
    group_destroy(cluster);
    formation_fini(cluster);
    vote_fini(cluster);
    position_reports_clear(cluster);
    heap_fini(&cluster->deadlines); /* it still knows its nodes: before the peers go */
    links_fini(cluster);
    peers_fini(cluster);
    voters_fini(cluster);
    extensions_destroy(cluster->extensions);
    memory_free(cluster->moves);
    memory_free(cluster->banned);
    memory_free(cluster->tombstones.items);
    losses_clear(cluster);
    memory_free(cluster->notices);
    memory_free(cluster->seeds);
    memory_free(cluster);
}

void cluster_configure(struct cluster *cluster, const struct cluster_options *options)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    ensure(cluster->effects == NULL);
    bool has_new_timeout = options->node_timeout_ms != cluster->options.node_timeout_ms ||
                           options->silence_timeout_ms != cluster->options.silence_timeout_ms;
    bool has_new_address = announce_on_configure(cluster, options);
    options_adopt(cluster, options);
    extensions_of_options(cluster);
    show_nofailover(cluster);
    formation_on_configure(cluster);
    group_on_configure(cluster);
    /* The next round may be far off, by the old timeout. A new address alone must not cost one. */
    if (has_new_timeout || !has_new_address) cluster->heartbeats.round_ms = 0;
    PEERS_EACH(cluster, peer) heartbeat_schedule(cluster, peer);
    cluster->state_is_due = true;
    cluster_deadline_set(cluster, DEADLINE_STATE, cluster->now_ms);
}

void cluster_revoke_grants(struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) promise_close_grant(cluster, peer);
    ensure(cluster->promises.grant_count == 0);
}

time_ms cluster_deadline(const struct cluster *cluster)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    return heap_due_ms(&cluster->deadlines);
}

/* --- events --- */

static void on_timeout(struct cluster *cluster, const struct cluster_event *event)
{
    ensure(event->now_ms == cluster->now_ms);
    /* What is due is served before every step ends. */
}

static void on_link_up(struct cluster *cluster, const struct cluster_event *event)
{
    if (event->is_inbound) {
        link_accept(cluster, event);
        return;
    }
    struct link *link = links_find(cluster, event->link);
    if (link == NULL) return; /* closed meanwhile */
    ensure(!link->is_inbound);
    if (link->is_port_check) {
        seeds_on_link_event(cluster, event);
        link_close(cluster, link);
        return;
    }
    link_ready(cluster, link, event);
    seeds_on_link_event(cluster, event);
    if (link->is_for_heartbeats)
        heartbeats_on_link_up(cluster, link);
    else
        heartbeat_on_link_up(cluster, link->peer);
}

static void on_link_down(struct cluster *cluster, const struct cluster_event *event)
{
    struct link *link = links_find(cluster, event->link);
    if (link == NULL) return;
    struct peer *peer = link->is_for_heartbeats ? NULL : link->peer;
    time_ms lived_ms = cluster->now_ms - link->created_ms;
    bool is_inbound = link->is_inbound;
    seeds_on_link_event(cluster, event);
    link_forget(cluster, link);
    if (peer == NULL) return;
    ensure(peer != cluster->me);
    peer->denies_admission |= !is_inbound && event->unproved != NULL;
    evidence_on_link_down(cluster, peer, event->cause);
    group_on_link(cluster, peer);
    cluster_changed(cluster);
    duplicate_id_on_link_lost(cluster, peer);
    if (!is_inbound) heartbeat_on_link_lost(cluster, peer, lived_ms);
    heartbeat_schedule(cluster, peer);
}

static void on_link_refused(struct cluster *cluster, const struct cluster_event *event)
{
    struct link *link = links_find(cluster, event->link);
    if (link == NULL) return;
    struct peer *peer = link->peer;
    ensure(!link->is_inbound && (peer != NULL || link->is_port_check));
    bool is_for_heartbeats = link->is_for_heartbeats;
    seeds_on_link_event(cluster, event);
    link_forget(cluster, link);
    if (is_for_heartbeats || peer == NULL) return;
    evidence_on_refused(cluster, peer, event->cause);
    heartbeat_on_refused(cluster, peer);
}

static void on_resolved(struct cluster *cluster, const struct cluster_event *event)
{
    if (event->seed_index >= cluster->options.seed_count) return; /* options changed meanwhile */
    ensure(cluster->seeds != NULL);
    seeds_on_resolved(cluster, event);
}

static void on_facts(struct cluster *cluster, const struct cluster_event *event)
{
    struct cluster_facts before = cluster->facts;
    ensure(event->facts != NULL);
    bool was_eligible = election_is_eligible(cluster);
    bool was_attached = position_is_attached(cluster);
    cluster->facts = *event->facts;
    bool was_starting = !cluster->positions.has_facts && !before.is_offloaded;
    if (was_starting && !cluster->facts.is_loading) losses_on_loaded(cluster);
    position_on_facts(cluster);
    /* Voters, and a primary that stops, look for a successor: neither can wait for the next
     * scheduled ping to hear of one. */
    bool is_news = was_eligible != election_is_eligible(cluster) ||
                   was_attached != position_is_attached(cluster) ||
                   before.link_is_up != cluster->facts.link_is_up ||
                   before.lacks_memory != cluster->facts.lacks_memory ||
                   before.builds_indexes != cluster->facts.builds_indexes ||
                   (!before.cannot_persist && cluster->facts.cannot_persist);
    if (is_news && peer_is_replica(cluster->me)) cluster->pong_to_voters = true;
    bool may_have_caught_up = cluster_lacks_successor(cluster) &&
                              before.successor_offset != cluster->facts.successor_offset;
    if (may_have_caught_up || before.has_successor != cluster->facts.has_successor)
        heartbeats_review_soon(cluster);
    bool is_last_offset_new = !before.is_stopping || before.offset != cluster->facts.offset;
    if (cluster->facts.is_stopping && is_last_offset_new && peer_is_owner(cluster->me))
        heartbeats_tell_last_offset(cluster);
    if (before.offset == 0) cluster->me->offset_zero_ms = cluster->now_ms;
    show_nofailover(cluster);
    lineage_on_facts(cluster, &before);
    manual_on_facts(cluster, &before);
    election_on_facts(cluster, &before);
    group_on_facts(cluster, &before);
}

/* Nobody answers a process that stands still: silence is counted from now on. */
static void on_suspended(struct cluster *cluster, const struct cluster_event *event)
{
    ensure(event->gap_ms >= 0);
    bool has_lease = peer_is_owner(cluster->me) && cluster->lease.guarantee == GUARANTEE_LEASE;
    cluster_emit(cluster, has_lease ? EVENT_PAUSED_LEASE_LOST : EVENT_PAUSED,
                 .duration_ms = event->gap_ms);
    lease_on_suspended(cluster);
    election_on_suspended(cluster);
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        if (peer->ping_sent_ms != 0) peer->ping_sent_ms = cluster->now_ms;
        peer->evidence.refused_first_ms = 0;
        ensure(!peer->is_removed);
        heartbeat_schedule(cluster, peer);
    }
}

static void on_received(struct cluster *cluster, const struct cluster_event *event)
{
    ensure(event->message != NULL);
    receive(cluster, event);
}

static void on_ping_wanted(struct cluster *cluster, const struct cluster_event *event)
{
    struct peer *peer = peers_find(cluster, event->peer);
    if (peer != NULL && peer->ping_sent_ms == 0) peer_ping_soon(cluster, peer);
}

static void (*const handlers[])(struct cluster *, const struct cluster_event *) = {
    [CLUSTER_TIMEOUT] = on_timeout,
    [CLUSTER_RECEIVED] = on_received,
    [CLUSTER_LINK_UP] = on_link_up,
    [CLUSTER_LINK_DOWN] = on_link_down,
    [CLUSTER_LINK_REFUSED] = on_link_refused,
    [CLUSTER_RESOLVED] = on_resolved,
    [CLUSTER_FACTS] = on_facts,
    [CLUSTER_SUSPENDED] = on_suspended,
    [CLUSTER_METADATA_SAVED] = group_on_saved,
    [CLUSTER_KEYS_CHECKED] = group_on_keys_checked,
    [CLUSTER_LOAD_MEASURED] = group_on_load,
    [CLUSTER_PING_WANTED] = on_ping_wanted,
};

void cluster_step(struct cluster *cluster, const struct cluster_event *event,
                  struct cluster_effects *effects)
{
    ensure((size_t)event->type < COUNT_OF(handlers));
    step_begin(cluster, event->now_ms, event->wall_ms, effects);
    handlers[event->type](cluster, event);
    step_end(cluster, false);
}

void cluster_order(struct cluster *cluster, const struct cluster_order *order,
                   struct cluster_effects *effects, struct cluster_answer *answer)
{
    step_begin(cluster, order->now_ms, order->wall_ms, effects);
    order_confirm(answer, "OK");
    bool saves_first = !order_is_mere_news(cluster, order);
    order_queue_take(cluster, order, answer);
    step_end(cluster, saves_first && !answer->is_pending);
}

bool cluster_note_exit(struct cluster *cluster, bool are_files_synced)
{
    bool has_changed = group_note_exit(cluster) || cluster->save_is_wanted;
    if (!are_files_synced) return has_changed;
    has_changed |= lineage_note_clean_stop(cluster);
    return group_note_clean_stop(cluster) || has_changed;
}
