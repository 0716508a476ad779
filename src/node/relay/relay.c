/* The relay service: finds a primary for each connection of primary-port, and closes the
 * connections of a primary that has been replaced.
 *
 * The relay does not know where a request ends, and need not. A former primary that runs closes its
 * connections itself, between two requests and behind their replies. So the relay only stops
 * passing requests to it, and waits for that. It closes at once if the former primary does not
 * answer on the bus. */
#include "node/relay/relay.h"

#include "base/error_text.h"
#include "base/log.h"
#include "node/auth/login.h"
#include "node/core/effects.h"
#include "node/relay/internal.h"
#include "node/relay/verdict.h"

/* How often the relay rechecks clients that wait for a primary. It must poll, because no event
 * tells it that the primary is usable again or that a retry is due. */
#define POLL_MS 10
/* A relayed connection to a former primary is closed after this long without bytes from it. That
 * node then has no replies left to send, or is frozen. */
#define DRAIN_MS 1000
/* A waiting client that half-closes its connection within this time after its requests still wants
 * the replies. A client that does so later has given up. */
#define HALF_CLOSE_MS 100

#define EACH_IN(state) LIST_EACH(&node->relay->states[state], struct relayed, relayed, in_state)

/* ---- connections of primary-port ----------------------------------------------------------- */

static void begin_waiting(struct node *node, struct relayed *relayed)
{
    relayed->since_ms = node->clock.now_ms;
    relayed_move(node, relayed, RELAYED_WAITING);
}

static void relay_accepted(struct node *node, struct link *link)
{
    struct relayed *relayed = relayed_create(node, link, RELAYED_SILENT);
    if (clients_exceed_limit(node, 0)) {
        node->traffic.connections_rejected++;
        node->traffic.relay_failures++;
        relayed_refuse(node, relayed, "ERR ", BYTES("max number of clients reached"));
    } else if (node->config->tls_port == 0) {
        begin_waiting(node, relayed);
    }
}

static void relay_secured(struct node *node, struct link *link, struct bytes names)
{
    struct relayed *relayed = link->relayed;
    if (relayed->state != RELAYED_SILENT) return;
    relayed->user_field = node->config->tls_auth_clients_user;
    buffer_append(&relayed->users, names);
    begin_waiting(node, relayed);
}

static void relay_received(struct node *node, struct link *link, struct bytes bytes)
{
    struct relayed *relayed = link->relayed;
    if (relayed == NULL || relayed->state >= RELAYED_ARRIVING) {
        arrival_received(node, link, bytes);
    } else if (relayed->state == RELAYED_OPEN) {
        relayed_pass(node, relayed, relayed->hop, bytes);
    } else if (relayed->state != RELAYED_DRAINING) {
        if (relayed->state == RELAYED_SILENT) begin_waiting(node, relayed);
        relayed_keep(node, relayed, bytes);
    }
}

static bool has_waited(const struct node *node, const struct relayed *relayed, time_ms duration_ms)
{
    return node_waited_ms(node, relayed->since_ms) >= duration_ms;
}

/* Handles a client that has closed its sending side. If it does so at once, as `echo SET a 1 | nc
 * ...` does, it still waits for the reply. If it does so after a wait for the primary, it has given
 * up and may repeat its requests elsewhere. The waiting requests are then dropped, so that they
 * cannot run after the repeated ones. */
static void relay_ended(struct node *node, struct link *link)
{
    struct relayed *relayed = link->relayed;
    if (relayed->has_ended) return;
    relayed->has_ended = true;
    if (relayed->state == RELAYED_OPEN)
        node_add_effect(node, NODE_END_OUTPUT)->connection = relayed->hop->number;
    else if (relayed->state == RELAYED_DRAINING || relayed->state == RELAYED_CLOSING)
        return;
    else if (relayed->state >= RELAYED_ARRIVING || relayed->early.size == 0 ||
             node->clock.now_ms - relayed->since_ms >= HALF_CLOSE_MS)
        relayed_close(node, relayed);
}

