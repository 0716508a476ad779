/* A cluster as its nodes tell it, each for itself, with an open connection to every one. */
#ifndef EIR_TOOLS_CLUSTER_VIEW_H
#define EIR_TOOLS_CLUSTER_VIEW_H

#include "tools/cluster/server.h"

struct view {
    struct console *console;    /* borrowed */
    int database;               /* of -n; connections begin in database 0 */
    struct cli_options options; /* for the connections; its texts are borrowed */
    struct server **servers;    /* owned; the one that was asked first stands first */
    size_t count;
    struct members absent;        /* owned: what the first one says of those that do not answer */
    size_t unreachable_primaries; /* that own slots */
};

void view_init(struct view *view, const struct cli_options *options, struct console *console);
void view_fini(struct view *view);

/* One node becomes part of the view; NULL: it does not answer or is no cluster node, which was
 * said. `others` as in server_look. */
struct server *view_add(struct view *view, const char *host, uint16_t port, struct members *others);
/* A node and all others that it knows. Those that do not answer are said and left out; false when
 * that is the first one. */
bool view_load(struct view *view, const char *host, uint16_t port);
/* What every node says now; false when one does not answer. */
bool view_refresh(struct view *view);

/* Waits until all say the same, which follows a change within a few seconds: else the next verb
 * would find a broken cluster. False: they do not, and that was said. */
bool view_settle(struct view *view);

/* By the whole id, or NULL. */
struct server *view_find(const struct view *view, const char *id);
/* All say the same about everybody's slots. */
bool view_agrees(const struct view *view);
/* Slots that some primary of the view owns. */
void view_covered(const struct view *view, struct slot_set *covered);

/* "M: id address", its slots, its replicas, each line with `indent` spaces before. */
void view_say_server(const struct view *view, const struct server *server, int indent);

#endif
