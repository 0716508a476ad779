/* Functions beside the first release, which has none. */
#ifndef EIR_NODE_REPL_COMPAT_H
#define EIR_NODE_REPL_COMPAT_H

struct follower;
struct node;

/* Once, with the data loaded. */
void old_release_begin(struct node *node);
/* In each turn: says what the first library means for a way back. */
void old_release_turn(struct node *node);
/* Before PSYNC is answered. */
void old_release_meet(struct node *node, struct follower *follower);

#endif
