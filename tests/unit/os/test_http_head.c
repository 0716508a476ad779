/* Tests the HTTP head parser with requests of probes and monitors, and with malformed ones. */
#include "os/http_head.h"

#include "lib/unit.h"
#include <stdio.h>

static struct http_head head;

static enum http_verdict parse(const char *text)
{
    return http_head_parse(bytes_text(text), &head);
}

static void expect_path(const char *request, const char *path)
{
    ck_assert_int_eq(parse(request), HTTP_COMPLETE);
    ck_assert_uint_eq(head.size, strlen(request));
    ck_assert(bytes_equal(head.path, bytes_text(path)));
}

TEST(the_path_is_found_in_each_form_of_a_request)
{
    expect_path("GET /live HTTP/1.1\r\nHost: a\r\n\r\n", "/live");
    expect_path("GET /live HTTP/1.0\n\n", "/live");
    expect_path("\r\nGET /live?verbose=1 HTTP/1.1\r\n\r\n", "/live");
    expect_path("GET http://host:9121/metrics HTTP/1.1\r\n\r\n", "/metrics");
    expect_path("GET http://host:9121 HTTP/1.1\r\n\r\n", "/");
    ck_assert_int_eq(parse("HEAD / HTTP/1.1\r\n\r\nmore"), HTTP_COMPLETE);
    ck_assert(bytes_equal(head.method, BYTES("HEAD")));
    ck_assert_uint_eq(head.size, strlen("HEAD / HTTP/1.1\r\n\r\n"));
}

TEST(every_beginning_of_a_request_is_partial)
{
    static const char request[] = "GET /metrics HTTP/1.1\r\nHost: a\r\nAccept: b\r\n\r\n";
    for (size_t size = 0; size < sizeof(request) - 1; size++)
        ck_assert_int_eq(http_head_parse(bytes_of(request, size), &head), HTTP_PARTIAL);
    ck_assert_int_eq(parse(request), HTTP_COMPLETE);
}

TEST(what_is_no_request_is_malformed)
{
    static const char *const lines[] = {
        "PING",
        "GET /",
        "GET  / HTTP/1.1",
        "GET / HTTP/2.0",
        "GET / HTTP/1.1 ",
        "GET /\x01 HTTP/1.1",
        "GET / HTTP/1.1\r\nno colon",
        "GET / HTTP/1.1\r\n: no name",
        "GET / HTTP/1.1\r\nA: b\r\n folded: line",
        "*1",
    };
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        char request[100];
        snprintf(request, sizeof(request), "%s\r\n\r\n", lines[i]);
        ck_assert_msg(parse(request) == HTTP_MALFORMED, "%s", lines[i]);
    }
}

static time_ms scrape_timeout(const char *value)
{
    char request[200];
    snprintf(request, sizeof(request),
             "GET / HTTP/1.1\r\nX-Prometheus-Scrape-Timeout-Seconds: %s\r\n\r\n", value);
    ck_assert_int_eq(parse(request), HTTP_COMPLETE);
    return head.timeout_ms;
}

TEST(prometheus_says_how_long_it_waits)
{
    ck_assert_int_eq(scrape_timeout("10"), 10000);
    ck_assert_int_eq(scrape_timeout("1.500000"), 1500);
    ck_assert_int_eq(scrape_timeout("0.5"), 500);
    ck_assert_int_eq(scrape_timeout("0.0001"), 1);
    ck_assert_int_eq(scrape_timeout("nan"), 0);
    ck_assert_int_eq(scrape_timeout("-1"), 0);
    ck_assert_int_eq(scrape_timeout("99999999999999999999"), 0);
    ck_assert_int_eq(scrape_timeout("soon"), 0);
    ck_assert_int_eq(scrape_timeout(""), 0);
}

static void expect_host(const char *request, const char *host)
{
    ck_assert_int_eq(parse(request), HTTP_COMPLETE);
    ck_assert(bytes_equal(head.host, bytes_text(host)));
}

TEST(a_request_has_one_host_or_none)
{
    expect_host("GET / HTTP/1.1\r\nhOsT:  a:1 \r\nX-Forwarded-Host: b\r\n\r\n", "a:1");
    expect_host("GET http://b:2/x HTTP/1.1\r\nHost: a\r\n\r\n", "b:2");
    expect_host("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", "");
    expect_host("GET / HTTP/1.0\r\n\r\n", "");
}

static bool is_forwarded(const char *field)
{
    char request[100];
    snprintf(request, sizeof(request), "GET / HTTP/1.1\r\n%s: a\r\nHost: b\r\n\r\n", field);
    ck_assert_int_eq(parse(request), HTTP_COMPLETE);
    return head.is_forwarded;
}

TEST(a_proxy_shows_in_the_fields_that_it_adds)
{
    static const char *const added[] = { "X-Forwarded-For", "x-forwarded-proto", "Forwarded", "VIA",
                                         "X-Real-IP" };
    static const char *const others[] = { "Cookie", "X", "X-Forward", "Viable", "Referer" };
    for (size_t i = 0; i < COUNT_OF(added); i++) ck_assert(is_forwarded(added[i]));
    for (size_t i = 0; i < COUNT_OF(others); i++) ck_assert(!is_forwarded(others[i]));
}

static void expect_login(const char *value, const char *login)
{
    char request[4 * HTTP_LOGIN_MAX];
    snprintf(request, sizeof(request), "GET / HTTP/1.1\r\nauthorization: %s\r\n\r\n", value);
    ck_assert_int_eq(parse(request), HTTP_COMPLETE);
    ck_assert_msg(bytes_equal(bytes_of(head.login.text, head.login.size), bytes_text(login)), "%s",
                  value);
}

TEST(a_basic_login_is_decoded_and_any_other_is_none)
{
    expect_login("Basic YTpi", "a:b");
    expect_login("basic  YTpiYw==", "a:bc");
    expect_login("Basic YTpiYw", "a:bc");
    expect_login("Basic YTr7//4=", "a:\xfb\xff\xfe");
    expect_login("Basic", "");
    expect_login("Basic YT*i", "");
    expect_login("Bearer YTpi", "");
    char overlong[2 * HTTP_LOGIN_MAX] = "Basic ";
    memset(overlong + 6, 'Y', sizeof(overlong) - 7);
    expect_login(overlong, "");
}
