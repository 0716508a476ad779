/* Tracks which client waits for the outcome of which order to the cluster core. A number, the
 * ticket, identifies each order.
 *
 * A client that disconnects does not cancel its order, which may be committed already. The core
 * answers every order within ORDER_TIMEOUT_MS of starting on it, so nothing here needs a timer. */
#include "node/bus/pending_orders.h"

#include "base/memory.h"
#include "engine/wait/deferred.h"
#include "node/core/state.h"
#include <stdio.h>

struct pending_order {
    struct list_link link;
    uint64_t ticket;
    uint64_t session_id; /* the client that awaits the command's reply; 0: it has been answered */
    order_reply reply;   /* writes the client's reply; NULL: send the cluster core's answer text */
    /* Where to store the order's outcome if a service waits for it; borrowed. */
    struct cluster_answer *answer;
};

struct pending_orders {
    struct list orders; /* owned; the orders that await their outcome, oldest first */
    uint64_t last_ticket;
    /* Borrowed; receives the answer to the operator's command that is being passed to the cluster
     * core right now. NULL at other times. */
    struct cluster_answer *answer;
};

static struct pending_orders *pending_of(const struct node *node)
{
    return service_state(node, &pending_orders_service);
}

/* Only a client waits for the answer to an order. Replies to commands from the replication stream
 * or the AOF are discarded. */
static bool can_wait(const struct call *call)
{
    return call->session->kind == SESSION_CLIENT;
}

uint64_t pending_order_begin(struct call *call, struct cluster_answer *answer)
{
    if (!can_wait(call)) return 0;
    struct pending_orders *pending = pending_of(node_of(call));
    ensure(pending->answer == NULL);
    pending->answer = answer;
    return ++pending->last_ticket;
}

/* Returns the record of an order whose answer is still to come; else NULL. */
static struct pending_order *keep_if_pending(struct call *call)
{
    if (!can_wait(call)) return NULL;
    struct pending_orders *pending = pending_of(node_of(call));
    bool is_pending = pending->answer->is_pending;
    pending->answer = NULL;
    if (!is_pending) return NULL;
    struct pending_order *order = memory_alloc(sizeof(*order));
    *order =
        (struct pending_order){ .ticket = pending->last_ticket, .session_id = call->session->id };
    list_append(&pending->orders, &order->link);
    return order;
}

void pending_order_end(struct call *call)
{
    const struct pending_order *order = keep_if_pending(call);
    if (order != NULL) call_defer_part(call, order->ticket);
}

void pending_order_end_with(struct call *call, const struct cluster_answer *answer,
                            order_reply reply)
{
    struct pending_order *order = keep_if_pending(call);
    if (order != NULL && call_defer_reply(call)) {
        order->reply = reply;
        return;
    }
    if (order != NULL) order->session_id = 0;
    reply(node_of(call), call->writer, answer);
}

static void reply_deferred(struct node *node, struct session *session, order_reply reply,
                           const struct cluster_answer *answer)
{
    ensure(session->blocked.reason == BLOCK_HOST);
    session_unblock(node->engine, session);
    if (session->blocked.is_muted) return;
    reply(node, &session->writer, answer);
    session_has_output(node->engine, session);
}

uint64_t pending_order_ticket(struct node *node)
{
    ensure(pending_of(node)->answer == NULL);
    return ++pending_of(node)->last_ticket;
}

uint64_t pending_order_await(struct node *node, struct cluster_answer *answer)
{
    struct pending_order *order = memory_alloc(sizeof(*order));
    *order = (struct pending_order){ .ticket = pending_order_ticket(node), .answer = answer };
    *answer = (struct cluster_answer){ .is_pending = true };
    list_append(&pending_of(node)->orders, &order->link);
    return order->ticket;
}

static struct pending_order *find_order(struct pending_orders *pending, uint64_t ticket)
{
    LIST_EACH(&pending->orders, struct pending_order, order, link)
    {
        if (order->ticket == ticket) return order;
    }
    return NULL;
}

void pending_order_answer(struct node *node, uint64_t ticket, const struct cluster_answer *answer)
{
    if (ticket == 0) return;
    struct pending_orders *pending = pending_of(node);
    if (pending->answer != NULL && ticket == pending->last_ticket) {
        *pending->answer = *answer;
        pending->answer->is_pending = false;
        return;
    }
    struct pending_order *order = find_order(pending, ticket);
    ensure(order != NULL);
    if (order->answer != NULL) *order->answer = *answer;
    struct session *session =
        order->session_id != 0 ? engine_session_find(node->engine, order->session_id) : NULL;
    order_reply reply = order->reply;
    list_remove(&order->link);
    memory_free(order);
    if (session == NULL) return;
    if (reply != NULL) {
        reply_deferred(node, session, reply, answer);
        return;
    }
    char line[1 + sizeof(answer->text)];
    (void)snprintf(line, sizeof(line), "%c%s", answer->is_error ? '-' : '+', answer->text);
    engine_answer_part(node->engine, session, ticket, line);
}

static void pending_orders_create(struct node *node)
{
    list_init(&pending_of(node)->orders);
}

static void pending_orders_destroy(struct node *node)
{
    LIST_EACH(&pending_of(node)->orders, struct pending_order, order, link) memory_free(order);
}

const struct service pending_orders_service = {
    .name = "pending_orders",
    .size = sizeof(struct pending_orders),
    .create = pending_orders_create,
    .destroy = pending_orders_destroy,
};
