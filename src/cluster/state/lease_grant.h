/* A lease grant: one voter's promise to one primary, shared with the responder thread, which
 * answers heartbeats whatever the event loop is doing.
 *
 * It is all that the cluster core shares with another thread. The core writes what may be promised,
 * and the thread writes what it has promised. Neither waits for the other. */
#ifndef EIR_CLUSTER_STATE_LEASE_GRANT_H
#define EIR_CLUSTER_STATE_LEASE_GRANT_H

#include "cluster/codec/message.h"

/* An event loop that is blocked for longer than this counts as hung, and the responder stops
 * answering heartbeats. */
#define BUSY_MAX_MS 30000

struct lease_grant;

/* --- the core's side --- */

struct lease_grant *lease_grant_create(void);
/* Tells the thread that answers heartbeats how long a lease to grant (0: none). After the time
 * `due_ms`, it reports the event loop as busy. If `due_ms` is 0, it does not answer at all. */
void lease_grant_instruct(struct lease_grant *grant, time_ms promise_ms, time_ms due_ms);
time_ms lease_grant_promised_until_ms(const struct lease_grant *grant);
/* From now on leases are granted only to heartbeats that name the tenure with this token
 * (group/tenure.c); 0 stands for classic mode. A new token stops the grants until the next
 * lease_grant_instruct. */
void lease_grant_set_tenure(struct lease_grant *grant, uint64_t token);
/* From now on, with each lease grant this voter also promises not to vote against the primary for
 * `long_ms`. That longer promise ends when the primary names a successor (promise.c). */
void lease_grant_set_long_promise(struct lease_grant *grant, time_ms long_ms);
/* Returns when a heartbeat last got a lease (0: never). `named` gets that heartbeat's offsets. */
time_ms lease_grant_granted_ms(const struct lease_grant *grant, struct heartbeat_offsets *named);
/* Returns when the primary sent its newest heartbeat, by the primary's clock; 0: none came. */
time_ms lease_grant_asked_ms(const struct lease_grant *grant);
/* Stops granting leases to this primary until the next lease_grant_instruct. Returns the time at
 * which the leases already granted expire. That time is final, whereas a new grant can outdate the
 * result of lease_grant_promised_until_ms at any moment. */
time_ms lease_grant_stop_promising(struct lease_grant *grant);
/* Makes the thread that answers heartbeats close the links that use this grant. */
void lease_grant_revoke(struct lease_grant *grant);

/* --- either side --- */

/* Adds a reference to the lease grant, and returns the grant. */
struct lease_grant *lease_grant_share(struct lease_grant *grant);
void lease_grant_destroy(struct lease_grant *grant); /* drops a reference; `grant` may be NULL */

/* --- the responder thread --- */

bool lease_grant_is_revoked(const struct lease_grant *grant);
/* Returns the first message that the responder thread sends on a heartbeat link. The other end
 * waits for it, so no byte is in flight while the event loop hands the link to that thread. */
struct cluster_message *lease_grant_welcome(void);
/* Returns the answer to a heartbeat, or NULL if it gets none. `now_ms` must be read after the
 * heartbeat arrived. */
struct cluster_message *lease_grant_answer(struct lease_grant *grant,
                                           const struct cluster_message *question, time_ms now_ms);

#endif
