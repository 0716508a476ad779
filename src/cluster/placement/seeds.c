/* Seeds: resolving their names, probing them, and deciding whether to meet the node found.
 *
 * A seed is probed with PING, which every node answers and which commits neither side. Only a node
 * that belongs with this one gets a MEET. The opposite order would be too late: a Valkey node
 * accepts the slot claims of any node that has met it, and deletes its keys for them.
 *
 * Addresses are recorded apart from placeholder peers, which come and go: a seed that has once
 * accepted a connection must still count as silent between two attempts.
 *
 * A closed bus port does not prove that a seed is down: it may have another cluster-port. So its
 * client port is checked too, by a connection on which nothing is sent. */
#include "cluster/placement/seeds.h"

#include "cluster/placement/rules.h"

#define FIRST_PAUSE_MS 200
#define PAUSE_MAX_MS   2000
/* How long a member probes the seeds after losing a node's address. It allows two attempts, in case
 * a DNS look-up fails. */
#define SEARCH_MS 5000
/* A seed that accepts a connection, but does not answer within this time, counts as silent. */
#define ANSWER_MS     1000
#define CHECK_MS      2000 /* the timeout for testing whether a seed's client port is open */
#define UNRESOLVED_MS 60000

static bool is_same_place(const struct address *a, const struct address *b)
{
    return a->bus_port == b->bus_port && strcmp(a->ip, b->ip) == 0;
}

void seeds_fini(struct seeds *seeds)
{
    ensure(seeds->probe_count == 0 || seeds->probes != NULL);
    memory_free(seeds->probes);
    *seeds = (struct seeds){ 0 };
}

static void probe_add(struct cluster *cluster, size_t seed_index, const struct address *address,
                      enum seed_state state)
{
    struct seeds *seeds = &cluster->formation.seeds;
    ensure(seed_index < cluster->options.seed_count);
    seeds->probes =
        memory_realloc(seeds->probes, (seeds->probe_count + 1) * sizeof(*seeds->probes));
    seeds->probes[seeds->probe_count++] = (struct seed_probe){
        .seed_index = seed_index, .address = *address, .state = state, .created_ms = cluster->now_ms
    };
}

/* Whether the seed's address is this node's own. A node may learn that only during the probe, and
 * then stops probing (peer_at), so the probe's state would never show an answer. */
static bool is_myself(const struct cluster *cluster, const struct seed_probe *probe)
{
    return probe->address.ip[0] != 0 && is_same_place(&probe->address, &cluster->me->address);
}

/* --- the client port --- */

static void check_client_port(struct cluster *cluster, struct seed_probe *probe)
{
    ensure(probe->address.ip[0] != 0);
    if (probe->is_guess || probe->state >= SEED_SILENT) return;
    if (probe->check_link != 0 && links_find(cluster, probe->check_link) != NULL) return;
    probe->check_link = link_check_client_port(cluster, &probe->address);
}

/* Closes the connections that test a seed's client port and have timed out. All links are searched,
 * because such a connection may outlive the seed_probe that opened it. */
static void close_overdue_checks(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->links.capacity; i++) {
        struct link *link = cluster->links.cells[i].value;
        if (link == NULL || !link->is_port_check) continue;
        if (cluster->now_ms - link->created_ms >= CHECK_MS) link_close(cluster, link);
    }
}

static void on_check_result(struct cluster *cluster, const struct cluster_event *event)
{
    struct seeds *seeds = &cluster->formation.seeds;
    /* The seed counts as listening unless the connection was refused or its host was unreachable.
     * Other failures, such as a failed TLS handshake, show that the port is open. */
    bool listens = event->type == CLUSTER_LINK_UP ||
                   (event->cause != CLOSE_REFUSED && event->cause != CLOSE_UNREACHABLE);
    for (size_t i = 0; i < seeds->probe_count; i++) {
        struct seed_probe *probe = &seeds->probes[i];
        if (probe->check_link != event->link) continue;
        probe->is_checked = true;
        if (!listens) probe->listens_ms = 0;
        if (listens && probe->listens_ms == 0) probe->listens_ms = cluster->now_ms;
    }
}

static bool has_client_address(const struct address *node, const struct address *seed)
{
    bool is_same_port = node->port == seed->port || node->port_other == seed->port;
    return is_same_port && strcmp(node->ip, seed->ip) == 0;
}

