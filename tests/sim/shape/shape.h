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

/* The maximum age of a node's report on its memory and replication that the planner may still act
 * on. */
#define REPORT_AGE_US (14000 * MS)

/* load.c: the simulated memory use of slots and nodes. */
uint64_t load_slot_bytes(const struct sim *sim, unsigned slot);
uint64_t load_set_bytes(const struct sim *sim, const struct slot_set *slots);
void load_set_slot_bytes(struct sim *sim, unsigned first, unsigned last, uint64_t bytes);
/* Whether all slots have one size, and no node has a limit. */
bool load_is_uniform(const struct sim *sim);
/* Adds traffic by Zipf's law to these slots, of which the busiest gets `us_per_s`. */
void load_add_traffic(struct sim *sim, unsigned first, unsigned last, uint32_t us_per_s);
/* Returns the greatest load if each slot, the largest first, goes where it gives the lowest. The
 * shards have these capacities. */
double load_of_greedy_packing(const struct sim *sim, const uint64_t *capacities, size_t count);
/* Returns the bytes that the smallest running member of the shard has for slots. */
uint64_t load_capacity(const struct sim *sim, const struct metadata *metadata, size_t shard);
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
/* Whether a greedy packing fits the wanted shards, even if all were as small as the smallest node.
 * There must be a leader. */
bool sim_would_shape_fit(struct sim *sim);
/* Returns the metadata that the consensus leader has, or NULL if there is no leader. */
const struct metadata *shape_leaders_metadata(struct sim *sim);
bool shape_member_runs(const struct sim *sim, const struct metadata_member *member);

#endif
