/* The options cluster-sync-copies and cluster-sync-default. Only a command lowers them. A
 * configuration file does not, nor does losing the metadata or leaving consensus mode
 * (cluster/group/sync_settings.h).
 *
 * With cluster-sync-default on and too few copies of the data, every data command fails. So the two
 * options are checked as a pair, and neither a command nor a configuration file brings a serving
 * cluster into that state. */
#include "base/memory.h"
#include "cluster/consensus/in_sync_set.h"
#include "cluster/health_view.h"
#include "cluster/view.h"
#include "engine/wait/synchronous.h"
#include "node/bus/health_watch.h"
#include "node/bus/nodes_conf.h"
#include "node/core/events.h"
#include "node/share/internal.h"
#include <stdio.h>

/* How long a node that has entered consensus mode waits for the initial shared settings from the
 * node that founded the consensus group. */
#define SILENT_FOUNDER_MS 10000

const char *const sync_options[SYNC_OPTION_COUNT] = { SHARED_SYNC_COPIES, SHARED_SYNC_DEFAULT };

bool sync_option_is_one(struct bytes setting)
{
    return bytes_equal(setting, BYTES(SHARED_SYNC_COPIES)) ||
           bytes_equal(setting, BYTES(SHARED_SYNC_DEFAULT));
}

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

static bool exceeds(struct sync_settings one, struct sync_settings other)
{
    return one.copies > other.copies || (one.is_default && !other.is_default);
}

bool sync_option_is_weaker(const struct config *config, const struct shared_items *items,
                           struct bytes setting)
{
    return is_weaker(of_config(config), of_items(items), setting);
}

/* --- what nodes.conf has kept --- */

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
    /* Log the cluster-sync-* options that the configuration file sets lower than the cluster has
     * them. On a node with metadata, files.c logs these differences instead. */
    bool is_logged_later = cluster_shared_metadata(node->cluster) != NULL;
    for (size_t i = 0; i < SYNC_OPTION_COUNT && !is_logged_later; i++)
        if (is_below_kept(node, of_config(node->config), sync_options[i]))
            node_emit(node, EVENT_SHARED_FILE_DIFFERS, .name = bytes_text(sync_options[i]),
                      .cause = SHARE_BY_COMMAND);
    raise_to_kept(node, node->config);
    engine_set_synchronous_default(node->engine, node->config->synchronous.is_default);
    share_of(node)->configured = of_config(node->config);
}

/* Called when options have changed. If a cluster-sync-* option was lowered on a node without
 * metadata, also lowers the value that nodes.conf keeps for it. On such a node the change must come
 * from a command, since there are no shared settings. */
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
           exceeds(cluster_sync_settings(node->cluster), of_items(items));
}

void sync_options_propose_missing(struct node *node, struct proposal *proposal)
{
    if (!sync_options_are_missing(node, proposal->base)) return;
    struct config *config = config_copy(node->config);
    raise_to_kept(node, config);
    for (size_t i = 0; i < SYNC_OPTION_COUNT; i++) {
        if (!is_below_kept(node, of_items(proposal->base), sync_options[i])) continue;
        struct bytes name = bytes_text(sync_options[i]);
        struct buffer value = { 0 };
        config_print(config, name, &value);
        shared_items_put(&proposal->change, SHARED_OPTION, name, buffer_bytes(&value));
        buffer_fini(&value);
    }
    config_destroy(config);
}

/* --- values that would stop commands --- */

struct shard_size {
    unsigned nodes;    /* how many of the shard's nodes are connected, not PFAIL, and replicating */
    unsigned unsynced; /* the nodes that are connected and not suspected, but do not replicate */
    unsigned one_slot; /* one of the shard's slots, which identifies the shard */
};

/* Returns the size of the shard with the fewest nodes, among those that own slots. If no shard owns
 * slots, the result's `nodes` is IN_SYNC_MAX. */
