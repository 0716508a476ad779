/* Simulated clients that change the shared settings (cluster-share) at random nodes, even during
 * faults, and the check of the settings that the nodes have afterwards. */
#ifndef EIR_TESTS_DEEP_SHARING_H
#define EIR_TESTS_DEEP_SHARING_H

#include "internal.h"

/* Creates the simulated administrators who change shared settings. Call it only if the simulation's
 * option `shares` is set. */
void sharing_create(struct deep *deep);
void sharing_destroy(struct deep *deep);
/* Appends the configuration lines for the shared settings of node `who`. Each node gets different
 * ACL users and option values. */
void sharing_write_config(unsigned who, struct buffer *into);
void sharing_turn(struct deep *deep, unsigned administrator);
/* Pauses or resumes the simulated clients that change shared settings. While paused, they still
 * wait for outstanding replies, but send no new command. */
void sharing_pause(struct deep *deep, bool is_paused);
/* For a healthy cluster: pauses the administrators, waits until all members have the same shared
 * settings, and checks these against the record of changes. */
void sharing_audit(struct deep *deep);
uint64_t sharing_acknowledged(const struct deep *deep);

#endif
