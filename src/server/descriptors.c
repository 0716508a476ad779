/* Keeps the connections within the budget of descriptors (budget.h).
 *
 * maxclients does not limit three kinds of connection, which are the surplus: a refused client that
 * waits for its TLS handshake, a lingering socket, and a caller on the bus port that is no known
 * peer. When a connection finds no descriptor below its ceiling, the oldest of the surplus is
 * closed for it. If there is no surplus, the new connection is given up. */
#include "server/internal.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/subnet.h"
#include "node/clients/limit_events.h"
#include "node/clients/limits.h"
#include "os/connect.h"
#include "os/process.h"
#include "os/socket.h"

/* The budget of file descriptors is recomputed this often, because the number of peers changes, and
 * the limit of open files may be changed from outside the process. */
#define REVIEW_PERIOD_MS 250

/* ---- the budget ---- */

/* maxclients is lowered to fit the limit of open files, since further clients would be refused. */
bool descriptors_init(struct server *server, struct config *config)
{
    size_t clients = (size_t)config->maxclients;
    server->descriptors.asked = budget_wanted(&(struct budget_needs){ .maxclients = clients });
    size_t files = process_raise_file_limit(server->descriptors.asked);
    if (files >= clients + NODE_FILES_RESERVED) return true;
    if (files <= NODE_FILES_RESERVED) {
        log_warning("Only %zu files may be open, which is not enough to start; increase "
                    "'ulimit -n' to at least %zu",
                    files, clients + NODE_FILES_RESERVED);
        return false;
    }
    config->maxclients = (int64_t)(files - NODE_FILES_RESERVED);
    log_warning("Only %zu files may be open: maxclients has been reduced to %lld; if you need "
                "more, increase 'ulimit -n'",
                files, (long long)config->maxclients);
    return true;
}

void descriptors_fini(struct server *server)
{
    number_list_fini(&server->descriptors.refused);
    number_list_fini(&server->descriptors.callers);
}

void descriptors_review(struct server *server)
{
    struct descriptors *descriptors = &server->descriptors;
    const struct config *config = node_config(server->node);
    const struct io_threads *io = server->io;
    const struct budget_needs needs = {
        .maxclients = (size_t)config->maxclients,
        .has_bus = config->cluster_enabled,
        .peer_count = limits_peer_count(server->node),
        .threads_to_start = io != NULL ? io->limit - MIN(io->limit, io->started_count) : 0,
    };
    /* Raise the limit of open files only if the server needs more descriptors than at any earlier
     * check. Raising it at every check would overrule an operator who has lowered it at run
     * time. */
    size_t wanted = budget_wanted(&needs);
    size_t limit =
        wanted > descriptors->asked ? process_raise_file_limit(wanted) : process_file_limit();
    descriptors->asked = MAX(descriptors->asked, wanted);
    descriptors->budget = budget_divide(&needs, limit);
    descriptors->review_ms = server->clock.now_ms + REVIEW_PERIOD_MS;

    const size_t *ceilings = descriptors->budget.ceilings;
    loop_reserve(server->loop, limit - ceilings[BUDGET_CLIENT], limit - ceilings[BUDGET_CALLER]);
    if (server->pages == NULL) return;
    size_t spare = limit - MIN(limit, needs.maxclients + NODE_FILES_RESERVED);
    http_set_spare_files(pages_http(server->pages), spare, ceilings[BUDGET_CLIENT]);
}

/* ---- the surplus ---- */

/* Looks up a connection that was listed as not counting toward maxclients, such as a refused
 * client. Returns NULL if it has ended since, or has turned out to be another cluster node's bus
 * link. */
static struct connection *surplus_find(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL || connection->handle == LOOP_HANDLE_NONE) return NULL;
    if (connection->kind != CONNECTION_BUS) return connection->is_up ? NULL : connection;
    bool is_of_peer = connection->handoff != NULL || limits_is_peer_link(server->node, number);
    return is_of_peer ? NULL : connection;
}

static void remove_at(struct number_list *list, size_t index)
{
    ensure(index < list->count);
    list->count--;
    memmove(list->items + index, list->items + index + 1,
            (list->count - index) * sizeof(*list->items));
}

