/* The data files of a node: what a crash, a power loss and a clean stop leave of its data. */
#include "sim/world.h"

#define FSYNC_US    (1000 * MS)
#define SNAPSHOT_US (4000 * MS)

static bool are_modelled(const struct sim *sim)
{
    return sim->options.files != SIM_FILES_CURRENT || sim->options.sync_copies > 0;
}

static void sync_files(const struct sim *sim, struct sim_node *node)
{
    if (sim->options.files != SIM_FILES_NONE) node->synced_data = node->data;
    node->sync.synced_us = sim->now_us;
}

void files_tick(struct sim *sim, struct sim_node *node)
{
    if (!are_modelled(sim)) return;
    time_us period_us = sim->options.files == SIM_FILES_SNAPSHOTS ? SNAPSHOT_US : FSYNC_US;
    if (node->sync.synced_us == 0 || sim->now_us - node->sync.synced_us >= period_us)
        sync_files(sim, node);
}

void files_add_facts(const struct sim *sim, const struct sim_node *node,
                     struct cluster_facts *facts)
{
    if (sim->options.files == SIM_FILES_CURRENT) return;
    /* Do not tell the core that the node has lost its data: a real server learns that only from
     * what it recorded in nodes.conf. */
    facts->lost_lineage = false;
    facts->lacks_aof = !node->options.has_aof || node->data.lost_lineage;
    bool has_written = node->sync.synced_us != 0 && node->data.offset != node->synced_data.offset;
    if (!node->options.has_aof && has_written) facts->unsaved_since = node->synced_data.offset + 1;
}

void files_process_exits(struct sim *sim, struct sim_node *node)
{
    if (node->state != NODE_RUNNING || !node->data.is_stopping || node->disk_fails) return;
    bool syncs_files = are_modelled(sim) && node->options.keeps_files;
    if (are_modelled(sim)) sync_files(sim, node);
    node->sync.has_stopped_cleanly = syncs_files;
    bool has_changed = cluster_note_exit(node->core, syncs_files);
    if (sim->options.keeps_no_disk) return;
    if (!has_changed && node->group.conf_next.size == 0) return;
    buffer_clear(&node->group.conf_next);
    buffer_clear(&node->disk);
    cluster_conf_write(node->core, &node->disk);
}

void files_process_died(struct sim *sim, struct sim_node *node, bool has_lost_power)
{
    if (!are_modelled(sim)) return;
    if (sim->options.sync_copies > 0) check_copy_died(node);
    /* Simulate a reboot of the machine by changing its boot id. Do so after a power cut, and also
     * after a clean stop, because nodes are often stopped for a reboot. */
    if (node->options.boot_id != 0 && (has_lost_power || node->sync.has_stopped_cleanly))
        node->options.boot_id++;
    struct sim_data *data = &node->data;
    const struct sim_data *synced = &node->synced_data;
    bool has_all = node->options.syncs_every_write || (node->options.has_aof && !has_lost_power);
    if (!has_all && node->sync.synced_us != 0) {
        /* In this world the core never hears of unsaved writes, as if its files were a copy. */
        if (exempt_if(EXEMPT_OLD_COPY_OF_FILES, sim->options.files == SIM_FILES_CURRENT))
            node->written_data = (struct sim_data){ 0 };
        data->replid = synced->replid;
        data->offset = data->received = synced->offset;
        data->epoch = synced->epoch;
        data->keys = data->received_keys = synced->keys;
        data->has_keys = synced->has_keys;
        data->has_synced = synced->has_synced;
    }
    node->sync = (struct sync_node){ .ack = node->sync.ack, .copy = node->sync.copy };
}
