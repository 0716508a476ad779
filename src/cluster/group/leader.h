/* The consensus leader's choice of members, voters and scaling steps, and the reports and commands
 * that this choice rests on. Only the files of this directory include this header. */
#ifndef EIR_CLUSTER_GROUP_LEADER_H
#define EIR_CLUSTER_GROUP_LEADER_H

#include "cluster/group/internal.h"

/* --- succession.c, survey.c and leader.c --- */
/* Whether `peer` may join under its member name. False if another member has that name and is not
 * gone. */
bool succession_allows(struct cluster *cluster, const struct metadata *metadata, struct peer *peer);
/* If a member has the same cluster-member-name as the joining peer, marks that member as replaced.
 * Returns the shard in which the peer takes its place, or NULL. */
struct metadata_shard *succession_begin(struct cluster *cluster, struct metadata *metadata,
                                        const struct peer *peer);
void succession_survey(struct cluster *cluster, struct draft *draft);
/* Deals with members that a new node with the same name has replaced. This runs on every node, not
 * only on the leader. */
void succession_review(struct cluster *cluster);
void survey_members(struct cluster *cluster, struct draft *draft);
void survey_phase(struct cluster *cluster, struct draft *draft);
/* Chooses the voters for `metadata`. They differ from the present voters, `config`, by at most one
 * safe change. */
struct voter_step survey_voters(struct cluster *cluster, const struct metadata *metadata,
                                const struct voter_config *config);
struct voter_config survey_first_voters(struct cluster *cluster, const struct metadata *metadata);
void leading_review(struct cluster *cluster);

/* --- member_reports.c, planning.c, shape_orders.c --- */
void member_reports_on_commit(struct cluster *cluster);
void member_reports_on_facts(struct cluster *cluster);
void member_reports_review(struct cluster *cluster);
void member_reports_clear(struct cluster *cluster);
/* Runs the planner on the leader. The proposal in `draft` must have no change yet. */
void planning_review(struct cluster *cluster, struct draft *draft);
bool shape_is_order(const struct cluster_order *order);
enum order_progress shape_order_step(struct cluster *cluster, struct group_order *pending,
                                     struct cluster_answer *answer);

#endif
