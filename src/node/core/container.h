/* The memory limit of a node's container, and how close the node is to it. */
#ifndef EIR_NODE_CORE_CONTAINER_H
#define EIR_NODE_CORE_CONTAINER_H

#include "base/units.h"

struct node;

/* The last measurement of the process. */
struct container_sample {
    size_t resident, used, waiting;
    time_ms valid_until_ms;
    time_ms next_purge_ms;
};

/* What data may take of a container of `total` bytes. */
size_t container_data_limit(size_t total);
/* The memory use at which this node evicts keys or refuses writes: maxmemory, or else what data may
 * take of its container. 0: there is none. */
size_t node_memory_limit(const struct node *node);
/* Whether that limit comes from the container. Then it evicts nothing. */
bool container_sets_limit(const struct node *node);

/* These are false without a container's limit. */
/* Whether the process has more than its data may take, so that a load should make room, and
 * writers should not run ahead of a snapshot. */
bool container_is_tight(struct node *node);
/* Whether the kernel is about to kill the process, and no freeing that is under way will help. */
bool container_is_exhausted(const struct node *node);

/* Before the clients of a turn: tells the engine how far the process is from the limit, whatever
 * its data take, and gives free pages back if that is not far. */
void container_review(struct node *node);

#endif
