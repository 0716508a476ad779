/* Before a full sync replaces the data of a replica in a cluster: saves the writes that its primary
 * lacks, as repl/rollback.h decides. */
#ifndef EIR_NODE_REPL_DISCARD_H
#define EIR_NODE_REPL_DISCARD_H

#include "base/test_hooks.h"
#include "node/core/service.h"

struct tail_commands;

struct discard {
    struct tail_commands *tail; /* owned; the commands that are being collected, or NULL */
    bool is_from_aof;
    int64_t unreported_offset;       /* the end of discarded writes that need a record; 0: none */
    bool TEST_FIELD(plants_silence); /* test bug: writes of a former primary go without a word */
};

enum discard_stage {
    /* The data leave the memory, but come back if the sync fails. So the writes are only saved. */
    DISCARD_MAY_BE_UNDONE,
    DISCARD_IS_FINAL, /* their loss is reported too */
};

/* Call this in each turn, once the snapshot's header has arrived. Returns true when the data may
 * go: they need no saving, are saved, or cannot be. */
bool discard_prepare(struct node *node, const struct snapshot_result *result, bool has_data,
                     enum discard_stage stage);
/* The full sync has failed, or is no longer wanted. */
void discard_cancel(struct node *node);
/* Returns `unreported_offset`, and clears it. */
int64_t discard_take_unreported(struct node *node);

extern const struct service discard_service;

#endif
