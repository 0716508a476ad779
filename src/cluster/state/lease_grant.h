/* The desk: where heartbeats are answered, by a thread, whatever the loop is doing.
 *
 * It is all that the cluster core shares with another thread. Each asker has a seat: there the core
 * writes what may be promised, and the thread what it has promised. Neither waits for the other. */
#ifndef EIR_CLUSTER_STATE_LEASE_GRANT_H
#define EIR_CLUSTER_STATE_LEASE_GRANT_H

#include "cluster/codec/message.h"

/* A loop that is held for longer counts as hung: its desk falls silent. */
#define BUSY_MAX_MS 30000

struct lease_grant;

/* --- the core's side --- */

struct lease_grant *lease_grant_create(void);
/* From now on answers promise so long (0: nothing). The loop will be back by `due_ms`, and is busy
 * if it is not. 0 for that: nothing is answered. */
void lease_grant_instruct(struct lease_grant *grant, time_ms promise_ms, time_ms due_ms);
time_ms lease_grant_promised_until_ms(const struct lease_grant *grant);
/* From now on a promise is also a long one (promise.c), of this length. */
void lease_grant_set_long_promise(struct lease_grant *grant, time_ms long_ms);
/* When a question was last answered with a promise, and what the last one said; 0: none was. */
time_ms lease_grant_granted_ms(const struct lease_grant *grant, uint64_t *successor_offset);
/* The same as lease_grant_promised_until_ms, and final: nothing more is promised until the next
 * instruction. */
time_ms lease_grant_stop_promising(struct lease_grant *grant);
/* Its links shall be closed. */
void lease_grant_revoke(struct lease_grant *grant);

/* --- either side --- */

struct lease_grant *lease_grant_share(struct lease_grant *grant); /* one more owner */
void lease_grant_destroy(struct lease_grant *grant);              /* NULL is allowed */

/* --- the side that answers: one thread --- */

bool lease_grant_is_revoked(const struct lease_grant *grant);
/* The first word on a link. The asker waits for it, so no byte is under way while the link changes
 * hands. */
struct cluster_message *lease_grant_welcome(void);
/* NULL: no answer. `now_ms` was read after the question had arrived. */
struct cluster_message *lease_grant_answer(struct lease_grant *grant,
                                           const struct cluster_message *question, time_ms now_ms);

#endif
