/* Tests how the names of indexes are quoted, and travel in lists of shares. */
#include "base/text.h"
#include "index_format/share.h"

#include "lib/unit.h"

static void expect_quoted(const char *text, const char *wanted)
{
    struct buffer quoted = { 0 };
    text_append_quoted(&quoted, bytes_text(text));
    buffer_append_byte(&quoted, '\0');
    ck_assert_str_eq(quoted.data, wanted);
    buffer_fini(&quoted);
}

TEST(text_stays_text_and_what_could_mislead_is_escaped)
{
    expect_quoted("", "\"\"");
    expect_quoted("товары café 商品 🛒", "\"товары café 商品 🛒\"");
    expect_quoted("a\"\\\n\x1b\x7f", "\"a\\\"\\\\\\n\\x1b\\x7f\"");
    expect_quoted("\xc2\x9b", "\"\\xc2\\x9b\"");
    expect_quoted("\xe2\x80\xae\xe2\x80\xac", "\"\\xe2\\x80\\xae\\xe2\\x80\\xac\"");
    expect_quoted("\xf3\xa0\x81\x81", "\"\\xf3\\xa0\\x81\\x81\"");
    expect_quoted("\xffé\xd1", "\"\\xffé\\xd1\"");
}

/* The list of release 0.6 for one share. */
#define SHORT_LIST "1:1,1:0,1:7,1:2,1:3,1:a,"

TEST(the_states_follow_the_shares_and_may_be_absent)
{
    struct index_share share = { .name = BYTES("a"),
                                 .db = 1,
                                 .digest = 7,
                                 .document_count = 2,
                                 .bytes = 3,
                                 .state = INDEX_PAUSED,
                                 .failure_count = 5 };
    struct buffer list = { 0 }, array = { 0 };
    index_shares_write(&share, 1, &list);
    ck_assert(bytes_equal(buffer_bytes(&list), BYTES(SHORT_LIST "0:,1:2,1:5,")));
    index_shares_read(BYTES(SHORT_LIST), 0, &array);
    index_shares_read(buffer_bytes(&list), 1, &array);
    ck_assert_uint_eq(array.size, 2 * sizeof(share));
    const struct index_share *shares = (const void *)array.data;
    ck_assert_int_eq(shares[0].state, INDEX_READY);
    struct index_total total = index_total_of_first(shares, 2);
    ck_assert_int_eq(total.state, INDEX_PAUSED);
    ck_assert_uint_eq(total.failure_count, 5);
    ck_assert_uint_eq(total.document_count, 4);
    buffer_fini(&list);
    buffer_fini(&array);
}