static void relay_closed(struct node *node, struct link *link, enum close_cause cause)
{
    relayed_lose(node, link);
}

/* ---- finding the primary ------------------------------------------------------------------- */

static void serve_here(struct node *node, struct relayed *relayed)
{
    struct link *link = relayed->client;
    bool is_relayed = relayed->state == RELAYED_ADMITTED;
    bool is_greeted = is_relayed && !relayed->is_of_proxy;
    relayed_move(node, relayed, RELAYED_SERVED);
    silence_end(node->relay);
    if (is_greeted) node_add_effect(node, NODE_WATCH_PATH)->connection = link->number;
    relayed_read_again(node, link);
    list_remove(&relayed->in_held);
    relayed->served = link->number;
    relayed->client = NULL;
    link->relayed = NULL;
    link->watched = node_id_is_none(&relayed->member) ? NULL : relayed;
    struct primary_client client = { .greeting = is_greeted ? RELAY_ACCEPTED : BYTES_EMPTY,
                                     .users = buffer_bytes(&relayed->users),
                                     .is_relayed = is_relayed,
                                     .has_remote_hop = relayed->has_remote_hop };
    clients_adopt(node, link, &client);
    if (relayed->early.size > 0)
        node->services.connections[link->kind]->received(node, link, buffer_bytes(&relayed->early));
}

struct session *relay_take_hop(struct node *node, enum hop_trust *trust)
{
    if (node->relay->counts[RELAYED_ADMITTED] == 0 || config_hides_cluster(node->config))
        return NULL;
    EACH_IN(RELAYED_ADMITTED)
    {
        struct link *link = relayed->client;
        /* Skip this connection until the event loop reports that its pending output, the
         * handshake's challenge, has been sent. */
        if (link->output.size > 0 || !relayed->is_of_proxy) continue;
        *trust = relayed->trust;
        serve_here(node, relayed);
        return link->session;
    }
    return NULL;
}

/* Completes the hand-over of clients from the relay to this node's engine. Call it after the engine
 * has taken the input that the relay had buffered for them. */
static void settle_served(struct node *node)
{
    EACH_IN(RELAYED_SERVED)
    {
        struct link *link = node_link_find(node, relayed->served);
        if (link != NULL && relayed->has_ended)
            node->services.connections[link->kind]->ended(node, link);
        if (node_id_is_none(&relayed->member)) {
            relayed_destroy(node, relayed);
            continue;
        }
        buffer_fini(&relayed->users);
        relayed_move(node, relayed, RELAYED_WATCHED);
    }
}

static void give_up(struct node *node, struct relayed *relayed, const char *why)
{
    if (relayed->state != RELAYED_ADMITTED) node->traffic.relay_failures++;
    if (relay_may_warn(node))
        log_warning("A client of primary-port has waited for the primary in vain: %s", why);
    relayed_refuse(node, relayed, error_no_primary, bytes_text(why));
}

static void place_waiting(struct node *node, const struct shard_primary *primary)
{
    if (node->relay->counts[RELAYED_WAITING] == 0) return;
    const char *why_not = primary->doubt;
    if (why_not == NULL && !primary->is_myself) {
        if (node->is_stopping)
            why_not = "this node is stopping";
        else if (login_find_key(node, &primary->peer.id, &node->relay->asked_ms) == NULL)
            why_not = "this node and the primary have not proved the same cluster-secret, "
                      "requirepass or primaryauth, or the primary is too busy to answer";
    }
    bool is_in_other_mode =
        primary->doubt == NULL && !primary->is_myself && !primary->peer.standalone.is_present;
    if (is_in_other_mode) why_not = "the primary does not have cluster-client-mode standalone";
    EACH_IN(RELAYED_WAITING)
    {
        bool is_first = !node_id_equal(&relayed->primary, &primary->peer.id);
        if (why_not == NULL && primary->is_myself)
            serve_here(node, relayed);
        else if (why_not == NULL && is_first)
            hop_open(node, relayed, &primary->peer);
        else if (silence_ends_wait(node, relayed, false))
            give_up(node, relayed, why_not != NULL ? why_not : relayed->why);
        else if (why_not == NULL && node->clock.now_ms >= relayed->retry_ms)
            hop_open(node, relayed, &primary->peer);
    }
}

