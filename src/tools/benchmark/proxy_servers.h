/* The proxies that the benchmark measures, each with the servers to which it forwards requests. */
#ifndef EIR_TOOLS_BENCHMARK_PROXY_SERVERS_H
#define EIR_TOOLS_BENCHMARK_PROXY_SERVERS_H

#include "tools/benchmark/compare.h"

#define FORWARDER_SHARDS 3

/* The databases through which the proxy is measured, beside the ordinary database 0. */
#define FORWARDER_SPLIT_DB  "1"
#define FORWARDER_PINNED_DB "2"

struct forwarder {
    struct measured_server servers[FORWARDER_SHARDS + 1];
    size_t server_count;
    long pid;        /* the id of the process that forwards requests; 0: it has not started */
    bool is_foreign; /* The proxy is a separate program (twemproxy), and not one of `servers`. */
    struct socket_address address; /* the address at which clients reach the measured proxy */
};

/* The forwarder_start functions start the servers for a benchmark of request forwarding, and print
 * the reason if they fail. `forwarder` must be zeroed before, and stopped afterwards even after a
 * failure. The forwarding process runs alone on the CPU core reserved for servers. */

/* Starts a node without data, with proxy-port, in a cluster of FORWARDER_SHARDS primaries. */
bool forwarder_start_proxy(struct forwarder *forwarder, const struct comparison *comparison);
/* Starts a replica with primary-port, in standalone client mode. */
bool forwarder_start_relay(struct forwarder *forwarder, const struct comparison *comparison);
/* Starts the program of --compare, in front of FORWARDER_SHARDS standalone servers. */
bool forwarder_start_twemproxy(struct forwarder *forwarder, const struct comparison *comparison);
void forwarder_stop(struct forwarder *forwarder);

#endif
