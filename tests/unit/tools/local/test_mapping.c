/* Tests how `eir-cli --cluster local announce` parses its input: hosts, port mappings such as
 * "7000=32771", and the output of `docker port`. */
#include "tools/local/mapping.h"

#include "base/memory.h"
#include "lib/unit.h"

static void expect_fault(char *fault, const char *part)
{
    ck_assert_msg(part == NULL ? fault == NULL : fault != NULL && strstr(fault, part) != NULL,
                  "'%s' for '%s'", fault != NULL ? fault : "", part != NULL ? part : "");
    memory_free(fault);
}

TEST(a_host_is_an_address_or_a_name_that_a_client_can_use)
{
    const char *invalid[] = { "", "0.0.0.0", "::", "7000", "1.2.3", "a b", "a,DNS:b", "-a", "a:1" };
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        ck_assert_msg(mapping_host_kind(invalid[i]) == HOST_INVALID, "%s", invalid[i]);
    ck_assert_int_eq(mapping_host_kind("10.0.0.1"), HOST_IPV4);
    ck_assert_int_eq(mapping_host_kind("fd00::1"), HOST_IPV6);
    ck_assert_int_eq(mapping_host_kind("host.docker.internal"), HOST_NAME);
}

TEST(without_pairs_every_port_keeps_its_number)
{
    struct mapping mapping = { 0 };
    expect_fault(mapping_read_host(&mapping, "[::1]"), NULL);
    char *address = mapping_address(&mapping, 7000);
    ck_assert_str_eq(address, "[::1]:7000");
    memory_free(address);
    expect_fault(mapping_read_pair(&mapping, BYTES("7001=1")), NULL);
    ck_assert_int_eq(mapping_port(&mapping, 7000), 0);
    ck_assert_int_eq(mapping_port(&mapping, 7001), 1);
    mapping_fini(&mapping);
}

TEST(pairs_are_two_ports_and_do_not_contradict_each_other)
{
    struct mapping mapping = { 0 };
    const char *invalid[] = { "", "1", "1=", "=1", "0=1", "1=0", "1=65536", "1=2=3", "1:2" };
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        expect_fault(mapping_read_pair(&mapping, bytes_text(invalid[i])), "no pair");
    expect_fault(mapping_read_pair(&mapping, BYTES("1=65535")), NULL);
    expect_fault(mapping_read_pair(&mapping, BYTES("1=65535")), NULL);
    expect_fault(mapping_read_pair(&mapping, BYTES("1=2")), "twice");
    expect_fault(mapping_check(&mapping), NULL);
    expect_fault(mapping_read_pair(&mapping, BYTES("2=65535")), NULL);
    expect_fault(mapping_check(&mapping), "cannot both");
    mapping_fini(&mapping);
}

TEST(a_listing_gives_the_tcp_ports_of_the_hosts_family_or_else_of_the_other)
{
    struct bytes listing = BYTES("1/udp -> 0.0.0.0:10\n1/tcp -> [::]:16\r\n1/tcp -> 0.0.0.0:14\n"
                                 "2/tcp -> :::26\n\n3/tcp -> 127.0.0.1:34");
    for (int is_ipv6 = 0; is_ipv6 < 2; is_ipv6++) {
        struct mapping mapping = { 0 };
        expect_fault(mapping_read_host(&mapping, is_ipv6 ? "::1" : "localhost"), NULL);
        expect_fault(mapping_read_listing(&mapping, BYTES("\n")), "names no port");
        expect_fault(mapping_read_listing(&mapping, BYTES("0.0.0.0:14\n")), "no line");
        expect_fault(mapping_read_listing(&mapping, listing), NULL);
        ck_assert_int_eq(mapping_port(&mapping, 1), is_ipv6 ? 16 : 14);
        ck_assert_int_eq(mapping_port(&mapping, 2), 26);
        ck_assert_int_eq(mapping_port(&mapping, 3), 34);
        mapping_fini(&mapping);
    }
}
