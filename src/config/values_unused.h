/* The values of options of Valkey 9.2 that have no effect: a part of `struct config`. */
#ifndef EIR_CONFIG_VALUES_UNUSED_H
#define EIR_CONFIG_VALUES_UNUSED_H

#include "config/types.h"

enum config_forkless { CONFIG_FORKLESS_NEVER, CONFIG_FORKLESS_PREFERRED };

struct config_unused {
    int64_t priority_preemptive_poll_interval_us;
    char *tls_alt_cert_file;
    char *tls_alt_key_file;
    char *tls_alt_key_file_pass;
    bool forkless_infrastructure_enabled;
    enum config_forkless forkless_policy;
    bool repl_throttling_enabled;
};

#endif
