/* The consensus leader fetches the other cluster's record and slot map, and commits what follows
 * from them. CLUSTER STANDBY CHECK asks the same question once, on any node. */
#include "base/memory.h"
#include "cluster/group_view.h"
#include "cluster/shared_view.h"
#include "engine/wait/deferred.h"
#include "node/bus/pending_orders.h"
#include "node/share/share.h"
#include "node/standby/internal.h"
#include <stdio.h>

#define FETCH_MS  1000
#define ANSWER_MS 4000
/* Slots move in many small steps, each of which would cost the standby two full syncs. */
#define STABLE_MS 10000
/* The two clusters of a new pair get their records one after the other, within this time. */
#define PAIRING_MS 5000

/* ---- answers ---- */

static void hang_up(struct node *node, struct site_question *question)
{
    struct link *link = node_link_find(node, question->connection);
    if (link != NULL) node_link_close(node, link);
    *question = (struct site_question){ .asked_ms = question->asked_ms };
}

static void print_check(const struct node *node, const struct site *other, struct buffer *line)
{
    struct buffer texts = { 0 };
    struct site own;
    own_site_describe(node, &own, &texts);
    bool is_same = own.pair.role != PAIR_NONE && node_id_equal(&own.pair.id, &other->pair.id);
    if (!is_same && own.unfit.size > 0)
        buffer_printf(line, "-ERR this cluster %.*s", (int)own.unfit.size, own.unfit.data);
    else if (!is_same && other->unfit.size > 0)
        buffer_printf(line, "-ERR the other cluster %.*s", (int)MIN(other->unfit.size, (size_t)200),
                      other->unfit.data);
    else if (!bytes_equal(own.databases, other->databases))
        buffer_append_text(line, "-ERR " SITE_OTHER_DATABASES);
    else
        buffer_printf(line, "+%.40s %s %llu %s", other->node.hex, pair_role_text(other->pair.role),
                      (unsigned long long)other->pair.generation, is_same ? "same" : "other");
    buffer_fini(&texts);
}

static void answer_check(struct node *node, const struct site_question *question,
                         const struct site *other, const char *why)
{
    struct session *session = engine_session_find(node->engine, question->session_id);
    if (session == NULL) return;
    struct buffer line = { 0 };
    if (why != NULL)
        buffer_printf(&line, "-ERR %s", why);
    else
        print_check(node, other, &line);
    buffer_append_byte(&line, '\0');
    engine_answer_part(node->engine, session, question->ticket, line.data);
    buffer_fini(&line);
}

static void note_contact(struct node *node, const char *why)
{
    char *error = node->standby->leader.error;
    struct event_node other = event_other_site(cluster_pair(node->cluster));
    if (why != NULL && error[0] == '\0')
        node_emit(node, EVENT_STANDBY_CONTACT_LOST, .node = other, .cause = why);
    if (why == NULL && error[0] != '\0') node_emit(node, EVENT_STANDBY_CONTACT_BACK, .node = other);
    (void)snprintf(error, SITE_REASON_SIZE, "%s", why != NULL ? why : "");
}

/* A standby that has no slot map yet takes the first one at once. */
static void take_slot_map(struct node *node, struct bytes map)
{
    struct standby *standby = node->standby;
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    if (metadata == NULL || map.size == 0) return;
    uint64_t digest = crc64(0, map);
    if (digest != standby->leader.slot_map) standby->leader.slot_map_ms = node->clock.now_ms;
    standby->leader.slot_map = digest;
    const struct shared_item *stored =
        shared_items_find(&metadata->shared.items, SHARED_OPTION, BYTES(SHARED_PAIR_SLOTS));
    bool is_stable = node->clock.now_ms - standby->leader.slot_map_ms >= STABLE_MS;
    if (stored == NULL || (is_stable && !bytes_equal(stored->value, map)))
        share_propose_pair(node, cluster_pair(node->cluster), map);
}

