/* The bucket table against a plain array: contents, SCAN's promise, fairness, memory. */
#include "base/table.h"

#include "base/memory.h"
#include "base/slabs.h"
#include "base/table_inline.h"
#include "base/table_reserve.h"
#include "lib/expect.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

struct item {
    uint32_t id; /* its bytes are the key */
    bool is_in;
    bool is_marked;
    bool is_seen;
    bool is_stable; /* in the table during a whole scan */
};

static struct bytes item_key(const void *entry)
{
    const struct item *item = entry;
    return bytes_of(&item->id, sizeof(item->id));
}

#define ITEM_COUNT 60000

static struct table_rules rules = { .key_of = item_key, .hash_key = { { 1, 2 } } };
static struct item *items;
static struct table *table;
static struct prng prng;
static size_t memory_before;

static void set_up(void)
{
    memory_before = memory_used();
    items = memory_alloc_zero(ITEM_COUNT * sizeof(*items));
    for (uint32_t i = 0; i < ITEM_COUNT; i++) items[i].id = i;
    table = NULL;
    prng_init(&prng, 42);
}

static void tear_down(void)
{
    table_destroy(table, NULL, NULL);
    memory_free(items);
    ck_assert_uint_eq(memory_used(), memory_before);
}

static uint64_t item_hash(const struct item *item)
{
    return hash_bytes(&rules.hash_key, item_key(item));
}

static struct table_cell *item_find(const struct item *item)
{
    return table_find(table, &rules, item_hash(item), item_key(item));
}

static void item_insert(struct item *item)
{
    struct table_cell *cell = table_insert(&table, &rules, item_hash(item), item);
    expect(table_cell_entry(cell) == item);
    table_cell_mark(cell, item->is_marked);
    item->is_in = true;
}

static void item_remove(struct item *item)
{
    struct table_cell *cell = item_find(item);
    expect(cell != NULL);
    table_remove(&table, &rules, item_hash(item), cell);
    item->is_in = item->is_stable = false;
}

static void check_all(size_t count)
{
    ck_assert_uint_eq(table_count(table), count);
    for (size_t i = 0; i < ITEM_COUNT; i++) {
        struct table_cell *cell = item_find(&items[i]);
        expect((cell != NULL) == items[i].is_in);
        if (cell == NULL) continue;
        expect(table_cell_entry(cell) == &items[i]);
        expect((table_cell_is_marked(cell)) == items[i].is_marked);
    }
}

START_TEST(what_went_in_is_found_until_it_goes_out)
{
    size_t count = 0;
    for (int round = 0; round < 8; round++) {
        /* Phases of growing and shrinking, through segments (more than 7680 entries) and back. */
        uint64_t inserts = round % 2 == 0 ? 9 : 2;
        for (int i = 0; i < 30000; i++) {
            struct item *item = &items[prng_below(&prng, round < 4 ? ITEM_COUNT : 40)];
            bool insert = prng_chance(&prng, inserts, 11);
            if (insert && !item->is_in) {
                item->is_marked = prng_chance(&prng, 1, 3);
                item_insert(item);
                count++;
            } else if (!insert && item->is_in) {
                item_remove(item);
                count--;
            }
        }
        check_all(count);
    }
    for (size_t i = 0; i < ITEM_COUNT; i++)
        if (items[i].is_in) item_remove(&items[i]);
    ck_assert_ptr_null(table);
}
END_TEST

START_TEST(a_table_in_its_owners_storage_is_all_zero_when_empty)
{
    struct table place = { 0 };
    const struct table empty = { 0 };
    for (int round = 0; round < 3; round++) {
        size_t count = round == 1 ? 20000 : 30;
        for (size_t i = 0; i < count; i++)
            table_insert_in(&place, &rules, item_hash(&items[i]), &items[i]);
        ck_assert_uint_eq(table_count(&place), count);
        if (round == 2) break;
        for (size_t i = 0; i < count; i++) {
            uint64_t hash = item_hash(&items[i]);
            struct table_cell *cell = table_find(&place, &rules, hash, item_key(&items[i]));
            expect(cell != NULL);
            table_remove_in(&place, &rules, hash, cell);
        }
        ck_assert_mem_eq(&place, &empty, sizeof(empty));
    }
    table = table_take(&place);
    ck_assert_mem_eq(&place, &empty, sizeof(empty));
    ck_assert_uint_eq(table_count(table), 30);
    ck_assert_ptr_null(table_take(&place));
}
END_TEST

START_TEST(an_entry_may_move_without_leaving)
{
    item_insert(&items[5]);
    struct item copy = items[5];
    table_cell_mark(item_find(&items[5]), true);
    table_cell_set_entry(item_find(&items[5]), &copy);
    expect(table_cell_entry(item_find(&items[5])) == &copy);
    expect(table_cell_is_marked(item_find(&items[5])));
}
END_TEST

static void see(void *context, const struct table_cell *cell)
{
    struct item *item = table_cell_entry(cell);
    expect(item->is_in);
    item->is_seen = true;
    ++*(size_t *)context;
}

