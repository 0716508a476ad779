/* Tests the fault injection option debug-unreachable-ports: which clients may set it, and that it
 * is never kept in a configuration file. */
#include "config/config.h"

#include "lib/unit.h"

static bool set_ports(struct config *config, const char *ports, bool is_local)
{
    struct bytes pair[] = { BYTES("debug-unreachable-ports"), bytes_text(ports) };
    struct config_set_result result;
    struct buffer error = { 0 };
    bool is_set = config_set(config, pair, 1, is_local, &result, &error);
    config_destroy(result.before);
    buffer_fini(&error);
    return is_set;
}

TEST(only_those_who_may_use_debug_make_ports_unreachable)
{
    struct config *config = config_create();
    ck_assert(!set_ports(config, "1", true));
    config->enable_debug_command = CONFIG_WHO_LOCAL;
    ck_assert(!set_ports(config, "1", false));
    ck_assert(!config_is_unreachable(config, 1));
    ck_assert(!set_ports(config, "1,", true));
    ck_assert(!set_ports(config, "65536", true));
    ck_assert(set_ports(config, "7001,17001", true));
    ck_assert(config_is_unreachable(config, 17001));
    ck_assert(!config_is_unreachable(config, 700));
    config_destroy(config);
}

TEST(a_rewritten_file_lacks_the_fault)
{
    struct config *config = config_create();
    config->enable_debug_command = CONFIG_WHO_EVERYBODY;
    ck_assert(set_ports(config, "1", false));
    struct buffer text = { 0 };
    config_rewrite_text(config, BYTES("debug-unreachable-ports 1\n"), true, &text);
    buffer_append_byte(&text, '\0');
    ck_assert_ptr_null(strstr(text.data, "debug-unreachable-ports"));
    buffer_fini(&text);
    config_destroy(config);
}
