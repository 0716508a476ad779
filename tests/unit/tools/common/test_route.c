/* Tests which of a node's addresses a tool tries. That depends on the address by which the tool
 * reached its first node of the cluster. */
#include "tools/common/route.h"

#include "lib/unit.h"

/* Two nodes reach each other at the ports 7000 and 7001, and announce the ports `published` and
 * `published` + 1 to clients. In the expected results, `?` marks an address that probably does not
 * lead to the node. */
/* clang-format off */
static const struct {
    const char *listed, *hostname, *inner;
    uint16_t published;
    const char *used, *ip;
    uint16_t used_port;
    const char *without_password, *with_password;
} rows[] = {
    /* In these rows the nodes announce no address to clients. The tool connects directly in the
     * first row, through a tunnel in the second, and to Valkey nodes in the third. */
    { "10.0.0.1", "", "10.0.0.1", 7000, "db", "10.0.0.1", 7000, "10.0.0.1:7001", "10.0.0.1:7001" },
    { "10.0.0.1", "", "10.0.0.1", 7000, "::1", "::1", 9, "10.0.0.1:7001", "10.0.0.1:7001" },
    { "127.0.0.1", "", "", 7000, "db", "10.0.0.1", 7000, "127.0.0.1:7001", "127.0.0.1:7001" },
    /* The nodes announce a host name. The tool connects from outside by that name, from outside by
     * an IP address, and from inside their network. */
    { "127.0.0.1", "db", "", 7000, "db", "10.0.0.1", 7000, "db:7001 127.0.0.1:7001?", "db:7001" },
    { "127.0.0.1", "db", "127.0.0.1", 7000, "10.0.0.1", "10.0.0.1", 7000,
      "db:7001 127.0.0.1:7001?", "db:7001" },
    { "127.0.0.1", "db", "127.0.0.1", 7000, "localhost", "127.0.0.1", 7000,
      "127.0.0.1:7001 db:7001", "127.0.0.1:7001 db:7001" },
    /* In these two cases the nodes run in a container with published ports. The tool connects from
     * outside the container in the first, and from inside in the second. */
    { "127.0.0.1", "", "127.0.0.1", 32000, "localhost", "127.0.0.1", 32000,
      "127.0.0.1:32001 127.0.0.1:7001?", "127.0.0.1:32001" },
    { "127.0.0.1", "", "127.0.0.1", 32000, "localhost", "127.0.0.1", 7000,
      "127.0.0.1:7001 127.0.0.1:32001?", "127.0.0.1:7001" },
    /* The nodes announce a public IP address, with the ports that they also use among
     * themselves. */
    { "192.0.2.1", "", "10.0.0.1", 7000, "db", "192.0.2.1", 7000,
      "192.0.2.1:7001 10.0.0.1:7001?", "192.0.2.1:7001" },
    { "192.0.2.1", "", "10.0.0.1", 7000, "localhost", "127.0.0.1", 7000,
      "10.0.0.1:7001 192.0.2.1:7001", "10.0.0.1:7001 192.0.2.1:7001" },
};
/* clang-format on */

static struct node_addresses addresses_of(size_t row, uint16_t node)
{
    return (struct node_addresses){ {
        [ADDRESS_LISTED] = { rows[row].listed, rows[row].published + node },
        [ADDRESS_HOSTNAME] = { rows[row].hostname, rows[row].published + node },
        [ADDRESS_INNER] = { rows[row].inner, 7000 + node },
    } };
}

static void expect_steps(size_t row, bool has_password, const char *expected)
{
    struct node_addresses first = addresses_of(row, 0), second = addresses_of(row, 1);
    struct node_address used = { rows[row].used, rows[row].used_port };
    struct route route = route_from_entry(&first, used, rows[row].ip, has_password);
    struct route_step steps[ADDRESS_KIND_COUNT];
    size_t count = route_steps(&route, &second, steps);
    struct buffer text = { 0 };
    for (size_t i = 0; i < count; i++)
        buffer_printf(&text, "%s%s:%u%s", i > 0 ? " " : "", steps[i].address.host,
                      steps[i].address.port, steps[i].is_doubtful ? "?" : "");
    buffer_append_byte(&text, 0);
    ck_assert_str_eq(text.data, expected);
    buffer_fini(&text);
}

TEST_LOOP(the_probable_address_is_first_and_no_password_goes_to_a_doubtful_one, 0, COUNT_OF(rows))
{
    expect_steps((size_t)_i, false, rows[_i].without_password);
    expect_steps((size_t)_i, true, rows[_i].with_password);
}
