/* Tracks how long the primary has not answered this node's relay, and judges whether it is gone.
 *
 * The silence begins when a client has to wait, and ends with any byte on an open connection to the
 * primary. All waiting clients share one timer, so none has to find out anew that the primary is
 * gone.
 *
 * Unlike the proxy, the relay keeps its open connections to a silent primary, until the cluster
 * doubts or replaces it (relay.c), or TCP gives up. The primary cannot ping such a connection. If
 * it missed the connection's reset, it would hand queued jobs to a blocked client that is gone. */
#include "node/relay/internal.h"

#include "node/relay/verdict.h"

void silence_review(struct node *node, bool is_awaited)
{
    struct silence *silence = &node->relay->silence;
    time_ms now_ms = node->clock.now_ms;
    if (is_awaited && silence->since_ms == 0) silence->since_ms = now_ms;
    /* When no client waits for the primary, stop timing its silence, unless it was just judged to
     * be gone. A client that left early, as a load balancer's check does, does not show that the
     * primary has failed. And a primary that was judged gone longer ago may be back. */
    bool is_shown = silence->gone_ms != 0 && now_ms - silence->gone_ms <= VERDICT_LATE_MS;
    if (!is_awaited && !is_shown) silence_end(node->relay);
}

bool silence_ends_wait(struct node *node, const struct relayed *relayed, bool accepts)
{
    time_ms since_ms = node->relay->silence.since_ms;
    time_ms own_ms = node_waited_ms(node, relayed->since_ms);
    /* If the primary is silent towards the relay but looks healthy on the bus, only a new
     * connection attempt can show that it is back. So let each client try for a moment before it is
     * refused. */
    if (node->relay->doubted_ms == 0 && own_ms < VERDICT_LATE_MS) return false;
    struct verdict_facts facts = {
        .silent_ms = MAX(own_ms, since_ms == 0 ? 0 : node_waited_ms(node, since_ms)),
        .timeout_ms = RELAY_WAIT_MS,
        .accepts = accepts,
    };
    if (verdict_decide(&facts) != VERDICT_GONE) return false;
    node->relay->silence.gone_ms = node->clock.now_ms;
    return true;
}
