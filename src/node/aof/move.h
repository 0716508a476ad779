/* Switches an active AOF to the new directory that CONFIG SET dir names. */
#ifndef EIR_NODE_AOF_MOVE_H
#define EIR_NODE_AOF_MOVE_H

struct node;

enum aof_move {
    AOF_STAYS,
    AOF_MOVE_WAITS,  /* the AOF's move to a new directory waits for a rewrite to end */
    AOF_MOVE_CLOSES, /* the AOF in the old directory is being closed */
    AOF_MOVE_ASKED,  /* the node has asked the shell to change to the AOF's new directory */
};

/* Begins to move the AOF for a pending change of options (options.h). Returns true if the AOF must
 * be closed first; the shell is then asked to apply the change afterwards. Returns false if the AOF
 * has no file open; the caller must then ask the shell itself. */
bool aof_move_begin(struct node *node);
void aof_move_turn(struct node *node);

#endif
