/* The parts of the simulated world that the planner needs: memory, and atomic slot migrations. */
#ifndef EIR_TESTS_SIM_SHAPE_MODEL_H
#define EIR_TESTS_SIM_SHAPE_MODEL_H

#include "sim/group/model.h"

#define SLOT_BYTES 10000        /* of each slot, unless a story says otherwise */
#define BASE_BYTES (2000000ull) /* of a node without keys */

enum export_state {
    EXPORT_NONE,
    EXPORT_ORDERED, /* the target has not accepted it yet */
    EXPORT_COPYING,
    EXPORT_GRANTED, /* the core holds the slots */
};

struct sim_export {
    enum export_state state;
    uint64_t number; /* from 1; its import has the same */
    struct node_id target;
    struct slot_set slots;
    time_us until_us; /* when it gives up */
};

enum import_state {
    IMPORT_NONE,
    IMPORT_COPYING,
    IMPORT_GRANTED,  /* the source's grant is on its way */
    IMPORT_CLAIMING, /* the core holds the slots */
};

struct sim_import {
    enum import_state state;
    uint64_t number;
    uint32_t source;
    struct node_id source_id;
    uint64_t group_number;
    struct slot_set slots;
    time_us copied_us;    /* when the snapshot will have arrived */
    time_us heard_us;     /* from the source */
    uint64_t epoch;       /* of the source, at its grant */
    struct sim_keys keys; /* the same */
};

struct shape_node {
    uint64_t limit_bytes; /* 0: plenty */
    bool is_load_wanted;  /* CLUSTER_MEASURE_LOAD has not been answered */
    struct sim_export export;
    struct sim_import import;
};

struct shape_world {
    uint64_t *slot_bytes; /* owned; NULL: SLOT_BYTES each. They go wherever their slot goes */
    uint64_t exports;     /* ordered so far */
    uint64_t exported;    /* a bit for each sample slot that an export has granted last ... */
    uint32_t exported_writes[SAMPLE_SLOTS]; /* ... and its last write then */
};

#endif
