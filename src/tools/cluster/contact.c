/* Staying in contact with a cluster while its nodes restart, fail over or leave.
 *
 * A node counts only if it has a known id and knows other nodes. What answers at a member's address
 * may have lost its disk or been reset, or belong to another cluster, and must get no order. */
#include "tools/cluster/contact.h"

/* The timeout for each node, unless -t sets another; allows for one lost SYN. */
#define TRY_MS 2000

/* Takes over the list of members, and gives the contacted node the address by which this tool
 * reached it. A node may not know its own address, or may announce one that this tool cannot
 * reach. */
static void adopt_members(struct contact *contact, struct members *members)
{
    struct member *myself = members_find_myself(members);
    const struct cli_link *link = &contact->server->link;
    if (!reach_is_address_of(myself, bytes_text(contact->server->address))) {
        (void)bytes_to_text(bytes_text(link->host), myself->host, sizeof(myself->host));
        myself->port = link->port;
        myself->hostname[0] = myself->inner_host[0] = '\0';
    }
    myself->is_reachable = true;
    members_fini(&contact->members);
    contact->members = *members;
}

bool contact_init(struct contact *contact, const struct view *view, const char *host, uint16_t port)
{
    *contact = (struct contact){ .view = view, .muted = { .is_muted = true } };
    contact->server = server_create(&view->options, view->console, host, port);
    struct members members;
    if (contact->server == NULL || !server_refresh(contact->server, &members)) {
        server_destroy(contact->server);
        return false;
    }
    contact->server->console = &contact->muted;
    contact->route = reach_route(contact->server, &members, &view->options);
    adopt_members(contact, &members);
    return true;
}

void contact_fini(struct contact *contact)
{
    contact_leave(contact);
    members_fini(&contact->members);
}

void contact_leave(struct contact *contact)
{
    server_destroy(contact->server);
    contact->server = NULL;
}

static bool is_member(const struct contact *contact, const struct remote_node *server)
{
    if (server->known_count == 1 && contact->members.count > 1) return false;
    for (size_t i = 0; i < contact->members.count; ++i)
        if (strcmp(contact->members.items[i].id, server->self.id) == 0) return true;
    return false;
}

static void connect_next(struct contact *contact)
{
    struct cli_options options = contact->view->options;
    if (options.timeout_ms == 0) options.timeout_ms = TRY_MS;
    const struct member *member = &contact->members.items[contact->next++ % contact->members.count];
    struct reachability reach = { &contact->route, &options, &contact->muted };
    if (member->is_reachable && member->host[0] != '\0')
        contact->server = reach_member(reach, member, NULL, NULL);
}

struct resp_value *contact_try(struct contact *contact, size_t argc, const struct bytes *argv)
{
    if (contact->server == NULL) connect_next(contact);
    struct members members;
    struct resp_value *reply = NULL;
    if (contact->server != NULL && server_refresh(contact->server, &members)) {
        if (is_member(contact, contact->server)) {
            adopt_members(contact, &members);
            reply = server_try(contact->server, argc, argv);
        } else {
            members_fini(&members);
        }
    }
    if (reply == NULL) contact_leave(contact);
    return reply;
}
