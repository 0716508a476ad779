/* Sets of server processes, each identified by its node id and incarnation. The sets are small, so
 * every search is linear. */
#include "cluster/consensus/processes.h"

#include "base/ensure.h"

const struct process *processes_find_node(const struct processes *set, const struct node_id *node)
{
    for (unsigned i = 0; i < set->count; i++)
        if (node_id_equal(&set->items[i].node, node)) return &set->items[i];
    return NULL;
}

bool processes_have(const struct processes *set, const struct process *process)
{
    for (unsigned i = 0; i < set->count; i++)
        if (set->items[i].incarnation == process->incarnation &&
            node_id_equal(&set->items[i].node, &process->node))
            return true;
    return false;
}

bool processes_equal(const struct processes *a, const struct processes *b)
{
    for (unsigned i = 0; i < a->count; i++)
        if (!processes_have(b, &a->items[i])) return false;
    return a->count == b->count;
}

void processes_add(struct processes *set, const struct process *process)
{
    if (processes_have(set, process)) return;
    ensure(set->count < sizeof(set->items) / sizeof(*set->items));
    set->items[set->count++] = *process;
}

void processes_remove_node(struct processes *set, const struct node_id *node)
{
    for (unsigned i = set->count; i-- > 0;)
        if (node_id_equal(&set->items[i].node, node)) set->items[i] = set->items[--set->count];
}
