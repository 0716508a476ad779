/* What the files of a replica's election share. Each file uses only those listed before it:
 *
 *   states.c     the states of an election, and the moves between them
 *   ranks.c      which sibling goes first
 *   obstacles.c  why this replica does not stand now
 *   attempts.c   classic mode: asking the voters, counting their votes, and trying again
 *   request.c    consensus mode: requesting the promotion
 *   election.c   the steps before standing, and the hooks of the cluster core */
#ifndef EIR_CLUSTER_ELECTION_INTERNAL_H
#define EIR_CLUSTER_ELECTION_INTERNAL_H

#include "cluster/gossip/rules.h"

#define RANK_STEP_MS   250  /* one attempt of a better sibling, and a margin */
#define RELINK_MS      1000 /* a running sibling is connected to, and answers, within this time */
#define REVIEW_SLOW_MS 500  /* how often a replica that is not eligible looks again */

/* --- states.c --- */

/* Enters `state`, which ends by itself at `due_ms`. */
void election_move_to(struct cluster *cluster, enum election_state state, time_ms due_ms);
void election_give_up(struct cluster *cluster);
/* Tells all nodes that the primary has failed, if that is the reason for this election. */
void election_send_fail(struct cluster *cluster);

/* --- ranks.c --- */

/* Whether the peer is another replica of this replica's primary. */
bool ranks_is_sibling(const struct cluster *cluster, const struct peer *peer);
/* Whether the peer is a sibling that runs, and reports its position after a failure. */
bool ranks_will_report(const struct cluster *cluster, const struct peer *peer);
/* Whether the peer is a sibling that may stand. */
bool ranks_is_rival(const struct cluster *cluster, const struct peer *peer);
/* Whether the peer is such a rival, and has a better copy than this replica. */
bool ranks_goes_first(const struct cluster *cluster, const struct peer *peer);
/* Returns the number of siblings that go first. */
unsigned ranks_mine(const struct cluster *cluster);
/* Whether the voters' promises to the old primary may still keep a sibling from winning. */
bool ranks_may_promises_bind(const struct cluster *cluster);
/* Whether a sibling may be about to report, over a link that is only just being made. */
bool ranks_awaits_link(const struct cluster *cluster);
/* Whether this replica's data are so doubtful that it leaves the election to a sibling. */
bool ranks_leaves_it_to_sibling(const struct cluster *cluster);

/* --- obstacles.c --- */

/* Returns why this replica is not eligible for an election of this kind. */
enum obstacle election_why_unfit(const struct cluster *cluster, enum election_kind kind);

/* --- attempts.c --- */

/* Returns how long a replica of this rank waits before its first attempt, in either mode. */
time_ms attempt_first_delay_ms(struct cluster *cluster, unsigned rank);
/* The deadline of a running attempt is due. */
void attempt_on_deadline(struct cluster *cluster);
void attempt_on_nack(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message);
/* A header has arrived during an attempt, and may show that its epoch is taken. */
void attempt_on_header(struct cluster *cluster, const struct peer *sender,
                       const struct cluster_message *message);
/* A sibling asks for votes while this replica waits for its turn. */
void attempt_yield_to(struct cluster *cluster, const struct peer *sibling);

#endif
