/* Recovery of a shard that has lost its primary's process, in classic and consensus mode. copies.c
 * gathers what data each node has, election/recovery_rules.c decides, and recovery.c acts. In
 * consensus mode, other files add what the voters remember of the primary, and which nodes have
 * crashed while loading their data. */
#ifndef EIR_CLUSTER_GROUP_RECOVERY_H
#define EIR_CLUSTER_GROUP_RECOVERY_H

#include "cluster/group/internal.h"

/* --- copies.c --- */
/* Returns an array that describes the data of each node of this shard, with this node first. The
 * caller frees the array. */
struct copy *copies_create(const struct cluster *cluster, size_t *count);
/* During the recovery of a shard, exchanges replication positions with other nodes if that is due,
 * and schedules the next check. */
void copies_exchange(struct cluster *cluster, const struct copy *mine);
void copies_on_report(struct cluster *cluster, const struct peer *sender,
                      const struct group_message *message); /* a message of type GROUP_COPY */
void copies_note_files(struct cluster *cluster);
/* Tells the election whether this node's data are recent, and whether its primary was stopped and
 * has kept its files. */
void copies_note_age(struct cluster *cluster);
/* Whether this node knows that `primary` announced its shutdown during its last period as a
 * primary. */
bool copies_is_stopped(const struct peer *primary);
/* Whether the peer is gone for good: it was forgotten, or a new node has replaced it as a member.
 * That another node answers at the peer's address does not prove this. */
bool copies_is_gone(const struct cluster *cluster, const struct peer *peer);

/* --- tenure_watch.c --- */
void tenure_watch_review(struct cluster *cluster);
void tenure_watch_on_status(struct cluster *cluster, const struct peer *sender);
/* Records that the process which the metadata name as the shard's primary has asked for a lease.
 * `asked_ms` is on that process's own clock. */
void tenure_watch_note_ask(struct peer *primary, time_ms asked_ms);
/* Forgets what was observed of tenures and members. Call it when the group ends. */
void tenure_watch_forget(struct cluster *cluster);

/* --- voter_answers.c --- */
/* Asks the voters what they know of this shard's last tenure, at most once in ASK_MS. */
void voter_answers_ask(struct cluster *cluster);
void voter_answers_on_message(struct cluster *cluster, struct peer *sender,
                              const struct group_message *message);
/* Returns what the voters report about the shard's last primary, and how far out of date they
 * consider the data of `node`. */
struct voter_answers voter_answers_about(const struct cluster *cluster, const struct node_id *node);
void voter_answers_clear(struct cluster *cluster);

/* --- crashed_load.c --- */
/* Whether this node's last process crashed while loading, and this process still loads. */
bool crashed_load_is_mine(const struct cluster *cluster);
void crashed_load_on_status(struct cluster *cluster, struct peer *sender);
void crashed_load_review(struct cluster *cluster);

/* --- recovery.c --- */
void recovery_review(struct cluster *cluster);
/* In a shard with an in-sync set, makes this node request its promotion even if it lacks writes. */
void recovery_take_over(struct cluster *cluster);

#endif
