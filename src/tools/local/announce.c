/* `announce`: makes the nodes give clients the addresses at which their ports are published.
 *
 * Only what clients are told changes. The bus, replication and this tool keep the inner ports. */
#include "tools/local/settled.h"

#include "base/memory.h"
#include "os/terminal.h"
#include <stdio.h>

#define LISTING_SIZE_MAX (16 * MIB)

static char *read_listing(struct mapping *mapping)
{
    struct buffer text = { 0 };
    enum err err = ERR_NONE;
    while (!err) err = text.size < LISTING_SIZE_MAX ? terminal_read(&text) : ERR_TOO_LARGE;
    char *fault = err == ERR_CLOSED ? mapping_read_listing(mapping, buffer_bytes(&text))
                                    : word_format("cannot read standard input: %s", err_text(err));
    buffer_fini(&text);
    return fault;
}

static bool read_mapping(struct local *local, struct mapping *mapping)
{
    const struct word_list *pairs = &local->options.more;
    char *fault = mapping_read_host(mapping, local->options.argument);
    mapping->is_for_proxy = local->options.has_proxy;
    bool is_listing = pairs->count == 1 && strcmp(pairs->items[0], "-") == 0;
    if (fault == NULL && is_listing) fault = read_listing(mapping);
    for (size_t i = 0; i < pairs->count && fault == NULL && !is_listing; i++)
        fault = mapping_read_pair(mapping, bytes_text(pairs->items[i]));
    if (fault == NULL) fault = mapping_check(mapping);
    if (fault == NULL) return true;
    local_fail(local, "%s", fault);
    memory_free(fault);
    return false;
}

bool announce_check_ports(struct local *local, size_t first, size_t count)
{
    const struct local_state *state = &local->state;
    for (size_t i = first; i < first + count && !state->mapping.is_for_proxy; i++) {
        int port = (int)state->port + (int)i;
        if (mapping_port(&state->mapping, port) == 0)
            return local_fail(local,
                              "node %zu has port %d: publish it, and name it in `%s announce`", i,
                              port, local->command);
    }
    return true;
}

static bool check_proxy(struct local *local)
{
    const struct local_state *state = &local->state;
    if (!state->mapping.is_for_proxy) return true;
    if (!state->has_proxy) return local_fail(local, "the cluster was started without --proxy");
    for (size_t i = 0; i < state->node_count; i++)
        if (mapping_port(&state->mapping, state->plain_port + (int64_t)i) != 0) return true;
    return local_fail(local, "no pair names a port of the proxy, such as %d",
                      (int)state->plain_port);
}

static bool names_host(const struct mapping *mapping, const struct member *member)
{
    bool is_name = mapping_host_kind(mapping->host) == HOST_NAME;
    return strcmp(is_name ? member->hostname : member->host, mapping->host) == 0;
}

/* Does this node's CLUSTER NODES show the announced address of each node that is able to reach
 * it? */
static bool gives_addresses(struct local *local, const struct local_node *node)
{
    const struct local_state *state = &local->state;
    if (!local_is_present(node)) return true;
    struct cli_link link;
    struct members members = { 0 };
    ask_link_init(local, node, &link);
    /* Ask over IPv6 if the announced host is IPv6: a node gives addresses of the family by which it
     * is asked. */
    if (mapping_host_kind(state->mapping.host) == HOST_IPV6)
        cli_link_move(&link, "::1", (uint16_t)node->port);
    struct resp_value *nodes = ask_link(local, &link, "CLUSTER NODES");
    bool gives = nodes != NULL && nodes->type != RESP_ERROR && members_read(&members, nodes->text);
    for (size_t i = 0; i < state->node_count && gives; i++) {
        char id[MEMBER_ID_SIZE + 1];
        store_read_id(local, (int)i, id);
        const struct member *member = ask_find_member(&members, id);
        int port = mapping_port(&state->mapping, state->nodes[i].port);
        if (member != NULL && port != 0 && local_is_present(&state->nodes[i]))
            gives = member->port == port && names_host(&state->mapping, member);
    }
    members_fini(&members);
    resp_value_destroy(nodes);
    cli_link_fini(&link);
    return gives;
}

static bool check_family(struct local *local, const struct local_node *node)
{
    if (mapping_host_kind(local->state.mapping.host) != HOST_IPV6 || !local_is_present(node))
        return true;
    struct cli_link link;
    ask_link_init(local, node, &link);
    cli_link_move(&link, "::1", (uint16_t)node->port);
    bool listens = !cli_link_open(&link);
    cli_link_fini(&link);
    return listens || local_fail(local,
                                 "node %d does not listen on IPv6; announce an IPv4 "
                                 "address or a name",
                                 node->index);
}

static bool tell(struct local *local, const struct local_node *node, bool was_for_proxy)
{
    struct word_list pairs = { 0 };
    arguments_add_addresses(&local->state, node, &pairs);
    if (was_for_proxy && !local->state.mapping.is_for_proxy)
        words_add(&pairs, "proxy-announce", "", (char *)NULL);
    bool is_told = nodes_configure(local, node, &pairs);
    words_fini(&pairs);
    return is_told;
}

static bool check_all_present(struct local *local)
{
    for (size_t i = 0; i < local->state.node_count; i++) {
        const struct local_node *node = &local->state.nodes[i];
        if (local_is_present(node)) continue;
        bool runs = program_state(node->process) == PROGRAM_RUNNING;
        return local_fail(local,
                          "node %zu is %s, so the others still give its old address; the mapping "
                          "is stored, and `%s %s` completes it",
                          i,
                          runs                     ? "isolated"
                          : local_is_running(node) ? "paused"
                                                   : "down",
                          local->command, runs ? "heal" : "start all");
    }
    return true;
}

/* Warns that the cluster's TLS certificate may not name the announced `host`. This is not an error,
 * because many tests do not verify the host name. */
static void warn_of_certificate(const struct local_state *state, const char *host)
{
    bool is_same = state->mapping.host != NULL && strcmp(state->mapping.host, host) == 0;
    if (state->has_tls && !is_same && !route_is_loopback(host))
        (void)fprintf(stderr,
                      "Warning: the certificate names %s only if `up --announce` or "
                      "EIR_CLUSTER_HOST did\n",
                      host);
}

bool local_announce(struct local *local)
{
    struct local_state *state = &local->state;
    struct mapping mapping = { 0 };
    struct local_step step = step_begin("Announcing the addresses");
    if (!read_mapping(local, &mapping) || !wait_for_formation(local) || !local_has_nodes(local)) {
        mapping_fini(&mapping);
        return false;
    }
    warn_of_certificate(state, mapping.host);
    bool was_for_proxy = state->mapping.is_for_proxy;
    mapping_fini(&state->mapping);
    state->mapping = mapping;
    struct node_range all = local_nodes_from(local, 0);
    if (!announce_check_ports(local, 0, state->node_count) || !check_proxy(local) ||
        !ask_prepare(local))
        return false;
    /* Save the new addresses in cluster.json only after the running nodes have accepted them: a
     * node must not be restarted with options that its server refuses. */
    for (struct local_node *node = all.first; node != all.end; node++) {
        if (!check_family(local, node) || !tell(local, node, was_for_proxy)) return false;
        local_note_change(local, node);
    }
    if (!store_save(local)) return false;
    for (struct local_node *node = all.first; node != all.end; node++)
        if (local_is_present(node) &&
            !nodes_await(local, &step, (struct node_range){ node, node + 1 }, gives_addresses,
                         "announce"))
            return false;
    if (!check_all_present(local)) return false;
    step_end(local, &step, "every node gives them to clients");
    return true;
}
