/* Loading at startup, from the AOF or the snapshot. Each turn loads one slice, so that clients get
 * LOADING and the bus is answered meanwhile. */
#ifndef EIR_NODE_LOAD_H
#define EIR_NODE_LOAD_H

#include "node/snapshot/rdb_load.h"

struct load {
    struct aof_load *aof; /* owned; the state of loading the AOF; NULL: appendonly is off */
    struct file *file;    /* owned; the RDB file that is being loaded */
    struct rdb_load rdb_load;
    uint64_t offset; /* bytes loaded in the current stage */
    uint64_t size;
    time_ms started_ms;
    time_ms started_wall_ms;
    time_ms logged_ms; /* when progress was last logged */
    time_ms ended_ms;  /* when loading ended; 0: there was nothing to load */
};

/* Calls the services' `begin`, once, as soon as the data is loaded. */
void load_begin_services(struct node *node);

/* For a dry run of the startup: opens the files that loading and the later stages would open, but
 * loads no data. */
NODISCARD enum err load_check(struct node *node, char *why);

struct load_progress {
    double percent;
    int64_t left_s;
};
struct load_progress load_progress(const struct node *node);

extern const struct service load_service;

#endif
