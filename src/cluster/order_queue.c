/* The queue of orders that wait for a commit. An order that waits while the mode changes is carried
 * out by the rules of the new mode. */
#include "cluster/order_queue.h"

#include "base/error_text.h"
#include "cluster/group/group.h"
#include "cluster/orders.h"

#define LOOK_MS     5
#define PENDING_MAX 1024

struct queued_order {
    struct queued_order *next; /* owned; the next order in the queue */
    struct group_order pending;
};

struct order_queue {
    struct queued_order *first; /* owned; the oldest operator command in the queue */
    struct queued_order *last;
    unsigned count;
};

void order_queue_create(struct cluster *cluster)
{
    cluster->orders = memory_alloc_zero(sizeof(*cluster->orders));
}

static void remove_first(struct order_queue *queue)
{
    struct queued_order *first = queue->first;
    ensure(queue->count > 0);
    queue->first = first->next;
    queue->count--;
    memory_free(first);
}

void order_queue_destroy(struct cluster *cluster)
{
    while (cluster->orders->first != NULL) remove_first(cluster->orders);
    memory_free(cluster->orders);
}

/* Advances the first order in the queue. Returns true once `answer` holds its outcome. */
static bool step_first(struct cluster *cluster, struct cluster_answer *answer)
{
    struct group_order *pending = &cluster->orders->first->pending;
    order_confirm(answer, "OK");
    enum order_progress progress = group_order_step(cluster, pending, answer);
    if (progress == ORDER_IS_CLASSIC) local_order(cluster, &pending->order, answer);
    if (progress == ORDER_WAITS)
        cluster_deadline_set(cluster, DEADLINE_ORDER, cluster->now_ms + LOOK_MS);
    return progress != ORDER_WAITS;
}

void order_queue_take(struct cluster *cluster, const struct cluster_order *order,
                      struct cluster_answer *answer)
{
    struct order_queue *queue = cluster->orders;
    if (group_refuses_order(cluster, order, answer)) return;
    if (!group_takes_order(cluster, order)) {
        local_order(cluster, order, answer);
        return;
    }
    if (queue->count == PENDING_MAX) {
        order_refuse(answer, error_many_orders);
        return;
    }
    struct queued_order *queued = memory_alloc_zero(sizeof(*queued));
    queued->pending.order = *order;
    queued->pending.came_in_group = cluster->mode->kind == MODE_CONSENSUS;
    if (order->slots != NULL) queued->pending.slots = *order->slots;
    queued->pending.order.slots = &queued->pending.slots;
    *(queue->count++ == 0 ? &queue->first : &queue->last->next) = queued;
    queue->last = queued;
    if (queue->first == queued && step_first(cluster, answer))
        remove_first(queue);
    else
        answer->is_pending = true;
}

void order_queue_on_deadline(struct cluster *cluster)
{
    struct order_queue *queue = cluster->orders;
    struct cluster_answer answer = { 0 };
    while (queue->first != NULL && step_first(cluster, &answer)) {
        /* Emit CLUSTER_CHANGED before the answer to the order, so that the client's next command
         * sees what the order has changed. */
        if (cluster->changed) effects_add(cluster, CLUSTER_CHANGED);
        struct cluster_effect *effect = effects_add(cluster, CLUSTER_ANSWER);
        effect->needs_save = false;
        effect->ticket = queue->first->pending.order.ticket;
        effect->answer = memory_alloc(sizeof(answer));
        *effect->answer = answer;
        remove_first(queue);
    }
}
