/* Adds the link to the other site to a node's statistics for the status page. */
#include "node/standby/stats.h"

#include "cluster/codec/stats.h"
#include "node/standby/standby.h"
#include <stdio.h>

_Static_assert(STANDBY_STATE_COUNT == STATS_STANDBY_STATES, "the states are sent on the bus");

static void standby_add_stats(const struct node *node, struct node_stats *stats)
{
    struct standby_view view;
    standby_look(node, &view);
    if (!view.is_paired) return;
    stats->has_standby = true;
    struct standby_stats *own = &stats->standby;
    own->state = (uint8_t)view.state;
    own->has_age = view.age_ms != STANDBY_AGE_UNKNOWN;
    own->age_ms = (uint64_t)MAX(view.age_ms, 0);
    (void)snprintf(own->obstacle, sizeof(own->obstacle), "%s", view.obstacle);
    (void)snprintf(own->contact_error, sizeof(own->contact_error), "%s", view.contact_error);
    /* A standby's primary runs the replica core, but the page must not show it as a replica. */
    if (view.state != STANDBY_NO_LINK) stats->stream = STREAM_NONE;
}

const struct service standby_stats_service = {
    .name = "standby_stats",
    .add_stats = standby_add_stats,
};