/* Serves the clients that relays have passed to this node, or lets them wait a while: a relay may
 * know of a promotion before the new primary serves. */
static void place_admitted(struct node *node, const struct shard_primary *primary)
{
    const char *doubt = primary->is_myself ? primary->doubt : "the relay knows a former primary";
    EACH_IN(RELAYED_ADMITTED)
    {
        const char *why_not = arrival_why_orphaned(node, relayed);
        if (doubt != NULL) why_not = doubt;
        if (why_not == NULL && relayed->client->output.size == 0)
            serve_here(node, relayed);
        else if (has_waited(node, relayed, RELAY_WAIT_MS))
            give_up(node, relayed, why_not != NULL ? why_not : "the relay does not read");
    }
}

static void check_attempts(struct node *node, const struct shard_primary *primary,
                           enum relayed_state state)
{
    static const char why_slow[] = "the primary does not answer the relay";
    EACH_IN(state)
    {
        bool is_busy = primary->doubt == NULL && relayed->hop->is_up;
        if (!node_id_equal(&relayed->primary, &primary->peer.id))
            hop_try_later(node, relayed, BYTES("the primary has changed"));
        else if (silence_ends_wait(node, relayed, is_busy))
            give_up(node, relayed, primary->doubt != NULL ? primary->doubt : why_slow);
    }
}

/* ---- a primary is replaced ----------------------------------------------------------------- */

static void drain_open(struct node *node)
{
    EACH_IN(RELAYED_OPEN)
    {
        relayed_move(node, relayed, RELAYED_DRAINING);
        relayed->since_ms = node->clock.now_ms;
        node_add_effect(node, NODE_END_OUTPUT)->connection = relayed->hop->number;
        /* Resume reading the client's requests, which are discarded from now on: the client might
         * not read its replies until it has sent all its requests. */
        relayed_read_again(node, relayed->client);
    }
}

/* Closes the clients of primary-port whose commands run on this node. They still get their pending
 * replies, but their requests that have not begun never run. */
static void close_served(struct node *node)
{
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        if (link->number != 0 && link->session != NULL && link->wants_primary)
            session_close(node->engine, link->session, SESSION_CLOSES_FLUSHED);
    }
}

static bool is_failing(const struct node *node, const struct node_id *id)
{
    ptrdiff_t index = cluster_peer_find(node->cluster, id);
    return index < 0 || cluster_peer_flags(node->cluster, (size_t)index) & (NODE_PFAIL | NODE_FAIL);
}

static void check_draining(struct node *node)
{
    EACH_IN(RELAYED_DRAINING)
    {
        if (relayed->hop->is_held) relayed->since_ms = node->clock.now_ms;
        if (has_waited(node, relayed, DRAIN_MS) || is_failing(node, &relayed->primary))
            relayed_close(node, relayed);
    }
}

/* Returns true if the primary is another node or another process than before. The process matters
 * because a primary whose host reboots quickly is never replaced, and has not closed its old
 * connections. */
static bool note_process(struct relay *relay, const struct shard_primary *primary)
{
    const struct node_id *run_id = &primary->peer.standalone.run_id;
    bool has_changed = !node_id_equal(&relay->primary, &primary->peer.id);
    if (!node_id_is_none(run_id) && !node_id_is_none(&relay->run_id))
        has_changed |= !node_id_equal(run_id, &relay->run_id);
    if (has_changed || !node_id_is_none(run_id)) relay->run_id = *run_id;
    relay->primary = primary->peer.id;
    return has_changed;
}

