/* The kernel kills a process that passes its container's limit, and counts resident pages. Only
 * allocated bytes are cheap to count for each write, and they fall at once when keys are deleted.
 * So those are limited first, with a reserve. Resident pages are measured now and then, for the
 * cases in which the reserve is not enough: holes between the keys, and large buffers. */
#include "node/core/container.h"

#include "base/memory.h"
#include "engine/room.h"
#include "node/core/effects.h"
#include "node/core/state.h"

/* The reserve is for the program, fragmentation, the buffers of clients and replicas, and the keys
 * that change during a snapshot. */
#define RESERVE_PERCENT 15
#define RESERVE_MIN     ((size_t)48 * MIB)
/* The kernel needs the rest, for page tables and sockets. */
#define FULL_PERCENT 95
/* A load makes room earlier than writes are refused, because it saves a snapshot first. */
#define TIGHT_PERCENT 90
#define SAMPLE_MS     100

size_t container_data_limit(size_t total)
{
    return total - MAX(total / 100 * RESERVE_PERCENT, MIN(RESERVE_MIN, total / 2));
}

bool container_sets_limit(const struct node *node)
{
    return node->options.is_contained && node->config->maxmemory_bytes == 0;
}

size_t node_memory_limit(const struct node *node)
{
    return container_sets_limit(node) ? container_data_limit(node->options.memory_total)
                                      : (size_t)node->config->maxmemory_bytes;
}

static size_t share_of(const struct node *node, unsigned percent)
{
    return node->options.memory_total / 100 * percent;
}

/* A measurement takes some microseconds, so it lasts until a hundredth of the limit is taken or
 * freed. Buffers are watched apart, since they may grow just as fast as deleted keys are freed. */
static size_t resident_bytes(struct node *node)
{
    struct container_sample *sample = &node->container;
    size_t used = memory_used();
    size_t waiting = memory_waiting(MEMORY_SNAPSHOTS) + memory_waiting(MEMORY_REPLIES);
    size_t step = share_of(node, 1);
    bool has_changed = used >= sample->used + step || used + step <= sample->used ||
                       waiting >= sample->waiting + step;
    if (node->clock.now_ms < sample->valid_until_ms && !has_changed) return sample->resident;
    struct node_measures measures = { 0 };
    if (node->options.measure != NULL) node->options.measure(&measures);
    sample->resident = measures.resident_bytes;
    sample->used = used;
    sample->waiting = waiting;
    sample->valid_until_ms = node->clock.now_ms + SAMPLE_MS;
    return sample->resident;
}

bool container_is_tight(struct node *node)
{
    if (!node->options.is_contained) return false;
    return memory_used() > container_data_limit(node->options.memory_total) ||
           resident_bytes(node) > share_of(node, TIGHT_PERCENT);
}

/* A load may use half of the reserve. Resident pages say nothing here, since it fills the holes of
 * data that were just freed. */
bool container_is_exhausted(const struct node *node)
{
    if (!node->options.is_contained) return false;
    size_t total = node->options.memory_total;
    return memory_used() >
           total / 2 + container_data_limit(total) / 2 + memory_waiting(MEMORY_GARBAGE);
}

static void purge_allocator(void *unused)
{
    (void)unused;
    memory_purge();
}

void container_review(struct node *node)
{
    if (!node->options.is_contained) return;
    struct container_sample *sample = &node->container;
    size_t resident = resident_bytes(node), full = share_of(node, FULL_PERCENT);
    /* The allocator adds a page to each block of 16 KiB, so what is resident grows faster. */
    size_t room = (full - MIN(resident, full)) / 4 * 3;
    engine_set_container_room(node->engine, room, sample->used);
    /* The allocator would keep its free pages for ten seconds, and writes be refused that long. */
    if (resident <= share_of(node, TIGHT_PERCENT) || node->clock.now_ms < sample->next_purge_ms)
        return;
    sample->next_purge_ms = node->clock.now_ms + SAMPLE_MS;
    node_free_later(node, sample, purge_allocator);
}
