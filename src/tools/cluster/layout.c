/* Placing the primaries and replicas of a new cluster on hosts.
 *
 * Nodes are taken from the hosts round-robin and the first ones become primaries, which spreads
 * them over as many hosts as possible. Replicas are assigned as in valkey-cli: the first remaining
 * node on a different host. Where that leaves conflicts, layout_improve swaps pairs. valkey-cli
 * swaps at random; here the same nodes always give the same layout. */
#include "tools/cluster/layout.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

/* Returns the node indexes round-robin by host, with hosts in command-line order. */
static size_t *interleave(const struct layout *layout)
{
    size_t *order = memory_alloc(layout->count * sizeof(*order));
    /* A node's rank is its position among the nodes of its host. */
    size_t *rank = memory_alloc_zero(layout->count * sizeof(*rank));
    size_t taken = 0;
    for (size_t i = 0; i < layout->count; ++i)
        for (size_t j = 0; j < i; ++j)
            rank[i] += strcmp(layout->nodes[i].host, layout->nodes[j].host) == 0;
    for (size_t turn = 0; taken < layout->count; ++turn)
        for (size_t i = 0; i < layout->count; ++i)
            if (rank[i] == turn) order[taken++] = i;
    memory_free(rank);
    return order;
}

static void spread_slots(struct layout *layout)
{
    double share = (double)SLOT_COUNT / (double)layout->primary_count;
    size_t first = 0;
    for (size_t i = 0; i < layout->primary_count; ++i) {
        struct layout_node *node = &layout->nodes[layout->primaries[i]];
        node->first = first;
        node->last = i + 1 == layout->primary_count ? SLOT_COUNT - 1
                                                    : (size_t)lround(share * (double)(i + 1) - 1);
        first = node->last + 1;
    }
}

static bool shares_host(const struct layout *layout, size_t a, size_t b)
{
    return strcmp(layout->nodes[a].host, layout->nodes[b].host) == 0;
}

/* Gives the primary the first free node on a different host, or else the first free node. */
static void assign(struct layout *layout, size_t primary, size_t *free_nodes, size_t *free_count)
{
    size_t choice = 0;
    while (choice < *free_count && shares_host(layout, free_nodes[choice], primary)) ++choice;
    if (choice == *free_count) choice = 0;
    size_t node = free_nodes[choice];
    for (size_t i = choice; i + 1 < *free_count; ++i) free_nodes[i] = free_nodes[i + 1];
    --*free_count;
    layout->nodes[node].primary = primary;
    layout->replicas[layout->replica_count++] = node;
}

void layout_init(struct layout *layout, const char *const *hosts, size_t count,
                 size_t replicas_per_primary)
{
    size_t primary_count = count / (replicas_per_primary + 1);
    ensure(primary_count > 0);
    *layout = (struct layout){ .count = count,
                               .primary_count = primary_count,
                               .replicas_each = replicas_per_primary };
    layout->nodes = memory_alloc_zero(count * sizeof(*layout->nodes));
    for (size_t i = 0; i < count; ++i)
        layout->nodes[i] = (struct layout_node){ .host = hosts[i], .primary = LAYOUT_NONE };
    layout->primaries = interleave(layout);
    layout->replicas = memory_alloc(count * sizeof(size_t));
    spread_slots(layout);

    size_t free_count = count - layout->primary_count;
    size_t *free_nodes = memory_alloc((free_count + 1) * sizeof(*free_nodes));
    /* Rotate the list of future replicas by one: with as many hosts as primaries, the first node in
     * it would share the first primary's host. */
    for (size_t i = 0; i < free_count; ++i)
        free_nodes[i] = layout->primaries[layout->primary_count + (i + 1) % free_count];
    for (size_t i = 0; i < layout->primary_count; ++i)
        for (size_t j = 0; j < replicas_per_primary; ++j)
            assign(layout, layout->primaries[i], free_nodes, &free_count);
    layout->extra_count = free_count;
    for (size_t i = 0; free_count > 0; i = (i + 1) % primary_count)
        assign(layout, layout->primaries[i], free_nodes, &free_count);
    memory_free(free_nodes);
}

void layout_fini(struct layout *layout)
{
    memory_free(layout->nodes);
    memory_free(layout->primaries);
    memory_free(layout->replicas);
    *layout = (struct layout){ 0 };
}

size_t layout_shared_primaries(const struct layout *layout)
{
    size_t count = 0;
    for (size_t i = 0; i < layout->replica_count; ++i)
        count +=
            shares_host(layout, layout->replicas[i], layout->nodes[layout->replicas[i]].primary);
    return count;
}

/* Each position in `replicas` belongs to a fixed primary: `replicas_each` positions per primary,
 * then the extra ones round-robin. */
static size_t primary_of_position(const struct layout *layout, size_t position)
{
    size_t regular = layout->primary_count * layout->replicas_each;
    return position < regular ? position / layout->replicas_each
                              : (position - regular) % layout->primary_count;
}

/* The cost of one replica: for sharing its primary's host, and for each sibling on its host. */
static size_t cost_of(const struct layout *layout, size_t position)
{
    size_t node = layout->replicas[position];
    size_t index = primary_of_position(layout, position);
    size_t first = index * layout->replicas_each;
    size_t cost =
        shares_host(layout, node, layout->primaries[index]) ? 2 * layout->count * layout->count : 0;
    for (size_t i = first; i < first + layout->replicas_each; ++i)
        cost += i != position && shares_host(layout, node, layout->replicas[i]);
    for (size_t i = layout->primary_count * layout->replicas_each + index;
         i < layout->replica_count; i += layout->primary_count)
        cost += i != position && shares_host(layout, node, layout->replicas[i]);
    return cost;
}

size_t layout_cost(const struct layout *layout)
{
    size_t cost = 0;
    for (size_t i = 0; i < layout->replica_count; ++i) cost += cost_of(layout, i);
    return cost;
}

static void exchange(struct layout *layout, size_t a, size_t b)
{
    size_t node = layout->replicas[a];
    layout->replicas[a] = layout->replicas[b];
    layout->replicas[b] = node;
    layout->nodes[layout->replicas[a]].primary = layout->primaries[primary_of_position(layout, a)];
    layout->nodes[node].primary = layout->primaries[primary_of_position(layout, b)];
}

/* Swaps replica `a` with one of another primary if that lowers their cost, the penalty for sharing
 * a host within a shard. The penalty between two replicas is symmetric, so each swap also lowers
 * the total, and the search terminates. */
static bool improve_position(struct layout *layout, size_t a)
{
    size_t cost = cost_of(layout, a);
    for (size_t b = 0; b < layout->replica_count && cost > 0; ++b) {
        if (primary_of_position(layout, a) == primary_of_position(layout, b)) continue;
        size_t before = cost + cost_of(layout, b);
        exchange(layout, a, b);
        if (cost_of(layout, a) + cost_of(layout, b) < before) return true;
        exchange(layout, a, b);
    }
    return false;
}

void layout_improve(struct layout *layout)
{
    bool has_hosts = false;
    for (size_t i = 1; i < layout->count && !has_hosts; ++i) has_hosts = !shares_host(layout, 0, i);
    for (bool goes_on = has_hosts; goes_on;) {
        goes_on = false;
        for (size_t i = 0; i < layout->replica_count; ++i)
            if (improve_position(layout, i)) goes_on = true;
    }
}
