/* Purging: unused memory inside regions goes back, and nothing that is in use. */
#include "base/ensure.h"
#include "base/memory.h"
#include "base/prng.h"
#include "base/slabs.h"
#include <pthread.h>
#include <string.h>

/* A sanitizer build has no regions. */
#ifdef EIR_SANITIZED
#define HAS_REGIONS false
#else
#define HAS_REGIONS true
#endif

#define OBJECTS 60000

static struct object {
    unsigned char *at;
    size_t size;
    unsigned char mark;
} objects[OBJECTS];
static size_t discarded_bytes;

/* Stands in for the system, and spoils the bytes so that any later use of them shows. */
static void discard(void *start, size_t bytes, bool may_be_large)
{
    (void)may_be_large;
    ensure((uintptr_t)start % 4096 == 0 && bytes % 4096 == 0);
    memset(start, 0xee, bytes);
    discarded_bytes += bytes;
}

static void advise(void *region, size_t bytes, bool wants_large)
{
    (void)region, (void)bytes, (void)wants_large;
}

static void create(struct object *object, size_t size)
{
    void *at = size == SLAB_PAGE_BYTES ? slabs_page_alloc() : slabs_alloc(size);
    *object = (struct object){ at, size, (unsigned char)((size_t)(object - objects) % 199) };
    memset(at, object->mark, size);
}

static void destroy(struct object *object)
{
    if (object->at == NULL) return;
    ensure(object->at[0] == object->mark);
    ensure(memcmp(object->at, object->at + 1, object->size - 1) == 0);
    if (object->size == SLAB_PAGE_BYTES)
        slabs_page_free(object->at);
    else
        slabs_free(object->at, object->size);
    object->at = NULL;
}

static void set_up(void)
{
    slabs_use_discard(discard);
    memory_use_large_pages(advise);
    discarded_bytes = 0;
}

static void tear_down(void)
{
    for (size_t i = 0; i < OBJECTS; i++) destroy(&objects[i]);
    struct slabs_stats stats;
    slabs_stats_read(&stats);
    ck_assert_uint_eq(stats.object_bytes, 0);
    ck_assert_uint_le(stats.purged_bytes, stats.regions * MEMORY_REGION_BYTES);
}

TEST_FIXTURE(set_up, tear_down);

static struct slabs_stats purge_all(void)
{
    while (slabs_purge()) {}
    struct slabs_stats stats;
    slabs_stats_read(&stats);
    return stats;
}

TEST(a_survivor_holds_a_few_kilobytes_and_a_refilled_region_asks_for_a_large_page_again)
{
    for (size_t i = 0; i < OBJECTS; i++) create(&objects[i], 440);
    size_t large_bytes = memory_large_bytes();
    struct slabs_stats full = purge_all();
    ck_assert_uint_eq(full.purged_bytes, 0);

    for (size_t i = 0; i < OBJECTS; i++)
        if (i % 500 != 0) destroy(&objects[i]);
    struct slabs_stats sparse = purge_all();
    ck_assert_uint_eq(sparse.purged_bytes, discarded_bytes);
    /* A survivor keeps its page's head and two pieces at most. The newest region stays whole. */
    ck_assert_uint_le(sparse.regions * MEMORY_REGION_BYTES - sparse.purged_bytes,
                      OBJECTS / 500 * 12 * KIB + MEMORY_REGION_BYTES);
    ck_assert_uint_le(memory_large_bytes(), MEMORY_REGION_BYTES);

    for (size_t i = 0; i < OBJECTS; i++)
        if (i % 500 != 0) create(&objects[i], 440);
    ck_assert_uint_eq(purge_all().regions, full.regions);
    ck_assert_uint_ge(memory_large_bytes() + MEMORY_REGION_BYTES, large_bytes);
}

TEST(scattered_holes_cost_no_large_page)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (size_t i = 0; i < OBJECTS; i++) create(&objects[i], 440);
    size_t large_bytes = memory_large_bytes();
    for (size_t i = 0; i < OBJECTS; i++)
        if (prng_below(&prng, 3) == 0) destroy(&objects[i]);
    ck_assert_uint_eq(purge_all().purged_bytes, 0);
    ck_assert_uint_eq(memory_large_bytes(), large_bytes);
}

