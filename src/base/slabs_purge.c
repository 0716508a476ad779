/* Purging: the pages of the system that hold no object go back to it, and no object moves.
 *
 * docs/internals/memory.md has the reasons for the thresholds. */
#include "base/slabs.h"

#include "base/ensure.h"
#include "base/slabs_internal.h"

#ifdef EIR_SANITIZED /* there are no slabs */

void slabs_use_discard(slabs_discard discard)
{
    (void)discard;
}

bool slabs_purge(void)
{
    return false;
}

#else

/* One step looks at this many regions, and purges one of them at most. */
#define REGIONS_A_STEP  32

/* A node with less idle memory than this, or than this part of its objects, is not swept. */
#define IDLE_BYTES_MIN  (2 * MEMORY_REGION_BYTES)
#define IDLE_PART_MIN   32
/* A region gives up its large page only for this much, a sixteenth of it. */
#define PURGE_BYTES_MIN (2 * PAGE_BYTES)

#define CACHE_LINE_BYTES ((size_t)64)

/* The objects of a page that are free, a bit for each. */
struct holes {
    uint64_t bits[PAGE_BYTES / SLAB_STEP / 64];
};

/* The chain of free objects jumps about its page, so each link would wait for memory in turn, and
 * a region of small objects would take ten milliseconds. Reading the page in order is much faster.
 * These are loads, because a processor drops most of so many hints to prefetch. Their values are
 * not used, so other threads may write meanwhile. A purged piece holds no link, and a load would
 * map it again. */
static void page_load_into_cache(struct page *page)
{
    unsigned purged = *purged_of(page);
    size_t end = HEAD_BYTES + (size_t)page->fresh * page->object_bytes;
    for (size_t at = HEAD_BYTES; at < end; at += CACHE_LINE_BYTES)
        if (!(purged >> at / PIECE_BYTES & 1)) (void)((const volatile char *)page)[at];
}

/* Returns the pieces that hold neither an object nor the head. */
static uint16_t page_find_holes(struct page *page, struct holes *holes)
{
    page_load_into_cache(page);
    *holes = (struct holes){ 0 };
    for (uint16_t place = page->free_first; place != NO_OBJECT;) {
        ensure(place < page->fresh);
        holes->bits[place / 64] |= (uint64_t)1 << place % 64;
        memcpy(&place, object_at(page, place), sizeof(place));
    }
    unsigned purged = *purged_of(page), used_pieces = 1, used = 0;
    for (size_t place = 0; place < page->capacity; place++) {
        unsigned pieces = object_pieces(page, place);
        if (place >= page->fresh || pieces & purged)
            holes->bits[place / 64] |= (uint64_t)1 << place % 64;
        if (holes->bits[place / 64] >> place % 64 & 1) continue;
        used_pieces |= pieces;
        used++;
    }
    ensure(used == page->used); /* or an object in use would be purged */
    return (uint16_t)~used_pieces;
}

/* Takes the objects that touch these pieces out of the page's chain. */
static void page_unchain(struct page *page, unsigned pieces)
{
    struct holes holes;
    unsigned unused = page_find_holes(page, &holes);
    ensure((pieces & ~unused) == 0);
    page->free_first = NO_OBJECT;
    page->fresh = page->capacity;
    for (size_t place = page->capacity; place-- > 0;) {
        if (holes.bits[place / 64] >> place % 64 & 1 && !(object_pieces(page, place) & pieces))
            page_chain(page, object_at(page, place), place);
    }
}

/* The pieces of a page that can be purged and are not yet. */
static uint16_t page_idle_pieces(const struct region_record *record, unsigned place)
{
    const struct region *region = record->region;
    uint16_t kept = record->purged[place] | (place == 0); /* the region's head stays */
    if (region->free_pages >> place & 1) return (uint16_t)~kept;
    if (!page_has_objects(region, place)) return 0;
    struct page *page = page_at(region, place);
    size_t busy_bytes = (size_t)page->used * page->object_bytes + pieces_bytes(kept);
    if (busy_bytes > PAGE_BYTES - 2 * PIECE_BYTES) return 0; /* not worth a walk of its chain */
    struct holes holes;
    return page_find_holes(page, &holes) & (uint16_t)~kept;
}

