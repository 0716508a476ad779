/* Sets of databases: their text, the slots of pinned ones, and conflicts between nodes. */
#include "base/database_set.h"

#include "base/digest.h"
#include "lib/unit.h"

static struct database_set set_of(const char *text)
{
    struct database_set set;
    ck_assert(database_set_parse(bytes_text(text), &set));
    return set;
}

TEST(a_set_is_printed_in_its_shortest_form)
{
    static const char *const pairs[][2] = {
        { "", "" },         { "0", "0" },           { "3,1,2", "1-3" },
        { "5-5,7", "5,7" }, { "0-1023", "0-1023" }, { "20,1-15,10-12,63-64", "1-15,20,63-64" },
    };
    for (size_t i = 0; i < COUNT_OF(pairs); i++) {
        struct database_set set = set_of(pairs[i][0]);
        struct buffer text = { 0 };
        database_set_print(&set, &text);
        ck_assert(bytes_equal(buffer_bytes(&text), bytes_text(pairs[i][1])));
        buffer_fini(&text);
    }
}

TEST(a_bad_text_leaves_the_set_alone)
{
    static const char *const texts[] = { ",",   "1,", "-1",   "1-",     "2-1",
                                         "1 2", "01", "1024", "0-1024", "1-2-3" };
    struct database_set before = set_of("7"), set = before;
    for (size_t i = 0; i < COUNT_OF(texts); i++)
        ck_assert_msg(!database_set_parse(bytes_text(texts[i]), &set), "%s", texts[i]);
    ck_assert(database_set_equal(&set, &before));
}

/* The mapping from a pinned database to its slot must never change, because saved files and other
 * nodes depend on it. */
TEST(a_slot_is_the_number_with_its_bits_reversed)
{
    for (uint32_t db = 0; db < SLOT_COUNT; db++) {
        uint32_t slot = 0;
        for (unsigned bit = 0; bit < 14; bit++) slot |= (db >> bit & 1) << (13 - bit);
        ck_assert(pinned_slot(db) == slot && pinned_database_of(slot) == db);
    }
}

TEST(only_a_database_that_both_have_can_conflict)
{
    struct database_layout pinning = { .count = 1, .pinned = set_of("2,70") };
    ck_assert_int_eq(database_layout_kind(&pinning, 1), DATABASE_ABSENT);
    ck_assert_int_eq(database_layout_conflict(&pinning, &(struct database_layout){ .count = 2 }),
                     -1);
    ck_assert_int_eq(database_layout_conflict(&(struct database_layout){ .count = 3 }, &pinning),
                     2);
}