/* Whether the seed's bus has been found at another port than the probed one: by guessing, or
 * because that node has connected to this node. */
static bool is_found_elsewhere(const struct cluster *cluster, const struct seed_probe *probe)
{
    const struct seeds *seeds = &cluster->formation.seeds;
    ensure(probe->state < SEED_SILENT);
    for (size_t i = 0; i < seeds->probe_count; i++) {
        const struct seed_probe *other = &seeds->probes[i];
        bool has_bus = other->state >= SEED_SILENT || is_myself(cluster, other);
        if (has_bus && has_client_address(&other->address, &probe->address)) return true;
    }
    PEERS_EACH(cluster, peer)
    {
        if (!peer_is_placed(peer) || !peer_is_connected(peer) || peer->answered_ms == 0) continue;
        if (has_client_address(&peer->address, &probe->address)) return true;
    }
    return false;
}

/* --- trying --- */

/* Whether this member should contact the addresses in cluster-seeds. It does when it has lost all
 * peers, or most voters. It also does for a while after finding a different node at a member's
 * address: that node may have lost its files, and would otherwise form a second cluster with others
 * like it. */
static bool member_needs_seeds(struct cluster *cluster)
{
    struct seeds *seeds = &cluster->formation.seeds;
    ensure(!formation_is_open(cluster));
    unsigned addressless = 0;
    bool has_company = false;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        if (peer->flags & NODE_NOADDR) addressless++;
        if (peer_is_placed(peer) && peer_is_connected(peer)) has_company = true;
    }
    if (addressless > seeds->addressless_count)
        seeds->search_until_ms = cluster->now_ms + SEARCH_MS;
    seeds->addressless_count = addressless;
    bool lacks_quorum =
        cluster->mode->kind == MODE_CONSENSUS && !cluster->mode->has_quorum(cluster);
    return !has_company || lacks_quorum || cluster->now_ms < seeds->search_until_ms;
}

static bool needs_seeds(struct cluster *cluster)
{
    const struct agreement *agreement = &cluster->formation.agreement;
    if (cluster->formation.membership == MEMBERSHIP_REMOVED) return false;
    if (!formation_is_open(cluster)) return member_needs_seeds(cluster);
    /* Keep trying the seeds however many empty nodes were found, because another seed may lead to
     * an existing cluster. */
    if (agreement->phase < FORMATION_LOCKED) return true;
    return agreement->voice_count + 1 < plan_size(&agreement->shape);
}

/* The host names of seeds are resolved again at each try, because their addresses may change. */
void seeds_try(struct cluster *cluster)
{
    struct seeds *seeds = &cluster->formation.seeds;
    if (cluster->options.seed_count == 0 || cluster->now_ms < seeds->due_ms) return;
    time_ms pause_ms = (time_ms)FIRST_PAUSE_MS << MIN(seeds->tries, 4U);
    seeds->due_ms = cluster->now_ms + MIN(pause_ms, PAUSE_MAX_MS);
    close_overdue_checks(cluster);
    if (!needs_seeds(cluster)) return;
    seeds->tries++;
    bool is_first = formation_is_open(cluster) && seeds->probe_count == 0;
    for (size_t i = 0; i < cluster->options.seed_count; i++) {
        effects_add(cluster, CLUSTER_RESOLVE)->seed_index = i;
        if (is_first) probe_add(cluster, i, &(struct address){ 0 }, SEED_RESOLVING);
    }
}

/* Returns the known node at this address, which may be this node or one still in its handshake;
 * else NULL. A loopback address with this node's port is not assumed to be this node, since nodes
 * on one host may use the same port at different loopback addresses. If this node then probes
 * itself, it recognizes its own node id. */
static const struct peer *peer_at(const struct cluster *cluster, const struct address *address)
{
    ensure(address->ip[0] != 0);
    PEERS_EACH(cluster, peer)
    {
        if (!is_same_place(&peer->address, address)) continue;
        if (peer == cluster->me || peer_is_connected(peer) || (peer->flags & NODE_HANDSHAKE))
            return peer;
    }
    return NULL;
}