/* Closes the clients of primary-port when the shard's primary changes. A node that is cut off never
 * hears of such a change. So it also closes them when it has long been unsure of the primary, and
 * they can try another node. */
static void follow_primary(struct node *node, const struct shard_primary *primary)
{
    struct relay *relay = node->relay;
    time_ms now_ms = node->clock.now_ms;
    bool has_changed = note_process(relay, primary);
    /* The relay measures how long the primary has not answered. Reset that timer if the primary has
     * changed, is reachable on the bus again, or has just begun a new outage. */
    bool is_back = primary->doubt == NULL && relay->doubted_ms != 0;
    bool is_new_fault =
        primary->doubt != NULL && relay->doubted_ms == 0 && relay->silence.gone_ms != 0;
    if (has_changed || is_back || is_new_fault) silence_end(relay);
    if (primary->doubt == NULL || has_changed) relay->doubted_ms = 0;
    if (primary->doubt != NULL && relay->doubted_ms == 0) relay->doubted_ms = now_ms;
    bool is_lost = primary->doubt != NULL && now_ms - relay->doubted_ms >= RELAY_WAIT_MS;
    if (is_lost) relay->doubted_ms = now_ms;
    if (has_changed || is_lost) close_served(node);
    if (has_changed || is_lost || node->is_stopping) drain_open(node);
}

/* ---- a standby's links, in cluster client mode --------------------------------------------- */

static void place_by_slot(struct node *node, struct relayed *relayed)
{
    ptrdiff_t index = cluster_slot_owners(node->cluster)[relayed->slot];
    struct cluster_peer_view owner;
    cluster_peer_view(node->cluster, (size_t)MAX(index, 0), &owner);
    const char *why = relayed->why[0] != '\0' ? relayed->why : "the primary does not answer";
    if (index == 0)
        serve_here(node, relayed);
    else if (has_waited(node, relayed, RELAY_WAIT_MS))
        relayed_refuse(node, relayed, RELAY_AGAIN, bytes_text(why));
    else if (index > 0 && node->clock.now_ms >= relayed->retry_ms &&
             login_find_key(node, &owner.id, &node->relay->asked_ms) != NULL)
        hop_open(node, relayed, &owner);
}

/* A standby checks whom it has reached, and resumes wherever a link ends. So these connections need
 * none of the care that a client's requests do. */
static void place_standby_links(struct node *node)
{
    EACH_IN(RELAYED_WAITING) place_by_slot(node, relayed);
    EACH_IN(RELAYED_ADMITTED)
    if (!relayed->is_of_proxy && relayed->client->output.size == 0) serve_here(node, relayed);
    for (int state = RELAYED_CONNECTING; state <= RELAYED_OPEN; state++) {
        EACH_IN(state)
        {
            ptrdiff_t index = cluster_peer_find(node->cluster, &relayed->primary);
            bool is_late = state != RELAYED_OPEN && has_waited(node, relayed, RELAY_WAIT_MS);
            if (is_late || node->is_stopping ||
                index != cluster_slot_owners(node->cluster)[relayed->slot])
                relayed_abort(node, relayed);
        }
    }
}

/* ---- the service --------------------------------------------------------------------------- */

/* Whether any relayed client needs polling: one in RELAYED_WAITING or RELAYED_ADMITTED. The other
 * states end by an input, or by a timeout that the cron notices. */
static bool has_unplaced(const struct relay *relay)
{
    return relay->counts[RELAYED_WAITING] + relay->counts[RELAYED_ADMITTED] > 0;
}

