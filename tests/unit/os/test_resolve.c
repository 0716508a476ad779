/* Tests the resolver with host names that every machine knows. */
#include "lib/unit.h"
#include "os/resolve.h"

#include "os/process.h"
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void count_wake(void *context)
{
    atomic_fetch_add((atomic_int *)context, 1);
}

static struct resolved take(struct resolver *resolver)
{
    struct resolved answer;
    while (!resolver_take(resolver, &answer)) process_stall(1);
    return answer;
}

TEST(every_request_gets_an_answer)
{
    atomic_int wakes = 0;
    struct resolver *resolver = resolver_create(count_wake, &wakes);
    for (uint64_t token = 0; token < 100; token++) resolver_ask(resolver, token, "127.0.0.5");
    uint64_t sum = 0;
    for (int i = 0; i < 100; i++) {
        struct resolved answer = take(resolver);
        ck_assert_uint_eq(answer.count, 1);
        ck_assert_str_eq(answer.addresses[0], "127.0.0.5");
        sum += answer.token;
        resolved_fini(&answer);
    }
    ck_assert_uint_eq(sum, 99 * 100 / 2);
    ck_assert_int_ge(wakes, 1);
    resolver_destroy(resolver);
}

TEST(a_name_that_cannot_be_says_why)
{
    atomic_int wakes = 0;
    struct resolver *resolver = resolver_create(count_wake, &wakes);
    resolver_ask(resolver, 7, "no name at all");
    struct resolved answer = take(resolver);
    ck_assert_uint_eq(answer.token, 7);
    ck_assert_uint_eq(answer.count, 0);
    ck_assert_str_eq(answer.host, "no name at all");
    ck_assert_ptr_nonnull(answer.why);
    resolved_fini(&answer);
    resolver_ask(resolver, 8, "never taken");
    resolver_destroy(resolver);
}

TEST(shuffling_keeps_every_address)
{
    enum { COUNT = 40 };
    struct resolved answer = { .count = COUNT };
    answer.addresses = calloc(COUNT, sizeof(*answer.addresses));
    for (int i = 0; i < COUNT; i++) snprintf(answer.addresses[i], RESOLVE_IP_SIZE, "10.0.0.%d", i);
    resolved_shuffle(&answer, 5);
    int moved = 0;
    int sum = 0;
    for (int i = 0; i < COUNT; i++) {
        int last = atoi(strrchr(answer.addresses[i], '.') + 1);
        moved += last != i;
        sum += last;
    }
    ck_assert_int_gt(moved, COUNT / 2);
    ck_assert_int_eq(sum, (COUNT - 1) * COUNT / 2);
    free(answer.addresses);
}
