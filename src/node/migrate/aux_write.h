/* What a snapshot says of slots on the move, so that whoever loads it knows as much as one who has
 * followed the stream: imports that are unfinished, and slots that CLUSTER SETSLOT has opened. */
#ifndef EIR_NODE_MIGRATE_AUX_WRITE_H
#define EIR_NODE_MIGRATE_AUX_WRITE_H

#include "base/bytes.h"

struct node;

/* For snapshot_options; borrowed until the next call. */
struct bytes slot_aux_of_imports(const struct node *node);
struct bytes slot_aux_of_states(const struct node *node);

/* Of a snapshot_result, whose keys are now the node's. */
void slot_aux_take_imports(struct node *node, struct bytes imports);
/* For slot_states_take, at the end of the turn: the cluster core cannot be stepped from here. */
void slot_aux_keep_states(struct node *node, struct bytes states);

#endif
