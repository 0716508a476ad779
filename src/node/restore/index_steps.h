/* The steps of LOADBACKUP for one search index of a backup, whose record is the third argument. */
#ifndef EIR_NODE_RESTORE_INDEX_STEPS_H
#define EIR_NODE_RESTORE_INDEX_STEPS_H

struct call;

/* Both reply with an error if an index or alias of that name is here, and differs. */
void index_step_check(struct call *call);
/* Replies OK, or with a bulk string that says why this release cannot have the index. */
void index_step_load(struct call *call);
/* LOADBACKUP INDEXLIST: the list of this node's records, for `eir-cli --cluster import`. */
void index_step_list(struct call *call);

#endif
