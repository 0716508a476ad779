/* Parsing subnets, and matching addresses against them. */
#include "base/subnet.h"

#include "base/number.h"
#include <arpa/inet.h>

#define MAPPED_BITS 96 /* the prefix length of IPv4-mapped addresses, ::ffff:0:0/96 */

struct subnet {
    uint8_t address[16]; /* the subnet's address; IPv4 is stored as IPv4-mapped IPv6 */
    unsigned bits;
};

static const uint8_t mapped[MAPPED_BITS / 8] = { [10] = 0xff, 0xff };

static bool subnet_parse(struct bytes text, struct subnet *subnet)
{
    char ip[INET6_ADDRSTRLEN];
    struct bytes address;
    if (bytes_index_of(text, '\0') >= 0 || !bytes_next_part(&text, '/', &address)) return false;
    if (!bytes_to_text(address, ip, sizeof(ip))) return false;
    memcpy(subnet->address, mapped, sizeof(mapped));
    bool is_ipv4 = inet_pton(AF_INET, ip, subnet->address + sizeof(mapped)) == 1;
    if (!is_ipv4 && inet_pton(AF_INET6, ip, subnet->address) != 1) return false;
    int64_t most = is_ipv4 ? 32 : 128, bits = most;
    if (text.data != NULL && (!number_parse(text, &bits) || bits < 0 || bits > most)) return false;
    subnet->bits = (unsigned)bits + (is_ipv4 ? MAPPED_BITS : 0);
    return true;
}

static bool subnet_contains(const struct subnet *subnet, const uint8_t *address)
{
    if (subnet->bits < MAPPED_BITS && memcmp(address, mapped, sizeof(mapped)) == 0) return false;
    unsigned whole = subnet->bits / 8, rest = subnet->bits % 8;
    if (memcmp(subnet->address, address, whole) != 0) return false;
    return rest == 0 || (subnet->address[whole] ^ address[whole]) >> (8 - rest) == 0;
}

static bool next_word(struct bytes *list, struct bytes *word)
{
    while (list->size > 0 && (list->data[0] == ' ' || list->data[0] == ','))
        *list = bytes_from(*list, 1);
    size_t size = 0;
    while (size < list->size && list->data[size] != ' ' && list->data[size] != ',') size++;
    if (size == 0) return false;
    *word = bytes_of(list->data, size);
    *list = bytes_from(*list, size);
    return true;
}

bool subnets_are_valid(struct bytes list)
{
    struct subnet subnet;
    for (struct bytes word; next_word(&list, &word);)
        if (!subnet_parse(word, &subnet)) return false;
    return true;
}

bool subnets_contain(struct bytes list, const char *ip)
{
    struct subnet host, subnet;
    if (list.size == 0 || !subnet_parse(bytes_text(ip), &host)) return false;
    for (struct bytes word; next_word(&list, &word);)
        if (subnet_parse(word, &subnet) && subnet_contains(&subnet, host.address)) return true;
    return false;
}
