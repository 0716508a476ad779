/* Loading at the start, from the append log or the snapshot: a slice a turn, so that clients hear
 * LOADING and the bus is answered meanwhile. */
#ifndef EIR_NODE_LOAD_H
#define EIR_NODE_LOAD_H

#include "node/snapshot/rdb_load.h"

enum load_stage {
    LOAD_OVER,
    LOAD_LOG,
    LOAD_SNAPSHOT,
    LOAD_NOTHING, /* but a log is to begin */
    LOAD_REFUSED, /* the process ends; half of the data are not served until then */
};

struct load {
    enum load_stage stage;
    struct aof_load *log; /* owned; NULL: appendonly is off */
    struct file *file;    /* owned: the snapshot */
    struct rdb_load rdb_load;
    uint64_t offset; /* of the stage at hand */
    uint64_t size;
    time_ms started_ms;
    time_ms started_wall_ms;
    time_ms told_ms;  /* progress, in the server's log */
    time_ms next_ms;  /* the next slice may wait (snapshot/test_delays.c) */
    time_ms ended_ms; /* 0: there was nothing to load */

    uint64_t reloading_session; /* aof/reload.c; 0: none */
    time_ms reload_asked_ms;
};

NODISCARD enum err load_open(struct node *node, char *why);
void load_fini(struct node *node);
void load_turn(struct node *node);

struct load_progress {
    double percent;
    int64_t left_s;
};
struct load_progress load_progress(const struct node *node);

/* ---- aof/reload.c: DEBUG LOADAOF ---- */
struct call;
void aof_reload_command(struct call *call);
/* At the end of a turn, while somebody waits for it. */
void aof_reload_turn(struct node *node);

#endif
