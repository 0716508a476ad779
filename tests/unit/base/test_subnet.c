/* Tests which texts parse as subnets, and which addresses a subnet contains. */
#include "base/subnet.h"
#include "lib/unit.h"

TEST(addresses_match_by_their_leading_bits)
{
    static const struct {
        const char *list, *ip;
        bool is_inside;
    } cases[] = {
        { "10.1.0.0/16", "10.1.255.3", true },
        { "10.1.0.0/16", "10.2.0.0", false },
        { "10.0.0.77/25", "10.0.0.127", true },
        { "10.0.0.77/25", "10.0.0.128", false },
        { "::1, 10.0.0.1", "10.0.0.1", true },
        { "10.0.0.1", "10.0.0.2", false },
        { "0.0.0.0/0", "::ffff:10.0.0.1", true },
        { "0.0.0.0/0", "::1", false },
        { "fc00::/7", "fd12::1", true },
        { "::/0", "10.0.0.1", false },
        { "", "10.0.0.1", false },
        { "0.0.0.0/0", "", false },
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        ck_assert(subnets_are_valid(bytes_text(cases[i].list)));
        ck_assert_msg(subnets_contain(bytes_text(cases[i].list), cases[i].ip) == cases[i].is_inside,
                      "%s in %s", cases[i].ip, cases[i].list);
    }
}

TEST(anything_else_is_no_subnet)
{
    static const char *const lists[] = { "10.0.0.0/33", "::/129", "10.0.0.0/", "10.0.0.0/-1",
                                         "/8",          "10/8",   "::1 host",  "10.0.0.0/8/8" };
    for (size_t i = 0; i < COUNT_OF(lists); i++)
        ck_assert_msg(!subnets_are_valid(bytes_text(lists[i])), "%s", lists[i]);
    ck_assert(!subnets_are_valid(BYTES("10.0.0.1\0x")));
}
