/* Options for clients that know no cluster: the ports that lead them to the primary. */
#include "config/internal.h"

#define SENTINEL_NAME_SIZE_MAX 128

static const struct config_word replica_reads_words[] = {
    { "no", CONFIG_READS_NO },
    { "queries", CONFIG_READS_QUERIES },
    { "all", CONFIG_READS_ALL },
    { NULL, 0 },
};

/* A Sentinel name has no spaces or commas, because events separate their words by spaces, and INFO
 * its fields by commas. */
static const char *check_sentinel_name(struct bytes text)
{
    if (text.size == 0 || text.size > SENTINEL_NAME_SIZE_MAX)
        return "sentinel-name must have 1 to 128 characters";
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] > '~' || text.data[i] == ',')
            return "sentinel-name may only contain printable ASCII characters, and no spaces or "
                   "commas";
    return NULL;
}

/* Returns an error text if proxy-announce is set without proxy-port, else NULL. That combination is
 * allowed if cluster-share lists proxy-announce: every node must then accept the cluster's value,
 * even a witness that serves no clients. */
const char *config_why_not_announced(const struct config *config)
{
    const struct config_standalone *options = &config->standalone;
    if (options->proxy_announce.port == 0 || options->proxy_port != 0) return NULL;
    struct bytes shared = bytes_text(config->cluster_share);
    for (struct bytes name; shared.size > 0 && bytes_next_part(&shared, ' ', &name);)
        if (bytes_is_word(name, "proxy-announce")) return NULL;
    return "proxy-announce needs proxy-port";
}

/* clang-format off */
static const struct config_row rows[] = {
    { .name = "proxy-port", .kind = &config_int, CONFIG_FIELD(standalone.proxy_port),
      .preset = "0", .max = 65535, .flags = CONFIG_OURS, .area = CONFIG_AREA_LISTEN,
      .text = "TCP port on which any client can use a sharded cluster; 0 disables it.",
      .more = "The node forwards each request to the primary of its slot. It needs consensus "
              "mode." },
    { .name = "proxy-announce", .kind = &config_host_and_port,
      CONFIG_FIELD(standalone.proxy_announce), .preset = "", .flags = CONFIG_OURS,
      .area = CONFIG_AREA_CLIENTS,
      .text = "HOST:PORT at which cluster clients reach proxy-port; empty: it serves none.",
      .more = "The port then describes the cluster as one primary at this address, with all slots. "
              "An IPv6 address stands in brackets. It needs proxy-port, unless cluster-share "
              "names it." },
    { .name = "proxy-split-databases", .kind = &config_database_set,
      CONFIG_FIELD(standalone.proxy_split_databases), .preset = "", .flags = CONFIG_OURS,
      .area = CONFIG_AREA_CLIENTS,
      .text = "Databases in which proxy-port splits MGET, MSET, DEL and similar commands by slot.",
      .more = "They are not atomic then, and a pipeline keeps its order only for each key. This is "
              "meant for caches. Leave out database 0, which a client gets without asking." },
    { .name = "proxy-timeout", .kind = &config_int, CONFIG_FIELD(standalone.proxy_timeout_ms),
      .preset = "5000", .min = 100, .max = 3600000, .flags = CONFIG_OURS,
      .area = CONFIG_AREA_CLIENTS,
      .text = "Milliseconds for which a request on proxy-port waits for a primary.",
      .more = "It then gets LOADING or MASTERDOWN, and has not run. Later requests for that "
              "primary do not wait. A search across shards waits as long, on any port." },
    { .name = "replica-reads", .kind = &config_enum, CONFIG_FIELD(standalone.replica_reads),
      .preset = "queries", .words = replica_reads_words, .flags = CONFIG_OURS,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Which reads of this node's clients may run on replicas: none, search queries, or "
              "also reads of keys on proxy-port.",
      .more = "Answers stay as fresh as the primary's, because a replica first confirms with it "
              "that it is current. READONLY on proxy-port means all. See docs/scale-reads.md." },
    { .name = "primary-port", .kind = &config_int, CONFIG_FIELD(standalone.primary_port),
      .preset = "0", .max = 65535, .flags = CONFIG_OURS, .area = CONFIG_AREA_LISTEN,
      .text = "TCP port that leads to the primary on every node; 0 disables it.",
      .more = "The primary serves its connections, and the other nodes relay them to the "
              "primary." },
    { .name = "sentinel-port", .kind = &config_int, CONFIG_FIELD(standalone.sentinel_port),
      .preset = "0", .max = 65535, .flags = CONFIG_OURS,
      .area = CONFIG_AREA_LISTEN | CONFIG_AREA_ANNOUNCE,
      .text = "TCP port on which this node answers as a Sentinel; 0 disables it.",
      .more = "Sentinel clients expect 26379." },
    { .name = "sentinel-name", .kind = &config_text, CONFIG_FIELD(standalone.sentinel_name),
      .preset = "mymaster", .check = check_sentinel_name, .flags = CONFIG_IMMUTABLE | CONFIG_OURS,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Name by which Sentinel clients ask for the primary; the same on all nodes." },
    { .name = "sentinel-password", .kind = &config_any_bytes,
      CONFIG_FIELD(standalone.sentinel_password), .preset = "",
      .flags = CONFIG_OURS | CONFIG_SECRET, .area = CONFIG_AREA_SECURITY,
      .text = "Password of the Sentinel port, which does not accept those of the client port.",
      .more = "Without one, SENTINEL FAILOVER is refused, and protected-mode admits only clients "
              "on the loopback interface." },
};
/* clang-format on */

const struct config_table config_table_standalone = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "CLIENTS THAT KNOW NO CLUSTER",
    .intro = "proxy-port needs cluster-client-mode cluster, and the other two need standalone. "
             "They listen on the addresses of bind, and accept plain connections if port is set "
             "and TLS if tls-port is.",
};
