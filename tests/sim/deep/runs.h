/* Where and when the writes that go through proxy-port run.
 *
 * Their replies come from the proxy, so they tell neither. Instead, each node is searched for the
 * outstanding writes after each of its turns. The first one that has a write has run it, and is its
 * author in the ledger from that moment. */
#ifndef EIR_TESTS_DEEP_RUNS_H
#define EIR_TESTS_DEEP_RUNS_H

#include "internal.h"

/* Whether this node splits the database of the key, and so keeps only the order for each key. */
bool runs_are_split(const struct deep *deep, unsigned who, unsigned key);
/* A client is sending the write on this wire. */
void runs_expect(struct deep *deep, unsigned number, const struct wire *wire);
/* After a turn of the node: no write may run twice, or after a later one of its connection. */
void runs_observe(struct deep *deep, unsigned who);
/* The reply says that the write has made its value so long. */
void runs_answered(struct deep *deep, unsigned number, size_t end);
/* The reply says that the write has not run, and never will. */
void runs_refused(struct deep *deep, unsigned number);
/* The reply leaves its outcome open, and its place in the order. */
void runs_forget(struct deep *deep, unsigned number);

#endif
