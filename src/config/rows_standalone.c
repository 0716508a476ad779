/* Options for clients that know no cluster: the ports that lead them to the primary. */
#include "config/internal.h"

/* clang-format off */
static const struct config_row rows[] = {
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
};
/* clang-format on */

const struct config_table config_table_standalone = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "CLIENTS THAT KNOW NO CLUSTER",
    .intro = "These ports need cluster-client-mode standalone. They listen on the addresses of "
             "bind, and accept plain connections if port is set and TLS if tls-port is.",
};
