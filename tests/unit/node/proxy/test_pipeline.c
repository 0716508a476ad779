/* Tests the limits and pauses of a proxy client's request pipeline. The order of its requests is
 * checked by the deep simulator. */
#include "lib/unit.h"
#include "node/proxy/pipeline.h"

static struct pipeline pipeline;
static const char member;

static void set_up(void)
{
    pipeline_init(&pipeline);
}

static void tear_down(void)
{
    pipeline_fini(&pipeline);
}

TEST_FIXTURE(set_up, tear_down);

static struct request_part *add(size_t size, uint32_t flags)
{
    struct request_draft draft = { 0 };
    memset(buffer_reserve(&draft.text, size), 'x', size);
    draft.text.size = size;
    draft_add_part(&draft, (struct draft_part){ .size = size });
    struct proxy_request *request = proxy_request_create(&draft);
    draft_fini(&draft);
    request->flags = flags;
    pipeline_add(&pipeline, request);
    return request->parts;
}

static void answer(struct request_part *part)
{
    pipeline_on_answer(&pipeline, part);
    proxy_request_destroy(pipeline_take_answered(&pipeline));
}

TEST(it_is_full_at_its_count_or_its_size)
{
    answer(add(2 * PIPELINE_SIZE_MAX, 0));
    struct request_part *alone = add(1, FORWARD_ALONE);
    ck_assert(!pipeline_has_room(&pipeline, 0));
    answer(alone);
    struct request_part *large = add(PIPELINE_SIZE_MAX, 0);
    ck_assert(!pipeline_has_room(&pipeline, 0));
    answer(large);
    while (pipeline_has_room(&pipeline, 0)) add(1, 0);
    ck_assert_uint_eq(pipeline.part_count, PIPELINE_PARTS_MAX);
}

TEST(pauses_double_up_to_a_bound_and_a_new_map_ends_them)
{
    static const time_ms pauses[] = { 0, 1, 2, 4, 8, 16, 32, 64, 64 };
    struct request_part *part = add(1, 0);
    time_ms now_ms = 1000;
    for (size_t i = 0; i < COUNT_OF(pauses); now_ms += pauses[i++]) {
        ck_assert(pipeline_may_send(&pipeline, 0, now_ms));
        ck_assert_ptr_eq(pipeline_next(&pipeline), part);
        pipeline_on_sent(&pipeline, part, &member);
        pipeline_on_not_run(&pipeline, part, now_ms);
        ck_assert(!pipeline_may_send(&pipeline, 0, now_ms + pauses[i] - 1));
    }
    ck_assert_int_eq(pipeline.stalled_ms, 1000);
    ck_assert(pipeline_may_send(&pipeline, 1, now_ms - 1));
}

TEST(replies_before_a_write_in_doubt_are_still_passed_on)
{
    struct request_part *first = add(1, FORWARD_PARALLEL), *second = add(1, FORWARD_PARALLEL);
    pipeline_on_sent(&pipeline, first, &member);
    pipeline_on_sent(&pipeline, second, &pipeline);
    pipeline_on_doubt(&pipeline, second);
    ck_assert(!pipeline_is_stuck(&pipeline) && !pipeline_has_room(&pipeline, 0));
    answer(first);
    ck_assert(pipeline_is_stuck(&pipeline) && !pipeline_may_send(&pipeline, 1, 0));
}

TEST(a_later_write_counts_from_when_it_is_sent)
{
    struct request_part *first = add(1, FORWARD_PARALLEL | FORWARD_WRITES);
    struct request_part *read = add(1, FORWARD_PARALLEL);
    struct request_part *write = add(1, FORWARD_PARALLEL | FORWARD_WRITES);
    pipeline_on_sent(&pipeline, first, &member);
    pipeline_on_sent(&pipeline, read, &pipeline);
    ck_assert(!pipeline_has_later_write(&pipeline));
    pipeline_on_sent(&pipeline, write, &pipeline);
    pipeline_on_doubt(&pipeline, first);
    ck_assert(pipeline_is_broken(&pipeline) && pipeline_has_later_write(&pipeline));
    answer(first);
    ck_assert(!pipeline_is_broken(&pipeline));
}
