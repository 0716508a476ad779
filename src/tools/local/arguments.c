/* Builds the options of a node of a local cluster: its command line, and the options that
 * subcommands of `--cluster local` change later. */
#include "tools/local/internal.h"

#include "base/memory.h"

#define SEEDS_MAX 100

static void add_number(struct word_list *argv, const char *name, int64_t number)
{
    words_add(argv, name, (char *)NULL);
    words_adopt(argv, word_format("%lld", (long long)number));
}

void arguments_add_addresses(const struct local_state *state, const struct local_node *node,
                             struct word_list *pairs)
{
    const struct mapping *mapping = &state->mapping;
    if (mapping->host == NULL) return;
    enum host_kind kind = mapping_host_kind(mapping->host);
    /* Set even the unused address options, to clear what an earlier `--cluster local announce` has
     * set. */
    words_add(pairs, "cluster-announce-client-ipv4", kind == HOST_IPV4 ? mapping->host : "",
              "cluster-announce-client-ipv6", kind == HOST_IPV6 ? mapping->host : "",
              "cluster-announce-hostname", kind == HOST_NAME ? mapping->host : "",
              "cluster-preferred-endpoint-type", kind == HOST_NAME ? "hostname" : "ip",
              (char *)NULL);
    add_number(pairs,
               state->has_tls ? "cluster-announce-client-tls-port" : "cluster-announce-client-port",
               mapping->ports != NULL ? mapping_port(mapping, node->port) : 0);
    int64_t proxy_port = state->plain_port + node->index;
    if (!mapping->is_for_proxy) return;
    words_add(pairs, "proxy-announce", (char *)NULL);
    words_adopt(pairs, mapping_port(mapping, proxy_port) != 0 ? mapping_address(mapping, proxy_port)
                                                              : memory_copy_text(""));
}

void arguments_add_isolation(const struct local_state *state, const struct local_node *node,
                             struct word_list *pairs)
{
    struct buffer ports = { 0 };
    size_t size;
    for (size_t i = 0; i < state->node_count; i++) {
        const struct local_node *other = &state->nodes[i];
        if (other != node && (node->is_isolated || other->is_isolated))
            buffer_printf(&ports, "%s%d,%d", ports.size > 0 ? "," : "", other->port,
                          other->port + LOCAL_BUS_OFFSET);
    }
    words_add(pairs, "debug-unreachable-ports", (char *)NULL);
    words_adopt(pairs, buffer_take(&ports, &size));
}

static void add_user_option(struct word_list *argv, const char *option)
{
    struct buffer password = { 0 };
    bool is_password = server_option_read_password(option, &password);
    buffer_fini(&password);
    if (is_password) return; /* It is in LOCAL_PASSWORD_FILE. */
    struct bytes name = server_option_name(option);
    const char *after = name.data + name.size;
    if (after[0] == ' ') {
        words_adopt(argv, word_format("--%s", name.data));
        return;
    }
    words_adopt(argv, word_format("--%.*s", (int)name.size, name.data));
    struct bytes rest = bytes_text(after + (after[0] == '=')), value;
    while (bytes_next_part(&rest, ' ', &value)) words_adopt(argv, bytes_copy_text(value));
}

/* The nodes that form the cluster get node 0 as their only seed. A node that is added later gets
 * all earlier nodes, up to SEEDS_MAX, since any of them may be down or removed by then. */
static void add_seeds(const struct local_state *state, const struct local_node *node,
                      struct word_list *argv)
{
    int64_t founder_count = state->shards * (1 + state->replicas);
    int64_t count = node->index < founder_count ? 1 : MIN(node->index, SEEDS_MAX);
    words_add(argv, "--cluster-seeds", (char *)NULL);
    for (int64_t i = 0; i < count; i++)
        words_adopt(argv, word_format(LOCAL_HOST ":%d", (int)(state->port + i)));
}

static void add_defaults(const struct local_state *state, const struct local_node *node,
                         struct word_list *argv)
{
    add_number(argv, "--port", node->port);
    words_add(argv, "--bind", LOCAL_HOST, "--cluster-enabled", "yes", "--save", "",
              "--cluster-node-timeout", "5000", "--enable-debug-command", "local", (char *)NULL);
    if (state->form == FORM_SEEDS) {
        add_seeds(state, node, argv);
        add_number(argv, "--cluster-shards", state->shards);
        add_number(argv, "--cluster-replicas-per-shard", state->replicas);
    }
    if (state->is_standalone) {
        words_add(argv, "--cluster-client-mode", "standalone", (char *)NULL);
        add_number(argv, "--primary-port", state->plain_port + node->index);
        add_number(argv, "--sentinel-port", node->port + LOCAL_SENTINEL_OFFSET);
    }
    if (state->has_proxy) {
        add_number(argv, "--proxy-port", state->plain_port + node->index);
        words_add(argv, "--cluster-pinned-databases", state->pins_database_0 ? "0-15" : "1-15",
                  (char *)NULL);
        /* Database 0 is left for a cache, or a maxmemory-policy would have nothing to evict. */
        words_add(argv, "--noeviction-databases", "1-15", (char *)NULL);
        if (!state->pins_database_0) words_add(argv, "--proxy-split-databases", "0", (char *)NULL);
    }
    if (state->has_tls) {
        add_number(argv, "--port", 0);
        add_number(argv, "--tls-port", node->port);
        words_add(argv, "--tls-cluster", "yes", "--tls-replication", "yes", (char *)NULL);
    }
    if (state->http_port != 0) words_add(argv, "--http-bind", LOCAL_HOST, (char *)NULL);
}

/* Builds a node's command line. The order matters: if an option occurs twice, the server uses the
 * later value. */
struct word_list arguments_list(const struct local *local, const struct local_state *state,
                                const struct local_node *node, const struct node_place *place)
{
    struct word_list argv = { 0 }, pairs = { 0 };
    words_add(&argv, state->server, place->config_file, (char *)NULL);
    /* The file is named before --dir, and relative to the working directory. With the directory's
     * path, a '[' in it would make the name a pattern, and the node would start without a password.
     */
    if (place->has_password_file && !place->is_rewritten)
        words_add(&argv, "--include", LOCAL_PASSWORD_FILE, (char *)NULL);
    /* A node always gets its paths on the command line, even after CONFIG REWRITE, because the
     * cluster's directory may have been copied. */
    words_add(&argv, "--dir", place->directory, (char *)NULL);
    if (state->has_tls)
        certificates_add_options(local, "--tls-ca-cert-file", "--tls-cert-file", "--tls-key-file",
                                 &argv);
    /* Default and user options are not passed after CONFIG REWRITE: the configuration file has
     * them, with changes that the user wants to keep. */
    if (!place->is_rewritten) {
        add_defaults(state, node, &argv);
        for (size_t i = 0; i < state->options.count; i++)
            add_user_option(&argv, state->options.items[i]);
    }
    arguments_add_addresses(state, node, &pairs);
    /* debug-unreachable-ports is passed only while a node is isolated, since only Eir knows it. */
    if (local_state_has_isolated(state)) arguments_add_isolation(state, node, &pairs);
    for (size_t i = 0; i < pairs.count; i++)
        words_adopt(&argv, word_format("%s%s", i % 2 == 0 ? "--" : "", pairs.items[i]));
    words_fini(&pairs);
    /* A node must not daemonize, or the subcommand `down` would not find its process. */
    words_add(&argv, "--daemonize", "no", (char *)NULL);
    if (state->http_port != 0) add_number(&argv, "--http-port", state->http_port + node->index);
    return argv;
}
