/* The lease: a primary executes writes only while so many other voters have promised not to vote
 * against it that no replica of it can win.
 *
 * The arithmetic. Of n voters a quorum q = n / 2 + 1 elects. A primary that has the promises of
 * n - q others leaves at most n - 1 - (n - q) = q - 1 voters that may vote against it: one too
 * few. (It does not vote against itself while it serves: vote.c.) A promise counts from the moment
 * when the PING left, for 0.8 of its length, and binds from the later moment when it was answered,
 * for all of it. With clocks that run right within 10 % the primary stops after at most
 * 0.8 / 0.9 = 0.889 lengths, the voter is free after at least 1 / 1.1 = 0.909. The promise says
 * how long it binds: timeouts differ while an operator changes them node by node (promise.c).
 *
 * Void at once: everything at start, after a gap, and when a hand-over was called off (see
 * lease_restart: a voter may have voted because it saw us paused); one promise when a PONG comes
 * without it, or when the voter has started anew; all of them when this node has voted for its own
 * successor, or has lost its links to a majority (others may hold hard evidence then).
 *
 * Fewer voters make a cheaper lease, so a number that falls is believed only with a reason. When a
 * primary turns replica its slots are without an owner until we hear its successor, and for that
 * moment three voters look like two, which need no promise at all. So the number falls only while
 * no fewer slots are assigned than when it was highest: then the slots of the missing voter have
 * moved to others. (A reshard that adds voters on the far side of a partition is beyond this: only
 * an operator does that.)
 *
 * A primary that imports its first slot is no voter, and so needs one promise more. Only voters of
 * this release give it any: beside others it has no lease, and needs none, as in Valkey.
 *
 * Valkey voters promise nothing. Where they alone could elect, or where the Eir voters that are
 * left are too few to bind an election, their PONGs count as answers and the guarantee is the
 * classic one: hardly more than the cluster state's own minority rule. */
#include "cluster/state/rules.h"

#include <stdlib.h>

#define RETRY_MS    50 /* between PINGs while there is no lease */
#define MISSING_MIN 8  /* with so few promises missing every one is looked at */

unsigned lease_needed(unsigned voters)
{
    if (voters == 0) return 0;
    unsigned quorum = voters / 2 + 1;
    return voters - quorum;
}

enum cluster_guarantee lease_guarantee_of(const struct lease_facts *facts)
{
    ensure(facts->eir_voters + facts->classic_voters <= facts->voters);
    if (facts->voters < 3) return GUARANTEE_NONE;
    if (facts->classic_voters >= facts->voters / 2 + 1) return GUARANTEE_CLASSIC;
    bool is_short = facts->eir_voters < lease_needed(facts->voters);
    return is_short && facts->classic_voters > 0 ? GUARANTEE_CLASSIC : GUARANTEE_LEASE;
}

static bool has_link(const struct peer *peer)
{
    return peer->inbound != NULL || peer_is_connected(peer);
}

static int compare_latest_first(const void *a, const void *b)
{
    time_ms left = *(const time_ms *)a;
    time_ms right = *(const time_ms *)b;
    return left > right ? -1 : left < right;
}

time_ms lease_nth_latest_ms(time_ms *ends, unsigned count, unsigned needed)
{
    if (count < needed) return 0;
    qsort(ends, count, sizeof(*ends), compare_latest_first);
    return ends[needed - 1];
}

static struct lease_facts gather_facts(const struct cluster *cluster)
{
    struct lease_facts facts = { .voters = peer_is_voter(cluster->me) ? 1 : 0 };
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        facts.voters++;
        if (has_link(peer)) facts.connected_voters++;
        /* A voter that has not spoken in this run may be either: it promises nothing yet. */
        if (peer->is_eir && !peer_is_failed(peer)) facts.eir_voters++;
        if (!peer->is_eir && peer->answered_ms > 0) facts.classic_voters++;
    }
    return facts;
}

/* See "fewer voters" above. */
static void count_voters(struct cluster *cluster, struct lease_facts *facts)
{
    struct lease *lease = &cluster->lease;
    ensure(cluster->slots_assigned <= SLOT_COUNT);
    if (facts->voters >= lease->voters || cluster->slots_assigned >= lease->assigned) {
        lease->voters = facts->voters;
        lease->assigned = cluster->slots_assigned;
    }
    facts->voters = lease->voters;
}

