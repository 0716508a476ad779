/* Slabs: pages of 64 KiB, each cut into objects of one size.
 *
 *   +----------------- page -----------------+
 *   | head (64 bytes) | object | object | ... |
 *   +-----------------------------------------+
 *
 * Pages are cut from regions of 2 MiB, for which all but the first ask for a large page of the
 * system: a small store stays small, and a large one is reached without walks through cold page
 * tables. An object's page and region are found by its address; a region is described in the head
 * of its first page. A page may also be given out whole, without a head, then never the first of
 * its region. A page with room stands in the list of its class. Freed objects of a page are chained
 * through their first two bytes. Counted as memory in use are the objects alone: heads and holes
 * are the allocator's, here as elsewhere.
 *
 * A sanitizer build hands every object to the C library instead, which then watches it. */
#include "base/slabs.h"

#include "base/ensure.h"
#include "base/slabs_internal.h"
#include <string.h>

/* Taken in by one call: some hundred microseconds. */
#define COLLECT_OBJECTS 4096
#define COLLECT_PAGES   64

static inline size_t step_up(size_t size)
{
    if (size > SLAB_FINE_MAX) return (size + SLAB_WIDE_STEP - 1) / SLAB_WIDE_STEP * SLAB_WIDE_STEP;
    return size == 0 ? SLAB_STEP : (size + SLAB_STEP - 1) / SLAB_STEP * SLAB_STEP;
}

size_t slabs_class(size_t size)
{
#ifdef EIR_SANITIZED
    return memory_class(size); /* exact, so that a sanitizer sees every byte too far */
#else
    return size > SLAB_SIZE_MAX ? memory_class(size) : step_up(size);
#endif
}

#ifdef EIR_SANITIZED

void *slabs_alloc(size_t size)
{
    return memory_alloc(size);
}

void slabs_free(void *object, size_t size)
{
    memory_free_sized(object, size);
}

void *slabs_page_alloc(void)
{
    memory_counted_new((int64_t)PAGE_BYTES);
    return memory_alloc_aligned(PAGE_BYTES, PAGE_BYTES);
}

void slabs_page_free(void *page)
{
    memory_counted(-(int64_t)PAGE_BYTES);
    memory_free_aligned(page, PAGE_BYTES, PAGE_BYTES);
}

bool slabs_collect(void)
{
    return true;
}

void *slabs_region_ahead(void)
{
    return NULL;
}

void slabs_touch(void *region)
{
    (void)region;
}

bool slabs_drop_ahead(void)
{
    return true;
}

bool slabs_should_move(const void *object, size_t size)
{
    (void)object;
    (void)size;
    return false;
}

void slabs_stats_read(struct slabs_stats *stats)
{
    *stats = (struct slabs_stats){ 0 };
}

static bool all_leave; /* so that whoever keeps a pointer too long is found */

void slabs_vacate_begin(void)
{
}

enum slabs_vacating slabs_vacate_plan(void)
{
    all_leave = true;
    return SLABS_LEAVING;
}

static bool should_leave(const void *object)
{
    (void)object;
    return all_leave;
}

void *slabs_page_vacate(void *page)
{
    return page;
}

bool slabs_vacate_end(void)
{
    all_leave = false;
    return true;
}

#else

struct slabs slabs;
_Atomic(void *) slabs_touched;
static _Thread_local bool is_owner;
static _Atomic(void *) freed_elsewhere; /* a chain through the objects' first eight bytes */
static _Atomic(void *) pages_freed_elsewhere;

static inline struct pages_of_class *class_of(size_t object_bytes)
{
    size_t fine = object_bytes / SLAB_STEP;
    size_t wide = FINE_CLASSES - 1 + (object_bytes - SLAB_FINE_MAX) / SLAB_WIDE_STEP;
    return &slabs.classes[object_bytes > SLAB_FINE_MAX ? wide : fine];
}

static struct page *page_of(const void *object)
{
    return (struct page *)((uintptr_t)object & ~(uintptr_t)(PAGE_BYTES - 1));
}

static void become_owner(void)
{
    ensure(!slabs.is_ready); /* one thread allocates */
    for (size_t i = 0; i < CLASSES; i++) list_init(&slabs.classes[i].with_room);
    list_init(&slabs.regions);
    slabs.is_ready = true;
    is_owner = true;
}

/* ---- Regions and pages ---- */

