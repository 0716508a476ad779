/* Tests fibers: yielding, resuming and reuse. */
#include "base/fiber.h"

#include "lib/expect.h"
#include "lib/unit.h"
#include <string.h>

#define STACK_SIZE (256 * 1024)

struct steps {
    struct fiber *fiber;
    int done;
    int wanted;
    double sum;
};

/* Yields from deep in a recursion, and checks afterwards that the data on the stack are intact. */
static int descend(struct steps *steps, int depth)
{
    char marks[64];
    memset(marks, depth, sizeof(marks));
    if (depth == 0) {
        steps->done++;
        fiber_yield(steps->fiber);
        return 0;
    }
    int sum = descend(steps, depth - 1) + depth;
    for (size_t i = 0; i < sizeof(marks); i++) expect(marks[i] == (char)depth);
    return sum;
}

static void work(void *context)
{
    struct steps *steps = context;
    while (steps->done < steps->wanted) {
        /* The compiler may keep this value in a register, which a fiber switch must then
         * preserve. */
        double part = 0.5 + steps->done;
        expect(descend(steps, 100) == 5050);
        steps->sum += part;
    }
}

TEST(it_goes_on_where_it_was_left)
{
    struct steps steps = { .fiber = fiber_create(STACK_SIZE), .wanted = 10 };
    bool is_done = fiber_run(steps.fiber, work, &steps);
    for (int i = 1; i <= 10; i++) {
        expect(!is_done);
        expect(steps.done == i);
        is_done = fiber_resume(steps.fiber);
    }
    expect(is_done);
    expect(steps.sum == 50.0);
    fiber_destroy(steps.fiber);
}

TEST(one_stack_serves_many_works)
{
    struct fiber *fiber = fiber_create(STACK_SIZE);
    for (int i = 0; i < 1000; i++) {
        struct steps steps = { .fiber = fiber, .wanted = i % 3 };
        bool is_done = fiber_run(fiber, work, &steps);
        while (!is_done) is_done = fiber_resume(fiber);
        expect(steps.done == i % 3);
    }
    fiber_destroy(fiber);
}

TEST(two_take_turns)
{
    struct steps one = { .fiber = fiber_create(STACK_SIZE), .wanted = 5 };
    struct steps other = { .fiber = fiber_create(STACK_SIZE), .wanted = 5 };
    fiber_run(one.fiber, work, &one);
    fiber_run(other.fiber, work, &other);
    for (int i = 2; i <= 5; i++) {
        expect(!fiber_resume(one.fiber));
        expect(!fiber_resume(other.fiber));
        expect(one.done == i && other.done == i);
    }
    expect(fiber_resume(other.fiber));
    expect(fiber_resume(one.fiber));
    fiber_destroy(one.fiber);
    fiber_destroy(other.fiber);
}