unsigned lease_quorum(const struct cluster *cluster)
{
    unsigned classic = cluster_quorum(cluster);
    if (!cluster->mode->has_classic_voters) return classic;
    return IS_CLASSIC(cluster) ? classic : MAX(classic, cluster->lease.voters / 2 + 1);
}

/* The moment until which this voter is bound, by my clock; 0: it is not. */
static time_ms bound_ms(const struct cluster *cluster, const struct peer *peer)
{
    time_ms asked_ms = peer->lease.answered_ping_ms;
    time_ms promise_ms = MIN(peer->lease.promise_ms, cluster->options.node_timeout_ms);
    if (promise_is_short(cluster, peer)) promise_ms = MIN(promise_ms, cluster->promises.silence_ms);
    if (!peer->is_eir) {
        bool may_count = cluster->lease.guarantee == GUARANTEE_CLASSIC && !peer_is_failed(peer);
        asked_ms = may_count ? peer->answered_ms : 0;
        promise_ms = cluster->options.node_timeout_ms;
    }
    if (asked_ms == 0 || asked_ms < cluster->lease.floor_ms) return 0;
    ensure(asked_ms <= cluster->now_ms);
    time_ms until_ms = asked_ms + promise_ms * 8 / 10;
    time_ms long_asked_ms = peer->lease.long_asked_ms;
    if (long_asked_ms <= cluster->lease.released_ms || long_asked_ms < cluster->lease.floor_ms)
        return until_ms;
    time_ms long_ms = MIN(peer->lease.long_ms, cluster->options.node_timeout_ms);
    return MAX(until_ms, long_asked_ms + long_ms * 8 / 10);
}

/* The moment until which `needed` other voters are bound; 0: too few answered. */
static time_ms bound_until_ms(struct cluster *cluster, unsigned needed)
{
    ensure(needed > 0);
    time_ms *bounds = memory_alloc(cluster->peer_count * sizeof(*bounds));
    unsigned count = 0;
    cluster->lease.shortest_ms = 0;
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        time_ms until_ms = bound_ms(cluster, peer);
        if (until_ms > 0) bounds[count++] = until_ms;
        if (promise_is_short(cluster, peer)) continue; /* heartbeat.c asks it */
        time_ms promise_ms = peer->lease.promise_ms;
        time_ms shortest_ms = cluster->lease.shortest_ms;
        bool is_shorter = promise_ms > 0 && (shortest_ms == 0 || promise_ms < shortest_ms);
        if (is_shorter) cluster->lease.shortest_ms = promise_ms;
    }
    cluster->lease.missing = count < needed ? needed - count : 0;
    time_ms until_ms = lease_nth_latest_ms(bounds, count, needed);
    memory_free(bounds);
    return until_ms;
}

/* A connected replica may not have said so on the bus yet. Nor may the former primary and its
 * replicas: they can learn of this node from others, and be elected without ever reaching it. */
bool lease_may_be_succeeded(const struct cluster *cluster)
{
    if (cluster->me->replica_count > 0 || cluster->facts.replicas_online > 0) return true;
    PEERS_EACH(cluster, peer)
    {
        bool is_member = peer != cluster->me && !(peer->flags & NODE_HANDSHAKE);
        if (is_member && peers_share_shard(peer, cluster->me)) return true;
    }
    return false;
}

static unsigned promises_needed(const struct cluster *cluster, unsigned voters)
{
    if (peer_is_voter(cluster->me)) return lease_needed(voters);
    if (voters == 0 || !lease_may_be_succeeded(cluster)) return 0;
    VOTERS_EACH(cluster, peer)
    if (!peer->is_eir && peer->answered_ms > 0) return 0;
    return lease_needed(voters) + 1;
}

