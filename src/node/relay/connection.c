/* One client of the relay: its state, and the flow of bytes between its two connections.
 *
 * The relay never parses these bytes. What it has read from one side is queued for the other, and
 * while that queue is long it reads no more, so TCP slows the sender. A queue holds QUEUED_FULL and
 * what the loop had already read by then. */
#include "node/relay/internal.h"

#include "base/memory.h"
#include "node/core/effects.h"

/* The relay stops reading from one side when this many bytes are queued for the other. The limit
 * holds two full socket reads, so it is never reached while the receiver keeps up. */
#define QUEUED_FULL    (128 * KIB)
#define QUEUED_LOW     (32 * KIB)
#define WARN_PERIOD_MS 10000

#define STATE(name) (1u << RELAYED_##name)

/* The allowed state changes of a relayed connection. Every state may also become CLOSING. */
static const unsigned may_become[RELAYED_STATE_COUNT] = {
    [RELAYED_SILENT] = STATE(WAITING),
    [RELAYED_WAITING] = STATE(CONNECTING) | STATE(SERVED),
    [RELAYED_CONNECTING] = STATE(INTRODUCED) | STATE(WAITING),
    [RELAYED_INTRODUCED] = STATE(OPEN) | STATE(WAITING),
    [RELAYED_OPEN] = STATE(DRAINING),
    [RELAYED_ARRIVING] = STATE(CHALLENGED) | STATE(WAITING),
    [RELAYED_CHALLENGED] = STATE(ADMITTED),
    [RELAYED_ADMITTED] = STATE(SERVED),
    [RELAYED_SERVED] = STATE(WATCHED),
};

static void enter(struct relay *relay, struct relayed *relayed, enum relayed_state state)
{
    relayed->state = state;
    list_append(&relay->states[state], &relayed->in_state);
    relay->counts[state]++;
}

static void leave(struct relay *relay, struct relayed *relayed)
{
    list_remove(&relayed->in_state);
    relay->counts[relayed->state]--;
}

struct relayed *relayed_create(struct node *node, struct link *client, enum relayed_state state)
{
    ensure(client->kind == CONNECTION_RELAYED && client->relayed == NULL);
    struct relayed *relayed = client->relayed = memory_alloc_zero(sizeof(*relayed));
    relayed->client = client;
    relayed->since_ms = node->clock.now_ms;
    list_link_init(&relayed->in_held);
    list_link_init(&relayed->in_asked);
    enter(node->relay, relayed, state);
    return relayed;
}

void relayed_destroy(struct node *node, struct relayed *relayed)
{
    leave(node->relay, relayed);
    list_remove(&relayed->in_held);
    list_remove(&relayed->in_asked);
    buffer_fini(&relayed->early);
    buffer_fini(&relayed->users);
    memory_free(relayed);
}

void relayed_move(struct node *node, struct relayed *relayed, enum relayed_state state)
{
    ensure((may_become[relayed->state] | STATE(CLOSING)) & 1u << state);
    leave(node->relay, relayed);
    enter(node->relay, relayed, state);
}

/* ---- the flow ------------------------------------------------------------------------------ */

static void hold(struct node *node, struct relayed *relayed, struct link *link)
{
    if (link->is_held) return;
    link->is_held = true;
    node_add_effect(node, NODE_HOLD)->connection = link->number;
    if (!list_link_is_in(&relayed->in_held)) list_append(&node->relay->held, &relayed->in_held);
}

void relayed_read_again(struct node *node, struct link *link)
{
    if (!link->is_held) return;
    link->is_held = false;
    node_add_effect(node, NODE_UNHOLD)->connection = link->number;
}

void relayed_pass(struct node *node, struct relayed *relayed, struct link *to, struct bytes bytes)
{
    bool is_request = to == relayed->hop;
    *(is_request ? &node->traffic.relay_to_primary : &node->traffic.relay_to_clients) += bytes.size;
    if (!is_request) relayed->progress_ms = node->clock.now_ms;
    output_append(&to->output, bytes);
    node_link_wants_send(node, to);
    if (to->output.size >= QUEUED_FULL)
        hold(node, relayed, is_request ? relayed->client : relayed->hop);
}