void seeds_probe(struct cluster *cluster, const struct address *address)
{
    if (peer_at(cluster, address) != NULL || !handshake_start(cluster, address, 0)) return;
    struct peer *placeholder = cluster->peers[cluster->peer_count - 1];
    ensure(placeholder->flags & NODE_HANDSHAKE);
    placeholder->is_own_idea = true;
}

/* --- what a name has resolved to --- */

static bool is_among(const struct cluster_event *event, const char *ip)
{
    for (size_t i = 0; i < event->address_count; i++)
        if (strcmp(event->addresses[i], ip) == 0) return true;
    return false;
}

/* Drops a seed's outdated probes (one for each of its addresses) after a DNS look-up. Known
 * addresses are dropped only if the look-up has returned others. A probe without an address is
 * always dropped, because it only records the outcome of the previous look-up. Returns whether the
 * seed has an address left. */
static bool drop_old_probes(struct seeds *seeds, const struct cluster_event *event)
{
    size_t kept = 0;
    bool has_address = false;
    for (size_t i = 0; i < seeds->probe_count; i++) {
        struct seed_probe probe = seeds->probes[i];
        if (probe.seed_index == event->seed_index) {
            if (probe.address.ip[0] == 0) continue;
            if (event->address_count > 0 && !is_among(event, probe.address.ip)) continue;
            has_address = true;
        }
        seeds->probes[kept++] = probe;
    }
    ensure(kept <= seeds->probe_count);
    seeds->probe_count = kept;
    return has_address;
}

/* Records the result of a seed's DNS look-up. A failure is recorded even if earlier look-ups gave
 * addresses, because the seed may have moved to another address since. */
static void record_outcome(struct cluster *cluster, const struct cluster_event *event)
{
    ensure(!event->has_failed || event->address_count == 0);
    bool has_address = drop_old_probes(&cluster->formation.seeds, event);
    if (event->address_count > 0 || !formation_is_open(cluster)) return;
    bool has_failed = event->has_failed && !IS_PLANTED(cluster, PLANT_FAILED_LOOKUP_IS_ABSENCE);
    if (has_failed || !has_address)
        probe_add(cluster, event->seed_index, &(struct address){ 0 },
                  has_failed ? SEED_LOOKUP_FAILED : SEED_UNRESOLVED);
}

static void record_address(struct cluster *cluster, size_t seed_index,
                           const struct address *address, bool is_guess)
{
    struct seeds *seeds = &cluster->formation.seeds;
    for (size_t i = 0; i < seeds->probe_count; i++) {
        struct seed_probe *probe = &seeds->probes[i];
        if (probe->seed_index != seed_index || !is_same_place(&probe->address, address)) continue;
        check_client_port(cluster, probe);
        return;
    }
    const struct peer *peer = peer_at(cluster, address);
    enum seed_state state = SEED_CONNECTING;
    if (peer != NULL && peer_is_connected(peer))
        state = peer->outbound->received_ms != 0 ? SEED_ANSWERED : SEED_SILENT;
    probe_add(cluster, seed_index, address, peer == cluster->me ? SEED_ANSWERED : state);
    seeds->probes[seeds->probe_count - 1].is_guess = is_guess;
}

static void try_address(struct cluster *cluster, size_t seed_index, const struct address *address,
                        bool is_guess)
{
    if (formation_is_open(cluster)) record_address(cluster, seed_index, address, is_guess);
    seeds_probe(cluster, address);
}

/* Whether to try this node's own non-default bus port at a seed whose bus port is not given. That
 * is done only if the seed has this node's client port, and so is this node or is probably
 * configured like it. At any other seed, that bus port could belong to a different node on the same
 * host. */
static bool may_share_bus_port(const struct cluster *cluster, const struct cluster_seed *seed)
{
    const struct address *mine = &cluster->options.announced;
    if (seed->bus_port != 0 || mine->bus_port == seed->port + BUS_PORT_OFFSET) return false;
    return seed->port == mine->port || seed->port == mine->port_other;
}