static time_ms compute_until_ms(struct cluster *cluster, const struct lease_facts *facts)
{
    cluster->lease.missing = 0;
    if (!peer_is_owner(cluster->me)) return 0;
    if (IS_CLASSIC(cluster)) return TIME_NEVER;
    if (IS_PLANTED(cluster, PLANT_LEASE_NEVER_EXPIRES)) return TIME_NEVER;
    if (cluster->me->lease.is_opposed) return 0;
    unsigned needed = promises_needed(cluster, facts->voters);
    if (needed == 0) return TIME_NEVER;

    /* Others that have lost every link to us may come to hold hard evidence. A majority of links
     * leaves them too few for that. Valkey nodes know no such evidence, and it counts only against
     * a primary with a replica. */
    unsigned links_needed = facts->voters / 2;
    bool is_cut_off = facts->connected_voters < links_needed && lease_may_be_succeeded(cluster);
    if (is_cut_off && cluster->lease.guarantee == GUARANTEE_LEASE) return 0;
    return bound_until_ms(cluster, needed);
}

/* As it was looked at last: lease_holds looks again first. */
static bool holds(const struct cluster *cluster)
{
    return lease_allows_writes(cluster->lease.until_ms, cluster->now_ms);
}

static time_ms period_ms(const struct cluster *cluster)
{
    /* A quarter: two answers may be late before the window of 0.8 closes. */
    time_ms window_ms = cluster->options.node_timeout_ms;
    if (cluster->lease.shortest_ms > 0) window_ms = MIN(window_ms, cluster->lease.shortest_ms);
    ensure(window_ms > 0);
    return MAX(window_ms / 4, 10);
}

static void schedule(struct cluster *cluster)
{
    struct lease *lease = &cluster->lease;
    bool is_needed = peer_is_owner(cluster->me) && lease->until_ms != TIME_NEVER;
    if (!is_needed) {
        cluster_deadline_set(cluster, DEADLINE_LEASE, TIME_NEVER);
        return;
    }
    time_ms wait_ms = period_ms(cluster);
    if (!holds(cluster)) wait_ms = MIN(RETRY_MS, wait_ms);
    time_ms due_ms = lease->pinged_ms + wait_ms;
    if (holds(cluster)) due_ms = MIN(due_ms, lease->until_ms);
    ensure(lease->pinged_ms <= cluster->now_ms);
    cluster_deadline_set(cluster, DEADLINE_LEASE, MAX(due_ms, cluster->now_ms + 1));
}

/* By a light message where that will do: renewal.c. */
static bool may_be_light(const struct cluster *cluster, const struct peer *peer)
{
    if (!peer->is_eir) return false;
    if (peer->lease.promise_ms == 0 || !holds(cluster)) return false;
    return peer_is_connected(peer) && peer->outbound->received_ms != 0;
}

static void ask_soon(struct cluster *cluster, struct peer *peer)
{
    if (!may_be_light(cluster, peer)) {
        peer_ping_soon(cluster, peer);
        return;
    }
    peer->wants_renewal = true;
    heap_set(&cluster->deadlines, &peer->deadline.node, cluster->now_ms);
}

/* A primary that cannot dial out is heard by all, so nobody replaces it. It keeps its lease over
 * the links that the voters have opened, when the usual question is a round late. */
static void ask_inbound(struct cluster *cluster, struct peer *peer)
{
    time_ms late_ms = promise_is_short(cluster, peer) ? cluster->promises.silence_ms / 8
                                                      : period_ms(cluster) / 2;
    if (peer->ping_sent_ms == 0 || cluster->now_ms - peer->ping_sent_ms < late_ms) return;
    if (peer->inbound == NULL || peer->inbound->asked.sequence != 0 || !peer->is_eir) return;
    /* Its desk answers, so only its loop is busy. */
    if (peer->heartbeat.link != NULL && peer->heartbeat.waiting_ms == 0) return;
    peer->wants_inbound_ping = true;
    heap_set(&cluster->deadlines, &peer->deadline.node, cluster->now_ms);
}

void lease_ask(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    if (peer_is_connected(peer) && peer->ping_sent_ms == 0) ask_soon(cluster, peer);
    ask_inbound(cluster, peer);
}

static void ping_voters(struct cluster *cluster)
{
    cluster->lease.pinged_ms = cluster->now_ms;
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        ensure(!(peer->flags & NODE_HANDSHAKE));
        if (!promise_is_short(cluster, peer)) ask_inbound(cluster, peer);
        if (!peer_is_connected(peer)) continue;
        if (!promise_is_short(cluster, peer))
            ask_soon(cluster, peer);
        else if (!holds(cluster))
            lease_ask(cluster, peer);
    }
}

