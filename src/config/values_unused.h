/* The values of some options that have no effect: a part of `struct config`. */
#ifndef EIR_CONFIG_VALUES_UNUSED_H
#define EIR_CONFIG_VALUES_UNUSED_H

#include "config/types.h"

enum config_forkless { CONFIG_FORKLESS_NEVER, CONFIG_FORKLESS_PREFERRED };

struct config_unused {
    int64_t socket_mark_id;
    int64_t max_new_connections_per_cycle;
    int64_t max_new_tls_connections_per_cycle;
    struct config_words rdma_bind;
    int64_t rdma_port;
    int64_t rdma_rx_size_bytes;
    int64_t rdma_completion_vector;
    int64_t priority_preemptive_poll_interval_us;
    char *tls_alt_cert_file;
    char *tls_alt_key_file;
    char *tls_alt_key_file_pass;
    bool forkless_infrastructure_enabled;
    enum config_forkless forkless_policy;
    bool repl_throttling_enabled;
};

#endif