/* Not counted, as little as the regions are. */
static void all_grow(void)
{
    size_t size = slabs.region_places * sizeof(*slabs.all);
    slabs.region_places = MAX(2 * slabs.region_places, (size_t)64);
    struct region_record *all =
        memory_alloc_aligned(slabs.region_places * sizeof(*slabs.all), sizeof(void *));
    if (size > 0) {
        memcpy(all, slabs.all, size);
        memory_free_aligned(slabs.all, size, sizeof(void *));
    }
    slabs.all = all;
}

static struct region *region_open(void)
{
    bool is_large = slabs.region_count > 0;
    struct region *region = slabs.ahead;
    slabs.ahead = NULL;
    if (region == NULL) region = memory_region_alloc(is_large);
    *region = (struct region){ .free_pages = ALL_FREE,
                               .index = (uint32_t)slabs.region_count,
                               .fill = FILLS,
                               .is_large = is_large };
    list_append(&slabs.regions, &region->link);
    if (slabs.region_count == slabs.region_places) all_grow();
    /* The pages of a new region are about to be used, so they are no reason to purge it. */
    slabs.all[slabs.region_count++] =
        (struct region_record){ .region = region, .idle_floor = MEMORY_REGION_BYTES };
    return region;
}

static void region_close(struct region *region)
{
    struct region_record *record = &slabs.all[region->index];
    slabs.purging.purged_bytes -= record->purged_bytes;
    *record = slabs.all[--slabs.region_count];
    record->region->index = region->index;
    memory_region_free(region, region->is_large);
}

/* The purged pieces of this page will be used again. A region that has none left asks for a large
 * page again, which the kernel puts together in the background. */
static void page_unpurge(const void *page)
{
    uint16_t *purged = purged_of(page);
    if (*purged == 0) return;
    struct region *region = region_of(page);
    struct region_record *record = &slabs.all[region->index];
    record->purged_bytes -= (uint32_t)pieces_bytes(*purged);
    slabs.purging.purged_bytes -= pieces_bytes(*purged);
    record->idle_floor = 0;
    *purged = 0;
    if (record->purged_bytes > 0) return;
    ensure(!region->is_large);
    region->is_large = true;
    memory_region_advise(region, true);
}

/* A page that is none of those in `except`, a bit for each place. */
static void *page_take_free(uint32_t except)
{
    struct region *region = NULL;
    LIST_EACH(&slabs.regions, struct region, candidate, link)
    {
        if ((candidate->free_pages & ~except) == 0) continue;
        region = candidate;
        break;
    }
    if (region == NULL) region = region_open();
    unsigned place = (unsigned)__builtin_ctz(region->free_pages & ~except);
    region->free_pages &= ~(1u << place);
    if (region->free_pages == 0) list_remove(&region->link);
    if (place == REGION_PAGES - 1) slabs.all[region->index].idle_floor = 0; /* it is new no more */
    slabs.page_count++;
    void *page = (char *)region + place * PAGE_BYTES;
    page_unpurge(page);
    return page;
}

static void page_put_free(void *page)
{
    struct region *region = region_of(page);
    /* In front of one that is free altogether, which is the spare. */
    if (region->free_pages == 0 && !region->is_leaving) list_prepend(&slabs.regions, &region->link);
    region->free_pages |= page_bit(page);
    slabs.page_count--;
    if (region->free_pages != ALL_FREE) return;
    list_remove(&region->link);
    /* Without a spare region, objects that grow through the classes would open and close one again
     * and again, and the allocator keeps each of those for ten seconds. */
    size_t free_elsewhere = (slabs.region_count - 1) * REGION_PAGES - slabs.page_count;
    bool is_spare = free_elsewhere < REGION_PAGES && !region->is_leaving;
    if (region == atomic_load(&slabs_touched) || is_spare) {
        list_append(&slabs.regions, &region->link);
        return;
    }
    region_close(region);
}

static struct page *page_open(size_t object_bytes)
{
    struct page *page = page_take_free(0);
    *page = (struct page){
        .object_bytes = (uint16_t)object_bytes,
        .capacity = (uint16_t)((PAGE_BYTES - HEAD_BYTES) / object_bytes),
        .free_first = NO_OBJECT,
    };
    struct pages_of_class *class = class_of(object_bytes);
    list_append(&class->with_room, &page->link);
    class->page_count++;
    return page;
}

