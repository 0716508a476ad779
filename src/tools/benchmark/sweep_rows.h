/* The workloads of the scenario "sweep". */
#ifndef EIR_TOOLS_BENCHMARK_SWEEP_ROWS_H
#define EIR_TOOLS_BENCHMARK_SWEEP_ROWS_H

#include "base/units.h"

/* A row leaves its data about as it found it, so that every round does the same work. */
struct sweep_row {
    const char *name;    /* for -t: the command, and after a '-' its size or variant */
    const char *request; /* words quoted as in eir-cli; ';' stands between commands */
    uint32_t pipeline;
    uint32_t keyspace;   /* __rand_int__ and __rand_1st__ are below it */
    uint32_t value_size; /* of __data__; 0: 16 bytes */
    /* A row sets at most one of `script` and `dumped_key`. Each server's reply to it replaces the
     * word __reply__ in the request. */
    const char *script;     /* __reply__ is this script's digest */
    const char *dumped_key; /* __reply__ is this key's DUMP payload */
};

struct sweep_group {
    const char *name; /* for -t */
    const char *fill; /* a script that writes the data of its rows into an empty server */
    const struct sweep_row *rows; /* the last has no name */
    bool is_clustered;
};

extern const struct sweep_group sweep_groups[];
extern const size_t sweep_group_count;

#endif
