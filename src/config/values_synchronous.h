/* The values of the options for synchronous commands: a part of `struct config`. */
#ifndef EIR_CONFIG_VALUES_SYNCHRONOUS_H
#define EIR_CONFIG_VALUES_SYNCHRONOUS_H

#include "config/types.h"

struct config_synchronous {
    int64_t copies; /* cluster-sync-copies as configured; the metadata hold the value in use */
    bool is_default;
};

#endif