/* Returns how long this node has known that its cluster yields, or 0. */
static time_ms own_yielding_ms(const struct node *node)
{
    const struct standby *standby = node->standby;
    return standby->pair.role == PAIR_YIELDING ? node->clock.now_ms - standby->pair_ms : 0;
}

static void decide(struct node *node)
{
    struct standby *standby = node->standby;
    const struct pair_record *own = cluster_pair(node->cluster);
    struct pair_facts facts = {
        .other = standby->leader.other,
        .has_all_writes = own->role == PAIR_STANDBY && cluster_has_yielded_writes(node->cluster),
        .yielding_ms = node_waited_ms(node, standby->leader.other_ms),
        .unused_mark = prng_next(&node->prng) | 1,
    };
    if (STANDBY_PLANTS(node, PLANT_YIELD_TIMES_OUT) && own_yielding_ms(node) >= PAIR_SWITCH_MS)
        facts.other = (struct pair_record){ PAIR_STANDBY, 1, own->id, own->generation + 1 };
    struct pair_record next;
    if (pair_decide(own, &facts, &next) != PAIR_STAYS) share_propose_pair(node, &next, BYTES(""));
}

static void take_site(struct node *node, const struct site *site)
{
    struct standby *standby = node->standby;
    const struct pair_record *own = cluster_pair(node->cluster), *other = &site->pair;
    if (other->revision != standby->leader.other.revision)
        standby->leader.other_ms = node->clock.now_ms;
    standby->leader.other = *other;
    decide(node);
    if (own->role == PAIR_STANDBY && other->role == PAIR_ACTIVE &&
        other->generation == own->generation)
        take_slot_map(node, site->slot_map);
}

/* The other cluster may be unable to fetch this one's record, and would then stay a second writer
 * after a promotion, or never cancel a switch. So it is told, at most once for each fetch. */
static bool tell_if_outdated(struct node *node, struct site_question *question,
                             const struct site *site)
{
    struct pair_record next;
    question->tells_record =
        !question->tells_record &&
        pair_is_outdated(&site->pair, cluster_pair(node->cluster), own_yielding_ms(node), &next);
    if (!question->tells_record) return false;
    struct link *link = node_link_find(node, question->connection);
    ensure(link != NULL);
    buffer_clear(&link->input);
    own_site_tell(node, link);
    question->is_open = true;
    return true;
}

static bool is_being_paired(const struct node *node)
{
    const struct standby *standby = node->standby;
    return standby->pair.generation == 1 && standby->pair_ms != 0 &&
           node->clock.now_ms - standby->pair_ms < PAIRING_MS;
}

/* Ends a question, with either the other site's answer or the reason why there is none. */
static void conclude(struct node *node, struct site_question *question, const struct site *site,
                     const char *why)
{
    question->is_open = false;
    if (why == NULL && cluster_peer_find(node->cluster, &site->node) >= 0)
        why = "the other address leads to this same cluster";
    if (question->ticket != 0) {
        answer_check(node, question, site, why);
    } else {
        bool has_answered = why == NULL;
        if (has_answered) why = site_why_no_partner(cluster_pair(node->cluster), &site->pair);
        if (why == NULL || !has_answered || !is_being_paired(node)) note_contact(node, why);
        if (why == NULL) take_site(node, site);
        if (why == NULL && tell_if_outdated(node, question, site)) return;
        /* A node without a quorum may be cut off. The next connection may reach another one. */
        if (why == NULL && site->slot_map.size > 0) return;
    }
    hang_up(node, question);
}

/* ---- connections ---- */

static struct site_question *find_question(const struct node *node, const struct link *link)
{
    struct site_question *questions = node->standby->leader.questions;
    for (size_t i = 0; i < QUESTIONS_MAX; i++)
        if (questions[i].connection == link->number) return &questions[i];
    ensure_unreachable();
}

