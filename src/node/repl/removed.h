/* Writing removed-TIME.rdb and removed-TIME.aof, for a replica's full sync, a standby's, and a node
 * that its cluster has removed. One file is written at a time, and the same data only once. */
#ifndef EIR_NODE_REPL_REMOVED_H
#define EIR_NODE_REPL_REMOVED_H

#include "node/core/service.h"
#include "persist/removed_files.h"

struct removed_outcome {
    const char *failure; /* why there is no file, as a clause; static; NULL: there is one */
    char name[REMOVED_NAME_SIZE];
    uint64_t count; /* of the commands in it; 0 for a snapshot */
    bool is_required;
};

struct removed_request {
    int64_t from;      /* the offset after which the writes are wanted; -1: all data */
    bool is_required;  /* see struct removed_file */
    uint64_t own_size; /* of a snapshot of the data that the node will have; 0: about the same */
    void (*ended)(struct node *node, const struct removed_outcome *outcome); /* called once */
};

/* Whether these writes of the present data were saved or are being saved, or that has failed. */
bool removed_was_tried(const struct node *node, int64_t from);
bool removed_is_saving(const struct node *node);
const struct removed_outcome *removed_last_outcome(const struct node *node);
/* Lets the next request try again after a failure. */
void removed_forget(struct node *node);

/* These need !removed_is_saving. The first two write in the background. */
void removed_save_commands(struct node *node, const struct removed_request *request,
                           struct buffer *text, uint64_t count); /* adopts the text */
void removed_save_snapshot(struct node *node, const struct removed_request *request);
void removed_save_snapshot_now(struct node *node, const struct removed_request *request);

extern const struct service removed_service;

#endif
