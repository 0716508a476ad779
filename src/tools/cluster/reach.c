/* How all --cluster subcommands connect to a node that another node has listed.
 *
 * If the node has several addresses, each is tried with a short timeout and no error message. If
 * none works, the most likely one is tried again with the full timeout, and that failure is
 * reported. */
#include "tools/cluster/reach.h"

#include "os/connect.h"
#include <stdio.h>

struct route reach_route(const struct remote_node *entry, const struct members *members,
                         const struct cli_options *options)
{
    char ip[MEMBER_HOST_MAX];
    if (members->count == 1 || connect_resolve(entry->link.host, ip, sizeof(ip)))
        (void)snprintf(ip, sizeof(ip), "%s", entry->link.host);
    struct node_addresses addresses = member_addresses(members_find_myself(members));
    struct node_address used = { entry->link.host, entry->link.port };
    return route_from_entry(&addresses, used, ip, options->password != NULL);
}

static struct remote_node *try_address(struct reachability reach, const struct member *member,
                                       struct node_address address, struct members *others,
                                       enum reach_failure *failure)
{
    struct remote_node *server =
        server_create_closed(reach.options, reach.console, address.host, address.port);
    memcpy(server->self.id, member->id, sizeof(member->id));
    if (server_connect(server, reach.options) && server_refresh(server, others)) return server;
    *failure = server->is_other_node       ? REACH_OTHER_NODE
               : server->link.has_answered ? REACH_REFUSED
                                           : REACH_NO_ANSWER;
    server_destroy(server);
    return NULL;
}

struct remote_node *reach_member(struct reachability reach, const struct member *member,
                                 struct members *others, enum reach_failure *failure)
{
    struct node_addresses addresses = member_addresses(member);
    struct route_step steps[ADDRESS_KIND_COUNT];
    size_t count = route_steps(reach.route, &addresses, steps);
    struct console muted = { .is_muted = true };
    struct cli_options hasty = *reach.options;
    if (hasty.timeout_ms == 0 || hasty.timeout_ms > ROUTE_TRY_MS) hasty.timeout_ms = ROUTE_TRY_MS;
    struct reachability brief = { .options = &hasty, .console = &muted };

    const struct route_step *refusing = NULL;
    enum reach_failure why;
    for (size_t i = 0; count > 1 && i < count; i++) {
        struct remote_node *server = try_address(brief, member, steps[i].address, others, &why);
        if (server != NULL) {
            reach.route->first = steps[i].kind;
            server->console = reach.console;
            server_set_timeout(server, reach.options->timeout_ms);
            return server;
        }
        if (why == REACH_REFUSED && !steps[i].is_doubtful && refusing == NULL) refusing = &steps[i];
    }
    struct node_address address = (refusing != NULL ? refusing : steps)->address;
    return try_address(reach, member, address, others, failure != NULL ? failure : &why);
}

void reach_print_address(const struct route *route, const struct member *member,
                         char address[ADDRESS_TEXT_MAX])
{
    struct node_addresses addresses = member_addresses(member);
    struct route_step steps[ADDRESS_KIND_COUNT];
    (void)route_steps(route, &addresses, steps);
    (void)snprintf(address, ADDRESS_TEXT_MAX, "%s:%u", steps->address.host, steps->address.port);
}

bool reach_is_address_of(const struct member *member, struct bytes text)
{
    char host[MEMBER_HOST_MAX];
    uint16_t port;
    if (!address_read(text, host, &port)) return false;
    struct node_addresses addresses = member_addresses(member);
    for (size_t i = 0; i < ADDRESS_KIND_COUNT; i++)
        if (addresses.of[i].port == port && strcmp(addresses.of[i].host, host) == 0) return true;
    return false;
}