static struct shard_size smallest_shard(const struct node *node, const struct metadata *metadata)
{
    struct shard_size *sizes = memory_alloc_zero((metadata->shard_count + 1) * sizeof(*sizes));
    struct health_facts health;
    health_watch_facts_init(node, &health);
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (member->shard == NO_SHARD) continue;
        ptrdiff_t peer = cluster_peer_find(node->cluster, &member->identity.node);
        struct cluster_peer_view view = { .is_connected = true };
        if (peer >= 0) cluster_peer_view(node->cluster, (size_t)peer, &view);
        /* Do not count a member whose bus link is closed: that shows a crash long before the node
         * is flagged PFAIL or FAIL. */
        if (!view.is_connected || (view.flags & (NODE_FAIL | NODE_PFAIL))) continue;
        if (peer >= 0 && health_find_unacked(&health, (size_t)peer) != NULL)
            sizes[member->shard].unsynced++;
        else
            sizes[member->shard].nodes++;
    }
    health_facts_fini(&health);
    struct shard_size smallest = { .nodes = IN_SYNC_MAX };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint16_t owner = metadata->owners[slot];
        if (owner == NO_SHARD || sizes[owner].nodes >= smallest.nodes) continue;
        smallest = sizes[owner];
        smallest.one_slot = slot;
    }
    memory_free(sizes);
    return smallest;
}

static bool lacks_copies(struct sync_settings settings)
{
    return settings.is_default && settings.copies == 0;
}

/* Returns why a change of the cluster-sync-* options would make commands fail, or NULL. A change
 * that leads out of such a state is always allowed. */
static const char *find_obstacle(const struct node *node, const struct metadata *metadata,
                                 struct sync_settings before, struct sync_settings after)
{
    if (lacks_copies(after) && !lacks_copies(before))
        return "cluster-sync-default yes with cluster-sync-copies 0 would refuse all data "
               "commands: set both together";
    if (metadata == NULL || !exceeds(after, before)) return NULL;
    struct shard_size smallest = smallest_shard(node, metadata);
    if (smallest.nodes >= after.copies) return NULL;
    char *reason = share_of(node)->reason;
    (void)snprintf(reason, SYNC_REASON_SIZE,
                   "the shard of slot %u has %u running node%s%s, so it would refuse all "
                   "synchronous commands with cluster-sync-copies %u",
                   smallest.one_slot, smallest.nodes, smallest.nodes == 1 ? "" : "s",
                   smallest.unsynced > 0 ? " in sync (see CLUSTER HEALTH)" : "", after.copies);
    return reason;
}

static bool knows_slots(const struct node *node)
{
    for (size_t i = 0; i < cluster_peer_count(node->cluster); i++)
        if (cluster_peer_slot_count(node->cluster, i) > 0) return true;
    return false;
}

/* Checks a change of the cluster-sync-* options on a node that is not in consensus mode. Returns
 * why it is refused, or NULL. Synchronous commands need that mode, so turning on
 * cluster-sync-default would make all data commands fail. A new cluster node that knows no assigned
 * slots serves no data yet, so it may be configured in advance. */
static const char *refusal_without_metadata(const struct node *node, struct sync_settings before,
                                            struct sync_settings after)
{
    bool is_new = node->cluster != NULL && !knows_slots(node);
    if (!is_new && after.is_default && !before.is_default)
        return "it would refuse all data commands: synchronous commands need a cluster in "
               "consensus mode";
    if (!is_new) return NULL;
    if (cluster_may_find_metadata(node->cluster) && exceeds(before, after) &&
        exceeds(of_config(share_of(node)->files.config), after))
        return "the cluster has not formed yet, and will take its values from the files: try "
               "again when it has";
    return find_obstacle(node, NULL, before, after);
}

const char *sync_options_refusal(const struct node *node, const struct config *before,
                                 const struct config *config, const char **blamed)
{
    struct sync_settings old = of_config(before), after = of_config(config);
    if (!exceeds(old, after) && !exceeds(after, old)) return NULL;
    const struct metadata *metadata =
        node->cluster != NULL ? cluster_shared_metadata(node->cluster) : NULL;
    bool blames_default =
        old.copies == after.copies || (metadata == NULL && old.is_default != after.is_default);
    *blamed = blames_default ? SHARED_SYNC_DEFAULT : SHARED_SYNC_COPIES;
    return metadata != NULL ? find_obstacle(node, metadata, old, after)
                            : refusal_without_metadata(node, old, after);
}

