/* Tests who is admitted to the status page, by address and Host field. */
#include "admin/status/access.h"

#include "lib/unit.h"

static bool admits(enum status_audience audience, const char *ip, const char *host)
{
    return status_refusal(audience, ip, bytes_text(host), false) == NULL;
}

TEST(loopback_peers_are_admitted_under_loopback_names)
{
    static const char *const hosts[] = { "localhost", "LocalHost:9121", "127.0.0.1",
                                         "[::1]",     "127.8.9.1:80",   "[::1]:9121" };
    for (size_t i = 0; i < COUNT_OF(hosts); i++) {
        ck_assert_msg(admits(AUDIENCE_LOOPBACK, "127.0.0.1", hosts[i]), "%s", hosts[i]);
        ck_assert(admits(AUDIENCE_LOOPBACK, "::1", hosts[i]));
        ck_assert(!admits(AUDIENCE_LOOPBACK, "10.0.0.7", hosts[i]));
        ck_assert(!admits(AUDIENCE_LOOPBACK, "", hosts[i]));
        ck_assert(!admits(AUDIENCE_NOBODY, "127.0.0.1", hosts[i]));
    }
}

TEST(other_names_are_refused_however_much_they_look_like_loopback)
{
    static const char *const hosts[] = {
        "",
        ":80",
        "example.com",
        "127.0.0.1.example.com",
        "127.a.b",
        "localhost.example.com",
        "localhost:80@example.com",
        "localhost:1:2",
        "128.0.0.1",
        "[::2]",
    };
    for (size_t i = 0; i < COUNT_OF(hosts); i++) {
        ck_assert_msg(!admits(AUDIENCE_LOOPBACK, "127.0.0.1", hosts[i]), "%s", hosts[i]);
        ck_assert(admits(AUDIENCE_EVERYBODY, "10.0.0.7", hosts[i]));
    }
    ck_assert_ptr_nonnull(status_refusal(AUDIENCE_LOOPBACK, "::1", BYTES("127.0.0.1\0.a"), false));
}

TEST(a_proxy_on_this_machine_gets_only_a_public_page)
{
    ck_assert_ptr_nonnull(status_refusal(AUDIENCE_LOOPBACK, "::1", BYTES("localhost"), true));
    ck_assert_ptr_null(status_refusal(AUDIENCE_EVERYBODY, "::1", BYTES("localhost"), true));
}
