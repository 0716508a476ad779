/* The effective client and cluster bus ports, derived from the port and TLS options. */
#include "config/config.h"

#define BUS_ABOVE_CLIENTS 10000

bool config_uses_tls(const struct config *config)
{
    return config->tls_port != 0 || config->tls_replication || config->tls_cluster ||
           config->standby.tls;
}

int64_t config_port(const struct config *config, bool prefers_tls)
{
    bool is_tls = config->port == 0 || (prefers_tls && config->tls_port != 0);
    return is_tls ? config->tls_port : config->port;
}

int64_t config_bus_port(const struct config *config)
{
    if (config->cluster_port != 0) return config->cluster_port;
    return config_port(config, config->tls_cluster) + BUS_ABOVE_CLIENTS;
}

int64_t config_other_bus_port(const struct config *config)
{
    int64_t other = config_port(config, !config->tls_cluster) + BUS_ABOVE_CLIENTS;
    return config->cluster_port != 0 || other == config_bus_port(config) ? 0 : other;
}