void lease_renew_by_promises(struct cluster *cluster)
{
    struct lease *lease = &cluster->lease;
    struct lease_facts facts = gather_facts(cluster);
    count_voters(cluster, &facts);
    lease->guarantee = lease_guarantee_of(&facts);
    lease->until_ms = compute_until_ms(cluster, &facts);
    /* The first one, and one that was lost, are asked for at once. */
    if (!holds(cluster) && peer_is_owner(cluster->me)) {
        if (cluster->now_ms - lease->pinged_ms >= RETRY_MS) ping_voters(cluster);
    }
    schedule(cluster);
    if (peer_is_owner(cluster->me) && !cluster->me->lease.is_opposed && !manual_is_paused(cluster))
        lease->until_ms = MAX(lease->until_ms, lease->carried_until_ms);
}

static void look_again(struct cluster *cluster)
{
    struct lease *lease = &cluster->lease;
    bool was_held = holds(cluster);
    enum cluster_guarantee before = lease->guarantee;
    lease->is_dirty = false;
    cluster->mode->renew_lease(cluster);
    if (lease->guarantee != before) cluster_changed(cluster);
    bool is_held = holds(cluster);
    if (is_held == was_held || !peer_is_owner(cluster->me)) return;
    cluster_emit(cluster, is_held ? EVENT_LEASE_ACQUIRED : EVENT_LEASE_EXPIRED);
    cluster_changed(cluster);
    /* It may say ok now, after a minority (state.c). */
    if (is_held && !cluster->is_ok) cluster_deadline_set(cluster, DEADLINE_STATE, cluster->now_ms);
}

/* --- hooks --- */

void lease_init(struct cluster *cluster)
{
    cluster->lease = (struct lease){ .is_dirty = true, .floor_ms = 1, .resumed_ms = 1 };
    cluster->lease.pinged_ms = cluster->now_ms - RETRY_MS;
    cluster->lease.guarantee = GUARANTEE_NONE;
}

static void take_answer(struct cluster *cluster, struct peer *peer, time_ms ping_sent_ms,
                        time_ms promise_ms)
{
    ensure(peer != cluster->me);
    ensure(ping_sent_ms <= cluster->now_ms);
    /* One more promise while the lease holds only makes it longer: that can wait for the deadline,
     * which comes every quarter of a timeout. A look at all voters for every PONG would not do in
     * a cluster of a thousand nodes. */
    bool is_renewal =
        promise_ms > 0 && promise_ms == peer->lease.promise_ms && peer->lease.answered_ping_ms > 0;
    bool can_wait = is_renewal && holds(cluster);
    /* Nor while it is far from beginning: each promise brings it nearer by one at most. */
    if (promise_ms > 0 && cluster->lease.missing > MISSING_MIN) {
        cluster->lease.missing--;
        can_wait = true;
    }
    struct lease_peer *its = &peer->lease;
    its->round_trip_ms = cluster->now_ms - ping_sent_ms;
    promise_note(cluster, promise_ms);
    /* Answers come over two links: the length of an older one must not go with a newer time. */
    if (promise_ms > 0 && ping_sent_ms < its->answered_ping_ms) return;
    /* A voter that promises no more may have voted: its older promise is not relied on. */
    its->answered_ping_ms = promise_ms > 0 ? ping_sent_ms : 0;
    its->promise_ms = promise_ms;
    if (promise_ms > 0) its->usual_ms = promise_ms;
    if (promise_ms == 0) its->confirmed_ms = its->long_asked_ms = 0;
    if (!can_wait) cluster->lease.is_dirty = true;
}

void lease_on_pong(struct cluster *cluster, struct peer *peer, time_ms ping_sent_ms,
                   time_ms promise_ms)
{
    peer->lease.confirmed_ms = MAX(peer->lease.confirmed_ms, ping_sent_ms);
    take_answer(cluster, peer, ping_sent_ms, promise_ms);
}

/* A desk only renews what its loop has begun. That loop may yet read that I have paused, and feel
 * released, long after I have gone on: only its own answer to a later question rules that out. */
bool lease_is_renewable(const struct cluster *cluster, const struct peer *peer)
{
    return !cluster->mode->has_classic_voters ||
           peer->lease.confirmed_ms >= cluster->lease.resumed_ms;
}

