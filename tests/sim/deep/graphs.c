/* The graphs of --queries (graphs.h). */
#include "graphs.h"

#include "base/test_hooks.h"
#include "node/core/state.h"
#include "search/catalog.h"
#include "trace.h"

#define CACHE_FILE "dump.rdb.graphs"
/* The graphs are held while a slow disk writes their file, in several jobs of up to 2 s. */
#define LINKING_MS 20000

void graphs_damage_file(struct deep *deep, unsigned who)
{
    struct prng *prng = &deep->prng;
    struct memory_disk *disk = deep_disk(deep, who);
    size_t size = memory_disk_content(disk, CACHE_FILE).size;
    if (size == 0 || prng_chance(prng, 1, 2)) return;

    unsigned donor = who;
    uint64_t damage = prng_below(prng, 3);
    if (damage == 0) donor = (unsigned)prng_below(prng, deep->node_count);
    struct buffer content = { 0 };
    buffer_append(&content, memory_disk_content(deep_disk(deep, donor), CACHE_FILE));
    if (damage == 1) content.size = prng_below(prng, size);
    if (damage == 2) content.data[prng_below(prng, size)] ^= 0x10;
    memory_disk_put(disk, CACHE_FILE, buffer_bytes(&content));
    trace_note(deep, "n%u gets %zu bytes of the graphs of n%u%s", who, content.size, donor,
               damage == 2 ? ", with a wrong bit" : "");
    buffer_fini(&content);
}

static struct catalog_stats totals_at(const struct deep *deep, unsigned who)
{
    struct catalog_stats stats;
    catalog_totals_read(deep->nodes[who].node->catalog, &stats);
    return stats;
}

static bool has_linked_all(struct deep *deep, unsigned who)
{
    if (!deep_is_up(deep, who)) return true;
    return totals_at(deep, who).index.graphs.unlinked_count < GRAPH_VECTORS_MIN;
}

void graphs_audit(struct deep *deep)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (deep->nodes[who].membership != MEMBER || !deep_is_up(deep, who)) continue;
        COVERAGE_MARK("graph-searched", totals_at(deep, who).index.graphs.search_count > 0);
        COVERAGE_MARK("graph-from-file", totals_at(deep, who).index.graphs.cached_count > 0);
        if (!deep_await(deep, has_linked_all, who, LINKING_MS))
            deep_violate(deep, "no graph: n%u leaves vectors unlinked", who);
    }
}
