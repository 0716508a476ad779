/* Finds out on which node, and when, each write sent through proxy-port runs.
 *
 * The reply comes from the proxy, so it shows neither the node nor the time. Instead, each node is
 * searched for the outstanding writes after each of its turns. The first node that has a write has
 * run it, and is at once recorded as its author in the simulator's ledger of writes. */
#ifndef EIR_TESTS_DEEP_RUNS_H
#define EIR_TESTS_DEEP_RUNS_H

#include "internal.h"

/* Whether the key's database is in this node's proxy-split-databases, where requests keep their
 * order only per key. */
bool runs_are_split(const struct deep *deep, unsigned who, unsigned key);
/* Records that a client is sending the write `number` on the simulated connection `wire`. */
void runs_expect(struct deep *deep, unsigned number, const struct wire *wire);
/* Call this after each turn of node `who`. It checks that no write has run twice, or after a write
 * that was sent later on the same connection. */
void runs_observe(struct deep *deep, unsigned who);
/* Records the reply to the write `number`, which says that the key's value was `end` bytes long
 * after that write. */
void runs_answered(struct deep *deep, unsigned number, size_t end);
/* Notes a reply which says that write `number` has not run, and never will. */
void runs_refused(struct deep *deep, unsigned number);
/* Stops tracking a write whose reply leaves open whether it runs, and in which order. */
void runs_forget(struct deep *deep, unsigned number);

#endif
