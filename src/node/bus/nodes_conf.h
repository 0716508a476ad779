/* Saving nodes.conf, the persistent state of the cluster core. */
#ifndef EIR_NODE_BUS_NODES_CONF_H
#define EIR_NODE_BUS_NODES_CONF_H

#include "base/bytes.h"
#include "base/err.h"
#include "base/units.h"
#include "node/bus/save_reserve.h"

struct node;

/* The state of a background save. */
struct conf_writing {
    bool is_running; /* nodes.conf is being saved: one of the two background jobs is unfinished */
    bool is_stale;   /* a newer nodes.conf is already on disk, so this save is discarded */
    bool wants_more; /* the cluster state has changed during this save, so another is needed */
    /* A marker file is needed, to tell the next start if a change of nodes.conf was never saved. */
    bool needs_marker;
    bool has_marker;   /* the file that marks an unfinished save may be on the disk */
    enum err last_err; /* the result of the last save of nodes.conf */

    struct save_reserve reserve; /* disk space reserved for saves in the foreground */
};

/* Saves and syncs nodes.conf before it returns. On failure it tells the cluster core, and returns
 * false. A failure also ends the process if `cluster-config-save-behavior` says so, with two
 * exceptions: the node is a replica with keys, or the save only lacked space, inodes or
 * descriptors. */
bool nodes_conf_save(struct node *node);
/* Saves nodes.conf now, for changes that no peer relies on. If the save fails, it is just
 * retried. */
void nodes_conf_flush(struct node *node);
/* Saves nodes.conf in a background job. If that fails, the cluster core is told when the job
 * ends. */
void nodes_conf_save_later(struct node *node);
/* Returns why the last save of nodes.conf failed, or ERR_NONE. */
enum err nodes_conf_error(const struct node *node);
/* At shutdown: saves pending changes, and records that the node stopped cleanly. */
void nodes_conf_finish(struct node *node, bool are_files_synced);
/* Returns, at startup, whether the last save of nodes.conf was interrupted or has failed. What such
 * a save left behind is replaced by a marker, so that the next start notices it too. Also reserves
 * disk space for later saves. */
bool nodes_conf_tidy(struct node *node);
/* Checks in a dry run whether the node may save nodes.conf, without which it cannot take part in a
 * cluster. */
NODISCARD enum err nodes_conf_check(struct node *node, char *why);
/* Reads this node's bus port from the text of nodes.conf at startup, so that node_saved_bus_port
 * can return it. */
void nodes_conf_note_port(struct node *node, struct bytes text);

extern const struct service nodes_conf_service;

#endif
