/* The workloads of the scenario "sweep". */
#ifndef EIR_TOOLS_BENCHMARK_SWEEP_ROWS_H
#define EIR_TOOLS_BENCHMARK_SWEEP_ROWS_H

#include "base/units.h"

/* One workload of the benchmark "sweep". It leaves its data about as it found them, so that every
 * round does the same work. */
struct sweep_row {
    const char *name;    /* for -t: the command, and after a '-' its size or variant */
    const char *request; /* the commands to send, separated by ';' and quoted as in eir-cli */
    uint32_t pipeline;
    uint32_t keyspace;   /* the upper bound for the placeholders __rand_int__ and __rand_1st__ */
    uint32_t value_size; /* the size of the value that replaces __data__; 0 means 16 bytes */
    /* The placeholder __reply__ in a request is replaced by a value from the measured server: the
     * digest of `script`, or the DUMP payload of `dumped_key`. A workload sets at most one of these
     * fields. */
    const char *script;     /* a script whose digest replaces __reply__ in the request */
    const char *dumped_key; /* a key whose DUMP payload replaces __reply__ in the request */
};

struct sweep_group {
    const char *name; /* the name by which -t selects these workloads */
    const char *fill; /* a script that writes the data for these workloads into an empty server */
    const struct sweep_row *rows; /* the group's workloads; an entry without a name ends them */
    bool is_clustered;
};

extern const struct sweep_group sweep_groups[];
extern const size_t sweep_group_count;

#endif