void seeds_on_resolved(struct cluster *cluster, const struct cluster_event *event)
{
    ensure(event->seed_index < cluster->options.seed_count);
    /* Ignore a seed's addresses if this node was removed from the cluster during the look-up. */
    if (cluster->formation.membership == MEMBERSHIP_REMOVED) return;
    const struct cluster_seed *seed = &cluster->options.seeds[event->seed_index];
    record_outcome(cluster, event);
    for (size_t i = 0; i < event->address_count; i++) {
        struct address address = { .port = seed->port, .bus_port = seed->bus_port };
        if (address.bus_port == 0) address.bus_port = (uint16_t)(seed->port + BUS_PORT_OFFSET);
        /* The IP address is zero-padded, because addresses are compared as whole arrays. */
        bool is_whole = bytes_to_text(bytes_text(event->addresses[i]), address.ip, ADDRESS_IP_SIZE);
        if (!is_whole || address.ip[0] == 0) continue;
        try_address(cluster, event->seed_index, &address, false);
        if (!may_share_bus_port(cluster, seed)) continue;
        address.bus_port = cluster->options.announced.bus_port;
        try_address(cluster, event->seed_index, &address, true);
    }
}

/* --- what links and answers tell --- */

static void probe_accepted(const struct cluster *cluster, struct seed_probe *probe)
{
    if (probe->accepted_ms == 0) probe->accepted_ms = cluster->now_ms;
    if (probe->state < SEED_SILENT) probe->state = SEED_SILENT;
    probe->is_checked = false;
    probe->listens_ms = 0;
    probe->check_link = 0;
}

static void probe_refused(struct cluster *cluster, struct seed_probe *probe, enum close_cause cause)
{
    if (cause == CLOSE_REFUSED) {
        probe->state = SEED_REFUSES;
        probe->accepted_ms = 0;
    } else if (cause == CLOSE_BY_PEER || cause == CLOSE_RESET) {
        probe_accepted(cluster, probe); /* the port is open; the TLS handshake was rejected */
    } else if (probe->state != SEED_SILENT && probe->state != SEED_OTHER_SECRET) {
        /* Mark the seed as unreachable, unless it has accepted a connection before (as in
         * SEED_SILENT). Its process may then still run: only a refused connection proves that it is
         * gone. */
        probe->state = SEED_UNREACHABLE;
    }
    /* Check whether the seed's client port is open, unless that was tried before. Later checks come
     * with each new attempt to reach the seeds. */
    if (probe->check_link == 0) check_client_port(cluster, probe);
}

void seeds_on_link_event(struct cluster *cluster, const struct cluster_event *event)
{
    struct seeds *seeds = &cluster->formation.seeds;
    const struct link *link = formation_is_open(cluster) ? links_find(cluster, event->link) : NULL;
    if (link == NULL || link->is_for_heartbeats) return;
    if (link->is_port_check) {
        on_check_result(cluster, event);
        return;
    }
    if (link->is_inbound) {
        if (event->unproved == NULL) return;
        seeds->unproved = event->unproved;
        memcpy(seeds->unproved_ip, link->remote_ip, strlen(link->remote_ip) + 1);
        seeds->unproved_ms = cluster->now_ms;
        return;
    }
    ensure(link->peer != NULL);
    for (size_t i = 0; i < seeds->probe_count; i++) {
        struct seed_probe *probe = &seeds->probes[i];
        if (!is_same_place(&probe->address, &link->peer->address)) continue;
        if (event->type == CLUSTER_LINK_UP) {
            probe_accepted(cluster, probe);
        } else if (event->type == CLUSTER_LINK_REFUSED) {
            probe_refused(cluster, probe, event->cause);
        } else if (event->unproved != NULL && link->received_ms == 0) {
            probe->state = SEED_OTHER_SECRET;
            probe->unproved = event->unproved;
        }
    }
}

/* Whether the list of members of the forming cluster is already fixed (FORMATION_LOCKED), on this
 * node or on a peer that a new node would meet through it. */
static bool is_set_locked(const struct formation *formation)
{
    const struct agreement *agreement = &formation->agreement;
    if (!formation->has_agreement) return false;
    for (uint32_t i = 0; i < agreement->voice_count; i++)
        if (agreement->voices[i].phase >= FORMATION_LOCKED) return true;
    return agreement->phase >= FORMATION_LOCKED;
}

static bool has_joined_others(const struct cluster *cluster)
{
    if (cluster->formation.membership != MEMBERSHIP_JOINED) return false;
    PEERS_EACH(cluster, peer)
    if (peer != cluster->me && peer_is_placed(peer)) return true;
    return false;
}

static bool tells_of_known_node(const struct cluster *cluster,
                                const struct cluster_message *message)
{
    for (uint32_t i = 0; i < message->gossip_count; i++)
        if (peers_find(cluster, &message->gossip[i].id) != NULL) return true;
    return false;
}

