/* The values of the options for clients that know no cluster: a part of `struct config`. */
#ifndef EIR_CONFIG_VALUES_STANDALONE_H
#define EIR_CONFIG_VALUES_STANDALONE_H

#include "config/types.h"

enum config_client_mode { CONFIG_CLIENTS_CLUSTER, CONFIG_CLIENTS_STANDALONE };

enum config_replica_reads { CONFIG_READS_NO, CONFIG_READS_QUERIES, CONFIG_READS_ALL };

/* The value of an option of the form HOST:PORT. */
struct config_address {
    char host[256]; /* a host name or IP address; an IPv6 address is stored without brackets */
    uint16_t port;  /* the TCP port; 0 if the option holds no address */
    bool is_name;   /* `host` is a host name, not an IP address */
};

struct config_standalone {
    enum config_client_mode cluster_client_mode;
    int64_t primary_port;
    int64_t proxy_port;
    struct config_address proxy_announce;
    struct database_set proxy_split_databases;
    int64_t proxy_timeout_ms;
    enum config_replica_reads replica_reads;
    int64_t sentinel_port;
    char *sentinel_name;
    struct config_secret sentinel_password; /* the password of sentinel-port; empty: none */
};

#endif