START_TEST(a_scan_of_a_still_table_sees_each_entry_once)
{
    for (size_t count = 0; count < 20000; count = count * 3 + 1) {
        while (table_count(table) < count) item_insert(&items[table_count(table)]);
        size_t visited = 0;
        uint64_t cursor = 0;
        do cursor = table_scan(table, cursor, see, &visited);
        while (cursor != 0);
        ck_assert_uint_eq(visited, count);
        for (size_t i = 0; i < count; i++) {
            expect(items[i].is_seen);
            items[i].is_seen = false;
        }
    }
}
END_TEST

/* Between steps of the scan entries come and go; who stays must be seen. */
static void scan_once(uint64_t inserts_of_10, size_t changes)
{
    for (size_t i = 0; i < ITEM_COUNT; i++) {
        items[i].is_seen = false;
        items[i].is_stable = items[i].is_in;
    }
    size_t visited = 0;
    uint64_t cursor = 0;
    do {
        cursor = table_scan(table, cursor, see, &visited);
        for (size_t i = 0; i < changes; i++) {
            struct item *item = &items[prng_below(&prng, ITEM_COUNT)];
            bool insert = prng_chance(&prng, inserts_of_10, 10);
            if (insert && !item->is_in) item_insert(item);
            if (!insert && item->is_in) item_remove(item);
        }
    } while (cursor != 0);
    for (size_t i = 0; i < ITEM_COUNT; i++) expect(!items[i].is_stable || items[i].is_seen);
}

START_TEST(a_scan_sees_all_that_stays_while_the_table_grows_and_shrinks)
{
    for (int run = 0; run < 40; run++) {
        size_t start = (size_t)prng_below(&prng, run < 30 ? 300 : 20000);
        for (size_t i = 0; i < start; i++) {
            struct item *item = &items[prng_below(&prng, ITEM_COUNT)];
            if (!item->is_in) item_insert(item);
        }
        scan_once(prng_below(&prng, 11), (size_t)prng_below(&prng, 30));
        if (table_count(table) < 30000) continue;
        for (size_t i = 0; i < ITEM_COUNT; i++)
            if (items[i].is_in) item_remove(&items[i]);
    }
}
END_TEST

START_TEST(random_entries_are_fair)
{
    /* Chi-square with k - 1 degrees of freedom has mean k - 1 and deviation sqrt(2(k - 1)); five
     * deviations above is a bound that an even choice misses less than once in a million runs,
     * and the seed is fixed anyway. */
    static const size_t counts[] = { 1, 2, 7, 9, 100, 1000, 1111, 1500 };
    for (size_t c = 0; c < COUNT_OF(counts); c++) {
        size_t count = counts[c];
        while (table_count(table) < count) item_insert(&items[table_count(table)]);
        size_t *hits = memory_alloc_zero(count * sizeof(*hits));
        const double expected = 200;
        for (size_t i = 0; i < count * 200; i++) {
            struct item *item = table_cell_entry(table_random(table, &prng));
            hits[item->id]++;
        }
        double chi_square = 0;
        for (size_t i = 0; i < count; i++)
            chi_square += ((double)hits[i] - expected) * ((double)hits[i] - expected) / expected;
        double freedom = (double)count - 1;
        double excess = chi_square - freedom;
        expect(excess <= 0 || excess * excess <= 25 * 2 * freedom);
        memory_free(hits);
    }
}
END_TEST

START_TEST(a_walk_and_the_buckets_show_every_entry_once)
{
    for (uint32_t i = 0; i < 9000; i++) item_insert(&items[i]);
    struct table_walk walk = { 0 };
    size_t count = 0;
    for (struct table_cell *cell; (cell = table_walk_next(table, &walk)) != NULL; count++) {
        struct item *item = table_cell_entry(cell);
        expect(!item->is_seen);
        item->is_seen = true;
    }
    ck_assert_uint_eq(count, 9000);

    size_t visited = 0;
    for (size_t i = 0; i < table_bucket_count(table); i++)
        table_visit_bucket(table, i, see, &visited);
    ck_assert_uint_eq(visited, 9000);
    ck_assert_uint_lt(table_bucket_of(table, item_hash(&items[3])), table_bucket_count(table));
    ck_assert_uint_eq(table_bucket_parent(5), 1);
    ck_assert_uint_eq(table_bucket_parent(1), 0);
}
END_TEST

static void release(void *context, void *entry)
{
    struct item *item = entry;
    expect(item->is_in);
    item->is_in = false;
    ++*(size_t *)context;
}

START_TEST(a_table_is_destroyed_in_slices)
{
    for (uint32_t i = 0; i < 20000; i++) item_insert(&items[i]);
    size_t total = 0, steps = 0, released = 0, sum = 0;
    bool done = false;
    while (!done) {
        done = table_destroy_step(&table, 100, release, &total, &released);
        sum += released;
        steps++;
    }
    ck_assert_uint_eq(total, 20000);
    ck_assert_uint_ge(sum, 20000);
    ck_assert_uint_gt(steps, 100);
    ck_assert_ptr_null(table);
}
END_TEST

