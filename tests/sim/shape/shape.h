/* The planner in the simulated world: what its files share with the rest of it.
 *
 *   load.c      memory by slot, and the nodes' limits
 *   exports.c   CLUSTER MIGRATESLOTS, as far as the cluster core sees it
 *   history.c faults.c   what happens to a world with a shape
 *   check.c     the steps;  check_rest.c: the outcome
 */
#ifndef EIR_TESTS_SIM_SHAPE_SHAPE_H
#define EIR_TESTS_SIM_SHAPE_SHAPE_H

#include "sim/model.h"

/* load.c: the simulated memory use of slots and nodes. */
uint64_t load_slot_bytes(const struct sim *sim, unsigned slot);
uint64_t load_set_bytes(const struct sim *sim, const struct slot_set *slots);
void load_set_slot_bytes(struct sim *sim, unsigned first, unsigned last, uint64_t bytes);
/* Sets the node's memory limit; 0 means a limit too high to matter. */
void load_set_limit(struct sim *sim, struct sim_node *node, uint64_t bytes);
/* Returns the simulated memory use of a node, which must be running. */
uint64_t load_used_bytes(const struct sim *sim, const struct sim_node *node);
uint64_t load_limit_bytes(const struct sim_node *node);
/* Returns the node's simulated load. `slot_bytes` must have an element for the size of each slot;
 * the result borrows that array. */
struct cluster_load load_measure(struct sim *sim, const struct sim_node *node,
                                 uint64_t *slot_bytes);

/* exports.c: the model of atomic slot migrations. */
void exports_order(struct sim *sim, struct sim_node *node, const struct node_id *target,
                   const struct slot_set *slots);
void exports_tick(struct sim *sim, struct sim_node *node);
void exports_process_died(struct sim_node *node);
void exports_add_facts(const struct sim_node *node, struct cluster_facts *facts);
void exports_keys_dropped(const struct sim *sim, struct sim_node *node);

/* Checks of the planner's steps and their results (check.c). */
void check_planned(struct sim *sim, struct sim_node *leader, const struct event *event);
/* Checks a slot export that has just begun. */
void check_export(struct sim *sim, const struct sim_node *source);
void check_shape_commit(struct sim *sim, const struct metadata *before,
                        const struct metadata *after, uint64_t version);
void check_shape_rescued(struct sim *sim);

/* Helpers for checking a cluster that has reached its wanted numbers of shards and replicas
 * (check_rest.c). */
unsigned shape_count_primaries_at(struct sim *sim, const char *ip);
/* True if no failover could move a primary to a host with at least two fewer primaries than its
 * present host. */
bool sim_are_primaries_spread(struct sim *sim);
/* Returns the metadata that the consensus leader has, or NULL if there is no leader. */
const struct metadata *shape_leaders_metadata(struct sim *sim);
bool shape_member_runs(const struct sim *sim, const struct metadata_member *member);

#endif