static void page_close(struct page *page)
{
    struct pages_of_class *class = class_of(page->object_bytes);
    list_remove(&page->link);
    class->page_count--;
    page_put_free(page);
}

static void chain_push(_Atomic(void *) *chain, void *object)
{
    void *first = atomic_load_explicit(chain, memory_order_relaxed);
    do {
        memcpy(object, &first, sizeof(first));
    } while (!atomic_compare_exchange_weak_explicit(chain, &first, object, memory_order_release,
                                                    memory_order_relaxed));
}

void *slabs_page_alloc(void)
{
    if (__builtin_expect(!is_owner, 0)) become_owner();
    slabs_collect();
    slabs.whole_count++;
    memory_counted_new((int64_t)PAGE_BYTES);
    void *page = page_take_free(1); /* in the first page stands what the region is */
    region_of(page)->whole_pages |= page_bit(page);
    return page;
}

static void whole_page_give(void *page)
{
    region_of(page)->whole_pages &= ~page_bit(page);
    slabs.whole_count--;
    page_put_free(page);
}

void slabs_page_free(void *page)
{
    memory_counted(-(int64_t)PAGE_BYTES);
    if (!is_owner) {
        chain_push(&pages_freed_elsewhere, page);
        return;
    }
    whole_page_give(page);
}

/* ---- Objects ---- */

/* All free objects of the page touch purged pieces: they are chained again. */
static __attribute__((noinline, cold)) void page_refill(struct page *page)
{
    unsigned purged = *purged_of(page);
    for (size_t place = page->capacity; place-- > 0;)
        if (object_pieces(page, place) & purged) page_chain(page, object_at(page, place), place);
    ensure(page->free_first != NO_OBJECT);
    page_unpurge(page);
}

static inline void *page_take(struct page *page)
{
    if (page->free_first == NO_OBJECT && page->fresh == page->capacity) page_refill(page);
    size_t place = page->free_first;
    char *object;
    if (place != NO_OBJECT) {
        object = object_at(page, place);
        memcpy(&page->free_first, object, sizeof(page->free_first));
    } else {
        object = object_at(page, page->fresh++);
    }
    if (++page->used == page->capacity) list_remove(&page->link);
    return object;
}

static void page_give(struct page *page, void *object)
{
    struct pages_of_class *class = class_of(page->object_bytes);
    size_t place = (size_t)((char *)object - object_at(page, 0)) / page->object_bytes;
    ensure(page->used > 0);
    page_chain(page, object, place);
    /* In front: what is nearly full is filled first, so that others can become empty. */
    if (page->used-- == page->capacity && !region_of(page)->is_leaving)
        list_prepend(&class->with_room, &page->link);
    class->object_count--;
    slabs.object_bytes -= page->object_bytes;
    if (page->used == 0) page_close(page);
}

void *slabs_alloc(size_t size)
{
    if (size > SLAB_SIZE_MAX) return memory_alloc(size);
    if (__builtin_expect(!is_owner, 0)) become_owner();
    size_t bytes = step_up(size);
    struct pages_of_class *class = class_of(bytes);
    struct page *page = LIST_FIRST(&class->with_room, struct page, link);
    if (__builtin_expect(page == NULL, 0)) {
        slabs_collect();
        page = LIST_FIRST(&class->with_room, struct page, link);
        if (page == NULL) page = page_open(bytes);
    }
    class->object_count++;
    slabs.object_bytes += bytes;
    memory_counted_new((int64_t)bytes);
    return page_take(page);
}

void slabs_free(void *object, size_t size)
{
    if (size > SLAB_SIZE_MAX) {
        memory_free_sized(object, size);
        return;
    }
    memory_counted(-(int64_t)step_up(size));
    if (is_owner)
        page_give(page_of(object), object);
    else
        chain_push(&freed_elsewhere, object);
}

/* The next of a chain; what other threads have freed follows when it is at its end. */
static void *chain_take(void **chain, _Atomic(void *) *elsewhere)
{
    if (*chain == NULL && atomic_load_explicit(elsewhere, memory_order_relaxed) != NULL)
        *chain = atomic_exchange_explicit(elsewhere, NULL, memory_order_acquire);
    void *first = *chain;
    if (first != NULL) memcpy(chain, first, sizeof(*chain));
    return first;
}

