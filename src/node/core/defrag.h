/* Active defragmentation of the keyspace, and what the allocators hold without use. */
#ifndef EIR_NODE_CORE_DEFRAG_H
#define EIR_NODE_CORE_DEFRAG_H

#include "base/memory.h"
#include "keyspace/defrag.h"
#include "node/core/shell.h"

struct node;

enum defrag_phase {
    DEFRAG_PLANS, /* which memory is to be vacated */
    DEFRAG_WALKS, /* over all keys */
    DEFRAG_ENDS,
};

/* What the kernel and the allocator say of the process. */
struct process_sample {
    struct node_measures measures;
    struct memory_stats stats; /* by defrag_measure */
    size_t used;               /* memory_used() at that time */
    uint64_t valid_until_ns;   /* 0: it is out of date */
};

/* Active defragmentation. */
struct defrag {
    unsigned effort; /* percent of a processor that the pass under way may take; 0: none is */
    enum defrag_phase phase;
    bool walks_anyway; /* even when slabs stay as they are */
    time_ms next_ms;   /* the next spell */
    time_ms next_look_ms;
    time_ms rests_until_ms; /* after a pass in vain, */
    size_t unused_left;     /* unless more bytes than these lie idle by then */
    struct defrag_walk walk;
    struct defrag_counts counts;
    uint64_t ns;          /* of all spells */
    uint64_t started_ns;  /* of it before the last pass began */
    size_t active_before; /* bytes in active pages when the pass began */
    bool is_purging;      /* the slabs have more to give back to the system */
    time_ms next_purge_ms;
    /* Bytes in slabs, and in use altogether, when the slabs last had changed by a step. */
    size_t slab_bytes_seen, used_seen;
    struct process_sample sample;
};

/* As memory_stats_read, but holes in slabs are not allocated. */
void defrag_measure(struct memory_stats *stats);

/* For reports. Taking a sample costs as much as all the rest of INFO, so requests that follow each
 * other closely share one, unless memory in use has changed much. */
const struct process_sample *defrag_sample(const struct node *node);
/* Memory was moved or given back to the system. */
void defrag_forget_sample(const struct node *node);

extern const struct service defrag_service;

#endif