void descriptors_add_surplus(struct server *server, const struct connection *connection)
{
    struct descriptors *descriptors = &server->descriptors;
    bool is_caller = connection->kind == CONNECTION_BUS;
    struct number_list *list = is_caller ? &descriptors->callers : &descriptors->refused;
    size_t most = is_caller ? descriptors->budget.callers_max : descriptors->budget.refused_max;
    number_list_add(list, connection->number);
    while (list->count > most) {
        if (surplus_find(server, list->items[0]) != NULL) connection_end(server, list->items[0]);
        remove_at(list, 0);
    }
}

static bool close_one_of(struct server *server, struct number_list *list, size_t ceiling)
{
    for (size_t i = 0; i < list->count;) {
        const struct connection *connection = surplus_find(server, list->items[i]);
        if (connection == NULL) {
            remove_at(list, i);
        } else if ((size_t)loop_descriptor(server->loop, connection->handle) < ceiling) {
            connection_end(server, connection->number);
            return true;
        } else {
            i++;
        }
    }
    return false;
}

/* An unidentified connection to the bus port is never closed to make room for a client, because it
 * may be from a peer that has sent nothing yet. */
static bool close_surplus(struct server *server, enum budget_use use)
{
    struct descriptors *descriptors = &server->descriptors;
    size_t ceiling = descriptors->budget.ceilings[use];
    return close_one_of(server, &descriptors->refused, ceiling) ||
           lingering_close_one(server, ceiling) ||
           (use != BUDGET_CLIENT && close_one_of(server, &descriptors->callers, ceiling));
}

/* ---- new connections ---- */

/* If no file descriptor is free for a new connection, tries to free one by closing a connection
 * that does not count towards maxclients. If that fails, the new connection is lost instead. */
bool descriptors_make_room(struct server *server, enum budget_use use)
{
    const struct budget *budget = &server->descriptors.budget;
    if (budget->limit != process_file_limit()) descriptors_review(server);
    if (loop_has_descriptor_below(server->loop, budget->ceilings[use])) return true;
    limit_events_on_given_up(server->node, budget->limit);
    return close_surplus(server, use);
}

/* Whether the connection comes from priority-subnets. This is checked here too, because under a
 * tight limit of open files, descriptors run out before maxclients is reached, and so before
 * maxclients-reserved applies. */
static bool has_priority(const struct server *server, int fd)
{
    const char *subnets = node_config(server->node)->priority_subnets;
    if (subnets[0] == '\0') return false;
    struct socket_address remote;
    struct socket_address local;
    socket_names(fd, &remote, &local);
    return subnets_contain(bytes_text(subnets), remote.ip);
}

bool descriptors_admit(struct server *server, enum budget_use use, struct bytes refusal, int *fd)
{
    const struct budget *budget = &server->descriptors.budget;
    if (budget->limit != process_file_limit()) descriptors_review(server);
    if (socket_move_below(fd, budget->ceilings[use])) return true;
    if (descriptors_make_room(server, use) && socket_move_below(fd, budget->ceilings[use]))
        return true;
    if (has_priority(server, *fd) && socket_move_below(fd, budget->ceilings[BUDGET_CALLER]))
        return true;
    struct iovec slice = { (void *)refusal.data, refusal.size };
    if (refusal.size > 0) (void)socket_send(*fd, &slice, 1);
    connect_close(*fd);
    if (use == BUDGET_CLIENT) limits_count_rejected(server->node);
    return false;
}

/* ---- when the kernel has no descriptors left ---- */

static void take_shortage(struct server *server, enum err cause)
{
    if (!cause) return;
    limit_events_on_shortage(server->node, cause);
    descriptors_review(server);
    while (close_surplus(server, BUDGET_LINK)) continue;
}

void descriptors_after_turn(struct server *server)
{
    take_shortage(server, loop_take_shortage(server->loop));
    if (server->clock.now_ms < server->descriptors.review_ms) return;
    descriptors_review(server);
    if (server->pages != NULL) take_shortage(server, http_take_shortage(pages_http(server->pages)));
}