void lease_on_heartbeat(struct cluster *cluster, struct peer *peer, const struct heartbeat *answer)
{
    if (!lease_is_renewable(cluster, peer) || answer->asked_ms < peer->lease.confirmed_ms) return;
    take_answer(cluster, peer, answer->asked_ms, answer->promise_ms);
    if (answer->promise_ms > 0 && answer->asked_ms > peer->lease.long_asked_ms) {
        peer->lease.long_asked_ms = answer->asked_ms;
        peer->lease.long_ms = answer->long_ms;
    }
    /* In a crowd the next round is soon enough. */
    if (cluster->size <= CROWD && bound_ms(cluster, peer) > cluster->lease.until_ms)
        cluster->lease.is_dirty = true;
}

void lease_release_long(struct cluster *cluster)
{
    ensure(cluster->now_ms >= cluster->lease.released_ms);
    cluster->lease.released_ms = cluster->now_ms;
    cluster->lease.is_dirty = true;
}

static void make_void(struct cluster *cluster)
{
    ensure(cluster->now_ms > 0);
    cluster->lease.floor_ms = cluster->now_ms;
    cluster->lease.is_dirty = true;
    cluster->lease.until_ms = cluster->lease.carried_until_ms = 0;
    cluster->lease.pinged_ms = cluster->now_ms - RETRY_MS; /* asks at once */
}

void lease_restart(struct cluster *cluster)
{
    cluster->lease.resumed_ms = cluster->now_ms;
    make_void(cluster);
}

void lease_on_suspended(struct cluster *cluster)
{
    if (peer_is_owner(cluster->me)) make_void(cluster);
}

void lease_on_new_incarnation(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    peer->lease.confirmed_ms = 0;
    peer->lease.answered_ping_ms = 0;  /* it may not remember what it promised */
    peer->lease.long_asked_ms = 0;
    peer->lease.granted_ms = 0;
    peer->lease.promised_until_ms = 0; /* the process that I promised is gone */
    cluster->lease.is_dirty = true;
}

void lease_on_deadline(struct cluster *cluster)
{
    if (!peer_is_owner(cluster->me)) return;
    time_ms asked_ms = cluster->lease.pinged_ms;
    ensure(asked_ms <= cluster->now_ms);
    if (cluster->mode->has_classic_voters && cluster->now_ms - asked_ms >= period_ms(cluster))
        ping_voters(cluster);
    cluster->lease.is_dirty = true;
}

void lease_on_voters_changed(struct cluster *cluster)
{
    cluster->lease.is_dirty = true;
}

void lease_refresh(struct cluster *cluster)
{
    if (cluster->lease.is_dirty) look_again(cluster);
    ensure(!cluster->lease.is_dirty);
}

bool lease_holds(struct cluster *cluster)
{
    lease_refresh(cluster);
    return holds(cluster);
}

time_ms lease_until_ms(const struct cluster *cluster)
{
    return cluster->lease.is_dirty ? 0 : cluster->lease.until_ms;
}

void cluster_lease_view(const struct cluster *cluster, struct lease_view *view)
{
    *view = (struct lease_view){ .silence_ms = cluster->promises.silence_ms,
                                 .longest_wait_ms = cluster->heartbeats.longest_wait_ms };
    if (!peer_is_owner(cluster->me)) return;
    bool is_classic = cluster->mode->has_classic_voters;
    view->needed = is_classic ? promises_needed(cluster, cluster->lease.voters)
                              : cluster_quorum(cluster) - peer_is_voter(cluster->me);
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        if ((is_classic ? bound_ms(cluster, peer) : peer->lease.granted_until_ms) <=
            cluster->now_ms)
            continue;
        if (peer->heartbeat.link != NULL)
            view->by_heartbeat++;
        else
            view->by_ping++;
        view->busy += peer->heartbeat.is_busy;
    }
}

bool epochs_may_rise(struct cluster *cluster)
{
    const struct peer *me = cluster->me;
    if (IS_CLASSIC(cluster) || me->replica_count == 0) return true;
    if (me->slot_count > 0) return lease_holds(cluster);
    if (peer_is_owner(me) && !lease_holds(cluster)) return false;
    /* A node without slots may need no lease. After a restart it hears its replicas first. */
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary == me && peer->answered_ms == 0 && !peer_is_failed(peer)) return false;
    }
    return true;
}
