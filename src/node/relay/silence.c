/* Since when the primary has been silent to this node's relay, and the verdict on that.
 *
 * Silence begins when a client has to wait, and ends with any byte on an open hop. All waiting
 * clients share it, so none has to find out anew that the primary is gone.
 *
 * Unlike the proxy, the relay keeps its open hops whatever the verdict. The primary cannot ping
 * such a hop, and would give jobs to one whose reset it has missed. TCP's timeouts end them. */
#include "node/relay/internal.h"

#include "node/relay/verdict.h"

void silence_review(struct node *node, bool is_awaited)
{
    struct silence *silence = &node->relay->silence;
    time_ms now_ms = node->clock.now_ms;
    if (is_awaited && silence->since_ms == 0) silence->since_ms = now_ms;
    /* When no client waits, stop timing the primary's silence, unless the primary was just judged
     * to be gone. A client that left early, as a load balancer's check does, is no evidence against
     * the primary, and an older verdict may no longer hold. */
    bool is_shown = silence->gone_ms != 0 && now_ms - silence->gone_ms <= VERDICT_LATE_MS;
    if (!is_awaited && !is_shown) silence_end(node->relay);
}

bool silence_ends_wait(struct node *node, const struct relayed *relayed, bool accepts)
{
    time_ms since_ms = node->relay->silence.since_ms;
    time_ms own_ms = node_waited_ms(node, relayed->since_ms);
    /* If the bus reports no fault of the primary, let each client try for a moment before it is
     * refused. Only an attempt to connect can show that such a primary is back. */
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