/* One call of the system for each run of neighbouring pieces. */
static void region_discard(struct region *region, const uint16_t *pieces, bool may_be_large)
{
    size_t count = REGION_PAGES * PAGE_PIECES, run = 0;
    for (size_t i = 0; i <= count; i++) {
        if (i < count && pieces[i / PAGE_PIECES] >> i % PAGE_PIECES & 1) {
            run++;
        } else if (run > 0) {
            char *start = (char *)region + (i - run) * PIECE_BYTES;
            slabs.purging.discard(start, run * PIECE_BYTES, may_be_large);
            may_be_large = false;
            run = 0;
        }
    }
}

/* Returns the bytes that the system has got back. */
static size_t region_purge(struct region_record *record)
{
    struct region *region = record->region;
    uint16_t pieces[REGION_PAGES];
    size_t bytes = 0;
    for (unsigned i = 0; i < REGION_PAGES; i++) {
        pieces[i] = page_idle_pieces(record, i);
        bytes += pieces_bytes(pieces[i]);
    }
    bool is_whole = record->purged_bytes == 0;
    if (is_whole && bytes < PURGE_BYTES_MIN) return 0;
    for (unsigned i = 0; i < REGION_PAGES; i++) {
        if (pieces[i] != 0 && page_has_objects(region, i))
            page_unchain(page_at(region, i), pieces[i] | record->purged[i]);
        record->purged[i] |= pieces[i];
    }
    /* Otherwise the kernel would fill the gaps again, to make a large page of the region. */
    if (region->is_large) memory_region_advise(region, false);
    region->is_large = false;
    region_discard(region, pieces, is_whole);
    record->purged_bytes += (uint32_t)bytes;
    return bytes;
}

/* Purges the region if enough has been freed in it since the last look. That is an eighth of what
 * is left, because the last few objects pin the most. So the chains of a region that empties are
 * walked some dozens of times at most. Returns whether they were walked. */
static bool purge_look(struct purging *purging, struct region_record *record)
{
    if (record->region == atomic_load(&slabs_touched)) return false;
    size_t live = region_live_bytes(record->region);
    size_t idle = MEMORY_REGION_BYTES - live - record->purged_bytes;
    record->idle_floor = (uint32_t)MIN((size_t)record->idle_floor, idle);
    if (idle <= record->idle_floor + MIN(live / 8, PURGE_BYTES_MIN)) return false;
    size_t bytes = region_purge(record);
    record->idle_floor = (uint32_t)(idle - bytes);
    purging->purged_bytes += bytes;
    purging->idle_floor -= MIN(bytes, purging->idle_floor);
    return true;
}

/* Begins a sweep if much is idle, and noticeably more than the last sweep had to leave. */
static bool sweep_begin(struct purging *purging)
{
    size_t live = slabs.object_bytes + slabs.whole_count * PAGE_BYTES;
    size_t idle = slabs.region_count * MEMORY_REGION_BYTES - live - purging->purged_bytes;
    purging->idle_floor = MIN(purging->idle_floor, idle);
    if (idle < IDLE_BYTES_MIN || idle < live / IDLE_PART_MIN) return false;
    if (idle <= purging->idle_floor + live / IDLE_PART_MIN / 4) return false;
    purging->idle_floor = idle;
    purging->regions_left = slabs.region_count;
    return true;
}

void slabs_use_discard(slabs_discard discard)
{
    slabs.purging.discard = discard;
}

bool slabs_purge(void)
{
    struct purging *purging = &slabs.purging;
    if (purging->discard == NULL || !slabs_is_owner()) return false;
    if (purging->regions_left == 0 && !sweep_begin(purging)) return false;
    /* A bulk deletion that is still being collected is likely to empty whole regions. */
    if (slabs.returned != NULL) return true;
    /* The sweep goes downwards, because the last region takes the place of one that is closed. */
    purging->regions_left = MIN(purging->regions_left, slabs.region_count);
    for (int i = 0; i < REGIONS_A_STEP && purging->regions_left > 0; i++)
        if (purge_look(purging, &slabs.all[--purging->regions_left])) break;
    return true;
}

#endif