void relayed_keep(struct node *node, struct relayed *relayed, struct bytes bytes)
{
    buffer_append(&relayed->early, bytes);
    if (relayed->early.size >= QUEUED_FULL) hold(node, relayed, relayed->client);
}

static bool is_drained(const struct relayed *relayed, const struct link *from,
                       const struct link *to)
{
    bool is_passing = relayed->state == RELAYED_OPEN || relayed->state == RELAYED_DRAINING;
    return is_passing && from->is_held && to->output.size < QUEUED_LOW;
}

bool relayed_any_drained(const struct node *node)
{
    LIST_EACH(&node->relay->held, struct relayed, relayed, in_held)
    {
        if (is_drained(relayed, relayed->client, relayed->hop)) return true;
        if (is_drained(relayed, relayed->hop, relayed->client)) return true;
    }
    return false;
}

void relayed_resume_drained(struct node *node)
{
    LIST_EACH(&node->relay->held, struct relayed, relayed, in_held)
    {
        struct link *client = relayed->client, *hop = relayed->hop;
        if (is_drained(relayed, client, hop)) relayed_read_again(node, client);
        if (is_drained(relayed, hop, client)) {
            relayed_read_again(node, hop);
            relayed_drop_probe(node, relayed);
        }
        if (!client->is_held && (hop == NULL || !hop->is_held)) list_remove(&relayed->in_held);
    }
}

/* ---- the end ------------------------------------------------------------------------------- */

void relayed_drop_hop(struct node *node, struct relayed *relayed)
{
    if (relayed->hop != NULL) node_link_close(node, relayed->hop);
    relayed->hop = NULL;
}

void relayed_drop_probe(struct node *node, struct relayed *relayed)
{
    if (relayed->probe == NULL) return;
    node_link_close(node, relayed->probe);
    relayed->probe = NULL;
    node->relay->probe_count--;
}

void relayed_abort(struct node *node, struct relayed *relayed)
{
    relayed_drop_probe(node, relayed);
    relayed_drop_hop(node, relayed);
    if (relayed->client != NULL) node_link_close(node, relayed->client);
    relayed_destroy(node, relayed);
}

void relayed_close(struct node *node, struct relayed *relayed)
{
    ensure(relayed->state != RELAYED_SERVED && relayed->state != RELAYED_WATCHED);
    relayed_drop_probe(node, relayed);
    /* If the client has disconnected, keep the connection to the primary for now, so that the
     * requests it has already sent still run, as they would on the client port. */
    bool has_requests = relayed->state == RELAYED_OPEN || relayed->state == RELAYED_CLOSING;
    if (!has_requests || relayed->client != NULL) relayed_drop_hop(node, relayed);
    struct link *rest = relayed->client != NULL ? relayed->client : relayed->hop;
    if (rest == NULL) {
        relayed_destroy(node, relayed);
        return;
    }
    relayed_move(node, relayed, RELAYED_CLOSING);
    relayed->progress_ms = node->clock.now_ms;
    list_remove(&relayed->in_held);
    buffer_fini(&relayed->early);
    /* The connection closes once its output is sent, but its peer may read nothing until it has
     * sent all its own data. To avoid a deadlock, resume reading and discard the input. */
    relayed_read_again(node, rest);
    node_link_close_flushed(node, rest);
}

void relayed_refuse(struct node *node, struct relayed *relayed, const char *code,
                    struct bytes reason)
{
    struct output *output = &relayed->client->output;
    output_append(output, BYTES("-"));
    output_append(output, bytes_text(code));
    output_append(output, reason);
    output_append(output, BYTES("\r\n"));
    relayed_close(node, relayed);
}

void relayed_lose(struct node *node, struct link *link)
{
    struct relayed *relayed = link->relayed;
    *(link == relayed->client ? &relayed->client : &relayed->hop) = NULL;
    node_link_release(node, link);
    relayed_close(node, relayed);
}

bool relay_may_warn(struct node *node)
{
    struct relay *relay = node->relay;
    if (relay->warned_ms != 0 && node->clock.now_ms - relay->warned_ms < WARN_PERIOD_MS)
        return false;
    relay->warned_ms = node->clock.now_ms;
    return true;
}