/* Judges an unknown node that has answered a handshake. Only with the result SEED_ANSWERED may it
 * become a known peer. */
static enum seed_state judge_stranger(const struct cluster *cluster, const struct peer *placeholder,
                                      const struct cluster_message *message)
{
    const struct formation *formation = &cluster->formation;
    const struct introduction *said = &placeholder->formation.introduction;
    bool is_open = formation_is_open(cluster);
    ensure(placeholder->flags & NODE_HANDSHAKE);
    if (said->has_other_name && (is_open || (said->flags & INTRODUCTION_FORMING)))
        return SEED_OTHER_NAME;
    if (!placeholder->is_own_idea) return SEED_ANSWERED;
    if (said->flags & INTRODUCTION_REMOVED) return SEED_REMOVED;
    /* A cluster member must not MEET a seed with a different cluster id. That holds even if its own
     * cluster was built by hand and has no id: its spare nodes would adopt the other cluster's
     * id. */
    bool is_member = !is_open && cluster->slots_assigned > 0;
    if (is_member && message->eir.is_present && message->eir.cluster_id != cluster->cluster_id &&
        introduction_shows_past(message))
        return SEED_OTHER_NAME;
    /* Two clusters that were built by hand have no ids to tell them apart. So a node that is in one
     * meets only a seed that has a member in common with it. The next probe gets other gossip. */
    if (cluster->cluster_id == 0 && (is_member || has_joined_others(cluster)) &&
        introduction_shows_past(message) && !tells_of_known_node(cluster, message))
        return SEED_OTHER_NAME;
    /* A seed that runs Eir needs no further check here, because identity_is_foreign keeps two Eir
     * clusters from merging. */
    if (message->eir.is_present) return SEED_ANSWERED;
    /* Send no MEET to a Valkey seed once a cluster has formed, or is about to form, without it. The
     * Valkey node would accept the new cluster's slot claims unchecked. */
    if (is_set_locked(formation) || cluster->cluster_id != 0) return SEED_NOT_EIR;
    return is_open && !introduction_shows_past(message) && message->gossip_count == 0
               ? SEED_NOT_EIR
               : SEED_ANSWERED;
}

bool seeds_on_answer(struct cluster *cluster, const struct peer *peer,
                     const struct cluster_message *message)
{
    struct seeds *seeds = &cluster->formation.seeds;
    ensure(message->type == MESSAGE_PONG);
    bool is_stranger =
        (peer->flags & NODE_HANDSHAKE) && peers_find(cluster, &message->sender) == NULL;
    enum seed_state state = is_stranger ? judge_stranger(cluster, peer, message) : SEED_ANSWERED;
    for (size_t i = 0; i < seeds->probe_count; i++) {
        struct seed_probe *probe = &seeds->probes[i];
        if (!is_same_place(&probe->address, &peer->address)) continue;
        probe->state = state;
        probe->accepted_ms = 0;
    }
    if (state == SEED_OTHER_NAME && !peer->is_own_idea)
        cluster_emit(cluster, EVENT_MEET_REFUSED, .node = event_address(&peer->address));
    return state == SEED_ANSWERED;
}

enum seed_state seeds_state(const struct cluster *cluster, const struct seed_probe *probe)
{
    ensure(probe->state < SEED_STATE_COUNT);
    if (is_myself(cluster, probe)) return SEED_ANSWERED;
    bool is_overdue = probe->accepted_ms != 0 && cluster->now_ms - probe->accepted_ms >= ANSWER_MS;
    if (probe->state > SEED_OTHER_SECRET && is_overdue) return SEED_SILENT;
    if (probe->state < SEED_CONNECTING || probe->state >= SEED_SILENT) return probe->state;
    if (is_found_elsewhere(cluster, probe)) return SEED_ANSWERED;
    /* If only the seed's client port accepts connections, wait ANSWER_MS before reporting that: a
     * seed that is starting opens its bus port last. */
    if (probe->listens_ms != 0)
        return cluster->now_ms - probe->listens_ms >= ANSWER_MS ? SEED_NO_BUS : SEED_CONNECTING;
    /* A seed that drops every packet is given up after the node timeout, as a member would be. */
    bool is_given_up = cluster->now_ms - probe->created_ms >= cluster->options.node_timeout_ms;
    bool awaits_check = probe->state == SEED_REFUSES && !probe->is_guess && !probe->is_checked;
    if (awaits_check && !is_given_up) return SEED_CONNECTING;
    return probe->state == SEED_CONNECTING && is_given_up ? SEED_UNREACHABLE : probe->state;
}