static void relay_turn(struct node *node)
{
    struct relay *relay = node->relay;
    bool is_due = relay->is_due || node->is_stopping;
    if (!list_is_empty(&relay->held)) relayed_resume_drained(node);
    if (!is_due && !has_unplaced(relay)) return;
    relay->is_due = false;
    if (is_due) arrival_close_orphans(node);
    if (!config_hides_cluster(node->config)) {
        place_standby_links(node);
        return;
    }
    struct shard_primary primary;
    shard_primary_find(node, &primary);
    follow_primary(node, &primary);
    silence_review(node, relay_look(node).waiting_count > 0);
    check_draining(node);
    check_attempts(node, &primary, RELAYED_CONNECTING);
    check_attempts(node, &primary, RELAYED_INTRODUCED);
    place_waiting(node, &primary);
    place_admitted(node, &primary);
}

static void relay_note_change(struct node *node)
{
    struct relay_view view = relay_look(node);
    node->relay->is_due = config_hides_cluster(node->config) ||
                          node->relay->counts[RELAYED_WATCHED] > 0 ||
                          view.relayed_count + view.waiting_count > 0;
}

static void close_overdue(struct node *node, enum relayed_state state, time_ms timeout_ms)
{
    EACH_IN(state)
    {
        /* The list is ordered by age, so the first client that is not overdue ends the search. */
        if (!has_waited(node, relayed, timeout_ms)) return;
        relayed_close(node, relayed);
    }
}

static void relay_cron(struct node *node)
{
    relay_note_change(node);
    if (node->links.relay_count == 0) return;
    if (node->config->timeout_s > 0)
        close_overdue(node, RELAYED_SILENT, node->config->timeout_s * 1000);
    close_overdue(node, RELAYED_ARRIVING, RELAY_WAIT_MS);
    close_overdue(node, RELAYED_CHALLENGED, VERDICT_BUSY_MS);
    if (!config_hides_cluster(node->config)) close_overdue(node, RELAYED_ADMITTED, RELAY_WAIT_MS);
    relay_check_stalled(node);
}

static time_ms relay_deadline(const struct node *node)
{
    const struct relay *relay = node->relay;
    if (relay->is_due || (!list_is_empty(&relay->held) && relayed_any_drained(node)))
        return node->clock.now_ms;
    time_ms poll_ms = has_unplaced(relay) ? node->clock.now_ms + POLL_MS : TIME_NEVER;
    return MIN(poll_ms, elements_deadline(node));
}

struct relay_view relay_look(const struct node *node)
{
    const struct relay *relay = node->relay;
    return (struct relay_view){
        .relayed_count = relay->counts[RELAYED_OPEN] + relay->counts[RELAYED_DRAINING],
        .waiting_count = relay->counts[RELAYED_WAITING] + relay->counts[RELAYED_CONNECTING] +
                         relay->counts[RELAYED_INTRODUCED] + relay->counts[RELAYED_ADMITTED],
    };
}

bool relay_delays_stop(const struct node *node)
{
    return relay_look(node).relayed_count + node->relay->counts[RELAYED_CLOSING] > 0;
}

static void relay_create(struct node *node)
{
    for (int state = 0; state < RELAYED_STATE_COUNT; state++)
        list_init(&node->relay->states[state]);
    list_init(&node->relay->held);
    list_init(&node->relay->asked);
}

static void relay_destroy(struct node *node)
{
    for (int state = 0; state < RELAYED_STATE_COUNT; state++)
        EACH_IN(state) relayed_destroy(node, relayed);
}

static const struct connection_handler relayed_connections = {
    .kind = CONNECTION_RELAYED,
    .accepted = relay_accepted,
    .secured = relay_secured,
    .received = relay_received,
    .ended = relay_ended,
    .closed = relay_closed,
};

const struct service relay_service = {
    .name = "relay",
    SERVICE_FIELD(relay),
    .create = relay_create,
    .destroy = relay_destroy,
    .turn[PHASE_TIMERS] = elements_turn,
    .turn[PHASE_CRON] = relay_cron,
    .turn[PHASE_CLIENTS] = relay_turn,
    .turn[PHASE_AFTER_CLIENTS] = settle_served,
    .deadline = relay_deadline,
    .role_changed = relay_note_change,
    .connections = &relayed_connections,
};
