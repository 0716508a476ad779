/* Setting data aside: a node that its cluster has removed saves what it has loaded to a snapshot of
 * its own, which nothing loads or replaces.
 *
 * One snapshot holds what the RDB file and all parts of the AOF held, and no file that is in use is
 * renamed. It is written in the foreground, since such a node serves nobody. Until it is on disk
 * the core does not act on the removal, so a failure or a crash loses nothing. */
#include "node/bus/set_aside.h"

#include "node/core/events.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"
#include <stdio.h>

#define RETRY_MS 10000

struct set_aside {
    bool is_wanted;
    time_ms retry_ms;
    unsigned count;
};

static void set_aside_take_effect(struct node *node, const struct cluster_effect *effect)
{
    struct set_aside *aside = service_state(node, &set_aside_service);
    aside->is_wanted |= effect->type == CLUSTER_SET_ASIDE;
}

/* A node that keeps no data on disk must not begin to. */
static bool has_files(const struct node *node)
{
    return node->has_data_files || node->config->appendonly || node->config->save.count > 0;
}

static bool save(struct node *node)
{
    char name[sizeof("removed-18446744073709551615.rdb")];
    (void)snprintf(name, sizeof(name), "removed-%llu.rdb", (unsigned long long)node->clock.wall_ms);
    enum err err = snapshots_save_as(node, name);
    if (err)
        node_emit(node, EVENT_SET_ASIDE_FAILED, .name = bytes_text(name), .cause = err_text(err));
    else
        node_emit(node, EVENT_DATA_SET_ASIDE, .name = bytes_text(name));
    return !err;
}

static void set_aside_cron(struct node *node)
{
    struct set_aside *aside = service_state(node, &set_aside_service);
    if (!aside->is_wanted || node->clock.now_ms < aside->retry_ms) return;
    if (node_is_loading(node) || !node_keyspace_is_consistent(node)) return;
    aside->is_wanted = has_files(node) && !save(node);
    if (aside->is_wanted)
        aside->retry_ms = node->clock.now_ms + RETRY_MS;
    else
        aside->count++;
}

static void set_aside_add_facts(const struct node *node, struct cluster_facts *facts,
                                const struct cluster_facts *told)
{
    const struct set_aside *aside = service_state(node, &set_aside_service);
    ensure(told->set_aside_count <= aside->count);
    facts->set_aside_count = aside->count;
}

const struct service set_aside_service = {
    .name = "set_aside",
    .size = sizeof(struct set_aside),
    .take_effect = set_aside_take_effect,
    .turn[PHASE_CRON] = set_aside_cron,
    .add_facts = set_aside_add_facts,
};