/* Given one of cluster-sync-copies and cluster-sync-default as `setting`, returns the other if a
 * command must propose both together, or NULL. Otherwise a pending value of the other option, from
 * the consensus group's founder or the members' configuration files, could contradict the
 * command. */
const char *sync_option_implied(const struct config *config, const char *setting)
{
    struct sync_settings settings = of_config(config);
    if (strcmp(setting, SHARED_SYNC_COPIES) == 0 && settings.copies == 0)
        return SHARED_SYNC_DEFAULT;
    bool needs_copies = strcmp(setting, SHARED_SYNC_DEFAULT) == 0 && settings.is_default;
    return needs_copies ? SHARED_SYNC_COPIES : NULL;
}

/* --- files --- */

/* Returns whether this node should update a shared option from its configuration file: most
 * members' configuration files were changed to one value, and this node's file has that value
 * too. */
static bool is_due(const struct node *node, const struct shared_items *items, const char *name)
{
    const struct shared_item *agreed = shared_items_find(items, SHARED_AGREED, bytes_text(name));
    if (agreed == NULL || !shared_is_due(agreed)) return false;
    struct buffer value = { 0 };
    config_print(share_of(node)->files.config, bytes_text(name), &value);
    bool is_own = shared_digest(buffer_bytes(&value)) == shared_agreed_digest(agreed);
    buffer_fini(&value);
    return is_own;
}

static struct sync_settings with_due(const struct node *node, const struct shared_items *items)
{
    struct sync_settings settings = of_items(items), own = of_config(share_of(node)->files.config);
    if (is_due(node, items, SHARED_SYNC_COPIES)) settings.copies = MAX(settings.copies, own.copies);
    if (is_due(node, items, SHARED_SYNC_DEFAULT)) settings.is_default |= own.is_default;
    return settings;
}

bool sync_options_may_follow_files(struct node *node, const struct metadata *metadata)
{
    const struct shared_items *items = &metadata->shared.items;
    struct sync_settings before = of_items(items), after = with_due(node, items);
    const char *obstacle = find_obstacle(node, metadata, before, after);
    if (obstacle == NULL) return true;
    const char *name = after.copies > before.copies ? SHARED_SYNC_COPIES : SHARED_SYNC_DEFAULT;
    if (!share_of(node)->is_sync_refusal_logged)
        node_emit(node, EVENT_SHARED_REFUSED, .name = bytes_text(name), .cause = obstacle);
    share_of(node)->is_sync_refusal_logged = true;
    return false;
}

/* Whether the founder, the node that started consensus mode, may still propose its initial shared
 * settings. It is done once the metadata have its note, the record of what its files configure: it
 * proposes the settings first, and writes its note as soon as any member has written one. Always
 * false if this node has restarted since it entered consensus mode. */
static bool awaits_founder(const struct node *node, const struct metadata *metadata)
{
    time_ms entered_ms = share_of(node)->entered_ms;
    if (entered_ms == 0 || node->clock.now_ms - entered_ms >= SILENT_FOUNDER_MS) return false;
    const struct node_id *founder = &metadata->group.founder;
    return share_is_founders_time(node) || (metadata_find_member(metadata, founder) != NULL &&
                                            shared_note_of(metadata, founder).size == 0);
}

/* Whether this node's cluster-sync-* options are stricter than the cluster's shared settings, and
 * the cluster is still expected to adopt them. Until it does, a command that clients expect to be
 * synchronous gets an error, instead of running asynchronously. */
bool sync_options_are_awaited(const struct node *node, const struct metadata *metadata)
{
    const struct shared_items *items = &metadata->shared.items;
    struct sync_settings shared = of_items(items);
    if (!exceeds(of_config(node->config), shared)) return false;
    if (sync_options_are_missing(node, items) || awaits_founder(node, metadata)) return true;
    struct sync_settings due = with_due(node, items);
    return exceeds(due, shared) && find_obstacle(node, metadata, shared, due) == NULL;
}
