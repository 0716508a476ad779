/* CONFIG SET dir while the append log is in use. */
#ifndef EIR_NODE_AOF_MOVE_H
#define EIR_NODE_AOF_MOVE_H

#include <stdbool.h>

struct node;

enum aof_move {
    AOF_STAYS,
    AOF_MOVE_WAITS,  /* for the end of a rewrite */
    AOF_MOVE_CLOSES, /* the log in the old directory */
    AOF_MOVE_ASKED,  /* the shell, to change the directory */
};

/* For a change that waits (options.h). True: the shell will be told of it when the log is closed.
 * False: the log has no file open, and the caller tells it. */
bool aof_move_begin(struct node *node);
void aof_move_turn(struct node *node);

#endif
