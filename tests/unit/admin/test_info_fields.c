/* Tests INFO lines of key=value pairs, which clients split at commas. */
#include "admin/info.h"

#include "lib/unit.h"

TEST(no_value_looks_like_two_fields)
{
    struct buffer text = { 0 };
    struct info_sink sink = { .info = &text };
    const struct info_row rows[] = { { "cause", TEXT("this, that") }, { "count", INT(2) } };
    info_add_line(&sink, "slow_", "0", rows, COUNT_OF(rows));
    buffer_append_byte(&text, '\0');
    ck_assert_str_eq(text.data, "slow_0:cause=this; that,count=2\r\n");
    buffer_fini(&text);
}
