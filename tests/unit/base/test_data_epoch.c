/* Tests how data epochs are compared, printed and parsed. A data epoch tells which primary last
 * wrote to a data set. */
#include "base/data_epoch.h"

#include "lib/unit.h"

#define SHARD "0123456789abcdef0123456789abcdef01234567"

TEST_LOOP(every_form_is_read_as_it_is_printed, 0, 4)
{
    static const char *const texts[] = { "7", "7:1700000000000", "0 " SHARD,
                                         "18446744073709551615:18446744073709551615 " SHARD };
    struct data_epoch epoch;
    char text[DATA_EPOCH_TEXT_MAX];
    ck_assert(data_epoch_parse(bytes_text(texts[_i]), &epoch));
    ck_assert(data_epoch_is_known(&epoch));
    ck_assert_str_eq(data_epoch_print(&epoch, text).data, texts[_i]);
}

TEST_LOOP(another_form_changes_nothing, 0, 7)
{
    static const char *const texts[] = { "", "-1", "7:", ":7", "7:8:9", "7 abc", "7 " SHARD "0" };
    struct data_epoch epoch = { .config_epoch = 3 };
    ck_assert(!data_epoch_parse(bytes_text(texts[_i]), &epoch));
    ck_assert(data_epoch_equal(&epoch, &(struct data_epoch){ .config_epoch = 3 }));
}

TEST(a_restart_is_later_than_its_epoch_and_earlier_than_the_next)
{
    struct data_epoch elected = { .config_epoch = 4 };
    struct data_epoch restarted = { .config_epoch = 4, .restart_ms = 1700000000000 };
    struct data_epoch next = { .config_epoch = 5 };
    ck_assert_int_lt(data_epoch_compare(&elected, &restarted), 0);
    ck_assert_int_gt(data_epoch_compare(&next, &restarted), 0);
    ck_assert_int_eq(data_epoch_compare(&next, &next), 0);
}
