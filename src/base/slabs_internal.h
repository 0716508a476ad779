/* The layout of slabs, which slabs.c allocates from and slabs_purge.c gives back to the system.
 *
 * A page consists of 16 pieces, each as large as a page of the system. A piece without an object
 * may be purged, which loses its bytes. So a free object that touches a purged piece is in no
 * chain. It is chained again when its page has no other room left. */
#ifndef EIR_BASE_SLABS_INTERNAL_H
#define EIR_BASE_SLABS_INTERNAL_H

#include "base/list.h"
#include "base/memory.h"
#include "base/slabs.h"
#include <stdatomic.h>
#include <string.h>

#define PAGE_BYTES   SLAB_PAGE_BYTES
#define REGION_PAGES (MEMORY_REGION_BYTES / PAGE_BYTES)
#define ALL_FREE     UINT32_MAX
#define HEAD_BYTES   ((size_t)64)
#define FINE_CLASSES (SLAB_FINE_MAX / SLAB_STEP + 1)
#define CLASSES      (FINE_CLASSES + (SLAB_SIZE_MAX - SLAB_FINE_MAX) / SLAB_WIDE_STEP)
#define NO_OBJECT    UINT16_MAX
#define PIECE_BYTES  ((size_t)4096) /* the smallest page of any system */
#define PAGE_PIECES  (PAGE_BYTES / PIECE_BYTES)
static_assert(REGION_PAGES == 32, "a bit for each page");
static_assert(PAGE_PIECES == 16, "a bit for each piece");

struct page {
    struct list_link link; /* among those of its class that have room */
    uint32_t used;
    uint16_t object_bytes;
    uint16_t capacity;
    uint16_t fresh;      /* objects from here on were never given out */
    uint16_t free_first; /* of the chain of freed ones */
};

/* At the very start of its memory. */
struct region {
    struct page first;     /* the head of the first page, while it holds objects */
    struct list_link link; /* among those that have a free page */
    uint32_t free_pages;   /* a bit for each */
    uint32_t whole_pages;  /* those given out whole */
    uint32_t index;        /* in the array of all */
    uint8_t fill;          /* of FILLS, when it was last looked at */
    bool is_large;
    bool is_leaving; /* is in no list, and neither are its pages */
};
static_assert(sizeof(struct region) <= HEAD_BYTES, "the head has its place");

/* What purging knows of a region, for which its head has no room. */
struct region_record {
    struct region *region;
    uint16_t purged[REGION_PAGES]; /* for each page, a bit for each piece */
    uint32_t purged_bytes;
    uint32_t idle_floor; /* idle bytes that the last look could not purge */
};

/* Memory is idle if it is neither in use nor purged. A sweep looks at each region once. */
struct purging {
    slabs_discard discard;
    size_t regions_left; /* of the sweep that is under way */
    size_t idle_floor;   /* idle bytes that the last sweep could not purge */
    size_t purged_bytes;
};

struct pages_of_class {
    struct list with_room;
    size_t page_count;
    size_t object_count;
};

#define FILLS 64 /* steps in which it is told how full a region is */

struct vacating {
    enum slabs_vacating state;
    bool is_choosing; /* else still counting */
    size_t next;      /* region to look at */
    size_t live_bytes;
    size_t counts[FILLS + 1]; /* of regions, by their fill */
    unsigned fill_leaving;    /* below this all leave, and of this */
    size_t more_leaving;      /* so many */
};

struct slabs {
    bool is_ready;
    struct pages_of_class classes[CLASSES];
    struct list regions;  /* with a free page */
    void *returned;       /* a chain of what other threads have freed and is not taken in yet */
    void *returned_pages; /* the same of whole pages */
    void *ahead;          /* owned; the next region */
    size_t pages_undue;   /* in use when the last one ahead was not needed */

    struct region_record *all; /* owned */
    size_t region_count;
    size_t region_places;
    struct vacating vacating;
    struct purging purging;
    size_t page_count;
    size_t whole_count; /* of these, given out whole */
    size_t object_bytes;
};

extern struct slabs slabs;
/* The region that another thread is at; it stays meanwhile. */
extern _Atomic(void *) slabs_touched;

/* Whether this is the one thread that allocates. */
bool slabs_is_owner(void);

static inline struct region *region_of(const void *page)
{
    return (struct region *)((uintptr_t)page & ~(uintptr_t)(MEMORY_REGION_BYTES - 1));
}

static inline uint32_t page_bit(const void *page)
{
    return 1u << ((uintptr_t)page & (MEMORY_REGION_BYTES - 1)) / PAGE_BYTES;
}

static inline uint16_t *purged_of(const void *page)
{
    return &slabs.all[region_of(page)->index].purged[__builtin_ctz(page_bit(page))];
}

static inline size_t pieces_bytes(unsigned pieces)
{
    return (size_t)__builtin_popcount(pieces) * PIECE_BYTES;
}

static inline char *object_at(struct page *page, size_t place)
{
    return (char *)page + HEAD_BYTES + place * page->object_bytes;
}

/* The pieces of its page that an object touches, a bit for each. */
static inline unsigned object_pieces(const struct page *page, size_t place)
{
    size_t start = HEAD_BYTES + place * page->object_bytes;
    return 1u << start / PIECE_BYTES | 1u << (start + page->object_bytes - 1) / PIECE_BYTES;
}
static_assert(SLAB_SIZE_MAX <= PIECE_BYTES, "an object touches two pieces at most");

static inline void page_chain(struct page *page, void *object, size_t place)
{
    memcpy(object, &page->free_first, sizeof(page->free_first));
    page->free_first = (uint16_t)place;
}

static inline struct page *page_at(const struct region *region, unsigned place)
{
    return (struct page *)(void *)((uintptr_t)region + place * PAGE_BYTES);
}

/* It has a head, and objects. */
static inline bool page_has_objects(const struct region *region, unsigned place)
{
    return !((region->free_pages | region->whole_pages) >> place & 1);
}

static inline size_t region_live_bytes(const struct region *region)
{
    size_t bytes = (size_t)__builtin_popcount(region->whole_pages) * PAGE_BYTES;
    for (unsigned i = 0; i < REGION_PAGES; i++) {
        if (!page_has_objects(region, i)) continue;
        const struct page *page = page_at(region, i);
        bytes += (size_t)page->used * page->object_bytes;
    }
    return bytes;
}

#endif