/* Whether an address of the same seed in the other IP family has reached at least the state
 * `least`. A name may resolve to an unused address beside one that answers, such as ::1 for
 * localhost. */
static bool other_family_reaches(const struct cluster *cluster, const struct seed_probe *probe,
                                 enum seed_state least)
{
    const struct seeds *seeds = &cluster->formation.seeds;
    bool is_ipv6 = strchr(probe->address.ip, ':') != NULL;
    for (size_t i = 0; i < seeds->probe_count; i++) {
        const struct seed_probe *other = &seeds->probes[i];
        if (other->seed_index != probe->seed_index || other->state < least) continue;
        if ((strchr(other->address.ip, ':') != NULL) != is_ipv6) return true;
    }
    return false;
}

bool seeds_is_other_family(const struct cluster *cluster, const struct seed_probe *probe)
{
    return other_family_reaches(cluster, probe, SEED_SILENT);
}

/* Whether this node must not form a cluster yet, because it has a cluster-member-name and a seed
 * has not answered. Nodes with such a name may restart without their files, and then look new.
 * Several of them could form a second cluster while the member that has the data is briefly down or
 * cut off. */
bool seeds_hold_named_node(const struct cluster *cluster)
{
    const struct seeds *seeds = &cluster->formation.seeds;
    if (cluster->options.member_name[0] == 0 || IS_PLANTED(cluster, PLANT_NAMED_FORMS_EARLY))
        return false;
    for (size_t i = 0; i < seeds->probe_count; i++) {
        const struct seed_probe *probe = &seeds->probes[i];
        if (probe->is_guess || seeds_state(cluster, probe) > SEED_OTHER_SECRET) continue;
        if (!seeds_is_other_family(cluster, probe)) return true;
    }
    return false;
}

/* A seed without a DNS name has usually just not started. But if no seed resolves, a stale DNS
 * cache may be hiding a running cluster. This node suspects that only for UNRESOLVED_MS, since DNS
 * may publish a name only once its node is ready. With cluster-member-name the suspicion has no
 * time limit, because the hidden cluster may have its data only in memory. */
time_ms seeds_unheard_ms(const struct cluster *cluster)
{
    const struct formation *formation = &cluster->formation;
    if (!formation_is_open(cluster)) return formation->joined_ms;
    bool is_none_resolved = formation->seeds.probe_count > 0;
    for (size_t i = 0; i < formation->seeds.probe_count; i++) {
        const struct seed_probe *probe = &formation->seeds.probes[i];
        enum seed_state state = seeds_state(cluster, probe);
        is_none_resolved &= state == SEED_UNRESOLVED;
        if (state == SEED_SILENT || state == SEED_LOOKUP_FAILED) return cluster->now_ms;
        if (probe->is_guess || other_family_reaches(cluster, probe, SEED_REFUSES)) continue;
        if (state == SEED_RESOLVING || state == SEED_CONNECTING || state == SEED_UNREACHABLE)
            return cluster->now_ms;
    }
    if (!is_none_resolved) return 0;
    if (cluster->options.member_name[0] != 0) return cluster->now_ms;
    return MIN(cluster->now_ms, formation->started_ms + UNRESOLVED_MS);
}

bool seeds_may_hide_member(const struct cluster *cluster)
{
    const struct seeds *seeds = &cluster->formation.seeds;
    ensure(formation_is_open(cluster));
    if (cluster->options.seed_count > 0 && seeds->tries == 0) return true;
    for (size_t i = 0; i < seeds->probe_count; i++) {
        enum seed_state state = seeds_state(cluster, &seeds->probes[i]);
        if (state == SEED_RESOLVING || state == SEED_LOOKUP_FAILED || state == SEED_CONNECTING)
            return true;
        if (state == SEED_NO_BUS || state == SEED_SILENT || state == SEED_OTHER_SECRET) return true;
    }
    return seeds_hold_named_node(cluster);
}
