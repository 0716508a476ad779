/* Parses the arguments of `eir-cli --cluster local announce`: a host, and the ports on that host
 * that lead to the nodes' ports, as Docker publishes them. */
#include "tools/local/mapping.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "tools/local/words.h"
#include <arpa/inet.h>

#define PORT_COUNT    (UINT16_MAX + 1)
#define HOST_SIZE_MAX 255
#define QUOTED_MAX    80

void mapping_fini(struct mapping *mapping)
{
    memory_free(mapping->host);
    memory_free(mapping->ports);
    *mapping = (struct mapping){ 0 };
}

enum host_kind mapping_host_kind(const char *host)
{
    static const char of_names[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                   "0123456789-.";
    struct in6_addr six;
    struct in_addr four;
    size_t size = strlen(host);
    /* Reject the unspecified addresses 0.0.0.0 and [::]. `docker port` prints them, but no client
     * can be redirected there. */
    if (inet_pton(AF_INET, host, &four) == 1) return four.s_addr != 0 ? HOST_IPV4 : HOST_INVALID;
    if (inet_pton(AF_INET6, host, &six) == 1)
        return IN6_IS_ADDR_UNSPECIFIED(&six) ? HOST_INVALID : HOST_IPV6;
    bool is_number = strspn(host, "0123456789.") == size;
    bool is_name = size <= HOST_SIZE_MAX && strspn(host, of_names) == size && host[0] != '-';
    return is_name && !is_number ? HOST_NAME : HOST_INVALID;
}

char *mapping_read_host(struct mapping *mapping, const char *host)
{
    struct bytes bare = bytes_text(host);
    if (bare.size > 2 && host[0] == '[' && host[bare.size - 1] == ']')
        bare = bytes_of(host + 1, bare.size - 2);
    memory_free(mapping->host);
    mapping->host = bytes_copy_text(bare);
    if (mapping_host_kind(mapping->host) != HOST_INVALID) return NULL;
    return word_format("'%.*s' is no host for clients: give an address such as 127.0.0.1, or a "
                       "name of letters, digits, hyphens and dots",
                       QUOTED_MAX, host);
}

static bool read_port(struct bytes text, uint16_t *port)
{
    uint64_t number;
    if (!number_parse_unsigned(text, &number) || number == 0 || number > UINT16_MAX) return false;
    *port = (uint16_t)number;
    return true;
}

static uint16_t *entry_of(struct mapping *mapping, uint16_t inner)
{
    if (mapping->ports == NULL) mapping->ports = memory_alloc_zero(PORT_COUNT * sizeof(uint16_t));
    return &mapping->ports[inner];
}

char *mapping_read_pair(struct mapping *mapping, struct bytes pair)
{
    struct bytes rest = pair, first;
    uint16_t inner, outer;
    if (!bytes_next_part(&rest, '=', &first) || !read_port(first, &inner) ||
        !read_port(rest, &outer))
        return word_format("'%.*s' is no pair of ports, such as 7000=32771",
                           (int)MIN(pair.size, (size_t)QUOTED_MAX), pair.data);
    uint16_t *entry = entry_of(mapping, inner);
    if (*entry != 0 && *entry != outer) return word_format("port %d is named twice", inner);
    *entry = outer;
    return NULL;
}

static bool read_line(struct mapping *mapping, struct bytes line, bool wants_ipv6)
{
    struct bytes inner_text, protocol, arrow;
    uint16_t inner, outer;
    if (!bytes_next_part(&line, '/', &inner_text) || !bytes_next_part(&line, ' ', &protocol) ||
        !bytes_next_part(&line, ' ', &arrow) || !bytes_equal(arrow, BYTES("->")))
        return false;
    size_t start = line.size;
    while (start > 0 && line.data[start - 1] != ':') start--;
    if (start == 0 || !read_port(inner_text, &inner) || !read_port(bytes_from(line, start), &outer))
        return false;
    bool is_ipv6 = bytes_index_of(bytes_of(line.data, start - 1), ':') >= 0;
    uint16_t *entry = entry_of(mapping, inner);
    if (bytes_equal(protocol, BYTES("tcp")) && is_ipv6 == wants_ipv6 && *entry == 0) *entry = outer;
    return true;
}

/* Parses the output of `docker port`. A port can be mapped to different numbers for IPv4 and IPv6,
 * so the lines with the address family of `mapping->host` are read first. */
char *mapping_read_listing(struct mapping *mapping, struct bytes text)
{
    ensure(mapping->host != NULL);
    bool is_ipv6 = mapping_host_kind(mapping->host) == HOST_IPV6;
    for (int pass = 0; pass < 2; pass++) {
        for (struct bytes rest = text, line; bytes_next_part(&rest, '\n', &line);) {
            line = bytes_trim(line);
            if (line.size > 0 && !read_line(mapping, line, is_ipv6 == (pass == 0)))
                return word_format("'%.*s' is no line of `docker port`",
                                   (int)MIN(line.size, (size_t)QUOTED_MAX), line.data);
        }
    }
    if (mapping->ports != NULL) return NULL;
    return word_format("standard input names no port; `docker exec` passes it on only with -i");
}

char *mapping_check(const struct mapping *mapping)
{
    if (mapping->ports == NULL) return NULL;
    uint16_t *inners = memory_alloc_zero(PORT_COUNT * sizeof(uint16_t));
    char *fault = NULL;
    for (int inner = 1; inner < PORT_COUNT && fault == NULL; inner++) {
        uint16_t outer = mapping->ports[inner];
        if (outer != 0 && inners[outer] != 0)
            fault = word_format("the ports %d and %d cannot both be published as %d", inners[outer],
                                inner, outer);
        inners[outer] = (uint16_t)inner;
    }
    memory_free(inners);
    return fault;
}

int mapping_port(const struct mapping *mapping, int64_t inner)
{
    if (inner <= 0 || inner > UINT16_MAX) return 0;
    return mapping->ports != NULL ? mapping->ports[inner] : (int)inner;
}

char *mapping_address(const struct mapping *mapping, int64_t inner)
{
    const char *host = mapping->host != NULL ? mapping->host : LOCAL_HOST;
    bool is_ipv6 = strchr(host, ':') != NULL;
    return word_format("%s%s%s:%d", is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "",
                       mapping_port(mapping, inner));
}