bool slabs_is_owner(void)
{
    return is_owner;
}

bool slabs_collect(void)
{
    if (!is_owner) return true;
    void *object = NULL, *page = NULL;
    for (int i = 0; i < COLLECT_OBJECTS; i++) {
        object = chain_take(&slabs.returned, &freed_elsewhere);
        if (object == NULL) break;
        page_give(page_of(object), object);
    }
    for (int i = 0; i < COLLECT_PAGES; i++) {
        page = chain_take(&slabs.returned_pages, &pages_freed_elsewhere);
        if (page == NULL) break;
        whole_page_give(page);
    }
    return object == NULL && page == NULL;
}

bool slabs_should_move(const void *object, size_t size)
{
    if (size > SLAB_SIZE_MAX || !is_owner) return false;
    const struct page *page = page_of(object);
    const struct pages_of_class *class = class_of(page->object_bytes);
    const struct page *filled = LIST_FIRST(&class->with_room, struct page, link);
    /* The class as a whole has a page's worth of holes, and this page is emptier than most. */
    size_t room = class->page_count * page->capacity - class->object_count;
    size_t average = class->object_count / class->page_count;
    return page != filled && room >= 2 * (size_t)page->capacity && page->used <= average;
}

void slabs_stats_read(struct slabs_stats *stats)
{
    size_t pages = slabs.page_count - slabs.whole_count;
    *stats = (struct slabs_stats){ .pages = pages,
                                   .page_bytes = pages * PAGE_BYTES,
                                   .object_bytes = slabs.object_bytes,
                                   .whole_pages = slabs.whole_count,
                                   .regions = slabs.region_count,
                                   .purged_bytes = slabs.purging.purged_bytes };
}

/* ---- Regions whose memory another thread finds ---- */

#define AHEAD_FROM  8 /* regions: in a smaller store one more would show */
#define AHEAD_PAGES 8 /* that are left when the next region is due: 16,000 small keys */

void *slabs_region_ahead(void)
{
    if (!is_owner || slabs.ahead != NULL || slabs.region_count < AHEAD_FROM) return NULL;
    size_t free_pages = slabs.region_count * REGION_PAGES - slabs.page_count;
    if (free_pages > AHEAD_PAGES || slabs.page_count == slabs.pages_undue) return NULL;
    if (atomic_load(&slabs_touched) != NULL) return NULL; /* the one before it */
    slabs.ahead = memory_region_alloc(true);
    atomic_store(&slabs_touched, slabs.ahead);
    return slabs.ahead;
}

/* The owner may be using the region already: a zero is replaced by a zero, and all else stays. */
void slabs_touch(void *region)
{
    _Atomic(char) *bytes = region;
    for (size_t at = 0; at < MEMORY_REGION_BYTES; at += PIECE_BYTES) {
        char zero = 0;
        (void)atomic_compare_exchange_strong(&bytes[at], &zero, 0);
    }
    atomic_store(&slabs_touched, NULL);
}

bool slabs_drop_ahead(void)
{
    if (slabs.ahead == NULL) return true;
    if (atomic_load(&slabs_touched) != NULL) return false;
    memory_region_free(slabs.ahead, true);
    slabs.ahead = NULL;
    slabs.pages_undue = slabs.page_count;
    return true;
}

/* ---- Vacating ---- */

#define REGIONS_A_STEP 8

static void region_leave(struct region *region)
{
    region->is_leaving = true;
    if (region->free_pages != 0) list_remove(&region->link);
    for (unsigned i = 0; i < REGION_PAGES; i++) {
        if (!page_has_objects(region, i)) continue;
        struct page *page = page_at(region, i);
        if (page->used < page->capacity) list_remove(&page->link);
    }
}

static void region_return(struct region *region)
{
    region->is_leaving = false;
    if (region->free_pages != 0) list_append(&slabs.regions, &region->link);
    for (unsigned i = 0; i < REGION_PAGES; i++) {
        if (!page_has_objects(region, i)) continue;
        struct page *page = page_at(region, i);
        if (page->used < page->capacity)
            list_append(&class_of(page->object_bytes)->with_room, &page->link);
    }
}

/* Regions that all objects need when they stand close, each class with a page that is not full. */
static size_t regions_needed(size_t live_bytes)
{
    size_t bytes = live_bytes + live_bytes / 16;
    for (size_t i = 0; i < CLASSES; i++)
        if (slabs.classes[i].page_count > 0) bytes += PAGE_BYTES;
    return bytes / MEMORY_REGION_BYTES + 1;
}

