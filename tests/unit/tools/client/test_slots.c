/* Tests slot sets and their three text formats. */
#include "tools/client/slots.h"

#include "lib/unit.h"

static void expect_text(void (*print)(const struct slot_bitmap *set, struct buffer *into),
                        const struct slot_bitmap *set, const char *expected)
{
    struct buffer text = { 0 };
    print(set, &text);
    buffer_append_byte(&text, '\0');
    ck_assert_str_eq(text.data, expected);
    buffer_fini(&text);
}

TEST(a_slot_counts_once)
{
    struct slot_bitmap set = { 0 };
    slot_set_add(&set, 5);
    slot_set_add(&set, 5);
    slot_set_add_range(&set, 4, 6);
    ck_assert_uint_eq(set.count, 3);
    slot_set_remove(&set, 5);
    slot_set_remove(&set, 5);
    ck_assert_uint_eq(set.count, 2);
    ck_assert(slot_set_has(&set, 4) && !slot_set_has(&set, 5) && slot_set_has(&set, 6));
}

TEST(ranges_are_found_one_after_another)
{
    struct slot_bitmap set = { 0 };
    struct slot_range range;
    ck_assert(!slot_set_find_range(&set, 0, &range));
    slot_set_add_range(&set, 0, 9);
    slot_set_add_range(&set, SLOT_COUNT - 2, SLOT_COUNT - 1);

    ck_assert(slot_set_find_range(&set, 3, &range));
    ck_assert_uint_eq(range.first, 3); /* the range found starts no earlier than the given slot */
    ck_assert_uint_eq(range.last, 9);
    ck_assert(slot_set_find_range(&set, 10, &range));
    ck_assert_uint_eq(range.first, SLOT_COUNT - 2);
    ck_assert_uint_eq(range.last, SLOT_COUNT - 1);
    ck_assert(!slot_set_find_range(&set, SLOT_COUNT, &range));
}

TEST(slots_are_written_as_valkey_cli_does)
{
    struct slot_bitmap set = { 0 };
    expect_text(slot_set_print, &set, "");
    expect_text(slot_set_print_list, &set, "");
    slot_set_add_range(&set, 0, 2);
    slot_set_add(&set, 7000);
    expect_text(slot_set_print, &set, "[0-2],[7000]");
    expect_text(slot_set_print_plan, &set, "0-2 7000-7000");
    expect_text(slot_set_print_list, &set, "0,1,2,7000");

    /* The text must not begin with a comma when the first range starts after slot 0. */
    slot_set_remove(&set, 0);
    expect_text(slot_set_print, &set, "[1-2],[7000]");
    expect_text(slot_set_print_plan, &set, "1-2 7000-7000");
}
