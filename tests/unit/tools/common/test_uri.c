/* Tests the URI parser with the forms that applications use. */
#include "tools/common/uri.h"

#include "lib/unit.h"

/* clang-format off */
static const struct {
    const char *text;
    const char *user, *password, *host;
    int64_t port, database;
} rows[] = {
    { "redis://", NULL, NULL, NULL, -1, -1 },
    { "redis://:secret@cache:6380/2", NULL, "secret", "cache", 6380, 2 },
    { "redis://secret@cache/", NULL, "secret", "cache", -1, -1 },
    { "redis://:@cache:", NULL, NULL, "cache", -1, -1 },
    { "valkey://me%20too:p%40s:s/@x@[::1]:7000/0", "me too", "p@s:s/@x", "::1", 7000, 0 },
};
/* clang-format on */

TEST_LOOP(every_part_is_found, 0, COUNT_OF(rows))
{
    struct uri uri;
    ck_assert_ptr_null(uri_read(&uri, bytes_text(rows[_i].text)));
    ck_assert_pstr_eq(uri.user, rows[_i].user);
    ck_assert_pstr_eq(uri.password, rows[_i].password);
    ck_assert_pstr_eq(uri.host, rows[_i].host);
    ck_assert_int_eq(uri.port, rows[_i].port);
    ck_assert_int_eq(uri.database, rows[_i].database);
    uri_fini(&uri);
}

TEST(what_would_lead_elsewhere_is_refused)
{
    static const char *const texts[] = {
        "http://a",     "redis://a/4294967296", "redis://a/-1",      "redis://a/1?x",
        "redis://[::1", "redis://a:65536",      "redis://[::1]7000",
    };
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        struct uri uri;
        ck_assert_msg(uri_read(&uri, bytes_text(texts[i])) != NULL, "%s", texts[i]);
        uri_fini(&uri);
    }
}