static void *destroy_in_slices(void *context)
{
    uint64_t allocations = memory_allocation_count();
    size_t released;
    while (!table_destroy_step(&table, 100, NULL, NULL, &released)) {}
    *(uint64_t *)context = memory_allocation_count() - allocations;
    return NULL;
}

/* Slabs are allocated by one thread, and freed by any. */
START_TEST(another_thread_may_destroy_a_table_of_any_size)
{
    static const uint32_t counts[] = { 1, 10, 300, 3000, ITEM_COUNT };
    for (size_t round = 0; round < COUNT_OF(counts); round++) {
        for (uint32_t i = 0; i < counts[round]; i++) item_insert(&items[i]);
        pthread_t thread;
        uint64_t allocations;
        ck_assert_int_eq(pthread_create(&thread, NULL, destroy_in_slices, &allocations), 0);
        ck_assert_int_eq(pthread_join(thread, NULL), 0);
        ck_assert_ptr_null(table);
        ck_assert_uint_eq(allocations, 0);
        for (uint32_t i = 0; i < counts[round]; i++) items[i].is_in = false;
    }
    slabs_collect();
}
END_TEST

START_TEST(an_entry_costs_twelve_bytes_of_lines)
{
    double worst = 0;
    for (uint32_t i = 0; i < ITEM_COUNT; i++) {
        item_insert(&items[i]);
        if (i < 10000) continue;
        double bytes = (double)table_memory(table) / (i + 1);
        if (bytes > worst) worst = bytes;
    }
    printf("table: at most %.2f bytes an entry between 10000 and %d entries\n", worst, ITEM_COUNT);
    expect(worst < 13.5); /* 11.9 and the unused part of the last segment */
}
END_TEST

START_TEST(nearly_every_entry_is_proposed_ahead_wherever_its_line_is)
{
    for (uint32_t i = 0; i < 20000; i++) item_insert(&items[i]);
    uint32_t first = 0, chained = 0, others = 0;
    for (uint32_t i = 0; i < 20000; i++) {
        uint64_t hash = item_hash(&items[i]);
        struct table_cell *cell = table_propose(table, hash);
        bool is_first = cell != NULL;
        if (!is_first) cell = table_propose_chained(table, hash);
        if (cell == NULL || table_cell_entry(cell) != &items[i])
            others++;
        else if (is_first)
            first++;
        else
            chained++;
    }
    expect(chained > 1000); /* those that the first line does not hold */
    expect(others < 100);   /* another entry with the same tag stands before them */
    expect(first + chained + others == 20000);
}
END_TEST

START_TEST(prefetching_touches_nothing)
{
    table_prefetch_bucket(NULL, 1);
    table_prefetch_chain(NULL, 1);
    for (uint32_t i = 0; i < 100; i++) {
        item_insert(&items[i]);
        table_prefetch_bucket(table, item_hash(&items[i]));
        table_prefetch_chain(table, item_hash(&items[i]));
        table_prefetch_chain(table, item_hash(&items[i + 100]));
    }
    check_all(100);
}
END_TEST

START_TEST(reserving_gives_the_buckets_that_inserting_gives)
{
    static const size_t counts[] = { 1, 11, 12, 1000, 20000 };
    for (size_t k = 0; k < COUNT_OF(counts); k++) {
        for (size_t i = 0; i < counts[k]; i++) item_insert(&items[i]);
        size_t buckets = table_bucket_count(table);
        for (size_t i = 0; i < counts[k]; i++) item_remove(&items[i]);

        item_insert(&items[0]);
        table_reserve(table, &rules, counts[k]);
        ck_assert_uint_eq(table_bucket_count(table), buckets);
        for (size_t i = 1; i < counts[k]; i++) item_insert(&items[i]);
        ck_assert_uint_eq(table_bucket_count(table), buckets);
        check_all(counts[k]);
        for (size_t i = 0; i < counts[k]; i++) item_remove(&items[i]);
    }
    item_insert(&items[0]);
    table_reserve(table, &rules, 20000); /* tear_down destroys it unfilled */
}
END_TEST

int main(void)
{
    TCase *tests = tcase_create("table");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, what_went_in_is_found_until_it_goes_out);
    tcase_add_test(tests, reserving_gives_the_buckets_that_inserting_gives);
    tcase_add_test(tests, a_table_in_its_owners_storage_is_all_zero_when_empty);
    tcase_add_test(tests, an_entry_may_move_without_leaving);
    tcase_add_test(tests, a_scan_of_a_still_table_sees_each_entry_once);
    tcase_add_test(tests, a_scan_sees_all_that_stays_while_the_table_grows_and_shrinks);
    tcase_add_test(tests, random_entries_are_fair);
    tcase_add_test(tests, a_walk_and_the_buckets_show_every_entry_once);
    tcase_add_test(tests, a_table_is_destroyed_in_slices);
    tcase_add_test(tests, another_thread_may_destroy_a_table_of_any_size);
    tcase_add_test(tests, an_entry_costs_twelve_bytes_of_lines);
    tcase_add_test(tests, nearly_every_entry_is_proposed_ahead_wherever_its_line_is);
    tcase_add_test(tests, prefetching_touches_nothing);
    Suite *suite = suite_create("base/table");
    suite_add_tcase(suite, tests);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
