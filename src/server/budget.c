/* Divides the process's limit on open files among the uses of file descriptors (budget.h). */
#include "server/budget.h"

#include "base/ensure.h"
#include "base/units.h"
#include "node/core/shell.h"

/* The number of file descriptors that connections must leave free. It covers all of these at once:
 * a snapshot, the files of an AOF rewrite, nodes.conf, the metadata, their directories, the log,
 * the heartbeat responder's loop, and four clients of http-port. */
#define FILES_KEPT 16
/* The connections per peer in each direction: one bus link and one heartbeat link. */
#define LINKS_EACH_PEER 2
/* Descriptors for outbound links besides the bus: to the primary, and to a migration's target. */
#define OTHER_LINKS 2
/* These inbound bus connections are reserved for nodes that are about to join. */
#define OTHER_CALLERS 8
/* The server asks the system for this many file descriptors beyond maxclients. They are for
 * lingering and refused connections, which would otherwise have to be closed early. */
#define SPARE_WANTED 2048
#define SURPLUS_MIN  16
#define SURPLUS_MAX  1024
/* The most file descriptors that the server uses, even if the system allows more. Each connection
 * needs a number from a fixed range. Part of that range is left for outbound connections that have
 * a number but no descriptor yet. */
#define DIVIDED_MAX ((size_t)CONNECTION_PLACE_MASK - 16384)

static size_t links_needed(const struct budget_needs *needs)
{
    return LINKS_EACH_PEER * needs->peer_count + OTHER_LINKS;
}

static size_t callers_needed(const struct budget_needs *needs)
{
    return needs->has_bus ? LINKS_EACH_PEER * needs->peer_count + OTHER_CALLERS : 0;
}

/* Returns the wanted limit of open files. It counts each link between nodes twice: a range of high
 * descriptor numbers is reserved for links, but open links mostly get low numbers and leave that
 * range unused. */
size_t budget_wanted(const struct budget_needs *needs)
{
    size_t links = links_needed(needs) + callers_needed(needs);
    return needs->maxclients + MAX(SPARE_WANTED, 2 * links);
}

/* Divides the limit of open files among its uses. At least half is always left for clients and for
 * descriptors that are already open. If the limit is below budget_wanted, fewer descriptors are
 * reserved for new links between nodes, since open links need descriptors too. */
struct budget budget_divide(const struct budget_needs *needs, size_t limit)
{
    size_t files = FILES_KEPT + BUDGET_EACH_THREAD * needs->threads_to_start;
    size_t links_max = limit / (limit < budget_wanted(needs) ? 16 : 8);
    struct budget budget = { .limit = limit };
    limit = MIN(limit, DIVIDED_MAX);
    size_t *ceilings = budget.ceilings;
    ceilings[BUDGET_LINK] = limit - MIN(files, limit / 4);
    ceilings[BUDGET_CALLER] = ceilings[BUDGET_LINK] - MIN(links_needed(needs), links_max);
    ceilings[BUDGET_CLIENT] = ceilings[BUDGET_CALLER] - MIN(callers_needed(needs), links_max);
    ensure(ceilings[BUDGET_CLIENT] >= limit / 2);

    /* Limit the open connections of refused clients and of unknown callers on the bus port. They
     * count against maxclients, and must not use it up. */
    budget.refused_max = MAX(SURPLUS_MIN, MIN(needs->maxclients / 4, SURPLUS_MAX));
    budget.callers_max = budget.refused_max + callers_needed(needs);
    return budget;
}
