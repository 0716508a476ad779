/* cluster-sync-copies and cluster-sync-default never fall without a command: neither by a file, nor
 * with the metadata or the group (cluster/group/sync_settings.h). */
#include "cluster/consensus/in_sync_set.h"
#include "engine/wait/synchronous.h"
#include "node/bus/nodes_conf.h"
#include "node/core/events.h"
#include "node/share/internal.h"

const char *const sync_options[SYNC_OPTION_COUNT] = { SHARED_SYNC_COPIES, SHARED_SYNC_DEFAULT };

static struct sync_settings of_config(const struct config *config)
{
    return (struct sync_settings){ (unsigned)config->synchronous.copies,
                                   config->synchronous.is_default };
}

static struct sync_settings of_items(const struct shared_items *items)
{
    return (struct sync_settings){ shared_sync_copies(items), shared_sync_default(items) };
}

static bool is_weaker(struct sync_settings one, struct sync_settings other, struct bytes setting)
{
    if (bytes_equal(setting, BYTES(SHARED_SYNC_COPIES))) return one.copies < other.copies;
    return bytes_equal(setting, BYTES(SHARED_SYNC_DEFAULT)) && !one.is_default && other.is_default;
}

bool sync_option_is_weaker(const struct config *config, const struct shared_items *items,
                           struct bytes setting)
{
    return is_weaker(of_config(config), of_items(items), setting);
}

static void raise_to_kept(const struct node *node, struct config *config)
{
    struct sync_settings kept = cluster_sync_settings(node->cluster);
    config->synchronous.copies = MAX(config->synchronous.copies, (int64_t)kept.copies);
    config->synchronous.is_default |= kept.is_default;
}

static bool is_below_kept(const struct node *node, struct sync_settings settings, const char *name)
{
    return is_weaker(settings, cluster_sync_settings(node->cluster), bytes_text(name));
}

void sync_options_restore(struct node *node)
{
    bool is_logged_later = cluster_shared_metadata(node->cluster) != NULL; /* by files.c */
    for (size_t i = 0; i < SYNC_OPTION_COUNT && !is_logged_later; i++)
        if (is_below_kept(node, of_config(node->config), sync_options[i]))
            node_emit(node, EVENT_SHARED_FILE_DIFFERS, .name = bytes_text(sync_options[i]),
                      .cause = SHARE_BY_COMMAND);
    raise_to_kept(node, node->config);
    engine_set_synchronous_default(node->engine, node->config->synchronous.is_default);
    share_of(node)->configured = of_config(node->config);
}

/* Without metadata, only a command changes the configuration. */
void sync_options_on_configure(struct node *node)
{
    struct sync_settings before = share_of(node)->configured, now = of_config(node->config);
    share_of(node)->configured = now;
    if (cluster_shared_metadata(node->cluster) != NULL) return;
    struct sync_settings limit = { now.copies < before.copies ? now.copies : IN_SYNC_MAX,
                                   now.is_default || !before.is_default };
    if (cluster_limit_sync_settings(node->cluster, limit)) nodes_conf_save_later(node);
}

bool sync_options_are_missing(const struct node *node, const struct shared_items *items)
{
    return cluster_owes_sync_settings(node->cluster) &&
           (is_below_kept(node, of_items(items), SHARED_SYNC_COPIES) ||
            is_below_kept(node, of_items(items), SHARED_SYNC_DEFAULT));
}

void sync_options_propose_missing(struct node *node, struct proposal *proposal)
{
    if (!sync_options_are_missing(node, proposal->base)) return;
    struct config *config = config_copy(node->config);
    raise_to_kept(node, config);
    for (size_t i = 0; i < SYNC_OPTION_COUNT; i++)
        if (is_below_kept(node, of_items(proposal->base), sync_options[i]))
            shared_option_propose(node, proposal, config, sync_options[i]);
    config_destroy(config);
}
