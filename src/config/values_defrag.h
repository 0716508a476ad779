/* The values of the active-defrag-* options: a part of `struct config`. */
#ifndef EIR_CONFIG_VALUES_DEFRAG_H
#define EIR_CONFIG_VALUES_DEFRAG_H

#include <stdint.h>

struct config_defrag {
    int64_t ignore_bytes;
    int64_t threshold_lower;
    int64_t threshold_upper;
    int64_t cycle_min;
    int64_t cycle_max;
    int64_t cycle_us;
    int64_t max_scan_fields;
};

#endif
