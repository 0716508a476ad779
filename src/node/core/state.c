/* Small facts about the node that many of its files ask for. */
#include "node/core/state.h"

#include "engine/coroutine.h"
#include "repl/replica.h"

struct engine_clock node_engine_clock(const struct node *node)
{
    return (struct engine_clock){ .now_ms = node->clock.now_ms,
                                  .wall_ms = node->clock.wall_ms,
                                  .rest_us = node->clock.rest_us };
}

time_ms node_waited_ms(const struct node *node, time_ms since_ms)
{
    return pauses_running_ms(&node->pauses, since_ms, node->clock.now_ms);
}

time_ms node_wait_ends_ms(const struct node *node, time_ms since_ms, time_ms timeout_ms)
{
    /* Not by the node's clock, which may be in a pause that the next turn will leave out. */
    time_ms turn_ms = MAX(node->pauses.turn_ms, since_ms);
    return turn_ms + timeout_ms - pauses_running_ms(&node->pauses, since_ms, turn_ms);
}

bool node_is_replica(const struct node *node)
{
    return !replica_is_idle(node->replica);
}

bool node_is_loading(const struct node *node)
{
    return node->load_stage != LOAD_OVER;
}

bool node_is_offloaded(const struct node *node)
{
    return node->load_stage == LOAD_FULL_SYNC || node->load_stage == LOAD_OLD_DATA;
}

bool node_is_starting(const struct node *node)
{
    return node_is_loading(node) && !node_is_offloaded(node);
}

bool stop_wants_save(const struct node *node)
{
    if (node_is_loading(node)) return false; /* half of the data must not replace all of it */
    if (node->stop.kind == STOP_NOSAVE) return false;
    return node->stop.kind == STOP_SAVE || node->config->save.count > 0;
}

bool node_has_keys(const struct node *node)
{
    return !keyspace_is_empty(node->keyspace);
}

bool node_keyspace_is_consistent(const struct node *node)
{
    return !coroutine_is_unfinished(engine_coroutine(node->engine)) && !node_is_offloaded(node);
}
