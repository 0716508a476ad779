/* Consensus mode in the simulated world: what its files share with the rest of it.
 *
 *   history.c faults.c rolling.c   what happens to a world in consensus mode
 *   check_values.c                 one history of committed values; orders are answered
 *   check_writers.c                one writer for each slot; no write is lost
 *   barriers.c check_copies.c      synchronous commands, and their in-sync sets
 *   check_service.c                how long a slot may be without a writer
 *   check_rest.c                   what holds when everything is healed
 *   disk.c                         saves in the background; lost files; downgrades
 *   stalls.c                       many disks stall at once, and reads go on
 */
#ifndef EIR_TESTS_SIM_GROUP_GROUP_H
#define EIR_TESTS_SIM_GROUP_GROUP_H

#include "sim/model.h"

/* disk.c: simulated saves of the metadata file and nodes.conf. */
/* Starts a simulated save of the node's metadata file. Takes ownership of the content of `file`. */
void disk_save_metadata(struct sim *sim, struct sim_node *node, struct buffer *file);
void disk_on_metadata_saved(struct sim *sim, struct sim_node *node);
void disk_save_conf_later(struct sim *sim, struct sim_node *node);
void disk_on_conf_saved(struct sim *sim, struct sim_node *node);
/* Ends the unfinished saves of a node whose process has died. The oldest of them may still have
 * reached the disk. */
void disk_process_died(struct sim *sim, struct sim_node *node);
void disk_lose_metadata(struct sim *sim, struct sim_node *node, bool is_damaged);
void disk_roll_back_metadata(struct sim *sim, struct sim_node *node);
/* Changes the node's files to what they would be after it had run Valkey. */
void disk_downgrade(struct sim *sim, struct sim_node *node);

/* stalls.c: many disks stall at once, and reads must go on. */
/* Makes every save on the node's disk hang or, with `fails`, fail at once. This lasts until
 * sim_set_disk is called. */
void stall_disk(struct sim *sim, struct sim_node *node, bool fails);
/* Stalls the disks of a majority of the voters. */
void stall_majority(struct sim *sim, unsigned first, bool fails);
unsigned stall_alarms(const struct sim *sim, const struct sim_node *node);
void check_reads(struct sim *sim);

/* check_values.c: checks the metadata that the consensus commits. */
/* Call this after a step of the node's core, before the step's effects are performed. */
void check_group_step(struct sim *sim, struct sim_node *node);
void check_group_sent(struct sim_node *node, const struct cluster_message *message);
void check_group_died(struct sim_node *node);
void check_classic_election(struct sim *sim, struct sim_node *winner);
void check_order_given(struct sim *sim, struct sim_node *node, const struct cluster_answer *answer);
void check_order_answered(struct sim *sim, struct sim_node *node,
                          const struct cluster_answer *answer);
void check_group_second(struct sim *sim);
void check_store_lost(struct sim *sim, struct sim_node *node);
void check_abandon_ordered(struct sim *sim);
void check_group_fini(struct sim *sim);
/* Returns the newest consensus group that has been switched on. Returns NULL if there is none, or
 * if that group may have been ended or abandoned. */
struct group_record *group_in_force(const struct sim *sim);
const struct consensus_value *group_last_value(const struct group_record *record);
/* Returns the node, running or not, that has this voter's metadata file, or NULL if the file is
 * lost. */
struct sim_node *group_node_of(const struct sim *sim, const struct voter_identity *identity);
/* Whether the group with this number has permanently lost its majority of voters. */
bool group_is_without_majority(const struct sim *sim, uint64_t number);

/* Checks of which nodes may write to each slot (check_writers.c). */
/* Records the node as a writer of each slot, among those that the simulator samples, for which it
 * would accept a write now. */
void check_writer(struct sim *sim, struct sim_node *node);
/* Simulates a client that writes to a sample slot, or deletes its keys. Returns false if the node
 * refuses the write. */
bool group_write(struct sim *sim, struct sim_node *node, unsigned sample);
void check_moved_slots(struct sim *sim, const struct metadata *before,
                       const struct metadata *after);

/* barriers.c: these functions do nothing in a simulation without cluster-sync-copies. */
void barriers_tick(struct sim *sim, struct sim_node *node);
void barriers_acknowledge(const struct sim *sim, struct sim_node *replica);
bool barriers_have_passed(const struct sim *sim, const struct sim_node *node, uint64_t offset);

/* check_copies.c: checks synchronous writes and in-sync sets. */
bool copies_has_process(const struct metadata *metadata, const struct sim_node *node);
/* Call this when a barrier of the node has completed: its in-sync replicas have acknowledged the
 * offset that synchronous commands wait for. */
void check_barrier(struct sim *sim, struct sim_node *node);
void check_copies_commit(struct sim *sim, const struct metadata *before,
                         const struct metadata *after, bool is_rescue);
void check_copy_died(struct sim_node *node);
/* Call this when the node says that its recovery needs an operator's consent. */
void check_consent_needed(struct sim *sim, const struct sim_node *node);

/* check_service.c: checks how long a slot is without a node that accepts writes. */
void check_changed(struct sim *sim); /* call this whenever a fault begins or ends */
/* Notes that the node's process has died. Call it after the node's links have ended. */
void check_death(struct sim *sim, const struct sim_node *node);
void check_service(struct sim *sim);

/* check_rest.c: checks of the cluster after all faults have ended. */
void group_print_nodes(struct sim *sim); /* prints one line for each node */

/* faults.c: injects faults at a chosen message or save of the consensus protocol. */
/* Counts a consensus message or save of this node. If a fault was scheduled for that step, it hits
 * the node. */
void step_trap_count(struct sim *sim, struct sim_node *node);

#endif
