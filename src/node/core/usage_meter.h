/* Who uses this node's memory and CPU time, and how much of its memory cannot be evicted. */
#ifndef EIR_NODE_CORE_USAGE_METER_H
#define EIR_NODE_CORE_USAGE_METER_H

#include "base/units.h"
#include "base/usage.h"

struct node;

/* An estimate of the memory in use that no eviction can free. It costs no walk over keys. */
uint64_t usage_unevictable_bytes(const struct node *node);
/* Whether that has reached 90 % of the memory limit, or without one, of the machine's memory. */
bool usage_is_nearly_full(const struct node *node);

/* Adds the rows and the total of the CPU time that requests have lately taken. */
void usage_add_cpu(const struct node *node, struct usage_report *report);

/* Starts to measure the memory of all keys, unless that is already under way for another caller.
 * Returns the number to pass to usage_find_memory. */
uint64_t usage_request_memory(struct node *node);
/* Returns that measurement or a later one, borrowed until the next turn; NULL: it is not done. */
const struct usage_report *usage_find_memory(struct node *node, uint64_t number);

/* Returns the largest databases, hash tags and prefixes for the status page, borrowed until the
 * next turn; NULL until they are known. They are measured only while this is called. */
const struct usage_report *usage_watch(struct node *node);

extern const struct service usage_meter_service;

#endif
