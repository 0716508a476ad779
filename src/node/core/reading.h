/* What all of a node's ways to read a snapshot share: the reader's options, and the log lines about
 * what was refused or left out. */
#ifndef EIR_NODE_CORE_READING_H
#define EIR_NODE_CORE_READING_H

#include "persist/snapshot.h"

struct node;

/* As the configuration says. Expired keys are dropped. */
struct snapshot_reader_options reading_options(const struct node *node, struct keyspace *keyspace);
/* After the snapshot was loaded. */
void reading_log_skipped(struct node *node, const struct snapshot_result *result);
/* A part of that, which payloads need too. */
void reading_log_losses(struct node *node, const struct snapshot_losses *losses);
/* After the reader has failed: lists the unsupported keys, if they were the reason. */
void reading_log_refused(struct node *node, const struct snapshot_reader *reader);
/* One line for each type. */
void reading_log_unsupported(struct node *node, const struct unsupported_keys *keys,
                             bool is_skipped);

#endif
