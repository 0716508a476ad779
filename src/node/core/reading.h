/* What all of a node's ways to read a snapshot share: the reader's options, and the log lines about
 * what was refused or left out. */
#ifndef EIR_NODE_CORE_READING_H
#define EIR_NODE_CORE_READING_H

#include "persist/snapshot.h"

struct node;

/* Returns the snapshot reader's options, as configured. Expired keys are dropped. */
struct snapshot_reader_options reading_options(const struct node *node, struct keyspace *keyspace);
/* Logs what was skipped or dropped, after a snapshot was loaded. */
void reading_log_skipped(struct node *node, const struct snapshot_result *result);
/* Logs the parts of the data that a snapshot or a RESTORE payload had, and Eir does not keep. */
void reading_log_losses(struct node *node, const struct snapshot_losses *losses);
/* After the reader has failed: lists the unsupported keys, if they were the reason. */
void reading_log_refused(struct node *node, const struct snapshot_reader *reader);
/* Logs one line for each unsupported type of key. */
void reading_log_unsupported(struct node *node, const struct unsupported_keys *keys,
                             bool is_skipped);

#endif
