/* Large pages: a wish reaches the kernel, and is taken back. */
#include "os/pages.h"

#include "base/blocks.h"
#include "base/memory.h"
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Does the kernel's account of the mapping around `at` show this flag? */
static bool has_flag(const void *at, const char *flag)
{
    FILE *smaps = fopen("/proc/self/smaps", "r");
    ck_assert_ptr_nonnull(smaps);
    char line[4096];
    bool is_around = false, has = false;
    while (fgets(line, sizeof(line), smaps) != NULL) {
        unsigned long start, end;
        if (sscanf(line, "%lx-%lx ", &start, &end) == 2)
            is_around = (unsigned long)(uintptr_t)at - start < end - start;
        if (is_around && strncmp(line, "VmFlags:", 8) == 0 && strstr(line, flag) != NULL)
            has = true;
    }
    fclose(smaps);
    return has;
}

START_TEST(a_region_asks_for_large_pages_until_it_is_given_up)
{
    bool has_regions = memory_use_large_pages(pages_advise);
    char *region = memory_region_alloc(true);
    if (pages_policy() != PAGES_NEVER) ck_assert_int_eq(has_flag(region, " hg"), has_regions);
    memset(region, 1, MEMORY_REGION_BYTES);
    pages_advise(region, MEMORY_REGION_BYTES, false);
    ck_assert(!has_flag(region, " hg"));
    ck_assert_int_eq(region[MEMORY_REGION_BYTES - 1], 1);
    memory_region_free(region, true);
    ck_assert_uint_eq(memory_large_bytes(), 0);
}
END_TEST

START_TEST(discarding_empties_whole_pages_and_spares_their_neighbours)
{
    size_t page = (size_t)getpagesize();
    char *region = memory_region_alloc(false);
    pages_advise(region, MEMORY_REGION_BYTES, true);
    memset(region, 1, MEMORY_REGION_BYTES);
    pages_advise(region, MEMORY_REGION_BYTES, false);
    pages_discard(region + page - 1, 2 * page + 2, true);
    pages_discard(region + 4 * page + 1, page, false);
    for (size_t at = 0; at < 6 * page; at += page / 2)
        ck_assert_int_eq(region[at], at < page || at >= 3 * page);
    memory_region_free(region, false);
}
END_TEST

START_TEST(a_long_block_keeps_its_bytes_when_it_grows_and_shrinks)
{
    memory_use_pages(pages_resize);
    size_t used = memory_used();
    size_t size = 0;
    unsigned char *block = NULL;
    static const size_t steps[] = { 100, 300 * KIB, 3 * MIB, 9 * MIB + 1, 50 * MIB, 3 * MIB, KIB };
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        size_t next = block_size(steps[i]);
        ck_assert_uint_ge(next, steps[i]);
        block = block_resize(block, size, next);
        for (size_t at = 0; at < MIN(size, next); at += 97) ck_assert_int_eq(block[at], at % 251);
        for (size_t at = 0; at < next; at++) block[at] = (unsigned char)(at % 251);
        size = next;
        ck_assert_uint_ge(memory_used(), used + size);
    }
    block_free(block, size);
    ck_assert_uint_eq(memory_used(), used);
}
END_TEST

int main(void)
{
    TCase *tests = tcase_create("pages");
    tcase_add_test(tests, a_region_asks_for_large_pages_until_it_is_given_up);
    tcase_add_test(tests, discarding_empties_whole_pages_and_spares_their_neighbours);
    tcase_add_test(tests, a_long_block_keeps_its_bytes_when_it_grows_and_shrinks);
    Suite *suite = suite_create("os/pages");
    suite_add_tcase(suite, tests);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
