/* Choosing among the addresses of a cluster node.
 *
 * A node in a container may have one address for outside clients and another inside the container's
 * network. Used from the wrong side, an address may lead to a different cluster. The node's id
 * would show the mistake, but only after the login has given the password away. So wrong addresses
 * must be ruled out before connecting. The only hint of which side the tool is on is the address
 * that the user has given. */
#include "tools/common/route.h"

#include <ctype.h>

bool route_is_loopback(const char *host)
{
    return strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 ||
           strcmp(host, "localhost") == 0;
}

static bool is_same(struct node_address a, struct node_address b)
{
    return a.port == b.port && strcmp(a.host, b.host) == 0;
}

struct route route_from_entry(const struct node_addresses *addresses, struct node_address used,
                              const char *ip, bool has_password)
{
    struct node_address listed = addresses->of[ADDRESS_LISTED];
    struct node_address inner = addresses->of[ADDRESS_INNER];
    struct node_address resolved = { ip, used.port };
    struct route route = { .is_local = route_is_loopback(ip), .has_password = has_password };
    bool is_by_name = is_same(used, addresses->of[ADDRESS_HOSTNAME]);
    if (is_by_name) route.first = ADDRESS_HOSTNAME;
    if (inner.host[0] == 0) return route;
    if (used.port != inner.port) {
        route.side = SIDE_OUTSIDE;
    } else if (!is_same(listed, inner)) {
        bool is_announced = is_same(used, listed) || is_same(resolved, listed) ||
                            (is_by_name && !is_same(resolved, inner));
        route.side = is_announced ? SIDE_OUTSIDE : SIDE_INSIDE;
        if (!is_announced && !is_by_name) route.first = ADDRESS_INNER;
    }
    return route;
}

static bool is_doubtful(const struct route *route, const struct node_addresses *addresses,
                        enum address_kind kind)
{
    struct node_address address = addresses->of[kind], inner = addresses->of[ADDRESS_INNER];
    bool is_inner_only = kind == ADDRESS_INNER && !is_same(address, addresses->of[ADDRESS_LISTED]);
    if (is_inner_only && route->side == SIDE_OUTSIDE) return true;
    if (!route_is_loopback(address.host)) return false;
    if (!route->is_local) return true;
    /* From inside a container, a published loopback port probably does not lead to the node,
     * because that port is on the host's loopback interface. */
    return route->side == SIDE_INSIDE && inner.host[0] != 0 && address.port != inner.port;
}

static size_t add_steps(const struct route *route, const struct node_addresses *addresses,
                        bool takes_doubtful, struct route_step *steps, size_t count)
{
    const enum address_kind kinds[] = { route->first, ADDRESS_LISTED, ADDRESS_HOSTNAME,
                                        ADDRESS_INNER };
    for (size_t i = 0; i < COUNT_OF(kinds); i++) {
        struct route_step step = { addresses->of[kinds[i]], kinds[i],
                                   is_doubtful(route, addresses, kinds[i]) };
        bool is_new = step.address.host[0] != 0 && step.is_doubtful == takes_doubtful;
        for (size_t j = 0; j < count; j++) is_new &= !is_same(steps[j].address, step.address);
        if (is_new) steps[count++] = step;
    }
    return count;
}

size_t route_steps(const struct route *route, const struct node_addresses *addresses,
                   struct route_step steps[ADDRESS_KIND_COUNT])
{
    size_t count = add_steps(route, addresses, false, steps, 0);
    /* If the node has no better address, try the one that it announces to clients. Sending the
     * password there adds no risk, since every client of the cluster does so. */
    if (count == 0) steps[count++] = (struct route_step){ addresses->of[ADDRESS_LISTED] };
    return route->has_password ? count : add_steps(route, addresses, true, steps, count);
}

static bool is_host(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++)
        if (!isalnum((unsigned char)text.data[i]) &&
            (text.data[i] == 0 || strchr(".:-_%", text.data[i]) == NULL))
            return false;
    return text.size > 0 && text.size < ROUTE_HOST_MAX;
}

struct node_address route_find_inner(const struct resp_value *reply, const char *id, size_t place)
{
    for (size_t i = 0; reply != NULL && i < reply->count; i++) {
        const struct resp_value *node = &reply->items[(place + i) % reply->count];
        const struct resp_value *name = resp_value_find(node, "id");
        if (name == NULL || !bytes_equal(name->text, bytes_text(id))) continue;
        const struct resp_value *ip = resp_value_find(node, "ip");
        const struct resp_value *port = resp_value_find(node, "port");
        if (ip == NULL || !is_host(ip->text) || port == NULL || port->type != RESP_INTEGER) break;
        if (port->integer < 1 || port->integer > UINT16_MAX) break;
        return (struct node_address){ ip->text.data, (uint16_t)port->integer };
    }
    return (struct node_address){ "", 0 };
}
