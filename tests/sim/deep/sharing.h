/* Administrators who change the shared settings at random nodes, whatever fault is under way, and
 * the audit of what the nodes hold afterwards. */
#ifndef EIR_TESTS_DEEP_SHARING_H
#define EIR_TESTS_DEEP_SHARING_H

#include "internal.h"

/* Only for a world whose options have `shares`. */
void sharing_create(struct deep *deep);
void sharing_destroy(struct deep *deep);
/* The lines of a node's configuration. No two nodes have the same users or values in theirs. */
void sharing_write_config(unsigned who, struct buffer *into);
void sharing_turn(struct deep *deep, unsigned administrator);
/* Paused administrators wait for their reply, and send no other command. */
void sharing_pause(struct deep *deep, bool is_paused);
/* For a healthy cluster: pauses the administrators, waits until all members have the same shared
 * settings, and checks these against the record of changes. */
void sharing_audit(struct deep *deep);
uint64_t sharing_acknowledged(const struct deep *deep);

#endif
