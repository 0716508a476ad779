/* Simulated background saves: those of the metadata file, and those of nodes.conf that nothing
 * waits for. They take time, may fail, and replace a file atomically. */
#include "cluster/codec/conf.h"
#include "sim/world.h"

struct save {
    struct list_link in_queue;
    struct buffer file;
};

/* Schedules the end of a save. Most saves take a few milliseconds; one in sixteen meets a busy
 * disk. */
static void put_end_of_save(struct sim *sim, struct sim_node *node, enum sim_event_type type)
{
    time_us most_us = prng_chance(&sim->prng, 1, 16) ? 40 * MS : 4 * MS;
    time_us took_us = prng_between(&sim->prng, 100, most_us) + node->disk_stall_ms * MS;
    sim_put(sim, type, node->index, sim->now_us + took_us, node->process);
}

/* --- the metadata file --- */

void disk_save_metadata(struct sim *sim, struct sim_node *node, struct buffer *file)
{
    struct save *save = memory_alloc_zero(sizeof(*save));
    save->file = *file;
    *file = (struct buffer){ 0 };
    if (sim->options.keeps_no_disk) buffer_fini(&save->file);
    if (list_is_empty(&node->group.saves)) put_end_of_save(sim, node, EVENT_METADATA_SAVED);
    list_append(&node->group.saves, &save->in_queue);
}

static void end_oldest_save(struct sim_node *node, bool is_durable)
{
    struct save *save = LIST_FIRST(&node->group.saves, struct save, in_queue);
    list_remove(&save->in_queue);
    if (is_durable) {
        buffer_fini(&node->group.file_older);
        node->group.file_older = node->group.file;
        node->group.file = save->file;
        node->group.lacks_file = false;
    } else {
        buffer_fini(&save->file);
    }
    memory_free(save);
}

void disk_on_metadata_saved(struct sim *sim, struct sim_node *node)
{
    if (node->group.disk_hangs) {
        put_end_of_save(sim, node, EVENT_METADATA_SAVED);
        return;
    }
    /* A failed save sometimes replaces the file anyway, because a real save can fail after its
     * rename. */
    bool has_failed = node->disk_fails;
    end_oldest_save(node, !has_failed || prng_chance(&sim->prng, 1, 4));
    if (!list_is_empty(&node->group.saves)) put_end_of_save(sim, node, EVENT_METADATA_SAVED);
    step_trap_count(sim, node);
    node_input(sim, node,
               (struct sim_input){ .type = CLUSTER_METADATA_SAVED, .has_failed = has_failed });
}

void disk_lose_metadata(struct sim *sim, struct sim_node *node, bool is_damaged)
{
    struct buffer *file = &node->group.file;
    ensure(node->state == NODE_DOWN);
    if (is_damaged && file->size > 0)
        file->data[prng_below(&sim->prng, file->size)] ^= 0x10;
    else
        buffer_clear(file);
    buffer_clear(&node->group.file_older);
    node->group.lacks_file = true;
    check_store_lost(sim, node);
}

void disk_roll_back_metadata(struct sim *sim, struct sim_node *node)
{
    sim->group.was_rolled_back = true;
    exempt(EXEMPT_OLDER_STORE);
    if (node->group.file_older.size == 0) return;
    buffer_clear(&node->group.file);
    buffer_append(&node->group.file, buffer_bytes(&node->group.file_older));
}

/* --- nodes.conf --- */

void disk_save_conf_later(struct sim *sim, struct sim_node *node)
{
    if (node->group.conf_next.size == 0) put_end_of_save(sim, node, EVENT_CONF_SAVED);
    buffer_clear(&node->group.conf_next);
    cluster_conf_write(node->core, &node->group.conf_next);
}

void disk_on_conf_saved(struct sim *sim, struct sim_node *node)
{
    struct buffer *next = &node->group.conf_next;
    if (next->size == 0) return; /* an urgent save of nodes.conf made this background save moot */
    if (node->group.disk_hangs) {
        put_end_of_save(sim, node, EVENT_CONF_SAVED);
        return;
    }
    if (node->disk_fails) {
        cluster_save_again(node->core);
    } else {
        buffer_clear(&node->disk);
        buffer_append(&node->disk, buffer_bytes(next));
    }
    buffer_clear(next);
    if (node->state == NODE_RUNNING) node_pump(sim, node);
}

/* --- ends of processes --- */

void disk_process_died(struct sim *sim, struct sim_node *node)
{
    struct list *saves = &node->group.saves;
    if (!list_is_empty(saves)) end_oldest_save(node, prng_chance(&sim->prng, 1, 2));
    while (!list_is_empty(saves)) end_oldest_save(node, false);
    buffer_clear(&node->group.conf_next);
}

/* Valkey rewrites nodes.conf without the variables of Eir, and leaves the metadata file alone. */
void disk_downgrade(struct sim *sim, struct sim_node *node)
{
    struct conf conf;
    char why[CONF_WHY_SIZE];
    conf_init(&conf);
    if (conf_parse(buffer_bytes(&node->disk), &conf, why) == ERR_NONE) {
        struct conf plain = conf;
        plain.var_count = 0;
        buffer_clear(&node->disk);
        conf_print(&plain, &node->disk);
    }
    conf_fini(&conf);
    node->data.epoch = (struct data_epoch){ 0 };
    node->group.mode = MODE_CLASSIC;
    node->group.has_lost_group = true;
    sim->group.valkey_us = sim->now_us;
    check_store_lost(sim, node);
}
