/* Bin packing by backtracking, the largest item first.
 *
 * An item tries its home, and then the other bins in their order. So once an item has moved to its
 * bin, the next search finds the same packing sooner, and a caller need not remember it. */
#include "base/bin_packing.h"

#include "base/ensure.h"
#include "base/memory.h"

/* A step tries one bin for one item. So many take about a millisecond. */
#define STEPS_MAX 200000

struct bin_search {
    const struct bin_packing *packing;
    uint64_t *rooms; /* owned; what is left of each bin */
    size_t *tried;   /* owned; for each item, 0: nothing; 1: its home; 2: also bin 0; and so on */
    /* The sum of the rooms that the smallest item fits into, and of the items without a bin. */
    unsigned __int128 usable, needed;
};

static void set_room(struct bin_search *search, size_t bin, uint64_t room)
{
    uint64_t smallest = search->packing->items[search->packing->item_count - 1].size;
    if (search->rooms[bin] >= smallest) search->usable -= search->rooms[bin];
    if (room >= smallest) search->usable += room;
    search->rooms[bin] = room;
}

static bool run(struct bin_search *search, bool prefers_home)
{
    const struct bin_packing *packing = search->packing;
    size_t at = 0;
    for (unsigned step = 0; step < STEPS_MAX && at < packing->item_count; step++) {
        struct bin_item *item = &packing->items[at];
        if (search->needed > search->usable || search->tried[at] > packing->bin_count) {
            if (at == 0) return false;
            search->tried[at] = 0;
            item = &packing->items[--at];
            set_room(search, item->bin, search->rooms[item->bin] + item->size);
            search->needed += item->size;
            continue;
        }
        size_t choice = search->tried[at]++, home = prefers_home ? item->home : 0;
        item->bin = choice == 0 ? home : choice - 1;
        if ((choice > 0 && item->bin == home) || item->size > search->rooms[item->bin]) continue;
        set_room(search, item->bin, search->rooms[item->bin] - item->size);
        search->needed -= item->size;
        at++;
    }
    return at == packing->item_count;
}

static bool search_once(const struct bin_packing *packing, bool prefers_home)
{
    struct bin_search search = { packing, memory_alloc_zero(packing->bin_count * sizeof(uint64_t)),
                                 memory_alloc_zero(packing->item_count * sizeof(size_t)) };
    for (size_t bin = 0; bin < packing->bin_count; bin++)
        set_room(&search, bin, packing->rooms[bin]);
    for (size_t i = 0; i < packing->item_count; i++) {
        ensure(packing->items[i].home < packing->bin_count);
        ensure(i == 0 || packing->items[i].size <= packing->items[i - 1].size);
        search.needed += packing->items[i].size;
    }
    bool is_found = run(&search, prefers_home);
    memory_free(search.tried);
    memory_free(search.rooms);
    return is_found;
}

/* With many items the steps end before the largest are reconsidered. Filling one bin after the
 * other, wherever the items are, then leaves fewer gaps. */
bool bin_packing_search(const struct bin_packing *packing)
{
    return packing->item_count == 0 || search_once(packing, true) || search_once(packing, false);
}