/* All regions are counted: which may leave? False: none. */
static bool vacate_choose(struct vacating *vacating)
{
    size_t needed = regions_needed(vacating->live_bytes);
    if (slabs.region_count <= needed) return false;
    size_t leaving = slabs.region_count - needed;
    unsigned fill = 0;
    /* What is nearly full stays: it would only go to another place. */
    while (fill < FILLS * 7 / 8 && vacating->counts[fill] <= leaving)
        leaving -= vacating->counts[fill++];
    vacating->fill_leaving = fill;
    vacating->more_leaving = fill == FILLS * 7 / 8 ? 0 : leaving;
    return true;
}

void slabs_vacate_begin(void)
{
    ensure(slabs.vacating.state == SLABS_ALL_STAY);
    slabs.vacating = (struct vacating){ .state = SLABS_PLANNING };
}

static void vacate_look(struct vacating *vacating, struct region *region)
{
    if (region == atomic_load(&slabs_touched)) return;
    if (!vacating->is_choosing) {
        size_t live_bytes = region_live_bytes(region);
        region->fill = (uint8_t)(live_bytes * FILLS / MEMORY_REGION_BYTES);
        vacating->live_bytes += live_bytes;
        vacating->counts[region->fill]++;
    } else if (region->fill < vacating->fill_leaving) {
        region_leave(region);
    } else if (region->fill == vacating->fill_leaving && vacating->more_leaving > 0) {
        vacating->more_leaving--;
        region_leave(region);
    }
}

enum slabs_vacating slabs_vacate_plan(void)
{
    struct vacating *vacating = &slabs.vacating;
    if (vacating->state != SLABS_PLANNING) return vacating->state;
    for (int i = 0; i < REGIONS_A_STEP && vacating->next < slabs.region_count; i++)
        vacate_look(vacating, slabs.all[vacating->next++].region);
    if (vacating->next < slabs.region_count) return SLABS_PLANNING;
    vacating->next = 0;
    if (vacating->is_choosing)
        vacating->state = SLABS_LEAVING;
    else if (!vacate_choose(vacating))
        vacating->state = SLABS_ALL_STAY;
    vacating->is_choosing = true;
    return vacating->state;
}

static bool should_leave(const void *object)
{
    return slabs.vacating.state == SLABS_LEAVING && region_of(object)->is_leaving;
}

/* Purging looks again only where more lies idle than at its last look, and a pass leaves less. But
 * the pass has also turned scattered holes into free pages: in a region that an immovable object
 * keeps, and in one that was opened for the last few objects. So purging must forget that look. */
bool slabs_vacate_end(void)
{
    struct vacating *vacating = &slabs.vacating;
    if (vacating->state != SLABS_ALL_STAY) vacating->next = 0;
    vacating->state = SLABS_ALL_STAY;
    for (int i = 0; i < REGIONS_A_STEP && vacating->next < slabs.region_count; i++) {
        struct region_record *record = &slabs.all[vacating->next++];
        if (record->region->is_leaving || record->region->free_pages != 0) record->idle_floor = 0;
        if (record->region->is_leaving) region_return(record->region);
    }
    if (vacating->next < slabs.region_count) return false;
    slabs.purging.idle_floor = 0;
    return true;
}

void *slabs_page_vacate(void *page)
{
    if (!should_leave(page)) return page;
    void *moved = slabs_page_alloc();
    memcpy(moved, page, PAGE_BYTES);
    slabs_page_free(page);
    return moved;
}

#endif

bool slabs_may_vacate(const void *object, size_t size)
{
    return size > SLAB_SIZE_MAX || should_leave(object);
}

void *slabs_vacate(void *object, size_t size)
{
    if (size > SLAB_SIZE_MAX) return memory_vacate(object, size);
    if (!should_leave(object)) return object;
    void *moved = slabs_alloc(size);
    memcpy(moved, object, size);
    slabs_free(object, size);
    return moved;
}

void *slabs_resize(void *object, size_t before, size_t after)
{
    if (slabs_class(before) == slabs_class(after)) return object;
    void *moved = slabs_alloc(after);
    memcpy(moved, object, MIN(before, after));
    slabs_free(object, before);
    return moved;
}
