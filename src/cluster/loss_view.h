/* The losses of data to show to an operator: those of the last day that are neither acknowledged
 * nor disproved. */
#ifndef EIR_CLUSTER_LOSS_VIEW_H
#define EIR_CLUSTER_LOSS_VIEW_H

#include "cluster/codec/loss_record.h"

struct cluster;

size_t cluster_loss_count(const struct cluster *cluster);
/* Returns a record of possible data loss; index 0 is the oldest. The record is borrowed until the
 * next step of the cluster core. */
const struct loss_record *cluster_loss_at(const struct cluster *cluster, size_t index);
/* Returns all records, even old and acknowledged ones; borrowed likewise. */
const struct loss_records *cluster_all_losses(const struct cluster *cluster);
/* Whether the record names this node, which has not synced since. */
bool cluster_loss_awaits_me(const struct cluster *cluster, const struct loss_record *record);
/* Whether this node has restarted with less than it had, and has not served or synced since. */
bool cluster_has_loaded_less(const struct cluster *cluster);
/* Whether cluster-accept-loss is yes. */
bool cluster_accepts_loss(const struct cluster *cluster);

#endif
