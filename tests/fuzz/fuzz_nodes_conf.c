/* Fuzzes the start of a cluster core from its two files. The input is nodes.conf, then a zero byte
 * and the metadata file, whose checksum is added here. A core that starts runs for a while, and
 * starts again from the nodes.conf that it writes. */
#include "base/crc32c.h"
#include "cluster/cluster.h"
#include "cluster/group_view.h"
#include "cluster/view.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define START_MS 1000
#define WALL_MS  1700000000000

static struct cluster *start(struct bytes conf, struct bytes file)
{
    struct cluster_options options = { .node_timeout_ms = 2000,
                                       .manual_failover_timeout_ms = 5000,
                                       .announced = { .port = 7000, .bus_port = 17000 } };
    struct cluster *cluster;
    char why[256];
    if (cluster_create(&options, conf, 1, START_MS, WALL_MS, &cluster, why) != ERR_NONE)
        return NULL;
    cluster_load_metadata(cluster, file);
    return cluster;
}

/* Runs the cluster core for a few steps, in which no connection is established and every save
 * succeeds at once. */
static void run(struct cluster *cluster)
{
    struct cluster_facts facts = { .offset = 1000, .has_keys = true, .has_synced = true };
    struct cluster_event event = { .type = CLUSTER_FACTS, .facts = &facts, .now_ms = START_MS };
    struct cluster_effects effects;
    cluster_effects_init(&effects);
    for (unsigned step = 0, saves = 0; step < 20; step++) {
        event.wall_ms = WALL_MS + event.now_ms;
        cluster_step(cluster, &event, &effects);
        for (size_t i = 0; i < effects.count; i++)
            saves += effects.items[i].type == CLUSTER_SAVE_METADATA;
        cluster_effects_clear(&effects);
        event.type = saves > 0 ? CLUSTER_METADATA_SAVED : CLUSTER_TIMEOUT;
        if (saves > 0)
            saves--;
        else
            event.now_ms += 400;
    }
    cluster_effects_fini(&effects);
    struct group_view view;
    cluster_group_view(cluster, &view);
    ensure((view.mode == MODE_CLASSIC) == (view.group_number == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t end = 0;
    while (end < size && data[end] != 0) end++;
    struct bytes conf = bytes_of(data, end);
    struct bytes rest = bytes_from(bytes_of(data, size), MIN(end + 1, size));
    struct buffer file = { 0 };
    buffer_append(&file, rest);
    put_number(&file, crc32c(0, rest), 4);
    struct cluster *cluster = start(conf, buffer_bytes(&file));
    if (cluster != NULL) {
        struct buffer written = { 0 };
        run(cluster);
        cluster_conf_write(cluster, &written);
        cluster_destroy(cluster);
        cluster = start(buffer_bytes(&written), buffer_bytes(&file));
        ensure(cluster != NULL);
        cluster_destroy(cluster);
        buffer_fini(&written);
    }
    buffer_fini(&file);
    return 0;
}
