/* The desk: where heartbeats are answered, by a thread, whatever the loop is doing.
 *
 * It is all that the cluster core shares with another thread. Each asker has a seat: there the core
 * writes what may be promised, and the thread what it has promised. Neither waits for the other. */
#ifndef EIR_CLUSTER_LIVENESS_RESPONDER_H
#define EIR_CLUSTER_LIVENESS_RESPONDER_H

#include "cluster/codec/message.h"

/* A loop that is held for longer counts as hung: its desk falls silent. */
#define BUSY_MAX_MS 30000

struct seat;

/* --- the core's side --- */

struct seat *seat_create(void);
/* From now on answers promise so long (0: nothing). The loop will be back by `due_ms`, and is busy
 * if it is not. 0 for that: nothing is answered. */
void seat_instruct(struct seat *seat, time_ms promise_ms, time_ms due_ms);
time_ms seat_promised_until_ms(const struct seat *seat);
/* From now on a promise is also a long one (promise.c), of this length. */
void seat_set_long_promise(struct seat *seat, time_ms long_ms);
/* When a question was last answered with a promise, and what the last one said; 0: none was. */
time_ms seat_granted_ms(const struct seat *seat, uint64_t *successor_offset);
/* The same as seat_promised_until_ms, and final: nothing more is promised until the next
 * instruction. */
time_ms seat_stop_promising(struct seat *seat);
/* Its links shall be closed. */
void seat_revoke(struct seat *seat);

/* --- either side --- */

struct seat *seat_share(struct seat *seat); /* one more owner */
void seat_destroy(struct seat *seat);       /* NULL is allowed */

/* --- the side that answers: one thread --- */

bool seat_is_revoked(const struct seat *seat);
/* The first word on a link. The asker waits for it, so no byte is under way while the link changes
 * hands. */
struct cluster_message *seat_welcome(void);
/* NULL: no answer. `now_ms` was read after the question had arrived. */
struct cluster_message *seat_answer(struct seat *seat, const struct cluster_message *question,
                                    time_ms now_ms);

#endif
