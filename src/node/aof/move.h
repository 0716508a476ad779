/* Switches an active AOF to the new directory that CONFIG SET dir names. */
#ifndef EIR_NODE_AOF_MOVE_H
#define EIR_NODE_AOF_MOVE_H

#include <stdbool.h>

struct node;

enum aof_move {
    AOF_STAYS,
    AOF_MOVE_WAITS,  /* the AOF's move to a new directory waits for a rewrite to end */
    AOF_MOVE_CLOSES, /* the AOF in the old directory is being closed */
    AOF_MOVE_ASKED,  /* the shell was asked to change the directory */
};

/* Begins to move the AOF for a pending change of options (options.h). If this returns true, the
 * shell is told of the change when the AOF is closed. Otherwise the AOF has no file open, and the
 * caller tells the shell. */
bool aof_move_begin(struct node *node);
void aof_move_turn(struct node *node);

#endif
