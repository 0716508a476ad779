/* The file in which a cluster node keeps its events over restarts: nodes.conf.events. */
#ifndef EIR_NODE_CORE_EVENTS_FILE_H
#define EIR_NODE_CORE_EVENTS_FILE_H

#include "base/bytes.h"

struct events;
struct node;

/* Adds the records of a file, up to the first damaged one. True: there was no damage. */
bool events_file_read(struct events *events, struct bytes content, size_t *count);
/* Hands the events that are not saved yet to the thread that writes the events file. Call it when
 * the process is about to exit. */
void events_file_finish(struct node *node);

extern const struct service events_file_service;

#endif
