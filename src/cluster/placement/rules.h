/* Formation and spares: what their files share, one section for each file. */
#ifndef EIR_CLUSTER_PLACEMENT_RULES_H
#define EIR_CLUSTER_PLACEMENT_RULES_H

#include "cluster/gossip/rules.h"

/* Whether this node only waits for others to form its cluster, as a witness (a node without data)
 * does: formation is not over, and the node is not among the founding members. */
static inline bool formation_only_waits(const struct cluster *cluster)
{
    return formation_is_open(cluster) && cluster->formation.agreement.shape.shards == 0;
}

/* --- formation_report.c --- */

/* Rebuilds the text that says why this node neither forms nor joins a cluster. */
void formation_report_update(struct cluster *cluster);
/* Logs why this node neither forms nor joins a cluster. The text is logged once, when it has stayed
 * the same for a moment. */
void formation_report_log(struct cluster *cluster);

/* --- spare.c --- */

/* Whether this node is a primary without slots, and no witness. */
bool spare_is_me(const struct cluster *cluster);
/* PINGs running nodes whose role is unknown. Returns true while an answer is pending, so that this
 * spare chooses its primary later. */
bool spare_ask_round(struct cluster *cluster);
/* Notes which primaries have gained slots since the last call. */
void spare_watch_slots(struct cluster *cluster);
/* Returns a primary that has too few replicas and that this spare should replicate, or NULL. */
struct peer *spare_find_place(struct cluster *cluster);
/* Pings the primaries whose slot imports would keep this spare from replicating `primary`, to learn
 * whether they are importing. Returns true while an answer is pending. */
bool spare_ask_about_imports(struct cluster *cluster, const struct peer *primary);
/* Whether this spare node must wait before it becomes a replica of `primary`, because an operator
 * is or may be moving slots into that primary's shard. */
bool spare_must_wait(struct cluster *cluster, const struct peer *primary);
/* Whether a replica may soon be marked FAIL, so that a spare could take its place. */
bool spare_may_place_open(const struct cluster *cluster);

/* --- introduction.c --- */

/* True if the sender belongs to a cluster while this node is still forming or looking for its own.
 * What it says of slots, epochs and nodes is then ignored. */
bool identity_is_apart(const struct cluster *cluster, const struct cluster_message *message);

#endif
