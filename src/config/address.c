/* Options whose value is one address for clients: HOST:PORT, [IPV6]:PORT, or empty for none.
 *
 * The host is printed between the spaces and commas of CLUSTER NODES, and clients pass it to their
 * resolver. So only what can be a name or an address is accepted. */
#include "base/number.h"
#include "config/internal.h"

#define DIGITS_AND_DOT "0123456789."
/* DNS has no underscore in host names, but the names of containers do. */
#define NAME_CHARACTERS DIGITS_AND_DOT "-_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static bool consists_of(struct bytes text, const char *characters)
{
    for (size_t i = 0; i < text.size; i++)
        if (strchr(characters, text.data[i]) == NULL) return false;
    return true;
}

/* Returns NULL on success, or the reason why the text is not a host. */
static const char *host_parse(struct bytes host, struct config_address *address)
{
    bool is_ip6 = host.size > 2 && host.data[0] == '[' && host.data[host.size - 1] == ']';
    if (is_ip6) host = bytes_of(host.data + 1, host.size - 2);
    if (!is_ip6 && bytes_index_of(host, ':') >= 0)
        return "expected HOST:PORT, with an IPv6 address in brackets, such as [fd00::1]:6380";
    if (!is_ip6 && !consists_of(host, NAME_CHARACTERS))
        return "a host name may only contain letters, digits, hyphens, underscores and dots";
    address->is_name = !is_ip6 && !consists_of(host, DIGITS_AND_DOT);
    if (!address->is_name) {
        const char *problem = is_ip6 ? config_check_ipv6(host) : config_check_ipv4(host);
        if (problem != NULL) return problem;
    }
    bool fits = bytes_to_text(host, address->host, sizeof(address->host));
    return fits ? NULL : "a host name must have less than 256 characters";
}

/* Returns NULL on success, or the reason why the text is not an address. */
static const char *address_parse(struct bytes text, struct config_address *address)
{
    if (bytes_index_of(text, '\0') >= 0) return "argument must not contain a zero byte";
    size_t port_at = text.size;
    while (port_at > 0 && text.data[port_at - 1] != ':') port_at--;
    if (port_at < 2 || text.data[text.size - 1] == ']')
        return "expected HOST:PORT, such as cache.example.com:6380 or [fd00::1]:6380";
    const char *problem = host_parse(bytes_of(text.data, port_at - 1), address);
    if (problem != NULL) return problem;
    int64_t port;
    if (!number_parse(bytes_from(text, port_at), &port) || port < 1 || port > UINT16_MAX)
        return "the port must be a number from 1 to 65535";
    address->port = (uint16_t)port;
    return NULL;
}

static bool address_read(const struct config_row *row, const struct bytes *words, size_t count,
                         bool adds, void *field, struct buffer *reason)
{
    if (count != 1) return config_refuse(reason, "expected one word, HOST:PORT");
    struct config_address address = { 0 };
    const char *problem = words[0].size > 0 ? address_parse(words[0], &address) : NULL;
    if (problem != NULL) return config_refuse(reason, problem);
    *(struct config_address *)field = address;
    return true;
}

static void address_print(const struct config_row *row, const void *field, struct buffer *into)
{
    const struct config_address *address = field;
    if (address->port == 0) return;
    bool is_ip6 = strchr(address->host, ':') != NULL;
    buffer_printf(into, is_ip6 ? "[%s]:%u" : "%s:%u", address->host, (unsigned)address->port);
}

static void address_write(const struct config_row *row, const void *field, struct buffer *into)
{
    const struct config_address *address = field;
    if (address->port == 0) buffer_append_text(into, "\"\"");
    address_print(row, field, into);
}

const struct config_kind config_host_and_port = {
    .name = "address",
    .size = sizeof(struct config_address),
    .read = address_read,
    .print = address_print,
    .write = address_write,
};
