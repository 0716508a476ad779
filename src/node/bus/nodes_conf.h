/* nodes.conf: the cluster core's memory on the disk. */
#ifndef EIR_NODE_BUS_NODES_CONF_H
#define EIR_NODE_BUS_NODES_CONF_H

#include "base/bytes.h"
#include "base/units.h"

struct node;

/* One that the shell writes beside the loop. */
struct conf_writing {
    bool is_running;   /* its job is awaited */
    bool is_stale;     /* something newer stands on the disk: what is being written is dropped */
    bool wants_more;   /* it changed since */
    bool needs_marker; /* if the process dies before that change is saved, the next one must know */
};

/* Durable when it returns; false: it failed, and the core has been told. */
bool nodes_conf_save(struct node *node);
/* Durable one day; a failure is told to the core then. */
void nodes_conf_save_later(struct node *node);
/* At the end: saves what is still on its way, and that the node has stopped cleanly. */
void nodes_conf_finish(struct node *node, bool are_files_synced);
/* At start: removes what a save left half done; true if there was one. */
bool nodes_conf_tidy(struct node *node);
/* At start, from the text of the file: see node_saved_bus_port. */
void nodes_conf_note_port(struct node *node, struct bytes text);

extern const struct service nodes_conf_service;

#endif
