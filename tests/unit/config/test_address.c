/* Tests which addresses proxy-announce accepts, and what else the option requires. */
#include "config/config.h"
#include "lib/unit.h"

static struct config *config;
static struct buffer text;

static void set_up(void)
{
    config = config_create();
}

static void tear_down(void)
{
    config_destroy(config);
    buffer_fini(&text);
}

TEST_FIXTURE(set_up, tear_down);

/* Sets proxy-announce. Returns the error text, or on success the value as CONFIG GET shows it. */
static const char *set(struct bytes value)
{
    struct config_set_result result;
    struct bytes pair[] = { BYTES("proxy-announce"), value };
    buffer_clear(&text);
    if (config_set(config, pair, 1, false, &result, &text)) config_print(config, pair[0], &text);
    config_destroy(result.before);
    buffer_append_byte(&text, '\0');
    return text.data;
}

static const struct {
    const char *text;
    struct config_address address;
} good[] = {
    { "cache.example.com:6380", { "cache.example.com", 6380, true } },
    { "project_eir-1:1", { "project_eir-1", 1, true } },
    { "10.0.0.1:65535", { "10.0.0.1", 65535, false } },
    { "[fd00::1]:6380", { "fd00::1", 6380, false } },
    { "[::ffff:10.0.0.1]:80", { "::ffff:10.0.0.1", 80, false } },
    { "", { "", 0, false } },
};

TEST_LOOP(an_address_is_read_shown_and_written_back, 0, COUNT_OF(good))
{
    set(BYTES("before:1"));
    ck_assert_str_eq(set(bytes_text(good[_i].text)), good[_i].text);
    config->standalone.proxy_port = 6380;
    buffer_clear(&text);
    config_rewrite_text(config, BYTES("proxy-announce before:1\n"), false, &text);

    struct config *again = config_create();
    struct config_error error;
    config_error_init(&error);
    ck_assert(config_parse(again, NULL, buffer_bytes(&text), &error));
    const struct config_address *address = &again->standalone.proxy_announce;
    ck_assert_str_eq(address->host, good[_i].address.host);
    ck_assert_uint_eq(address->port, good[_i].address.port);
    ck_assert(address->is_name == good[_i].address.is_name);
    config_error_fini(&error);
    config_destroy(again);
}

static const struct {
    const char *text, *reason;
} bad[] = {
    { "cache", "expected HOST:PORT" },         { ":6380", "expected HOST:PORT" },
    { "[fd00::1]", "expected HOST:PORT" },     { "fd00::1:6380", "in brackets" },
    { "[fd00::1:6380", "in brackets" },        { "redis://cache:6380", "expected HOST:PORT" },
    { "cache:", "from 1 to 65535" },           { "cache:0", "from 1 to 65535" },
    { "cache:65536", "from 1 to 65535" },      { "cache:-1", "from 1 to 65535" },
    { "cache:6380@16380", "from 1 to 65535" }, { "10.0.0.256:6380", "Invalid IPv4" },
    { "[cache]:6380", "Invalid IPv6" },        { "[fe80::1%eth0]:6380", "Invalid IPv6" },
    { "[]:6380", "may only contain" },         { "a b:6380", "may only contain" },
    { "a,b:6380", "may only contain" },        { "a@b:6380", "may only contain" },
    { "a\r\nb:6380", "may only contain" },     { "\xc3\xa9:6380", "may only contain" },
};

TEST_LOOP(what_is_no_address_is_refused_with_its_reason, 0, COUNT_OF(bad))
{
    set(BYTES("before:1"));
    const char *error = set(bytes_text(bad[_i].text));
    ck_assert_msg(strstr(error, bad[_i].reason) != NULL, "%s: %s", bad[_i].text, error);
    ck_assert_str_eq(config->standalone.proxy_announce.host, "before");
}

TEST(a_host_has_no_zero_byte_and_at_most_255_characters)
{
    ck_assert_ptr_nonnull(strstr(set(BYTES("a\0b:1")), "zero byte"));
    ck_assert_ptr_nonnull(strstr(set(BYTES("[::1\0b]:1")), "zero byte"));
    char value[256 + sizeof(":1")];
    memset(value, 'a', 256);
    memcpy(value + 256, ":1", sizeof(":1"));
    ck_assert_ptr_nonnull(strstr(set(bytes_text(value)), "less than 256"));
    ck_assert_str_eq(set(bytes_text(value + 1)), value + 1);
}

TEST(a_start_needs_proxy_port_unless_the_address_is_shared)
{
    struct config_error error;
    config_error_init(&error);
    ck_assert(!config_parse(config, NULL, BYTES("proxy-announce a:1"), &error));
    ck_assert(bytes_equal(buffer_bytes(&error.reason), BYTES("proxy-announce needs proxy-port")));
    ck_assert(config_parse(config, NULL, BYTES("cluster-share users PROXY-announce"), &error));
    config_error_fini(&error);
}
