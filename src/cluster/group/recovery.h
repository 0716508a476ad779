/* Recovery of a shard that has lost its primary's process, in both modes: copies.c gathers,
 * election/recovery_rules.c decides, and recovery.c acts. In consensus mode the other files add
 * what the voters remember, and whose load has crashed. */
#ifndef EIR_CLUSTER_GROUP_RECOVERY_H
#define EIR_CLUSTER_GROUP_RECOVERY_H

#include "cluster/group/internal.h"

/* --- copies.c --- */
/* One for each node of this node's shard, its own first. The caller frees them. */
struct copy *copies_create(const struct cluster *cluster, size_t *count);
/* Asks or tells the other nodes if that is due, and sets the next review. */
void copies_exchange(struct cluster *cluster, const struct copy *mine);
void copies_on_report(struct cluster *cluster, const struct peer *sender,
                      const struct group_message *message); /* GROUP_COPY */
void copies_note_files(struct cluster *cluster);
void copies_note_age(struct cluster *cluster); /* tells the election what is known of this copy */
bool copies_is_stopped(const struct peer *primary); /* it has said so in its last tenure */
/* It is forgotten or succeeded. That another node has its address does not count. */
bool copies_is_gone(const struct cluster *cluster, const struct peer *peer);

/* --- tenure_watch.c --- */
void tenure_watch_review(struct cluster *cluster);
void tenure_watch_on_status(struct cluster *cluster, const struct peer *sender);
/* The process of its tenure has asked for a lease, at this time of its own clock. */
void tenure_watch_note_ask(struct peer *primary, time_ms asked_ms);
void tenure_watch_forget(struct cluster *cluster); /* with the group */

/* --- voter_answers.c --- */
void voter_answers_ask(struct cluster *cluster); /* if that is due */
void voter_answers_on_message(struct cluster *cluster, struct peer *sender,
                              const struct group_message *message);
/* What they say of the shard's last tenure, and of the copy at `node`. */
struct voter_answers voter_answers_about(const struct cluster *cluster, const struct node_id *node);
void voter_answers_clear(struct cluster *cluster);

/* --- crashed_load.c --- */
bool crashed_load_is_mine(const struct cluster *cluster); /* and this process still loads */
void crashed_load_on_status(struct cluster *cluster, struct peer *sender);
void crashed_load_review(struct cluster *cluster);

/* --- recovery.c --- */
void recovery_review(struct cluster *cluster);
/* With an in-sync set: this node requests its promotion, whatever it lacks. */
void recovery_take_over(struct cluster *cluster);

#endif
