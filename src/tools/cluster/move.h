/* Moving slots with their keys from one primary to another. */
#ifndef EIR_TOOLS_CLUSTER_MOVE_H
#define EIR_TOOLS_CLUSTER_MOVE_H

#include "tools/client/cluster_options.h"
#include "tools/cluster/view.h"

struct mover {
    struct view *view;
    const struct cluster_options *options; /* time-out, keys a request, replace */
    size_t moved_count;                    /* slots */
    int64_t bundle; /* keys that the next MIGRATE may take, as far as is known */
    bool is_brief;  /* no dot for each key */
};

/* Whether the source can give these slots away: all servers can move an empty slot, one with keys
 * takes MIGRATE. False: it cannot, which was said; nothing has been changed. */
bool mover_can(struct mover *mover, struct server *from, const struct slot_set *slots);
/* All keys of the slot in the selected database and the others, nothing else. The slot must be open
 * at both ends. */
bool mover_move_keys(struct mover *mover, struct server *from, struct server *to, size_t slot);
/* The slot with its keys; every primary is told. False: it went wrong, and what that leaves was
 * said. A slot that has lost no key yet is closed again. */
bool mover_move_slot(struct mover *mover, struct server *from, struct server *to, size_t slot);
/* Makes a server the owner, and tells all other primaries. */
bool mover_give_slot(struct mover *mover, struct server *to, size_t slot);

/* MIGRATE's words for who asks: AUTH password or AUTH2 user password; how many. */
size_t migrate_auth(const struct cli_options *options, const struct server *target,
                    struct bytes *argv);

#endif