static void *destroy_most(void *none)
{
    for (size_t i = 0; i < OBJECTS; i++)
        if (i % 97 != 0) destroy(&objects[i]);
    return none;
}

/* Objects that another thread has freed are chained through their bytes until they are collected,
 * so they must not be purged before. */
TEST(purging_goes_on_beside_a_thread_that_frees)
{
    for (size_t i = 0; i < OBJECTS; i++) create(&objects[i], 440);
    pthread_t thread;
    ck_assert_int_eq(pthread_create(&thread, NULL, destroy_most, NULL), 0);
    for (int i = 0; i < 1000; i++) {
        slabs_collect();
        slabs_purge();
    }
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    while (!slabs_collect()) slabs_purge();
    ck_assert_int_eq(purge_all().purged_bytes > 0, HAS_REGIONS);
}

static void vacate(struct object *object)
{
    if (object->at == NULL) return;
    object->at = object->size == SLAB_PAGE_BYTES ? slabs_page_vacate(object->at)
                                                 : slabs_vacate(object->at, object->size);
}

/* The sweep before the pass finds every piece in use, and the pass leaves less idle than that. */
TEST(what_a_pass_has_emptied_around_immovable_objects_is_purged)
{
    for (size_t i = 0; i < OBJECTS; i++) create(&objects[i], 440);
    for (size_t i = 0; i < OBJECTS; i++)
        if (i % 4 != 0) destroy(&objects[i]);
    ck_assert_uint_le(purge_all().purged_bytes, MEMORY_REGION_BYTES);

    slabs_vacate_begin();
    while (slabs_vacate_plan() == SLABS_PLANNING) {}
    for (size_t i = 0; i < OBJECTS; i++)
        if (i % 10000 != 0) vacate(&objects[i]);
    while (!slabs_vacate_end()) {}
    struct slabs_stats after = purge_all();
    ck_assert_uint_le(after.regions * MEMORY_REGION_BYTES - after.purged_bytes,
                      after.object_bytes + 2 * MEMORY_REGION_BYTES);
}

TEST_LOOP(objects_keep_their_bytes_while_sizes_shift, 0, 3)
{
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    for (int round = 0; round < 24; round++) {
        size_t size = 1 + prng_below(&prng, round % 4 == 0 ? 64 : SLAB_SIZE_MAX - 100);
        size_t spared = 2 + prng_below(&prng, 200);
        bool vacates = round % 5 == 4;
        if (vacates) slabs_vacate_begin();
        for (size_t i = 0; i < OBJECTS / 2; i++) {
            struct object *object = &objects[i];
            if (i % 200 == 0) slabs_purge();
            if (vacates && slabs_vacate_plan() == SLABS_LEAVING) vacate(object);
            if (prng_below(&prng, spared) == 0) continue;
            destroy(object);
            if (round % 3 == 1) continue;
            create(object, i % 3000 == 0 ? SLAB_PAGE_BYTES : size + prng_below(&prng, 100));
        }
        while (vacates && !slabs_vacate_end()) {}
    }
    ck_assert_int_eq(discarded_bytes > 0, HAS_REGIONS);
}

TEST(pages_that_come_and_go_at_the_end_of_a_region_open_no_new_ones)
{
    enum { REGION_PAGES = MEMORY_REGION_BYTES / SLAB_PAGE_BYTES, PAGES = 3 * (REGION_PAGES - 1) };
    for (size_t i = 0; i < PAGES; i++) create(&objects[i], SLAB_PAGE_BYTES);
    struct slabs_stats first, now;
    for (size_t round = 0; round < REGION_PAGES; round++) {
        create(&objects[PAGES], SLAB_PAGE_BYTES);
        if (round == 0) slabs_stats_read(&first);
        destroy(&objects[round]);
        destroy(&objects[PAGES]);
        slabs_stats_read(&now);
        ck_assert_uint_eq(now.regions, first.regions);
        create(&objects[round], SLAB_PAGE_BYTES);
    }
}