static void ask(struct node *node, struct site_question *question,
                const struct pair_record *address)
{
    struct link *link = node_link_find(node, question->connection);
    question->is_open = true;
    question->asked_ms = node->clock.now_ms;
    if (link != NULL) {
        buffer_clear(&link->input);
        own_site_ask(node, link, false, NULL);
        return;
    }
    link = node_link_connect(node, CONNECTION_SITE, address->host, address->port,
                             node->config->standby.tls);
    question->connection = link->number;
}

static void site_connected(struct node *node, struct link *link)
{
    link->is_up = true;
    own_site_ask(node, link, true, NULL);
}

static void site_received(struct node *node, struct link *link, struct bytes bytes)
{
    struct site site;
    char why[SITE_REASON_SIZE];
    buffer_append(&link->input, bytes);
    enum site_read result = site_read(buffer_bytes(&link->input), false, &site, why);
    if (result != SITE_INCOMPLETE)
        conclude(node, find_question(node, link), &site, result == SITE_READ ? NULL : why);
}

static void site_closed(struct node *node, struct link *link, enum close_cause cause)
{
    struct site_question *question = find_question(node, link);
    const char *why = cause == CLOSE_REFUSED
                          ? "the other address refuses the connection"
                          : "the connection failed: check the address, the network and standby-tls";
    char text[SITE_REASON_SIZE];
    if (link->tls_failure.size > 0) {
        (void)snprintf(text, sizeof(text), "the TLS handshake failed: %.*s",
                       (int)link->tls_failure.size, link->tls_failure.data);
        why = text;
    }
    node_link_release(node, link);
    question->connection = 0;
    if (question->is_open) conclude(node, question, NULL, why);
}

const struct connection_handler site_connections = {
    .kind = CONNECTION_SITE,
    .connected = site_connected,
    .received = site_received,
    .closed = site_closed,
};

/* ---- questions ---- */

void standby_run_check(struct call *call)
{
    struct node *node = node_of(call);
    struct pair_record address;
    if (!pair_parse_address(call_arg(call, 3), call_arg(call, 4), &address)) {
        reply_error(call, "ERR Invalid host or port");
        return;
    }
    for (size_t i = 1; i < QUESTIONS_MAX; i++) {
        struct site_question *question = &node->standby->leader.questions[i];
        if (question->is_open) continue;
        question->session_id = call->session->id;
        question->ticket = pending_order_ticket(node);
        call_defer_part(call, question->ticket);
        ask(node, question, &address);
        return;
    }
    reply_error(call, "TRYAGAIN Too many checks of another site are under way");
}

static bool is_leader_of_pair(const struct node *node)
{
    if (cluster_pair(node->cluster)->role == PAIR_NONE) return false;
    if (share_decides_pair_alone(node)) return true;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    return group.has_quorum && node_id_equal(&group.leader, cluster_peer_id(node->cluster, 0));
}

void standby_leader_review(struct node *node)
{
    struct standby *standby = node->standby;
    const struct pair_record *own = cluster_pair(node->cluster);
    struct site_question *questions = standby->leader.questions, *fetch = &questions[0];
    for (size_t i = 0; i < QUESTIONS_MAX; i++)
        if (questions[i].is_open && node_waited_ms(node, questions[i].asked_ms) >= ANSWER_MS)
            conclude(node, &questions[i], NULL,
                     "the other site does not answer: check the network and standby-tls");
    bool is_leader = is_leader_of_pair(node);
    uint64_t address = crc64(own->port, bytes_text(own->host));
    if (!is_leader || address != standby->leader.address) {
        hang_up(node, fetch);
        standby->leader.address = address;
        standby->leader.error[0] = '\0';
    }
    if (!is_leader) return;
    decide(node);
    /* Once the standby has taken over, its backlog fills until this cluster follows it. */
    bool is_urgent = own->role == PAIR_YIELDING && fetch->connection != 0;
    if (!fetch->is_open && (is_urgent || node->clock.now_ms - fetch->asked_ms >= FETCH_MS))
        ask(node, fetch, own);
}
