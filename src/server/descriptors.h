/* Keeps the connections of a server within its budget of descriptors. */
#ifndef EIR_SERVER_DESCRIPTORS_H
#define EIR_SERVER_DESCRIPTORS_H

#include "base/bytes.h"
#include "base/number_list.h"
#include "server/budget.h"

struct config;
struct connection;
struct server;

struct descriptors {
    struct budget budget;
    size_t asked;      /* the highest open-files limit that this process has tried to set */
    time_ms review_ms; /* when to recompute how the open-files limit is split among uses */
    /* Refused clients, oldest first. They stay connected to get an error after their handshake. */
    struct number_list refused;
    struct number_list callers; /* the latest connections to the bus port; oldest first */
};

/* Raises the limit of open files, or lowers maxclients to fit it. If the limit is too low to start,
 * logs that and returns false. */
bool descriptors_init(struct server *server, struct config *config);
void descriptors_fini(struct server *server);
/* Recomputes how the limit of open files is divided among clients, links and files. */
void descriptors_review(struct server *server);
void descriptors_after_turn(struct server *server);
/* Decides whether to keep an accepted socket whose descriptor number is in the range reserved for
 * other uses. If so, returns true and sets *fd to its new descriptor. Otherwise sends `refusal`,
 * closes the socket and returns false. */
bool descriptors_admit(struct server *server, enum budget_use use, struct bytes refusal, int *fd);
/* Whether a connection may be opened now. */
bool descriptors_make_room(struct server *server, enum budget_use use);
/* Records a connection that maxclients does not limit, so that it can be closed when descriptors
 * run short: an inbound bus connection, or a refused client. */
void descriptors_add_surplus(struct server *server, const struct connection *connection);

#endif
